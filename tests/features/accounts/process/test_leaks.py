"""After a leak, the old credential fails at every member: on open connections too, and after a restart."""

from contextlib import ExitStack

import pytest

from support.accounts import ADMINISTRATOR_PASSWORD, Accounts, log_in, wait_for_administrator
from support.cluster_process import ClusterProcess, wait_ready
from support.commands import Commands
from support.logged_in import Application, accepts, try_login
from support.patience import wait_until

pytestmark = pytest.mark.thorough

NEW = "the new password"


@pytest.fixture
def cluster(tmp_path, monkeypatch):
    monkeypatch.setenv("NACOS_CORE_NEW_PASSWORD", NEW)
    with ClusterProcess(tmp_path, "--auth", "on") as made:
        for node in made.nodes:
            node.environment["NACOS_CORE_ADMIN_PASSWORD"] = ADMINISTRATOR_PASSWORD
        made.start()
        wait_for_administrator(made.nodes)
        yield made
    assert not [node.errors for node in made.nodes if "Traceback" in node.errors]


@pytest.fixture
def secret(cluster):
    """An access token, which none of the changes ends."""
    Accounts(cluster.nodes[0].port).add("shop", all="rw")
    commands = connect(cluster.nodes[0], ADMINISTRATOR_PASSWORD)
    return commands.ok("token", "add", "operator", "--role", "ROLE_ADMIN", "--days", 90).strip()


def connect(node, password):
    return Commands(node.address, "--username", "nacos", "--password", password)


def restart(node, password):
    node.stop()
    node.environment["NACOS_CORE_ADMIN_PASSWORD"] = password
    node.launch()
    wait_ready(node)


def lead(cluster, node, secret):
    if cluster.leader() is not node:
        connect(node, secret).ok("cluster", "transfer", node.address)
        wait_until(lambda: cluster.leader() is node)


def open_applications(stack, cluster, user, password):
    return [stack.enter_context(Application(it, f"app-{it.port}", user, password)) for it in cluster.nodes]


def check_cut_off(commands, leaked, others):
    commands.ok("config", "set", "a", "new")
    for each in others:  # a member notifies all its listeners together
        each.wait_push("ConfigChangeNotifyRequest")
        assert each.is_served()
    status = commands.refused("status")
    for each in leaked:
        assert f"app-{each.node.port} at" in status
        assert (each.is_served(), accepts(each.node, each.token), list(each.pushes)) == (False, False, [])


@pytest.mark.parametrize(
    ("user", "password", "lines"),
    [
        ("shop", "password of shop", ["user password shop"]),
        ("shop", "password of shop", ["signing-key rotate", "signing-key rotate --now --yes"]),
        ("nacos", ADMINISTRATOR_PASSWORD, ["user rotate nacos", "user retire nacos --yes"]),
    ],
    ids=["application", "key", "administrator"],
)
def test_leaked_credential_fails_everywhere(cluster, secret, user, password, lines):
    commands, is_key = connect(cluster.followers()[0], secret), "key" in lines[0]
    with ExitStack() as stack:
        leaked, others = (open_applications(stack, cluster, user, each) for each in (password, secret))
        *_, printed = (commands.run(*line.split()) for line in lines)
        assert (printed.code, printed.err.count(" app-")) == (0, 3), printed
        check_cut_off(commands, leaked, others)
    for node in cluster.nodes:
        node.kill()
    cluster.start()
    commands.ok("config", "set", "a", "after the restart")
    for node in cluster.nodes:
        assert not any(accepts(node, each.token) for each in leaked)
        assert try_login(node, user, password).status == (200 if is_key else 403)
        assert accepts(node, log_in(node.port, user, password if is_key else NEW))


def test_member_with_the_old_setting_does_not_bring_that_password_back(cluster, secret):
    first, second = cluster.followers()
    restart(first, NEW)
    with ExitStack() as stack:
        leaked = open_applications(stack, cluster, "nacos", ADMINISTRATOR_PASSWORD)
        others = open_applications(stack, cluster, "shop", "password of shop")
        lead(cluster, first, secret)
        wait_until(lambda: all(try_login(node, "nacos", NEW).status == 200 for node in cluster.nodes))
        lead(cluster, second, secret)
        wait_until(lambda: "is an earlier password" in second.errors)
        check_cut_off(connect(second, NEW), leaked, others)
    assert "is not the password of nacos on" in connect(first, NEW).refused("doctor", "--security")
    assert {try_login(node, "nacos", ADMINISTRATOR_PASSWORD).status for node in cluster.nodes} == {403}
    restart(first, ADMINISTRATOR_PASSWORD)  # now all members agree to go back
    wait_until(lambda: try_login(first, "nacos", ADMINISTRATOR_PASSWORD).status == 200)
    assert (accepts(first, leaked[0].token), accepts(first, others[0].token)) == (False, True)
