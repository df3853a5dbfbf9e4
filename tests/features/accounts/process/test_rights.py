"""Permissions of users: exactly those of their roles, effective at once, in every API."""

import io
import json
import time
import zipfile
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from nacos_core import limits
from support.accounts import ADMINISTRATOR_PASSWORD, AUTH, SCRYPT_WITHIN_S, Accounts, log_in
from support.fork_server import FULL_COST
from support.node_thread import NodeThread
from support.patience import PATIENCE_S
from support.wire import phrases
from support.wire.client import GrpcConnection, HttpAnswer, call_http

if TYPE_CHECKING:
    from support.cluster_process import ClusterProcess
    from support.node_process import StartNode

ENVIRONMENT = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
ADMIN = "/nacos/v3/admin/cs/config"


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeThread]:
    """Start a node with a configuration `a` and a service `a` in each of the namespaces dev and prod."""
    with NodeThread(
        tmp_path_factory.mktemp("rights"), "--auth", "on", "--log-level", "debug", environment=ENVIRONMENT
    ) as running:
        token = log_in(running.port, "nacos", ADMINISTRATOR_PASSWORD)
        for namespace in ("dev", "prod"):
            assert publish(running, token, namespace, "a").text == "true"
            instance = {"serviceName": "a", "ip": "10.0.0.1", "port": "80", "namespaceId": namespace}
            instance["metadata"] = json.dumps({"preserved.ip.delete.timeout": "3600000"})  # it gets no heartbeats
            assert ask(running, token, "POST", phrases.V1_INSTANCE, **instance).text == "ok"
        yield running
    assert "Traceback" not in running.errors
    assert "password of" not in running.errors


@pytest.fixture
def new_node(tmp_path: Path) -> Iterator[NodeThread]:
    """Start a node with the same configurations, for tests of the absence of a push."""
    with NodeThread(tmp_path, admin_password=ADMINISTRATOR_PASSWORD) as running:
        token = log_in(running.port, "nacos", ADMINISTRATOR_PASSWORD)
        for namespace in ("dev", "prod"):
            assert publish(running, token, namespace, "a").text == "true"
        yield running


@pytest.fixture(scope="module")
def accounts(node: NodeThread) -> Accounts:
    return Accounts(node.port)


def ask(node: NodeThread, token: str, method: str, path: str, **query: str) -> HttpAnswer:
    return call_http(node.port, method, path, query, headers={"accessToken": token}, within_s=SCRYPT_WITHIN_S)


def publish(node: NodeThread, token: str, namespace: str, data_id: str, content: str = "secret") -> HttpAnswer:
    key = {"tenant": namespace, "group": phrases.GROUP, "dataId": data_id}
    return ask(node, token, "POST", phrases.V1_CONFIG, content=content, **key)


def read(node: NodeThread, token: str, namespace: str, data_id: str = "a") -> int:
    """Return the status of a query for a configuration."""
    query = {"tenant": namespace, "group": phrases.GROUP, "dataId": data_id}
    answer = ask(node, token, "GET", phrases.V1_CONFIG, **query)
    assert ("secret" in answer.text) == (answer.status == 200)
    return answer.status


def id_of(node: NodeThread, accounts: Accounts, namespace: str, data_id: str = "a") -> str:
    key = {"namespaceId": namespace, "groupName": phrases.GROUP, "dataId": data_id}
    found: str = ask(node, accounts.token, "GET", ADMIN, **key).json["data"]["id"]
    return found


def make_namespace(node: NodeThread, accounts: Accounts, name: str) -> None:
    form = {"namespaceId": name, "namespaceName": name}
    assert ask(node, accounts.token, "POST", "/nacos/v3/admin/core/namespace", **form).status == 200


# --- permissions


