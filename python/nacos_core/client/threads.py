"""The thread and the event loop of a blocking client, made safe for forks and for gevent.

gevent turns threads into greenlets. An event loop in a greenlet would survive a fork, and make the program's own code
look as if it ran in that loop. So the client always has a thread of the operating system, and callers wait for it
without blocking other greenlets.
"""

import _thread
import asyncio
import math
import operator
import os
import selectors
import socket
import sys
import threading
from collections.abc import Callable, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from contextvars import Context
from functools import partial
from importlib import import_module
from typing import Any, Final
from weakref import WeakSet

import anyio.lowlevel
import anyio.to_thread

from nacos_core.system.clock import monotonic_seconds
from nacos_core.system.platforms import PLATFORM

_PAUSE_SECONDS: Final = 20.0
"""Maximum time that a fork waits for an event loop to finish its step. On a busy machine, an import takes seconds."""

_HELPER_SECONDS: Final = 2.0
"""Maximum time that a fork in C waits for other threads of the clients. One that takes longer is waiting itself."""

_SIGNAL_SECONDS: Final = 1.0
"""A signal that arrives just before a wait, or in another thread, is handled only after that wait."""

_program_hub: Any = None
"""gevent's scheduler of the thread that runs the program."""

_started: Final[set[threading.Thread]] = set()
"""All threads of the clients that may be alive. ``threading`` forgets a thread before its last Python code."""


def may_be_patched() -> bool:
    """Return whether gevent has patched the standard library, or is about to."""
    return "gevent.monkey" in sys.modules


def _is_patched() -> bool:
    return "threading" in getattr(sys.modules.get("gevent.monkey"), "saved", ())


def _original(module: Any, name: str) -> Any:
    """Return an attribute of a module as it was before gevent replaced it."""
    saved = getattr(sys.modules.get("gevent.monkey"), "saved", {})
    return saved.get(module.__name__, {}).get(name) or getattr(module, name)


def _prepare_hubs() -> None:
    """Import the parts of a gevent hub. A thread without a hub deadlocks if it waits for another thread's import."""
    config = import_module("gevent").config
    for setting in ("loop", "format_context"):
        getattr(config, setting)  # imports the configured class or function
    for module in ("gevent.event", "gevent.select"):
        import_module(module)


def new_lock() -> threading.RLock:
    """Return a lock between threads of the operating system. Its holder must not wait for anything."""
    return _thread.RLock()


def note_program(*, is_forked: bool) -> None:
    """Remember the caller's thread as the one for callbacks under gevent. gunicorn patches only after its fork."""
    global _program_hub
    if (may_be_patched() and is_forked) or (_is_patched() and _program_hub is None):
        _program_hub = import_module("gevent").get_hub()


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
        if _is_patched():
            loop, event = import_module("gevent").get_hub().loop, import_module("gevent.event").Event()
            with loop.async_() as pending:
                pending.start(lambda: None)  # otherwise gevent finds that nothing can wake this greenlet
                self._on_set(partial(loop.run_callback_threadsafe, event.set))
                event.wait(timeout_seconds)
        else:
            gate = _original(_thread, "allocate_lock")()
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
    if not _is_patched():  # it is a greenlet, and stops with its loop
        _started.difference_update([each for each in list(_started) if not each.is_alive()])
        _started.add(thread)


class Thread:
    """A thread of the operating system that does not delay the end of the program."""

    def __init__(self, run: Callable[[], None], name: str) -> None:
        self._ended: Outcome[int | None] = Outcome()
        """The id of the thread, if it has had greenlets."""
        if may_be_patched():
            # The login needs it. It imports trio, which starts a process; gevent allows that only in the main thread.
            import_module("httpcore2")
            _prepare_hubs()
            _original(_thread, "start_new_thread")(self._run, (run,))
        else:
            _start(partial(self._run, run), name)

    def join(self, timeout_seconds: float | None) -> None:
        """Wait for the end of the thread."""
        self._ended.wait(timeout_seconds)
        if not self._ended.is_set or (native_id := self._ended.get()) is None:
            return
        # greenlet cleans up after the thread's last Python code, and crashes if the interpreter ends meanwhile.
        for _ in range(100):
            import_module("gevent").sleep(0.01)
            if not PLATFORM.is_thread_listed(native_id):
                return

    def _run(self, run: Callable[[], None]) -> None:
        native_id = None
        try:
            run()
            if _is_patched():
                native_id = threading.get_native_id()
                import_module("gevent").get_hub().destroy(destroy_loop=True)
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
    if _program_hub is None or not _is_patched():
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

    _program_hub.loop.run_callback_threadsafe(import_module("gevent").spawn, run)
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
        selector = _original(selectors, "DefaultSelector")()
        self._select, selector.select = selector.select, self._wait_for_events
        self._selector_file: int = selector.fileno() if hasattr(selector, "fileno") else -1
        self._sockets: WeakSet[socket.socket] = WeakSet()
        self._step = _original(_thread, "allocate_lock")()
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

    def pause(self) -> None:
        """Stop between two steps, so that a forked process finds no unknown socket and no half-done work."""
        if not self.is_closed() and self._step.acquire(timeout=_PAUSE_SECONDS):
            _paused.append(self)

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
            if _is_patched() and self._selector_file >= 0:
                import_module("gevent.select").select([self._selector_file], [], [], timeout)
                timeout = 0
            return self._select(timeout)
        finally:
            self._step.acquire()


_paused: Final[list[Loop]] = []


def resume_loops() -> None:
    """Let all paused loops continue."""
    with suppress(IndexError):
        while True:
            _paused.pop()._step.release()


class Parking:
    """Keeps the threads of the clients away from the interpreter's lock, for a fork in C, which does not renew it.

    If another thread held the lock or waited for it, the child would never get it. ``Loop.pause`` is not enough: the
    loop needs the interpreter's lock to learn of a pause.
    """

    def __init__(self) -> None:
        # Not a lock: after a fork in C, Python's list of waiting threads would point into the stack of a dead one.
        self._reading_end, self._writing_end = os.pipe()
        self._parked_count = 0

    def enter(self, loops: Sequence[Loop]) -> None:
        """Stop the loops, and wait for the end of the other threads."""
        for loop in loops:
            arrival = _original(_thread, "allocate_lock")()
            arrival.acquire()
            with suppress(RuntimeError):  # the loop is closed
                # Without Python code between the two calls, the loop gives up the interpreter's lock only in the read.
                calls = map(operator.call, (arrival.release, partial(os.read, self._reading_end, 1)))
                loop.call_soon_threadsafe(list, calls, context=Context())
                self._parked_count += 1
                arrival.acquire(timeout=_PAUSE_SECONDS)
        until = monotonic_seconds() + _HELPER_SECONDS
        for thread in list(_started):
            if thread.native_id not in (threading.get_native_id(), *(loop.thread_id for loop in loops)):
                thread.join(until - monotonic_seconds())

    def leave(self) -> None:
        """Let the loops continue."""
        count, self._parked_count = self._parked_count, 0
        os.write(self._writing_end, bytes(count))
