"""Commands of the log for rollouts. People start, pause, continue and abort them; the leader proposes the others."""

from typing import TYPE_CHECKING, Final

from msgspec.structs import replace

from nacos_core.common.diagnostics import refusal
from nacos_core.common.names import Key
from nacos_core.domain.releases import STEPS_KEEP_THEIR_CANARIES
from nacos_core.domain.rollouts.checks import NAMES, Checks
from nacos_core.domain.rollouts.plan import RELEASE
from nacos_core.domain.values.rules import VALUE_BYTES_MAX
from nacos_core.errors import CommandRefused
from nacos_core.features.changes.rollouts import staging
from nacos_core.features.changes.rollouts.cohorts import Cohort
from nacos_core.features.changes.rollouts.evidence import Evidence
from nacos_core.features.changes.rollouts.reasons import say, verbatim, with_cause
from nacos_core.features.changes.rollouts.staging import AnyApply, Release
from nacos_core.features.changes.rollouts.state import (
    ROLLOUTS_COUNT_MAX,
    Baseline,
    Rollout,
    Rollouts,
    Tally,
    digest_formal,
    digest_release,
    find_interference,
)
from nacos_core.features.changes.rollouts.survey import Share
from nacos_core.features.changes.store.reasons import StoredReason, to_stored
from nacos_core.features.changes.store.records import ConfigItem
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.config.edits import CONFIGURATION
from nacos_core.features.config.gray_commands import PromoteGray, RemoveGray, WithGray
from nacos_core.features.config.releases import find_release, is_step
from nacos_core.features.values.changes import ValueChange
from nacos_core.features.webhooks.events import Event, EventType
from nacos_core.features.webhooks.state import Webhooks
from nacos_core.old_data.rules import rules_of
from nacos_core.replication import footprint
from nacos_core.replication.commands import (
    Command,
    Growth,
    NotApplied,
    Parts,
    RawOutcome,
    Refusal,
    ResourceKey,
    find_resources,
    from_core,
    md5,
)
from nacos_core.replication.versions import VersionState
from nacos_core.results.rollouts import Ending

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

ENDINGS: Final = {"finished": "has finished", "taken-back": "was taken back", "aborted": "was aborted"}


def name_of(key: Key) -> str:
    """Return the name of a configuration in the audit log."""
    return "{}:{}:config/{}".format(*key)


class StartRollout(WithGray, frozen=True, tag="rollout.start"):
    """Start a rollout. Its release selects no client until the leader has recorded them. The outcome is its id."""

    steps: list[int]
    pause_seconds: int
    tolerance_percent: int

    def parts(self, state: StateMachine) -> Parts:
        return self.release, ResourceKey("rollout", *self.release.key)

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        rollouts, configs, key = state[Rollouts], state.hub.configs, self.release.key
        new_md5 = md5(self.release.content)
        self._check(state, new_md5)
        if self.release.cas_md5 and self.release.cas_md5 != (configs.md5(*key) or "0" * len(new_md5)):
            return Refusal("cas")
        release = replace(self.release, cas_md5="")
        outcome = from_core(configs.check_quotas([(*key, release.content)])) or release.apply(state, index, now_ms)
        if isinstance(outcome, Refusal):
            return outcome
        rollout = Rollout(
            id=rollouts.find_next_id(state),
            release=replace(release, content=b""),
            steps=self.steps,
            pause_seconds=self.pause_seconds,
            tolerance_percent=self.tolerance_percent,
            started_ms=now_ms,
            md5=new_md5,
            formal_digest=digest_formal(configs.get(*key)),
            release_digest=digest_release(find_release(configs, key, RELEASE)),
        )
        _store(state, rollout)
        return rollouts.last_id

    def _check(self, state: StateMachine, new_md5: str) -> None:
        key = self.release.key
        check_free(state, key)
        formal = state.hub.configs.get(*key)
        if formal is not None and (formal.md5, formal.values) == (new_md5, self.release.values):
            raise CommandRefused(f"{key[2]} has this content already: there is nothing to roll out")
        staging.check_room(state, key)

    def describe(self) -> tuple[str, str]:
        return name_of(self.release.key), _describe_plan(self, self.release.message)

    def digest(self, state: StateMachine, now_ms: int) -> str | None:
        return state.hub.configs.md5(*self.release.key) or None

    def digest_after(self, state: StateMachine, now_ms: int) -> str | None:
        return md5(self.release.content)