def test_read_permission_is_limited_to_its_namespace(node: NodeThread, accounts: Accounts) -> None:
    token = accounts.add("ann", dev="r")
    form = {"username": "ann", "password": "password of ann"}
    assert call_http(node.port, "POST", f"{AUTH}/user/login", form=form).json["globalAdmin"] is False
    assert [read(node, token, namespace) for namespace in ("dev", "prod", "")] == [200, 403, 403]
    assert publish(node, token, "dev", "new").status == 403
    listed = {"serviceName": "a", "namespaceId": "dev"}
    assert len(ask(node, token, "GET", phrases.V1_LIST, **listed).json["hosts"]) == 1
    assert ask(node, token, "GET", phrases.V1_LIST, serviceName="a", namespaceId="prod").status == 403
    assert ask(node, token, "DELETE", phrases.V1_INSTANCE, ip="10.0.0.1", port="80", **listed).status == 403
    assert ask(node, token, "GET", f"{ADMIN}/list", namespaceId="dev").json["data"]["totalCount"] == 1
    assert ask(node, token, "GET", f"{ADMIN}/list", namespaceId="prod").status == 403
    with GrpcConnection(node.grpc_port) as connection:
        connection.set_up()
        headers = {"accessToken": token}
        assert connection.call("ConfigQueryRequest", phrases.config("a", tenant="dev"), headers).body["success"]
        refused = connection.call("ConfigQueryRequest", phrases.config("a", tenant="prod"), headers)
        assert (refused.kind, refused.body["errorCode"]) == ("ConfigQueryResponse", 403)
        refused = connection.call("InstanceRequest", phrases.register("a") | {"namespace": "dev"}, headers)
        assert (refused.kind, refused.body["errorCode"]) == ("InstanceResponse", 403)


def test_checked_parameter_is_the_one_that_is_used(node: NodeThread, accounts: Accounts) -> None:
    token = accounts.add("eve", dev="rw")
    query = f"group={phrases.GROUP}&dataId=a&accessToken={token}"
    for path in (
        f"{phrases.V1_CONFIG}?tenant=prod&tenant=dev&{query}",
        f"{phrases.V1_CONFIG}?tenant=prod&namespaceId=dev&{query}",
        f"{phrases.V3_CONFIG}?namespaceId=prod&tenant=dev&{query}",
        f"{phrases.V3_CONFIG}?namespaceId=prod&namespaceId=dev&{query}",
        f"{phrases.V3_CONFIG}?namespaceId=prod&linearizable=true&{query}",
        f"{phrases.V1_CONFIG}?tenant=prod&show=all&{query}",
        f"{phrases.V1_CONFIG}?tenant=prod&export=true&{query}",
        f"{phrases.V1_CONFIG}?tenant=prod&search=accurate&pageNo=1&pageSize=9&{query}",
    ):
        answer = call_http(node.port, "GET", path)
        assert (answer.status, "secret" in answer.text) == (403, False), path
    form = {"tenant": "dev", "content": "stolen"}
    path = f"{phrases.V1_CONFIG}?tenant=prod&{query}"
    assert call_http(node.port, "POST", path, form=form).status == 403
    assert read(node, accounts.token, "prod") == 200
    grouped = {"serviceName": "other@@a", "groupName": phrases.GROUP, "namespaceId": "dev"}
    accounts.forbid("eve", "dev:*:*", "rw")
    accounts.permit("eve", f"dev:{phrases.GROUP}:*", "r")
    assert ask(node, token, "GET", phrases.V1_LIST, **grouped).status == 403, (
        "the group in the service name takes precedence"
    )


