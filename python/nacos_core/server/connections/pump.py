"""The pump: the task that runs the core's reactor, which serves thousands of connections, and handles its events."""

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Final

import trio

from nacos_core.system.clock import WallClock
from nacos_core.system.supervision import Supervisor

if TYPE_CHECKING:
    from nacos_core._core import Event, Reactor

TURN_BUDGET_US: Final = 1000
"""How long the core may work before other trio tasks run."""


async def run_pump(
    *,
    reactor: Reactor,
    wall_clock: WallClock,
    dispatch: Callable[[Sequence[Event]], None],
    process_events: Callable[[], None],
    supervisor: Supervisor,
    merges_changes: bool = True,
) -> None:
    """Run until cancelled. Each turn has a time budget, so that timers and elections are not delayed.

    Without ``merges_changes`` a turn reads each socket once, so Python sees a change before the client's next request.
    """
    budget_us = TURN_BUDGET_US if merges_changes else 0

    def turn() -> None:
        events = reactor.turn(wall_clock(), budget_us)
        if events or reactor.has_changed:  # after a turn of only reads, Python has nothing to do
            dispatch(events)
            process_events()

    while True:
        await trio.lowlevel.wait_readable(reactor.fileno())
        supervisor.attempt("clients", turn)
        if reactor.more:
            reactor.wake()
