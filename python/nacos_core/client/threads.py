"""The thread and the event loop of a blocking client. ``hooks.py`` makes them safe for forks and for gevent."""

import _thread
import asyncio
import math
import os
import selectors
import socket
import threading
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from typing import Any, Final
from weakref import WeakSet

import anyio.lowlevel
import anyio.to_thread

from nacos_core.client import hooks
from nacos_core.system.clock import monotonic_seconds
from nacos_core.system.platforms import PLATFORM

_SIGNAL_SECONDS: Final = 1.0
"""A signal that arrives just before a wait, or in another thread, is handled only after that wait."""


def new_lock() -> threading.RLock:
    """Return a lock between threads of the operating system. Its holder must not wait for anything."""
    return _thread.RLock()


class Outcome[Result]:
    """A result that one thread sets, and for which other threads or greenlets wait."""

    _value: Result

    def __init__(self) -> None:
        self.is_set = False
        self._error: BaseException | None = None
        self._wakers: list[Callable[[], object]] = []
        self._lock = new_lock()

    def set(self, value: Any = None, error: BaseException | None = None) -> None:
        """Set the result or the error, unless one is set already."""
        with self._lock:
            if not self.is_set:
                self._value, self._error, self.is_set = value, error, True
                while self._wakers:
                    self._wakers.pop()()

    def get(self) -> Result:
        """Wait, then return the result or raise the error."""
        self.wait(None)
        if self._error is not None:
            raise self._error
        return self._value

    def wait(self, timeout_seconds: float | None) -> None:
        """Wait until the outcome is set or the time is over."""
        if self.is_set:
            return
        if hooks.is_patched():
            hooks.wait_in_greenlet(self._on_set, timeout_seconds)
        else:
            gate = hooks.original(_thread, "allocate_lock")()
            gate.acquire()
            self._on_set(gate.release)
            until = math.inf if timeout_seconds is None else monotonic_seconds() + timeout_seconds
            while (rest_seconds := until - monotonic_seconds()) > 0:
                if gate.acquire(timeout=min(rest_seconds, _SIGNAL_SECONDS, PLATFORM.wait_seconds_max)):
                    return

    def _on_set(self, wake: Callable[[], object]) -> None:
        with self._lock:
            if self.is_set:
                wake()
            else:
                self._wakers.append(wake)


def _start(run: Callable[[], None], name: str) -> None:
    thread = threading.Thread(target=run, name=name, daemon=True)
    thread.start()
    hooks.note_thread(thread)


class Thread:
    """A thread of the operating system that does not delay the end of the program."""

    def __init__(self, run: Callable[[], None], name: str) -> None:
        self._ended: Outcome[int | None] = Outcome()
        """The id of the thread, if it has had greenlets."""
        if hooks.may_be_patched():
            hooks.start_real_thread(partial(self._run, run))
        else:
            _start(partial(self._run, run), name)

    def join(self, timeout_seconds: float | None) -> None:
        """Wait for the end of the thread."""
        self._ended.wait(timeout_seconds)
        if self._ended.is_set and (native_id := self._ended.get()) is not None:
            hooks.wait_for_end(native_id)

    def _run(self, run: Callable[[], None]) -> None:
        native_id = None
        try:
            run()
            native_id = hooks.end_greenlets()
        finally:
            self._ended.set(native_id)


async def run_sync[*Arguments, Result](
    call: Callable[[*Arguments], Result], *arguments: *Arguments, abandon_on_cancel: bool = False
) -> Result:
    """Do as anyio does. A blocking client avoids its pool, which waits for dead threads after a fork in C."""
    try:
        loop = asyncio.get_running_loop()
    except RuntimeError:
        loop = None
    if not isinstance(loop, Loop):
        return await anyio.to_thread.run_sync(call, *arguments, abandon_on_cancel=abandon_on_cancel)
    await anyio.lowlevel.checkpoint()
    with anyio.CancelScope(shield=not abandon_on_cancel):
        return await loop.run_in_executor(None, call, *arguments)
    raise AssertionError("only an outer scope cancels")


async def run_callback[Result](callback: Callable[[Any], Result], argument: object) -> Result:
    """Run code of the program outside the event loop: in a thread, or with gevent among the program's greenlets."""
    if not hooks.has_greenlets():
        return await run_sync(callback, argument, abandon_on_cancel=True)
    loop, done = asyncio.get_running_loop(), asyncio.Event()
    outcome: Outcome[Result] = Outcome()

    def run() -> None:
        try:
            outcome.set(callback(argument))
        except Exception as error:
            outcome.set(error=error)
        with suppress(RuntimeError):  # the loop is closed
            loop.call_soon_threadsafe(done.set)

    hooks.spawn_in_program(run)
    await done.wait()
    return outcome.get()


class _DaemonThreads(ThreadPoolExecutor):
    """Runs each job, such as the lookup of a host name, in a daemon thread.

    The standard executor refuses work after the end of the main thread, and delays the end of the program.
    """

    def submit[Result](self, call: Callable[..., Result], /, *arguments: Any, **named: Any) -> Future[Result]:
        future: Future[Result] = Future()

        def run() -> None:
            if not future.set_running_or_notify_cancel():
                return
            try:
                result = call(*arguments, **named)
            except BaseException as error:
                future.set_exception(error)
            else:
                future.set_result(result)

        _start(run, "nacos-core helper")
        return future


class Loop(asyncio.SelectorEventLoop):
    """An event loop that can pause for a fork. Its timeouts also work while a test of the program freezes time."""

    def __init__(self) -> None:
        selector = hooks.original(selectors, "DefaultSelector")()
        self._select, selector.select = selector.select, self._wait_for_events
        self._selector_file: int = selector.fileno() if hasattr(selector, "fileno") else -1
        self._sockets: WeakSet[socket.socket] = WeakSet()
        self._step = hooks.original(_thread, "allocate_lock")()
        """Held while the loop works."""
        self._step.acquire()
        self.thread_id = threading.get_native_id()
        super().__init__(selector)
        self.set_default_executor(_DaemonThreads())

    def time(self) -> float:
        """Return the time of a clock that tests do not replace."""
        return monotonic_seconds()

    async def sock_connect(self, sock: socket.socket, address: Any) -> None:
        """Connect a socket, and remember it for forks."""
        self._sockets.add(sock)
        await super().sock_connect(sock, address)

    def pause(self, timeout_seconds: float) -> Callable[[], None] | None:
        """Stop between two steps, so that a forked process finds no unknown socket and no half-done work."""
        return self._step.release if not self.is_closed() and self._step.acquire(timeout=timeout_seconds) else None

    def release_files(self) -> None:
        """In a forked process, let go of the parent's connections. Their numbers stay taken for the objects here."""
        if not self.is_closed():
            with open(os.devnull) as nothing:
                for file in (self._selector_file, *(each.fileno() for each in self._sockets)):
                    if file >= 0:
                        os.dup2(nothing.fileno(), file, inheritable=False)

    def _wait_for_events(self, timeout: float | None = None) -> Any:
        self._step.release()
        try:
            # The loop's helper threads are greenlets of this thread, and run while it waits. On Windows the selector
            # has no file, but calls the patched function itself.
            if hooks.is_patched() and self._selector_file >= 0:
                hooks.wait_for_file(self._selector_file, timeout)
                timeout = 0
            return self._select(timeout)
        finally:
            self._step.acquire()
