"""`--auth observe`, its report, and enforced namespaces."""

import json
import shlex
from functools import partial

import dns.message
import dns.query
import pytest

from features.ai.wire.test_ai_registry import Registry
from nacos_core import AccessDenied, connect
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts, log_in
from support.commands import Commands
from support.node_thread import NodeThread
from support.patience import PATIENCE_S, wait_until
from support.wire import phrases
from support.wire.client import GrpcConnection, ask_many, call_http

ENVIRONMENT = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}


@pytest.fixture
def node(tmp_path):
    with NodeThread(
        tmp_path, "--auth", "observe", "--dns-port", "0", "--trusted-proxies", "127.0.0.1", environment=ENVIRONMENT
    ) as running:
        yield running
    assert "Traceback" not in running.errors


@pytest.fixture
def accounts(node):
    return Accounts(node.port)


@pytest.fixture
def commands(node):
    commands = Commands(node.url, "--username", "nacos", "--password", ADMINISTRATOR_PASSWORD)
    for namespace in ("shop", "dev"):
        commands.ok("namespace", "add", namespace)
        commands.ok("config", "set", "a", f"of {namespace}", "-n", namespace, "--group", "G")
    return commands


def read(node, tenant="shop", **more):
    return call_http(node.port, "GET", phrases.V1_CONFIG, {"tenant": tenant, "group": "G", "dataId": "a"} | more)


def list_refused(accounts, **query):
    rows = accounts.do("GET", "access/report", **query)["refused"]
    return [(each["application"], each["user"], each["action"], each["resource"]) for each in rows]


def restart(node, mode):
    node.stop()
    node.arguments = ["--auth", mode]
    node.start()


def test_proposed_commands_empty_the_report(node, accounts, commands, monkeypatch):
    assert read(node, app="good", accessToken=accounts.add("good", shop="r")).text == "of shop"
    assert "No client would be refused" in commands.ok("access", "report")
    assert read(node, app="cart", accessToken=accounts.add("cart", dev="r")).text == "of shop"
    assert read(node, app="old").text == "of shop"
    assert list_refused(accounts) == [("cart", "cart", "r", "shop:G:config/a"), ("old", "", "r", "shop:G:config/a")]
    report = commands.run("access", "report")
    assert (report.code, "old at 127.0.0.1 (no valid login) lacks:" in report.out) == (1, True)
    monkeypatch.setenv("NACOS_CORE_NEW_PASSWORD", "a new password")
    for line in report.out.splitlines():
        if line.startswith("nacos-core "):
            commands.ok(*shlex.split(line)[1:])
    assert [row[0] for row in list_refused(accounts)] == ["old"]
    node.advance(seconds=1)
    assert read(node, app="old", accessToken=log_in(node.port, "old", "a new password")).text == "of shop"
    assert commands.run("access", "report").code == 0


def test_wrong_credentials_are_served_and_reported(node, accounts, commands):
    wrong = {"username": "nacos", "password": "wrong"}
    token = call_http(node.port, "POST", "/nacos/v1/auth/login", form=wrong).json["accessToken"]
    assert call_http(node.port, "POST", "/nacos/v3/auth/user/login", form=wrong).status == 403
    for app, credentials in {"a": wrong, "b": {"accessToken": token}, "c": {"accessToken": "x.y.z"}}.items():
        assert read(node, app=app, **credentials).text == "of shop"
        assert read(node, show="all", **credentials).status == 403
    assert read(node, app="d", username="nacos", password=ADMINISTRATOR_PASSWORD).text == "of shop"
    assert read(node, show="all", accessToken=accounts.add("nobody")).status == 403
    assert [row[:2] for row in list_refused(accounts)] == [("", ""), ("", "nobody"), ("a", ""), ("b", ""), ("c", "")]


def test_standing_subscription_is_named_cut_off_and_served_again(node, accounts, commands):
    with GrpcConnection(node.grpc_port) as client:
        client.set_up(labels={"AppName": "idle"})
        client.call("SubscribeServiceRequest", phrases.subscribe("pay") | {"namespace": "shop"})
        client.call("ConfigBatchListenRequest", phrases.listen(("b", ""), tenant="shop"))
        read(node, app="gone")
        node.deliver_pushes(client)
        assert [row[0] for row in list_refused(accounts, since=node.clock.wall_ms())] == ["idle", "idle"]
        assert list_refused(accounts, namespaceId="dev") == []
        unasked = commands.run("access", "enforce", "shop")
        assert (unasked.code, "idle at" in unasked.out, read(node).status) == (1, True, 200)
        assert commands.run("access", "enforce", "shop", stdin=b"y\n", is_terminal=True).code == 0
        assert (read(node).status, read(node, "dev").status) == (403, 200)
        client.pushes.clear()
        instance = {"namespaceId": "shop", "serviceName": "pay", "ip": "10.0.0.1", "port": 1}
        call_http(node.port, "POST", "/nacos/v1/ns/instance", instance | {"accessToken": accounts.token})
        commands.ok("config", "set", "b", "new", "-n", "shop")
        node.deliver_pushes(client)
        assert not client.pushes
        commands.ok("access", "release", "shop")
        client.wait_push("NotifySubscriberRequest", where=lambda body: body["serviceInfo"]["hosts"])
        client.wait_push("ConfigChangeNotifyRequest")


