"""Decides after each survey whether a rollout goes on, is taken back, or waits for a person (reference/rollouts.md)."""

from collections.abc import Container, Iterable, Mapping, Sequence, Sized
from math import ceil
from typing import Final, TypedDict

from msgspec.structs import replace

from nacos_core.common.names import Key
from nacos_core.features.changes.rollouts.cohorts import Cohort, add_names, narrow
from nacos_core.features.changes.rollouts.commands import AnyDecision, BeginRound, EndRollout, NoteRollout
from nacos_core.features.changes.rollouts.evidence import SUSPECTS_COUNT_MAX, Evidence
from nacos_core.features.changes.rollouts.findings import Findings, find_disturbing, name_some, place_in_step
from nacos_core.features.changes.rollouts.reasons import join_reasons, say, with_cause, with_examples
from nacos_core.features.changes.rollouts.selection import are_all_single, choose
from nacos_core.features.changes.rollouts.staging import Staged
from nacos_core.features.changes.rollouts.state import Baseline, Rollout, Tally
from nacos_core.features.changes.rollouts.survey import Address, Share, Survey
from nacos_core.features.changes.store.reasons import NO_REASON, Reason
from nacos_core.features.config.folders import ApplyFolder
from nacos_core.old_data.stored_reasons import read_reason

SETTLE_SECONDS: Final = 10
"""How long a finding must last before it has consequences, or the pause if that is shorter."""
DELIVERY_SECONDS: Final = 15
"""Time for clients to report a new version if the pause is shorter. Some check for changes only every 5 s."""
RECOVERY_SECONDS: Final = 30
"""Time for a silent member to answer, and then for its clients to return."""
UNSETTLED_SECONDS_MAX: Final = 120
"""Time for a member that keeps disturbing its clients to calm down."""
TRYING_SECONDS_MAX: Final = 120
"""Time after the pause for the check and the reload of ``sync``."""
REPEATS_COUNT_MAX: Final = 3
"""Further rounds for a step without a clear result."""
WATCHED_COUNT_MAX: Final = 5000
"""Addresses that are watched in each group. Larger groups are sampled."""
_NO_EVIDENCE: Final = Evidence()


class Judge:
    """The judge of one round. It remembers only how long findings have lasted, so a new one just decides later."""

    def __init__(self, staged: Staged | None = None) -> None:
        self._staged = staged
        self._since_ms: dict[str, int] = {}

    def decide(
        self,
        rollout: Rollout,
        survey: Survey,
        now_ms: int,
        evidence: Evidence = _NO_EVIDENCE,
        read_ms: int | None = None,
    ) -> AnyDecision | None:
        """Return the command that a survey leads to, if any.

        Args:
            evidence: it includes this survey.
            read_ms: when the latest reading of the checks began. None: this round has none yet.
        """
        timers = _Timers(self._since_ms, now_ms, read_ms, min(SETTLE_SECONDS, rollout.pause_seconds))
        self._since_ms = timers.since_ms
        vacated = survey.vacated.difference(rollout.baseline.members).union(rollout.baseline.vacated)
        survey = _ignore_silence(survey, survey.down & vacated)
        if rollout.step == 0:
            return _decide_first_step(rollout, self._staged, survey, evidence, timers)
        return _Evaluation(rollout, survey, evidence, timers).decide()