def test_listen_skips_unreadable_keys(new_node: NodeThread) -> None:
    node, accounts = new_node, Accounts(new_node.port)
    token = accounts.add("lea", dev="r")
    both = phrases.listening(("a", phrases.GROUP, "", "dev"), ("a", phrases.GROUP, "", "prod"))
    answer = ask(node, token, "POST", phrases.V1_LISTEN, **both)
    assert (answer.status, answer.text) == (200, f"a%02{phrases.GROUP}%02dev%01\n")
    one = phrases.listening(("a", phrases.GROUP, "", "prod"))
    assert ask(node, token, "POST", phrases.V1_LISTEN, **one).status == 403
    keys = [{"dataId": "a", "group": phrases.GROUP, "tenant": tenant, "md5": ""} for tenant in ("prod", "dev")]
    with GrpcConnection(node.grpc_port) as connection:
        connection.set_up()
        asked = {"listen": True, "configListenContexts": keys}
        changed = connection.call("ConfigBatchListenRequest", asked, {"accessToken": token}).body["changedConfigs"]
        assert [each["tenant"] for each in changed] == ["dev"]
        publish(node, accounts.token, "prod", "a", "secret 2")
        publish(node, accounts.token, "dev", "a", "secret 2")
        assert connection.wait_push("ConfigChangeNotifyRequest").body["tenant"] == "dev"
        node.deliver_pushes(connection)
        assert connection.pushes == []


def test_fuzzy_watch_needs_permission_for_the_whole_pattern(node: NodeThread, accounts: Accounts) -> None:
    token = {"accessToken": accounts.add("pat")}
    accounts.permit("pat", "dev:pay*:*", "r")
    with GrpcConnection(node.grpc_port) as connection:
        connection.set_up()
        for kind in ("ConfigFuzzyWatchRequest", "NamingFuzzyWatchRequest"):
            for pattern, code in [
                ("dev>>pay>>*", 0),
                ("dev>>pay-*>>a*", 0),
                ("dev>>p*>>*", 403),
                ("dev>>*>>*", 403),
                ("prod>>pay>>*", 403),
            ]:
                asked = {"groupKeyPattern": pattern, "watchType": "WATCH", "initializing": True}
                assert connection.call(kind, asked, token).body["errorCode"] == code, (kind, pattern)


def test_lock_is_released_only_by_its_user_or_an_administrator(node: NodeThread, accounts: Accounts) -> None:
    owner, other = accounts.add("owner", dev="w"), accounts.add("thief", dev="w")
    with GrpcConnection(node.grpc_port) as connection, GrpcConnection(node.grpc_port) as second:
        connection.set_up()
        second.set_up()

        def operate(operation: str, token: str, through: GrpcConnection = connection) -> bool:
            lock = {"key": "nightly", "lockType": "NACOS_LOCK", "expiredTime": 60_000}
            asked = {"lockInstance": lock, "lockOperationEnum": operation}
            body = through.call("LockOperationRequest", asked, {"accessToken": token}).body
            assert body["success"] is True, "clients expect a result, not an error"
            return bool(body["result"])

        for releaser in (owner, accounts.token):
            assert operate("ACQUIRE", owner)
            assert not operate("RELEASE", other)
            assert not operate("ACQUIRE", other), "the lock is still held"
            assert operate("RELEASE", releaser, second)
            assert not operate("RELEASE", releaser)


def test_password_of_a_health_check_is_shown_only_to_users_who_may_change_it(
    node: NodeThread, accounts: Accounts
) -> None:
    checker = {"type": "MYSQL", "user": "monitor", "pwd": "hidden-password", "cmd": "select 1"}
    cluster = {"clusterName": "DEFAULT", "checkPort": "3306", "useInstancePort4Check": "true"}
    service = {"serviceName": "database", "namespaceId": "dev"}
    path = "/nacos/v3/admin/ns/service"
    assert ask(node, accounts.token, "POST", path, ephemeral="false", **service).status == 200
    form = service | cluster | {"healthChecker": json.dumps(checker)}
    assert ask(node, accounts.token, "PUT", "/nacos/v3/admin/ns/cluster", **form).status == 200
    reader, writer = accounts.add("check-reader", dev="r"), accounts.add("check-writer", dev="rw")
    old = {"serviceName": f"{phrases.GROUP}@@database", "namespaceId": "dev"}
    page = {"pageNo": "1", "pageSize": "9", "namespaceId": "dev", "withInstances": "true"}
    for path, query in [
        ("/nacos/v3/admin/ns/service", service),
        ("/nacos/v3/console/ns/service", service),
        ("/nacos/v2/ns/service", service),
        ("/nacos/v1/ns/service", old),
        ("/nacos/v1/ns/catalog/service", old),
        ("/nacos/v1/ns/catalog/services", page),
        ("/nacos/v3/admin/ns/service/list", page),
    ]:
        for token, is_shown in ((reader, False), (writer, True), (accounts.token, True)):
            answer = ask(node, token, "GET", path, **query)
            assert (answer.status, "monitor" in answer.text) == (200, True), (path, answer)
            assert ("hidden-password" in answer.text) == is_shown, path


