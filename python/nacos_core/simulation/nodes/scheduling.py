"""Deterministic scheduling of trio tasks by a seed, with simulated time."""

from collections.abc import Awaitable, Callable
from random import Random
from typing import TypeVar

import trio
import trio.testing
from trio._core import _run

from nacos_core.simulation.timeline import Timeline, Trace

Result = TypeVar("Result")

SWITCH, RNG = "_ALLOW_DETERMINISTIC_SCHEDULING", "_r"
"""Internal names of trio for deterministic scheduling. The tests of trio use them, too."""


def run(main: Callable[[], Awaitable[Result]], rng: Random, instrument: trio.abc.Instrument) -> Result:
    """Run ``main`` like ``trio.run``, with simulated time from 0. ``rng`` determines the order of ready tasks."""
    before = {name: getattr(_run, name) for name in (SWITCH, RNG)}
    setattr(_run, SWITCH, True)
    setattr(_run, RNG, rng)
    try:
        return trio.run(main, clock=trio.testing.MockClock(autojump_threshold=0.0), instruments=[instrument])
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
