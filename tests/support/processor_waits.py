"""Measures how long the programs of a test wait for a processor, so that limits hold on a busy machine, too.

Linux counts for each thread how long it was ready to run while no processor was free (proc(5), schedstat). On other
systems, and on an idle machine, the result is 0.
"""

from __future__ import annotations

import os
import time
from collections import defaultdict, deque

from support.patience import PATIENCE_S

IDLE_S = 0.1
"""The threads of a test wait less than this on an idle machine."""

Waits = dict[tuple[int, int], float]
"""Seconds by process and thread."""


class ProcessorWaits:
    """The waits of this process and all processes that it has started, recorded at several times."""

    def __init__(self) -> None:
        self._recorded: deque[tuple[float, Waits]] = deque(maxlen=2000)

    def record(self) -> None:
        """Record the current waits. Call this before an action whose duration is limited."""
        self._recorded.append((time.monotonic(), read_waits()))

    def delay_s(self, since: float) -> float:
        """Return by how much waits for a processor may have delayed an event since the first record after `since`."""
        before = next((waits for at, waits in list(self._recorded) if at >= since), None)
        return 0.0 if before is None else delay_between(before, read_waits())


def delay_between(before: Waits, after: Waits) -> float:
    """Return the sum of the longest waits of each process: an event passes from one process to the next."""
    longest: dict[int, float] = {}
    for (process, thread), waited_s in after.items():
        since_s = waited_s - before.get((process, thread), 0.0)
        longest[process] = max(longest.get(process, 0.0), since_s)
    return min(max(0.0, sum(longest.values()) - IDLE_S), PATIENCE_S)


def read_waits() -> Waits:
    """Return the waits of this process and its descendants."""
    found: Waits = {}
    children = children_by_parent()
    processes = [os.getpid()]
    while processes:
        process = processes.pop()
        processes += children[process]
        for thread in list_numbers(f"/proc/{process}/task"):
            if counters := read_text(f"/proc/{process}/task/{thread}/schedstat"):
                found[process, thread] = int(counters.split()[1]) / 1e9
    return found


def children_by_parent() -> defaultdict[int, list[int]]:
    """Read the parent of every process, because not all kernels list the children of a process."""
    children = defaultdict(list)
    for process in list_numbers("/proc"):
        if status := read_text(f"/proc/{process}/stat"):
            children[int(status.rpartition(")")[2].split()[1])].append(process)
    return children


def list_numbers(folder: str) -> list[int]:
    try:
        return [int(name) for name in os.listdir(folder) if name.isdigit()]
    except OSError:  # the process has ended, or this is not Linux
        return []


def read_text(path: str) -> str:
    try:
        with open(path, "rb", buffering=0) as file:
            return file.read(4096).decode(errors="replace")
    except OSError:  # the thread has ended, or the kernel does not count waits
        return ""
