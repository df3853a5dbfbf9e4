"""Calls handlers when their descriptors are readable.

A write wakes a member two to six times, and a pass of trio's scheduler costs as much as the work of such a wake-up. So
after a sync of the log, one task lingers: it waits for all these descriptors itself, and calls their handlers. It gives
way as soon as another task can run. But it cannot see trio's other sockets and timers, and delays them by up to 4 ms.
Therefore only a node that has the event loop to itself lingers.

Thousands of clients wake a node thousands of times a second. So the task of their reactor stays: it waits for the
descriptors itself until trio has any work. That delays nothing, because it also watches trio's own epoll descriptor
and its next deadline. While events keep coming, it stays again as soon as trio has done its work.
"""

from collections.abc import Callable
from contextlib import suppress
from math import ceil, inf
from typing import Any, Final

import trio

from nacos_core.system.clock import monotonic_seconds
from nacos_core.system.platforms import PLATFORM
from nacos_core.system.platforms.interface import Poller
from nacos_core.system.spinning import Spinner

_IDLE_MS: Final = 1
"""Lingering ends after this time without an event."""
_TURN_SECONDS: Final = 0.002
"""After this time, trio runs once."""
_BUSY_SECONDS: Final = 0.05
"""For this time after an event, a task that has given way stays again."""
_STAY_SECONDS_MAX: Final = 60.0
"""A wait without a deadline needs some timeout."""


class _Reader:
    """A handler, and the way to end its task when another task has called it."""

    def __init__(self, handle: Callable[[], None]) -> None:
        self.handle = handle
        self.scope = trio.CancelScope()
        self.error: Exception | None = None

    def attempt(self) -> bool:
        """Call the handler from any task. Return False if it has failed, which ends its own task."""
        try:
            self.handle()
        except Exception as error:
            self.error = error
            self.scope.cancel()
        return self.error is None


class _Scheduler:
    """Signs that trio has work. They are not public: with a version that lacks them, this raises AttributeError."""

    def __init__(self) -> None:
        task: Any = trio.lowlevel.current_task()
        self.descriptor: int = task._runner.io_manager._epoll.fileno()
        self.next_deadline: Callable[[], float] = task._runner.deadlines.next_deadline


class _Lingering(trio.abc.Instrument):
    """Knows all readers, and the tasks that can run."""

    def __init__(self, poll: Poller, readable_event: int, stay_poll: Poller) -> None:
        self._readers: dict[int, _Reader] = {}
        self._poll, self._readable_event = poll, readable_event
        self._wait = Spinner(self._poll.poll).wait if PLATFORM.processors_count() > 1 else self._poll.poll
        self._runnable: set[trio.lowlevel.Task] = set()
        self._stay_poll = stay_poll
        """Has trio's descriptor, and the readers that do not linger."""
        self._busy_until = -inf
        self._giving_way: trio.lowlevel.Task | None = None
        """A task that is about to stay again. It has no work of its own, so it ends no lingering."""
        self._scheduler: _Scheduler | None = None
        with suppress(AttributeError):
            self._scheduler = _Scheduler()
            stay_poll.register(self._scheduler.descriptor, readable_event)

    def task_scheduled(self, task: trio.lowlevel.Task) -> None:
        if task is not self._giving_way:
            self._runnable.add(task)

    def before_task_step(self, task: trio.lowlevel.Task) -> None:
        self._runnable.discard(task)

    async def serve(self, descriptor: int, handle: Callable[[], None], *, then_lingers: bool, then_stays: bool) -> None:
        self._readers[descriptor] = reader = _Reader(handle)
        polls = [self._poll] if then_lingers else [self._poll, self._stay_poll]
        for poll in polls:
            poll.register(descriptor, self._readable_event)
        try:
            with reader.scope:
                while True:
                    await trio.lowlevel.wait_readable(descriptor)
                    if reader.error is not None:
                        break
                    handle()
                    while then_lingers and self._linger():
                        await trio.lowlevel.checkpoint()
                    if then_stays and self._scheduler is not None:
                        await self._stay_while_busy(self._scheduler)
        finally:
            if self._readers.get(descriptor) is reader:  # a new connection may have got the number
                del self._readers[descriptor]
                for poll in polls:
                    poll.unregister(descriptor)
        assert reader.error is not None, "only an error ends the loop"
        raise reader.error

    def _linger(self) -> bool:
        """Call handlers until other tasks are due. Return False if no further event is likely."""
        runnable, ends_at = self._runnable, monotonic_seconds() + _TURN_SECONDS
        if runnable:
            return False
        while events := self._wait(_IDLE_MS):
            for descriptor, _ in events:
                if not self._readers[descriptor].attempt():
                    return False
                if runnable:
                    return True
            if monotonic_seconds() >= ends_at:
                return True
        return False

    async def _stay_while_busy(self, scheduler: _Scheduler) -> None:
        self._stay(scheduler)
        while monotonic_seconds() < self._busy_until:
            self._giving_way = trio.lowlevel.current_task()
            try:
                await trio.lowlevel.checkpoint()
            finally:
                self._giving_way = None
            if not self._runnable and scheduler.next_deadline() > trio.current_time():
                self._stay(scheduler)
            elif self._stay_poll.poll(0):
                return  # trio must serve the descriptors in turn with its other work

    def _stay(self, scheduler: _Scheduler) -> None:
        """Call handlers until a task can run, a deadline is due, or another descriptor is ready."""
        runnable, poll = self._runnable, self._stay_poll.poll
        while not runnable and (seconds := scheduler.next_deadline() - trio.current_time()) > 0:
            ready = dict(poll(ceil(min(seconds, _STAY_SECONDS_MAX) * 1000)))
            has_work = ready.pop(scheduler.descriptor, None) is not None
            if ready:
                self._busy_until = monotonic_seconds() + _BUSY_SECONDS
            for descriptor in ready:
                if not self._readers[descriptor].attempt() or runnable:
                    return
            # Trio waits for the other readers too, so its descriptor may have been ready only until they have read.
            if has_work and (not ready or scheduler.descriptor in dict(poll(0))):
                return


_lingering: Final = trio.lowlevel.RunVar[_Lingering | None]("lingering", default=None)


def allow_lingering() -> None:
    """Declare that this event loop runs nothing but a node. Call it before the node starts."""
    if (poller := PLATFORM.open_poller()) is not None and (second := PLATFORM.open_poller()) is not None:
        lingering = _Lingering(*poller, second[0])
        trio.lowlevel.add_instrument(lingering)
        _lingering.set(lingering)


async def serve_readable(
    descriptor: int, handle: Callable[[], None], *, then_lingers: bool = False, then_stays: bool = False
) -> None:
    """Call ``handle`` whenever the descriptor is readable, until that raises an error, which is raised here.

    The handler may run in another task, and may find nothing to read.

    Args:
        then_lingers: more events usually follow within a millisecond.
        then_stays: this descriptor has most events of the node.
    """
    if (lingering := _lingering.get()) is not None:
        await lingering.serve(descriptor, handle, then_lingers=then_lingers, then_stays=then_stays)
    while True:
        await trio.lowlevel.wait_readable(descriptor)
        handle()
