"""Calls handlers when their descriptors are readable.

A write wakes a member two to six times, and a pass of trio's scheduler costs as much as the work of such a wake-up. So
after a sync of the log, one task lingers: it waits for all these descriptors itself, and calls their handlers. It gives
way as soon as another task can run. But it cannot see trio's other sockets and timers, and delays them by up to 4 ms.
Therefore only a node that has the event loop to itself lingers.
"""

from collections.abc import Callable
from typing import Final

import trio

from nacos_core.system.clock import monotonic_seconds
from nacos_core.system.platforms import PLATFORM
from nacos_core.system.platforms.interface import Poller
from nacos_core.system.spinning import Spinner

_IDLE_MS: Final = 1
"""Lingering ends after this time without an event."""
_TURN_SECONDS: Final = 0.002
"""After this time, trio runs once."""


class _Reader:
    """A handler, and the way to end its task when another task has called it."""

    def __init__(self, handle: Callable[[], None]) -> None:
        self.handle = handle
        self.scope = trio.CancelScope()
        self.error: Exception | None = None


class _Lingering(trio.abc.Instrument):
    """Knows all readers, and the tasks that can run."""

    def __init__(self, poll: Poller, readable_event: int) -> None:
        self._readers: dict[int, _Reader] = {}
        self._poll, self._readable_event = poll, readable_event
        self._wait = Spinner(self._poll.poll).wait if PLATFORM.processors_count() > 1 else self._poll.poll
        self._runnable: set[trio.lowlevel.Task] = set()

    def task_scheduled(self, task: trio.lowlevel.Task) -> None:
        self._runnable.add(task)

    def before_task_step(self, task: trio.lowlevel.Task) -> None:
        self._runnable.discard(task)

    async def serve(self, descriptor: int, handle: Callable[[], None], *, then_lingers: bool) -> None:
        self._readers[descriptor] = reader = _Reader(handle)
        self._poll.register(descriptor, self._readable_event)
        try:
            with reader.scope:
                while True:
                    await trio.lowlevel.wait_readable(descriptor)
                    if reader.error is not None:
                        break
                    handle()
                    while then_lingers and self._linger():
                        await trio.lowlevel.checkpoint()
        finally:
            if self._readers.get(descriptor) is reader:  # a new connection may have got the number
                del self._readers[descriptor]
                self._poll.unregister(descriptor)
        assert reader.error is not None, "only an error ends the loop"
        raise reader.error

    def _linger(self) -> bool:
        """Call handlers until other tasks are due. Return False if no further event is likely."""
        runnable, ends_at = self._runnable, monotonic_seconds() + _TURN_SECONDS
        if runnable:
            return False
        while events := self._wait(_IDLE_MS):
            for descriptor, _ in events:
                reader = self._readers[descriptor]
                try:
                    reader.handle()
                except Exception as error:
                    reader.error = error
                    reader.scope.cancel()
                    return False
                if runnable:
                    return True
            if monotonic_seconds() >= ends_at:
                return True
        return False


_lingering: Final = trio.lowlevel.RunVar[_Lingering | None]("lingering", default=None)


def allow_lingering() -> None:
    """Declare that this event loop runs nothing but a node. Call it before the node starts."""
    if (poller := PLATFORM.open_poller()) is not None:
        lingering = _Lingering(*poller)
        trio.lowlevel.add_instrument(lingering)
        _lingering.set(lingering)


async def serve_readable(descriptor: int, handle: Callable[[], None], *, then_lingers: bool = False) -> None:
    """Call ``handle`` whenever the descriptor is readable, until that raises an error, which is raised here.

    The handler may run in another task, and may find nothing to read.

    Args:
        then_lingers: more events usually follow within a millisecond.
    """
    if (lingering := _lingering.get()) is not None:
        await lingering.serve(descriptor, handle, then_lingers=then_lingers)
    while True:
        await trio.lowlevel.wait_readable(descriptor)
        handle()
