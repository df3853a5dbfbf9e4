"""Users without permission get nothing from any HTTP route or gRPC request. New routes are covered automatically."""

import http.client
import re
from collections.abc import Iterator

import pytest

from nacos_core.node.features import ROUTES as NODE_ROUTES
from nacos_core.server.applications import is_used_by_applications, name_routes
from support import api
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts, log_in
from support.node_thread import NodeThread
from support.patience import PATIENCE_S
from support.wire import phrases
from support.wire.client import GrpcAnswer, GrpcConnection, HttpAnswer, ask_http, call_http

CONSOLE_SEARCHES = {("POST", f"/nacos/v3/console/cs/config/{name}") for name in ("search", "contents")}
SEARCHES = {*CONSOLE_SEARCHES, ("POST", "/nacos/v3/admin/cs/config/list"), ("POST", "/nacos/v3/console/cs/config/keys")}
"""Reads that take their filters in the body, because the text to find may be a secret."""
FOR_ALL_USERS = {
    api.LOGOUT,
    ("GET", "/nacos/actuator/prometheus"),
    *(("GET", f"/nacos/{path}/metrics") for path in ("v1/ns/ops", "v2/ns/operator", "v2/ns/ops")),
    ("GET", "/nacos/v3/admin/ns/ops/metrics"),
    ("GET", "/nacos/v1/ns/health/server"),
    *(("GET", f"/nacos/{path}/health/checkers") for path in ("v1/ns", "v3/admin/ns")),
    *(("GET", f"/nacos/{path}/service/selector/types") for path in ("v1/ns", "v3/admin/ns", "v3/console/ns")),
    ("GET", "/nacos/v3/client/ai/capabilities"),
    ("PUT", "/nacos/v3/client/ai/mcp/endpoints/heartbeat"),  # keeps only the endpoints of the same user
    # Lists of namespaces contain only those in which the user has a permission.
    ("GET", "/nacos/v1/console/namespaces"),
    ("GET", "/nacos/v2/console/namespace/list"),
    ("GET", "/nacos/v3/admin/core/namespace/list"),
    ("GET", "/nacos/v3/console/core/namespace/list"),
    # These contain only what the user may read, in all namespaces.
    *(("GET", f"/nacos/v3/{api}/ns/attention") for api in ("admin", "console")),
    *(("GET", f"/nacos/v3/{api}/ns/unchecked") for api in ("admin", "console")),
    *(("GET", f"/nacos/v3/{api}/ns/shares") for api in ("admin", "console")),
    ("GET", "/nacos/v3/console/ns/departures"),
    ("GET", "/nacos/v3/console/cs/config/schema/violations"),
    ("GET", "/nacos/v3/console/session"),
    *(
        ("GET", f"/nacos/v3/{api}/{kind}/list")
        for api in ("admin", "console")
        for kind in ("review/protection", "review/request", "cs/rollout", "change")
    ),
    ("GET", "/nacos/v3/admin/change/planned"),
    ("GET", "/nacos/v3/console/session/contents"),
    *CONSOLE_SEARCHES,
    *(
        ("GET", f"/nacos/v3/console/cs/{path}")
        for path in ("config/search", "config/contents", "config/delivery/list", "config/gray/all", "history/changes")
    ),
}
REPORT = "/nacos/v3/client/cs/config/report"
BY_IDS = {
    *(
        ("POST", f"/nacos/v3/{api}/cs/config/{operation}")
        for api in ("admin", "console")
        for operation in ("clone", "import")
    ),
    ("POST", "/nacos/v3/console/cs/config/import/preview"),
    *(("POST", f"/nacos/v3/{api}/cs/apply") for api in ("admin", "console")),
    *(
        ("POST", f"/nacos/v3/{api}/change/{end}")
        for api in ("admin", "console")
        for end in ("undo", "undo/rollout", "rollout", "forecast")
    ),
    *(("POST", f"/nacos/v3/{api}/cs/value/preview") for api in ("admin", "console")),
    *(("POST", f"/nacos/v3/admin/cs/apply/{end}") for end in ("drift", "confirm")),
    ("DELETE", "/nacos/v3/admin/cs/config/batch"),
    ("DELETE", "/nacos/v3/console/cs/config/batchDelete"),
}
"""Routes whose permission depends on the body or on ids; test_rights.py tests them."""
NEED_BOTH = {
    ("POST", f"/nacos/v3/{api}/cs/rollout{end}")
    for api in ("admin", "console")
    for end in ("", "/checked", "/pause", "/continue", "/abort")
} | {("POST", f"/nacos/v3/{api}/cs/{end}") for api in ("admin", "console") for end in ("value/reveal", "config/key")}
"""Routes that need two rights: to read, and to write or use."""
NOT_FOR_READERS = {
    ("GET", "/nacos/v3/admin/core/backup"),  # has the key of the tokens
    ("GET", "/nacos/v3/admin/core/cluster/secret"),  # would confirm a guess of the secret
    ("GET", "/nacos/v3/console/ai/mcp/importToolsFromMcp"),  # sends requests to other servers
    *(("GET", f"/nacos/v2/core/loader/{name}") for name in ("reloadClient", "reloadCurrent", "smartReloadCluster")),
}
"""Routes of administrators that change something or return secrets."""
VALUES = {
    **dict.fromkeys(("pageNo", "pageSize", "port", "checkPort", "udpPort", "revision"), "1"),
    **dict.fromkeys(("nid", "id", "from", "to"), "99"),  # of no event
    **dict.fromkeys(("group", "groupName"), "g"),
    **dict.fromkeys(("tenant", "namespaceId", "namespace", "customNamespaceId", "targetNamespaceId"), "dev"),
    "ip": "10.0.0.1",
    "key": "dev##g@@orders",
    "metadata": '{"a":"b"}',
    "healthChecker": '{"type":"TCP"}',
    "healthy": "true",
    "protectThreshold": "0",
    "useInstancePort4Check": "true",
    "Listening-Configs": "a\x02g\x02\x02dev\x01",
    "action": "r",
    "kind": "config",
    "resource": "dev:*:*",
}
KEYS = ("tenant", "namespaceId", "group", "groupName", "dataId", "content")
GUARDED = sorted((route for route in api.ROUTES if route not in api.OPEN), key=api.LOGOUT.__eq__)


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeThread]:
    environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    with NodeThread(tmp_path_factory.mktemp("rights"), "--auth", "on", environment=environment) as running:
        yield running
    assert "Traceback" not in running.errors


