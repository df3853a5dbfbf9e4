"""Changes by users and access tokens appear in the audit log, whichever API they use."""

import hashlib
import json
import time
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any

import pytest

from support.accounts import ADMINISTRATOR_PASSWORD, AUTH, Accounts, log_in
from support.node_process import NodeProcess
from support.reviews import User
from support.wire import phrases
from support.wire.client import GrpcConnection, call_http
from support.wire.payload import Payload

if TYPE_CHECKING:
    from support.cluster_process import ClusterProcess

ENVIRONMENT = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
CONSOLE = "/nacos/v3/console"
SECRET = "hidden-in-this-test"


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    with NodeProcess(tmp_path_factory.mktemp("audit"), "--auth", "on", environment=ENVIRONMENT) as running:
        yield running
    assert "Traceback" not in running.errors
    lines = [json.loads(line) for line in (running.data / "audit.jsonl").read_text().splitlines()]
    assert lines, "the checks below need entries; their number depends on the selected tests"
    assert all({"user", "address", "action", "object", "time"} <= set(line) for line in lines)
    assert SECRET not in json.dumps(lines)
    assert "nacos-core-token-" not in json.dumps(lines)


@pytest.fixture(scope="module")
def accounts(node: NodeProcess) -> Accounts:
    return Accounts(node.port)


def search(accounts: Accounts, **query: str) -> list[dict[str, Any]]:
    entries: list[dict[str, Any]] = accounts.do("GET", "audit/list", **query)["entries"]
    return entries


def md5(text: str) -> str:
    return hashlib.md5(text.encode()).hexdigest()


def test_publications_have_digests_before_and_after(node: NodeProcess, accounts: Accounts) -> None:
    token = accounts.add("ann", dev="rw")
    first, second = f"{SECRET} 1", f"{SECRET} 2"
    form = {"dataId": "a", "groupName": phrases.GROUP, "namespaceId": "dev", "content": first}
    headers = {"accessToken": token, "X-Forwarded-For": "192.0.2.7"}
    assert call_http(node.port, "POST", f"{CONSOLE}/cs/config", form=form, headers=headers).status == 200
    with GrpcConnection(node.grpc_port) as connection:
        connection.set_up()
        asked = phrases.config("a", tenant="dev") | {"content": second}
        assert connection.call("ConfigPublishRequest", asked, {"accessToken": token}).body["success"]
    query = {key: form[key] for key in ("dataId", "groupName", "namespaceId")}
    assert call_http(node.port, "DELETE", f"{CONSOLE}/cs/config", query, headers={"accessToken": token}).status == 200
    refused = form | {"namespaceId": "prod"}
    assert call_http(node.port, "POST", f"{CONSOLE}/cs/config", form=refused, headers=headers).status == 403
    removed, updated, created = search(accounts, username="ann", object=f":{phrases.GROUP}:config/a")
    assert created["object"] == f"dev:{phrases.GROUP}:config/a"
    assert (created["action"], created["address"], created["forwardedFor"]) == (
        "config.publish",
        "127.0.0.1",
        "192.0.2.7",
    )
    digests = [(each.get("before"), each.get("after")) for each in (created, updated, removed)]
    assert digests == [(None, md5(first)), (md5(first), md5(second)), (md5(second), None)]


def test_users_tokens_and_switches_have_digests(node: NodeProcess, accounts: Accounts) -> None:
    accounts.do("POST", "user", username="cleo", password=SECRET)
    accounts.do("PUT", "user", username="cleo", newPassword=f"{SECRET}2")
    accounts.do("DELETE", "user", username="cleo")
    removed, changed, created = search(accounts, object="user cleo")
    assert created["after"] == changed["before"] != changed["after"] == removed["before"]
    assert (created.get("before"), removed.get("after")) == (None, None)
    expires = str(int((time.time() + 3600) * 1000))
    secret = accounts.do("POST", "token", name="brief", role="ROLE_ADMIN", expires=expires)["accessToken"]
    switch = {"entry": "clientBeatInterval", "value": "6000", "accessToken": secret}
    assert call_http(node.port, "PUT", "/nacos/v1/ns/operator/switches", switch).status == 200
    accounts.do("DELETE", "token", name="brief")
    removed, created = search(accounts, object="token brief")
    assert created["after"] == removed["before"]
    (changed,) = search(accounts, object="switch ")
    assert changed["before"] != changed["after"]


def test_each_kind_of_change_is_recorded(node: NodeProcess, accounts: Accounts) -> None:
    user = {"username": "bea", "password": SECRET}
    accounts.do("POST", "user", **user)
    accounts.do("PUT", "user", username="bea", newPassword=f"{SECRET}2")
    accounts.do("POST", "role", role="readers", username="bea")
    accounts.do("POST", "permission", role="readers", resource="dev:*:*", action="r")
    expires = str(int((time.time() + 3600) * 1000))
    secret = accounts.do("POST", "token", name="ci", role="ROLE_ADMIN", expires=expires)["accessToken"]
    instance = {"serviceName": "orders", "ip": "10.0.0.1", "port": "80"}
    for method, path, fields in [
        ("POST", f"{CONSOLE}/core/namespace", {"customNamespaceId": "qa", "namespaceName": "QA"}),
        ("POST", "/nacos/v3/admin/ns/instance", instance),
        ("DELETE", f"{CONSOLE}/ns/instance", instance),
        ("PUT", "/nacos/v3/admin/core/ops/log", {"logName": "nacos_core.settings", "logLevel": "info"}),
    ]:
        answer = call_http(node.port, method, path, fields, headers={"Authorization": f"Bearer {secret}"})
        assert answer.status == 200, answer
    found = {each["action"]: each for each in reversed(search(accounts))}
    assert (found["user.create"]["user"], found["user.create"]["object"]) == ("nacos", "user bea")
    assert found["user.password"]["object"] == "user bea"
    assert (found["role.bind"]["object"], found["role.bind"]["detail"]) == ("role readers", "user bea")
    assert found["permission.add"]["before"] != found["permission.add"]["after"]
    assert (found["token.add"]["object"], found["token.add"]["detail"]) == ("token ci", "role ROLE_ADMIN")
    for action, name in [
        ("namespace.create", "namespace qa"),
        ("instance.register", "public:DEFAULT_GROUP:naming/orders"),
        ("instance.deregister", "public:DEFAULT_GROUP:naming/orders"),
        ("logger.set", "logger nacos_core.settings"),
    ]:
        assert (found[action]["user"], found[action]["object"]) == ("token ci", name)