# --- access by id, and archives


def test_access_by_id_needs_permission_for_the_config(node: NodeThread, accounts: Accounts) -> None:
    token = accounts.add("ida", dev="r", readonly="r", sandbox="rw")
    for namespace in ("readonly", "sandbox"):
        make_namespace(node, accounts, namespace)
    dev, prod = id_of(node, accounts, "dev"), id_of(node, accounts, "prod")

    def clone(id: str, target: str) -> HttpAnswer:
        path = f"{ADMIN}/clone?targetNamespaceId={target}"
        body = json.dumps([{"configId": id}]).encode()
        return call_http(node.port, "POST", path, form=body, headers={"accessToken": token})

    for refused in (
        ask(node, token, "GET", f"{ADMIN}/export", ids=prod),
        ask(node, token, "GET", f"{ADMIN}/export", ids=f"{dev},{prod}"),
        ask(node, token, "DELETE", f"{ADMIN}/batch", ids=prod),
        ask(node, token, "DELETE", f"{ADMIN}/batch", ids=dev),
        clone(prod, "sandbox"),
        clone(dev, "public"),
        clone(dev, "readonly"),
    ):
        assert refused.status == 403, refused
        assert "prod" not in refused.text, "a user who guesses ids must not learn their namespaces"
    assert ask(node, token, "GET", f"{ADMIN}/export", namespaceId="prod").status == 403
    assert ask(node, token, "GET", f"{ADMIN}/export", ids=dev).content.startswith(b"PK")
    assert clone(dev, "sandbox").json["data"]["succCount"] == 1
    assert (read(node, accounts.token, "dev"), read(node, accounts.token, "prod")) == (200, 200)


def test_copy_does_not_reveal_whether_a_namespace_exists(node: NodeThread, accounts: Accounts) -> None:
    token = accounts.add("lou", dev="rw")
    make_namespace(node, accounts, "hidden")
    for way in ("clone", "import"):
        answers = [ask(node, token, "POST", f"{ADMIN}/{way}", targetNamespaceId=name) for name in ("hidden", "absent")]
        assert [answer.status for answer in answers] == [403, 403], answers


def test_import_needs_write_permission(node: NodeThread, accounts: Accounts) -> None:
    token = accounts.add("ivo", dev="r", looks="r", imports="rw")
    for namespace in ("looks", "imports"):
        make_namespace(node, accounts, namespace)
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w") as archive:
        archive.writestr(f"{phrases.GROUP}/imported", "secret")
    head = b'--x\r\nContent-Disposition: form-data; name="file"; filename="a.zip"\r\n\r\n'
    headers = {"accessToken": token, "Content-Type": "multipart/form-data; boundary=x"}
    for target, status in (("public", 403), ("looks", 403), ("imports", 200)):
        answer = call_http(
            node.port,
            "POST",
            f"{ADMIN}/import?namespaceId={target}",
            form=head + packed.getvalue() + b"\r\n--x--\r\n",
            headers=headers,
        )
        assert answer.status == status, answer
    assert [read(node, accounts.token, namespace, "imported") for namespace in ("", "looks")] == [404, 404]
    assert read(node, accounts.token, "imports", "imported") == 200


# --- changes take effect at once