class _Timers:
    """How long each finding has lasted. A finding that a survey does not pass to ``has_lasted`` starts anew."""

    def __init__(self, earlier_ms: Mapping[str, int], now_ms: int, read_ms: int | None, settle_seconds: int) -> None:
        self._earlier_ms = earlier_ms
        self._settle_seconds = settle_seconds
        self.now_ms = now_ms
        self.read_ms = read_ms
        self.since_ms: dict[str, int] = {}

    def has_lasted(self, finding: str, seconds: int) -> bool:
        """Record that a finding holds now, and return whether it has held for ``seconds``."""
        self.since_ms[finding] = self._earlier_ms.get(finding, self.now_ms)
        return self.now_ms - self.since_ms[finding] >= seconds * 1000

    def has_settled(self, finding: str) -> bool:
        """Like ``has_lasted``, for the usual time before a finding has consequences."""
        return self.has_lasted(finding, self._settle_seconds)

    def was_read_since(self, finding: str) -> bool:
        """Record that a finding holds now, and return whether the checks were read after it began."""
        self.has_lasted(finding, 0)
        return self.read_ms is not None and self.read_ms >= self.since_ms[finding]

    def has_reading_settled(self, finding: str) -> bool:
        """Like ``has_settled``, by the times of readings: a single one never settles."""
        if self.read_ms is None:
            return False
        self.since_ms[finding] = self._earlier_ms.get(finding, self.read_ms)
        return self.read_ms - self.since_ms[finding] >= self._settle_seconds * 1000


def _decide_first_step(
    rollout: Rollout, staged: Staged | None, survey: Survey, evidence: Evidence, timers: _Timers
) -> AnyDecision | None:
    """Begin the first step once all listeners have the old version, or have had time to get it."""
    # Both timers must run before any return, or they would start anew.
    silence = _describe_silence(survey, timers)
    has_waited = timers.has_settled("start")
    if rollout.phase != "running" or _are_checks_unread(evidence, timers):
        return None
    head = _head(rollout, Tally(), Tally())
    if rollout.is_cleared:
        return _advance(rollout, survey, head)
    is_ready = has_waited or _are_all_current(survey)
    if not is_ready or survey.silent or survey.unsettled:
        return NoteRollout(**head, reason=silence) if silence else None
    return _begin_if_testable(rollout, staged, survey, evidence, timers)


def _begin_if_testable(
    rollout: Rollout, staged: Staged | None, survey: Survey, evidence: Evidence, timers: _Timers
) -> AnyDecision | None:
    """Decide about the start when the clients of all members are known."""
    head = _head(rollout, Tally(), Tally())
    doubts = _describe_doubts(evidence)
    if doubts and survey.find_usable():
        if not timers.has_reading_settled("doubts"):
            return None
        return NoteRollout(**head, reason=with_cause(say("check-bad-before"), doubts))
    if staged and isinstance(staged.apply, ApplyFolder) and not survey.listeners_count:
        return _finish_untested(rollout, staged, timers)
    if staged and are_all_single(survey):  # steps would protect nobody, so the last one comes first
        last = _advance(replace(rollout, step=len(rollout.steps) - 1), survey, head)
        return replace(last, reason=say("skipped")) if isinstance(last, BeginRound) and last.step > 1 else last
    return _advance(rollout, survey, head)


def _finish_untested(rollout: Rollout, staged: Staged, timers: _Timers) -> EndRollout | None:
    """Apply a folder that has no listeners, without asking a person: a pipeline has one command for all commits."""
    has_existing = any(revision for _, revision in staged.revisions)
    # The clients of an existing configuration get a pause to come.
    if not timers.has_lasted("unheard", rollout.pause_seconds if has_existing else 0):
        return None
    return EndRollout(**_head(rollout, Tally(), Tally()), ending="finished", reason=say("untested"))


def _are_all_current(survey: Survey) -> bool:
    """Return whether there are listeners, and each has the version that it should have."""
    are_current = all(each.current_count == each.listeners_count for each in survey.addresses.values())
    return are_current and survey.listeners_count > 0


def _are_checks_unread(evidence: Evidence, timers: _Timers) -> bool:
    return bool(evidence.checks.kinds) and timers.read_ms is None


