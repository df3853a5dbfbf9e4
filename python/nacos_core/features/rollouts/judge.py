"""Decides after each survey whether a rollout goes on, is taken back, or waits for a person (docs/rollouts.md)."""

from math import ceil
from typing import Final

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
        before, self._since_ms = self._since_ms, {}

        def has_lasted(finding: str, seconds: int = min(SETTLE_SECONDS, rollout.pause_seconds)) -> bool:
            self._since_ms[finding] = before.get(finding, now_ms)
            return now_ms - self._since_ms[finding] >= seconds * 1000

        vacated = survey.down.intersection(rollout.baseline.vacated)
        survey = replace(survey, silent={each: at for each, at in survey.silent.items() if each not in vacated})
        silence = ""
        if survey.silent and has_lasted("silent", RECOVERY_SECONDS):
            silence = (
                f"the member {', '.join(sorted(survey.silent.values()))} does not answer, so its clients are unknown"
            )
        if rollout.step == 0:
            is_ready = bool(survey.listeners_count) and all(
                each.current_count == each.listeners_count for each in survey.addresses.values()
            )
            is_ready = has_lasted("start") or is_ready
            if rollout.phase != "running":
                return None
            if rollout.is_cleared or (is_ready and not survey.silent):
                return _advance(rollout, survey, Tally(), Tally())
            return NoteRollout(*_head(rollout, Tally(), Tally()), reason=silence) if silence else None

        disturbing = find_disturbing(rollout, survey)
        awaited = sorted(survey.silent.keys() & rollout.baseline.members.keys())
        is_recovering = bool(disturbing) and not has_lasted(f"{sorted(disturbing)} {awaited}", RECOVERY_SECONDS)
        found = Findings(rollout, survey, is_recovering=is_recovering)
        head = _head(rollout, found.selected, found.others)
        due_seconds = max(rollout.pause_seconds, DELIVERY_SECONDS if found.selected.behind else 0)
        is_due = now_ms >= rollout.round_ms + due_seconds * 1000
        is_tried = (found.is_well or not found.selected.behind) and has_lasted("delivered")
        reason = ""
        if found.is_worse(is_due=is_due):
            if has_lasted("worse"):
                return EndRollout(*head, "taken-back", found.explain())
        elif rollout.is_cleared:
            return _advance(rollout, survey, found.selected, found.others)
        elif disturbing and survey.down.issuperset(awaited) and not found.unknown_count:
            text = "a member was interrupted, so the step is watched again"
            silent = {each: at for each, at in survey.silent.items() if each not in awaited}
            return _repeat(rollout, replace(survey, silent=silent), found, rollout.repeats_count, text)
        elif rollout.phase == "running" and is_due:
            if survey.silent:
                reason = silence
            elif found.unknown_count:
                text = f"{found.unknown_count} addresses have not returned after a member was interrupted"
                reason = "" if is_recovering else text
            elif found.selected.count and found.is_well:
                if is_tried:
                    return _advance(rollout, survey, found.selected, found.others)
            elif has_lasted("unclear"):
                reason = found.explain() if found.selected.count else "no client of this step listens"
                if rollout.repeats_count < REPEATS_COUNT_MAX and _find_usable(survey):
                    text = f"no clear result, so the step is watched again: {reason}"
                    return _repeat(rollout, survey, found, rollout.repeats_count + 1, text)
                reason = f"no clear result: {reason}"
        unsteady = sorted(survey.down.intersection(rollout.baseline.members).difference(rollout.unsteady))
        is_same = (found.selected, found.others) == (rollout.selected, rollout.others)
        if is_same and not (reason or found.sick or unsteady):
            return None
        return NoteRollout(*head, reason, tuple(found.sick), tuple(unsteady))


def _head(rollout: Rollout, selected: Tally, others: Tally) -> tuple[Key, int, int, Tally, Tally]:
    return rollout.key, rollout.id, rollout.revision, selected, others


def _find_usable(survey: Survey) -> list[Address]:
    """Return the addresses with a client that follows changes, by position."""
    return sorted((each for each in survey.addresses.values() if each.current_count), key=lambda each: each.position)


def _advance(rollout: Rollout, survey: Survey, selected: Tally, others: Tally) -> Decision:
    """Begin the next step, or finish after the last one."""
    head = _head(rollout, selected, others)
    if rollout.step == len(rollout.steps):
        reason = "a person allowed the end without evidence" if rollout.is_cleared else "all steps have passed"
        return EndRollout(*head, "finished", reason)
    percent, addresses = rollout.steps[rollout.step], _find_usable(survey)
    threshold, overreach = _choose_threshold(rollout, addresses, percent)
    if not rollout.is_cleared and (overreach or not addresses):
        return NoteRollout(*head, reason=overreach or "no client listens to the configuration and has its version")
    return BeginRound(*head, rollout.step + 1, threshold, _build_baseline(survey, addresses, threshold))


def _repeat(rollout: Rollout, survey: Survey, found: Findings, repeats_count: int, reason: str) -> Decision:
    """Watch the step again. Addresses that have not recovered stay on record, unless new ones have replaced them."""
    addresses = {each.ip: each for each in _find_usable(survey)}
    threshold = rollout.threshold
    if rollout.phase == "running" and addresses and min(each.position for each in addresses.values()) >= threshold:
        threshold, overreach = _choose_threshold(rollout, list(addresses.values()), rollout.steps[rollout.step - 1])
        if overreach:
            return NoteRollout(*_head(rollout, found.selected, found.others), reason=overreach)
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
    head = _head(rollout, found.selected, found.others)
    return BeginRound(*head, rollout.step, threshold, baseline, repeats_count, reason)


def _choose_threshold(rollout: Rollout, addresses: list[Address], percent: int) -> tuple[int, str]:
    """Return the lowest threshold that selects a share of the listeners, and a warning if it selects far more."""
    if percent == 100 or not addresses:
        return max(rollout.threshold, percent * POSITIONS_COUNT // 100), ""
    total_count = sum(each.listeners_count for each in addresses)
    wanted_count, count, last = ceil(total_count * percent / 100), 0, addresses[0]
    for last in addresses:
        count += last.listeners_count
        if count >= wanted_count:
            break
    is_first = rollout.threshold <= addresses[0].position
    is_too_wide = count > wanted_count and (count == total_count or count > total_count / 2 >= wanted_count)
    text = f"the step of {percent} % would reach {count} of {total_count} clients, because they share addresses"
    return max(rollout.threshold, last.position + 1), text if is_first and is_too_wide else ""


def _build_baseline(survey: Survey, addresses: list[Address], threshold: int) -> Baseline:
    watched: list[Address] = []
    for is_selected in (True, False):
        group = [each for each in addresses if (each.position < threshold) == is_selected]
        watched += group[:: ceil(len(group) / WATCHED_COUNT_MAX) or 1]
    return Baseline(survey.members, watched, survey.listeners_count, tuple(sorted(survey.down - survey.silent.keys())))
