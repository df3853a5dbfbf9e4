"""Networks of roles, sessions, disabled users, audited logins, and the port of the console."""

import json
import socket

import pytest

from nacos_core.node.features import ROUTES
from nacos_core.server.applications import is_for_applications
from support.accounts import ADMINISTRATOR_PASSWORD, AUTH, Accounts, log_in
from support.commands import Commands
from support.node_thread import NodeThread
from support.patience import PATIENCE_S
from support.ports import free_ports
from support.wire import phrases
from support.wire.client import GrpcConnection, call_http


@pytest.fixture
def node(tmp_path, request):
    with NodeThread(tmp_path, *getattr(request, "param", "").split(), admin_password=ADMINISTRATOR_PASSWORD) as running:
        yield running
    assert "Traceback" not in running.errors


@pytest.fixture
def accounts(node):
    return Accounts(node.port)


@pytest.fixture
def commands(node):
    return Commands(node.url, "--username", "nacos", "--password", ADMINISTRATOR_PASSWORD)


def is_served(node, token, forwarded=""):
    """Ask a route of the core and one of Python, which must agree."""
    headers = {"accessToken": token} | ({"X-Forwarded-For": forwarded} if forwarded else {})
    query = {"serviceName": "a", "pageNo": 1, "pageSize": 1}
    paths = ("/nacos/v1/ns/instance/list", "/nacos/v3/admin/ns/service/list")
    (status,) = {call_http(node.port, "GET", path, query, headers=headers).status for path in paths}
    return {200: True, 403: False}[status]


def try_login(node, user, password):
    return call_http(node.port, "POST", f"{AUTH}/user/login", form={"username": user, "password": password})


def test_role_holds_only_at_the_address_of_the_connection(node, accounts, commands):
    token = accounts.add("ann", public="r")
    with GrpcConnection(node.grpc_port) as client:
        client.set_up(client_ip="10.0.0.1")
        client.call("ConfigBatchListenRequest", phrases.listen(("a", "")), {"accessToken": token})
        commands.ok("role", "limit", "role-ann", "10.0.0.0/8,fd00::/8", "--force")
        commands.ok("config", "set", "a", "new")
        node.deliver_pushes(client)
        assert not client.pushes
        refusal = client.call("ConfigQueryRequest", phrases.config("a"), {"accessToken": token})
        assert "only in networks that do not contain 127.0.0.1" in refusal.body["message"]
    assert not is_served(node, token, "10.0.0.1")
    report = accounts.do("GET", "access/report")
    assert ({each["isOutsideNetworks"] for each in report["refused"]}, report["proposedRoles"]) == ({True}, [])
    for role, networks in (("role-ann", "10.0.0.1/8"), ("role-ann", ","), ("ROLE_ADMIN", "::1"), ("none", "::1")):
        commands.refused("role", "limit", role, networks)
    assert "10.0.0.0/8 fd00::/8" in commands.ok("role", "list", "--details")
    for networks in ("127.0.0.1", "any"):
        commands.ok("role", "limit", "role-ann", networks)
        assert is_served(node, token)


@pytest.mark.parametrize("node", ["--trusted-proxies 127.0.0.0/8"], indirect=True)
def test_only_the_address_that_a_trusted_proxy_adds_counts(node, accounts, commands):
    token = accounts.add("ann", public="r")
    commands.ok("role", "limit", "role-ann", "10.0.0.0/8")
    for inside in ("10.0.0.1", "192.0.2.1, 10.0.0.1:4711, 127.0.0.2", "::ffff:10.0.0.1"):
        assert is_served(node, token, inside)
    for outside in ("", "10.0.0.1, 192.0.2.1", "10.0.0.1, unknown", "10.0.0.1,"):
        assert not is_served(node, token, outside)


@pytest.mark.parametrize("node", ["--session-seconds 600 --password-min-length 12"], indirect=True)
def test_session_ends_by_logout_or_by_its_time(node, accounts):
    other = try_login(node, "nacos", ADMINISTRATOR_PASSWORD).json
    short = {"username": "ann", "password": "eleven-long", "accessToken": accounts.token}
    assert "at least 12 characters" in call_http(node.port, "POST", f"{AUTH}/user", form=short).text
    accounts.do("POST", "user/logout")
    assert (is_served(node, accounts.token), is_served(node, other["accessToken"])) == (False, True)
    node.advance(seconds=601)
    assert (other["tokenTtl"], is_served(node, other["accessToken"])) == (600, False)


