"""Skips the pauses of blocking clients, so that tests need no shorter intervals than users have."""

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import wraps
from typing import Any

import pytest

from nacos_core.client.connection import Connection
from nacos_core.client.session import Session
from nacos_core.client.threads import Loop
from nacos_core.system.clock import monotonic_seconds
from support.patience import wait_until

_STEP_S = 1.0


class ClientClock:
    """The time of all blocking clients of a test. The fixture `client_clock` creates it."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self._skipped_s: dict[object, float] = {}
        self._open_counts: Counter[object] = Counter()
        """For each event loop, how often it waits for a server at the moment."""
        monkeypatch.setattr(Loop, "time", lambda loop: monotonic_seconds() + self._skipped_s.setdefault(loop, 0.0))
        for owner, name in ((Session, "_connect"), (Session, "request"), (Connection, "call")):
            monkeypatch.setattr(owner, name, self._counting(getattr(owner, name)))

    def skip(self, seconds: float) -> None:
        """Skip time in the event loop of the caller."""
        self._skipped_s[asyncio.get_running_loop()] += seconds

    def skip_until(self, is_so: Callable[[], object]) -> None:
        """Skip time until a condition holds. No time is skipped while a client waits for a server."""

        def look() -> object:
            if not (result := is_so()):
                for loop in list(self._skipped_s):
                    with suppress(RuntimeError):  # the client is closed
                        loop.call_soon_threadsafe(self._skip_pause, loop)
            return result

        wait_until(look)

    def _skip_pause(self, loop: object) -> None:
        if not self._open_counts[loop]:
            self.skip(_STEP_S)

    def _counting(self, method: Callable[..., Awaitable[Any]]) -> Callable[..., Awaitable[Any]]:
        @wraps(method)
        async def call(*arguments: Any, **named: Any) -> Any:
            loop = asyncio._get_running_loop()
            self._open_counts[loop] += 1
            try:
                return await method(*arguments, **named)
            finally:
                self._open_counts[loop] -= 1

        return call
