"""The rules of the cluster version, the digests of the state, and the verdict on members that differ."""

import msgspec
import pytest

from nacos_core import _core
from nacos_core.errors import ApplyFailed
from nacos_core.features.accounts import commands as accounts
from nacos_core.features.cluster.replicas.verdicts import ComparisonResult, Report, judge
from nacos_core.features.config import commands as config
from nacos_core.features.config.gray_commands import PublishGray
from nacos_core.features.config.quota_commands import SetConfigQuota
from nacos_core.features.locks.commands import AcquireLock, ExpireLocks
from nacos_core.features.namespaces.commands import CreateNamespace
from nacos_core.features.naming import commands as naming
from nacos_core.features.naming.nearest import SetNearest
from nacos_core.node.features import make_state_machine
from nacos_core.replication import versions
from nacos_core.replication.commands import Command, encode
from nacos_core.replication.state_machine import StateMachine
from nacos_core.replication.versions import (
    VERSION,
    MembersTooOld,
    VersionState,
    check_members,
    encode_mark,
    encode_record,
)

KEY = ("public", "G", "a")
CHANGES: list[tuple[str, Command]] = [
    ("configurations", config.PublishConfig(*KEY, b"1" * 1000, "text")),
    ("configurations", config.PublishConfig(*KEY, b"1" * 999 + b"2", "text")),
    ("configurations", config.DescribeConfig(*KEY, "what for", None)),
    ("configurations", PublishGray(*KEY, "beta", 1, "beta", "10.0.0.1", b"3", "text")),
    ("configurations", config.PublishConfig("public", "G", "gone", b"1", "text")),
    ("configurations", config.RemoveConfig("public", "G", "gone")),
    ("configurations", config.TrimHistory(2000, 1, 0, 100)),
    ("persistent_instances", naming.RegisterPersistent(*KEY, b'{"ip":"10.0.0.2","port":1,"ephemeral":false}')),
    ("persistent_instances", naming.RegisterPersistent(*KEY, b'{"ip":"10.0.0.1","port":1,"ephemeral":false}')),
    ("service_metadata", naming.ChangeMetadata("public", "G", "b", b'{"change":"service.delete"}')),
    ("switches", naming.SetSwitch("clientBeatInterval", "7000")),
    ("nearest_minimums", SetNearest(KEY, 2)),
    ("namespaces", CreateNamespace("dev", "Development")),
    ("locks", AcquireLock("nightly", 1000)),
    ("quotas", SetConfigQuota("dev", "", 5, None)),
    ("administrator", accounts.SetAdministrator("nacos", "hash", b"key")),
    *(("accounts", accounts.CreateUser(user, "hash")) for user in ("ann", "bob")),
    ("accounts", accounts.PermitRole("early", "dev:*:*", "r", creates_role=True)),
    *(("accounts", accounts.BindRole(role, user)) for role in ("late", "early") for user in ("bob", "ann")),
    ("accounts", accounts.AddToken("ci", "late", b"digest", 9000)),
]


def a_machine(key: int = 0) -> StateMachine:
    hub = _core.Hub(digest_key=bytes([key]) * 16, abilities={}, require_tokens=False)
    return make_state_machine(hub, lambda: 1000 + key)


def apply(machine: StateMachine, entry: bytes) -> object:
    return machine.apply([(1, 1000, entry)])[0]


# --- versions


def test_refusal_names_older_and_unknown_members() -> None:
    with pytest.raises(MembersTooOld, match=r"needs version 0\.8\.0 .* upgrade and start b:1, c:1,"):
        check_members({"a:1": 8, "b:1": 7, "c:1": None}, 8)


def test_versions_outlast_a_snapshot() -> None:
    machine, other = a_machine(), a_machine()
    apply(machine, encode_record({"a": 8, "b": 7}))
    assert apply(machine, b"\x93\xabcluster.use\x02" + encode(CreateNamespace("dev", "dev"))) is True, "from 0.2.0"
    other.restore(machine.freeze().encode())
    assert (other[VersionState].used, other[VersionState].recorded) == (2, {"a": 8, "b": 7})


