"""Replicated state of the rollouts. It has everything that a new leader needs to judge a step."""

from collections.abc import Callable, Container, Iterator
from copy import copy
from typing import TYPE_CHECKING, Any, Final

import msgspec

from nacos_core.common.names import Key
from nacos_core.domain.rollouts.plan import RELEASE
from nacos_core.features.changes.rollouts.cohorts import Cohort
from nacos_core.features.changes.rollouts.evidence import Evidence, summarize
from nacos_core.features.changes.rollouts.reasons import join_reasons, say, verbatim
from nacos_core.features.changes.rollouts.staging import Staged
from nacos_core.features.changes.rollouts.survey import Address, Share
from nacos_core.features.changes.store.reasons import Reason, StoredReason, to_stored
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.config.gray_commands import PublishGray, PublishGrayTemplate
from nacos_core.features.config.releases import find_release
from nacos_core.features.values.changes import ValueChange
from nacos_core.old_data.rules import rules_of
from nacos_core.old_data.stored_reasons import read_reason
from nacos_core.replication.commands import encode, md5
from nacos_core.replication.era_ids import skip_to_era
from nacos_core.replication.versions import VersionState
from nacos_core.results.changes import State
from nacos_core.results.rollouts import Ending, Phase

if TYPE_CHECKING:
    from nacos_core._core import ConfigView, GrayView
    from nacos_core.replication.state_machine import StateMachine

_RESUME_COMMAND: Final = verbatim(" `nacos-core cluster resume`")
_HELD: Final = say("held") + _RESUME_COMMAND
"""The reason that marks a held rollout. Snapshots store it, so it must not change."""
ROLLOUTS_COUNT_MAX: Final = 32
"""Rollouts at the same time. All nodes must use the same limit, because it affects the log."""
ROLLOUTS_ENDED_COUNT: Final = 200
"""Ended rollouts that are kept."""


class Tally(msgspec.Struct, frozen=True, array_like=True):
    """The watched addresses of one group. Each has at most one trouble: the first that applies."""

    count: int = 0
    gone: int = 0
    """Listeners are missing."""
    interrupted: int = 0
    """Listeners have lost their connection and returned."""
    unhealthy: int = 0
    """Instances are or were unhealthy or missing."""
    behind: int = 0
    """Listeners lack their version."""

    @property
    def failed(self) -> int:
        """Number of addresses with a trouble."""
        return self.gone + self.interrupted + self.unhealthy + self.behind


class Baseline(msgspec.Struct, frozen=True, array_like=True):
    """The clients at the start of a round: the leader records them before they get anything."""

    members: dict[str, int] = {}
    """Incarnations by member id."""
    addresses: list[Address] = []
    listeners_count: int = 0
    vacated: tuple[str, ...] = ()
    """Members that are down, and whose watched clients have all moved to the others."""


class _ReleasedRollout(msgspec.Struct, frozen=True, array_like=True):
    """The fields that 0.4.0 knows. Its members compare their encoded form, so a snapshot has the others apart."""

    id: int
    release: PublishGray | PublishGrayTemplate
    """The gray release without its content, which is in the store. For a set of changes: the first one."""
    steps: list[int]
    """Rising percentages; the last one is 100."""
    pause_seconds: int
    tolerance_percent: int
    started_ms: int
    md5: str
    """Of the new content."""
    formal_digest: str
    release_digest: str
    """With these two digests the rollout notices changes by others."""
    phase: Phase = "running"
    reason: StoredReason = ""
    revision: int = 0
    """Number of changes. A decision of the leader is refused if the rollout has changed since its survey."""
    step: int = 0
    """Number of the current step, from 1; 0 before the first."""
    threshold: int = 0
    """Addresses with a lower position get the new version."""
    round: int = 0
    round_ms: int = 0
    """Start of the round."""
    repeats_count: int = 0
    """Rounds of this step without a clear result."""
    baseline: Baseline = Baseline()
    sick: tuple[str, ...] = ()
    """Addresses whose instances have failed in this round, even if they have recovered."""
    unsteady: tuple[str, ...] = ()
    """Members that were down in this round. Their clients had a reason to reconnect."""
    selected: Tally = Tally()
    others: Tally = Tally()
    usual: Tally = Tally()
    """The others in the latest step that had any: the last step is compared with them."""
    is_cleared: bool = False
    """A person has allowed the next step without evidence."""
    ended_ms: int = 0


