"""The signals that end a command: SIGINT and SIGTERM, or on Windows Ctrl-C and Ctrl-Break."""

import signal
import sys
from collections.abc import AsyncIterator, Iterator
from contextlib import AbstractContextManager, contextmanager

import anyio

if sys.platform == "win32":
    import asyncio

    @contextmanager
    def open_receiver() -> Iterator[AsyncIterator[int]]:
        """Receive the signals. Event loops have no signal handlers on Windows, but a signal wakes the default one."""
        loop, received = asyncio.get_running_loop(), asyncio.Queue[int]()

        async def iterate() -> AsyncIterator[int]:
            while True:
                yield await received.get()

        def handle(number: int, frame: object) -> None:
            loop.call_soon_threadsafe(received.put_nowait, number)

        earlier = {each: signal.signal(each, handle) for each in (signal.SIGINT, signal.SIGBREAK)}
        try:
            yield iterate()
        finally:
            for each, handler in earlier.items():
                signal.signal(each, handler)

else:

    def open_receiver() -> AbstractContextManager[AsyncIterator[int]]:
        """Receive the signals."""
        return anyio.open_signal_receiver(signal.SIGINT, signal.SIGTERM)


async def wait_for_signal() -> None:
    """Wait for one of the signals. Among several receivers, only the latest gets it."""
    with open_receiver() as signals:
        await anext(signals)
