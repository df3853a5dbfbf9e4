"""Users, roles and permissions: commands of the log, and the resulting access checks of the core."""

import re
from collections.abc import Callable
from types import SimpleNamespace

import msgspec
import pytest
import trio
import trio.testing
from hypothesis import given
from hypothesis import strategies as st

from nacos_core import _core
from nacos_core.errors import CommandRefused, Overloaded
from nacos_core.features.accounts.commands import (
    BindRole,
    CreateUser,
    PermitRole,
    RemoveUser,
    SetAdministrator,
    SetAdministratorPassword,
    SetPassword,
    UnbindRole,
)
from nacos_core.features.accounts.listing import matches_pattern
from nacos_core.features.accounts.rules import AccountRefused
from nacos_core.features.accounts.service import AccountService
from nacos_core.features.accounts.state import (
    PERMISSIONS_PER_ROLE_MAX,
    ROLES_PER_USER_MAX,
    Accounts,
    AccountsRecord,
    Administrator,
    Permission,
    SavedAccounts,
)
from nacos_core.node.features import make_state_machine
from nacos_core.replication import commands
from nacos_core.system.services import SerialRunner

NACOS = Administrator("nacos", "hash", b"key")
READ_DEV = Permission("dev", "dev:*:*", "r")


@pytest.fixture
def hub() -> _core.Hub:
    return _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=True)


@pytest.fixture
def accounts(hub: _core.Hub) -> Accounts:
    """Return accounts with the administrator, and the user ann with read access to the namespace dev."""
    made = Accounts(hub)
    made.set_administrator(NACOS)
    made.create_user("ann", "hash of ann")
    made.bind("dev", "ann")
    made.permit(READ_DEV)
    return made


def may(hub: _core.Hub, user: str, action: str = "r", namespace: str = "dev") -> bool:
    return hub.access.denial_reason(user, action, "config", namespace, "g", "a") is None


def test_permissions_of_roles_take_effect_at_once(hub: _core.Hub, accounts: Accounts) -> None:
    assert may(hub, "ann")
    assert not may(hub, "ann", "w")
    assert not may(hub, "ann", namespace="test")
    accounts.create_user("bob", "hash of bob")
    assert not may(hub, "bob")
    accounts.bind("dev", "bob")
    assert may(hub, "bob")
    accounts.permit(Permission("dev", "test:*:config/*", "rw"))
    assert may(hub, "bob", "w", "test")
    accounts.forbid(READ_DEV)
    assert not may(hub, "ann")
    assert may(hub, "ann", namespace="test")
    accounts.unbind("dev", "ann")
    assert not may(hub, "ann", namespace="test")
    assert may(hub, "bob", namespace="test")
    accounts.unbind("dev", "")
    assert not may(hub, "bob", namespace="test")
    assert accounts.permissions() == []


def test_administrator_has_all_permissions_and_unknown_users_none(hub: _core.Hub, accounts: Accounts) -> None:
    assert may(hub, "nacos", "w", "anywhere")
    assert not may(hub, "nobody")
    assert not may(hub, "")


def test_further_administrators_have_all_permissions(hub: _core.Hub, accounts: Accounts) -> None:
    accounts.bind("ROLE_ADMIN", "ann")
    assert may(hub, "ann", "w", "anywhere")
    assert (accounts.is_administrator("ann"), accounts.is_first_administrator("ann")) == (True, False)
    accounts.restore(SavedAccounts(NACOS, accounts.record()))
    assert may(hub, "ann", "w", "anywhere")
    accounts.unbind("ROLE_ADMIN", "ann")
    assert (may(hub, "ann"), may(hub, "ann", "w"), accounts.is_administrator("ann")) == (True, False, False)


def test_reader_role_reads_everything_and_stays_built_in(hub: _core.Hub, accounts: Accounts) -> None:
    accounts.create_user("eve", "hash")
    for change in (
        lambda: None,
        lambda: accounts.unbind("ROLE_READ_ALL", ""),
        lambda: accounts.permit(Permission("ROLE_READ_ALL", "*:*", "rw")),  # the log may hold such a command
        lambda: accounts.restore(SavedAccounts(NACOS, accounts.record())),
    ):
        change()
        if not accounts.may_read_all("eve"):
            accounts.bind("ROLE_READ_ALL", "eve", is_built_in=True)
        assert (may(hub, "eve", namespace="anywhere"), may(hub, "eve", "w")) == (True, False)
        assert (accounts.is_administrator("eve"), accounts.is_read_only("eve")) == (False, True)
    accounts.bind("dev", "eve")
    assert not accounts.is_read_only("eve")


