"""Access tokens as commands of the log, their roles, and their limits."""

import re

import msgspec
import pytest

from nacos_core import _core
from nacos_core.errors import CommandRefused
from nacos_core.features.accounts.access_tokens import ACCESS_TOKENS_COUNT_MAX, AccessToken, create_secret, digest_of
from nacos_core.features.accounts.commands import AddToken, RemoveToken
from nacos_core.features.accounts.rules import AccountRefused, check_new_token
from nacos_core.features.accounts.state import Accounts, AccountsRecord, Permission
from nacos_core.node.features import make_state_machine
from nacos_core.replication import commands

READ_DEV = Permission("dev", "dev:*:*", "r")
DAY_MS = 86_400_000


def token(name: str, role: str = "dev", created_ms: int = 0, expires_ms: int = 100) -> AccessToken:
    return AccessToken(name, role, digest_of(f"secret of {name} {created_ms}"), created_ms, expires_ms)


@pytest.fixture
def hub() -> _core.Hub:
    return _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=True)


@pytest.fixture
def accounts(hub: _core.Hub) -> Accounts:
    return Accounts(hub)


def may(hub: _core.Hub, name: str) -> bool:
    return hub.access.denial_reason(f"token {name}", "r", "config", "dev", "g", "a") is None


def test_token_has_permissions_of_its_role(hub: _core.Hub, accounts: Accounts) -> None:
    accounts.add_token(token("ci"))
    accounts.add_token(token("metrics", role=""))
    accounts.permit(READ_DEV)
    assert (may(hub, "ci"), may(hub, "metrics"), may(hub, "unknown")) == (True, False, False)
    accounts.forbid(READ_DEV)
    assert not may(hub, "ci")
    accounts.permit(READ_DEV)
    assert accounts.remove_token("ci")
    assert not accounts.remove_token("ci")
    assert not may(hub, "ci")


def test_token_can_have_built_in_roles(hub: _core.Hub, accounts: Accounts) -> None:
    for name, role, reads, is_administrator, is_read_only in (
        ("admin", "ROLE_ADMIN", True, True, False),
        ("support", "ROLE_READ_ALL", True, False, True),
        ("metrics", "", False, False, True),
        ("ci", "dev", False, False, False),
    ):
        accounts.add_token(token(name, role))
        user = f"token {name}"
        assert may(hub, name) == reads
        assert (accounts.is_administrator(user), accounts.is_read_only(user)) == (is_administrator, is_read_only)
        assert not accounts.is_administrator(name)


def test_role_exists_while_a_token_has_it(accounts: Accounts) -> None:
    accounts.add_token(token("ci"))
    accounts.permit(READ_DEV)
    accounts.forbid(READ_DEV)
    accounts.permit(READ_DEV)
    accounts.forbid(READ_DEV)
    accounts.remove_token("ci")
    with pytest.raises(CommandRefused, match="role dev not found"):
        accounts.permit(READ_DEV)


def test_deleted_role_revokes_its_tokens(hub: _core.Hub, accounts: Accounts) -> None:
    accounts.add_token(token("ci"))
    accounts.add_token(token("other", role="ops"))
    accounts.unbind("dev", "")
    assert [each.name for each in accounts.tokens] == ["other"]
    accounts.create_user("ann", "hash")
    accounts.bind("dev", "ann")
    accounts.permit(READ_DEV)
    assert not may(hub, "ci"), "a new role with the same name does not revive a token"


def test_only_an_expired_token_can_be_replaced(accounts: Accounts) -> None:
    accounts.add_token(token("ci"))
    with pytest.raises(CommandRefused, match="token 'ci' exists; remove it first"):
        accounts.add_token(token("ci", "ops", created_ms=99, expires_ms=200))
    accounts.add_token(token("ci", "ops", created_ms=100, expires_ms=200))
    assert accounts.tokens.find("secret of ci 0") is None
    found = accounts.tokens.find("secret of ci 100")
    assert found is not None
    assert (found.role, found.is_expired(199), found.is_expired(200)) == ("ops", False, True)
    with pytest.raises(CommandRefused, match="role dev not found"):
        accounts.permit(READ_DEV)


def test_number_of_tokens_is_limited(accounts: Accounts) -> None:
    for number in range(ACCESS_TOKENS_COUNT_MAX):
        accounts.add_token(token(f"t{number}"))
    with pytest.raises(CommandRefused, match="too many tokens: 1000, at most 1000 are allowed; remove some first"):
        accounts.add_token(token("one-more", role="new"))
    assert accounts.record().bindings == []
    accounts.remove_token("t0")
    accounts.add_token(token("one-more"))


@pytest.mark.parametrize(
    ("name", "role", "days", "reason"),
    [
        ("", "", 1, "name ''"),
        ("a b", "", 1, "name 'a b'"),
        ("a" * 65, "", 1, "1 to 64 characters"),
        ("ci", "a b", 1, "role 'a b'"),
        ("ci", "", 0, "the end of the token is 0.0 days from now"),
        ("ci", "", 3661, "it must be within 3660 days"),
    ],
)
def test_invalid_token_is_refused_before_the_log(name: str, role: str, days: int, reason: str) -> None:
    with pytest.raises(AccountRefused, match=re.escape(reason)):
        check_new_token(name, role, DAY_MS + days * DAY_MS, DAY_MS)


def test_snapshot_restores_tokens(hub: _core.Hub) -> None:
    secret = create_secret(bytes)
    machine = make_state_machine(hub, lambda: 0)
    applied = [AddToken("ci", "dev", digest_of(secret), 100), AddToken("gone", "", b"2", 100), RemoveToken("gone")]
    encoded = [(index, 7, msgspec.Raw(commands.encode(each))) for index, each in enumerate(applied)]
    assert machine.apply(encoded) == [None, None, True]
    machine[Accounts].permit(READ_DEV)
    snapshot = machine.freeze().encode()
    assert secret.encode() not in snapshot
    other_hub = _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=True)
    other = make_state_machine(other_hub, lambda: 0)
    other[Accounts].add_token(token("old"))
    other.restore(snapshot)
    assert list(other[Accounts].tokens) == [AccessToken("ci", "dev", digest_of(secret), 7, 100)]
    assert (may(other_hub, "ci"), may(other_hub, "old")) == (True, False)


def test_snapshot_of_the_first_release_has_no_tokens() -> None:
    released = msgspec.msgpack.encode([{"ann": "hash"}, [["dev", "ann"]], [["dev", "dev:*:*", "r"]]])
    assert msgspec.msgpack.decode(released, type=AccountsRecord).tokens == []
