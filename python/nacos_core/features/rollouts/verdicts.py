"""Compares the readings of the outside checks with those before the step (docs/reference/rollouts.md)."""

from collections.abc import Collection, Container, Iterable, Mapping, Sequence
from typing import Final

import msgspec

from nacos_core.domain.rollouts.checks import NAMES, Checks
from nacos_core.features.rollouts.checks import Reading
from nacos_core.features.rollouts.cohorts import Cohort, add_names
from nacos_core.features.rollouts.evidence import Verdict
from nacos_core.features.rollouts.findings import is_clearly_worse, name_some
from nacos_core.features.rollouts.state import Rollout
from nacos_core.features.rollouts.survey import Survey
from nacos_core.results.rollouts import Kind

PROBED_COUNT_MAX: Final = 64
"""Instances with the new version whose health path is read, unless there are more cohorts."""
PROBED_OTHERS_COUNT_MAX: Final = 32
"""The same with the old version."""
_NOT_GOOD_BEFORE: Final = "; it had not passed before the change either"


class Sample(msgspec.Struct, frozen=True):
    """The instances whose health path is read, each as host and port."""

    selected: Sequence[str] = ()
    others: Sequence[str] = ()
    cohorts: Sequence[tuple[Cohort, "Sample"]] = ()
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
    text = f"{NAMES[kind]} {'fails' if reading.state == 'bad' else 'cannot be read'}: {reading.detail}"
    if kind in good_before:
        return Verdict(kind, reading.state, text)
    return Verdict(kind, "unknown", text + _NOT_GOOD_BEFORE if rollout.step else text)


def _assess_health(rollout: Rollout, readings: Readings, good_before: Container[str]) -> Verdict:
    """Return the verdict of the worst cohort, with the counts of all."""
    sample, found = readings.sample, readings.by_target
    whole = _assess_sample(rollout, sample, found, good_before)
    parts = [(it, _assess_sample(rollout, part, found, good_before)) for it, part in sample.cohorts if part.selected]
    for state in ("bad", "unknown"):
        if failed := [(cohort, verdict) for cohort, verdict in parts if verdict.state == state]:
            text = add_names(failed[0][1].text, [cohort for cohort, _ in failed])
            return msgspec.structs.replace(whole, state=failed[0][1].state, text=text)
    return whole


def _assess_sample(
    rollout: Rollout, sample: Sample, found: Mapping[str, Reading], good_before: Container[str]
) -> Verdict:
    targets, others = (sample.selected, sample.others) if rollout.step else (sample.others, ())
    if not targets:
        return Verdict("health", "unknown", "the health path has no instance to probe")
    compared = [each for each in targets if each in good_before]
    controls = [each for each in others if each in good_before]
    bad = {each for each in (*targets, *others) if found[each].state == "bad"}
    # Silence may be a fault of the leader's network. The others show that; without them, only a connection does.
    silences = ("hanging", "unreached") if others else ("hanging",)
    troubled = bad.union(each for each in (*compared, *others) if found[each].silence in silences)
    is_worse = _is_worse(rollout, bad, compared, controls) or _is_worse(rollout, troubled, compared, controls or others)
    failing = [each for each in targets if each in troubled]
    unread = [each for each in targets if found[each].state == "unknown" and each not in troubled]
    good_count = len(targets) - len(failing) - len(unread)
    counts = good_count, len({each.rpartition(":")[0] for each in failing}) if rollout.step else 0
    if not is_worse and good_count * 100 >= len(targets) * (100 - rollout.tolerance_percent):
        return Verdict("health", "good", "", *counts)
    named, verb = (failing, "fails") if failing else (unread, "cannot be read")
    text = f"the health path {verb} on {len(named)} of {len(targets)} instances ({name_some(sorted(named))})"
    text += f": {found[named[0]].detail}"
    if failing and controls:
        text += f"; {len(troubled.intersection(controls))} of {len(controls)} others had troubles"
    if rollout.step and not any(each in good_before for each in named):
        text += _NOT_GOOD_BEFORE
    return Verdict("health", "bad" if is_worse else "unknown", text, *counts)


def _is_worse(rollout: Rollout, failing: set[str], canaries: Sequence[str], controls: Sequence[str]) -> bool:
    share = len(failing.intersection(controls)) / len(controls) if controls else 0
    return is_clearly_worse(len(failing.intersection(canaries)), len(canaries), share, rollout.tolerance_percent)
