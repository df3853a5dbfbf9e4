"""Simulated time: scheduled events, random numbers and the trace."""

import hashlib
import heapq
import random
from collections import deque
from collections.abc import Callable
from typing import Any, Final

TRACE_LINES_KEPT: Final = 400


class Trace:
    """A trace with one line per event. It keeps the last lines and a digest of all lines."""

    def __init__(self, write: Callable[[str], None] | None = None) -> None:
        self.lines: deque[str] = deque(maxlen=TRACE_LINES_KEPT)
        self._digest = hashlib.sha256()
        self._write = write

    def add(self, line: str) -> None:
        """Add an event."""
        self.lines.append(line)
        self._digest.update(line.encode() + b"\n")
        if self._write is not None:
            self._write(line)

    @property
    def digest(self) -> str:
        """Return the digest of all lines. Runs with the same digest were identical."""
        return self._digest.hexdigest()


class Timeline:
    """Scheduled calls in the order of their times. Calls with the same time keep the order in which they were added.

    Args:
        trace: None saves the time for the description of events.
    """

    def __init__(self, seed: int, trace: Trace | None = None) -> None:
        self.now = 0.0
        self.events_count = 0
        self._seed = seed
        self._trace = trace
        self._heap: list[tuple[float, int, Callable[..., None], tuple[Any, ...]]] = []
        self._next_number = 0

    def rng(self, name: str) -> random.Random:
        """Return random numbers for one purpose. An additional draw for one purpose does not change the others."""
        return random.Random(f"{self._seed}/{name}")

    def at(self, time: float, call: Callable[..., None], *arguments: Any) -> None:
        """Schedule a call at ``time``."""
        self._next_number += 1
        heapq.heappush(self._heap, (time, self._next_number, call, arguments))

    def after(self, delay_seconds: float, call: Callable[..., None], *arguments: Any) -> None:
        """Schedule a call after ``delay_seconds``."""
        self.at(self.now + delay_seconds, call, *arguments)

    @property
    def next_time(self) -> float:
        """Return the time of the next scheduled call."""
        return self._heap[0][0] if self._heap else float("inf")

    def run_until(self, end: float) -> None:
        """Run all calls that are due until ``end``."""
        heap = self._heap
        while heap and heap[0][0] <= end:
            self.now, _, call, arguments = heapq.heappop(heap)
            self.events_count += 1
            call(*arguments)
        self.now = end

    @property
    def is_traced(self) -> bool:
        """Return whether events are traced, so that callers describe them only if necessary."""
        return self._trace is not None

    def note(self, source: str, text: str) -> None:
        """Add a line to the trace: time, source, text."""
        if self._trace is not None:
            self._trace.add(f"{self.now:.6f} {source} {text}")
