"""The life of a gRPC connection: order of the setup, and data that the server removes on disconnect."""

from pathlib import Path

from support.node_thread import NodeThread
from support.wire import phrases
from support.wire.client import GrpcConnection, call_http

DISCONNECT_TIMEOUT_S = 15.0
"""The server closes silent connections only after 20 s; a closed connection must be noticed earlier."""


def hosts(connection: GrpcConnection, name: str) -> list[int]:
    return phrases.ports(connection.call("ServiceQueryRequest", phrases.query(name)).body["serviceInfo"]["hosts"])


def test_abilities_are_sent_only_to_clients_that_sent_theirs(new_node: NodeThread) -> None:
    with GrpcConnection(new_node.grpc_port) as new, GrpcConnection(new_node.grpc_port) as old:
        new.open_stream()
        new.send("ConnectionSetupRequest", {"clientVersion": "test", "abilityTable": {"fuzzyWatch": True}})
        table = new.wait_push("SetupAckRequest").body["abilityTable"]
        assert {name for name, built in table.items() if built} == {
            "supportPersistentInstanceByGrpc",
            "fuzzyWatch",
            "lock",
            "configReports",
            "fileReports",
            "notReadyInstances",
            "requestIds",
            "mcp",
            "mcpDraftRelease",
            "agent",
            "agentCardV1",
        }
        old.set_up()
        new_node.deliver_pushes(old)
        assert old.pushes == []


def test_server_check_may_follow_the_setup(node: NodeThread) -> None:
    """The Rust SDK uses this order, so the check must not create the connection id."""
    with GrpcConnection(node.grpc_port) as connection:
        connection.open_stream()
        connection.send("ConnectionSetupRequest", {"clientVersion": "test", "abilities": {}, "labels": {}})
        connection.wait_registered()
        first = connection.call("ServerCheckRequest", {}).body["connectionId"]
        assert connection.call("ServerCheckRequest", {}).body["connectionId"] == first
        assert connection.call("ServiceQueryRequest", phrases.query("none")).body["success"] is True


def test_disconnect_removes_instances_and_notifies_subscribers(node: NodeThread, connection: GrpcConnection) -> None:
    name = phrases.unique("dies")
    connection.call("SubscribeServiceRequest", phrases.subscribe(name))
    with GrpcConnection(node.grpc_port) as publisher:
        publisher.set_up()
        publisher.call("InstanceRequest", phrases.register(name, 7))
        connection.wait_push(
            "NotifySubscriberRequest", where=lambda body: phrases.ports(body["serviceInfo"]["hosts"]) == [7]
        )
    connection.wait_push(
        "NotifySubscriberRequest", DISCONNECT_TIMEOUT_S, lambda body: body["serviceInfo"]["hosts"] == []
    )
    assert hosts(connection, name) == []


def test_connection_has_one_publication_per_service(connection: GrpcConnection) -> None:
    name = phrases.unique("one")
    connection.call("InstanceRequest", phrases.register(name, 1))
    connection.call("InstanceRequest", phrases.register(name, 2))
    assert hosts(connection, name) == [2], "the second registration replaces the first"
    connection.call("BatchInstanceRequest", phrases.batch(name, [phrases.instance(3), phrases.instance(4)]))
    assert hosts(connection, name) == [3, 4]
    connection.call("BatchInstanceRequest", phrases.batch(name, []))
    assert hosts(connection, name) == []
    connection.call("InstanceRequest", phrases.register(name, 5))
    connection.call("InstanceRequest", phrases.deregister(name, 99, ip="10.9.9.9"))
    assert hosts(connection, name) == [], "deregistration ignores the address"
    assert connection.call("InstanceRequest", phrases.deregister(name)).body["success"] is True


def test_two_connections_may_register_the_same_address(node: NodeThread, connection: GrpcConnection) -> None:
    name = phrases.unique("same")
    with GrpcConnection(node.grpc_port) as other:
        other.set_up()
        connection.call("InstanceRequest", phrases.register(name, 1))
        other.call("InstanceRequest", phrases.register(name, 1))
        other.call("InstanceRequest", phrases.deregister(name, 1))
        assert hosts(connection, name) == [1]


