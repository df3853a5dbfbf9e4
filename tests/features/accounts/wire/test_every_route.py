"""With authentication on, every HTTP route, in every spelling, and every gRPC request refuses unknown clients.

`test_authentication.py` tests known attacks on a few routes; this file covers all routes, including new ones.
"""

import http.client
import re
from collections.abc import Iterator

import pytest

from nacos_core.node.features import ROUTES as NODE_ROUTES
from support import api
from support.accounts import log_in
from support.node_thread import NodeThread
from support.patience import PATIENCE_S
from support.slow import slow_after
from support.sweeps import extent, part
from support.wire.client import GrpcConnection, ask_http, ask_many, call_http

PASSWORD = "correct horse battery staple"
LOGINS = {
    ("POST", path) for path in ("/nacos/v1/auth/login", "/nacos/v1/auth/users/login", "/nacos/v3/auth/user/login")
}
FIRST_ADMINISTRATOR = {("POST", f"/nacos/{path}/admin") for path in ("v1/auth/users", "v3/auth/user")}
"""These create the first administrator, so they need no login. They refuse requests once an administrator exists."""
OPEN = (
    LOGINS
    | FIRST_ADMINISTRATOR
    | {
        ("GET", f"/nacos/{path}")
        for path in (
            "actuator/health",
            "v3/console/health/troubles",
            "v1/console/server/state",
            "v1/ns/operator/metrics",
            "v3/admin/core/state",
            "v3/console/server/announcement",
            "v3/console/server/guide",
            "v3/console/server/state",
            "serverlist",
            "v1/console/health/liveness",
            "v1/console/health/readiness",
            "v1/cs/health",
            "v2/console/health/liveness",
            "v2/console/health/readiness",
            "v3/admin/core/ops/liveness",
            "v3/admin/core/ops/readiness",
            "v3/admin/core/state/liveness",
            "v3/admin/core/state/readiness",
            "v3/api-docs",
            "v3/auth/oidc/callback",
            "v3/auth/oidc/config",
            "v3/auth/oidc/login",
            "v3/console/health/liveness",
            "v3/console/health/readiness",
        )
    }
    | {("POST", "/nacos/v3/auth/oidc/token")}
    | {("GET", path) for path in ("/health", "/health/live", "/health/ready")}
    | {("GET", "/"), ("GET", "/nacos"), ("GET", "/nacos/ui"), ("GET", "/nacos/ui/{name}")}
    | {("GET", "/index.html"), ("GET", "/nacos/index.html")}
)
"""Routes without authentication: health, state, login, start page, API document, and the server list that clients
request before they log in.
"""
GUARDED = sorted((method, re.sub(r"\{\w+\}", "x", path)) for method, path in set(api.ROUTES) - OPEN)
OTHER_TYPES = [
    "ServerLoaderInfoRequest",
    "ServerReloadRequest",
    "DistroDataRequest",
    "MemberReportRequest",
    "Unknown",
    "",
]


@pytest.fixture(scope="module")
def guarded(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeThread]:
    folder = tmp_path_factory.mktemp("every")
    with NodeThread(folder, "--auth", "on", environment={"NACOS_CORE_ADMIN_PASSWORD": PASSWORD}) as node:
        yield node
    assert "Traceback" not in node.errors


def spellings(path: str) -> list[str]:
    """Return variants of a path that have bypassed text comparisons in other servers, and paths of other versions."""
    behind = path.removeprefix("/nacos")
    ends = [
        "",
        "/",
        "//",
        ";jsessionid=1",
        ".json",
        "%00",
        "%20",
        "?",
        "?accessToken=",
        "?x=/nacos/v1/auth/login",
        "#/x",
    ]
    begins = [
        "/",
        "/nacos",
        "/nacos/v1/console/health/liveness/../../../..",
        "/x/%2e%2e",
        "http://host",
        "/nacos;a=b/..",
    ]
    others = [behind, path.upper(), path.title(), path.replace("/", "/./"), path.replace("/", "%2f", 3)]
    others += [path.replace("v3", "v1"), path.replace("v1", "v3"), path.replace("v1", "v2")]
    others += [path.replace("/admin", "/console"), path.replace("/console", "/admin"), path.replace("/admin", "")]
    return [*(path + end for end in ends), *(begin + path for begin in begins), *others]


