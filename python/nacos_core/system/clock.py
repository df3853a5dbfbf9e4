"""Clocks. This is the only module that reads wall-clock time; all others receive a ``WallClock``.

The log has a time of its own (``replication.log_time``).

A node has two clocks. Timestamps in responses and tokens use the wall clock. Durations and deadlines use
trio's clock, which is monotonic and can be replaced in tests. The Rust core only receives wall-clock time. When the
wall clock is set, a ``SteppingClock`` informs the core, which shifts its deadlines, so that no client beat becomes
overdue by the change.
"""

import time
from collections.abc import Callable
from typing import Final

from nacos_core.system.platforms import PLATFORM
from nacos_core.system.uptime import Uptime

CLOCK_STEP_MS_MIN: Final = 100
"""Smaller differences from the expected time are not treated as a step of the wall clock."""


type WallClock = Callable[[], int]
"""Returns milliseconds since 1970."""


_IMPORTED: Final = time.perf_counter()

monotonic_seconds: Final = PLATFORM.monotonic_seconds
"""Returns the time of a monotonic clock. Libraries such as freezegun replace ``time.monotonic``, but not this."""


def system_wall_clock() -> int:
    """Return the time of the system clock in milliseconds since 1970."""
    return time.time_ns() // 1_000_000


def uptime_seconds() -> float:
    """Return the time of a monotonic clock that goes on while the machine sleeps."""
    return PLATFORM.uptime_ns() / 1e9


def system_uptime() -> Uptime:
    """Return the time since the boot of the machine, including the time in which it slept."""
    return Uptime(lambda: PLATFORM.uptime_ns() // 1_000_000, PLATFORM.boot_id())


class SteppingClock:
    """A ``WallClock`` that detects when the underlying clock was set.

    Args:
        wall_clock: the clock that may be set at any time.
        steady_seconds: a monotonic clock.
        stepped: called with the change in milliseconds, negative if the clock was set back, before the new time is
            returned.
    """

    def __init__(
        self, wall_clock: WallClock, steady_seconds: Callable[[], float], stepped: Callable[[int], None]
    ) -> None:
        self._wall_clock = wall_clock
        self._steady_seconds = steady_seconds
        self._stepped = stepped
        self._ahead_ms = wall_clock() - int(steady_seconds() * 1000)

    def __call__(self) -> int:
        """Return milliseconds since 1970."""
        wall_ms = self._wall_clock()
        by_ms = wall_ms - int(self._steady_seconds() * 1000) - self._ahead_ms
        # Smaller differences are slewing and rounding. They accumulate until they count as a step too.
        if abs(by_ms) >= CLOCK_STEP_MS_MIN:
            self._ahead_ms += by_ms
            self._stepped(by_ms)
        return wall_ms


def unfrozen_wall_clock() -> WallClock:
    """Return a clock that starts at the time of the system, and that freezegun and time-machine cannot stop or set."""
    offset_ns = PLATFORM.wall_ns() - PLATFORM.uptime_ns()
    return lambda: (PLATFORM.uptime_ns() + offset_ns) // 1_000_000


def process_age_ms() -> int:
    """Return the age of this process, including the start of the interpreter if the system provides its start time."""
    age_seconds = PLATFORM.process_age_seconds()
    return round((time.perf_counter() - _IMPORTED if age_seconds is None else age_seconds) * 1000)


def elapsed_seconds() -> float:
    """Return the time of a monotonic clock; for metrics only, never for rules."""
    return monotonic_seconds()


def wall_nanoseconds() -> int:
    """Return the system clock in nanoseconds since 1970; for traces only, never for rules."""
    return time.time_ns()


def process_cpu_seconds() -> float:
    """Return the CPU time used by all threads of this process; for metrics only, never for rules."""
    return time.process_time()


def timestamp(wall_ms: int) -> str:
    """Return a time in the format of error pages: ``2026-11-23T11:57:17.762+00:00``."""
    seconds, millis = divmod(wall_ms, 1000)
    return f"{time.strftime('%Y-%m-%dT%H:%M:%S', time.gmtime(seconds))}.{millis:03d}+00:00"