def test_program_stops_at_a_command_or_snapshot_of_a_newer_version(monkeypatch: pytest.MonkeyPatch) -> None:
    entry, newer = encode_mark(VERSION + 1, encode(ExpireLocks(1))), a_machine()
    with monkeypatch.context() as patch:
        patch.setattr(versions, "VERSION", VERSION + 1)
        apply(newer, entry)
    with pytest.raises(ApplyFailed, match="upgrade it"):
        apply(a_machine(), entry)
    with pytest.raises(ValueError, match="upgrade it"):
        a_machine().restore(newer.freeze().encode())


# --- digests


def test_each_change_alters_the_digest_of_its_part_only() -> None:
    machine = a_machine()
    for part, command in CHANGES:
        before = machine.freeze().digests()
        apply(machine, encode(command))
        after = machine.freeze().digests()
        assert [name for name in after if after[name] != before.get(name)] == [part], command


def test_one_byte_of_a_long_content_alters_the_digest() -> None:
    one, other = a_machine(), a_machine()
    apply(one, encode(CHANGES[0][1]))
    apply(other, encode(CHANGES[1][1]))
    assert one.freeze().digests() != other.freeze().digests()


def test_digests_ignore_snapshots_keys_versions_and_local_state() -> None:
    plain, restarted = a_machine(1), a_machine(2)
    apply(plain, encode_record({"a": 2}))
    plain.hub.configs.withhold([KEY], 5)
    for _, command in CHANGES:
        apply(plain, encode(command))
        apply(restarted, encode(command))
        snapshot, restarted = restarted.freeze().encode(), a_machine(2)
        restarted.restore(snapshot)
        assert plain.freeze().digests() == restarted.freeze().digests(), command


# --- verdicts


@pytest.mark.parametrize(
    ("members", "right", "wrong"),
    [
        ("x x x", "abc", ""),
        ("x x -", "ab", ""),
        ("x - -", "", ""),
        ("x x y", "ab", "c"),
        ("y x x", "bc", "a"),
        ("x x y z w", "ab", "cde"),
        ("x x x y -", "abc", "d"),
        ("x7 x7 x7", "abc", ""),
        ("x7 x y", "ab", "c"),
        ("x y7", "a", "b"),
        ("x7 y", "b", "a"),
        ("x! y", "b", "a"),
        ("x7 x7 y", "c", "ab"),
        ("x7 y8 z", "c", "ab"),
        ("x78 y7", "b", "a"),
        ("x7 y7 y7", "bc", "a"),
        ("x7 y7 z7", "a", "bc"),
    ],
)
def test_verdict_follows_evidence(members: str, right: str, wrong: str) -> None:
    """Members are a (the leader), b, c ... A letter is a digest, a digit a failed entry, ! a drift, - no report."""
    verdict = judge(reports_of(members), len(members.split()), "abcde", "a")
    assert ("".join(verdict.right), "".join(verdict.wrong), verdict.disputed) == (right, wrong, ())


@pytest.mark.parametrize("members", ["x y", "x y z", "x y -", "x x y y", "x x y - -", "x7 y8", "x7 y7 -", "x! y!"])
def test_nobody_is_overwritten_without_evidence(members: str) -> None:
    reports = reports_of(members)
    verdict = judge(reports, len(members.split()), "abcde", "a")
    assert (verdict.right, verdict.wrong, verdict.disputed, verdict.parts) == ((), (), tuple(reports), ("locks",))


def test_failure_that_another_member_cannot_know_is_no_evidence() -> None:
    reports = reports_of("x7 y")
    reports["b"] = msgspec.structs.replace(reports["b"], since_index=7)
    assert judge(reports, 2, "ab", "a").disputed == ("a", "b")


def test_only_voter_is_not_overruled_by_learners() -> None:
    assert judge(reports_of("x y y"), 3, "a", "a").wrong == ()


def reports_of(members: str) -> dict[str, Report]:
    return {
        node_id: Report(
            "1", {"locks": text[0].encode(), "quotas": b""}, tuple(map(int, text[1:].strip("!"))), 0, "!" in text
        )
        for node_id, text in zip("abcde", members.split(), strict=False)
        if text != "-"
    }


def test_comparison_without_any_report_has_no_result() -> None:
    assert judge({}, 3, ("a", "b", "c"), "a") == ComparisonResult()