class _Evaluation:
    """The evaluation of one survey during a step."""

    def __init__(self, rollout: Rollout, survey: Survey, evidence: Evidence, timers: _Timers) -> None:
        self._rollout = rollout
        self._survey = survey
        self._evidence = evidence
        self._timers = timers
        self._silence = _describe_silence(survey, timers)
        self._disturbing = find_disturbing(rollout, survey)
        self._awaited = survey.silent.keys() & rollout.baseline.members.keys()
        """Members of the baseline that have not answered."""
        self._is_recovering = self._is_disturbance_recent()
        self._found = Findings(rollout, survey, is_recovering=self._is_recovering)
        self._head = _head(rollout, self._found.watched, self._found.others)

    def decide(self) -> AnyDecision | None:
        """Return the command of the first rule that applies."""
        is_due = self._is_pause_over()
        is_tried = self._has_version_been_tried()  # its timer also runs during the pause
        failure = self._find_failed_check()
        has_check_failed = bool(failure) and self._timers.has_reading_settled("check")
        if rejecting := sorted(self._survey.rejections):
            finding = with_examples(say("rejected", count=len(rejecting)), name_some(rejecting))
            return self._take_back(self._found.add_cohorts(finding, rejecting))
        if has_check_failed:
            return self._take_back(failure)
        if self._found.is_worse(is_due=is_due):
            has_settled = self._timers.has_settled("worse")
            return self._take_back(self._found.explain(is_due=is_due)) if has_settled else self._note()
        return self._go_on(is_due=is_due, is_tried=is_tried, is_check_bad=bool(failure))

    def _go_on(self, *, is_due: bool, is_tried: bool, is_check_bad: bool) -> AnyDecision | None:
        """Decide about a step that has no reason to be taken back so far."""
        if self._rollout.is_cleared:
            is_unread = _are_checks_unread(self._evidence, self._timers)
            return self._note() if is_check_bad or is_unread else _advance(self._rollout, self._survey, self._head)
        is_running = self._rollout.phase == "running"
        if self._survey.unsettled:
            return self._note(self._silence if is_running else NO_REASON)
        if self._is_interruption_over():
            return self._repeat_after_interruption()
        if is_running and is_due and not is_check_bad:
            return self._await_files() if self._survey.trying else self._conclude(is_tried=is_tried)
        return self._note()

    def _find_failed_check(self) -> Reason:
        """Return why a check is bad. It may fail because of a member, such as a health path that asks the server."""
        if self._is_recovering or self._awaited:
            return NO_REASON
        return join_reasons(*(read_reason(each.reason) for each in self._evidence.verdicts if each.state == "bad"))

    def _is_disturbance_recent(self) -> bool:
        if not self._disturbing:
            return False
        disturbance = f"{sorted(self._disturbing)} {sorted(self._awaited)}"
        return bool(self._survey.unsettled) or not self._timers.has_lasted(disturbance, RECOVERY_SECONDS)

    def _is_pause_over(self) -> bool:
        seconds = self._rollout.pause_seconds
        if self._found.selected.behind:
            seconds = max(seconds, DELIVERY_SECONDS)
        return not self._survey.unsettled and self._timers.now_ms >= self._rollout.round_ms + seconds * 1000

    def _has_version_been_tried(self) -> bool:
        """Return whether the clients have had the new version long enough to fail."""
        is_delivered = self._found.is_well or not self._found.selected.behind
        return is_delivered and self._timers.has_settled("delivered")

    def _is_interruption_over(self) -> bool:
        """Return whether a member was interrupted, and all its clients are accounted for again.

        Clients with the old version may have ended together with their member, so they are not awaited for ever.
        """
        if self._awaited and self._awaited <= self._survey.vacated and not self._found.lacks_canaries:
            return True
        return bool(self._disturbing) and self._awaited <= self._survey.down and not self._found.unknown_count

    def _take_back(self, finding: Reason) -> AnyDecision:
        return EndRollout(**self._head, ending="taken-back", reason=place_in_step(self._rollout, finding))

    def _repeat_after_interruption(self) -> AnyDecision:
        survey = _ignore_silence(self._survey, self._awaited)
        return _repeat(self._rollout, survey, self._found, self._rollout.repeats_count, say("member-interrupted"))

    def _await_files(self) -> AnyDecision | None:
        if not self._timers.has_lasted("trying", TRYING_SECONDS_MAX):
            return self._note()
        return self._ask_person(say("sync-undecided"), sorted(self._survey.trying))

    def _conclude(self, *, is_tried: bool) -> AnyDecision | None:
        """Decide at the end of the pause, for a step that is not clearly worse."""
        found, dying = self._found, self._evidence.dying
        if self._survey.silent:
            return self._note(self._silence)
        if found.unknown_count:
            return self._note(NO_REASON if self._is_recovering else say("not-returned", count=found.unknown_count))
        if self._exceeds_tolerance(dying):
            return self._ask_person(say("crashing", count=len(dying)), dying)
        if not found.selected.count:
            return self._repeat_unclear_step(say("step-empty"))
        if not found.is_well:
            return self._repeat_unclear_step(place_in_step(self._rollout, found.explain()))
        unheard = self._find_awaited_readers()
        if self._exceeds_tolerance(unheard):
            return self._await_readers(unheard)
        return self._pass_if_proven() if is_tried else self._note()

    def _await_readers(self, unheard: Sequence[str]) -> AnyDecision | None:
        seconds = max(self._rollout.pause_seconds, DELIVERY_SECONDS)
        if not any(self._timers.has_lasted(f"reader {ip}", seconds) for ip in unheard):
            return self._note()
        return self._ask_person(say("not-listening", count=len(unheard)), unheard)

    def _pass_if_proven(self) -> AnyDecision | None:
        """Pass a step whose clients are well, once the checks confirm that and each cohort has had a canary."""
        if self._evidence.checks.kinds and not self._timers.was_read_since("tried"):
            return self._note()
        if doubts := _describe_doubts(self._evidence):
            return self._repeat_unclear_step(place_in_step(self._rollout, doubts))
        if untried := self._find_untried():
            return self._repeat_unclear_step(add_names(say("no-canary"), untried))
        passed = _advance(self._rollout, self._survey, self._head)
        has_skipped = self._rollout.step > 1 and not self._evidence.passed_ms and self._evidence.clients_count
        return replace(passed, reason=say("skipped")) if isinstance(passed, EndRollout) and has_skipped else passed

    def _ask_person(self, finding: Reason, ips: Sequence[str]) -> AnyDecision | None:
        return self._note(place_in_step(self._rollout, with_examples(finding, name_some(ips))))

    def _find_untried(self) -> list[Cohort]:
        """Before the last step, return the cohorts that could have a canary, but came too late or have lost theirs."""
        rollout, canaries = self._rollout, self._found.canaries
        if rollout.step != len(rollout.steps) - 1:
            return []
        share = choose(rollout.share, self._survey, rollout.steps[rollout.step - 1]).share
        possible = {each.ip for each in self._survey.find_usable() if share.selects(each.position)}
        untried = (each for each in self._survey.cohorts if len(each.ips) > 1 and canaries.isdisjoint(each.ips))
        return [each for each in untried if not possible.isdisjoint(each.ips)]

    def _find_awaited_readers(self) -> list[str]:
        """Return the readers that must listen before the step passes.

        An application that starts reads long before it listens. During a deployment some always do, so those that
        come after the pause belong to the next step. The last step has no next one, and awaits them too.
        """
        timers, unheard = self._timers, self._evidence.unheard
        for finding in ("due", *(f"reader {ip}" for ip in unheard)):
            timers.has_lasted(finding, 0)
        is_last = self._rollout.step == len(self._rollout.steps)
        return [ip for ip in unheard if is_last or timers.since_ms[f"reader {ip}"] == timers.since_ms["due"]]

    def _exceeds_tolerance(self, suspects: Sized) -> bool:
        tolerated_count = self._found.selected.count * self._rollout.tolerance_percent // 100
        return len(suspects) > min(tolerated_count, SUSPECTS_COUNT_MAX - 1)

    def _repeat_unclear_step(self, cause: Reason) -> AnyDecision | None:
        """Watch the step again, or wait for a person if that cannot help."""
        if not self._timers.has_settled("unclear"):
            return self._note()
        if self._rollout.repeats_count >= REPEATS_COUNT_MAX or not self._survey.find_usable():
            return self._note(with_cause(say("unclear"), cause))
        reason = with_cause(say("unclear-again"), cause)
        return _repeat(self._rollout, self._survey, self._found, self._rollout.repeats_count + 1, reason)

    def _note(self, reason: Reason = NO_REASON) -> AnyDecision | None:
        """Record new findings, if there are any. With a reason, the rollout then waits for a person."""
        rollout, found = self._rollout, self._found
        down = self._survey.down.intersection(rollout.baseline.members)
        unsteady = sorted(down.difference(rollout.unsteady))
        is_same = found.watched == rollout.selected and found.others == rollout.others
        if is_same and not (reason or found.sick or unsteady):
            return None
        return NoteRollout(**self._head, reason=reason or "", sick=tuple(found.sick), unsteady=tuple(unsteady))