def test_no_id_pattern_clone_or_shared_value_reaches_an_enforced_namespace(node, accounts, commands):
    commands.ok("value", "set", "host", "db-of-shop", "-n", "shop")
    commands.ok("value", "share", "host", "dev", "-n", "shop")
    commands.ok("config", "set", "t", "${{ shop/host }}", "--values", "-n", "dev", "--group", "G")
    commands.ok("value", "set", "own", "of dev", "-n", "dev")
    commands.ok("config", "set", "u", "${{ own }}", "--values", "-n", "dev", "--group", "G")
    assert read(node, "dev", dataId="t", app="borrower").text == "db-of-shop"
    assert "borrower" in commands.ok("access", "enforce", "shop", "--yes")
    assert (read(node, "dev", dataId="t").status, read(node, "dev", dataId="u").status) == (403, 200)
    assert read(node, "dev", dataId="t", accessToken=accounts.add("dev", dev="r")).text == "db-of-shop"
    id = read(node, show="all", accessToken=accounts.token).json["id"]
    send = partial(call_http, node.port, path=phrases.V1_CONFIG)
    for login in ({}, {"accessToken": accounts.add("nobody")}):
        query = {"tenant": "dev", "ids": id, "pageNo": 1, "pageSize": 9} | login
        answers = [
            send("GET", query=query | {"export": "true"}),
            send("GET", query=query | {"search": "blur", "dataId": "*", "group": "*", "tenant": "shop"}),
            send("DELETE", query=query | {"delType": "ids"}),
            send("POST", query=query | {"clone": "true"}, form=json.dumps([{"cfgId": int(id)}]).encode()),
            send("POST", form=query | {"dataId": "u", "group": "G", "content": "${{ shop/host }}", "values": "true"}),
        ]
        assert [each.status for each in answers] == [403] * 5, answers
    with GrpcConnection(node.grpc_port) as client:
        client.set_up()
        for pattern in ("shop>>*>>*", "*>>*>>*"):
            answer = client.call("ConfigFuzzyWatchRequest", {"groupKeyPattern": pattern, "watchType": "WATCH"})
            assert answer.body["errorCode"] == 403


def test_enforcement_lasts_and_no_other_mode_looks_fine(node, accounts, commands):
    assert "no namespace shpo" in commands.refused("access", "enforce", "shpo", "--yes")
    assert "not enforced" in commands.refused("access", "release", "shop")
    commands.ok("access", "enforce", "shop", "--yes")
    restart(node, "console")
    assert (read(node).status, read(node, accessToken=accounts.token).status) == (403, 200)
    assert commands.run("access", "report").code == 4
    assert "--auth observe" in commands.refused("access", "enforce", "dev", "--yes")
    restart(node, "off")
    assert "enforcement_ignored" in call_http(node.port, "GET", "/nacos/v3/console/health/troubles").text


def test_login_and_lock_of_an_open_node_hold_in_the_next_modes(tmp_path, request):
    (node := NodeThread(tmp_path)).start()
    request.addfinalizer(node.stop)
    Accounts(node.port).add("cart", shop="rw")
    call_http(node.port, "POST", "/nacos/v3/auth/user/admin", form={"password": ADMINISTRATOR_PASSWORD})
    Commands(node.url).ok("config", "set", "a", "of shop", "-n", "shop", "--group", "G", "--force")
    node.environment = ENVIRONMENT
    form = {"username": "cart", "password": "password of cart"}
    right, wrong = (
        call_http(node.port, "POST", "/nacos/v1/auth/login", form=it).json for it in (form, form | {"password": "x"})
    )
    assert (right["tokenTtl"], wrong["tokenTtl"], wrong["accessToken"]) == (60, 60, "AUTH_DISABLED")
    lock = {"key": "k", "lockType": "REENTRANT", "owner": "me", "expiredTime": 600_000, "waitTime": 0}
    for operation, next_mode in (("ACQUIRE", "observe"), ("RENEW", "on"), ("RELEASE", "on")):
        with GrpcConnection(node.grpc_port) as client:
            client.set_up()
            asked = {"lockInstance": lock, "lockOperationEnum": operation}
            answer = client.call("LockOperationRequest", asked, {"accessToken": right["accessToken"]})
            assert answer.body["result"] is True, (operation, answer)
            restart(node, next_mode)
    assert read(node, accessToken=right["accessToken"]).text == "of shop"


