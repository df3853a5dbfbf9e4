"""Services of the operating system that simulations replace: worker threads, processes, random bytes."""

from collections.abc import Awaitable, Callable
from typing import Protocol

import trio

RandomBytes = Callable[[int], bytes]
"""Returns the given number of unpredictable bytes."""
OpenProcess = Callable[..., Awaitable[trio.Process]]
"""Starts a program like ``trio.lowlevel.open_process``; raises ``OSError``."""


class ThreadRunner(Protocol):
    """Runs slow functions in another thread."""

    async def __call__[*Arguments, Result](
        self,
        call: Callable[[*Arguments], Result],
        /,
        *arguments: *Arguments,
        abandon_on_cancel: bool = False,
    ) -> Result:
        """Run ``call`` and wait for its result.

        Cancellation takes effect only after it has finished, unless it may be abandoned.
        """


class SerialRunner:
    """A ``ThreadRunner`` that runs one function at a time."""

    def __init__(self, run_in_thread: ThreadRunner) -> None:
        self._run_in_thread = run_in_thread
        self._turn = trio.Lock()

    async def __call__[*Arguments, Result](
        self,
        call: Callable[[*Arguments], Result],
        /,
        *arguments: *Arguments,
        abandon_on_cancel: bool = False,
    ) -> Result:
        """See ``ThreadRunner``. Earlier calls are finished first."""
        async with self._turn:
            return await self._run_in_thread(call, *arguments, abandon_on_cancel=abandon_on_cancel)