@pytest.fixture(scope="module")
def accounts(node: NodeThread) -> Accounts:
    return Accounts(node.port)


def request_all(node: NodeThread, token: str, namespace: str = "dev") -> dict[tuple[str, str], HttpAnswer]:
    """Send a valid request to each route and return the responses."""
    connection = http.client.HTTPConnection("127.0.0.1", node.port, timeout=PATIENCE_S)
    answers = {}
    for method, path in GUARDED:
        names = api.parameters(method, path).items()
        query = {
            name: VALUES.get(name, "a").replace("dev", namespace)
            for name, is_required in names
            if is_required or name in KEYS
        }
        sent = re.sub(r"\{(\w+)\}", lambda name: VALUES.get(name[1], "a"), path)
        answers[method, path] = ask_http(connection, method, sent, query, headers={"accessToken": token})
    connection.close()
    return answers


def test_user_without_permissions_is_refused_by_all_routes(node: NodeThread, accounts: Accounts) -> None:
    for content in ("hidden content", "hidden content, changed"):
        hidden = {"namespaceId": "dev", "groupName": "hidden-group", "dataId": "hidden-name", "content": content}
        beta = {"betaIps": "10.0.0.1"} if "changed" in content else {}
        headers = {"accessToken": accounts.token} | beta
        assert call_http(node.port, "POST", "/nacos/v3/admin/cs/config", form=hidden, headers=headers).status == 200
    answers = request_all(node, accounts.add("nobody"))
    passed = {route for route, answer in answers.items() if answer.status != 403}
    assert passed - BY_IDS == FOR_ALL_USERS
    for route in FOR_ALL_USERS:
        assert "public" not in answers[route].text.replace("publication", ""), route
        assert "hidden" not in answers[route].text, route
    refusal = answers["GET", "/nacos/v3/client/cs/config"].json
    assert "User 'nobody' needs the right 'r' on dev:g:config/a" in refusal["message"]


