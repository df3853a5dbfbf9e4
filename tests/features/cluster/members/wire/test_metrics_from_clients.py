"""Metrics that an administrator requests and the clients themselves supply."""

import http.client
import json
from typing import TYPE_CHECKING, Any
from urllib.parse import urlencode

import pytest
import trio

import nacos_core
from nacos_core.limits import GRPC_PORT_OFFSET
from support.patience import PATIENCE_S
from support.wire.client import GrpcConnection, HttpAnswer, http_headers

if TYPE_CHECKING:
    from support.node_thread import NodeThread

PATHS = ("/nacos/v3/admin/cs/metrics/cluster", "/nacos/v3/admin/cs/metrics/ip")

MORE: dict[str, dict[str, object]] = {PATHS[0]: {"complete": True}, PATHS[1]: {}}
JAVA = "Nacos-Java-Client:v3.1.1"


class PendingQuery:
    """An HTTP request whose response depends on the answers of gRPC clients."""

    def __init__(self, port: int, path: str, **query: str) -> None:
        self.connection = http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE_S)
        self.connection.request("GET", f"{path}?{urlencode(query)}")

    def answer(self) -> HttpAnswer:
        response = self.connection.getresponse()
        answer = HttpAnswer(response.status, http_headers(response), response.read())
        self.connection.close()
        return answer


def answer_metrics(client: GrpcConnection, name: str, **more: Any) -> Any:
    """Answer the metrics request of the server as a client does, and return that request."""
    asked = client.wait_push("ClientConfigMetricRequest").body
    body = {"requestId": asked["requestId"], "resultCode": 200, "metrics": {name: json.dumps({"of": name})}} | more
    client.send("ClientConfigMetricResponse", body)
    client.call("HealthCheckRequest", {})  # the response follows earlier messages
    return asked


@pytest.mark.parametrize("path", PATHS)
def test_client_reports_its_configurations(node: NodeThread, path: str) -> None:
    with GrpcConnection(node.grpc_port) as first, GrpcConnection(node.grpc_port) as second:
        for client in (first, second):
            client.acknowledges = False
            client.set_up(version=JAVA, client_ip="10.7.0.1")
        question = PendingQuery(node.port, path, ip="10.7.0.1", dataId="a", groupName="g")
        asked = answer_metrics(first, "one")
        key = "a+g+public"
        assert asked["metricsKeys"] == [{"type": kind, "key": key} for kind in ("cacheData", "snapshotData")]
        assert answer_metrics(second, "two")["metricsKeys"] == asked["metricsKeys"]
        answer = question.answer()
        assert answer.json["data"] == {name: json.dumps({"of": name}) for name in ("one", "two")} | MORE[path]


@pytest.mark.parametrize("path", PATHS)
def test_malformed_client_metrics_are_ignored(node: NodeThread, path: str) -> None:
    with GrpcConnection(node.grpc_port) as odd, GrpcConnection(node.grpc_port) as even:
        for client in (odd, even):
            client.acknowledges = False
            client.set_up(version=JAVA, client_ip="10.7.0.5")
        question = PendingQuery(node.port, path, ip="10.7.0.5")
        answer_metrics(odd, "odd", metrics={"a": {"b": 1}})
        answer_metrics(even, "even")
        assert list(question.answer().json["data"]) == ["even", *MORE[path]]


@pytest.mark.parametrize("path", PATHS)
def test_clients_without_metrics_support_are_left_out(node: NodeThread, path: str) -> None:
    with GrpcConnection(node.grpc_port) as silent, GrpcConnection(node.grpc_port) as other:
        silent.acknowledges = False
        silent.set_up(version=JAVA, client_ip="10.7.0.2")
        other.set_up(version="Nacos-Go-Client:v2", client_ip="10.7.0.2")
        question = PendingQuery(node.port, path, ip="10.7.0.2")
        assert silent.wait_push("ClientConfigMetricRequest").body["metricsKeys"] == []
        node.advance(seconds=1)
        assert question.answer().json["data"] == MORE[path]
        other.call("HealthCheckRequest", {})  # the response follows earlier messages
        assert [push.kind for push in other.pushes] == []
    assert PendingQuery(node.port, path, ip="10.7.0.3").answer().json["data"] == MORE[path]
    assert PendingQuery(node.port, path).answer().status == 400
    assert PendingQuery(node.port, path, ip="10.7.0.3", dataId="a").answer().status == 400


@pytest.mark.thorough
async def test_metrics_include_clients_of_other_members() -> None:
    def converse(here: int, there: int) -> None:
        with GrpcConnection(there + GRPC_PORT_OFFSET) as client:
            client.acknowledges = False
            client.set_up(version=JAVA, client_ip="10.7.0.4")
            question = PendingQuery(here, PATHS[0], ip="10.7.0.4")
            answer_metrics(client, "far")
            assert question.answer().json["data"] == {"far": json.dumps({"of": "far"}), "complete": True}
            assert PendingQuery(here, PATHS[1], ip="10.7.0.4").answer().json["data"] == {}, (
                "this path covers only the clients of one node"
            )

    with trio.fail_after(PATIENCE_S):
        async with nacos_core.open_cluster(3) as cluster:
            ports = [node.http_port or 0 for node in cluster.nodes]
            await trio.to_thread.run_sync(converse, *ports[:2])
