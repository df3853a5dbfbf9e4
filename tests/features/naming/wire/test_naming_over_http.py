"""Naming for 1.x clients and for the 3.x client API: beats instead of a connection, and pushes over UDP."""

import gzip
import json
import socket
from typing import TYPE_CHECKING, Any

import pytest

from support.patience import PATIENCE_S
from support.wire import phrases
from support.wire.client import GrpcConnection, HttpAnswer, call_http

if TYPE_CHECKING:
    from support.node_thread import NodeThread

JAVA_AGENT = "Nacos-Java-Client:v1.4.0"
SHORT_TIMEOUTS = {
    "preserved.heart.beat.interval": "1000",
    "preserved.heart.beat.timeout": "2000",
    "preserved.ip.delete.timeout": "4000",
}
LONG_TIMEOUTS = {"preserved.heart.beat.timeout": "3000000", "preserved.ip.delete.timeout": "6000000"}
"""For a virtual clock: so long that the real duration of a test does not matter."""


def register(node: NodeThread, name: str, port: int = 80, **fields: Any) -> HttpAnswer:
    form = {"serviceName": name, "ip": "10.3.0.1", "port": port} | fields
    return call_http(node.port, "POST", phrases.V1_INSTANCE, form=form)


def listed(node: NodeThread, name: str, **query: Any) -> list[dict[str, Any]]:
    answer = call_http(node.port, "GET", phrases.V1_LIST, {"serviceName": name} | query)
    hosts: list[dict[str, Any]] = answer.json["hosts"]
    return hosts


def beat(node: NodeThread, name: str, port: int = 80, **fields: Any) -> dict[str, Any]:
    query = {"serviceName": name, "ip": "10.3.0.1", "port": port} | fields
    answer: dict[str, Any] = call_http(node.port, "PUT", phrases.V1_BEAT, query).json
    return answer


def test_light_beat_of_unknown_instance_asks_to_register(node: NodeThread) -> None:
    name = phrases.unique("beat")
    assert beat(node, name)["code"] == 20404
    assert register(node, name).text == "ok"
    assert beat(node, name) == {"clientBeatInterval": 5000, "code": 10200, "lightBeatEnabled": True}
    assert beat(node, name, port=81)["code"] == 20404


def test_full_beat_registers_its_instance(node: NodeThread) -> None:
    name = phrases.unique("beat")
    instance = {"ip": "10.3.0.2", "port": 90, "serviceName": f"{phrases.GROUP}@@{name}", "cluster": "c1", "weight": 2}
    instance["metadata"] = {"a": "1"}
    assert beat(node, name, beat=json.dumps(instance))["code"] == 10200
    (host,) = listed(node, name)
    assert (host["ip"], host["port"], host["weight"], host["clusterName"]) == ("10.3.0.2", 90, 2.0, "c1")
    assert host["metadata"] == {"a": "1"}


def test_instance_fields_accept_numbers_as_strings(node: NodeThread, connection: GrpcConnection) -> None:
    """Scripts confuse the types. Refusing their beats would remove their instances after 30 seconds."""
    name = phrases.unique("beat")
    instance = {"ip": "10.3.0.2", "port": "90", "weight": "2", "metadata": {"version": 3, "canary": True, "none": None}}
    assert beat(node, name, beat=json.dumps(instance))["code"] == 10200
    request = phrases.register(name) | {"instance": instance | {"healthy": "false"}}
    assert connection.call("InstanceRequest", request).body["success"] is True
    for host, is_healthy in zip(
        sorted(listed(node, name), key=lambda host: -host["healthy"]), (True, False), strict=True
    ):
        assert (host["port"], host["weight"], host["healthy"]) == (90, 2.0, is_healthy)
        assert host["metadata"] == {"version": "3", "canary": "true"}


