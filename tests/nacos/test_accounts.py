"""Logins, and the commands for users, roles and permissions."""

from typing import TYPE_CHECKING

import pytest

from nacos_core import AccessDenied

if TYPE_CHECKING:
    from support.nacos_target import Nacos


@pytest.fixture(autouse=True)
def new_password(nacos: Nacos, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("NACOS_CORE_NEW_PASSWORD", "first")


def add_user(nacos: Nacos, action: str) -> tuple[str, ...]:
    """Add a user with one permission for the namespace of the test. Return the options of its commands."""
    user, role = nacos.unique("ann"), nacos.unique("devs")
    assert nacos.run("user", "add", user) == (0, f"added {user}\n", "")
    assert nacos.run("role", "add", role, user)[::2] == (0, "")
    assert nacos.run("permission", "add", role, f"{nacos.namespace}:*:*", action)[::2] == (0, "")
    return "--username", user, "--password", "first", "--namespace", nacos.namespace


def test_accounts_are_added_listed_and_removed(nacos: Nacos) -> None:
    add_user(nacos, "r")
    user, role, resource = nacos.unique("ann"), nacos.unique("devs"), f"{nacos.namespace}:*:*"
    assert {"username": user, "roles": [role]} in nacos.run("user", "list", "--json").json()
    permission = {"resource": resource, "action": "r"}
    assert {"role": role, "users": [user], "permissions": [permission]} in nacos.run("role", "list", "--json").json()
    assert nacos.run("permission", "list", role, "--json").json() == [{"role": role} | permission]
    for removal in (("permission", role, resource, "r"), ("role", role, user), ("user", user)):
        assert [nacos.run(removal[0], "remove", *removal[1:]).code for _ in range(2)] == [0, 1], removal


def test_refused_change_is_no_success(nacos: Nacos) -> None:
    """Nacos 3.1 answers these with the status 200 and no body."""
    user, unknown = add_user(nacos, "r")[1], nacos.unique("unknown")
    for command in (
        ("user", "add", user),
        ("role", "add", nacos.unique("devs"), unknown),
        ("role", "add", "ROLE_ADMIN", user),
        ("permission", "add", unknown, "dev:*:*", "r"),
    ):
        assert nacos.run(*command)[:2] == (1, ""), command


def test_removals_leave_no_rights_behind(nacos: Nacos) -> None:
    user = add_user(nacos, "r")[1]
    assert nacos.run("user", "remove", user)[::2] == (0, "")
    assert user not in nacos.run("role", "list").out
    assert nacos.run("role", "remove", nacos.unique("devs"), "--all-users")[::2] == (0, "")
    assert nacos.unique("devs") not in nacos.run("role", "list").out


@pytest.mark.with_login
@pytest.mark.confirms("unknown-namespace")
def test_permission_limits_a_user(nacos: Nacos, monkeypatch: pytest.MonkeyPatch) -> None:
    as_user = add_user(nacos, "r")
    assert nacos.run("config", "set", "a", "1", "--namespace", nacos.namespace).code == 0
    nacos.settle()
    assert nacos.run("config", "get", "a", *as_user) == (0, "1", "")
    assert nacos.run("config", "set", "a", "2", *as_user).code == 1
    monkeypatch.setenv("NACOS_CORE_NEW_PASSWORD", "second")
    by_administrator = nacos.run("user", "password", as_user[1])
    if by_administrator.code:  # Nacos 3.1
        assert f"log in with --username {as_user[1]}" in by_administrator.err
        assert nacos.run("user", "password", as_user[1], *as_user[:4])[::2] == (0, "")
    assert nacos.run("config", "get", "a", *as_user).code == 1
    assert nacos.run("config", "get", "a", *as_user, "--password", "second").out == "1"


@pytest.mark.with_login
@pytest.mark.parametrize(
    ("action", "is_lost"), [("rw", False), ("w", True)], ids=["rw-", "w-resets the type and the description"]
)
def test_set_keeps_attributes_or_warns(nacos: Nacos, action: str, is_lost: bool) -> None:
    as_user = add_user(nacos, action)
    key = {"namespaceId": nacos.namespace, "groupName": "DEFAULT_GROUP", "dataId": "a"}
    nacos.call("POST", "v3/admin/cs/config", content="a: 1", type="yaml", desc="d", **key)
    nacos.settle()
    done = nacos.run("config", "set", "a", "a: 2", *as_user, *["--force=replaces-content"] * is_lost)
    assert (done.code, done.err) == (0, ""), done
    found = nacos.call("GET", "v3/admin/cs/config", **key)
    assert is_lost or (found["type"], found["desc"]) == ("yaml", "d")


@pytest.mark.with_login
@pytest.mark.parametrize("user", ["nacos", "unknown"])
def test_wrong_login_is_no_outage(nacos: Nacos, user: str) -> None:
    for command in (("config", "get", "a"), ("config", "list")):
        refused = nacos.run(*command, "--username", user, "--password", "wrong")
        assert (refused.code, "wrong user name or password" in refused.err) == (1, True), refused
    with nacos.connect(username=user, password="wrong") as client, pytest.raises(AccessDenied, match="password"):
        client.config.get("a")


@pytest.mark.with_login
def test_command_without_a_login_asks_for_one(nacos: Nacos) -> None:
    nacos.password = None
    for command in (("config", "get", "a"), ("config", "list"), ("config", "set", "a", "1"), ("naming", "list")):
        refused = nacos.run(*command)
        assert (refused.code, refused.err.count("\n"), "needs a login" in refused.err) == (1, 1, True), refused
