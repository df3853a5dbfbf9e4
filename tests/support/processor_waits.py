"""Measures how long the programs of a test wait for a processor, so that limits hold on a busy machine, too.

Linux counts for each thread how long it was ready to run while no processor was free (proc(5), schedstat). On other
systems, and on an idle machine, the result is 0.
"""

from __future__ import annotations

import os
import time
from collections import deque
from pathlib import Path

from support.patience import PATIENCE_S

IDLE_S = 0.1
"""The threads of a test wait less than this on an idle machine."""

Waits = dict[tuple[int, int], float]
"""Seconds by process and thread."""


class ProcessorWaits:
    """The waits of this process and all processes that it has started, recorded at several times."""

    def __init__(self) -> None:
        self._recorded: deque[tuple[float, Waits]] = deque(maxlen=100)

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


def read_waits(process: int | None = None) -> Waits:
    """Return the waits of a process and its descendants; None: this process."""
    process = process or os.getpid()
    found: Waits = {}
    tasks = Path(f"/proc/{process}/task")
    try:
        threads = [int(task.name) for task in tasks.iterdir()]
    except OSError:
        return found
    for thread in threads:
        try:
            found[process, thread] = int((tasks / str(thread) / "schedstat").read_text().split()[1]) / 1e9
            children = (tasks / str(thread) / "children").read_text().split()
        except OSError:  # the thread has ended, or the kernel does not count waits
            continue
        for child in children:
            found |= read_waits(int(child))
    return found