def test_upgrade_keeps_rights_of_a_role_named_like_the_reader_role(hub: _core.Hub) -> None:
    machine = make_state_machine(hub, lambda: 0)
    accounts = machine[Accounts]
    for user in ("old", "new"):
        accounts.create_user(user, "hash")
    released = [["role.bind", "ROLE_READ_ALL", "old"], ["permission.add", "ROLE_READ_ALL", "dev:*:*", "rw"]]
    log = [*released, ["role.bind", "ROLE_READ_ALL", "new", True]]
    entries = [(index, 1_000, msgspec.Raw(msgspec.msgpack.encode(each))) for index, each in enumerate(log, 1)]
    assert list(machine.apply(entries)) == [None] * 3

    def rights(user: str) -> tuple[bool, ...]:
        return may(hub, user, "w"), may(hub, user, namespace="prod"), accounts.may_read_all(user)

    for source in ("log", "snapshot"):
        assert (rights("old"), rights("new")) == ((True, False, False), (False, True, True)), source
        machine.restore(machine.freeze().encode())
    accounts.forbid(Permission("ROLE_READ_ALL", "dev:*:*", "rw"))
    assert rights("old") == (False, False, False)


def test_recreated_user_does_not_inherit_roles(hub: _core.Hub, accounts: Accounts) -> None:
    accounts.remove_user("ann")
    assert not may(hub, "ann")
    assert ("dev", "ann") not in accounts.bindings()
    accounts.create_user("ann", "another hash")
    assert not may(hub, "ann")
    accounts.remove_user("nobody")
    accounts.remove_user("nacos")
    assert may(hub, "nacos"), "the administrator cannot be removed"


def test_role_without_users_keeps_its_permissions(hub: _core.Hub, accounts: Accounts) -> None:
    accounts.unbind("dev", "ann")
    accounts.create_user("bob", "hash")
    accounts.bind("dev", "bob")
    assert may(hub, "bob")


def test_invalid_account_commands_change_nothing(accounts: Accounts) -> None:
    before = accounts.record()
    for refused, text in [
        (lambda: accounts.create_user("ann", "x"), "user 'ann' already exist!"),
        (lambda: accounts.create_user("nacos", "x"), "user 'nacos' already exist!"),
        (lambda: accounts.set_password("bob", "x"), "user bob not exist!"),
        (lambda: accounts.bind("dev", "bob"), "user 'bob' not found!"),
        (lambda: accounts.bind("dev", "ann"), "user 'ann' already bound to the role 'dev'!"),
        (lambda: accounts.permit(Permission("ops", "dev:*:*", "r")), "role ops not found!"),
        (lambda: accounts.set_administrator(NACOS, only_if_none=True), "have admin user cannot use it."),
    ]:
        with pytest.raises(CommandRefused, match=re.escape(text)):
            refused()
    assert accounts.record() == before


def test_roles_and_permissions_per_user_are_limited(accounts: Accounts) -> None:
    for number in range(ROLES_PER_USER_MAX - 1):
        accounts.bind(f"role-{number}", "ann")
    with pytest.raises(CommandRefused, match="roles of ann"):
        accounts.bind("one more", "ann")
    for number in range(PERMISSIONS_PER_ROLE_MAX - 1):
        accounts.permit(Permission("dev", f"n{number}:*:*", "r"))
    accounts.permit(READ_DEV)
    with pytest.raises(CommandRefused, match="permissions of dev"):
        accounts.permit(Permission("dev", "one-more:*:*", "r"))


def test_snapshot_replaces_all_accounts(hub: _core.Hub) -> None:
    machine = make_state_machine(hub, lambda: 0)

    def apply(*applied: commands.Command) -> list[object]:
        encoded = [(index + 1, 1_000, msgspec.Raw(commands.encode(each))) for index, each in enumerate(applied)]
        return list(machine.apply(encoded))

    outcomes = apply(
        SetAdministrator("nacos", "hash", b"key"),
        CreateUser("ann", "hash"),
        BindRole("dev", "ann"),
        PermitRole("dev", "dev:*:*", "r"),
        CreateUser("ann", "hash"),
        UnbindRole("unknown", ""),
    )
    assert outcomes == [None, None, None, None, ["refused", "user 'ann' already exist!"], None]
    snapshot = machine.freeze().encode()
    other_hub = _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=True)
    other = make_state_machine(other_hub, lambda: 0)
    other[Accounts].create_user("old", "hash")
    other.restore(snapshot)
    assert other[Accounts].record() == machine[Accounts].record()
    assert other[Accounts].users() == ["ann", "nacos"]
    assert (may(other_hub, "ann"), may(other_hub, "nacos", "w"), may(other_hub, "old")) == (True, True, False)
    apply(RemoveUser("ann"))
    assert not may(hub, "ann")


def test_restored_snapshot_invalidates_tokens_of_changed_users() -> None:
    told: list[tuple[str, str | None]] = []

    class Access:
        list_labels = list

        def __getattr__(self, name: str) -> Callable[..., None]:
            return lambda user, *_: told.append((name, user))

    accounts = Accounts(SimpleNamespace(access=Access()))  # type: ignore[arg-type]
    accounts.set_administrator(NACOS)
    for user in ("same", "changed", "gone"):
        accounts.create_user(user, "hash")
    told.clear()
    accounts.restore(SavedAccounts(NACOS, AccountsRecord({"same": "hash", "changed": "another", "new": "hash"})))
    ended = [(name, user) for name, user in told if name in ("end_tokens", "remove_user")]
    assert ended == [("end_tokens", "changed"), ("remove_user", "gone"), ("end_tokens", None)]
    told.clear()
    accounts.set_administrator(Administrator("nacos", "another", b"key"))
    assert told[:2] == [("end_tokens", "nacos"), ("end_tokens", None)]


