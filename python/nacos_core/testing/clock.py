"""Time that a test can skip."""

import threading
from collections.abc import Callable
from math import ceil, inf
from typing import Final

import msgspec
import trio

from nacos_core.node.runtime import Runtime
from nacos_core.server.key_reader import ASKING_COUNT
from nacos_core.system.clock import WallClock, monotonic_seconds, unfrozen_wall_clock

_IDLE_SECONDS: Final = 1.0
"""Maximum wait for the effects of skipped time, if clients keep the server busy."""
_ASKING_SECONDS: Final = 10.0
"""Further wait for a process that reads keys. It may have to start first."""
_OVERSHOOT_SECONDS: Final = 1e-7
"""Added to each skip, so that rounding cannot leave a timer waiting that is due exactly at its end."""


class MovableClock(trio.abc.Clock):
    """The clocks of a node: they follow those of the system, plus the time that the test has skipped.

    A test that freezes time for its own code does not affect them, because later tests use the same node.

    Args:
        is_stopped: the clocks do not follow those of the system, so only skips move them.
    """

    def __init__(self, *, is_stopped: bool = False) -> None:
        self.is_stopped = is_stopped
        wall_clock = unfrozen_wall_clock()
        started_ms = wall_clock()
        self._wall_clock: WallClock = (lambda: started_ms) if is_stopped else wall_clock
        self._steady_seconds: Callable[[], float] = (lambda: 0.0) if is_stopped else monotonic_seconds
        self._skipped_ms = 0
        self._skipped_seconds = 0.0
        self.on_skip: Callable[[int], None] = lambda milliseconds: None
        """Called after each skip, before any task continues."""

    def skip(self, milliseconds: int) -> None:
        """Move both clocks forward. Call this only in the thread of the event loop, which then checks its timers."""
        self._skipped_ms += milliseconds
        self._skipped_seconds += milliseconds / 1000 + _OVERSHOOT_SECONDS
        self.on_skip(milliseconds)

    def wall_ms(self) -> int:
        """Return milliseconds since 1970."""
        return self._wall_clock() + self._skipped_ms

    def drive(self, runtime: Runtime) -> Runtime:
        """Return the runtime with this clock. If it is stopped, neither changes nor long responses wait for it."""
        if self.is_stopped:
            runtime = msgspec.structs.replace(runtime, merges_changes=False, pause=pause)
        return msgspec.structs.replace(runtime, wall_clock=self.wall_ms, skipped_seconds=lambda: self._skipped_seconds)

    def start_clock(self) -> None:
        """Implement ``trio.abc.Clock``."""

    def current_time(self) -> float:
        """Implement ``trio.abc.Clock``."""
        return self._steady_seconds() + self._skipped_seconds

    def deadline_to_sleep_time(self, deadline: float) -> float:
        """Implement ``trio.abc.Clock``."""
        left_seconds = deadline - self.current_time()
        return inf if self.is_stopped and left_seconds > 0 else left_seconds

    async def pass_time(self, seconds: float, steps: int) -> None:
        """Skip time in steps. After each step, wait until all tasks have handled their timeouts.

        Raises:
            ValueError: the time is negative.
        """
        if seconds < 0:
            raise ValueError(f"time only moves forward, got {seconds:g} s")
        milliseconds = round(seconds * 1000)
        await wait_until_idle()  # requests that have arrived belong to the time before
        for number in range(steps):
            self.skip(milliseconds * (number + 1) // steps - milliseconds * number // steps)
            await wait_until_idle()

    async def skip_pauses(self, is_done: Callable[[], bool], *, skipped_seconds: float, real_seconds: float) -> bool:
        """Run until ``is_done`` returns True, and skip the time in which all tasks wait. Return False after a timeout.

        Args:
            skipped_seconds: maximum time to skip.
            real_seconds: maximum duration of this call.
        """
        left_ms, end_at = round(skipped_seconds * 1000), monotonic_seconds() + real_seconds
        while not is_done():
            if monotonic_seconds() >= end_at:
                return False
            await wait_until_idle()
            pause_ms = ceil(min(trio.lowlevel.current_statistics().seconds_to_next_deadline * 1000, left_ms))
            if pause_ms > 0 and not is_done():
                left_ms -= pause_ms
                self.skip(pause_ms)
            elif not left_ms:
                await pause(0.001)
                if self.is_stopped:
                    self.skip(1)  # a slow thread has used up the time to skip, and its task may need a timer next
        return True


async def pause(seconds: float) -> None:
    """Wait for real time, which also passes while the clock of the event loop is stopped."""
    await trio.to_thread.run_sync(threading.Event().wait, seconds, abandon_on_cancel=True)


class _Steps(trio.abc.Instrument):
    """Counts how often the event loop has continued a task."""

    def __init__(self) -> None:
        self.count = 0

    def before_task_step(self, task: trio.lowlevel.Task) -> None:
        self.count += 1


async def wait_until_idle() -> None:
    """Wait until all other tasks wait for input or for time.

    ``trio.testing.wait_all_tasks_blocked`` does the same, but ``trio.testing`` loads pytest.
    """
    steps, end_at = _Steps(), monotonic_seconds() + _IDLE_SECONDS
    latest_at = end_at + _ASKING_SECONDS
    trio.lowlevel.add_instrument(steps)
    try:
        while monotonic_seconds() < end_at:
            if ASKING_COUNT.get():  # a scheduled change of keys may wait for that process
                await pause(0.001)
                end_at = max(end_at, min(monotonic_seconds() + _IDLE_SECONDS, latest_at))
                continue
            before = steps.count
            for _ in range(2):
                await trio.lowlevel.checkpoint()
            if steps.count == before + 2 and not ASKING_COUNT.get():  # a complete turn in which only this task ran
                return
    finally:
        trio.lowlevel.remove_instrument(steps)
