"""Lets one task of asyncio open a block with a task group, and another one close it.

Fixtures, lifespans and notebooks do that, but a task group must end in the task in which it began. Under trio, blocks
stay in their task, as all blocks of trio do.
"""

import asyncio
import logging
from collections.abc import Callable
from contextlib import AbstractAsyncContextManager
from functools import wraps
from types import TracebackType
from typing import Any

import anyio

_logger = logging.getLogger(__name__)


def in_own_task[**Arguments, Opened](
    open: Callable[Arguments, AbstractAsyncContextManager[Opened]],
) -> Callable[Arguments, AbstractAsyncContextManager[Opened]]:
    """Decorate a function whose block opens without a long wait."""

    @wraps(open)
    def wrap(*arguments: Arguments.args, **named: Arguments.kwargs) -> AbstractAsyncContextManager[Opened]:
        return _Block(open(*arguments, **named))

    return wrap


class _Block[Opened]:
    """The event loop is known only when the block is entered."""

    def __init__(self, block: AbstractAsyncContextManager[Opened]) -> None:
        self._block = block

    async def __aenter__(self) -> Opened:
        if anyio.get_cancelled_exc_class() is asyncio.CancelledError:
            self._block = _HeldBlock(self._block)
        return await self._block.__aenter__()

    async def __aexit__(self, *error: Any) -> bool | None:
        return await self._block.__aexit__(*error)


class _HeldBlock[Opened]:
    """As with a task group, a failure inside cancels the opening task, and the end of the block raises it."""

    def __init__(self, block: AbstractAsyncContextManager[Opened]) -> None:
        loop = asyncio.get_running_loop()
        self._opened: asyncio.Future[Opened] = loop.create_future()
        self._must_close = asyncio.Event()
        self._error_of_caller: BaseException | None = None
        self._failure: BaseException | None = None
        self._opener: asyncio.Task[Any] | None = None
        self._has_cancelled_opener = False
        self._holder = loop.create_task(self._hold(block), name="nacos-core client")

    async def __aenter__(self) -> Opened:
        ends: list[asyncio.Future[Any]] = [self._opened, self._holder]
        try:
            await asyncio.wait(ends, return_when=asyncio.FIRST_COMPLETED)
        except BaseException:
            await self._close()
            raise
        if self._failure:
            raise self._failure
        self._opener = asyncio.current_task()
        return self._opened.result()

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: TracebackType | None) -> None:
        if isinstance(error, Exception | SystemExit):  # the block must know whether its program fails
            self._error_of_caller = error
        if self._opener and self._has_cancelled_opener:
            self._opener.uncancel()
        await self._close()
        if self._failure:
            raise self._failure
        if error:
            error.__traceback__ = traceback

    async def _close(self) -> None:
        if self._holder.done():
            return
        if asyncio.get_running_loop() is not self._holder.get_loop():
            raise RuntimeError("close the client in the event loop that has opened it, or use nacos_core.connect")
        self._must_close.set()
        with anyio.CancelScope(shield=True):
            await asyncio.wait([self._holder])

    async def _hold(self, block: AbstractAsyncContextManager[Opened]) -> None:
        try:
            async with block as opened:
                self._opened.set_result(opened)
                await self._must_close.wait()
                if self._error_of_caller:
                    raise self._error_of_caller
        except asyncio.CancelledError, GeneratorExit:
            raise  # the event loop ends
        except BaseException as error:
            if error is not self._error_of_caller:
                self._fail(error)

    def _fail(self, error: BaseException) -> None:
        self._failure = error
        if self._opener and not self._must_close.is_set():
            self._has_cancelled_opener = self._opener.cancel()
            if not self._has_cancelled_opener:
                _logger.error("the client has stopped after an error", exc_info=error)
