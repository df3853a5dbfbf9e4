"""Compares the observations of a run with the promises. The time is an argument, in seconds since the start."""

from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from itertools import pairwise
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from chaos.memory import MemoryWatch

LOST_WRITES = "lost writes"
SHORT_QUERIES = "queries that lacked a live instance"
SHORT_PUSHES = "pushes that lacked a live instance"
OTHER = "other broken promises"
CALM = "the time without faults"
EXAMPLES_COUNT = 10


@dataclass(frozen=True, order=True)
class Violation:
    at: float
    kind: str
    text: str


@dataclass(frozen=True, order=True)
class Wait:
    """A time during which a client had an outdated value, or could not write."""

    seconds: float
    since: float
    client: str
    subject: str


class Judge:
    """The record of a run. Threads may add to it while another thread reads it.

    Args:
        bounds_s: the longest allowed wait of each client.
    """

    def __init__(self, bounds_s: Mapping[str, float]) -> None:
        self._bounds_s = bounds_s
        self._faults: list[tuple[float, str, float]] = []
        self._violations: list[Violation] = []
        self._writes: list[tuple[float, str, str]] = []
        self._lost: set[str] = set()
        self._peak_mib: dict[str, float] = {}
        self._watches: dict[str, MemoryWatch] = {}
        self._lists: list[str] = []
        self._changes: defaultdict[str, list[tuple[int, float]]] = defaultdict(list)
        self._received: defaultdict[tuple[str, str], list[tuple[float, int]]] = defaultdict(list)

    def begin_fault(self, at: float, name: str, extra_s: float = 0.0) -> None:
        """Attribute everything from now on to this fault, including its aftermath. `extra_s` extends the bounds."""
        self._faults.append((at, name, extra_s))

    def end_faults(self, at: float) -> None:
        """Attribute everything from now on to no fault."""
        self._faults.append((at, CALM, 0.0))

    def record_write(self, at: float, client: str, key: str) -> None:
        """Record that a write was acknowledged. A key always gets the same content."""
        self._writes.append((at, client, key))

    def written_keys(self, since: float = 0.0) -> list[str]:
        return list(dict.fromkeys(key for at, _, key in self._writes if at >= since))

    def record_loss(self, at: float, member: str, key: str) -> None:
        """Record that a member lacks an acknowledged write, although it has a later one. Each key counts once."""
        if key not in self._lost:
            self._lost.add(key)
            self._violations.append(Violation(at, LOST_WRITES, f"{member} lacks {key}"))

    def record_list(self, at: float, kind: str, reader: str, listed: Collection[str], live: Collection[str]) -> None:
        """Record a list of healthy instances. `kind` is SHORT_QUERIES or SHORT_PUSHES."""
        self._lists.append(kind)
        if missing := sorted(set(live) - set(listed)):
            self._violations.append(Violation(at, kind, f"{reader} got a list without {', '.join(missing)}"))

    def record_change(self, at: float, subject: str, version: int) -> None:
        """Record that a new version of a value was acknowledged. Versions rise."""
        self._changes[subject].append((version, at))

    def record_received(self, at: float, client: str, subject: str, version: int) -> None:
        """Record the version that a client has from now on."""
        self._received[client, subject].append((at, version))

    def record_violation(self, at: float, text: str) -> None:
        self._violations.append(Violation(at, OTHER, text))

    def record_memory(self, member: str, mib: float) -> None:
        self._peak_mib[member] = max(mib, self._peak_mib.get(member, 0.0))

    def record_watch(self, at: float, member: str, watch: MemoryWatch) -> None:
        """Record the memory of a member during a time without faults."""
        self._watches[member] = watch
        if watch.creeps:
            self.record_violation(at, f"the memory of {member} creeps")

    def stale_times(self, now: float) -> Iterator[Wait]:
        """Yield, for each value that a client held, the time from its replacement until the client dropped it."""
        for (client, subject), received in list(self._received.items()):
            changes, held = list(self._changes[subject]), [*received, (now, 0)]
            for (_, version), (dropped_at, _) in pairwise(held):
                newer = bisect_right(changes, version, key=lambda change: change[0])
                if newer < len(changes) and (replaced_at := changes[newer][1]) < dropped_at:
                    yield Wait(dropped_at - replaced_at, replaced_at, client, f"had an old {subject}")

    def write_pauses(self, now: float) -> Iterator[Wait]:
        """Yield the times between the acknowledged writes of each client."""
        last: dict[str, float] = {}
        for at, client, _ in list(self._writes):
            if client in last:
                yield Wait(at - last[client], last[client], client, "could not write")
            last[client] = at
        for client, at in last.items():
            yield Wait(now - at, at, client, "could not write")

    def violations(self, now: float) -> list[Violation]:
        """Return all broken promises in the order of time."""
        late = [
            Violation(wait.since + bound_s, OTHER, f"{wait.client} {wait.subject} for over {bound_s:.0f} s")
            for wait in (*self.stale_times(now), *self.write_pauses(now))
            if wait.seconds > (bound_s := self._circumstances(wait)[1])
        ]
        return sorted([*self._violations, *late])

    def report(self, now: float) -> str:
        violations = self.violations(now)
        counts = Counter(each.kind for each in violations)
        totals = Counter(self._lists) + Counter({LOST_WRITES: len(self._writes)})
        lines = [f"{sum(name != CALM for _, name, _ in self._faults)} faults in {now:.0f} s"]
        lines += [f"{kind}: {counts[kind]} of {totals[kind]}" for kind in (LOST_WRITES, SHORT_QUERIES, SHORT_PUSHES)]
        lines.append(f"{OTHER}: {counts[OTHER]}")
        for title, waits in (("stale", list(self.stale_times(now))), ("without a write", list(self.write_pauses(now)))):
            lines.append(f"longest time {title}:")
            for client in self._bounds_s:
                if wait := max((each for each in waits if each.client == client), default=None):
                    fault, bound_s = self._circumstances(wait)
                    lines.append(f"  {client:<10}{wait.seconds:5.1f} s of {bound_s:.0f} s allowed, during {fault}")
        if self._peak_mib:
            peaks = ", ".join(f"{member} {mib:.1f} MiB" for member, mib in self._peak_mib.items())
            lines.append(f"most memory after a fault: {peaks}")
        if self._watches:
            lines.append("memory in the last three quarters of the time without faults:")
            lines += [f"  {member:<10}{watch}" for member, watch in self._watches.items()]
        by_fault: defaultdict[str, list[Violation]] = defaultdict(list)
        for each in violations:
            by_fault[self._fault_at(each.at)[0]].append(each)
        for fault, found in by_fault.items():
            lines += [f"BROKEN during {fault}:", *describe(found)]
        return "\n".join([*lines, "promises were broken" if violations else "all promises held"])

    def _circumstances(self, wait: Wait) -> tuple[str, float]:
        """Return the fault and the bound of a wait. Its middle counts, because it may begin just before its fault."""
        fault, extra_s = self._fault_at(wait.since + wait.seconds / 2)
        return fault, self._bounds_s[wait.client] + extra_s

    def _fault_at(self, at: float) -> tuple[str, float]:
        found = ((name, extra_s) for began, name, extra_s in reversed(self._faults) if began <= at)
        return next(found, ("the start", 0.0))


def describe(violations: list[Violation]) -> list[str]:
    """Return a line for each of the first violations. Repetitions share a line."""
    times: defaultdict[str, list[float]] = defaultdict(list)
    for each in violations:
        times[each.text].append(each.at)
    lines = [
        f"  at {at[0]:.1f} s: {text}" + (f" ({len(at)} times, until {at[-1]:.1f} s)" if at[1:] else "")
        for text, at in times.items()
    ]
    more_count = len(lines) - EXAMPLES_COUNT
    return lines[:EXAMPLES_COUNT] + ([f"  and {more_count} more"] if more_count > 0 else [])
