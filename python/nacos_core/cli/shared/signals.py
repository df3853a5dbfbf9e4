"""The signals that end a command: SIGINT and SIGTERM, or on Windows Ctrl-C and Ctrl-Break."""

import signal
import threading
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from typing import NoReturn

import anyio

from nacos_core.system.platforms import PLATFORM


@contextmanager
def interrupting() -> Iterator[None]:
    """Let each of the signals raise ``KeyboardInterrupt``, so that the command cleans up."""
    handled = PLATFORM.stop_signals if threading.current_thread() is threading.main_thread() else ()
    earlier = {each: signal.signal(each, signal.default_int_handler) for each in handled}
    try:
        yield
    finally:
        for each, handler in earlier.items():
            signal.signal(each, handler)


@contextmanager
def leaving_ctrl_c_to_child() -> Iterator[threading.Event]:
    """Only record Ctrl-C while another program has the terminal. That program would inherit an ignored signal."""
    pressed = threading.Event()
    handled = [signal.SIGINT] if threading.current_thread() is threading.main_thread() else []
    earlier = {each: signal.signal(each, lambda *_: pressed.set()) for each in handled}
    try:
        yield pressed
    finally:
        for each, handler in earlier.items():
            signal.signal(each, handler)


def wait_for_signal() -> NoReturn:
    """Wait for that exception. On Windows, no signal ends a wait."""
    while True:
        threading.Event().wait(0.25)


async def until_signalled(work: Callable[[], Awaitable[int]], code: int) -> int:
    """Return the exit code of asynchronous work, or ``code`` if one of the signals cancels it."""

    async def cancel_at_a_signal() -> None:
        await anext(received)
        tasks.cancel_scope.cancel()

    failure: Exception | None = None
    with PLATFORM.open_signal_receiver() as received:  # before ``work`` starts
        async with anyio.create_task_group() as tasks:
            tasks.start_soon(cancel_at_a_signal)
            try:
                code = await work()
            except Exception as error:
                failure = error  # raised below, because the task group would wrap it in an exception group
            tasks.cancel_scope.cancel()
    if failure is not None:
        raise failure
    return code