def test_log_is_for_administrators_and_readers_page_by_page(node: NodeProcess, accounts: Accounts) -> None:
    ordinary = accounts.add("carl", all="rw")
    assert call_http(node.port, "GET", f"{AUTH}/audit/list", headers={"accessToken": ordinary}).status == 403
    accounts.do("POST", "role", role="ROLE_READ_ALL", username="carl")
    reader = {"accessToken": log_in(node.port, "carl", "password of carl")}
    seen, before = [], {}
    while True:
        path = f"{AUTH}/audit/list"
        page = call_http(node.port, "GET", path, {"pageSize": "2", **before}, headers=reader).json["data"]
        seen += [each["id"] for each in page["entries"]]
        if page["next"] is None:
            break
        before = {"before": str(page["next"])}
    assert seen == [each["id"] for each in search(accounts)]


@pytest.mark.thorough
def test_any_member_shows_the_changes_of_all(cluster_of: Callable[..., ClusterProcess]) -> None:
    cluster = cluster_of("--auth", "on")
    for node in cluster.nodes:
        node.environment |= ENVIRONMENT
    cluster.start()
    first, *_, last = cluster.nodes
    accounts, others = Accounts(first.port), Accounts(last.port)
    accounts.do("POST", "user", username="via-first", password="x")
    others.do("POST", "user", username="via-last", password="x")
    for each in (accounts, others):
        assert [entry["object"] for entry in search(each)] == ["user via-last", "user via-first", *2 * ["user nacos"]]
    page = accounts.do("GET", "audit/list")
    assert (page["missingMembers"], page["completeSince"]) == ([], 0)
    last.kill()
    page = accounts.do("GET", "audit/list")
    assert (page["missingMembers"], page["completeSince"], len(page["entries"])) == ([last.address], None, 2)
    query = {"dataId": "a", "groupName": "G", "serviceName": "s", "accessToken": accounts.token}
    for path in ("cs/config/listener", "ns/service/subscribers", "ns/client/list"):
        answer = call_http(first.port, "GET", f"/nacos/v3/admin/{path}", query)
        assert answer.headers["x-missing-members"] == last.address


def test_publication_that_changes_nothing_is_only_counted(node: NodeProcess, accounts: Accounts) -> None:
    user = User(node.port, accounts.add("repeater", prod="rw"))
    for fields in ({}, {}, {"desc": "new"}, {"desc": "new"}, {}):
        assert user.publish("same", **fields).status == 200
    assert [each["action"] for each in search(accounts, username="repeater")] == [*2 * ["config.publish"], "login"]
    metrics = User(node.port, accounts.token).ask("GET", "/nacos/actuator/prometheus").text
    assert "nacos_core_unchanged_publications_total 3" in metrics


def test_simultaneous_publications_have_their_own_digests(node: NodeProcess, accounts: Accounts) -> None:
    headers = {"accessToken": accounts.add("hasty", dev="rw")}
    contents = [str(number) for number in range(20)]
    bodies = [{"dataId": "busy", "group": "g", "tenant": "dev", "content": each} for each in contents]
    with GrpcConnection(node.grpc_port) as connection:
        connection.set_up()
        requests = [Payload("ConfigPublishRequest", json.dumps(each).encode(), headers).encode() for each in bodies]
        for call in [connection.start_raw(each) for each in requests]:
            assert connection.finish(call).body["success"] is True
    assert {each["after"] for each in search(accounts, username="hasty", action="config.")} == set(map(md5, contents))


def test_instance_entries_name_the_service_address_and_change(node: NodeProcess, accounts: Accounts) -> None:
    form = {"namespaceId": "billing", "serviceName": "a", "ip": "10.0.0.7", "port": "80", "ephemeral": "false"}
    for method, more in (("POST", {"weight": "2"}), ("PUT", {"enabled": "false"})):
        headers = {"accessToken": accounts.token}
        assert (
            call_http(node.port, method, "/nacos/v3/admin/ns/instance", form=form | more, headers=headers).status == 200
        )
    assert {each["detail"] for each in search(accounts, object="billing:DEFAULT_GROUP:naming/a")} == {
        "10.0.0.7:80 weight=2",
        "instance.update 10.0.0.7:80 cluster=DEFAULT enabled=false",
    }


def test_password_in_a_reason_does_not_reach_the_file(node: NodeProcess, accounts: Accounts) -> None:
    form = {"name": "pool", "value": "5", "changeMessage": f"use redis://:{SECRET}@cache"}
    answer = call_http(node.port, "POST", f"{CONSOLE}/cs/value", form=form, headers={"accessToken": accounts.token})
    assert answer.status == 200
    assert "redis://:******@cache" in json.dumps(search(accounts))
    assert SECRET not in (node.data / "audit.jsonl").read_text()
