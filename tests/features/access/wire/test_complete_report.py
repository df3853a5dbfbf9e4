"""An empty report means that no client breaks, and mended clients leave it."""

import pytest

from features.access.wire import test_observing
from features.access.wire.test_observing import list_refused, restart
from nacos_core.node.features import ROUTES
from nacos_core.server.applications import is_for_applications, is_used_by_applications
from support.accounts import Accounts, log_in
from support.patience import wait_until
from support.wire import phrases
from support.wire.client import GrpcConnection, call_http

node, accounts, commands = test_observing.node, test_observing.accounts, test_observing.commands

INSTANCE = {"namespaceId": "shop", "serviceName": "pay", "ip": "10.0.0.1", "port": 1}


def read_from(node, address, **query):
    query = {"tenant": "shop", "group": "G", "dataId": "a", "app": "cart"} | query
    assert call_http(node.port, "GET", phrases.V1_CONFIG, query, headers={"X-Forwarded-For": address}).status == 200


def test_further_routes_are_served_and_reported_until_they_are_enforced(node, accounts, commands):
    routes = [each for each in ROUTES if is_used_by_applications(each) and not is_for_applications(each)]
    query = INSTANCE | {"dataId": "a", "group": "G", "content": "a", "search": "blur", "pageNo": 1, "pageSize": 9}
    query |= {"healthy": "true", "metadata": "a=b", "protectThreshold": 0, "clusterName": "DEFAULT"}

    def list_forbidden():
        return [
            it for it in routes if call_http(node.port, *it[:2], query | {"app": it.method + it.path}).status == 403
        ]

    assert list_forbidden() == []
    assert {row[0] for row in list_refused(accounts) if row[2]} == {each.method + each.path for each in routes}
    commands.ok("access", "enforce", "shop", "--yes")
    assert list_forbidden() == routes
    commands.ok("access", "release", "shop")
    restart(node, "console")
    assert list_forbidden() == routes


def test_refused_script_is_listed_until_it_has_login_and_role(node, accounts):
    path = "/nacos/v2/ns/client/list"
    assert call_http(node.port, "GET", path, headers={"X-Nacos-Console": "1"}).status == 403
    assert list_refused(accounts) == []
    assert call_http(node.port, "GET", path).status == 403
    assert list_refused(accounts) == [("", "", "", f"a valid login for GET {path}")]
    node.advance(seconds=1)
    assert call_http(node.port, "GET", path, {"accessToken": accounts.add("job")}).status == 403
    assert list_refused(accounts) == [("", "job", "", f"the role ROLE_READ_ALL for GET {path}")]
    accounts.do("POST", "role", role="ROLE_READ_ALL", username="job")
    assert list_refused(accounts) == []


def test_idle_connection_without_a_login_is_listed_while_it_is_open(node, accounts):
    with GrpcConnection(node.grpc_port) as client:
        client.set_up(labels={"AppName": "once"})
        for scope in ("", "shop"):
            ((application, _, _, need),) = list_refused(accounts, namespaceId=scope)
            assert (application, "reads at a start may be unknown" in need) == ("once", True)
    wait_until(lambda: list_refused(accounts) == [])


def test_provider_is_listed_until_it_shows_a_token_of_the_new_key(node, accounts):
    asked = {"namespace": "shop", "serviceName": "pay", "type": "registerInstance", "instance": INSTANCE}
    with GrpcConnection(node.grpc_port) as client:
        client.set_up(labels={"AppName": "pay"})
        client.call("InstanceRequest", asked, {"accessToken": accounts.add("pay", shop="w")})
        assert list_refused(accounts) == []
        accounts.do("POST", "signing-key/rotate", now="true")
        accounts = Accounts(node.port)
        ((application, user, _, need),) = list_refused(accounts)
        assert (application, user, "a retired signing key" in need) == ("pay", "pay", True)
        assert list_refused(accounts, namespaceId="dev") == []
        client.call("InstanceRequest", asked, {"accessToken": log_in(node.port, "pay", "password of pay")})
        assert list_refused(accounts) == []


@pytest.mark.parametrize("app", ["cart", ""])
def test_replicas_that_share_a_token_leave_the_report_but_hide_no_twin(node, accounts, commands, app):
    token, addresses = accounts.add("cart", shop="r"), ("10.0.0.1", "10.0.0.2", "10.0.0.3")
    for login, rows_count in (("", 1), (token, 0), ("", 1), (token, 1)):
        node.advance(seconds=1)
        for address in addresses:
            read_from(node, address, app=app, accessToken=login)
        assert len(list_refused(accounts)) == rows_count


