"""Counts work instead of time, so that a test of a cost has the same result on every machine."""

import sys
from collections.abc import Callable
from types import FrameType
from typing import Any


def within_steps[T](steps_max: int, call: Callable[..., T], *arguments: object) -> T:
    """Return the result of a call. Fail as soon as it has run more than `steps_max` lines of Python."""
    steps = 0

    def count(frame: FrameType, event: str, argument: object) -> Any:
        nonlocal steps
        steps += 1
        assert steps <= steps_max, f"more than {steps_max} steps"
        return count

    before = sys.gettrace()
    sys.settrace(count)
    try:
        return call(*arguments)
    finally:
        sys.settrace(before)
