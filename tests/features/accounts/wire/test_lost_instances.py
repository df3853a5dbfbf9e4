"""A revocation names the services that lose instances, and their history says why they have left."""

import json
from types import SimpleNamespace

import pytest

from support import stopped
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts, log_in
from support.commands import Commands
from support.discovery_clients import INSTANCE, KEY, instance
from support.node_thread import NodeThread
from support.wire.client import GrpcConnection, call_http

PASSWORD, ADDRESS = "password of shop", {"ip": "10.0.0.1", "port": 80}


@pytest.fixture
def node(tmp_path, monkeypatch):
    monkeypatch.setenv("NACOS_CORE_NEW_PASSWORD", "the new password")
    environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    with NodeThread(tmp_path, "--auth", "on", environment=environment) as running:
        yield running
    assert "Traceback" not in running.errors


@pytest.fixture
def commands(node):
    first = Commands(node.url, "--username", "nacos", "--password", ADMINISTRATOR_PASSWORD)
    token = first.ok("token", "add", "operator", "--role", "ROLE_ADMIN", "--days", 90).strip()
    Accounts(node.port).add("shop", all="rw")
    return Commands(node.url, "--username", "operator", "--password", token)


def register(node, service, token):
    fields = {"serviceName": service, "accessToken": token, **ADDRESS}
    assert call_http(node.port, "POST", INSTANCE, fields).text == "ok"


def beat(node, service, token):
    fields = {"serviceName": service, "accessToken": token, "beat": json.dumps(ADDRESS)}
    return call_http(node.port, "PUT", f"{INSTANCE}/beat", fields).status


@pytest.mark.parametrize(
    ("command", "cause"),
    [
        (("user", "password", "shop"), "the password has changed"),
        (("signing-key", "rotate", "--now", "--yes"), "the signing key has changed"),
        (("user", "disable", "shop"), "the user is disabled"),
        (("user", "remove", "shop"), "no valid login"),
        (("role", "remove", "role-shop", "shop"), "no right to write the service"),
    ],
)
def test_revocation_names_the_service_and_history_the_cause(node, commands, command, cause):
    token = log_in(node.port, "shop", PASSWORD)
    other = commands.ok("token", "add", "other", "--role", "ROLE_ADMIN", "--days", 1).strip()
    register(node, "orders", token)
    register(node, "prices", other)
    assert beat(node, "orders", token) == 200
    done = commands.run(*command)
    assert "instances of public/DEFAULT_GROUP/orders will leave" in done.err, done
    assert beat(node, "orders", token) == 403
    node.advance(seconds=35)
    assert commands.ok("naming", "history", "orders").count(f"heartbeats refused: {cause}") == 2
    assert commands.ok("naming", "history", "prices").count("heartbeats missed") == 2
    node.stop()
    node.start()
    assert commands.ok("naming", "history", "orders").count(f"heartbeats refused: {cause}") == 2


@pytest.mark.parametrize(
    ("command", "cause"), [("password", "the password has changed"), ("disable", "the user is disabled")]
)
def test_heartbeats_with_a_password_have_the_cause(node, commands, command, cause):
    """The Node.js client never logs in."""
    fields = {"serviceName": "orders", "beat": json.dumps(ADDRESS), "username": "shop", "password": PASSWORD}
    assert call_http(node.port, "PUT", f"{INSTANCE}/beat", fields).status == 200
    assert "orders will leave" in commands.run("user", command, "shop").err
    assert call_http(node.port, "PUT", f"{INSTANCE}/beat", fields).status == 403
    node.advance(seconds=35)
    assert commands.ok("naming", "history", "orders").count(f"heartbeats refused: {cause}") == 2


def add_token(commands, name, role="role-shop"):
    return commands.ok("token", "add", name, "--role", role, "--days", 90).strip()


def test_removed_token_is_named_by_history_and_status(node, commands):
    token = add_token(commands, "job")
    register(node, "orders", token)
    assert "orders will leave" in commands.run("token", "remove", "job").err
    assert beat(node, "orders", token) == 403
    node.advance(seconds=35)
    assert commands.ok("naming", "history", "orders").count("the access token has expired or was removed") == 2
    status = commands.run("status").out
    assert "token job" in status
    assert "its access token has expired or was removed" in status


