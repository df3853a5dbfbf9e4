"""The facts that the result of a rollout rests on. They are replicated, and stay after its end."""

from collections.abc import Sequence
from typing import Final

import msgspec

from nacos_core.domain.rollouts.checks import NAMES, Checks
from nacos_core.features.changes.rollouts.checks import name_check
from nacos_core.features.changes.rollouts.reasons import say
from nacos_core.features.changes.rollouts.survey import Address
from nacos_core.features.changes.store.reasons import StoredReason
from nacos_core.results.rollouts import Kind, State

SUSPECTS_COUNT_MAX: Final = 100
"""Addresses that are kept in each list of suspects."""
_STATES: Final[dict[State, str]] = {"good": "passed", "bad": "failed", "unknown": "no result"}


class Verdict(msgspec.Struct, frozen=True, array_like=True):
    """The latest result of an outside check."""

    kind: Kind
    state: State
    reason: StoredReason = ""
    """Why it is not good."""
    good_count: int = 0
    """Instances whose health path is good."""
    failing_count: int = 0
    """Addresses with the new version whose health path fails."""


class Evidence(msgspec.Struct, frozen=True, array_like=True):
    """The evidence of one rollout. It counts the canaries of the latest round, and those that have ended in order."""

    checks: Checks = Checks()
    verdicts: tuple[Verdict, ...] = ()
    good_before: tuple[str, ...] = ()
    """The checks and instances that were good when the step began."""
    has_check_failed: bool = False
    """A check was bad in this round, even if it has recovered."""
    clients_count: int = 0
    instances_count: int = 0
    applied_count: int = 0
    """Addresses that have reported that they have applied the new version."""
    rejected_count: int = 0
    rejection: str = ""
    """The reason that one client gave."""
    unheard: tuple[str, ...] = ()
    """Addresses that have read the new version and do not listen."""
    dying: tuple[str, ...] = ()
    """Addresses at which several new clients have ended after they had read the new version."""
    passed_ms: int = 0
    """For how long the earlier steps were watched, without their repeated rounds."""
    allowed_count: int = 0
    """How often a person has continued it without evidence."""

    def count_clients(self, canaries: Sequence[Address]) -> Evidence:
        """Return the evidence with the clients and instances of these addresses."""
        return msgspec.structs.replace(
            self,
            clients_count=sum(each.listeners_count for each in canaries),
            instances_count=sum(each.healthy_count for each in canaries),
        )

    def without_codes(self) -> Evidence:
        """Return the evidence as it is stored before ``Rules.stores_reason_codes``."""
        verdicts = tuple(msgspec.structs.replace(each, reason=str(each.reason)) for each in self.verdicts)
        return msgspec.structs.replace(self, verdicts=verdicts)

    def find_verdict(self, kind: Kind) -> Verdict:
        """Return the latest result of a check."""
        unread = Verdict(kind, "unknown", name_check(kind) + say("unread"))
        return next((each for each in self.verdicts if each.kind == kind), unread)


def summarize(evidence: Evidence, addresses_count: int, seconds: int) -> str:
    """Return in words how many clients were watched, for how long, and by which signals."""
    parts = [_describe_watch(evidence, addresses_count, seconds) if addresses_count else "watched no client"]
    for kind in evidence.checks.kinds:
        verdict = evidence.find_verdict(kind)
        where = (
            f" on {count_of(verdict.good_count, 'instance')}" if verdict.state == "good" and kind == "health" else ""
        )
        state = _STATES[verdict.state] + where if addresses_count else _STATES["unknown"]
        parts.append(f"{NAMES[kind]}: {state}")
    if not evidence.checks.kinds:
        parts.append("no outside check")
    if evidence.unheard:
        parts.append(f"{count_of(len(evidence.unheard), 'address')} read the new version without listening")
    if evidence.allowed_count:
        parts.append(f"a person allowed {count_of(evidence.allowed_count, 'step')} without evidence")
    return "; ".join(parts)


def _describe_watch(evidence: Evidence, addresses_count: int, seconds: int) -> str:
    watched = count_of(addresses_count, "address")
    if evidence.clients_count:
        watched = f"{count_of(evidence.clients_count, 'client')} at {watched}"
    signals = ["connections"]
    if evidence.instances_count:
        signals.append(count_of(evidence.instances_count, "registered instance"))
    reports = "no client reported whether it applied the version"
    if evidence.applied_count or evidence.rejected_count:
        reports = f"addresses that reported: {evidence.applied_count} applied, {evidence.rejected_count} rejected"
    return f"watched {watched} for {seconds} s: {', '.join(signals)}; {reports}"


def count_of(count: int, noun: str) -> str:
    """Return a number with its noun."""
    return f"{count} {noun}" + ("" if count == 1 else "es" if noun.endswith("s") else "s")
