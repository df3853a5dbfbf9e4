"""Rare endpoints join the others at the first request that nothing else matches."""

from __future__ import annotations

from importlib import import_module

import pytest

from nacos_core.node.features import FEATURES, ROUTES, make_routes
from nacos_core.server import routes
from nacos_core.server.endpoint import ADMIN, CONSOLE
from nacos_core.server.routes import Routes
from nacos_core.settings import Settings
from support import stopped
from wire import phrases
from wire.client import GrpcConnection, call_http


def test_rare_endpoints_are_not_of_old_clients_and_replace_no_others() -> None:
    own = Routes(FEATURES)
    operations, grpc_endpoints, first = own.operations, own.grpc_endpoints, set(own)
    assert (own.load(None), own.load(None)) == (True, False)
    rare = set(own) - first
    assert {route.audience for route in rare if route.version < 3} == {ADMIN, CONSOLE}, "no client, and no probe"
    assert {route.path for route in rare} & {route.path for route in first} == set()
    assert set(own) == set(ROUTES)
    assert all(own.operations[key] is each for key, each in operations.items())
    assert all(own.grpc_endpoints[kind] is each for kind, each in grpc_endpoints.items())


def test_nodes_of_one_process_load_separately() -> None:
    assert [make_routes(FEATURES, Settings()).load(None) for _ in range(2)] == [True, True]


@pytest.mark.parametrize(
    "settings",
    [Settings(auth="console"), Settings(api_compatibility_admin=False), Settings(api_compatibility_console=False)],
)
def test_node_that_exempts_or_retires_routes_has_all_from_the_start(settings: Settings) -> None:
    assert set(make_routes(FEATURES, settings)) == set(ROUTES)


@pytest.mark.parametrize(
    ("method", "path", "status"),
    [("GET", "review/request/list", 200), ("PATCH", "review/request/list", 405), ("GET", "unknown", 404)],
)
def test_first_request_gets_the_same_status_as_later_ones(method: str, path: str, status: int) -> None:
    with stopped.server() as server:
        assert [call_http(server.port, method, f"/nacos/v3/admin/{path}").status for _ in range(2)] == [status] * 2


def test_first_unknown_grpc_request_gets_the_same_answer_as_later_ones() -> None:
    with stopped.server() as server, GrpcConnection(server.grpc_port) as connection:
        connection.set_up()
        assert [connection.call("UnknownRequest", {}).body["errorCode"] for _ in range(2)] == [302, 302]


def test_requests_of_applications_load_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    """Python also sees the requests that the core answers, unless the core knows their credentials."""
    loaded = []
    monkeypatch.setattr(routes, "import_module", lambda name: loaded.append(name) or import_module(name))
    with stopped.server(auth=True) as server, GrpcConnection(server.grpc_port) as connection:
        connection.set_up()
        assert connection.call("SubscribeServiceRequest", phrases.subscribe("orders")).body["errorCode"] == 403
        assert call_http(server.port, "GET", "/nacos/v1/ns/instance/list").status == 403
    assert loaded == []
