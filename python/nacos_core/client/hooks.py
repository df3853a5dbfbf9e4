"""All hooks for the process of a blocking client: forks, its exit, gevent, uWSGI and Celery. Add no others.

A forked process has none of the client's threads. So each fork pauses the event loops, and the child then lets go of
its parent's clients.

gevent turns threads into greenlets. An event loop in a greenlet would survive a fork, and make the program's own code
look as if it ran in that loop. So the client always has a thread of the operating system, and callers wait for it
without blocking other greenlets.
"""

import _socket
import _thread
import atexit
import os
import sys
import threading
from collections.abc import Callable
from contextlib import suppress
from contextvars import Context
from functools import cache, partial
from importlib import import_module
from typing import Any, Final, Protocol

from nacos_core.system.clock import monotonic_seconds
from nacos_core.system.platforms import PLATFORM

_PAUSE_SECONDS: Final = 20.0
"""Maximum time that a fork waits for an event loop to finish its step. On a busy machine, an import takes seconds."""
_HELPER_SECONDS: Final = 2.0
"""Maximum time that a fork in C waits for other threads of the clients. One that takes longer is waiting itself."""
_POLL_SECONDS: Final = 0.001


class Loop(Protocol):
    """The event loop of a client."""

    thread_id: int

    def pause(self, timeout_seconds: float) -> Callable[[], None] | None:
        """Stop between two steps. Return the function that ends the pause; None if the loop has not stopped."""

    @property
    def call_soon_threadsafe(self) -> Callable[..., object]:
        """Return the method of asyncio."""


class Client(Protocol):
    """A blocking client."""

    def _list_loops(self) -> list[Loop]: ...

    def _abandon_after_fork(self) -> None: ...

    def _close_at_exit(self) -> None: ...


open_clients: Final[set[Client]] = set()
before_fork: Final[list[Callable[[], None]]] = []
"""Functions that end other threads, which a forked process would miss."""
_threads: Final[set[threading.Thread]] = set()
"""All threads of the clients that may be alive. ``threading`` forgets a thread before its last Python code."""
_process_id = os.getpid()
_fork_locks: Final[dict[int, threading.RLock]] = {}
_resumers: Final[list[Callable[[], None]]] = []
_parked: Final[list[tuple[_socket.socket, _socket.socket]]] = []
"""For each loop that waits for the end of a fork in C: the socket that it reads, and the one that ends its wait."""
_program_hub: Any = None
"""gevent's scheduler of the thread that runs the program."""


# Forks and the exit


def notice_fork() -> None:
    """Handle a fork that was made in C, as by uWSGI. Python runs no hooks for it."""
    if os.getpid() != _process_id:
        with _fork_locks.setdefault(os.getpid(), _thread.RLock()):  # the parent's may be held for ever
            if os.getpid() != _process_id:
                _abandon_all()


def note_thread(thread: threading.Thread) -> None:
    """Let a fork in C wait for a thread that has started."""
    if not is_patched():  # it is a greenlet, and stops with its loop
        _threads.difference_update([each for each in list(_threads) if not each.is_alive()])
        _threads.add(thread)


def _list_loops() -> list[Loop]:
    return [loop for client in list(open_clients) for loop in client._list_loops()]


def _pause_all() -> None:
    for each in before_fork:
        each()
    _resumers.extend(filter(None, [loop.pause(_PAUSE_SECONDS) for loop in _list_loops()]))


def _resume_all() -> None:
    with suppress(IndexError):
        while True:
            _resumers.pop()()


def _follow_fork() -> None:
    global _process_id
    _process_id = 0  # in a new namespace, the child may have the id of its parent
    notice_fork()


def _abandon_all() -> None:
    global _process_id
    _resume_all()
    while _parked:
        for each in _parked.pop():
            each.close()
    for client in list(open_clients):
        client._abandon_after_fork()
    _process_id = os.getpid()
    if signals := sys.modules.get("celery.signals"):  # its workers end without the handlers of ``atexit``
        signals.worker_process_shutdown.connect(_close_all)


def _close_all(**_: object) -> None:
    for client in list(open_clients):
        client._close_at_exit()


@cache
def install() -> None:
    """Register the hooks, for the first client of the process."""
    atexit.register(_close_all)
    PLATFORM.register_at_fork(before=_pause_all, after_in_parent=_resume_all, after_in_child=_follow_fork)
    if "uwsgi" in sys.builtin_module_names or "uwsgi" in sys.modules:
        from nacos_core.common.optional_core import register_at_fork_in_c

        _join_hook_of_uwsgi()
        register_at_fork_in_c(_prepare_fork_in_c, _end_parking)


# uWSGI, whose master forks in C


def is_master_of_uwsgi() -> bool:
    """Return whether this process forks without ``before_fork``."""
    worker_id = getattr(sys.modules.get("uwsgi"), "worker_id", None)
    return worker_id is not None and worker_id() == 0


def _join_hook_of_uwsgi() -> None:
    """Let a worker connect at its start, and not at its first request. uWSGI has one place for all such hooks."""
    uwsgi: Any = import_module("uwsgi")
    hook = getattr(uwsgi, "post_fork_hook", None)
    if getattr(hook, "func", None) is not _start_worker:
        uwsgi.post_fork_hook = partial(_start_worker, hook)


