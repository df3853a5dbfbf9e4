"""Calls the functions that a program has given to the client."""

import asyncio
from collections.abc import Awaitable, Callable
from functools import partial
from inspect import isawaitable

from nacos_core.client import threads


async def call_back(callback: Callable[..., object], argument: object, *, in_thread: bool) -> None:
    """Run a function or a coroutine function to its end. ``in_thread``: so that it can use the blocking client."""
    if in_thread:
        await threads.run_callback(partial(_call_to_end, callback), argument)
    elif isawaitable(result := callback(argument)):
        await result


def _call_to_end(callback: Callable[..., object], argument: object) -> None:
    """Run a callback of a blocking client. Neither its coroutine nor its exit may reach the client's event loop."""

    async def finish(work: Awaitable[object]) -> None:
        await work

    try:
        if isawaitable(result := callback(argument)):
            asyncio.run(finish(result))
    except (SystemExit, KeyboardInterrupt, asyncio.CancelledError) as error:
        raise RuntimeError("a callback cannot end the program: send it a signal") from error
