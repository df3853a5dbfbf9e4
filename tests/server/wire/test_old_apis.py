"""Old APIs can be switched off separately for clients, administrators and consoles; their paths then return 410."""

import json
from collections.abc import Iterator

import pytest

from nacos_core.server.endpoint import GET, Audience
from support import api
from support.node_thread import NodeThread
from support.wire import phrases
from support.wire.client import call_http

DisabledApi = tuple[Audience, NodeThread]
"""The audience whose API is off, and the node."""

OLD = sorted(route for route in api.ROUTES if route[1].startswith(("/nacos/v1/", "/nacos/v2/")))
PROBES = {
    ("GET", f"/nacos/v{version}/console/health/{name}") for version in (1, 2) for name in ("liveness", "readiness")
} | {("GET", "/nacos/v1/cs/health")}
CONFIGS = "/nacos/v1/cs/configs"
CONSOLE_VARIANTS = [
    ("GET", {"search": "accurate"}),
    ("GET", {"show": "all"}),
    ("GET", {"export": "true"}),
    ("GET", {"exportV2": "true"}),
    ("GET", {"beta": "true"}),
    ("POST", {"clone": "true"}),
    ("POST", {"import": "true"}),
    ("DELETE", {"delType": "ids"}),
    ("DELETE", {"beta": "true"}),
]
"""Requests of consoles that share a path with requests of clients."""


@pytest.fixture(scope="module", params=Audience)
def disabled_api(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[DisabledApi]:
    audience: Audience = request.param
    with NodeThread(tmp_path_factory.mktemp(audience.value), f"--api-compatibility-{audience.value}", "off") as node:
        yield audience, node
    assert "Traceback" not in node.errors


def is_gone(node: NodeThread, method: str, path: str, query: dict[str, str] | None = None) -> bool:
    return call_http(node.port, method, path, query).status == 410


def test_old_routes_have_all_audiences() -> None:
    assert len(OLD) > 80
    assert {api.AUDIENCES[route] for route in OLD} == {None, *Audience}


@pytest.mark.thorough
def test_switch_disables_exactly_its_old_routes(disabled_api: DisabledApi) -> None:
    off, node = disabled_api
    assert [route for route in OLD if is_gone(node, *route)] == [route for route in OLD if api.AUDIENCES[route] is off]


@pytest.mark.thorough
def test_all_routes_are_available_by_default(node: NodeThread) -> None:
    assert [route for route in api.ROUTES if is_gone(node, *route)] == []


@pytest.mark.thorough
def test_switches_do_not_disable_new_routes(disabled_api: DisabledApi) -> None:
    _, node = disabled_api
    assert [route for route in api.ROUTES if route not in OLD and is_gone(node, *route)] == []


def test_health_probes_cannot_be_disabled() -> None:
    assert {route for route in OLD if api.AUDIENCES[route] is None} == PROBES


@pytest.mark.parametrize(
    ("audience", "method", "path"),
    [
        (Audience.CLIENT, "POST", phrases.V1_INSTANCE),
        (Audience.CLIENT, "PUT", "/nacos/v1/ns/instance/beat"),
        (Audience.CLIENT, "GET", "/nacos/v1/ns/operator/metrics"),
        (Audience.CLIENT, "GET", CONFIGS),
        (Audience.CLIENT, "POST", "/nacos/v1/cs/configs/listener"),
        (Audience.CLIENT, "POST", "/nacos/v1/auth/users/login"),
        (Audience.ADMIN, "PUT", phrases.V1_INSTANCE),
        (Audience.ADMIN, "GET", phrases.V1_INSTANCE),
        (Audience.ADMIN, "POST", "/nacos/v1/ns/service"),
        (Audience.ADMIN, "POST", "/nacos/v2/ns/instance"),
        (Audience.ADMIN, "GET", "/nacos/v2/cs/config"),
        (Audience.CONSOLE, "GET", "/nacos/v1/cs/history"),
        (Audience.CONSOLE, "GET", "/nacos/v1/console/namespaces"),
        (Audience.CONSOLE, "GET", "/nacos/v2/console/namespace/list"),
    ],
)
def test_audience_of_old_routes(audience: Audience, method: str, path: str) -> None:
    assert api.AUDIENCES[method, path] is audience


def test_old_route_without_audience_is_an_error() -> None:
    with pytest.raises(ValueError, match="GET /nacos/v1/ns/instance/newest"):
        GET("/nacos/v1/ns/instance/newest")


@pytest.mark.parametrize(("method", "query"), CONSOLE_VARIANTS)
@pytest.mark.thorough
def test_console_variants_follow_the_console_switch(
    disabled_api: DisabledApi, method: str, query: dict[str, str]
) -> None:
    off, node = disabled_api
    assert is_gone(node, method, CONFIGS, query) is (off is Audience.CONSOLE)


def test_disabled_api_returns_the_error_of_the_protocol(disabled_api: DisabledApi) -> None:
    off, node = disabled_api
    method, path = next(route for route in OLD if api.AUDIENCES[route] is off)
    answer = call_http(node.port, method, path)
    assert {key: answer.json[key] for key in ("status", "error", "path")} == {
        "status": 410,
        "error": "Gone",
        "path": path,
    }
    error = json.loads(answer.json["message"])
    assert (error["code"], error["data"]) == (40000, None)
    assert error["message"].startswith("Current API will be deprecated, ")
    assert f"--api-compatibility-{off.value} off" in error["message"]


def test_disabled_api_changes_nothing(disabled_api: DisabledApi) -> None:
    off, node = disabled_api
    name = phrases.unique("gone")
    form = {"serviceName": name, "ip": "10.0.0.1", "port": 80}
    registered = call_http(node.port, "POST", phrases.V1_INSTANCE, form=form)
    assert (registered.status == 200) is (off is not Audience.CLIENT)
    listed = call_http(node.port, "GET", "/nacos/v3/client/ns/instance/list", {"serviceName": name}).json["data"]
    assert len(listed) == (0 if off is Audience.CLIENT else 1)


def test_disabled_api_returns_410_without_authentication(tmp_path_factory: pytest.TempPathFactory) -> None:
    arguments = ("--auth", "on", "--api-compatibility-client", "off")
    with NodeThread(tmp_path_factory.mktemp("guarded"), *arguments) as node:
        assert is_gone(node, "GET", "/nacos/v1/ns/instance/list", {"serviceName": "s"})
        assert call_http(node.port, "GET", "/nacos/v3/client/ns/instance/list", {"serviceName": "s"}).status == 403