class StartCheckedRollout(StartRollout, frozen=True, tag="rollout.start.checked"):
    """Start a rollout with outside checks."""

    checks: Checks

    def growth(self, state: StateMachine) -> Growth:
        return Growth(super().growth(state).bytes_count + footprint.of_value(self.checks))

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        outcome = super().apply(state, index, now_ms)
        if isinstance(outcome, int):
            state[Rollouts].evidence[outcome] = Evidence(self.checks)
        return outcome

    def describe(self) -> tuple[str, str]:
        name, plan = super().describe()
        return name, _describe_checks(self.checks, plan)


class StartChangeRollout(Command, frozen=True, tag="rollout.start.change"):
    """Start the rollout of a set of changes (``staging``). The outcome is its id."""

    shown_tag = "rollout.start"

    changes: AnyApply
    steps: list[int]
    pause_seconds: int
    tolerance_percent: int
    checks: Checks
    message: str
    """Replaces that of the set. A review adds to it."""

    def parts(self, state: StateMachine) -> Parts:
        return self.changes, ResourceKey("rollout")

    def growth(self, state: StateMachine) -> Growth:
        """Count the set three times: it is stored, has its releases, and is applied at the end."""
        growth = super().growth(state)
        return Growth(3 * growth.bytes_count + footprint.of_value(self.checks), growth.may_use_reserve)

    def prepare(self, state: StateMachine) -> list[Release]:
        """Return the releases. Raise ``CommandRefused`` if they cannot be published now."""
        releases = staging.build_releases(state, replace(self.changes, message=self.message))
        for release, _ in releases:
            check_free(state, release.key)
            staging.check_room(state, release.key)
        return releases

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        if refusal := self.changes.check(state):
            return refusal
        rollouts, releases = state[Rollouts], self.prepare(state)
        if refused := from_core(state.hub.configs.check_quotas([(*each.key, each.content) for each, _ in releases])):
            return refused
        # Others work on while it runs.
        changes = replace(self.changes, message=self.message, guards=[], counts={}, compared_event_id=None)
        id, first = rollouts.find_next_id(state), releases[0][0]
        rollouts.stage(id, staged := staging.stage(state, changes, releases, now_ms))
        if self.checks.kinds:
            rollouts.evidence[id] = Evidence(self.checks)
        plan = self.steps, self.pause_seconds, self.tolerance_percent
        _store(state, Rollout(id, replace(first, content=b""), *plan, now_ms, md5(first.content), "", ""))
        items = {each.command.key: ConfigItem(each.command.key, each.operation, 0, "") for each in changes.changes}
        changes.note_items(state[ChangeStore], items.values(), (each for each in staged.keys if each not in items))
        return id

    def describe(self) -> tuple[str, str]:
        return self.changes.describe()[0], _describe_checks(self.checks, _describe_plan(self, self.message))


def check_free(state: StateMachine, key: Key) -> None:
    """Raise ``CommandRefused`` unless a rollout of a configuration can start now."""
    if (active := state[Rollouts].find_active(key)) is not None:
        name = record.id if (record := state[ChangeStore].find(active.name)) else active.id
        text = f"rollout {name} of {key[2]} has not ended: wait for it, or abort it"
        raise CommandRefused(refusal("rolling-out", text, id=name, namespace=key[0], name=key[2]))
    if len(state[Rollouts].active) >= ROLLOUTS_COUNT_MAX:
        raise CommandRefused(f"{ROLLOUTS_COUNT_MAX} rollouts are active, which is the maximum: wait for one")


