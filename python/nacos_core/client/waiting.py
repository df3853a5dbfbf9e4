"""The one rule for a call while no server responds (docs/reference/client.md)."""

from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Final

import anyio

from nacos_core.client.errors import Unreachable

type Ask[Value] = Callable[[], Awaitable[Value]]

_PAUSE_SECONDS: Final = 0.2
"""Pause between the attempts at all servers while a call waits for one."""


class Waiting:
    """If the cache has a value and the last attempt has failed, a call answers at once. Otherwise it keeps trying.

    It does not matter how the attempts fail, because an application may start a moment before its node.

    Args:
        seconds: the time of a call. 0: each call makes one attempt of its own.
        connect: returns once there is a connection, or raises the failure of an attempt at each server.
    """

    def __init__(self, seconds: float, connect: Ask[object], is_connected: Callable[[], bool]) -> None:
        self._seconds, self._connect, self._is_connected = seconds, connect, is_connected
        self.last_failure = ""
        """Why the last attempt has found no server; empty if there has been a connection since."""

    async def keep_trying[Value](self, ask: Ask[Value], recall: Ask[Value | None] | None, *, is_needed: bool) -> Value:
        """Return the answer of a server, or else the value that ``recall`` knows.

        Args:
            is_needed: False: the caller has an answer of its own, so it gets ``Unreachable`` as early as such a value.
        """
        deadline = anyio.current_time() + self._seconds
        if self._seconds and (failure := self.last_failure):
            if recall is not None and (known := await recall()) is not None:
                return known
            if not is_needed:
                raise Unreachable(failure)
        while True:
            try:
                return await ask()
            except Unreachable as error:
                if not self._is_connected():  # the timeout may end before each silent server has had its attempt
                    self.last_failure = self.last_failure or str(error)
                if recall is not None and (known := await recall()) is not None:
                    return known
                if not (is_needed and await self._connects_before(deadline)):
                    raise

    async def _connects_before(self, deadline: float) -> bool:
        with anyio.CancelScope(deadline=deadline):
            while True:
                await anyio.sleep(_PAUSE_SECONDS)
                with suppress(Unreachable):
                    await self._connect()
                    return True
        return False
