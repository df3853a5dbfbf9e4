"""Waiting for expected events."""

import time
from collections.abc import Callable

PATIENCE_S = 60.0
"""Much longer than a slow machine needs, so that only a missing event exceeds it.

Tests of speed do not use it. They compare with their own measurement, count steps or bytes, or use processor time. The
benchmarks measure the rest.
"""


def pause_after(began: float) -> None:
    """Sleep between two checks. The pauses grow, so that a long wait leaves the processors to other tests."""
    time.sleep(min(0.01 + (time.monotonic() - began) / 10, 0.25))


def wait_until[Value](read: Callable[[], Value]) -> Value:
    """Return the first true result."""
    began = time.monotonic()
    while not (value := read()):
        assert time.monotonic() < began + PATIENCE_S, "the condition did not come true"
        pause_after(began)
    return value