def _describe_plan(start: StartRollout | StartChangeRollout, message: str) -> str:
    steps = ", ".join(map(str, start.steps))
    plan = f"steps {steps} %, pause {start.pause_seconds} s, tolerance {start.tolerance_percent} %"
    return f"{plan}: {message}" if message else plan


def _describe_checks(checks: Checks, plan: str) -> str:
    return "; ".join((*(f"{NAMES[kind]} {checks.show(kind)}" for kind in checks.kinds), plan))


def _store(state: StateMachine, rollout: Rollout) -> None:
    """Store a rollout, and give its change its state."""
    state[Rollouts].put(rollout)
    store, by = state[ChangeStore], rollout.release
    if not store.is_numbering:
        return
    store.join(rollout.name)
    store.note(state=rollout.state, reason=rollout.reason if rollout.ended_ms else "")
    if rollout.ended_ms:
        store.note(time_ms=rollout.ended_ms)
    if store.find(rollout.name) is None:
        operation = "U" if rollout.formal_digest else "I"
        event_id = state.hub.configs.last_event_id
        if rollout.revision:  # it has started before the upgrade was finished
            store.adopt(ids := _find_release_events(state, rollout))
            event_id = min(ids, default=0)
        store.describe("rollout", by.source_user, by.message)
        store.note(configs=(ConfigItem(rollout.key, operation, event_id, ""),))


def _find_release_events(state: StateMachine, rollout: Rollout) -> list[int]:
    """Return the ids of the events in which a rollout has published its release."""
    from nacos_core._core import HISTORY_EVENTS_PER_KEY_MAX  # commands load this module without the core

    ids, by = [], rollout.release
    for each in state.hub.configs.history(*rollout.key, 0, HISTORY_EVENTS_PER_KEY_MAX)[1]:
        if each.gray is not None and each.gray[0] == RELEASE and each.operation != "D":
            if (each.source_user, each.message) == (by.source_user, by.message):
                ids.append(each.id)
            if each.operation == "I":
                break
    return ids


class _OfRollout(Command, frozen=True):
    """A change of an active rollout. If somebody has interfered with it, it ends instead. The outcome is its id."""

    is_follow_up = True

    key: Key
    id: int
    """0: the active rollout of the configuration."""

    def parts(self, state: StateMachine) -> Parts:
        rollouts = state[Rollouts]
        rollout = rollouts.find_active(self.key)
        if rollout is None or (staged := rollouts.staged.get(rollout.id)) is None:
            return ResourceKey("rollout", *self.key), ResourceKey(CONFIGURATION, *self.key)
        return ResourceKey("rollout"), *find_resources(staged.apply, state)  # its memory was granted at the start

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        rollout = state[Rollouts].find_active(self.key)
        if rollout is None or self.id not in (0, rollout.id):
            return Refusal("absent", f"{self.key[2]} has no active rollout" + (f" {self.id}" if self.id else ""))
        if interference := find_interference(state, rollout):
            changed = _end(state, index, now_ms, rollout, *interference)
        else:
            changed = self._change(state, index, now_ms, rollout)
        if changed.phase == "waiting" != rollout.phase and _has_evidence(state):
            _announce(state, "rollout.waiting", now_ms, changed, "waits for a person")
        reason = to_stored(changed.reason, state[VersionState].used)
        _store(state, replace(changed, reason=reason, revision=rollout.revision + 1))
        return rollout.id

    def _change(self, state: StateMachine, index: int, now_ms: int, rollout: Rollout) -> Rollout:
        raise TypeError(f"{type(self).__name__} must define its change")


class _ByPerson(_OfRollout, frozen=True):
    user: str | None

    def describe(self) -> tuple[str, str]:
        return name_of(self.key), ""