def test_lock_without_a_login_is_reported(node, accounts):
    with GrpcConnection(node.grpc_port) as client:
        client.set_up()
        asked = {"lockInstance": {"key": "k", "lockType": "NACOS_LOCK"}, "lockOperationEnum": "ACQUIRE"}
        assert client.call("LockOperationRequest", asked, {"app": "job"}).body["result"] is True
    wait_until(lambda: list_refused(accounts) == [("job", "", "", "a valid login")])


@pytest.mark.parametrize("mode", ["observe", "console"])
def test_lock_of_a_namespace_needs_no_login_until_that_is_enforced(node, accounts, commands, mode):
    def acquire(namespace):
        with connect(node.url, namespace=namespace) as client, client.locks.hold("job") as lock:
            return lock.token

    assert acquire("shop")
    assert "any permission in shop" in commands.run("access", "report").out
    commands.ok("access", "enforce", "shop", "--yes")
    restart(node, mode)
    assert acquire("dev")
    with pytest.raises(AccessDenied, match="without a login has no right in namespace shop"):
        acquire("shop")


def test_real_refusals_are_listed_and_logged_at_a_limited_rate(node, accounts):
    restart(node, "on")
    assert {read(node, app=f"app-{number % 30}").status for number in range(90)} == {403}
    assert [each["wasRefused"] for each in accounts.do("GET", "access/report")["refused"]] == [True] * 30
    node.advance(seconds=2)
    wait_until(lambda: "refused app-0 at 127.0.0.1 (no user), which lacks a valid login" in node.errors)
    assert node.errors.count("which lacks") == 20


def test_proposal_for_many_names_fits_into_one_role(node, accounts):
    for number in range(150):
        read(node, app="gateway", dataId=f"route-{number}")
    read(node, "dev", app="gateway")
    read(node, "*", app="gateway")
    (role,) = accounts.do("GET", "access/report")["proposedRoles"]
    assert [each["resource"] for each in role["permissions"]] == ["dev:G:config/a", "shop:G:config/route-*"]


def test_dns_hides_the_services_of_an_enforced_namespace(node, commands):
    def is_found(namespace):
        question = dns.message.make_query(f"pay.DEFAULT_GROUP.{namespace}.nacos.", "A")
        return bool(dns.query.udp(question, node.host, PATIENCE_S, node.node.dns_port).answer)

    for namespace in ("shop", "dev"):
        call_http(
            node.port,
            "POST",
            "/nacos/v1/ns/instance",
            {"namespaceId": namespace, "serviceName": "pay", "ip": "10.0.0.1", "port": 1},
        )
    assert is_found("shop")
    assert "Clients at 127.0.0.1 need another way than DNS, if shop is enforced" in commands.run("access", "report").out
    assert "  another way than DNS" in commands.ok("access", "enforce", "shop", "--yes")
    assert [is_found(each) for each in ("shop", "SHOP", "dev")] == [False, False, True]


def test_private_resource_is_reported_and_then_hidden(node, accounts):
    ann, bob = (Registry(node.port, "shop", accounts.add(user, shop="rw")) for user in ("ann", "bob"))
    ann.add("mcp", "1.0.0")
    ann.change("mcp", scope="PRIVATE")
    assert bob.ask("GET", "/client/ai/mcp", mcpName="a").status == 200
    assert list_refused(accounts, namespaceId="shop") == [("", "bob", "", "a grant of the owner of the MCP server a")]
    accounts.do("POST", "access/enforcement", namespaceId="shop")
    assert [each.ask("GET", "/client/ai/mcp", mcpName="a").status for each in (ann, bob)] == [200, 404]


@pytest.mark.thorough
def test_large_report_is_cut_and_says_so(node, accounts):
    def flood(app):
        ask_many(
            node.port, [("GET", f"/nacos/v1/ns/instance/list?serviceName=s{each}&app={app}") for each in range(600)]
        )
        report = accounts.do("GET", "access/report")
        return len(report["refused"]), report["omittedCount"], report["completeSince"]

    first, *_, last = map(flood, "abcde")
    assert (first, last) == ((500, 100, None), (2000, 1000, None))


def test_observing_opens_no_way_around_a_review(node, accounts, commands):
    def publish(token, terms):
        form = {"tenant": "shop", "group": "G", "dataId": "a", "content": "new", "accessToken": token}
        return call_http(node.port, "POST", phrases.V1_CONFIG, form=form, headers={"nacos-review": terms}).status

    writer, override = accounts.add("writer", shop="rw"), "review=override&changeMessage=urgent"
    commands.ok("namespace", "protect", "shop")
    scheduled = f"review=scheduled&changeMessage=later&reviewAt={node.clock.wall_ms() + 60_000}"
    for token in ("", accounts.add("stranger"), writer):
        for terms in ("", override, scheduled):
            assert 400 <= publish(token, terms) < 500, terms
    assert read(node).text == "of shop"
    accounts.permit("writer", "shop:*:*", "o")
    assert (publish(writer, override), read(node).text) == (200, "new")