def test_revoked_permission_ends_access_of_tokens_and_pushes(new_node: NodeThread) -> None:
    node, accounts = new_node, Accounts(new_node.port)
    token = accounts.add("rex", dev="r")
    headers = {"accessToken": token}
    service = {"namespace": "dev"}
    with GrpcConnection(node.grpc_port) as connection:
        connection.set_up()

        def change(port: int) -> None:
            instance = {"serviceName": "pushed", "ip": "10.0.0.2", "port": str(port), "namespaceId": "dev"}
            instance["metadata"] = json.dumps({"preserved.ip.delete.timeout": "3600000"})  # it gets no heartbeats
            assert ask(node, accounts.token, "POST", phrases.V1_INSTANCE, **instance).text == "ok"

        connection.call("SubscribeServiceRequest", phrases.subscribe("pushed") | service, headers)
        listened = phrases.listen(("a", ""), tenant="dev")
        connection.call("ConfigBatchListenRequest", listened, headers)
        watched = {"groupKeyPattern": "dev>>*>>*", "watchType": "WATCH", "initializing": True}
        connection.call("ConfigFuzzyWatchRequest", watched, headers)
        change(1)
        connection.wait_push("NotifySubscriberRequest", where=lambda body: bool(body["serviceInfo"]["hosts"]))
        node.deliver_pushes(connection)
        while connection.pushes:  # each part of the first answer to a watch waits for an acknowledgement
            connection.pushes.clear()
            node.deliver_pushes(connection)
        accounts.forbid("rex", "dev:*:*", "r")
        assert read(node, token, "dev") == 403
        answer = connection.call("ServiceQueryRequest", phrases.query("pushed") | service, headers)
        assert answer.body["errorCode"] == 403
        change(2)
        publish(node, accounts.token, "dev", "a", "secret 3")
        publish(node, accounts.token, "dev", phrases.unique("new"), "secret")
        node.deliver_pushes(connection)
        assert connection.pushes == []
        accounts.permit("rex", "dev:*:*", "r")
        assert len(connection.wait_push("NotifySubscriberRequest").body["serviceInfo"]["hosts"]) == 2
        node.deliver_pushes(connection)
        change(3)
        pushed = connection.wait_push("NotifySubscriberRequest").body["serviceInfo"]["hosts"]
        assert len(pushed) == 3


def test_removed_user_loses_access_at_once(node: NodeThread, accounts: Accounts) -> None:
    token = accounts.add("old", dev="r")
    query = {"serviceName": "a", "namespaceId": "dev"}
    password = {"username": "old", "password": "password of old"}
    assert call_http(node.port, "GET", phrases.V1_LIST, query | password, within_s=SCRYPT_WITHIN_S).status == 200
    accounts.do("DELETE", "user", username="old")
    assert read(node, token, "dev") == 403
    assert call_http(node.port, "GET", phrases.V1_LIST, query | password, within_s=SCRYPT_WITHIN_S).status == 403
    again = accounts.add("old", dev="r")
    assert (read(node, token, "dev"), read(node, again, "dev")) == (403, 200), (
        "old tokens are invalid for a new user with the same name"
    )


def test_connection_ends_when_its_user_is_removed(new_node: NodeThread) -> None:
    node, accounts = new_node, Accounts(new_node.port)
    token = accounts.add("tom", dev="rw")
    in_dev, mine = {"namespace": "dev"}, {"serviceName": "of-tom", "namespaceId": "dev"}

    def publish_next(content: str) -> None:
        assert publish(node, accounts.token, "dev", "heard", content).text == "true"

    def listen(connection: GrpcConnection, token: str) -> None:
        asked = phrases.listen(("heard", ""), tenant="dev")
        assert connection.call("ConfigBatchListenRequest", asked, {"accessToken": token}).body["success"]

    def hosts() -> int:
        return len(ask(node, accounts.token, "GET", phrases.V1_LIST, **mine).json["hosts"])

    with GrpcConnection(node.grpc_port) as connection:
        connection.set_up()
        listen(connection, token)
        assert connection.call("InstanceRequest", phrases.register("of-tom") | in_dev, {"accessToken": token}).body[
            "success"
        ]
        publish_next("secret 1")
        connection.wait_push("ConfigChangeNotifyRequest")
        accounts.do("PUT", "user", username="tom", newPassword="another")
        connection.pushes.clear()
        publish_next("secret 2")
        node.deliver_pushes(connection)
        assert (connection.pushes, hosts()) == ([], 1), (
            "a password change stops pushes, but keeps the connection and its instances"
        )
        listen(connection, log_in(node.port, "tom", "another"))
        publish_next("secret 3")
        connection.wait_push("ConfigChangeNotifyRequest")
        accounts.do("DELETE", "user", username="tom")
        assert connection.stream_ended()
    assert hosts() == 0