@pytest.mark.thorough
@pytest.mark.parametrize("action", ["r", "w"])
def test_read_and_write_permissions_are_separate(node: NodeThread, accounts: Accounts, action: str) -> None:
    answers = request_all(node, accounts.add(f"all-{action}", all=action))
    for (method, path), answer in answers.items():
        is_read = method == "GET" or path in (phrases.V1_LISTEN, REPORT) or (method, path) in SEARCHES
        is_for_users = api.ACCESS[method, path] == "permission" and is_read == (action == "r")
        is_for_users &= (method, path) not in NEED_BOTH
        is_of_namespaces = method == "GET" and "/namespace" in path and "prometheus" not in path
        if (method, path) not in FOR_ALL_USERS | BY_IDS and not is_of_namespaces:
            assert (answer.status != 403) == is_for_users, (method, path, answer)


@pytest.mark.thorough
def test_reader_role_reads_everything_and_changes_nothing(node: NodeThread, accounts: Accounts) -> None:
    accounts.do("POST", "user", username="support", password="password of support")
    accounts.do("POST", "role", role="ROLE_READ_ALL", username="support")
    token = log_in(node.port, "support", "password of support")
    answers = request_all(node, token)
    refused = {route for route, answer in answers.items() if answer.status == 403}
    changes = {(method, path) for method, path in answers if method != "GET" and path != phrases.V1_LISTEN}
    assert refused - changes == NOT_FOR_READERS
    assert changes - refused - BY_IDS == {*SEARCHES, ("POST", REPORT), api.LOGOUT}
    token = log_in(node.port, "support", "password of support")
    with GrpcConnection(node.grpc_port) as connection:
        connection.set_up()
        lock = {"key": "of-support", "lockType": "NACOS_LOCK", "expiredTime": 1000}
        for operation in ("ACQUIRE", "RELEASE"):
            asked = {"lockInstance": lock, "lockOperationEnum": operation}
            answer = connection.call("LockOperationRequest", asked, {"accessToken": token})
            assert answer.body["errorCode"] == 403


def test_further_administrators_can_use_all_routes(node: NodeThread, accounts: Accounts) -> None:
    accounts.do("POST", "user", username="second", password="password of second")
    accounts.do("POST", "role", role="ROLE_ADMIN", username="second")
    form = {"username": "second", "password": "password of second"}
    login = call_http(node.port, "POST", "/nacos/v3/auth/user/login", form=form, within_s=PATIENCE_S).json
    assert login["globalAdmin"] is True
    headers = {"accessToken": login["accessToken"]}
    assert call_http(node.port, "GET", "/nacos/v3/auth/user/list", headers=headers).status == 200
    other = {"username": "third", "password": "password of third"}
    assert call_http(node.port, "POST", "/nacos/v3/auth/user", form=other, headers=headers).status == 200
    for user, refusal in (("nacos", "is not permitted to delete!"), ("", "is not permitted to delete!")):
        query = {"role": "ROLE_ADMIN", "username": user}
        answer = call_http(node.port, "DELETE", "/nacos/v3/auth/role", query, headers=headers)
        assert (answer.status, refusal in answer.json["data"]) == (400, True)
    accounts.do("PUT", "user", username="second", newPassword="another")
    assert call_http(node.port, "GET", "/nacos/v3/auth/user/list", headers=headers).status == 403
    headers = {"accessToken": log_in(node.port, "second", "another")}
    accounts.do("DELETE", "role", role="ROLE_ADMIN", username="second")
    assert call_http(node.port, "GET", "/nacos/v3/auth/user/list", headers=headers).status == 403


def test_administrator_routes_refuse_users_with_all_permissions(node: NodeThread, accounts: Accounts) -> None:
    answers = request_all(node, accounts.add("everything", all="rw"))
    for route in [
        ("POST", "/nacos/v3/auth/user"),
        ("GET", "/nacos/v1/auth/users"),
        ("POST", "/nacos/v3/auth/role"),
        ("POST", "/nacos/v3/auth/permission"),
        ("POST", "/nacos/v3/admin/core/cluster/member"),
        ("PUT", "/nacos/v3/admin/ns/ops/switches"),
        ("PUT", "/nacos/v3/admin/core/ops/log"),
        ("POST", "/nacos/v3/admin/core/namespace"),
        ("DELETE", "/nacos/v1/console/namespaces"),
        ("GET", "/nacos/v3/admin/ns/client/list"),
        ("POST", "/nacos/v3/admin/cs/capacity"),
    ]:
        assert answers[route].status == 403, route
        assert "is for the administrator" in answers[route].json["message"]


