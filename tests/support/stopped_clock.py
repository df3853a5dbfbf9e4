"""Takes the real time out of the clock of a server for tests."""

from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from nacos_core.system.clock import monotonic_seconds
from nacos_core.testing import Server


@contextmanager
def stopped_clock(server: Server) -> Iterator[None]:
    """Let only ``advance`` move the time, so that a slow machine cannot end a timeout before the test does."""
    clock = server._running.clock

    async def stop() -> None:  # in the event loop, which must not see the time go back
        wall_ms, seconds = clock._wall_clock(), monotonic_seconds()
        patch.setattr(clock, "_wall_clock", lambda: wall_ms)
        patch.setattr(clock, "current_time", lambda: seconds + clock._skipped_ms / 1000)

    with pytest.MonkeyPatch.context() as patch:
        server._background.wait_for(stop())
        yield