@pytest.mark.parametrize("path", [phrases.V1_INSTANCE, "/nacos/v2/ns/instance", "/nacos/v3/admin/ns/instance"])
def test_flags_accept_common_spellings_and_refuse_others(node: NodeThread, path: str) -> None:
    """A misspelt flag that counted as false would make an instance persistent or hide it."""
    name = phrases.unique("flags")
    form = {"serviceName": name, "ip": "10.3.0.1", "port": 80}
    for yes, no in (("1", "0"), ("yes", "no"), ("on", "off"), ("True", "False")):
        flags = {"ephemeral": yes, "enabled": yes, "healthy": no}
        assert call_http(node.port, "POST", path, form=form | flags).status == 200
        (host,) = listed(node, name)
        assert (host["ephemeral"], host["enabled"], host["healthy"]) == (True, True, False)
        assert listed(node, name, healthyOnly=yes) == []
    for flag in ("ephemeral", "enabled", "healthy"):
        refused = call_http(node.port, "POST", path, form=form | {flag: "tru"})
        assert refused.status == 400, flag
        assert f"Param '{flag}' is illegal, it should be true or false." in refused.text
    assert call_http(node.port, "GET", phrases.V1_LIST, {"serviceName": name, "healthyOnly": "maybe"}).status == 400


def test_metadata_sets_the_beat_interval(node: NodeThread) -> None:
    name = phrases.unique("beat")
    register(node, name, metadata=json.dumps({"preserved.heart.beat.interval": "3000"}))
    assert beat(node, name)["clientBeatInterval"] == 3000


def test_timeout_shorter_than_the_beat_interval_is_refused(node: NodeThread) -> None:
    short = {"preserved.heart.beat.interval": "5000", "preserved.heart.beat.timeout": "1000"}
    assert register(node, phrases.unique("beat"), metadata=json.dumps(short)).status == 400


def test_missing_beats_make_an_instance_unhealthy_then_remove_it(
    new_node: NodeThread, new_connection: GrpcConnection
) -> None:
    node, connection = new_node, new_connection
    name, alive = phrases.unique("silent"), phrases.unique("alive")
    connection.call("SubscribeServiceRequest", phrases.subscribe(name))
    for each in (name, alive):
        register(node, each, metadata=json.dumps(LONG_TIMEOUTS))
    for seconds, expected in ((0, [True]), (2940, [True]), (70, [False]), (2920, [False]), (70, [])):
        node.advance(seconds=seconds)
        assert [host["healthy"] for host in listed(node, alive)] == [True], "an instance that sends beats stays healthy"
        beat(node, alive)
        node.deliver_pushes(connection)
        assert [host["healthy"] for host in connection.pushes[-1].body["serviceInfo"]["hosts"]] == expected
    assert beat(node, name)["code"] == 20404


def test_beat_makes_an_instance_healthy_again(node: NodeThread, connection: GrpcConnection) -> None:
    name = phrases.unique("healed")
    slow = SHORT_TIMEOUTS | {"preserved.ip.delete.timeout": "60000"}
    register(node, name, metadata=json.dumps(slow))
    connection.call("SubscribeServiceRequest", phrases.subscribe(name))
    node.advance(seconds=3)
    connection.wait_push("NotifySubscriberRequest", PATIENCE_S, lambda body: healths(body) == [False])
    assert listed(node, name, healthyOnly="true") == []
    assert beat(node, name)["code"] == 10200
    connection.wait_push("NotifySubscriberRequest", PATIENCE_S, lambda body: healths(body) == [True])


def test_operators_can_extend_the_timeouts_of_an_instance(new_node: NodeThread) -> None:
    node, name = new_node, phrases.unique("patient")
    key = {"serviceName": name, "ip": "10.3.0.1", "port": 80}
    register(node, name, metadata=json.dumps(LONG_TIMEOUTS))
    patience = {"preserved.heart.beat.interval": "3000", "preserved.heart.beat.timeout": "60000000"}
    more = json.dumps(patience | {"preserved.ip.delete.timeout": "60000000"})
    assert call_http(node.port, "PUT", phrases.V1_INSTANCE, key | {"metadata": more}).text == "ok"
    node.advance(seconds=7000)
    assert [host["healthy"] for host in listed(node, name)] == [True]
    assert beat(node, name)["clientBeatInterval"] == 3000