class PauseRollout(_ByPerson, frozen=True, tag="rollout.pause"):
    """Take no further step. The rollout is still taken back if its clients fail."""

    need = "nothing"

    def _change(self, state: StateMachine, index: int, now_ms: int, rollout: Rollout) -> Rollout:
        reason = say("paused-by", user=self.user) if self.user else say("paused")
        return replace(rollout, phase="paused", reason=reason, is_cleared=False)


class ContinueRollout(_ByPerson, frozen=True, tag="rollout.continue"):
    """End a pause, or allow the next step of a rollout that waits for a person."""

    need = "nothing"

    def digest(self, state: StateMachine, now_ms: int) -> str | None:
        """A person allows one step, not whichever waits by now."""
        rollout = state[Rollouts].find_active(self.key)
        return None if rollout is None else md5(f"{rollout.phase} {rollout.step}".encode())

    def _change(self, state: StateMachine, index: int, now_ms: int, rollout: Rollout) -> Rollout:
        if rollout.phase == "running":
            shows_id = rules_of(state).names_changes
            name = state[ChangeStore].find_id(rollout.name) if shows_id else f"rollout {rollout.id}"
            raise CommandRefused(f"{name} is running: it is neither paused nor waiting for a person")
        return replace(rollout, phase="running", reason="", is_cleared=rollout.phase == "waiting")


class AbortRollout(_ByPerson, frozen=True, tag="rollout.abort"):
    """End a rollout. Its clients return to the formal version."""

    need = "nothing"

    def _change(self, state: StateMachine, index: int, now_ms: int, rollout: Rollout) -> Rollout:
        reason = say("aborted-by", user=self.user) if self.user else say("aborted")
        return _end(state, index, now_ms, rollout, "aborted", reason)


class Decision(_OfRollout, frozen=True):
    """A result of a survey by the leader."""

    revision: int
    selected: Tally
    others: Tally

    def _change(self, state: StateMachine, index: int, now_ms: int, rollout: Rollout) -> Rollout:
        if self.revision != rollout.revision:
            raise CommandRefused("the rollout has changed since the survey")
        return self._decide(state, index, now_ms, replace(rollout, selected=self.selected, others=self.others))

    def _decide(self, state: StateMachine, index: int, now_ms: int, rollout: Rollout) -> Rollout:
        raise TypeError(f"{type(self).__name__} must define its change")


class NoteRollout(Decision, frozen=True, tag="rollout.note"):
    """Record findings that a later survey could not repeat. With a reason, wait for a person."""

    need = "nothing"

    reason: StoredReason = ""
    sick: tuple[str, ...] = ()
    unsteady: tuple[str, ...] = ()

    def _decide(self, state: StateMachine, index: int, now_ms: int, rollout: Rollout) -> Rollout:
        rollout = replace(rollout, sick=rollout.sick + self.sick, unsteady=rollout.unsteady + self.unsteady)
        return _hold(rollout, self.reason) if self.reason else rollout


