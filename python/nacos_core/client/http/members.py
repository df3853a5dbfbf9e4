"""The recent behaviour of the servers of a client, and the checks that find one that has stopped answering."""

import math
from collections.abc import Awaitable, Callable, Sequence
from enum import IntEnum
from typing import Final

import anyio

from nacos_core.client.http.requests import HttpFailure
from nacos_core.client.servers import ServerAddress

CLIENT_AVOID_SECONDS: Final = 30.0
"""A server that has failed is tried last for this time."""
_LEADERLESS_SECONDS: Final = 10.0
"""After a vain wait for a leader, requests neither wait nor log a warning for this time. A plan makes many of them."""
_FRESH_SECONDS: Final = 1.0
"""A server that has answered within this time gets a request without a check."""


class Standing(IntEnum):
    """How a server has treated the last request. Servers are tried in this order."""

    ANSWERED = 0
    DECLINED = 1
    SILENT = 2


class Members:
    """The last experience with each server."""

    def __init__(self) -> None:
        self._last: dict[ServerAddress, tuple[Standing, float]] = {}
        self._leaderless_until = -math.inf
        self._has_warned = False

    @property
    def is_leaderless(self) -> bool:
        """Whether a request has just waited for a leader in vain."""
        return anyio.current_time() < self._leaderless_until

    def note_no_leader(self) -> None:
        """Record such a wait."""
        self._leaderless_until, self._has_warned = anyio.current_time() + _LEADERLESS_SECONDS, False

    def note_leader(self) -> None:
        """Record a confirmed answer."""
        self._leaderless_until = -math.inf

    def take_warning(self) -> bool:
        """Return True once after each vain wait."""
        is_due, self._has_warned = not self._has_warned, True
        return is_due

    def note(self, server: ServerAddress, standing: Standing) -> None:
        """Record the end of a request."""
        self._last[server] = standing, anyio.current_time()

    def standing_of(self, server: ServerAddress) -> Standing:
        """Return the standing of a server. A failure is forgotten after some time."""
        standing, noted_at = self._last.get(server, (Standing.ANSWERED, -math.inf))
        return standing if anyio.current_time() - noted_at < CLIENT_AVOID_SECONDS else Standing.ANSWERED

    def sort(self, servers: Sequence[ServerAddress]) -> list[ServerAddress]:
        """Return the servers in their order, but those that have failed last."""
        return sorted(servers, key=self.standing_of)

    def is_alive(self, server: ServerAddress) -> bool:
        """Return whether a server has just sent a response."""
        standing, noted_at = self._last.get(server, (Standing.SILENT, -math.inf))
        return standing is not Standing.SILENT and anyio.current_time() - noted_at < _FRESH_SECONDS


async def run_watched[Result](
    work: Callable[[], Awaitable[Result]], check: Callable[[], Awaitable[object]], interval_seconds: float
) -> Result:
    """Return the result of a request that may take long. Raise ``HttpFailure`` once a check of its server times out."""
    results: list[Result] = []
    failure: Exception = HttpFailure("it has stopped answering", is_timeout=True)

    async def watch() -> None:
        while not tasks.cancel_scope.cancel_called:
            await anyio.sleep(interval_seconds)
            try:
                await check()
            except HttpFailure as error:
                if error.is_timeout:  # a stopping member closes its port, and then finishes its requests
                    tasks.cancel_scope.cancel()

    async with anyio.create_task_group() as tasks:
        tasks.start_soon(watch)
        try:
            results.append(await work())
        except Exception as error:
            failure = error  # raised below, because the task group would wrap it
        tasks.cancel_scope.cancel()
    if not results:
        raise failure
    return results[0]