def test_query_omits_disabled_but_not_unhealthy_instances(connection: GrpcConnection) -> None:
    name = phrases.unique("enabled")
    several = [phrases.instance(1, enabled=False), phrases.instance(2, healthy=False), phrases.instance(3)]
    connection.call("BatchInstanceRequest", phrases.batch(name, several))
    assert hosts(connection, name) == [2, 3]


def test_unsubscribed_connection_receives_no_more_pushes(new_node: NodeThread, new_connection: GrpcConnection) -> None:
    for each in ("quiet", "loud"):
        new_connection.call("SubscribeServiceRequest", phrases.subscribe(each))
    new_connection.call("SubscribeServiceRequest", phrases.subscribe("quiet", subscribe=False))
    new_node.deliver_pushes(new_connection)
    new_connection.pushes.clear()
    for each in ("quiet", "loud"):
        form = {"serviceName": each, "ip": "10.3.0.1", "port": 80}
        assert call_http(new_node.port, "POST", phrases.V1_INSTANCE, form=form).text == "ok"
    new_node.deliver_pushes(new_connection)
    assert {push.body["serviceInfo"]["name"] for push in new_connection.pushes} == {"loud"}


def test_unchanged_service_is_not_pushed_again(new_node: NodeThread, new_connection: GrpcConnection) -> None:
    new_connection.call("InstanceRequest", phrases.register("same"))
    new_connection.call("SubscribeServiceRequest", phrases.subscribe("same"))
    new_node.deliver_pushes(new_connection)
    assert new_connection.pushes, "every subscription is followed by a push"
    new_connection.pushes.clear()
    new_connection.call("InstanceRequest", phrases.register("same"))
    new_node.deliver_pushes(new_connection)
    assert new_connection.pushes == []


def test_stream_that_ends_before_its_setup_is_closed(node: NodeThread) -> None:
    with GrpcConnection(node.grpc_port) as opened:
        opened.open_stream()
        opened.end_stream()
        assert opened.stream_ended(), "the server never ends the call"
        assert opened.call("ServerCheckRequest", {}).body["resultCode"] == 200, "the connection stays usable"


def test_concurrent_calls_get_their_own_responses(connection: GrpcConnection) -> None:
    names = [phrases.unique("flight") for _ in range(100)]
    calls = [connection.start("ServiceQueryRequest", phrases.query(name)) for name in names]
    answers = [connection.finish(call).body["serviceInfo"]["name"] for call in calls]
    assert answers == names


def test_http_port_serves_grpc(node: NodeThread) -> None:
    """One-port mode: HTTP/2 with prior knowledge (h2c) and HTTP/1.1 on the same port."""
    name = phrases.unique("one-port")
    with GrpcConnection(node.port) as connection:
        connection.set_up(abilities={})
        connection.call("SubscribeServiceRequest", phrases.subscribe(name))
        form = {"serviceName": name, "ip": "10.3.0.1", "port": 5}
        assert call_http(node.port, "POST", phrases.V1_INSTANCE, form=form).text == "ok"
        connection.wait_push(
            "NotifySubscriberRequest", where=lambda body: phrases.ports(body["serviceInfo"]["hosts"]) == [5]
        )
        connection.call("ConfigPublishRequest", phrases.config(name, content="a"))
        got = call_http(node.port, "GET", phrases.V1_CONFIG, {"dataId": name, "group": phrases.GROUP})
        assert got.text == "a"


def test_http2_preface_may_arrive_byte_by_byte(node: NodeThread) -> None:
    with GrpcConnection(node.port, pieces=True) as connection:
        assert connection.call("ServerCheckRequest", {}).body["success"] is True


def test_quick_changes_of_a_service_share_one_push(tmp_path: Path) -> None:
    with NodeThread(tmp_path, merges_changes=True) as node, GrpcConnection(node.grpc_port) as connection:
        connection.set_up()
        connection.call("SubscribeServiceRequest", phrases.subscribe("busy"))
        node.deliver_pushes(connection)
        connection.pushes.clear()
        for port in (1, 2, 3):
            connection.call("InstanceRequest", phrases.register("busy", port))
            node.advance(seconds=0)  # otherwise the core may answer the next request before Python sees this change
            connection.call("HealthCheckRequest", {})  # acknowledges a push, which would hold back the next one
        node.deliver_pushes(connection)
        assert [phrases.ports(push.body["serviceInfo"]["hosts"]) for push in connection.pushes] == [[1], [3]]
