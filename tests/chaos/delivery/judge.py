"""Judges the promise of delivery by the records of callbacks.

`status` notifies clients again. So the judge asks it only about a known fault, after its verdict on all others.
"""

from __future__ import annotations

import time
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from chaos.delivery.applications import FILES, SERVICES, wait_current

if TYPE_CHECKING:
    from chaos.delivery.applications import Application
    from chaos.delivery.site import Site

PROMISED_S = 10.0


@dataclass(frozen=True)
class KnownFault:
    """A fault after a new connection that no server can mend (docs/reference/compatibility.md)."""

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
    began, verdict, excusable = time.monotonic(), Verdict(), []
    wait_current(site.applications, site.current, began + PROMISED_S)
    for each in site.applications:
        fault = KNOWN_FAULTS.get(each.kind)
        excused = fault.subjects if fault and has_reconnections and (site.login or not fault.needs_logins) else ()
        promised = {name: state for name, state in site.current.items() if name not in excused}
        unconnected_s = UNCONNECTED_S.get(each.kind, 0.0) if has_reconnections else 0.0
        if wait_current([each], promised, began + unconnected_s + PROMISED_S + slack_s):
            verdict.broken[each] = f"lacks {', '.join(each.records.find_stale(promised))}"
        elif each.records.find_stale(site.current):
            excusable.append(each)
        else:
            verdict.delays_s[each.name] = each.records.delay_s(site.current, began)
    if excusable:
        for each in excusable:
            wait_current([each], site.current, began + UNCONNECTED_S.get(each.kind, 0.0) + PROMISED_S / 2)
        _check_named(site, excusable, verdict, began)
    return verdict


def _check_named(site: Site, stale: list[Application], verdict: Verdict, began: float) -> None:
    """Require a row of `status` for each application that is still stale once the command has answered."""
    rows = site.find_named()
    for each in stale:
        fault = KNOWN_FAULTS[each.kind]
        if own := [row for row in rows if row["version"].startswith(fault.version) and row["cause"] == fault.cause]:
            rows.remove(own[0])
            verdict.named.append(each)
        elif lacking := each.records.find_stale(site.current):
            verdict.broken[each] = f"lacks {', '.join(lacking)}, and status does not name it"
        else:
            verdict.delays_s[each.name] = each.records.delay_s(site.current, began)
