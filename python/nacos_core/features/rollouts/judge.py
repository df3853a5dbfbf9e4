"""Decides after each survey whether a rollout goes on, is taken back, or waits for a person (docs/rollouts.md)."""

from collections.abc import Container, Mapping
from math import ceil
from typing import Final, TypedDict

from msgspec.structs import replace

from nacos_core.common.names import Key
from nacos_core.features.rollouts.commands import BeginRound, Decision, EndRollout, NoteRollout
from nacos_core.features.rollouts.findings import CALM_SHARE, Findings, find_disturbing
from nacos_core.features.rollouts.state import Baseline, Rollout, Tally
from nacos_core.features.rollouts.survey import POSITIONS_COUNT, Address, Survey

SETTLE_SECONDS: Final = 10
"""How long a finding must last before it has consequences, or the pause if that is shorter."""
DELIVERY_SECONDS: Final = 15
"""Time for clients to report a new version if the pause is shorter. Some check for changes only every 5 s."""
RECOVERY_SECONDS: Final = 30
"""Time for a silent member to answer, and then for its clients to return."""
REPEATS_COUNT_MAX: Final = 3
"""Further rounds for a step without a clear result."""
WATCHED_COUNT_MAX: Final = 5000
"""Addresses that are watched in each group. Larger groups are sampled."""


class Judge:
    """The judge of one round. It remembers only how long findings have lasted, so a new one just decides later."""

    def __init__(self) -> None:
        self._since_ms: dict[str, int] = {}

    def decide(self, rollout: Rollout, survey: Survey, now_ms: int) -> Decision | None:
        """Return the command that a survey leads to, if any."""
        timers = _Timers(self._since_ms, now_ms, min(SETTLE_SECONDS, rollout.pause_seconds))
        self._since_ms = timers.since_ms
        survey = _ignore_silence(survey, survey.down.intersection(rollout.baseline.vacated))
        if rollout.step == 0:
            return _decide_first_step(rollout, survey, timers)
        return _Evaluation(rollout, survey, timers).decide()


class _Timers:
    """How long each finding has lasted. A finding that a survey does not pass to ``has_lasted`` starts anew."""

    def __init__(self, earlier_ms: Mapping[str, int], now_ms: int, settle_seconds: int) -> None:
        self._earlier_ms = earlier_ms
        self._settle_seconds = settle_seconds
        self.now_ms = now_ms
        self.since_ms: dict[str, int] = {}

    def has_lasted(self, finding: str, seconds: int) -> bool:
        """Record that a finding holds now, and return whether it has held for ``seconds``."""
        self.since_ms[finding] = self._earlier_ms.get(finding, self.now_ms)
        return self.now_ms - self.since_ms[finding] >= seconds * 1000

    def has_settled(self, finding: str) -> bool:
        """Like ``has_lasted``, for the usual time before a finding has consequences."""
        return self.has_lasted(finding, self._settle_seconds)


def _decide_first_step(rollout: Rollout, survey: Survey, timers: _Timers) -> Decision | None:
    """Begin the first step once all listeners have the old version, or have had time to get it."""
    silence = _describe_silence(survey, timers)
    has_waited = timers.has_settled("start")
    if rollout.phase != "running":
        return None
    are_current = all(each.current_count == each.listeners_count for each in survey.addresses.values())
    is_ready = has_waited or (survey.listeners_count > 0 and are_current)
    head = _head(rollout, Tally(), Tally())
    if rollout.is_cleared or (is_ready and not survey.silent):
        return _advance(rollout, survey, head)
    return NoteRollout(**head, reason=silence) if silence else None