def healths(body: dict[str, Any]) -> list[bool]:
    return [host["healthy"] for host in body["serviceInfo"]["hosts"]]


def test_deregistration_matches_the_address_and_is_idempotent(node: NodeThread) -> None:
    name = phrases.unique("leaves")
    register(node, name, 1)
    register(node, name, 2)
    gone = {"serviceName": name, "ip": "10.3.0.1", "port": 1}
    for _ in range(2):
        assert call_http(node.port, "DELETE", phrases.V1_INSTANCE, gone).text == "ok"
    assert phrases.ports(listed(node, name)) == [2]


def test_service_names_are_listed_by_group_and_page(node: NodeThread) -> None:
    group = phrases.unique("group")
    names = [f"service-{number}" for number in range(5)]
    for name in names:
        register(node, name, groupName=group)

    def page(number: int, size: int) -> tuple[int, list[str]]:
        query = {"pageNo": number, "pageSize": size, "groupName": group}
        answer = call_http(node.port, "GET", "/nacos/v1/ns/service/list", query).json
        return answer["count"], answer["doms"]

    pages = [page(number, 2) for number in (1, 2, 3)]
    assert [count for count, _ in pages] == [5, 5, 5]
    assert sorted(name for _, some in pages for name in some) == names
    assert page(4, 2) == (5, [])
    assert page(0, 10) == page(1, 10)


def test_groups_and_namespaces_are_separate(node: NodeThread) -> None:
    name = phrases.unique("apart")
    register(node, name, 1)
    register(node, name, 2, groupName="other")
    register(node, name, 3, namespaceId="elsewhere")
    assert phrases.ports(listed(node, name)) == [1]
    assert phrases.ports(listed(node, name, groupName="other")) == [2]
    assert phrases.ports(listed(node, f"other@@{name}")) == [2]
    assert phrases.ports(listed(node, name, namespaceId="elsewhere")) == [3]
    assert phrases.ports(listed(node, name, namespaceId="public")) == [1]


def test_snowflake_generator_creates_unique_instance_ids(node: NodeThread, connection: GrpcConnection) -> None:
    name, generator = phrases.unique("ids"), {"preserved.instance.id.generator": "snowflake"}
    for port in (80, 81):
        register(node, name, port, metadata=json.dumps(generator), clusterName="c1")
    beating = {"ip": "10.3.0.1", "port": 82, "metadata": generator}
    assert beat(node, name, beat=json.dumps(beating))["code"] == 10200
    connection.call("InstanceRequest", phrases.register(name, 83, metadata=generator))
    kept = {"instanceId": "mine", "metadata": generator}
    batch = phrases.batch(f"{name}-batch", [phrases.instance(84, metadata=generator), phrases.instance(85, **kept)])
    connection.call("BatchInstanceRequest", batch)
    register(node, f"{name}-kept", 86, metadata=json.dumps(generator), ephemeral="false")
    persistent = phrases.register(f"{name}-kept", 87, metadata=generator, ephemeral=False)
    connection.call("PersistentInstanceRequest", persistent)

    hosts = [host for each in (name, f"{name}-batch", f"{name}-kept") for host in listed(node, each)]
    ids = {host["port"]: host["instanceId"] for host in hosts}
    assert ids.pop(85) == "mine"
    numbers = [int(instance_id.partition("#")[0]) for _, instance_id in sorted(ids.items())]
    assert len(set(numbers)) == len(numbers) == 7
    assert ids[80].partition("#")[2] == f"c1#{phrases.GROUP}@@{name}"
    assert ids[87].partition("#")[2] == f"DEFAULT#{phrases.GROUP}@@{name}-kept"


@pytest.mark.parametrize("metadata", ['{"a":"1","b":"2"}', "a=1,b=2"])
def test_metadata_is_accepted_as_json_and_as_pairs(node: NodeThread, metadata: str) -> None:
    name = phrases.unique("metadata")
    assert register(node, name, metadata=metadata).text == "ok"
    assert [host["metadata"] for host in listed(node, name)] == [{"a": "1", "b": "2"}]


