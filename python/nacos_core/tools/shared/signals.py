"""The signals that end a command: SIGINT and SIGTERM, or on Windows Ctrl-C and Ctrl-Break."""

import signal
import sys
from collections.abc import AsyncIterator, Iterator
from contextlib import AbstractContextManager, contextmanager

import anyio

if sys.platform == "win32":
    import asyncio
    import os
    import threading
    from concurrent.futures import Future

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

    async def read_line() -> str:
        """Read a short answer from the console. Only a thread can wait for it, which must not delay the exit."""
        line = Future[bytes]()
        line.set_running_or_notify_cancel()

        def read() -> None:
            try:  # not through ``sys.stdin``, whose lock the interpreter needs at its end
                line.set_result(os.read(sys.stdin.fileno(), 1024))
            except OSError as error:
                line.set_exception(error)

        threading.Thread(target=read, daemon=True).start()
        return (await asyncio.wrap_future(line)).decode(errors="replace")

else:

    def open_receiver() -> AbstractContextManager[AsyncIterator[int]]:
        """Receive the signals."""
        return anyio.open_signal_receiver(signal.SIGINT, signal.SIGTERM)

    async def read_line() -> str:
        """Read a line from the terminal, so that a signal can cancel the wait."""
        await anyio.wait_readable(sys.stdin.fileno())
        return sys.stdin.readline()


async def wait_for_signal() -> None:
    """Wait for one of the signals. Among several receivers, only the latest gets it."""
    with open_receiver() as signals:
        await anext(signals)