class _Evaluation:
    """The evaluation of one survey during a step."""

    def __init__(self, rollout: Rollout, survey: Survey, timers: _Timers) -> None:
        self._rollout = rollout
        self._survey = survey
        self._timers = timers
        self._silence = _describe_silence(survey, timers)
        self._disturbing = find_disturbing(rollout, survey)
        self._awaited = survey.silent.keys() & rollout.baseline.members.keys()
        """Members of the baseline that have not answered."""
        self._is_recovering = self._is_disturbance_recent()
        self._found = Findings(rollout, survey, is_recovering=self._is_recovering)
        self._head = _head(rollout, self._found.selected, self._found.others)

    def decide(self) -> Decision | None:
        """Return the command of the first rule that applies."""
        is_due = self._is_pause_over()
        is_tried = self._has_version_been_tried()  # its timer also runs during the pause
        if self._found.is_worse(is_due=is_due):
            return self._take_back()
        if self._rollout.is_cleared:
            return _advance(self._rollout, self._survey, self._head)
        if self._is_interruption_over():
            return self._repeat_after_interruption()
        if self._rollout.phase == "running" and is_due:
            return self._conclude(is_tried=is_tried)
        return self._note()

    def _is_disturbance_recent(self) -> bool:
        if not self._disturbing:
            return False
        disturbance = f"{sorted(self._disturbing)} {sorted(self._awaited)}"
        return not self._timers.has_lasted(disturbance, RECOVERY_SECONDS)

    def _is_pause_over(self) -> bool:
        seconds = self._rollout.pause_seconds
        if self._found.selected.behind:
            seconds = max(seconds, DELIVERY_SECONDS)
        return self._timers.now_ms >= self._rollout.round_ms + seconds * 1000

    def _has_version_been_tried(self) -> bool:
        """Return whether the clients have had the new version long enough to fail."""
        is_delivered = self._found.is_well or not self._found.selected.behind
        return is_delivered and self._timers.has_settled("delivered")

    def _is_interruption_over(self) -> bool:
        """Return whether a member was interrupted, and all its clients are accounted for again."""
        return bool(self._disturbing) and self._awaited <= self._survey.down and not self._found.unknown_count

    def _take_back(self) -> Decision | None:
        if not self._timers.has_settled("worse"):
            return self._note()
        return EndRollout(**self._head, ending="taken-back", reason=self._found.explain())

    def _repeat_after_interruption(self) -> Decision:
        survey = _ignore_silence(self._survey, self._awaited)
        reason = "a member was interrupted, so the step is watched again"
        return _repeat(self._rollout, survey, self._found, self._rollout.repeats_count, reason)

    def _conclude(self, *, is_tried: bool) -> Decision | None:
        """Decide at the end of the pause, for a step that is not clearly worse."""
        found = self._found
        if self._survey.silent:
            return self._note(self._silence)
        if found.unknown_count and self._is_recovering:
            return self._note()
        if found.unknown_count:
            return self._note(f"{found.unknown_count} addresses have not returned after a member was interrupted")
        if not found.selected.count or not found.is_well:
            return self._repeat_unclear_step()
        return _advance(self._rollout, self._survey, self._head) if is_tried else self._note()

    def _repeat_unclear_step(self) -> Decision | None:
        """Watch the step again, or wait for a person if that cannot help."""
        if not self._timers.has_settled("unclear"):
            return self._note()
        cause = self._found.explain() if self._found.selected.count else "no client of this step listens"
        if self._rollout.repeats_count >= REPEATS_COUNT_MAX or not _find_usable(self._survey):
            return self._note(f"no clear result: {cause}")
        reason = f"no clear result, so the step is watched again: {cause}"
        return _repeat(self._rollout, self._survey, self._found, self._rollout.repeats_count + 1, reason)

    def _note(self, reason: str = "") -> Decision | None:
        """Record new findings, if there are any. With a reason, the rollout then waits for a person."""
        rollout, found = self._rollout, self._found
        down = self._survey.down.intersection(rollout.baseline.members)
        unsteady = sorted(down.difference(rollout.unsteady))
        is_same = found.selected == rollout.selected and found.others == rollout.others
        if is_same and not (reason or found.sick or unsteady):
            return None
        return NoteRollout(**self._head, reason=reason, sick=tuple(found.sick), unsteady=tuple(unsteady))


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


def _describe_silence(survey: Survey, timers: _Timers) -> str:
    """Return the reason to wait for a person if members have been silent for too long, else an empty text."""
    if not survey.silent or not timers.has_lasted("silent", RECOVERY_SECONDS):
        return ""
    return f"the member {', '.join(sorted(survey.silent.values()))} does not answer, so its clients are unknown"


