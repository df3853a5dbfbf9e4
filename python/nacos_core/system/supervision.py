"""Supervision of a node's tasks, so that errors caused by external input cannot end the node.

Each task runs under a name. An unexpected error is logged and counted under that name, and all other tasks continue.
Only a log or a store that can no longer be trusted ends the node.
"""

import logging
from collections import Counter
from collections.abc import Awaitable, Callable, Coroutine
from functools import partial
from typing import Any, Final, Protocol

import trio

from nacos_core._core import LogCorrupt, LogFailed
from nacos_core.common.back_off import lengthen
from nacos_core.errors import ApplyFailed, StoreDamaged

RESTART_MIN_SECONDS: Final = 0.1
"""Delay before a failed task is restarted. It doubles with each failure."""
RESTART_MAX_SECONDS: Final = 30.0
RESTART_FORGOTTEN_SECONDS: Final = 60.0
"""If a task ran longer than this before it failed, the delay starts at its minimum again."""
FAILURE_LOG_SECONDS: Final = 10.0
"""Each part logs at most one unexpected error within this time. The metrics count all of them."""


_logger = logging.getLogger(__name__)

_FATAL: Final = (LogFailed, LogCorrupt, ApplyFailed)


class Starter(Protocol):
    """Starts tasks in the background, like ``trio.Nursery``."""

    def start_soon[*Arguments](
        self, work: Callable[[*Arguments], Awaitable[object]], /, *arguments: *Arguments
    ) -> None:
        """Start ``work`` with these arguments."""


class Supervisor:
    """Handler of the unexpected errors of one node.

    Args:
        is_strict: raise errors instead of catching them. For simulations and tests, which should detect them.
        find_damage: returns why the stores are damaged, or None. Any error ends the node if they are.
    """

    def __init__(self, *, is_strict: bool = False, find_damage: Callable[[], str | None] = lambda: None) -> None:
        self.failures: Counter[str] = Counter()
        """Number of errors by the name of the part that failed."""
        self._find_damage = find_damage
        self._is_strict = is_strict
        self._logged: dict[str, tuple[float, int]] = {}

    def attempt[*Arguments](self, name: str, call: Callable[[*Arguments], object], *arguments: *Arguments) -> None:
        """Call a function that handles one client, peer or datagram."""
        try:
            call(*arguments)
        except Exception as error:
            self._note(name, error)

    def guard[*Arguments](self, name: str, call: Callable[[*Arguments], object]) -> Callable[[*Arguments], None]:
        """Return a function that attempts ``call``."""

        def attempt(*arguments: *Arguments) -> None:
            try:
                call(*arguments)
            except Exception as error:
                self._note(name, error)

        return attempt

    async def run[*Arguments](
        self, name: str, work: Callable[[*Arguments], Awaitable[object]], *arguments: *Arguments
    ) -> None:
        """Run a task once."""
        await self._has_ended(name, work, *arguments)

    def guard_task[*Arguments](
        self, name: str, work: Callable[[*Arguments], Awaitable[object]]
    ) -> Callable[[*Arguments], Coroutine[Any, Any, None]]:
        """Return a function that runs ``work`` once."""

        async def run(*arguments: *Arguments) -> None:
            await self.run(name, work, *arguments)

        return run

    async def keep_running[*Arguments](
        self, name: str, work: Callable[[*Arguments], Awaitable[object]], *arguments: *Arguments
    ) -> None:
        """Run a task until it returns. After an error, restart it after a delay that grows with consecutive errors."""
        pause_seconds = 0.0
        while True:
            started_at = trio.current_time()
            if await self._has_ended(name, work, *arguments):
                return
            if trio.current_time() - started_at > RESTART_FORGOTTEN_SECONDS:
                pause_seconds = 0.0
            pause_seconds = lengthen(pause_seconds, first=RESTART_MIN_SECONDS, most=RESTART_MAX_SECONDS)
            await trio.sleep(pause_seconds)

    def tasks(self, nursery: trio.Nursery, name: str, *, restarts: bool = False) -> Starter:
        """Return a starter of tasks in ``nursery`` whose errors do not end it. ``restarts``: see ``keep_running``."""
        return _Tasks(nursery, name, self.keep_running if restarts else self.run)

    async def _has_ended[*Arguments](
        self, name: str, work: Callable[[*Arguments], Awaitable[object]], *arguments: *Arguments
    ) -> bool:
        try:
            await work(*arguments)
        except Exception as error:
            self._note(name, error)
            return False
        except BaseExceptionGroup as group:
            # The task failed while it was being cancelled.
            errors, rest = group.split(Exception)
            if errors is not None:
                self._note(name, errors)
            if rest is not None:
                raise rest from None
            return False
        return True

    def _note(self, name: str, error: Exception) -> None:
        if (damage := self._find_damage()) is not None:
            raise StoreDamaged(damage) from error
        if self._is_strict:
            raise error
        if (fatal := _find_fatal(error)) is not None:
            raise fatal
        self.failures[name] += 1
        # Clients may be able to cause many errors, so limit the log lines per name.
        now, count = trio.current_time(), self.failures[name]
        logged_at, logged_count = self._logged.get(name, (float("-inf"), 0))
        if now - logged_at >= FAILURE_LOG_SECONDS:
            self._logged[name] = (now, count)
            _logger.error("%s failed, %d times since the last report", name, count - logged_count, exc_info=error)


class _Tasks:
    def __init__(self, nursery: trio.Nursery, name: str, run: Callable[..., Awaitable[None]]) -> None:
        self._nursery = nursery
        self._name = name
        self._run = run

    def start_soon[*Arguments](
        self, work: Callable[[*Arguments], Awaitable[object]], /, *arguments: *Arguments
    ) -> None:
        self._nursery.start_soon(partial(self._run, self._name, work, *arguments))


def _find_fatal(error: BaseException) -> Exception | None:
    if isinstance(error, BaseExceptionGroup):
        return next((found for each in error.exceptions if (found := _find_fatal(each)) is not None), None)
    return error if isinstance(error, _FATAL) else None


def only_error(group: BaseExceptionGroup[BaseException]) -> BaseException:
    """Return the single error in a group, so that callers who open a node need not handle groups; else the group."""
    if len(group.exceptions) != 1:
        return group
    error = group.exceptions[0]
    return only_error(error) if isinstance(error, BaseExceptionGroup) else error
