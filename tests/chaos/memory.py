"""The memory of the members during a run, and the rule that tells a creep from a step."""

import re
from collections.abc import Sequence
from pathlib import Path

CREEP_MIB_PER_MINUTE = 0.25
"""The allowed growth. Bounded caches, such as that of the log, need a part of it while they fill."""
NOISE_MIB = 0.25
"""Allocators take memory in pieces, which matters in a short watch."""


def read_own_mib(process_id: int) -> float:
    """Return the resident memory of a process without its program files, which the system loads and drops at will."""
    status = Path(f"/proc/{process_id}/status").read_text()
    return sum(map(int, re.findall(r"RssAnon:\s+(\d+) kB", status))) / 1024  # an ended process has no such line


def find_levels(samples: Sequence[float]) -> list[float]:
    """Return the lowest value of each quarter, which has no buffers of a request or a snapshot. The first warms up."""
    count = len(samples) // 4
    return [min(samples[quarter * count : (quarter + 1) * count]) for quarter in (1, 2, 3)]


class MemoryWatch:
    """Samples of one process in MiB, at equal intervals over `seconds`."""

    def __init__(self, samples: Sequence[float], seconds: float) -> None:
        self.levels = find_levels(samples)
        self.allowed_mib = CREEP_MIB_PER_MINUTE * seconds / 4 / 60 + NOISE_MIB
        """From one quarter to the next."""

    @property
    def creeps(self) -> bool:
        """Whether it grew too much twice in a row. A table that doubles its capacity grows once."""
        first, second, third = self.levels
        return min(second - first, third - second) > self.allowed_mib

    def __str__(self) -> str:
        levels = ", ".join(f"{each:.2f}" for each in self.levels)
        return f"{levels} MiB; two rises above {self.allowed_mib:.2f} MiB would be a creep"