def test_password_change_needs_the_user_or_the_administrator(node: NodeThread, accounts: Accounts) -> None:
    token, other = accounts.add("pia", dev="r"), accounts.add("pol", all="rw")

    def change(by: str, user: str, to: str) -> HttpAnswer:
        return ask(node, by, "PUT", f"{AUTH}/user", username=user, newPassword=to)

    for user in ("pia", "nacos", "nobody"):
        assert change(other, user, "stolen").status == 403
    assert log_in(node.port, "pia", "password of pia")
    assert change(token, "pia", "mine").json["data"] == "update user ok!"
    assert read(node, token, "dev") == 403, "a new password invalidates old tokens"
    assert read(node, log_in(node.port, "pia", "mine"), "dev") == 200
    assert change(accounts.token, "pia", "given").status == 200
    form = {"username": "pia", "password": "mine"}
    assert call_http(node.port, "POST", f"{AUTH}/user/login", form=form, within_s=SCRYPT_WITHIN_S).status == 403
    refused = change(accounts.token, "nacos", "x")
    assert (refused.status, "NACOS_CORE_ADMIN_PASSWORD" in refused.text) == (400, True), (
        "the next start would restore the password from the environment"
    )


@pytest.mark.thorough
def test_unknown_user_and_wrong_password_look_the_same(start_node: StartNode) -> None:
    node = start_node("--auth", "on", environment=ENVIRONMENT | FULL_COST)
    accounts = Accounts(node.port)
    accounts.add("ann", dev="r")
    answers, worked_s = {}, {}
    for user in ("ann", "nobody"):
        before_s = node.cpu_seconds()
        for number in range(8):  # a repeated password would be refused without a hash
            form = {"username": user, "password": f"wrong-{number}"}
            answers[user] = call_http(node.port, "POST", f"{AUTH}/user/login", form=form, within_s=SCRYPT_WITHIN_S)
        worked_s[user] = node.cpu_seconds() - before_s
    assert answers["ann"].status == answers["nobody"].status == 403
    assert answers["ann"].content == answers["nobody"].content
    assert max(worked_s.values()) < 5 * min(worked_s.values()), worked_s


@pytest.mark.thorough
def test_simultaneous_logins_share_one_password_hash(start_node: StartNode) -> None:
    """The Node.js SDK sends the password with the requests for all its services at once."""
    node = start_node("--auth", "on", environment=ENVIRONMENT | FULL_COST)
    accounts = Accounts(node.port)
    accounts.add("nora", dev="r")
    query = {"serviceName": "a", "namespaceId": "dev", "username": "nora", "password": "password of nora"}

    def query_status(_number: int) -> int:
        return call_http(node.port, "GET", phrases.V1_LIST, query, within_s=SCRYPT_WITHIN_S).status

    accounts.do("PUT", "user", username="nora", newPassword=query["password"])  # clears the cached result
    with ThreadPoolExecutor(2 * limits.LOGINS_WAITING_MAX) as clients:
        assert set(clients.map(query_status, range(2 * limits.LOGINS_WAITING_MAX))) == {200}


# --- account API