def _find_usable(survey: Survey) -> list[Address]:
    """Return the addresses with a client that follows changes, by position."""
    return sorted((each for each in survey.addresses.values() if each.current_count), key=lambda each: each.position)


def _advance(rollout: Rollout, survey: Survey, head: _Head) -> Decision:
    """Begin the next step, or finish after the last one."""
    if rollout.step == len(rollout.steps):
        reason = "a person allowed the end without evidence" if rollout.is_cleared else "all steps have passed"
        return EndRollout(**head, ending="finished", reason=reason)
    addresses = _find_usable(survey)
    threshold, overreach = _choose_threshold(rollout, addresses, rollout.steps[rollout.step])
    if not rollout.is_cleared and (overreach or not addresses):
        return NoteRollout(**head, reason=overreach or "no client listens to the configuration and has its version")
    baseline = _build_baseline(survey, addresses, threshold)
    return BeginRound(**head, step=rollout.step + 1, threshold=threshold, baseline=baseline)


def _repeat(rollout: Rollout, survey: Survey, found: Findings, repeats_count: int, reason: str) -> Decision:
    """Watch the step again. Addresses that have not recovered stay on record, unless new ones have replaced them."""
    head = _head(rollout, found.selected, found.others)
    addresses = {each.ip: each for each in _find_usable(survey)}
    threshold = rollout.threshold
    is_step_empty = all(each.position >= threshold for each in addresses.values())
    if rollout.phase == "running" and addresses and is_step_empty:
        threshold, overreach = _choose_threshold(rollout, list(addresses.values()), rollout.steps[rollout.step - 1])
        if overreach:
            return NoteRollout(**head, reason=overreach)
    is_calm = found.others.gone <= found.others.count * CALM_SHARE
    are_replaced = survey.listeners_count >= rollout.baseline.listeners_count and not is_calm
    for old in rollout.baseline.addresses:
        trouble, new = found.troubles.get(old.ip), survey.addresses.get(old.ip)
        if trouble is None or (trouble == "gone" and are_replaced):
            continue
        if trouble == "gone" and old.position < rollout.threshold:
            threshold = rollout.threshold  # no further client gets a version that may have ended this one
        connections, members = (new.connections, new.members) if new else ([], 0)
        addresses[old.ip] = replace(old, connections=connections, members=members)
    baseline = _build_baseline(survey, sorted(addresses.values(), key=lambda each: each.position), threshold)
    if not are_replaced:
        baseline = replace(baseline, listeners_count=max(baseline.listeners_count, rollout.baseline.listeners_count))
    return BeginRound(
        **head, step=rollout.step, threshold=threshold, baseline=baseline, repeats_count=repeats_count, reason=reason
    )


def _choose_threshold(rollout: Rollout, addresses: list[Address], percent: int) -> tuple[int, str]:
    """Return the lowest threshold that selects a share of the listeners, and a warning if it selects far more."""
    if percent == 100 or not addresses:
        return max(rollout.threshold, percent * POSITIONS_COUNT // 100), ""
    total_count = sum(each.listeners_count for each in addresses)
    wanted_count = ceil(total_count * percent / 100)
    count, last = 0, addresses[0]
    for last in addresses:
        count += last.listeners_count
        if count >= wanted_count:
            break
    threshold = max(rollout.threshold, last.position + 1)
    is_first = rollout.threshold <= addresses[0].position
    is_unwanted_majority = count > total_count / 2 >= wanted_count
    if is_first and count > wanted_count and (count == total_count or is_unwanted_majority):
        warning = f"the step of {percent} % would reach {count} of {total_count} clients, because they share addresses"
        return threshold, warning
    return threshold, ""


def _build_baseline(survey: Survey, addresses: list[Address], threshold: int) -> Baseline:
    watched: list[Address] = []
    for is_selected in (True, False):
        group = [each for each in addresses if (each.position < threshold) == is_selected]
        watched += group[:: ceil(len(group) / WATCHED_COUNT_MAX) or 1]
    vacated = tuple(sorted(survey.down - survey.silent.keys()))
    return Baseline(members=survey.members, addresses=watched, listeners_count=survey.listeners_count, vacated=vacated)
