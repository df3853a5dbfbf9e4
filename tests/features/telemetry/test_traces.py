"""A request is traced from its client through log and replication to the pushes that it causes."""

import gc
import http.server
import json
import subprocess
import sys
import threading
from dataclasses import replace
from typing import Any

import pytest
import trio

pytest.importorskip("opentelemetry.sdk")

from collections.abc import Iterator
from pathlib import Path

from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from opentelemetry.sdk.trace import Span

from nacos_core.features.telemetry.tasks import traces
from nacos_core.node import run_node
from nacos_core.node.embedded_cluster import cluster_settings, run_cluster
from nacos_core.settings import Settings
from support.patience import PATIENCE_S
from support.wire import phrases
from support.wire.client import GrpcConnection, call_http
from support.wire.payload import Payload

TRACE, PARENT = "0af7651916cd43dd8448eb211c80319c", "b7ad6b7169203331"
CONTEXT = {"traceparent": f"00-{TRACE}-{PARENT}-01"}


class Collector(http.server.ThreadingHTTPServer):
    """Keeps the spans that it gets over OTLP."""

    def __init__(self) -> None:
        self.spans: list[Any] = []
        self.resource: dict[str, str] = {}
        super().__init__(("127.0.0.1", 0), Receiver)

    def find(self, name: str) -> Any:
        (span,) = (each for each in self.spans if each.name == name and each.trace_id.hex() == TRACE)
        return span


class Receiver(http.server.BaseHTTPRequestHandler):
    server: Collector

    def do_POST(self) -> None:
        assert self.path == "/v1/traces"
        body = self.rfile.read(int(self.headers["Content-Length"]))
        for resource in ExportTraceServiceRequest.FromString(body).resource_spans:
            self.server.resource = {each.key: each.value.string_value for each in resource.resource.attributes}
            self.server.spans += [span for scope in resource.scope_spans for span in scope.spans]
        self.send_response(200)
        self.end_headers()

    def log_message(self, format: str, *args: object) -> None:
        pass


@pytest.fixture
def collector(monkeypatch: pytest.MonkeyPatch) -> Iterator[Collector]:
    monkeypatch.setattr(traces, "TRACES_CLOSE_SECONDS", PATIENCE_S)  # a node does not wait for a slow collector
    with Collector() as collector:
        thread = threading.Thread(target=collector.serve_forever)
        thread.start()
        yield collector
        collector.shutdown()
        thread.join()


def run_traced(collector: Collector, folder: Path, use: Any) -> None:
    """Call ``use`` with the port of a node. The last spans are sent when the node stops."""

    async def run() -> None:
        endpoint = f"http://127.0.0.1:{collector.server_port}"
        with trio.fail_after(PATIENCE_S):
            async with run_node(Settings(port=0, data=folder, otlp_endpoint=endpoint)) as node:
                await trio.to_thread.run_sync(use, node.http_port)

    trio.run(run)


@pytest.mark.thorough
def test_node_without_traces_does_not_load_opentelemetry(tmp_path: Path) -> None:
    code = """
import pathlib, sys, trio
from nacos_core.node import run_node
from nacos_core.settings import Settings
async def run():
    async with run_node(Settings(port=0, data=pathlib.Path("data"))):
        print([name for name in sys.modules if "opentelemetry" in name or name.endswith(".traces")])
trio.run(run)
"""
    assert subprocess.check_output([sys.executable, "-c", code], cwd=tmp_path, text=True) == "[]\n"


def publish_to_listener(port: int) -> None:
    with GrpcConnection(port + 1000) as connection:
        connection.set_up()
        connection.call("ConfigBatchListenRequest", phrases.listen(("a", "")))
        form = {"dataId": "a", "group": phrases.GROUP, "content": "x"}
        assert call_http(port, "POST", phrases.V1_CONFIG, form=form, headers=CONTEXT).text == "true"
        connection.wait_push("ConfigChangeNotifyRequest")
        connection.call("HealthCheckRequest", {})  # its response follows the acknowledgement of the push


def test_publication_over_http_is_traced_to_its_push(collector: Collector, tmp_path: Path) -> None:
    run_traced(collector, tmp_path, publish_to_listener)
    request = collector.find(f"POST {phrases.V1_CONFIG}")
    assert request.parent_span_id.hex() == PARENT
    log, replication, push = (collector.find(name) for name in ("log", "replication", "push"))
    assert {each.parent_span_id for each in (log, replication, push)} == {request.span_id}
    assert request.start_time_unix_nano <= log.start_time_unix_nano <= log.end_time_unix_nano
    assert log.end_time_unix_nano == replication.start_time_unix_nano <= replication.end_time_unix_nano
    assert push.end_time_unix_nano > push.start_time_unix_nano


