"""Old passwords and keys in snapshots, and the bound of the remembered logins."""

import msgspec
import pytest

from nacos_core import _core
from nacos_core.errors import CommandRefused
from nacos_core.features.accounts import login_uses
from nacos_core.features.accounts.overlaps import Login, Verdict, name_key
from nacos_core.features.accounts.passwords import Heritage, add_heritage, fingerprint
from nacos_core.features.accounts.state import Accounts, Administrator, SavedAccounts


def make_accounts():
    accounts = Accounts(_core.Hub(digest_key=bytes(16), abilities={}, require_tokens=True))
    accounts.set_administrator(Administrator("nacos", "old", b"first"))
    return accounts


def test_member_that_catches_up_by_a_snapshot_has_the_overlaps():
    leader, follower = make_accounts(), make_accounts()
    leader.replace_password("nacos", "new", fingerprint("old"), 100)
    leader.rotate_key(b"second", 10)
    leader.retire_key(10)
    leader.rotate_key(b"third", 50)
    follower.restore(msgspec.msgpack.decode(msgspec.msgpack.encode(leader.save()), type=SavedAccounts))
    assert follower.save() == leader.save()
    assert follower.list_seals("nacos") == {fingerprint("new"): "new", fingerprint("old"): ""}
    for key, now_ms, verdict in [
        (b"first", 20, Verdict(None, True, False)),
        (b"second", 20, Verdict(None, True, True)),
        (b"other", 20, Verdict("key")),
        (b"third", 100, Verdict("password")),
    ]:
        assert follower.judge(Login("nacos", name_key(key), fingerprint("old")), now_ms) == verdict


def test_late_commands_lose_against_a_rotation():
    accounts = make_accounts()
    accounts.replace_password("nacos", "new", fingerprint("old"), 100)
    accounts.replace_password("nacos", "new", fingerprint("new"), 200)
    assert not accounts.retire_password("nacos", due_ms=100)
    with pytest.raises(CommandRefused, match="another request"):
        accounts.replace_password("nacos", "other", fingerprint("old"))
    accounts.rotate_key(b"second", 10)
    with pytest.raises(CommandRefused, match="old signing key"):
        accounts.renew_hash("nacos", add_heritage("$argon2id$new", Heritage(fingerprint("new"), "seal")))


def test_evicted_client_leaves_a_doubt(monkeypatch):
    monkeypatch.setattr(login_uses, "CLIENTS_COUNT_MAX", 2)
    uses = login_uses.LoginUses(lambda _: False)
    for number, name in enumerate("abac"):
        uses.note(name, "10.0.0.1", Login("ann"), login_uses.Use(active_until_ms=100 + number))
    assert ([name for name, *_ in uses], uses.lost_until_ms) == (["a", "c"], 101)