class BeginRound(Decision, frozen=True, tag="rollout.round"):
    """Record the clients, and give the new version to those of a step: the next one, or the same one again."""

    need = "reserve"

    step: int
    threshold: int
    baseline: Baseline
    repeats_count: int = 0
    reason: StoredReason = ""
    """Why the step is repeated."""
    exceptions: tuple[int, ...] = ()
    cohorts: tuple[Cohort, ...] = ()

    def _decide(self, state: StateMachine, index: int, now_ms: int, rollout: Rollout) -> Rollout:
        stored = find_release(state.hub.configs, rollout.key, RELEASE)
        assert stored is not None, "a missing release is an interference"
        share = Share(self.threshold, self.exceptions)
        if (staged := state[Rollouts].staged.get(rollout.id)) is not None:
            staging.widen(state, staged, share)
        elif share != rollout.share:
            rule, config = str(share), stored.config
            release = replace(rollout.release, rule=rule, content=config.content, type=config.type)
            if isinstance(outcome := state.apply_command(release, index, now_ms), NotApplied):
                return _hold(rollout, with_cause(say("step-refused"), verbatim(outcome.text)))
        count = sum(share.selects(each.position) for each in self.baseline.addresses)
        is_next, behind_count = self.step > rollout.step, count
        if state[VersionState].used >= STEPS_KEEP_THEIR_CANARIES:
            added = (each for each in self.baseline.addresses if not rollout.share.selects(each.position))
            behind_count = sum(share.selects(each.position) for each in added)
        return replace(
            rollout,
            release_digest=digest_release(find_release(state.hub.configs, rollout.key, RELEASE)),
            reason=self.reason if rollout.phase == "running" else rollout.reason,
            step=self.step,
            threshold=self.threshold,
            exceptions=self.exceptions,
            cohorts=self.cohorts,
            round=rollout.round + 1,
            round_ms=now_ms,
            repeats_count=self.repeats_count,
            baseline=self.baseline,
            sick=(),
            unsteady=(),
            selected=Tally(count, behind=behind_count if is_next else 0),
            others=Tally(len(self.baseline.addresses) - count),
            usual=self.others if is_next and self.others.count else rollout.usual,
            is_cleared=False,
        )


class EndRollout(Decision, frozen=True, tag="rollout.end"):
    """Publish the new version as the formal one, or take it back."""

    need = "nothing"

    ending: Ending
    reason: StoredReason

    def _decide(self, state: StateMachine, index: int, now_ms: int, rollout: Rollout) -> Rollout:
        if self.ending == "finished":
            by, staged = rollout.release, state[Rollouts].staged.get(rollout.id)
            publication = (
                staged.apply
                if staged
                else PromoteGray(
                    *rollout.key,
                    name=RELEASE,
                    cas_md5="",
                    source_user=by.source_user,
                    source_ip=by.source_ip,
                    message=by.message,
                )
            )
            if isinstance(outcome := state.apply_command(publication, index, now_ms), NotApplied):
                return _hold(rollout, with_cause(say("end-refused"), verbatim(outcome.text)))
        return _end(state, index, now_ms, rollout, self.ending, self.reason)


type AnyDecision = NoteRollout | BeginRound | EndRollout


class DecideWithEvidence(Command, frozen=True, tag="rollout.evidence"):
    """Apply a decision, and store the evidence that it rests on."""

    is_follow_up = True

    decision: AnyDecision
    evidence: Evidence
    good_targets: tuple[str, ...] = ()
    """If the decision begins a step: the checks and instances that are good now."""

    def parts(self, state: StateMachine) -> Parts:
        return (self.decision,)

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        rollouts, decision = state[Rollouts], self.decision
        before = rollouts.active.get(decision.key)
        if before is None or decision.id not in (0, before.id) or decision.revision != before.revision:
            raise CommandRefused("the rollout has changed since the survey")
        is_finish = isinstance(decision, EndRollout) and decision.ending == "finished"
        allowed_count = self.evidence.allowed_count + (before.is_cleared and is_finish)
        rollouts.evidence[before.id] = replace(self.evidence, allowed_count=allowed_count)  # events contain it
        outcome = decision.apply(state, index, now_ms)
        after = rollouts.active.get(decision.key)
        if after is not None and after.round != before.round:
            rollouts.evidence[before.id] = self._begin_round(before, after, now_ms)
        return outcome

    def _begin_round(self, before: Rollout, after: Rollout, now_ms: int) -> Evidence:
        """Return the evidence for a new round. Suspects stay until they listen, or until a person accepts them."""
        evidence = replace(self.evidence, verdicts=(), has_check_failed=False).count_clients(after.canaries)
        if after.step == before.step:
            return evidence
        return replace(
            evidence,
            good_before=self.good_targets,
            unheard=() if before.is_cleared else evidence.unheard,
            dying=(),
            passed_ms=evidence.passed_ms + (now_ms - before.round_ms if before.step else 0),
            allowed_count=evidence.allowed_count + before.is_cleared,
        )