def test_account_lists_contain_no_passwords(node: NodeThread, accounts: Accounts) -> None:
    accounts.add("lister-1", dev="r")
    accounts.add("lister-2")
    page = accounts.do("GET", "user/list", pageNo="1", pageSize="9", username="lister-*", search="blur")
    assert page["pageItems"] == [{"username": f"lister-{number}", "password": ""} for number in (1, 2)]
    assert (page["totalCount"], page["pageNumber"], page["pagesAvailable"]) == (2, 1, 1)
    exact = accounts.do("GET", "user/list", pageNo="1", pageSize="9", username="lister-*")
    assert exact["pageItems"] == []
    assert accounts.do("GET", "user/search", username="ter-2") == ["lister-2"]
    roles = accounts.do("GET", "role/list", pageNo="1", pageSize="9", username="nacos")["pageItems"]
    assert roles == [{"role": "ROLE_ADMIN", "username": "nacos"}]
    assert accounts.do("GET", "role/search", role="role-lister") == ["role-lister-1", "role-lister-2"]
    permission = {"role": "role-lister-1", "resource": "dev:*:*", "action": "r"}
    assert accounts.do("GET", "permission/list", role="role-lister-1")["pageItems"] == [permission]
    assert accounts.do("GET", "permission", **permission) is True
    assert accounts.do("GET", "permission", **permission | {"action": "w"}) is False


def test_v1_account_api_has_its_own_format(node: NodeThread, accounts: Accounts) -> None:
    def do(method: str, path: str, **fields: str) -> Any:
        answer = ask(node, accounts.token, method, f"/nacos/v1/auth/{path}", **fields)
        assert answer.status == 200, answer
        return answer.json

    def success(text: str) -> dict[str, Any]:
        return {"code": 200, "message": None, "data": text}

    permission = {"role": "r1", "resource": ":*:*", "action": "rw"}
    assert do("POST", "users", username="v1", password="x") == success("create user ok!")
    assert do("POST", "roles", role="r1", username="v1") == success("add role ok!")
    assert do("POST", "permissions", **permission) == success("add permission ok!")
    page = {"pageNo": "1", "pageSize": "9"}
    assert do("GET", "users", search="accurate", username="v1", **page)["pageItems"][0]["username"] == "v1"
    assert do("GET", "roles", search="blur", role="r*1", username="v*", **page)["pageItems"] == [
        {"role": "r1", "username": "v1"}
    ]
    assert do("GET", "permissions", search="accurate", role="r1", **page)["pageItems"] == [permission]
    assert do("GET", "permissions", **permission | {"action": "r"})["data"] is True
    assert do("PUT", "users", username="v1", newPassword="y") == success("update user ok!")
    assert do("GET", "users/search", username="v1") == ["v1"]
    assert do("GET", "roles/search", role="r1") == ["r1"]
    assert publish(node, log_in(node.port, "v1", "y"), "", "of-v1").text == "true"
    assert do("DELETE", "permissions", **permission) == success("delete permission ok!")
    assert do("DELETE", "roles", role="r1", username="v1") == success("delete role of user v1 ok!")
    assert do("DELETE", "users", username="v1") == success("delete user ok!")


def test_invalid_account_requests_are_explained(node: NodeThread, accounts: Accounts) -> None:
    accounts.add("twice")
    for method, path, fields, text in [
        ("POST", "user", {"username": "twice", "password": "x"}, "user 'twice' already exist!"),
        ("POST", "user", {"username": "nacos", "password": "x"}, "is the administrator"),
        ("POST", "user", {"username": "x"}, "'password'"),
        ("DELETE", "user", {"username": "nacos"}, "cannot delete admin: nacos"),
        ("PUT", "user", {"username": "unknown", "newPassword": "x"}, "user unknown not exist!"),
        ("POST", "permission", {"role": "ROLE_ADMIN", "resource": "*:*", "action": "r"}, "cannot be changed"),
        ("POST", "role", {"role": "x", "username": "unknown"}, "user 'unknown' not found!"),
        ("DELETE", "role", {"role": "ROLE_ADMIN"}, "is not permitted to delete!"),
        ("POST", "permission", {"role": "x", "resource": "dev:*:*", "action": "r"}, "role x not found!"),
        ("POST", "permission", {"role": "role-twice", "resource": "dev", "action": "r"}, "namespace:group:type/name"),
        ("POST", "permission", {"role": "role-twice", "resource": "dev:*:*", "action": "all"}, "none of r, w and rw"),
    ]:
        answer = ask(node, accounts.token, method, f"{AUTH}/{path}", **fields)
        assert (answer.status, text in answer.json["data"]) == (400, True), answer


