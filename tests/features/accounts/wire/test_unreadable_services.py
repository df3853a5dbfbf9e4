"""No answer about services, clients, MCP servers or accounts depends on data that the caller may not read.

The same requests are sent before and after such data is added. New routes of these subjects are covered automatically.
"""

import http.client
import json
import re
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from support import api
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.node_thread import NodeThread
from support.patience import PATIENCE_S
from support.sweeps import extent
from support.wire import phrases
from support.wire.client import GrpcConnection, ask_http, call_http

ADMIN = "/nacos/v3/admin"
ROUTES = [path for method, path in api.ROUTES if method == "GET" and re.search("/(ns|ai|auth)/|s/prometheus", path)]
READABLE = [("dev", "open", "orders"), ("dev", "mixed", "open-orders"), ("own", "g", "orders")]
PERMISSIONS = ("dev:open:naming/*", "dev:*:naming/open-*", "own:*:*")
HIDDEN = [("dev", "mixed", "orders"), ("dev", "closed", "orders"), ("secret", "open", "orders"), ("public", "g", "a")]
PATTERNS = [("dev", "*", "*"), ("*", "*", "*"), ("", "", "orders"), ("dev", "open", "closed@@orders")]
SERVER_ID = "6a1b2c3d-0000-4000-8000-000000000001"
ADDRESS = {"ip": "10.0.0.1", "port": "80"}
VOLATILE = re.compile(r'"(timestamp|lastRefTime|requestId|cpu|load|mem)":\s*("[^"]*"|[^,}]*)')


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeThread]:
    environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    with NodeThread(tmp_path_factory.mktemp("unreadable"), "--auth", "on", environment=environment) as running:
        yield running
    assert "Traceback" not in running.errors


@pytest.fixture(scope="module")
def accounts(node: NodeThread) -> Accounts:
    return Accounts(node.port)


def named(key: tuple[str, str, str]) -> dict[str, str]:
    return dict(zip(("namespaceId", "groupName", "serviceName"), key, strict=True))


def change(accounts: Accounts, method: str, path: str, form: dict[str, str]) -> None:
    answer = call_http(accounts.port, method, ADMIN + path, form=form, headers={"accessToken": accounts.token})
    assert answer.status == 200, answer


def register(accounts: Accounts, key: tuple[str, str, str]) -> None:
    change(accounts, "POST", "/ns/instance", named(key) | ADDRESS | {"ephemeral": "false"})


def ask_everything(node: NodeThread, token: str) -> dict[Any, str]:
    """Return the answers of all routes and gRPC queries, for readable names, hidden names and patterns."""
    answers: dict[Any, str] = {}
    headers = {"accessToken": token}
    with (
        closing(http.client.HTTPConnection("127.0.0.1", node.port, timeout=PATIENCE_S)) as connection,
        GrpcConnection(node.grpc_port) as grpc,
    ):
        grpc.set_up()
        for key in extent((READABLE[0], HIDDEN[2]), (*READABLE, *HIDDEN, *PATTERNS)):
            namespace, group, name = key
            query = named(key) | ADDRESS | {"pageNo": "1", "pageSize": "1", "onlyStatus": "false", "search": "blur"}
            query |= {"groupNameParam": group, "serviceNameParam": name, "expr": name, "mcpName": "orders"}
            query |= {"key": f"{namespace}##{group}@@{name}", "clientId": "10.0.0.1:80#false"}
            query |= {"username": "hidden", "role": "role-hidden"} | ({"mcpId": SERVER_ID} if group == "g" else {})
            for path in ROUTES:
                answer = ask_http(connection, "GET", path.format(**named(key), part="list"), query, headers=headers)
                answers[path, key] = f"{answer.status} {answer.text}"
            body = named(key) | {"namespace": namespace, "pageNo": 1, "pageSize": 1, "mcpName": "orders"}
            for kind in ("ServiceListRequest", "ServiceQueryRequest", "QueryMcpServerRequest"):
                answers[kind, key] = json.dumps(grpc.call(kind, body, headers).body)
    return {request: VOLATILE.sub("", text) for request, text in answers.items()}