def _hold(rollout: Rollout, reason: StoredReason) -> Rollout:
    return replace(rollout, phase="waiting", reason=reason, is_cleared=False)


def _end(
    state: StateMachine, index: int, now_ms: int, rollout: Rollout, ending: Ending, reason: StoredReason
) -> Rollout:
    """Remove the releases unless they belong to somebody else by now, and announce the end."""
    configs, is_set = state.hub.configs, rollout.id in state[Rollouts].staged
    message = f"rollout {state[ChangeStore].name_in_messages(rollout.name) or rollout.id} {ENDINGS[ending]}"
    for key in state[Rollouts].find_keys(rollout):
        is_unchanged = digest_release(find_release(configs, key, RELEASE)) == rollout.release_digest
        if is_step(configs, key, RELEASE) if is_set else is_unchanged:
            RemoveGray(*key, RELEASE, message=message).apply(state, index, now_ms)
    ended = replace(rollout, phase=ending, reason=reason, ended_ms=now_ms, baseline=Baseline(), sick=(), unsteady=())
    ended = replace(ended, exceptions=(), cohorts=(), tried_values=_find_tried_values(state, ended))
    _announce(state, "rollout.ended", now_ms, ended, ENDINGS[ending])
    return ended


def _find_tried_values(state: StateMachine, ended: Rollout) -> tuple[ValueChange, ...]:
    """Return the values that no history will have, unless their texts are too long to keep."""
    staged = state[Rollouts].staged.get(ended.id)
    if staged is None or ended.phase == "finished" or not rules_of(state).has_cohorts:
        return ()
    values = tuple(replace(each, text="") if each.is_secret and each.text else each for each in staged.apply.values)
    return values if sum(len(each.text or "") for each in values) <= VALUE_BYTES_MAX else ()


def _has_evidence(state: StateMachine) -> bool:
    """Return whether all members announce the same: those of 0.2.0 know no evidence."""
    return rules_of(state).stores_evidence


def _announce(state: StateMachine, type: EventType, now_ms: int, rollout: Rollout, predicate: str) -> None:
    """Queue one event for each namespace of a rollout, because a target may take only some namespaces."""
    rollouts, store = state[Rollouts], state[ChangeStore]
    common: dict[str, str | int] = {"state": rollout.phase, "reason": str(rollout.reason)}
    if has_evidence := _has_evidence(state):
        evidence, seconds = rollouts.summarize(rollout, now_ms), rollouts.count_watched_seconds(rollout, now_ms)
        common |= {"evidence": evidence, "addressesCount": rollout.selected.count, "watchedSeconds": seconds}
    if store.is_numbering:
        store.join(rollout.name)
        common["changeId"] = store.identify()
    keys = rollouts.find_keys(rollout)
    for namespace in dict.fromkeys(each[0] for each in keys):
        (_, group, data_id), *others = (each for each in keys if each[0] == namespace)
        subject = f"{group}/{data_id}" + (f" and {len(others)} more" if others else "")
        summary = f"The rollout of {subject} {predicate}: {rollout.reason}."
        if has_evidence:
            summary = f"The rollout of {subject} in {namespace} {predicate}: {rollout.reason}. It {evidence}."
        details: dict[str, str | int] = {"id": rollout.id, "groupName": group, "dataId": data_id}
        state[Webhooks].announce(Event(type, now_ms, namespace, summary, details | common))


COMMANDS: Final = (
    StartRollout,
    StartCheckedRollout,
    StartChangeRollout,
    PauseRollout,
    ContinueRollout,
    AbortRollout,
    NoteRollout,
    BeginRound,
    EndRollout,
    DecideWithEvidence,
)