def call_all(connection: GrpcConnection, token: str, namespace: str = "dev") -> dict[str, GrpcAnswer]:
    """Send each gRPC request that needs a permission, and return the responses."""
    key = {
        "dataId": "a",
        "group": "g",
        "tenant": namespace,
        "namespace": namespace,
        "groupName": "g",
        "serviceName": "a",
    }
    kinds = {"InstanceRequest": "registerInstance", "PersistentInstanceRequest": "registerInstance"}
    watch = {"groupKeyPattern": f"{namespace}>>g>>*", "watchType": "WATCH"}
    listened = {"listen": True, "configListenContexts": [key]}
    specification = {"name": "a", "protocol": "stdio", "versionDetail": {"version": "1"}}
    released = {"namespaceId": namespace, "mcpName": "a", "serverSpecification": specification}
    answers = {}
    for kind in sorted(NODE_ROUTES.response_types.keys() - {"LockOperationRequest", "MemberStandingRequest"}):
        kind_of_change = {"type": kinds.get(kind, "batchRegisterInstance"), "instance": phrases.instance()}
        body = key | watch | listened | released | kind_of_change | {"content": "x", "subscribe": True}
        answers[kind] = connection.call(kind, body, {"accessToken": token})
    return answers


@pytest.mark.parametrize(
    "action", [None, *(pytest.param(each, marks=pytest.mark.thorough) for each in ("r", "w", "rw", "v"))]
)
def test_enforced_namespace_refuses_like_auth_on_beside_an_open_one(tmp_path, action) -> None:
    def list_refused(node, namespace):
        token = log_in(node.port, "app", "password of app") if action else ""
        with GrpcConnection(node.grpc_port) as connection:
            connection.set_up()
            calls = {kind for kind, it in call_all(connection, token, namespace).items() if it.body["errorCode"] == 403}
        return calls | {route for route, it in request_all(node, token, namespace).items() if it.status == 403}

    refused = {}
    for mode in ("on", "observe"):
        with NodeThread(tmp_path / mode, "--auth", mode, admin_password=ADMINISTRATOR_PASSWORD) as node:
            accounts = Accounts(node.port)
            accounts.add("app", dev=action or "r")
            accounts.do("POST", "access/enforcement", namespaceId="dev")
            refused[mode] = list_refused(node, "dev"), list_refused(node, "open")
        assert "Traceback" not in node.errors
    of_applications = {*name_routes(filter(is_used_by_applications, NODE_ROUTES)), *NODE_ROUTES.response_types}
    # Without a login, a client may drain only its own address.
    drains = set() if action else {(method, "/nacos/v3/client/ns/instance/drain") for method in ("POST", "DELETE")}
    assert refused["observe"][0] == refused["on"][0] - (of_applications & FOR_ALL_USERS)
    assert refused["observe"][1] == refused["on"][1] - of_applications | drains


def test_user_without_permissions_can_do_nothing_over_grpc(node: NodeThread, accounts: Accounts) -> None:
    token = {"accessToken": accounts.add("silent")}
    with GrpcConnection(node.grpc_port) as connection:
        connection.set_up()
        for kind, answer in call_all(connection, token["accessToken"]).items():
            expected = (NODE_ROUTES.response_types[kind], 500, 403)
            assert (answer.kind, answer.body["resultCode"], answer.body["errorCode"]) == expected, kind
            assert "User 'silent' needs the right" in answer.body["message"]
        lock = {"key": "k", "lockType": "NACOS_LOCK", "expiredTime": 1000}
        asked = {"lockInstance": lock, "lockOperationEnum": "ACQUIRE"}
        assert connection.call("LockOperationRequest", asked, token).body["errorCode"] == 403