class Rollout(_ReleasedRollout, frozen=True):
    """A rollout. A round is one observation of a step; a step without a clear result gets another round."""

    exceptions: tuple[int, ...] = ()
    """See ``Share``."""
    cohorts: tuple[Cohort, ...] = ()
    """Those of the baseline."""
    tried_values: tuple[ValueChange, ...] = ()
    """After an end without effect: its values, for its difference. Secrets have no text."""

    @property
    def share(self) -> Share:
        """The positions that get the new version."""
        return Share(self.threshold, self.exceptions)

    @property
    def key(self) -> Key:
        """Namespace, group and data id."""
        return self.release.key

    @property
    def name(self) -> str:
        """An id of its change."""
        return f"rollout-{self.id}"

    @property
    def percent(self) -> int:
        """The share of its present step; 0 before the first."""
        return self.steps[self.step - 1] if self.step else 0

    @property
    def state(self) -> State:
        """The state of its change."""
        return "done" if self.phase == "finished" else self.phase

    @property
    def canaries(self) -> list[Address]:
        """The addresses of the baseline that get the new version."""
        return [each for each in self.baseline.addresses if self.share.selects(each.position)]

    def explain_halt(self) -> Reason:
        """Return the reason to show while it is active in a restored copy that is paused."""
        return join_reasons(read_reason(self.reason), say("restored") + _RESUME_COMMAND)


class SavedRollouts(msgspec.Struct):
    """The pieces of a snapshot."""

    rollouts: list[_ReleasedRollout] = []
    ended_rollouts: list[_ReleasedRollout] = []
    rollout_evidence: list[tuple[int, Evidence]] = []
    staged_changes: list[tuple[int, Staged]] = []
    rollout_additions: list[tuple[int, tuple[int, ...], tuple[Cohort, ...], tuple[ValueChange, ...]]] = []