class _Head(TypedDict):
    """The fields that every ``Decision`` has."""

    key: Key
    id: int
    revision: int
    selected: Tally
    others: Tally


def _head(rollout: Rollout, selected: Tally, others: Tally) -> _Head:
    return _Head(key=rollout.key, id=rollout.id, revision=rollout.revision, selected=selected, others=others)


def _ignore_silence(survey: Survey, node_ids: Container[str]) -> Survey:
    silent = {node_id: address for node_id, address in survey.silent.items() if node_id not in node_ids}
    return replace(survey, silent=silent)


def _describe_silence(survey: Survey, timers: _Timers) -> Reason:
    """Return the reason to wait for a person if members have been silent or unsettled for too long."""
    if survey.unsettled and timers.has_lasted("unsettled", UNSETTLED_SECONDS_MAX):
        return with_examples(say("member-unsteady"), ", ".join(survey.unsettled))
    if survey.silent and timers.has_lasted("silent", RECOVERY_SECONDS):
        return say("member-silent", member=", ".join(sorted(survey.silent.values())))
    return NO_REASON


def _describe_doubts(evidence: Evidence) -> Reason:
    """Return why the checks are no pass; no reason if they are one."""
    doubts = join_reasons(*(read_reason(each.reason) for each in evidence.verdicts if each.state != "good"))
    return doubts or (say("check-unsteady") if evidence.has_check_failed else NO_REASON)