@pytest.mark.thorough
def test_answers_are_the_same_with_unreadable_data(node: NodeThread, accounts: Accounts) -> None:
    tokens = {"weak": accounts.add("weak"), "anonymous": "", "nacos": accounts.token}
    for resource in PERMISSIONS:
        accounts.permit("weak", resource, "r")
    for key in READABLE:
        register(accounts, key)
    before = {user: ask_everything(node, token) for user, token in tokens.items()}

    accounts.add("hidden", secret="rw")
    for namespace in ("dev", "secret", "public"):
        specification = json.dumps({"id": SERVER_ID, "name": "orders", "protocol": "stdio", "version": "1"})
        change(accounts, "POST", "/ai/mcp", {"namespaceId": namespace, "serverSpecification": specification})
    with GrpcConnection(node.grpc_port) as subscriber:
        subscriber.set_up()
        for key in HIDDEN:
            register(accounts, key)
            body = phrases.subscribe(key[2]) | {"namespace": key[0], "groupName": key[1]}
            assert subscriber.call("SubscribeServiceRequest", body, {"accessToken": accounts.token}).body["success"]
        after = {user: ask_everything(node, token) for user, token in tokens.items()}

    assert after["anonymous"] == before["anonymous"]
    assert after["weak"] == before["weak"]
    assert "10.0.0.1" in after["weak"][phrases.V1_LIST, READABLE[0]]
    revealing = {route for (route, key), text in after["nacos"].items() if text != before["nacos"][route, key]}
    assert revealing >= {
        *("/nacos/v1/ns/operator/metrics", "/nacos/v1/ns/health/server", "/nacos/prometheus", "ServiceListRequest"),
        *(f"{ADMIN}/{path}" for path in ("ns/ops/metrics", "ns/service/list", "ns/service/subscribers", "ai/mcp/list")),
        "/nacos/v3/auth/user/search",
    }, "the requests find the hidden data for a user who may read it"


def test_counts_of_the_open_route_need_a_valid_login(node: NodeThread) -> None:
    for password, has_counts in ((ADMINISTRATOR_PASSWORD, True), ("wrong", False)):
        query = {"onlyStatus": "false", "username": "nacos", "password": password}
        shown = call_http(node.port, "GET", "/nacos/v1/ns/operator/metrics", query, within_s=PATIENCE_S).json
        assert (shown["status"], "serviceCount" in shown) == ("UP", has_counts)


def test_batch_does_not_list_instances_to_a_mere_writer(node: NodeThread, accounts: Accounts) -> None:
    key = ("written", "g", "orders")
    register(accounts, key)
    headers = {"accessToken": accounts.add("writer", written="w")}
    form = named(key) | {"metadata": "a=1"}
    answer = call_http(node.port, "PUT", f"{ADMIN}/ns/instance/metadata/batch", form=form, headers=headers)
    assert answer.json["data"] == {"updated": []}
    listed = call_http(node.port, "GET", phrases.V1_LIST, named(key), headers={"accessToken": accounts.token})
    assert listed.json["hosts"][0]["metadata"] == {"a": "1"}


def test_audit_entry_does_not_depend_on_the_password_of_a_check(accounts: Accounts) -> None:
    service = named(("checked", "g", "database"))
    change(accounts, "POST", "/ns/service", service)
    for password in ("first", 'se"cond\\'):
        checker = json.dumps({"type": "MYSQL", "user": "u", "pwd": password, "cmd": "select 1"})
        cluster = {"clusterName": "c", "checkPort": "1", "useInstancePort4Check": "true", "healthChecker": checker}
        change(accounts, "PUT", "/ns/cluster", service | cluster)
    second, first, _ = accounts.do("GET", "audit/list", object="checked:")["entries"]
    assert (second["after"], second["detail"]) == (first["after"], first["detail"])
    assert first["before"] != first["after"]


def test_quota_refusal_of_an_mcp_server_has_no_count_for_a_mere_writer(tmp_path: Path) -> None:
    environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    with NodeThread(tmp_path, "--auth", "on", "--config-quota", "on", environment=environment) as node:
        accounts = Accounts(node.port)
        change(accounts, "POST", "/cs/capacity", {"namespaceId": "dev", "quota": "1"})
        change(accounts, "POST", "/cs/config", {"namespaceId": "dev", "groupName": "g", "dataId": "a", "content": "1"})
        form = {"namespaceId": "dev", "serverSpecification": '{"name":"a","protocol":"stdio","version":"1"}'}
        for token, words in ((accounts.token, r"has \d+ config"), (accounts.add("writer", dev="w"), "has as many")):
            answer = call_http(node.port, "POST", f"{ADMIN}/ai/mcp", form=form, headers={"accessToken": token})
            assert re.search(words, answer.text), answer
