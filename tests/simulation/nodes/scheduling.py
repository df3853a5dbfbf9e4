"""Deterministic scheduling of trio tasks by a seed, with simulated time."""

import threading
from collections.abc import Awaitable, Callable
from contextvars import ContextVar
from random import Random
from typing import Final

import trio
import trio.testing
from trio._core import _run

from simulation.timeline import Timeline, Trace

RESUME_SECONDS: Final = 0.00001
"""Time between two tasks that continue after a pause."""
SWITCH, RNG = "_ALLOW_DETERMINISTIC_SCHEDULING", "_r"
"""Internal names of trio for deterministic scheduling. The tests of trio use them, too."""


class _ThreadRandom:
    """Gives only this thread the seeded numbers. All loops of trio in a process share one generator."""

    def __init__(self, seeded: Random, others: Random) -> None:
        self._seeded, self._others = seeded, others
        self._thread = threading.get_ident()

    def __getattr__(self, name: str) -> object:
        return getattr(self._seeded if threading.get_ident() == self._thread else self._others, name)


def run[Result](main: Callable[[], Awaitable[Result]], rng: Random, instrument: trio.abc.Instrument) -> Result:
    """Run ``main`` like ``trio.run``, with simulated time from 0. ``rng`` determines the order of ready tasks."""
    before = {name: getattr(_run, name) for name in (SWITCH, RNG)}
    setattr(_run, SWITCH, True)
    setattr(_run, RNG, _ThreadRandom(rng, before[RNG]))
    try:
        clock = trio.testing.MockClock(autojump_threshold=0.0)
        return trio.run(main, clock=clock, instruments=[_Pauses(), instrument])
    finally:
        for name, value in before.items():
            setattr(_run, name, value)


class TrioTimeline(Timeline):
    """A timeline for use with trio tasks. ``run`` executes the calls when trio's clock reaches their times."""

    def __init__(self, seed: int, trace: Trace | None = None) -> None:
        super().__init__(seed, trace)
        self._is_running = False
        self._sooner = trio.Event()
        self._sleeps_until = float("inf")

    def at(self, time: float, call: Callable[..., None], *arguments: object) -> None:
        """Schedule a call at ``time``, from any task."""
        super().at(time, call, *arguments)
        if time < self._sleeps_until:
            self._sooner.set()

    def after(self, delay_seconds: float, call: Callable[..., None], *arguments: object) -> None:
        """Schedule a call after ``delay_seconds``, from any task."""
        self._update_clock()
        super().after(delay_seconds, call, *arguments)

    def note(self, source: str, text: str) -> None:
        """Add a line to the trace, from any task."""
        self._update_clock()
        super().note(source, text)

    async def run(self) -> None:
        """Run due calls until cancelled."""
        self._is_running = True
        while True:
            self.run_until(trio.current_time())
            self._sooner = trio.Event()
            self._sleeps_until = self.next_time
            with trio.move_on_at(self._sleeps_until):
                await self._sooner.wait()
            self._sleeps_until = -float("inf")

    def _update_clock(self) -> None:
        if self._is_running:
            self.now = trio.current_time()


class Pause:
    """Stops all tasks of one process, as SIGSTOP does. Their timers expire meanwhile, but the tasks do not run."""

    def __init__(self, rng: Random) -> None:
        self.ends_at = 0.0
        self._rng = rng
        self._held: list[trio.lowlevel.Task] = []

    @property
    def is_active(self) -> bool:
        """Return whether the process is paused."""
        return trio.current_time() < self.ends_at

    def last_until(self, time: float) -> None:
        """Pause the process until ``time``. A time in the past ends the pause."""
        self.ends_at = time
        # A system task also runs after an error has cancelled the simulation, which must wait for the held tasks.
        trio.lowlevel.spawn_system_task(self._resume)

    def hold(self, task: trio.lowlevel.Task) -> None:
        """Take a task that has just become runnable out of trio's queue."""
        task._runner.runq.remove(task)
        self._held.append(task)

    def abandon(self) -> None:
        """End the pause at once, so that the tasks of a killed process can finish."""
        self.ends_at = 0.0
        while self._held:
            self._release_one()

    async def _resume(self) -> None:
        """Run the held tasks in random order, one after another: an event may be handled before any late timer."""
        await trio.sleep_until(self.ends_at)
        while self._held and not self.is_active:
            self._release_one()
            await trio.sleep(RESUME_SECONDS)

    def _release_one(self) -> None:
        self._held.sort(key=lambda task: task._counter)  # trio wakes cancelled tasks in the order of a set
        task = self._held.pop(self._rng.randrange(len(self._held)))
        task._runner.runq.append(task)


current_pause: Final[ContextVar[Pause | None]] = ContextVar("current_pause", default=None)
"""The pause of the process that has started the current task."""


class _Pauses(trio.abc.Instrument):
    def task_scheduled(self, task: trio.lowlevel.Task) -> None:
        pause = task.context.get(current_pause)
        if pause is not None and pause.ends_at and pause.is_active:
            pause.hold(task)