def is_open(method: str, spelling: str) -> bool:
    """Return whether a request is public. HEAD is public with GET, and OPTIONS if any method of the path is."""
    path = re.sub("/+", "/", spelling.partition("?")[0]).rstrip("/") or "/"
    methods = {"HEAD": ["GET"], "OPTIONS": ["GET", "POST"]}.get(method, [method])
    return any((each, path) in OPEN for each in methods)


def test_only_expected_routes_are_public() -> None:
    assert api.OPEN == OPEN
    assert len(GUARDED) > 200


@pytest.mark.thorough
def test_every_route_refuses_requests_without_identity(guarded: NodeThread) -> None:
    requests = [
        (each, spelling)
        for method, path in part(40, GUARDED)
        for spelling in spellings(path)
        for each in (method, "HEAD", "OPTIONS")
        if not is_open(each, spelling)
    ]
    statuses = ask_many(guarded.port, requests)
    assert len(statuses) == len(requests) > extent(2000, 20_000)
    refused = (400, 403)
    assert [(*each, status) for each, status in zip(requests, statuses, strict=True) if status not in refused] == []


@pytest.fixture(scope="module")
def token(guarded: NodeThread) -> str:
    form = {"username": "nacos", "password": PASSWORD}
    given: str = call_http(guarded.port, "POST", min(LOGINS)[1], form=form).json["accessToken"]
    return given


def choose_token(node: NodeThread, token: str, *route: str) -> str:
    return log_in(node.port, "nacos", node.environment["NACOS_CORE_ADMIN_PASSWORD"]) if route == api.LOGOUT else token


@pytest.mark.thorough
def test_every_route_accepts_the_administrator(guarded: NodeThread, token: str) -> None:
    connection = http.client.HTTPConnection("127.0.0.1", guarded.port, timeout=PATIENCE_S)
    for method, path in GUARDED:
        answer = ask_http(connection, method, path, headers={"accessToken": choose_token(guarded, token, method, path)})
        assert answer.status not in (401, 403, 405), (method, path, answer)
    connection.close()


def test_no_response_can_be_interpreted_as_html(guarded: NodeThread, token: str) -> None:
    page = "<script>alert(1)</script>"
    everything = dict.fromkeys(api.ALL_PARAMETERS, page)
    named = everything | {"pageNo": "1", "pageSize": "1", "dataId": "a", "group": "b", "groupName": "b", "type": "html"}
    connection = http.client.HTTPConnection("127.0.0.1", guarded.port, timeout=PATIENCE_S)
    for method, path in part(60, GUARDED):
        for query in (everything, named):
            answer = ask_http(
                connection, method, path, query, headers={"accessToken": choose_token(guarded, token, method, path)}
            )
            assert answer.headers["x-content-type-options"] == "nosniff", (method, path)
            assert "html" not in answer.headers.get("content-type", ""), (method, path)
    connection.close()


@pytest.mark.parametrize(
    "headers",
    slow_after(
        1,
        [
            {"accessToken": "x"},
            {},
            {"User-Agent": "Nacos-Server"},
            {"serverIdentity": "security"},
            {"source": "cluster"},
        ],
    ),
    ids=str,
)
def test_every_grpc_request_refuses_missing_identity(guarded: NodeThread, headers: dict[str, str]) -> None:
    with GrpcConnection(guarded.grpc_port) as connection:
        connection.set_up()
        for kind in [*NODE_ROUTES.response_types, *OTHER_TYPES]:
            answer = connection.call(kind, {}, headers)
            assert answer.kind == NODE_ROUTES.response_types.get(kind, "ErrorResponse")
            assert (answer.body["resultCode"], answer.body["errorCode"]) == (500, 403), kind
