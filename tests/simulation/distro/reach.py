"""Which processes can exchange messages, directly or through others, and since when. These are facts, not opinions."""

from collections.abc import Callable, Sequence
from math import inf
from typing import Final, Protocol

from nacos_core.consensus.distro.timing import DISTRO_SUSPICIOUS_SECONDS
from simulation.distro.network import Network
from simulation.distro.node import Process
from simulation.timeline import Timeline

AWAY_SECONDS: Final = DISTRO_SUSPICIOUS_SECONDS + 2.0
"""A process that has been paused or cut off from the majority for this time must have noticed it."""


class Connected(Protocol):
    """The parts of a cluster that decide about reachability."""

    timeline: Timeline
    network: Network
    members: tuple[str, ...]

    def processes(self) -> Sequence[Process]:
        """Return the running processes."""


class Reach:
    """The paths between the processes of a cluster."""

    def __init__(self, cluster: Connected) -> None:
        self._cluster = cluster
        self._away_since: dict[Process, float] = {}
        self._away_until: dict[Process, float] = {}

    def joined_since(self, one: Process, other: Process) -> float:
        """Return the time since which one path between two processes has had no fault; infinite if there is none."""
        return self._find_paths(one, self._cluster.network.good_since).get(other, inf)

    def in_majority_since(self, process: Process) -> float:
        """Return the time since which a process has had paths without faults to a majority; infinite if it has not."""
        return self._majority_since(self._find_paths(process, self._cluster.network.good_since))

    def is_away(self, process: Process) -> bool:
        """Return whether a process has been paused or cut off from the majority for long enough to notice it."""
        return self._cluster.timeline.now - self._away_since.get(process, inf) >= AWAY_SECONDS

    def was_away_after(self, process: Process, time: float) -> bool:
        """Return whether ``is_away`` was true at some moment after ``time``."""
        return self._away_until.get(process, -inf) > time

    def look(self) -> None:
        """Record which processes are away. Call this regularly."""
        now = self._cluster.timeline.now
        for process in self._cluster.processes():
            if self._majority_since(self._find_paths(process, self._uncut_since)) < inf:
                self._away_since.pop(process, None)
                continue
            self._away_since.setdefault(process, now)
            if self.is_away(process):
                self._away_until[process] = now

    def _uncut_since(self, one: Process, other: Process) -> float:
        """Count a link as working if any message may pass, however slow or lossy it is."""
        is_cut = self._cluster.network.links.is_cut
        is_dead = is_cut(one.node_id, other.node_id) and is_cut(other.node_id, one.node_id)
        return inf if is_dead or not (one.is_running and other.is_running) else 0.0

    def _majority_since(self, paths: dict[Process, float]) -> float:
        times, half_count = sorted(paths.values()), len(self._cluster.members) // 2
        return times[half_count] if len(times) > half_count else inf

    def _find_paths(self, start: Process, good_since: Callable[[Process, Process], float]) -> dict[Process, float]:
        """Return the age of the oldest path to each process, with Dijkstra's algorithm."""
        usable = [each for each in self._cluster.processes() if not each.is_leaving and not each.is_removed]
        if start not in usable:
            return {}
        found: dict[Process, float] = {}
        candidates = {each: start.running_since if each is start else inf for each in usable}
        while candidates:
            nearest = min(candidates, key=candidates.__getitem__)
            since = found[nearest] = candidates.pop(nearest)
            for each, known in candidates.items():
                candidates[each] = min(known, max(since, good_since(nearest, each)))
        return found
