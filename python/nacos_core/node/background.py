"""A trio event loop in a thread of its own, which any other thread can use."""

import atexit
import logging
import os
import threading
from collections.abc import Callable, Coroutine, Iterator
from concurrent.futures import CancelledError, Future
from contextlib import AbstractAsyncContextManager, contextmanager, suppress
from typing import Any, Final

import trio

from nacos_core.errors import NacosCoreError
from nacos_core.system.platforms import PLATFORM
from nacos_core.system.platforms.green_threads import refuse_green_threads

_logger = logging.getLogger(__name__)


_EXIT_SECONDS: Final = 5.0
"""Maximum wait for the end of a server at the end of the program or after an error."""


class Background[Resource]:
    """An event loop in a daemon thread. It opens a resource and keeps it open until ``stop``.

    Args:
        waits: False if the caller will await ``opened`` instead.

    Raises:
        Exception: the resource could not be opened.
    """

    end_error: type[Exception] = RuntimeError
    was_closed = False
    """Always false: a test that waits for a change of a stopped server gets an error."""

    def __init__(
        self,
        open: Callable[[], AbstractAsyncContextManager[Resource]],
        *,
        clock: trio.abc.Clock | None = None,
        waits: bool = True,
    ) -> None:
        refuse_green_threads()
        self._open = open
        self._clock = clock
        self._process_id = os.getpid()
        self.failure: BaseException | None = None
        self._started: Future[Resource] = Future()
        self._token: trio.lowlevel.TrioToken | None = None
        self._has_loop = threading.Event()
        self._thread = threading.Thread(target=self._run, name="nacos-core server", daemon=True)
        self._thread.start()
        _running.add(self)
        try:
            if waits:
                _result(self._started)
        except BaseException:  # such as Ctrl-C while a member waits for the others
            self.stop()
            raise

    @property
    def resource(self) -> Resource:
        """The open resource."""
        return _result(self._started)

    async def opened(self) -> Resource:
        """Wait under asyncio until the resource is open."""
        return await _await(self._started)

    def wait_for[Result](self, work: Coroutine[Any, Any, Result]) -> Result:
        """Run a coroutine in the event loop. An exception in this thread, as by Ctrl-C, cancels it.

        Raises:
            RuntimeError: the event loop has stopped, or this is a fork of its process.
        """
        with self._submit(work) as future:
            return _result(future)

    async def run[Result](self, work: Coroutine[Any, Any, Result]) -> Result:
        """Do the same from a task of asyncio."""
        with self._submit(work) as future:
            return await _await(future)

    @contextmanager
    def _submit[Result](self, work: Coroutine[Any, Any, Result]) -> Iterator[Future[Result]]:
        future: Future[Result] = Future()
        scope = trio.CancelScope()

        async def run() -> None:
            with scope:
                try:
                    future.set_result(await work)
                except Exception as error:
                    future.set_exception(error)
                except BaseException:
                    future.cancel()
                    raise

        def start() -> None:
            try:
                self._calls.start_soon(run)
            except RuntimeError:  # the nursery is closed
                work.close()
                future.cancel()

        try:
            self._run_soon(start)
        except RuntimeError:
            work.close()
            raise
        try:
            yield future
        except CancelledError:
            raise self._stopped() from None
        finally:
            if not future.done():
                self._run_soon(scope.cancel)

    def stop(self, timeout_seconds: float | None = None) -> None:
        """Close the resource and wait for the end of the thread. The second call has no effect."""
        _running.discard(self)
        if os.getpid() == self._process_id:
            self._has_loop.wait()
            with suppress(trio.RunFinishedError):
                if self._token is not None:
                    self._token.run_sync_soon(lambda: self._stop.set() if self._started.done() else self._life.cancel())
            self._thread.join(timeout_seconds)

    def _run_soon(self, function: Callable[[], object]) -> None:
        if os.getpid() != self._process_id:
            raise RuntimeError(
                f"this server runs in process {self._process_id}, and this is a fork of it: use its address"
            )
        try:
            assert self._token, "the resource is open"
            self._token.run_sync_soon(function)
        except trio.RunFinishedError:
            raise self._stopped() from None

    def _stopped(self) -> RuntimeError:
        self._thread.join(_EXIT_SECONDS)  # it may not have recorded its error yet
        if self.failure is None:
            return RuntimeError("this server has stopped")
        error = RuntimeError(f"this server has stopped after an error: {self.failure}")
        error.__cause__ = self.failure
        return error

    def _run(self) -> None:
        _own.background = self
        try:
            trio.run(self._serve, clock=self._clock)
        except BaseException as error:
            if not self._started.done():
                self._started.set_exception(error)
                return
            self.failure = error
            _logger.exception("the server in this process has stopped after an error")
        finally:
            self._has_loop.set()

    async def _serve(self) -> None:
        self._token, self._stop, self._life = trio.lowlevel.current_trio_token(), trio.Event(), trio.CancelScope()
        self._has_loop.set()
        with self._life:
            async with self._open() as resource, trio.open_nursery() as self._calls:
                self._started.set_result(resource)
                await self._stop.wait()
                self._calls.cancel_scope.cancel()


def find_background() -> Background[Any] | None:
    """Return the loop whose thread this is."""
    return getattr(_own, "background", None)


async def _await[Result](future: Future[Result]) -> Result:
    import asyncio

    def wake(_: object) -> None:
        with suppress(RuntimeError):  # the loop is closed
            loop.call_soon_threadsafe(done.set)

    loop, done = asyncio.get_running_loop(), asyncio.Event()
    future.add_done_callback(wake)
    await done.wait()
    return _result(future)


def _result[Result](future: Future[Result]) -> Result:
    """Wait for a result. Raise errors of this package without the frames of the other thread."""
    try:
        return future.result()
    except NacosCoreError as error:
        raise error.with_traceback(None) from None


_own: Final = threading.local()
_running: Final[set[Background[Any]]] = set()


def _stop_all() -> None:
    for each in list(_running):
        each.stop(_EXIT_SECONDS)


atexit.register(_stop_all)
PLATFORM.register_at_fork(after_in_child=_running.clear)