def test_first_administrator_is_created_once(start_thread) -> None:
    node = start_thread()
    path = f"{AUTH}/user/admin"
    made = call_http(node.port, "POST", path, within_s=SCRYPT_WITHIN_S).json["data"]
    assert (made["username"], len(made["password"]) >= 16) == ("nacos", True)
    again = call_http(node.port, "POST", path, form={"password": "mine"}, within_s=SCRYPT_WITHIN_S).json
    assert (again["code"], again["data"]) == (409, None)
    again = call_http(node.port, "POST", "/nacos/v1/auth/users/admin", within_s=SCRYPT_WITHIN_S).json
    assert again["code"] == 409
    node.stop()
    node.arguments += ["--auth", "on"]
    node.start()
    accounts = Accounts(node.port, made["password"])
    assert call_http(node.port, "POST", path, within_s=SCRYPT_WITHIN_S).json["code"] == 409
    accounts.do("PUT", "user", username="nacos", newPassword="another")
    assert ask(node, accounts.token, "GET", f"{AUTH}/user/list").status == 403
    assert Accounts(node.port, "another").do("GET", "user/list")["totalCount"] == 1


# --- clusters


@pytest.mark.thorough
def test_permissions_apply_to_all_members_of_a_cluster(cluster_of: Callable[..., ClusterProcess]) -> None:
    cluster = cluster_of("--auth", "on")
    for node in cluster.nodes:
        node.environment |= ENVIRONMENT
    cluster.start()
    first, second, third = cluster.nodes
    accounts = Accounts(first.port)
    token = accounts.add("ann", dev="rw")

    def register(node: NodeThread, namespace: str, port: int) -> int:
        """Register an instance. Depending on the port, the request is forwarded to another member."""
        instance = {"serviceName": "a", "ip": "10.0.0.1", "port": str(port), "namespaceId": namespace}
        return ask(node, token, "POST", phrases.V1_INSTANCE, **instance).status

    def wait_for_status(status: int) -> None:
        until = time.monotonic() + PATIENCE_S
        while {register(node, "dev", 1) for node in cluster.nodes} != {status}:
            assert time.monotonic() < until, f"not all nodes return {status}"
            time.sleep(0.05)

    wait_for_status(200)
    for port in range(1, 9):
        assert [register(node, "dev", port) for node in (second, third)] == [200, 200]
        assert [register(node, "prod", port) for node in (second, third)] == [403, 403]
    accounts.forbid("ann", "dev:*:*", "rw")
    wait_for_status(403)


@pytest.mark.thorough
def test_configured_administrator_cannot_be_preempted(
    cluster_of: Callable[..., ClusterProcess],
) -> None:
    cluster = cluster_of("--auth", "on")
    for node in cluster.nodes:
        node.environment |= ENVIRONMENT | FULL_COST
    cluster.start()
    node = cluster.nodes[0]
    login = {"username": "nacos", "password": ADMINISTRATOR_PASSWORD}
    deadline, codes = time.monotonic() + PATIENCE_S, set()
    while call_http(node.port, "POST", f"{AUTH}/user/login", form=login, within_s=SCRYPT_WITHIN_S).status != 200:
        assert time.monotonic() < deadline, "the leader did not set the password in time"
        codes.add(call_http(node.port, "POST", f"{AUTH}/user/admin", within_s=SCRYPT_WITHIN_S).json["code"])
        time.sleep(0.05)
    assert codes <= {409}
