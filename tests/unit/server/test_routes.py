"""Rare endpoints join the others at the first request that nothing else matches."""

from __future__ import annotations

import pytest

import nacos_core.testing
from nacos_core.node.features import FEATURES, ROUTES, make_routes
from nacos_core.server.routes import Routes
from nacos_core.settings import Settings
from support.timed_node import TimedNode
from wire.client import GrpcConnection, call_http


def test_rare_endpoints_are_of_version_3_and_replace_no_others() -> None:
    routes = Routes(FEATURES)
    operations, grpc_endpoints, first = routes.operations, routes.grpc_endpoints, set(routes)
    assert (routes.load(None), routes.load(None)) == (True, False)
    assert {route.version for route in set(routes) - first} == {3}
    assert set(routes) == set(ROUTES)
    assert all(routes.operations[key] is each for key, each in operations.items())
    assert all(routes.grpc_endpoints[kind] is each for kind, each in grpc_endpoints.items())


def test_nodes_of_one_process_load_separately() -> None:
    assert [make_routes(FEATURES, Settings()).load(None) for _ in range(2)] == [True, True]


def test_node_that_exempts_applications_from_logins_has_all_routes_from_the_start() -> None:
    assert set(make_routes(FEATURES, Settings(auth="console"))) == set(ROUTES)


@pytest.mark.parametrize(
    ("method", "path", "status"),
    [("GET", "review/request/list", 200), ("PATCH", "review/request/list", 405), ("GET", "unknown", 404)],
)
def test_first_request_gets_the_same_status_as_later_ones(method: str, path: str, status: int) -> None:
    with nacos_core.testing.server() as server:
        assert [call_http(TimedNode(server).port, method, f"/nacos/v3/admin/{path}").status for _ in range(2)] == [
            status
        ] * 2


def test_first_unknown_grpc_request_gets_the_same_answer_as_later_ones() -> None:
    with nacos_core.testing.server() as server, GrpcConnection(TimedNode(server).grpc_port) as connection:
        connection.set_up()
        assert [connection.call("UnknownRequest", {}).body["errorCode"] for _ in range(2)] == [302, 302]
