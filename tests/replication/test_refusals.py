"""Only a deliberate refusal is a refusal. Any other error is a failure, and no outcome of a part gets lost."""

import msgspec
import pytest

from nacos_core.errors import InvalidParameter, OutcomeUnknown
from nacos_core.features.ai.state import Resources
from nacos_core.features.changes.review.commands.authoring import SaveRequest
from nacos_core.features.changes.review.commands.decisions import ApproveRequest
from nacos_core.features.changes.review.commands.protections import Override, Permit
from nacos_core.features.changes.review.state import Reviews
from nacos_core.features.changes.rollouts.commands import PauseRollout, StartRollout
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.config import commands as config
from nacos_core.features.config.change_sets import ApplyChanges, ConfigChange, revision_of
from nacos_core.features.config.gray_commands import PromoteGray
from nacos_core.features.config.quota_commands import SetQuotaDefaults
from nacos_core.features.config.transactions import Transaction
from nacos_core.features.locks import state as locks
from nacos_core.features.locks.commands import AcquireLock
from nacos_core.features.naming import commands as naming
from nacos_core.replication.commands import Command, Refusal, encode, read_outcome
from support.sample_commands import CREATION, INSTANCE, SERVICE, Log, change_prompt, publish, release, request, transact

KEY = publish("a").key
BAD_RELEASE = msgspec.structs.replace(release("b"), rule="many")
BAD_INSTANCE = naming.RegisterPersistent(*SERVICE, b'{"ip":"a b","port":80}')
FAILED = "the change failed unexpectedly on this server ({}), see its log"


@pytest.fixture
def log() -> Log:
    return Log()