def _start_worker(other_hook: Callable[[], object] | None) -> None:
    notice_fork()
    if other_hook is not None:
        other_hook()


def _prepare_fork_in_c() -> None:
    """Keep the threads of the clients away from the interpreter's lock, because such a fork does not renew it.

    If another thread held the lock, waited for it, or were still handing it over, the child would hang.
    """
    _join_hook_of_uwsgi()  # the import of ``uwsgidecorators`` replaces the hook, and so may the program
    loops = _list_loops()
    for loop in loops:
        with suppress(RuntimeError):  # the loop is closed
            _park(loop)
    until = monotonic_seconds() + _HELPER_SECONDS
    for thread in list(_threads):
        if thread.native_id not in (threading.get_native_id(), *(loop.thread_id for loop in loops)):
            thread.join(until - monotonic_seconds())


def _park(loop: Loop) -> None:
    """Wait until the thread of a loop is inside a system call, where it stays until ``_end_parking``.

    No signal from Python could prove that: the thread would still have to hand over the interpreter's lock. So it reads
    two bytes in one call, and has arrived when the first one is gone.
    """

    def wait() -> None:
        reading.recv(2, _socket.MSG_WAITALL)
        reading.close()

    reading, writing = _socket.socketpair()
    reading.setblocking(True)
    writing.send(b"1")
    _parked.append((reading, writing))
    loop.call_soon_threadsafe(wait, context=Context())
    until = monotonic_seconds() + _PAUSE_SECONDS
    pause = original(_thread, "allocate_lock")()  # gevent's `sleep` would switch to another greenlet
    pause.acquire()
    with suppress(OSError):
        while reading.recv(1, _socket.MSG_PEEK | _socket.MSG_DONTWAIT) and monotonic_seconds() < until:
            pause.acquire(timeout=_POLL_SECONDS)


def _end_parking() -> None:
    while _parked:
        _, writing = _parked.pop()
        with suppress(OSError):  # a signal has ended the wait
            writing.send(b"2")
        writing.close()


# gevent


def may_be_patched() -> bool:
    """Return whether gevent has patched the standard library, or is about to."""
    return "gevent.monkey" in sys.modules


def is_patched() -> bool:
    """Return whether threads are greenlets."""
    return "threading" in getattr(sys.modules.get("gevent.monkey"), "saved", ())


def original(module: Any, name: str) -> Any:
    """Return an attribute of a module as it was before gevent replaced it."""
    saved = getattr(sys.modules.get("gevent.monkey"), "saved", {})
    return saved.get(module.__name__, {}).get(name) or getattr(module, name)


def note_program(*, is_forked: bool) -> None:
    """Remember the caller's thread as the one for callbacks under gevent. gunicorn patches only after its fork."""
    global _program_hub
    if (may_be_patched() and is_forked) or (is_patched() and _program_hub is None):
        _program_hub = import_module("gevent").get_hub()


def has_greenlets() -> bool:
    """Return whether the program's own code runs in greenlets."""
    return _program_hub is not None and is_patched()


def spawn_in_program(run: Callable[[], None]) -> None:
    """Run a function among the program's greenlets."""
    _program_hub.loop.run_callback_threadsafe(import_module("gevent").spawn, run)


def start_real_thread(run: Callable[[], None]) -> None:
    """Start a thread of the operating system. One without a hub deadlocks if it waits for another thread's import."""
    import_module("httpcore2")  # for the login. Its import of trio starts a process, which only the main thread may do
    config = import_module("gevent").config
    for setting in ("loop", "format_context"):
        getattr(config, setting)  # imports the configured class or function
    for module in ("gevent.event", "gevent.select"):
        import_module(module)
    original(_thread, "start_new_thread")(run, ())


def end_greenlets() -> int | None:
    """Destroy the hub of this thread. Return the thread's id if it has had greenlets."""
    if not is_patched():
        return None
    import_module("gevent").get_hub().destroy(destroy_loop=True)
    return threading.get_native_id()


def wait_for_end(native_id: int) -> None:
    """Wait for such a thread: greenlet cleans up after its last Python code, and crashes if the interpreter ends."""
    for _ in range(100):
        import_module("gevent").sleep(0.01)
        if not PLATFORM.is_thread_listed(native_id):
            return


def wait_in_greenlet(on_set: Callable[[Callable[[], object]], None], timeout_seconds: float | None) -> None:
    """Wait for another thread while the other greenlets run. ``on_set`` gets the function that ends the wait."""
    loop, event = import_module("gevent").get_hub().loop, import_module("gevent.event").Event()
    with loop.async_() as pending:
        pending.start(lambda: None)  # otherwise gevent finds that nothing can wake this greenlet
        on_set(partial(loop.run_callback_threadsafe, event.set))
        event.wait(timeout_seconds)


def wait_for_file(file: int, timeout_seconds: float | None) -> None:
    """Wait until a file can be read, while the other greenlets of this thread run."""
    import_module("gevent.select").select([file], [], [], timeout_seconds)
