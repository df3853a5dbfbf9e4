"""Proves with the kernel's counters that the machine kept a member from running.

The member's own log is no proof: it says "did not run" also while one of its own calls blocks.
"""

import os
import threading
import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple, Self

from nacos_core.consensus.raft.election_timeouts import TIMEOUT_SECONDS_MAX

STARVED_S = TIMEOUT_SECONDS_MAX / 2
"""A member is starved if it loses this much of one election timeout."""
_SAMPLE_S = 0.05
_STEAL_COLUMN = 8


class Sample(NamedTuple):
    at: float
    lost_s: float
    """The total time in which the member could have run, and did not."""


def find_longest_loss_s(samples: Sequence[Sample]) -> float:
    """Return the most time that was lost within one election timeout. One long wait is booked at its end."""
    longest_s, first = 0.0, 0
    for number, last in enumerate(samples):
        while first < number - 1 and last.at - samples[first].at > TIMEOUT_SECONDS_MAX:
            first += 1
        longest_s = max(longest_s, last.lost_s - samples[first].lost_s)
    return longest_s


class StarvationWatch:
    """Samples the waits of a process's main thread while the block runs."""

    def __init__(self, pid: int) -> None:
        self._pid = pid
        self._samples: list[Sample] = []
        self._is_over = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_exception: object) -> None:
        self._is_over.set()
        self._thread.join()

    @property
    def longest_loss_s(self) -> float:
        return find_longest_loss_s(self._samples)

    def _run(self) -> None:
        with suppress(FileNotFoundError, ProcessLookupError):  # without counters, nothing is proven
            self._take_sample()
            while not self._is_over.wait(_SAMPLE_S):
                self._take_sample()
            self._take_sample()

    def _take_sample(self) -> None:
        queued_ns = int(Path(f"/proc/{self._pid}/schedstat").read_text().split()[1])
        stolen_ticks = int(Path("/proc/stat").read_text().split(maxsplit=_STEAL_COLUMN + 1)[_STEAL_COLUMN])
        stolen_s = stolen_ticks / os.sysconf("SC_CLK_TCK") / (os.cpu_count() or 1)  # by the host of a virtual machine
        self._samples.append(Sample(time.monotonic(), queued_ns / 1e9 + stolen_s))