def test_alternative_parameter_names_are_accepted(node: NodeThread) -> None:
    name = phrases.unique("spelling")
    register(node, name, cluster="c1", enable="false")
    register(node, name, 81, cluster="c1", enabled="true")
    assert [(host["port"], host["clusterName"]) for host in listed(node, name)] == [(81, "c1")]


def test_v3_client_api_registers_renews_and_removes(node: NodeThread) -> None:
    keys = {"serviceName": phrases.unique("v3"), "ip": "10.3.0.1", "port": 80}

    def post(**more: Any) -> int:
        code: int = call_http(node.port, "POST", phrases.V3_INSTANCE, form=keys | more).json["code"]
        return code

    assert post(heartBeat="true") == 21003
    assert post() == 0
    assert post(heartBeat="true") == 0
    answer = call_http(node.port, "GET", f"{phrases.V3_INSTANCE}/list", {"serviceName": keys["serviceName"]}).json
    assert phrases.ports(answer["data"]) == [80]
    assert call_http(node.port, "DELETE", phrases.V3_INSTANCE, keys).json["code"] == 0
    assert post(heartBeat="true") == 21003


def test_v3_client_api_lists_all_clusters_by_default(node: NodeThread) -> None:
    name = phrases.unique("v3")
    for port, more in ((80, {}), (81, {"healthy": "false"}), (82, {"enabled": "false"}), (83, {"clusterName": "c1"})):
        form = {"serviceName": name, "ip": "10.3.0.1", "port": port} | more
        assert call_http(node.port, "POST", phrases.V3_INSTANCE, form=form).json["code"] == 0

    def ports(**query: str) -> list[int]:
        answer = call_http(node.port, "GET", f"{phrases.V3_INSTANCE}/list", {"serviceName": name} | query)
        return phrases.ports(answer.json["data"])

    assert ports() == ports(clusterName="") == [80, 81, 83]
    assert ports(clusterName="DEFAULT") == [80, 81]
    assert ports(clusterName="c1") == [83]
    assert ports(healthyOnly="true") == [80, 81, 83], "this API ignores the parameter"


def test_list_request_with_udp_port_subscribes(node: NodeThread) -> None:
    name = phrases.unique("udp")
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as listener:
        listener.bind(("127.0.0.1", 0))
        listener.settimeout(PATIENCE_S)
        query = {"serviceName": name, "udpPort": listener.getsockname()[1], "clientIP": "127.0.0.1"}
        call_http(node.port, "GET", phrases.V1_LIST, query, headers={"User-Agent": JAVA_AGENT})
        register(node, name, 1)
        first = receive_push(listener, 1)
        assert first["name"] == f"{phrases.GROUP}@@{name}"
        for port in range(2, 12):
            register(node, name, port, metadata=json.dumps({"padding": "x" * 100}))
        assert receive_push(listener, 11)["lastRefTime"] > first["lastRefTime"], (
            "pushes of more than 1024 bytes are compressed"
        )


def receive_push(listener: socket.socket, count: int) -> dict[str, Any]:
    """Acknowledge pushes until one contains `count` instances; return its service."""
    while True:
        datagram, sender = listener.recvfrom(65536)
        packed = datagram[:2] == b"\x1f\x8b"
        assert packed or len(datagram) < 1024
        push = json.loads(gzip.decompress(datagram) if packed else datagram)
        assert push["type"] == "dom"
        answer = {"type": "push-ack", "lastRefTime": push["lastRefTime"], "data": ""}
        listener.sendto(json.dumps(answer).encode(), sender)
        service: dict[str, Any] = json.loads(push["data"])
        if len(service["hosts"]) == count:
            return service


def test_namespace_with_invalid_characters_is_refused(node: NodeThread) -> None:
    for namespace, status in (("dev-1_a", 200), ("n\u00e9", 400), ("a b", 400), ("n" * 65, 400)):
        form = {"namespaceId": namespace, "serviceName": "s", "ip": "10.0.0.1", "port": "80"}
        assert call_http(node.port, "POST", phrases.V1_INSTANCE, form=form).status == status, namespace