@pytest.mark.parametrize(
    "command",
    [
        ("user", "disable", "shop"),
        ("user", "password", "shop"),
        ("signing-key", "rotate", "--now", "--yes"),
        ("role", "remove", "role-shop", "shop"),
        ("role", "remove", "role-shop", "--all-users"),
    ],
)
def test_warning_leaves_out_the_services_of_earlier_commands(node, commands, command):
    token = add_token(commands, "job", "ROLE_ADMIN")
    register(node, "prices", token)
    register(node, "orders", log_in(node.port, "shop", PASSWORD))
    with GrpcConnection(node.grpc_port) as client:
        register_over_grpc(client, token, "stock")
        first = commands.run("token", "remove", "job").err
        second = commands.run(*command).err
    assert "of public/DEFAULT_GROUP/prices will leave" in first
    assert "of public/DEFAULT_GROUP/stock have left" in first
    assert "of public/DEFAULT_GROUP/orders will leave" in second
    assert "stock" not in second


def register_over_grpc(client, token, service="orders"):
    client.set_up()
    request = {**KEY, "serviceName": service, "type": "registerInstance", "instance": instance("10.0.0.1")}
    assert client.call("InstanceRequest", request, {"accessToken": token}).body["resultCode"] == 200


@pytest.mark.parametrize(
    "command",
    [
        ("user", "password", "shop"),
        ("signing-key", "rotate", "--now", "--yes"),
        ("role", "remove", "role-shop", "shop"),
        ("role", "remove", "role-shop", "--all-users"),
    ],
)
def test_revocation_names_services_that_cannot_reconnect(node, commands, command):
    with GrpcConnection(node.grpc_port) as other, GrpcConnection(node.grpc_port) as client:
        register_over_grpc(other, add_token(commands, "job", "ROLE_ADMIN"), "prices")
        register_over_grpc(client, log_in(node.port, "shop", PASSWORD))
        done = commands.run(*command)
        assert "instances of public/DEFAULT_GROUP/orders stay only until their clients reconnect" in done.err, done


def test_refusal_before_an_accepted_heartbeat_is_forgotten(node, commands):
    token = log_in(node.port, "shop", PASSWORD)
    register(node, "orders", token)
    assert beat(node, "orders", "wrong") == 403
    node.advance(seconds=5)
    assert beat(node, "orders", token) == 200
    node.advance(seconds=35)
    assert commands.ok("naming", "history", "orders").count("heartbeats missed") == 2


def test_planned_rotation_names_no_service(node, commands):
    register(node, "orders", log_in(node.port, "shop", PASSWORD))
    with GrpcConnection(node.grpc_port) as client:
        register_over_grpc(client, log_in(node.port, "shop", PASSWORD), "prices")
        assert "instances" not in commands.run("user", "rotate", "shop").err


def test_disabling_names_the_services_of_closed_connections(node, commands):
    with GrpcConnection(node.grpc_port) as client:
        register_over_grpc(client, log_in(node.port, "shop", PASSWORD))
        assert "instances of public/DEFAULT_GROUP/orders have left" in commands.run("user", "disable", "shop").err


def test_owner_learns_of_refusals_at_other_members(monkeypatch):
    monkeypatch.setenv("NACOS_CORE_NEW_PASSWORD", "the new password")
    with stopped.cluster(auth=True, password=ADMINISTRATOR_PASSWORD) as cluster:
        nodes = [SimpleNamespace(port=int(each.rpartition(":")[2])) for each in cluster.addresses]
        commands = Commands(cluster.addresses[0], "--username", "nacos", "--password", ADMINISTRATOR_PASSWORD)
        token = Accounts(nodes[0].port).add("shop", all="rw")
        # One member owns the address, and each refuses the heartbeats of one service.
        for number, each in enumerate(nodes):
            register(each, f"orders{number}", token)
        cluster.advance(seconds=1)
        names = ", ".join(f"public/DEFAULT_GROUP/orders{number}" for number in range(3))
        assert f"instances of {names} will leave" in commands.run("user", "password", "shop").err
        assert [beat(each, f"orders{number}", token) for number, each in enumerate(nodes)] == [403] * 3
        cluster.advance(seconds=20)
        for number in range(3):
            assert "heartbeats refused: the password has changed" in commands.ok("naming", "history", f"orders{number}")