def _advance(rollout: Rollout, survey: Survey, head: _Head) -> AnyDecision:
    """Begin the next step, or finish after the last one."""
    if rollout.step == len(rollout.steps):
        return EndRollout(**head, ending="finished", reason=say("allowed") if rollout.is_cleared else say("passed"))
    addresses, choice = survey.find_usable(), choose(rollout.share, survey, rollout.steps[rollout.step])
    if not rollout.is_cleared and (choice.overreach or not addresses):
        return NoteRollout(**head, reason=choice.overreach or say("no-listener"))
    begun = _begin_round(head, rollout.step + 1, choice.share, survey, addresses)
    reach = _describe_reach(rollout.steps[rollout.step :], choice.share, addresses)
    return replace(begun, reason=reach) if reach else begun


def _describe_reach(steps: Sequence[int], share: Share, addresses: Sequence[Address]) -> Reason:
    """Say so if the first of these steps reaches as many clients as the next one should, because of its addresses."""
    counts = [each.listeners_count for each in addresses if share.selects(each.position)]
    count, total = sum(counts), sum(each.listeners_count for each in addresses)
    if (
        len(steps) < 2
        or count == len(counts)
        or count <= ceil(total * steps[0] / 100)
        or count * 100 < total * steps[1]
    ):
        return NO_REASON
    return say("far-reach", percent=steps[0], count=count, total=total) + say("shared-addresses")