@pytest.mark.parametrize("is_wrapped", [False, True])
@pytest.mark.parametrize(
    ("command", "kind", "text"),
    [
        (msgspec.structs.replace(publish("a"), create_only=True), "exists", ""),
        (msgspec.structs.replace(publish("a"), cas_md5="old"), "cas", ""),
        (publish("b", b"x" * 1001), "quota.size", "1001"),
        (PromoteGray(*KEY, "none"), "absent", "none"),
        (config.RollbackConfig(*KEY, 99), "refused", "99"),
        (BAD_RELEASE, "refused", "percent"),
        (StartRollout(BAD_RELEASE, [100], 1, 0), "refused", "percent"),
        (PauseRollout(KEY, 0, "ann"), "absent", "a has no active rollout"),
        (Transaction(*KEY, "old", [], []), "cas", ""),
        (ApplyChanges([]), "refused", "this apply has no changes"),
        (ApplyChanges([ConfigChange(publish("a"), "old")]), "cas", "dev/G/a"),
        (CREATION, "refused", "already exists"),
        (naming.ChangeMetadata(*SERVICE, b"{"), "refused", "JSON"),
        (BAD_INSTANCE, "refused", "'ip'"),
        (naming.DeregisterPersistent(*SERVICE, b"["), "refused", "JSON"),
        (naming.SetSwitch("clientBeatInterval", "many"), "refused", "switch clientBeatInterval"),
        (AcquireLock("a", 1000), "refused", "0 locks are held"),
    ],
)
def test_deliberate_refusal_keeps_its_stored_form(
    log: Log, command: Command, kind: str, text: str, is_wrapped: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(locks, "LOCKS_COUNT_MAX", 0)
    for each in (publish("a"), CREATION, SetQuotaDefaults(True, 100, 100, 1000)):
        log.apply(each)
    before = log.state.freeze().digests()
    outcome = log.apply(Permit("ann", command) if is_wrapped else command)
    assert (type(outcome), len(outcome), outcome[0]) == (list, 2, kind)
    assert text in outcome[1]
    changed = {name for name, digest in log.state.freeze().digests().items() if digest != before[name]}
    assert changed <= {"service_metadata"}, "only the revision of the metadata may count a refused change"
    assert log.state.failures_count == 0


@pytest.mark.parametrize("error", [ValueError("bug"), InvalidParameter("bug"), KeyError("bug")])
@pytest.mark.parametrize(
    "command", [publish("a"), Permit("ann", publish("a")), ApplyChanges([ConfigChange(publish("a"), "")])]
)
def test_error_of_a_bug_starts_a_comparison(
    log: Log, command: Command, error: Exception, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(*args: object) -> None:
        raise error

    comparisons = []
    log.state.when_failed(lambda: comparisons.append(log.index))
    monkeypatch.setattr(config.PublishConfig, "_edit", fail)
    assert log.apply(command) == ["failed", FAILED.format(type(error).__name__)]
    assert comparisons == [1]


@pytest.mark.parametrize(
    "command",
    [
        Permit("ann", ["config.unheard", 1]),
        Override("nacos", ["config.publish", 1], "urgent"),
        Permit("ann", Permit("bob", "junk")),
        SaveRequest(0, "ann", "why", None, False, [encode(["config.unheard", 1])]),
        SaveRequest(0, "ann", "why", None, False, [b"\xc1"]),
    ],
)
def test_unknown_inner_command_is_a_failure(log: Log, command: Command) -> None:
    assert isinstance(read_outcome(log.apply(command)), OutcomeUnknown)
    assert list(log.state.failed_indexes) == [1]


def test_refused_instance_of_a_transaction_is_reported(log: Log) -> None:
    """All else is applied, as members of 0.2.0 do it. They refuse the same part, so there is nothing to compare."""
    registration = naming.RegisterPersistent(*SERVICE, INSTANCE)
    id = log.apply(request(change_prompt("p", transact(publish("a"), BAD_INSTANCE, registration))))
    outcome = read_outcome(log.apply(ApproveRequest(id, "bob", 1, "")))
    assert isinstance(outcome, OutcomeUnknown)
    assert "the change was made without its part instance.register dev:G:naming/shop: " in str(outcome)
    assert (log.state[Reviews].get(id).stage, log.state[Resources].names("dev", "prompt")) == ("applied", ["p"])
    assert b"10.0.0.1" in log.state.hub.naming.all_instances(*SERVICE)
    assert log.state.failures_count == 0


def test_transaction_accepts_a_service_that_exists(log: Log) -> None:
    assert [log.apply(transact(CREATION)) for _ in range(2)] == [None, None]


def test_failed_part_does_not_stop_a_transaction(log: Log, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(naming.ChangeMetadata, "apply", lambda *args: int("bug"))
    kind, text = log.apply(transact(CREATION, naming.RegisterPersistent(*SERVICE, INSTANCE)))
    assert (kind, text.endswith(FAILED.format("ValueError")), log.state.failures_count) == ("failed", True, 1)
    assert b"10.0.0.1" in log.state.hub.naming.all_instances(*SERVICE)


@pytest.mark.parametrize("is_apply", [False, True])
def test_edit_that_is_refused_after_its_check_is_a_failure(
    log: Log, is_apply: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    edit, parts = config.PublishConfig._edit, (publish("a"), publish("b"))
    monkeypatch.setattr(
        config.PublishConfig, "_edit", lambda self, *args: Refusal("cas") if self.key == KEY else edit(self, *args)
    )
    outcome = log.apply(ApplyChanges([ConfigChange(each, "") for each in parts]) if is_apply else transact(*parts))
    assert outcome == ["failed", "the change was made without its part config.publish dev:G:config/a: cas"]
    assert (log.state.hub.configs.count("dev"), log.state[ChangeStore].last_number("apply")) == (1, int(is_apply))
    assert list(log.state.failed_indexes) == [1]


def test_apply_above_a_lowered_quota_is_not_called_done(log: Log) -> None:
    """Its check takes the place of a removed configuration for free. Members of 0.2.0 apply the same half."""
    for each in (publish("a"), publish("b"), SetQuotaDefaults(True, 100, 1, 100)):
        log.apply(each)
    removal = ConfigChange(config.RemoveConfig(*KEY), revision_of(log.state.hub.configs.get(*KEY)))
    outcome = read_outcome(log.apply(ApplyChanges([removal, ConfigChange(publish("c"), "")])))
    assert isinstance(outcome, OutcomeUnknown)
    assert str(outcome).endswith("without its part config.publish dev:G:config/c: a quota would be exceeded")