@pytest.mark.thorough
def test_spans_of_old_changes_are_freed(collector: Collector, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(traces, "TRACED_PUSH_SECONDS", 0.0)

    def count_spans() -> int:
        gc.collect()
        return sum(Span in type(each).__mro__ for each in gc.get_objects())

    def use(port: int) -> None:
        before = count_spans()
        for number in range(30):
            form = {"dataId": f"a{number}", "group": phrases.GROUP, "content": "x"}
            assert call_http(port, "POST", phrases.V1_CONFIG, form=form, headers=CONTEXT).text == "true"
        assert count_spans() - before < 10

    run_traced(collector, tmp_path, use)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("variable", "value", "name"),
    [
        ("OTEL_SERVICE_NAME", "registry", "registry"),
        ("OTEL_RESOURCE_ATTRIBUTES", "service.name=registry", "registry"),
        ("OTEL_RESOURCE_ATTRIBUTES", "team=platform", "nacos-core"),
    ],
)
def test_variables_of_opentelemetry_name_the_service(
    variable: str, value: str, name: str, collector: Collector, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv(variable, value)
    run_traced(collector, tmp_path, publish_to_listener)
    assert collector.resource["service.name"] == name


@pytest.mark.thorough
def test_grpc_requests_continue_the_trace_of_their_client(collector: Collector, tmp_path: Path) -> None:
    """The context is in the metadata of Nacos' message, or in the headers of HTTP/2."""

    def use(port: int) -> None:
        with GrpcConnection(port + 1000) as connection:
            connection.set_up()
            fields = phrases.config("a", content="a")
            assert connection.call("ConfigPublishRequest", fields, headers=CONTEXT).body["success"] is True
            removal = Payload("ConfigRemoveRequest", json.dumps(phrases.config("a")).encode(), {}).encode()
            assert connection.finish(connection.start_raw(removal, **CONTEXT)).body["success"] is True

    run_traced(collector, tmp_path, use)
    for name in ("ConfigPublishRequest", "ConfigRemoveRequest"):
        assert collector.find(name).parent_span_id.hex() == PARENT


def test_changes_of_a_batch_are_traced(collector: Collector, tmp_path: Path) -> None:
    def use(port: int) -> None:
        path, key = "/nacos/v3/console/cs/config", {"dataId": "a", "groupName": "g"}
        call_http(port, "POST", path, form=key | {"content": "x"})
        ids = {"ids": str(call_http(port, "GET", path, key).json["data"]["id"])}
        assert call_http(port, "DELETE", f"{path}/batchDelete", ids, headers=CONTEXT).status == 200

    run_traced(collector, tmp_path, use)
    request = collector.find("DELETE /nacos/v3/console/cs/config/batchDelete")
    assert collector.find("log").parent_span_id == request.span_id


@pytest.mark.thorough
async def test_publication_at_a_follower_is_traced_to_its_push(collector: Collector, tmp_path: Path) -> None:
    endpoint = f"http://127.0.0.1:{collector.server_port}"
    settings = [
        replace(each, data=tmp_path / str(number), otlp_endpoint=endpoint)
        for number, each in enumerate(cluster_settings(2, election_timeout_ms=500))
    ]
    with trio.fail_after(PATIENCE_S):
        async with run_cluster(settings) as cluster:
            await cluster.start_all()
            leader = await cluster.leader()
            (port,) = (each.port for each in settings if each.port != leader.http_port)
            await trio.to_thread.run_sync(publish_to_listener, port)
    request = collector.find(f"POST {phrases.V1_CONFIG}")
    assert {collector.find(name).parent_span_id for name in ("log", "replication", "push")} == {request.span_id}


@pytest.mark.thorough
def test_bulk_removal_ends_the_gray_releases_as_without_traces(collector: Collector, tmp_path: Path) -> None:
    path, key = "/nacos/v3/admin/cs/config", {"dataId": "a", "groupName": phrases.GROUP}

    def use(port: int) -> None:
        for release in ({}, {"tag": "t"}):
            assert call_http(port, "POST", path, form=key | release | {"content": "x"}).status == 200
        id = call_http(port, "GET", path, key).json["data"]["id"]
        assert call_http(port, "DELETE", f"{path}/batch", {"ids": id}, headers=CONTEXT).status == 200
        assert call_http(port, "GET", f"{path}/gray/list", key).json["data"] == []

    run_traced(collector, tmp_path, use)


def test_spans_are_named_by_routes_and_blame_only_the_server(collector: Collector, tmp_path: Path) -> None:
    def use(port: int) -> None:
        assert call_http(port, "GET", "/nacos/unknown/17", headers=CONTEXT).status == 404
        assert call_http(port, "GET", "/nacos/v3/admin/ai/pipelines/17", headers=CONTEXT).status == 501
        with GrpcConnection(port + 1000) as connection:
            connection.set_up()
            assert connection.call("ConfigQueryRequest", phrases.config("a"), headers=CONTEXT).body["errorCode"] == 300
            connection.call("MadeUpRequest", {}, headers=CONTEXT)

    def read(name: str) -> dict[str, Any]:
        span = collector.find(name)
        found = {each.key: each.value.string_value or each.value.int_value for each in span.attributes}
        return found | {"is_error": span.status.code == span.status.STATUS_CODE_ERROR}

    run_traced(collector, tmp_path, use)
    route = "/nacos/v3/admin/ai/pipelines/{part}"
    assert read("GET").items() >= {"url.path": "/nacos/unknown/17", "url.scheme": "http", "is_error": False}.items()
    assert read(f"GET {route}").items() >= {"http.route": route, "error.type": "501", "is_error": True}.items()
    missing = {"rpc.system.name": "grpc", "nacos.error_code": 300, "is_error": False}
    assert read("ConfigQueryRequest").items() >= missing.items()
    assert read("grpc")["rpc.method_original"] == "MadeUpRequest"