def _repeat(rollout: Rollout, survey: Survey, found: Findings, repeats_count: int, reason: Reason) -> AnyDecision:
    """Watch the step again. Addresses that have not recovered stay on record, unless new ones have replaced them."""
    head, share = _head(rollout, found.watched, found.others), rollout.share
    addresses = {each.ip: each for each in survey.find_usable()}
    if rollout.phase == "running" and _lacks_canaries(share, survey.cohorts, addresses):
        choice = choose(share, survey, rollout.steps[rollout.step - 1])
        if choice.overreach:
            return NoteRollout(**head, reason=choice.overreach)
        share = choice.share

    are_replaced = _are_gone_replaced(rollout, survey, found)
    for old in _list_troubled(rollout, found, are_replaced=are_replaced):
        if found.troubles[old.ip] == "gone" and rollout.share.selects(old.position):
            share = rollout.share  # no further client gets a version that may have ended this one
        # It keeps its former counts, and so its trouble. Only a further reconnection is a new interruption.
        new = survey.addresses.get(old.ip) or Address(old.ip, old.position)
        addresses[old.ip] = replace(old, connections=new.connections, members=new.members)

    survey = replace(survey, cohorts=[*rollout.cohorts, *survey.cohorts])
    begun = _begin_round(head, rollout.step, share, survey, addresses.values())
    baseline = begun.baseline
    if not are_replaced:
        baseline = replace(baseline, listeners_count=max(baseline.listeners_count, rollout.baseline.listeners_count))
    return replace(begun, baseline=baseline, repeats_count=repeats_count, reason=reason)


def _lacks_canaries(share: Share, cohorts: Iterable[Cohort], addresses: Mapping[str, Address]) -> bool:
    """Return whether a cohort that can be split has no canary. Without such cohorts, all addresses count as one."""
    if not addresses:
        return False
    canaries = {ip for ip, each in addresses.items() if share.selects(each.position)}
    groups = [each.ips for each in narrow(cohorts, addresses) if len(each.ips) > 1] or [tuple(addresses)]
    return any(canaries.isdisjoint(ips) for ips in groups)


def _are_gone_replaced(rollout: Rollout, survey: Survey, found: Findings) -> bool:
    """Return whether a deployment explains the missing addresses.

    That is so if as many clients listen as before, and the control group has lost many addresses too.
    """
    is_whole = found.are_cohorts_whole and survey.listeners_count >= rollout.baseline.listeners_count
    return found.are_replaced or (is_whole and not found.is_calm)


def _list_troubled(rollout: Rollout, found: Findings, *, are_replaced: bool) -> list[Address]:
    """Return the addresses of the baseline whose trouble still counts in the next round."""
    harmless = (None, "gone") if are_replaced else (None,)
    return [each for each in rollout.baseline.addresses if found.troubles.get(each.ip) not in harmless]


def _begin_round(head: _Head, step: int, share: Share, survey: Survey, addresses: Iterable[Address]) -> BeginRound:
    ordered, watched = sorted(addresses, key=lambda each: each.position), dict[str, Address]()
    for is_selected in (True, False):
        group = {each.ip: each for each in ordered if share.selects(each.position) == is_selected}
        sample = list(group)[:: ceil(len(group) / WATCHED_COUNT_MAX) or 1]
        sample += (each.ips[0] for each in narrow(survey.cohorts, group))  # a sample must not miss a small service
        watched |= {ip: group[ip] for ip in sample}
    vacated = tuple(sorted(survey.down - survey.silent.keys()))
    return BeginRound(
        **head,
        step=step,
        threshold=share.threshold,
        exceptions=share.exceptions,
        baseline=Baseline(survey.members, list(watched.values()), survey.listeners_count, vacated),
        cohorts=tuple(narrow(survey.cohorts, watched)),
    )