def test_one_administrator_stays_and_a_new_password_enables_nacos(node, accounts, commands):
    assert "last administrator" in commands.refused("user", "disable", "nacos")
    accounts.add("ann")
    commands.ok("role", "add", "ROLE_ADMIN", "ann")
    ann = Commands(node.url, "--username", "ann", "--password", "password of ann")
    with GrpcConnection(node.grpc_port) as client:
        client.set_up()
        client.call("InstanceRequest", phrases.register("a"), {"accessToken": accounts.token})
        ann.ok("user", "disable", "nacos")
        client.wait_hang_up()
    for words in ("user disable ann", "user remove ann", "role remove ROLE_ADMIN ann"):
        assert "last administrator" in ann.refused(*words.split())
    node.stop()
    node.start()
    assert try_login(node, "nacos", ADMINISTRATOR_PASSWORD).status == 403
    assert call_http(node.port, "GET", f"{AUTH}/user/list", {"accessToken": accounts.token}).status == 403
    node.stop()
    node.environment["NACOS_CORE_ADMIN_PASSWORD"] = "another password"
    node.start()
    assert is_served(node, log_in(node.port, "nacos", "another password"))


def test_last_use_counts_reads_of_the_core_and_survives_a_restart(node, accounts, commands):
    accounts.do("POST", "user", username="unused", password="x")
    secret = commands.ok("token", "add", "ci", "--days", 9, "--role", "ROLE_READ_ALL").strip()
    tokens = accounts.add("ann", public="r"), secret
    for _ in range(2):
        node.advance(seconds=5)
        for token in tokens:
            call_http(node.port, "GET", "/nacos/v1/ns/instance/list", {"serviceName": "a", "accessToken": token})
    used_ms = node.clock.wall_ms()
    node.stop()
    node.start()
    ann, _, unused = commands.run("user", "list", "--details", "--json").json()
    (token,) = commands.run("token", "list", "--details", "--json").json()
    assert (ann["lastUse"], token["lastUse"], unused["lastUse"]) == (used_ms, used_ms, None)


def test_flood_of_refusals_hides_no_login_and_touches_no_change(node, accounts):
    for number in range(200):
        assert call_http(node.port, "GET", f"/nacos/{number}").status == 403
    assert not is_served(node, accounts.add("ann"))
    assert try_login(node, "ann", "a wrong password").status == 403
    node.advance(seconds=61)
    entries = accounts.do("GET", "audit/list", pageSize="500")["entries"]
    actions = [each["action"] for each in entries if each["user"] == "ann"]
    assert actions == ["login.failed", "access.refused", "access.refused", "login"]
    assert entries[0]["detail"] == "180 more without an entry"
    assert "a wrong password" not in str(entries)
    changes = (node.data / "audit.jsonl").read_text().splitlines()
    assert [json.loads(each)["action"] for each in changes] == ["user.create", "role.bind"]


def test_console_port_serves_no_route_of_applications(tmp_path):
    (port,) = free_ports(1)
    with NodeThread(tmp_path, "--auth", "console", "--console-port", str(port), admin_password=ADMINISTRATOR_PASSWORD):
        assert Accounts(port).do("GET", "user/list")["totalCount"] == 1
        for route in filter(is_for_applications, ROUTES):
            for path in (route.path, route.path.replace("/nacos/", "/nacos//") + "/"):
                assert "port of the console" in call_http(port, route.method, path).text, route
        with socket.create_connection(("127.0.0.1", port), PATIENCE_S) as grpc:
            grpc.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
            assert grpc.recv(8) == b"HTTP/1.1"


@pytest.mark.parametrize("node", ["--session-seconds 60"], indirect=True)
def test_sessions_too_short_for_java_get_a_warning(node):
    assert "renew their login too late" in node.errors


@pytest.mark.parametrize("node", ["--session-seconds 600"], indirect=True)
def test_doctor_names_the_missing_steps(accounts, commands):
    accounts.add("ann", dev="w")
    printed = commands.run("doctor", "--security", "--json")
    done = [each["name"] for each in json.loads(printed.out) if each["isDone"]]
    assert (printed.code, done) == (1, ["authentication", "sessions", "overlaps"])
