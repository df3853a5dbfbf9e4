"""Judges the promise of delivery by the records of callbacks.

`status` notifies clients again. So the judge asks it only about a known fault, and only after the promised time.
"""

import time
from collections import defaultdict
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from chaos.delivery.applications import FILES, SERVICES, Application, wait_current

if TYPE_CHECKING:
    from chaos.delivery.site import Site

PROMISED_S = 10.0


@dataclass(frozen=True)
class KnownFault:
    """A fault after a new connection that no server can mend (docs/reference/differences.md)."""

    version: str
    subjects: tuple[str, ...]
    cause: str
    needs_logins: bool


KNOWN_FAULTS = {
    "go-2.2": KnownFault("Nacos-Go-Client:v2.2", FILES, "not-listening", needs_logins=True),
    "rust": KnownFault("Nacos-Rust-Client", FILES, "not-listening", needs_logins=True),
    "python": KnownFault("Nacos-Python-Client:v", SERVICES, "not-subscribed", needs_logins=False),
}

UNCONNECTED_S = {"rust": 12.0}
"""This client notices a dead member only at its next health check. The promise is for connected applications."""


@dataclass
class Verdict:
    delays_s: dict[str, float] = field(default_factory=dict)
    """Of the applications that became current in time."""
    named: list[Application] = field(default_factory=list)
    broken: dict[Application, str] = field(default_factory=dict)

    def describe(self) -> str:
        parts = [f"{len(self.delays_s)} current"]
        if slowest := max(self.delays_s, key=self.delays_s.get, default=""):
            parts[0] += f", the last ({slowest}) after {self.delays_s[slowest]:.2f} s"
        if self.named:
            parts.append(f"named by status: {', '.join(each.name for each in self.named)}")
        return "; ".join([*parts, *(f"BROKEN: {each.name} {why}" for each, why in self.broken.items())])


def judge(site: Site, *, has_reconnections: bool, slack_s: float = 0.0) -> Verdict:
    """Judge the applications. Call this as soon as the last change is acknowledged."""
    began, verdict, by_deadline = time.monotonic(), Verdict(), defaultdict(list)
    for each in site.applications:
        by_deadline[began + UNCONNECTED_S.get(each.kind, 0.0) * has_reconnections + PROMISED_S].append(each)
    for deadline, applications in sorted(by_deadline.items()):
        excusable = []
        for each in wait_current(applications, site.current, deadline):
            fault = KNOWN_FAULTS.get(each.kind)
            excused = fault.subjects if fault and has_reconnections and (site.login or not fault.needs_logins) else ()
            promised = {name: state for name, state in site.current.items() if name not in excused}
            if wait_current([each], promised, deadline + slack_s):
                verdict.broken[each] = f"lacks {', '.join(each.records.find_stale(promised))}"
            elif each.records.find_stale(site.current):
                excusable.append(each)
        if excusable:
            _check_named(site, excusable, verdict)
        for each in set(applications) - {*verdict.named, *verdict.broken}:
            verdict.delays_s[each.name] = each.records.delay_s(site.current, began)
    return verdict


def _check_named(site: Site, stale: list[Application], verdict: Verdict) -> None:
    """Require a row of `status` for each application that is still stale once the command has answered."""
    rows = site.find_named()
    for each in stale:
        fault, lacking = KNOWN_FAULTS[each.kind], each.records.find_stale(site.current)
        own = [row for row in rows if row["version"].startswith(fault.version) and row["cause"] == fault.cause]
        if lacking and own:
            rows.remove(own[0])
            verdict.named.append(each)
        elif lacking:
            verdict.broken[each] = f"lacks {', '.join(lacking)}, and status does not name it"
