"""Calls the functions that a program has given to the client."""

import asyncio
from collections.abc import Awaitable, Callable
from functools import partial
from inspect import isawaitable

from nacos_core.client import threads


class CallbackExit(RuntimeError):
    """A callback in a thread has tried to end the program."""

    def __init__(self, exit: BaseException) -> None:
        super().__init__(exit)
        self.exit = exit

    def __str__(self) -> str:
        return "a callback cannot end the program: send it a signal"


async def call_back(callback: Callable[..., object], argument: object, *, in_thread: bool) -> object:
    """Return the result of a function or coroutine function. ``in_thread``: so that it can use the blocking client."""
    if in_thread:
        return await threads.run_callback(partial(_call_to_end, callback), argument)
    result = callback(argument)
    return await result if isawaitable(result) else result


def _call_to_end(callback: Callable[..., object], argument: object) -> object:
    """Run a callback of a blocking client. Neither its coroutine nor its exit may reach the client's event loop."""

    async def finish(work: Awaitable[object]) -> object:
        return await work

    try:
        result = callback(argument)
        return asyncio.run(finish(result)) if isawaitable(result) else result
    except (SystemExit, KeyboardInterrupt, asyncio.CancelledError) as error:
        raise CallbackExit(error) from error