class Rollouts:
    """The active rollouts by their configurations, and the latest ended ones."""

    saved_type = SavedRollouts

    def __init__(self) -> None:
        self.active: dict[Key, Rollout] = {}
        self._ended: list[Rollout] = []
        self.evidence: dict[int, Evidence] = {}
        """By id. A rollout has none while the cluster version is too low."""
        self.staged: dict[int, Staged] = {}
        """By id, for the active rollouts of sets."""
        self._first_keys: dict[Key, Key] = {}
        """The key of the rollout for each configuration of these sets."""
        self.last_id = 0
        self.on_change: Callable[[], None] = lambda: None

    def __iter__(self) -> Iterator[Rollout]:
        """Iterate over the active rollouts and then the ended ones, the newest first."""
        return iter([*reversed(self.active.values()), *reversed(self._ended)])

    def copy_without(self, ids: Container[int]) -> Rollouts:
        """Return a copy that lacks some active rollouts. It must only be read."""
        other = copy(self)
        other.active = {key: each for key, each in self.active.items() if each.id not in ids}
        other.staged = {id: each for id, each in self.staged.items() if id not in ids}
        return other

    def find_next_id(self, state: StateMachine) -> int:
        """Return the id of a new rollout."""
        if not rules_of(state).ids_jump_with_eras:
            return self.last_id + 1
        return max(self.last_id, state[ChangeStore].last_number("rollout")) + 1

    def list_held(self) -> list[Rollout]:
        """Return the rollouts that a forced promotion has paused."""
        return [each for each in self.active.values() if each.reason in (_HELD, str(_HELD))]

    def find_active(self, key: Key) -> Rollout | None:
        """Return the rollout that has a release of a configuration."""
        return self.active.get(self._first_keys.get(key, key))

    def find_keys(self, rollout: Rollout) -> list[Key]:
        """Return the configurations of which an active rollout has a release."""
        return self.staged[rollout.id].keys if rollout.id in self.staged else [rollout.key]

    def stage(self, id: int, staged: Staged) -> None:
        """Store the set of a new rollout."""
        self.staged[id], keys = staged, staged.keys
        self._first_keys.update(dict.fromkeys(keys, keys[0]))

    def put(self, rollout: Rollout) -> None:
        """Store a new or changed rollout."""
        self.last_id = max(self.last_id, rollout.id)
        if rollout.ended_ms:
            del self.active[rollout.key]
            if rollout.id in self.staged:
                for key in self.staged.pop(rollout.id).keys:
                    del self._first_keys[key]
            self._ended.append(rollout)
            if len(self._ended) > ROLLOUTS_ENDED_COUNT:
                self.evidence.pop(self._ended.pop(0).id, None)
            if (old := self.evidence.get(rollout.id)) is not None:
                checks = old.checks.without_secrets()
                self.evidence[rollout.id] = msgspec.structs.replace(old, checks=checks, good_before=())
        else:
            self.active[rollout.key] = rollout
        self.on_change()

    def find_evidence(self, rollout: Rollout) -> Evidence:
        """Return the stored evidence of a rollout, or an empty one."""
        return self.evidence.get(rollout.id, Evidence())

    def count_watched_seconds(self, rollout: Rollout, now_ms: int) -> int:
        """Return for how long clients with the new version have been watched."""
        round_ms = max(0, (rollout.ended_ms or now_ms) - rollout.round_ms) if rollout.step else 0
        return (self.find_evidence(rollout).passed_ms + round_ms) // 1000

    def summarize(self, rollout: Rollout, now_ms: int) -> str:
        """Return in words what the state of a rollout rests on."""
        seconds = self.count_watched_seconds(rollout, now_ms)
        return summarize(self.find_evidence(rollout), rollout.selected.count, seconds)

    def shift_time(self, by_ms: int, now_ms: int) -> None:
        """See ``log_time.Timed``. Pauses keep their remaining time."""
        for key, each in self.active.items():
            round_ms = each.round_ms and each.round_ms + by_ms
            self.active[key] = msgspec.structs.replace(each, started_ms=each.started_ms + by_ms, round_ms=round_ms)

    def begin_era(self, state: StateMachine, era: int) -> None:
        """See ``EraObserver``. Running rollouts are paused; the others wait for a person already."""
        reason = to_stored(_HELD, state[VersionState].used)
        for each in list(self.active.values()):
            if each.phase == "running":
                paused = msgspec.structs.replace(each, phase="paused", reason=reason, is_cleared=False)
                state[ChangeStore].restate(each.name, "paused")
                self.put(paused)
        for key, each in self.active.items():  # this refuses late decisions of the former primary
            self.active[key] = msgspec.structs.replace(each, revision=skip_to_era(each.revision, era))

    def save(self) -> SavedRollouts:
        """See ``snapshot.Stored``."""
        additions = ((each.id, each.exceptions, each.cohorts, each.tried_values) for each in self)
        return SavedRollouts(
            list(map(_to_released, self.active.values())),
            list(map(_to_released, self._ended)),
            list(self.evidence.items()),
            list(self.staged.items()),
            [each for each in additions if any(each[1:])],
        )

    def restore(self, saved: SavedRollouts) -> None:
        """See ``snapshot.Stored``."""
        additions = {each[0]: each[1:] for each in saved.rollout_additions}

        def complete(each: _ReleasedRollout) -> Rollout:
            fields: tuple[Any, ...] = (*msgspec.structs.astuple(each), *additions.get(each.id, ()))
            return Rollout(*fields)

        self.active = {each.key: each for each in map(complete, saved.rollouts)}
        self._ended = list(map(complete, saved.ended_rollouts))
        self.evidence = dict(saved.rollout_evidence)
        self.staged, self._first_keys = {}, {}
        for each in saved.staged_changes:
            self.stage(*each)
        self.last_id = max((each.id for each in self), default=0)
        self.on_change()


def _to_released(rollout: Rollout) -> _ReleasedRollout:
    return _ReleasedRollout(*(getattr(rollout, name) for name in _ReleasedRollout.__struct_fields__))


def digest_formal(config: ConfigView | None) -> str:
    """Return a digest of everything that a promotion replaces or was validated against."""
    return "" if config is None else md5(encode((config.md5, config.type, config.encrypted_data_key, config.schema)))


def digest_release(release: GrayView | None) -> str:
    """Return a digest of a gray release and its rule."""
    if release is None:
        return ""
    return md5(encode((digest_formal(release.config), release.kind, release.rule, release.priority)))


def find_interference(state: StateMachine, rollout: Rollout) -> tuple[Ending, Reason] | None:
    """Return how and why a rollout ends if somebody else has changed its configuration or its release."""
    if (staged := state[Rollouts].staged.get(rollout.id)) is not None:
        return ("aborted", why) if (why := staged.find_interference(state)) else None
    formal, release = state.hub.configs.get(*rollout.key), find_release(state.hub.configs, rollout.key, RELEASE)
    if digest_formal(formal) != rollout.formal_digest:
        if formal is None:
            return "aborted", say("removed")
        if formal.md5 == rollout.md5:
            return "finished", say("published")
        return "aborted", say("replaced")
    if release is None:
        return "aborted", say("release-stopped")
    if digest_release(release) != rollout.release_digest:
        return "aborted", join_reasons(say("release-replaced"), say("release-unwatched"))
    return None
