"""Brings the evidence of a rollout up to date with a survey and the readings of its checks."""

from typing import Final

from msgspec.structs import replace

from nacos_core.features.changes.rollouts.evidence import SUSPECTS_COUNT_MAX, Evidence
from nacos_core.features.changes.rollouts.findings import find_disturbing
from nacos_core.features.changes.rollouts.state import Rollout
from nacos_core.features.changes.rollouts.survey import Survey
from nacos_core.features.changes.rollouts.verdicts import Readings, assess

DEATHS_COUNT_MIN: Final = 2
"""New clients that must end at one address, so that it is no chance."""


def gather(rollout: Rollout, stored: Evidence, survey: Survey, readings: Readings | None) -> Evidence:
    """Return the evidence after a survey. ``readings`` are those of the present round, if it has any yet."""
    canaries = rollout.canaries
    is_calm = not (survey.silent or find_disturbing(rollout, survey))
    verdicts = stored.verdicts if readings is None else assess(rollout, stored.checks, readings, stored.good_before)
    has_failed = is_calm and readings is not None and any(each.state == "bad" for each in verdicts)
    listening = {ip for ip, each in survey.addresses.items() if each.listeners_count}
    unheard = survey.readers.union(set(stored.unheard).difference(survey.departed.values())) - listening
    dying = {ip for ip, count in survey.deaths.items() if is_calm and count >= DEATHS_COUNT_MIN}.union(stored.dying)
    counted, connections = stored.count_clients(canaries), {it for each in canaries for it in each.connections}
    applied = {each.ip for each in canaries if each.ip in survey.applied}.union(ip for ip, _ in survey.finished)
    return replace(
        counted,
        clients_count=counted.clients_count + sum(each not in connections for _, each in survey.finished),
        verdicts=verdicts,
        has_check_failed=stored.has_check_failed or has_failed,
        applied_count=len(applied - survey.rejections.keys()),
        rejected_count=len(survey.rejections),
        rejection=survey.rejections[min(survey.rejections)] if survey.rejections else "",
        unheard=tuple(sorted(unheard)[:SUSPECTS_COUNT_MAX]),
        dying=tuple(sorted(dying)[:SUSPECTS_COUNT_MAX]),
    )
