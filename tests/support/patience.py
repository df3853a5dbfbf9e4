"""Waiting for expected events."""

import time
from collections.abc import Callable
from typing import TypeVar

Value = TypeVar("Value")

PATIENCE_S = 60.0
"""Much longer than a slow machine needs, so that only a missing event exceeds it.

Tests of speed do not use it. They compare with their own measurement, count steps or bytes, or use processor time. The
benchmarks measure the rest.
"""


def wait_until(read: Callable[[], Value]) -> Value:
    """Return the first true result."""
    end = time.monotonic() + PATIENCE_S
    while not (value := read()):
        assert time.monotonic() < end, "the condition did not come true"
        time.sleep(0.01)
    return value
