"""Waits for descriptors, at first without sleeping.

A processor that has slept wakes late and with cold caches, above all in a virtual machine. That is a fifth of the time
of a lone write to a fast disk.
"""

from collections.abc import Callable
from math import inf
from typing import Final, TypeAlias

from nacos_core.system.clock import monotonic_seconds
from nacos_core.system.platforms import PLATFORM

SPIN_SECONDS: Final = 0.0004
WASTED_SHARE_MAX: Final = 0.05
"""Share of the time for spins that end late or without an event, as with a slow disk or a busy machine."""
_SAVED_SECONDS_MAX: Final = 0.1
"""The time over which an unused share adds up."""

Events: TypeAlias = list[tuple[int, int]]


class Spinner:
    """Spins for as long as that pays.

    Args:
        poll: waits for so many milliseconds, like the method of ``select.poll``.
    """

    def __init__(self, poll: Callable[[int], Events], now: Callable[[], float] = monotonic_seconds) -> None:
        self._poll = poll
        self._now = now
        self._rests_until = -inf

    def wait(self, sleep_ms: int) -> Events:
        """Return the first events. After the spin, sleep for at most this time."""
        poll, began = self._poll, self._now()
        if began < self._rests_until:
            return poll(sleep_ms)
        while True:
            events = poll(0)
            spent_seconds = self._now() - began
            if spent_seconds >= SPIN_SECONDS:
                break
            if events:
                return events
            PLATFORM.yield_processor()  # the awaited thread or process may need this processor
        self._rests_until = max(self._rests_until, began - _SAVED_SECONDS_MAX) + spent_seconds / WASTED_SHARE_MAX
        return events or poll(sleep_ms)
