"""Connections are listed, and clients are asked to reconnect with a request that every SDK knows."""

from typing import TYPE_CHECKING

from support.wire import phrases
from support.wire.client import GrpcConnection, call_http

if TYPE_CHECKING:
    from support.node_thread import NodeThread

LOADER = "/nacos/v3/admin/core/loader"


def test_connections_are_listed_by_id(node: NodeThread) -> None:
    with GrpcConnection(node.grpc_port) as shown:
        wanted = shown.set_up()
        shown_connection = call_http(node.port, "GET", f"{LOADER}/current").json["data"][wanted]
    meta = shown_connection["metaInfo"]
    assert (meta["connectionId"], meta["connectType"], meta["clientIp"]) == (wanted, "GRPC", "127.0.0.1")
    assert type(meta["remotePort"]) is int
    assert type(meta["lastActiveTime"]) is int


def test_one_client_is_redirected(node: NodeThread) -> None:
    with GrpcConnection(node.grpc_port) as asked, GrpcConnection(node.grpc_port) as spared:
        wanted = asked.set_up()
        spared.set_up()
        assert wanted in call_http(node.port, "GET", f"{LOADER}/current").json["data"]
        form = {"connectionId": wanted, "redirectAddress": "10.0.0.1:8848"}
        assert call_http(node.port, "POST", f"{LOADER}/reloadClient", form=form).json["code"] == 0
        push = asked.wait_push("ConnectResetRequest").body
        assert (push["connectionId"], push["serverIp"], push["serverPort"]) == (wanted, "10.0.0.1", "8848")
        assert push["headers"] == {}, "the Rust SDK requires this field"
        spared.call("HealthCheckRequest", {})  # the response would follow a push
        assert [kind for kind in (push.kind for push in spared.pushes) if kind == "ConnectResetRequest"] == []


def test_only_a_go_client_hears_of_no_change_while_it_moves(new_node: NodeThread) -> None:
    with GrpcConnection(new_node.grpc_port) as go, GrpcConnection(new_node.grpc_port) as java:
        for client, version in ((go, "Nacos-Go-Client:v2.3.5"), (java, "Nacos-Java-Client:v2.4.3")):
            client.set_up(version=version)
            client.call("ConfigBatchListenRequest", phrases.listen(("a", "")))
        form = {"count": 0, "redirectAddress": "127.0.0.1:1"}
        assert call_http(new_node.port, "POST", f"{LOADER}/reloadCurrent", form=form).json["code"] == 0
        change = {"dataId": "a", "group": phrases.GROUP, "content": "new"}
        assert call_http(new_node.port, "POST", phrases.V1_CONFIG, form=change).text == "true"
        java.wait_push("ConfigChangeNotifyRequest")
        new_node.advance(seconds=1.5)
        go.call("HealthCheckRequest", {})  # the response would follow a push
        assert [push.kind for push in go.pushes] == ["ConnectResetRequest"]
        new_node.advance(seconds=1)
        assert go.wait_push("ConfigChangeNotifyRequest").body["dataId"] == "a", "it has stayed"


def test_clients_are_redirected_down_to_a_count(node: NodeThread) -> None:
    with GrpcConnection(node.grpc_port) as one, GrpcConnection(node.grpc_port) as other:
        one.set_up()
        other.set_up()
        assert call_http(node.port, "POST", f"{LOADER}/reloadCurrent", form={"count": 0}).json["code"] == 0
        for connection in (one, other):
            assert "serverIp" not in connection.wait_push("ConnectResetRequest").body, (
                "the request contained no address"
            )


def test_go_client_gets_a_target_although_the_request_names_none(node: NodeThread) -> None:
    with GrpcConnection(node.grpc_port) as client:
        form = {"connectionId": client.set_up(version="Nacos-Go-Client:v2.3.5")}
        assert call_http(node.port, "POST", f"{LOADER}/reloadClient", form=form).json["code"] == 0
        assert client.wait_push("ConnectResetRequest").body["serverIp"] == "better-member.invalid"


def test_invalid_reload_requests_are_refused(node: NodeThread) -> None:
    unknown = call_http(node.port, "POST", f"{LOADER}/reloadClient", form={"connectionId": "nobody"})
    assert (unknown.status, unknown.json["code"]) == (404, 20004)
    assert "nobody" in unknown.json["data"]
    wrong: list[dict[str, str]] = [{}, *({"count": count} for count in ("-1", "9" * 10, "9" * 5000, "x"))]
    wrong += [{"count": "1", "redirectAddress": address} for address in ("nowhere", "a:65536", f"a:{'9' * 5000}")]
    for form in wrong:
        answer = call_http(node.port, "POST", f"{LOADER}/reloadCurrent", form=form)
        assert (answer.status, answer.json["code"]) == (400, 20002 if form else 10000), form
