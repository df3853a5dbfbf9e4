"""Compares the readings of the outside checks with those before the step (docs/reference/rollouts.md)."""

from collections.abc import Collection, Container, Iterable, Mapping, Sequence
from typing import Final

import msgspec

from nacos_core.common.addresses import host_of
from nacos_core.domain.rollouts.checks import Checks
from nacos_core.features.changes.rollouts.checks import Reading, name_check
from nacos_core.features.changes.rollouts.cohorts import Cohort, add_names
from nacos_core.features.changes.rollouts.evidence import Verdict
from nacos_core.features.changes.rollouts.findings import is_clearly_worse, name_some
from nacos_core.features.changes.rollouts.reasons import join_reasons, say, verbatim, with_cause, with_examples
from nacos_core.features.changes.rollouts.state import Rollout
from nacos_core.features.changes.rollouts.survey import Survey
from nacos_core.features.changes.store.reasons import Reason
from nacos_core.old_data.stored_reasons import read_reason
from nacos_core.results.rollouts import Kind, State

PROBED_COUNT_MAX: Final = 64
"""Instances with the new version whose health path is read, unless there are more cohorts."""
PROBED_OTHERS_COUNT_MAX: Final = 32
"""The same with the old version."""


class Sample(msgspec.Struct, frozen=True):
    """The instances whose health path is read, each as host and port."""

    selected: Sequence[str] = ()
    others: Sequence[str] = ()
    cohorts: Sequence[tuple[Cohort, Sample]] = ()
    """The part of each cohort, if there are several."""


class Readings(msgspec.Struct, frozen=True):
    """The results of reading all checks once."""

    began_ms: int
    sample: Sample
    by_target: dict[str, Reading]
    """By instance, and by the kinds of the other checks."""

    @property
    def good_targets(self) -> tuple[str, ...]:
        """The targets whose reading is good."""
        return tuple(sorted(target for target, each in self.by_target.items() if each.state == "good"))