def test_locked_out_script_shows_in_the_status_and_leaves_once_it_logs_in(node, accounts, commands):
    token = accounts.add("job", shop="r")
    restart(node, "on")
    for _ in range(2):
        assert "refused again and again" not in commands.run("status").out
        assert test_observing.read(node).status == 403
        node.advance(seconds=35)
    assert "(it lacks a login or a permission)" in commands.run("status").out
    assert test_observing.read(node, accessToken=token).status == 200
    node.advance(seconds=61)
    assert (list_refused(accounts), "refused again and again" in commands.run("status").out) == ([], False)


def test_limit_of_a_role_names_the_addresses_that_lose_it(node, accounts, commands):
    token = accounts.add("cart", shop="r")
    for address, app in (("10.0.0.1", "cart"), ("192.0.2.1", "cart"), ("192.0.2.2", "")):
        read_from(node, address, app=app, accessToken=token)
    read_from(node, "192.0.2.3", accessToken=accounts.token)
    printed = commands.run("role", "limit", "role-cart", "10.0.0.0/8")
    assert (printed.code, "(192.0.2.1, 192.0.2.2)" in printed.err) == (1, True)
    commands.ok("role", "limit", "role-cart", "10.0.0.0/8", "--force=cuts-off")


def test_each_stage_gets_a_user_of_its_own(node, accounts, commands):
    for address, namespace in (("10.0.0.1", "dev"), ("10.1.0.1", "shop"), ("10.1.0.2", "shop")):
        read_from(node, address, tenant=namespace)
    roles = accounts.do("GET", "access/report")["proposedRoles"]
    proposed = {role["user"]: [each["resource"] for each in role["permissions"]] for role in roles}
    assert proposed == {"cart-dev": ["dev:G:config/a"], "cart-shop": ["shop:G:config/a"]}


@pytest.mark.parametrize(
    "gain",
    ["permission add role-ann shop:*:* r", "role add ROLE_READ_ALL ann", "role limit far any", "access release shop"],
)
def test_whoever_gains_a_right_catches_up(node, accounts, commands, gain):
    login = {"accessToken": accounts.add("ann")}
    for words in ("role add far ann", "permission add far shop:*:* r", "role limit far 10.0.0.0/8"):
        commands.ok(*words.split())
    with GrpcConnection(node.grpc_port) as client:
        client.set_up()
        client.call("SubscribeServiceRequest", phrases.subscribe("pay") | {"namespace": "shop"}, login)
        client.call("ConfigBatchListenRequest", phrases.listen(("b", ""), tenant="shop"), login)
        for module in ("Config", "Naming"):
            client.call(f"{module}FuzzyWatchRequest", {"groupKeyPattern": "shop>>D*>>*", "watchType": "WATCH"}, login)
        node.deliver_pushes(client)
        commands.ok("access", "enforce", "shop", "--yes")
        client.pushes.clear()
        call_http(node.port, "POST", "/nacos/v1/ns/instance", INSTANCE | {"accessToken": accounts.token})
        commands.ok("config", "set", "b", "new", "-n", "shop")
        node.deliver_pushes(client)
        assert not client.pushes
        commands.ok(*gain.split())
        node.deliver_pushes(client)
        changes = {f"{each}ChangeNotifyRequest" for each in ("Config", "ConfigFuzzyWatch", "NamingFuzzyWatch")}
        assert {each.kind for each in client.pushes} == {"NotifySubscriberRequest", *changes}


@pytest.mark.parametrize(
    ("kind", "asked", "reason"),
    [
        ("InstanceRequest", {"serviceName": "a b"}, "Param 'serviceName' is illegal"),
        ("ConfigQueryRequest", {"dataId": "a/b", "group": "G"}, "Param 'dataId' is illegal"),
        ("/nacos/v2/ns/instance", INSTANCE | {"metadata": "{secret"}, "metadata format incorrect"),
        (
            phrases.V1_CONFIG,
            {"dataId": "a", "group": "G", "content": "a", "tenant": "a.b"},
            "Param 'namespaceId/tenant'",
        ),
    ],
)
def test_input_that_is_refused_again_and_again_is_visible(node, commands, kind, asked, reason):
    def send_and_look(seconds):
        if kind.startswith("/"):
            call_http(node.port, "POST", kind, asked | {"app": "cart"})
        else:
            with GrpcConnection(node.grpc_port) as client:
                client.set_up(labels={"AppName": "cart"})
                client.call(kind, asked)
        node.advance(seconds=seconds)
        return reason in commands.run("status").out

    restart(node, "off")
    assert [send_and_look(2) for _ in range(3)] == [False, False, True]
    report = commands.run("access", "report").out
    assert ("cart at 127.0.0.1" in report, reason in report) == (True, True)
    assert (node.errors.count(reason), "secret" in node.errors) == (1, False)
    assert not send_and_look(602)