def test_snapshot_without_accounts_is_readable(hub: _core.Hub) -> None:
    machine = make_state_machine(hub, lambda: 0)
    whole = msgspec.msgpack.decode(machine.freeze().encode())
    machine.restore(msgspec.msgpack.encode(whole[:-1]))
    assert machine[Accounts].users() == []


async def _run_in_thread(call: object, *arguments: object, abandon_on_cancel: bool = False) -> str:
    return f"hash of {arguments[0]!r}"


def test_account_requests_are_validated_before_the_log(accounts: Accounts) -> None:
    service = AccountService(accounts, bytes, _run_in_thread)  # type: ignore[arg-type]
    create, change = service.build_create_user, service.build_set_password
    assert trio.run(create, "bob", "secret") == CreateUser("bob", "hash of 'secret'")
    assert trio.run(change, "nacos", "x") == SetAdministratorPassword(
        "nacos", "hash of 'x'", accounts.fingerprint("nacos"), b"", is_final=True
    )
    for ask, arguments, text in [
        (create, ("nacos", "x"), "is the administrator"),
        (create, ("", "x"), "username ''"),
        (create, ("a b", "x"), "username 'a b'"),
        (create, ("a" * 65, "x"), "1 to 64 characters"),
        (create, ("bob", "  "), "the password is blank"),
        (create, ("bob", "x" * 1025), "too long"),
        (change, ("bob", "x"), "user bob not exist!"),
        (service.build_create_administrator, ("x",), "have admin user cannot use it."),
    ]:
        with pytest.raises(AccountRefused, match=re.escape(text)):
            trio.run(ask, *arguments)
    for refused, text in [
        (lambda: service.build_remove_user("nacos"), "cannot delete admin: nacos"),
        (lambda: service.build_unbind_role("ROLE_ADMIN", ""), "role 'ROLE_ADMIN' is not permitted to delete!"),
        (lambda: service.build_unbind_role("ROLE_ADMIN", "nacos"), "role 'ROLE_ADMIN' is not permitted to delete!"),
        (lambda: service.build_grant_permission("ROLE_READ_ALL", "*:*", "w"), "'ROLE_READ_ALL' cannot be changed"),
        (lambda: service.build_grant_permission("dev", "dev", "r"), "resource 'dev' is not namespace:group:type/name"),
        (lambda: service.build_grant_permission("dev", "dev:*:*", "x"), "action 'x' is none of r, w and rw"),
        (lambda: service.build_grant_permission("dev", "a" * 1025, "r"), "too long"),
    ]:
        with pytest.raises(AccountRefused, match=re.escape(text)):
            refused()


def test_password_hashing_is_serialized_and_limited_per_user(accounts: Accounts) -> None:
    begun: list[object] = []

    async def run_in_thread(call: object, *arguments: object, abandon_on_cancel: bool = False) -> str:
        begun.append(arguments[0])
        await trio.sleep_forever()
        raise AssertionError

    async def ask() -> None:
        service = AccountService(accounts, bytes, SerialRunner(run_in_thread))  # type: ignore[arg-type]
        async with trio.open_nursery() as nursery:
            nursery.start_soon(service.build_set_own_password, "ann", "one")
            await trio.testing.wait_all_tasks_blocked()
            nursery.start_soon(service.build_set_password, "ann", "from the administrator")
            await trio.testing.wait_all_tasks_blocked()
            with pytest.raises(Overloaded, match="the password of 'ann' is being changed already"):
                await service.build_set_own_password("ann", "another")
            assert begun == ["one"]
            nursery.cancel_scope.cancel()

    trio.run(ask)


def test_own_password_change_does_not_override_the_administrator(accounts: Accounts) -> None:
    service = AccountService(accounts, bytes, _run_in_thread)  # type: ignore[arg-type]
    own = trio.run(service.build_set_own_password, "ann", "mine")
    assert own == SetPassword("ann", "hash of 'mine'", "hash of ann")
    accounts.set_password("ann", "hash of the administrator's")
    with pytest.raises(CommandRefused, match="the password of 'ann' was changed by another request: log in again"):
        accounts.set_password(own.user, own.password_hash, own.old_password_hash)
    assert accounts.password_hash("ann") == "hash of the administrator's"


@given(st.text("ab*", max_size=8), st.text("ab", max_size=8))
def test_name_pattern_matches_like_a_regular_expression(pattern: str, name: str) -> None:
    assert matches_pattern(name, pattern) == bool(re.fullmatch(".*".join(map(re.escape, pattern.split("*"))), name))