def choose_sample(
    rollout: Rollout, survey: Survey, locations: Mapping[str, Iterable[str]], good_before: Container[str]
) -> Sample:
    """Choose among the instances of the listeners. ``locations`` has their hosts and ports by address.

    The others are those that get the new version next, so the next step has instances that were read before it.
    """
    positions: dict[str, int] = {}
    by_listener: dict[str, list[str]] = {}
    for ip, instances_ip in (*((ip, ip) for ip in survey.addresses), *survey.aliases):
        if (address := survey.addresses.get(ip)) and address.listeners_count:
            positions |= dict.fromkeys(locations.get(instances_ip, ()), address.position)
            by_listener.setdefault(ip, []).extend(locations.get(instances_ip, ()))

    def take(instances: Iterable[str], parts_count: int) -> Sample:
        ordered = sorted(set(instances), key=lambda each: (positions[each], each))
        others = [each for each in ordered if not rollout.share.selects(positions[each])]
        selected = [each for each in reversed(ordered) if rollout.share.selects(positions[each])]
        selected.sort(key=lambda each: each not in good_before)
        return Sample(
            selected[: max(2, PROBED_COUNT_MAX // parts_count)],
            others[: max(2, PROBED_OTHERS_COUNT_MAX // parts_count)],
        )

    if len(survey.cohorts) < 2:
        return take(positions, 1)
    count = len({each.ips for each in survey.cohorts})
    parts = [(it, take((each for ip in it.ips for each in by_listener.get(ip, ())), count)) for it in survey.cohorts]
    selected = sorted({each for _, part in parts for each in part.selected})
    return Sample(selected, sorted({each for _, part in parts for each in part.others}), parts)


def assess(rollout: Rollout, checks: Checks, readings: Readings, good_before: Collection[str]) -> tuple[Verdict, ...]:
    """Return the verdict of each check. It is bad only if the check was good before the step."""
    return tuple(
        _assess_health(rollout, readings, good_before)
        if kind == "health"
        else _assess_single(rollout, kind, readings.by_target[kind], good_before)
        for kind in checks.kinds
    )


def _assess_single(rollout: Rollout, kind: Kind, reading: Reading, good_before: Container[str]) -> Verdict:
    if reading.state == "good":
        return Verdict(kind, "good")
    if reading.state == "bad":
        reason = name_check(kind) + say("fails") + verbatim(" ") + reading.detail
    else:
        reason = with_cause(name_check(kind) + say("unreadable"), reading.detail)
    if kind in good_before:
        return Verdict(kind, reading.state, reason)
    return Verdict(kind, "unknown", join_reasons(reason, say("check-never-passed")) if rollout.step else reason)


def _assess_health(rollout: Rollout, readings: Readings, good_before: Container[str]) -> Verdict:
    """Return the verdict of the worst cohort, with the counts of all."""

    def assess_sample(sample: Sample) -> Verdict:
        return _HealthComparison(rollout, sample, readings.by_target, good_before).assess()

    whole = assess_sample(readings.sample)
    parts = [(cohort, assess_sample(part)) for cohort, part in readings.sample.cohorts if part.selected]
    for state in ("bad", "unknown"):
        failed = [(cohort, verdict) for cohort, verdict in parts if verdict.state == state]
        if failed:
            _, first = failed[0]
            reason = add_names(read_reason(first.reason), [cohort for cohort, _ in failed])
            return msgspec.structs.replace(whole, state=first.state, reason=reason)
    return whole


class _HealthComparison:
    """The readings of the health path on the instances of one sample."""

    def __init__(
        self, rollout: Rollout, sample: Sample, readings: Mapping[str, Reading], good_before: Container[str]
    ) -> None:
        self._rollout, self._readings, self._good_before = rollout, readings, good_before
        # Before the first step no instance has the new version, and the check must prove itself on the others.
        self._judged, self._others = (sample.selected, sample.others) if rollout.step else (sample.others, ())
        # Only an instance that was good before the step can show the effect of the step.
        self._canaries = [each for each in self._judged if each in good_before]
        self._controls = [each for each in self._others if each in good_before]

    def assess(self) -> Verdict:
        """Return the verdict: bad if the canaries are clearly worse, and good if almost all of them answer well."""
        if not self._judged:
            return Verdict("health", "unknown", name_check("health") + say("no-instance"))
        bad = self._find_in_state("bad", (*self._judged, *self._others))
        troubled = bad | self._find_silent()
        is_worse = self._is_worse(bad, self._controls) or self._is_worse(troubled, self._controls or self._others)

        failing = troubled.intersection(self._judged)
        unread = self._find_in_state("unknown", self._judged) - troubled
        good_count = len(self._judged) - len(failing) - len(unread)
        failing_count = len({host_of(each) for each in failing}) if self._rollout.step else 0
        if not is_worse and good_count * 100 >= len(self._judged) * (100 - self._rollout.tolerance_percent):
            return Verdict("health", "good", "", good_count, failing_count)
        reason = self._explain(troubled, unread)
        return Verdict("health", "bad" if is_worse else "unknown", reason, good_count, failing_count)

    def _find_in_state(self, state: State, instances: Iterable[str]) -> set[str]:
        return {each for each in instances if self._readings[each].state == state}

    def _find_silent(self) -> set[str]:
        # Silence may be a fault of the leader's network. The others show that; without them, only a connection does.
        silences = ("hanging", "unreached") if self._others else ("hanging",)
        return {each for each in (*self._canaries, *self._others) if self._readings[each].silence in silences}

    def _is_worse(self, failing: set[str], controls: Sequence[str]) -> bool:
        share = len(failing.intersection(controls)) / len(controls) if controls else 0
        failed_count = len(failing.intersection(self._canaries))
        return is_clearly_worse(failed_count, len(self._canaries), share, self._rollout.tolerance_percent)

    def _explain(self, troubled: set[str], unread: set[str]) -> Reason:
        """Name the failing instances, or else those that cannot be read, with the answer of the first."""
        failing = troubled.intersection(self._judged)
        if failing:
            named, predicate = failing, say("fails-on", count=len(failing), total=len(self._judged))
        else:
            named, predicate = unread, say("unreadable-on", count=len(unread), total=len(self._judged))
        first = next(each for each in self._judged if each in named)
        finding = with_examples(name_check("health") + predicate, name_some(sorted(named)))
        reasons = [with_cause(finding, self._readings[first].detail)]
        if failing and self._controls:
            troubled_count = len(troubled.intersection(self._controls))
            reasons.append(say("others", count=troubled_count, total=len(self._controls)))
        if self._rollout.step and named.isdisjoint(self._canaries):
            reasons.append(say("check-never-passed"))
        return join_reasons(*reasons)
