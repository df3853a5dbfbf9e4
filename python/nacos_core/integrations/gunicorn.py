"""Registration of applications that gunicorn serves (docs/reference/python.md).

The master process registers, because it outlives its workers. gunicorn has no hook before it closes its sockets, so
this module wraps some methods of the master.
"""

import inspect
import os
import signal
import socket
import sys
import threading
from collections.abc import Callable, Mapping
from contextlib import suppress
from math import inf
from typing import Any, Final, Literal

import anyio
import anyio.lowlevel
import msgspec

from nacos_core.client.blocking import BlockingClient
from nacos_core.common.names import DEFAULT_GROUP
from nacos_core.domain.naming.model import DEFAULT_CLUSTER
from nacos_core.integrations.presence import DRAIN_SECONDS, RETRY_SECONDS, Address, Presence
from nacos_core.integrations.readiness import (
    ASK_SECONDS,
    NO_ANSWER,
    VALID_SECONDS,
    Readiness,
    Ready,
    check_ready,
    find_loop,
)
from nacos_core.system.clock import monotonic_seconds
from nacos_core.system.platforms import PLATFORM

_LOAD_SECONDS: Final = 2.0
"""The instance stays if a new worker loads within this time. Callers would need as long to learn that it has left."""
_START_SECONDS: Final = 10.0
"""A start that takes longer is logged."""
_LOOK_SECONDS: Final = 0.05


def register(
    service: str,
    *,
    client: BlockingClient | None = None,
    ip: str | None = None,
    port: int | None = None,
    group: str = DEFAULT_GROUP,
    cluster: str = DEFAULT_CLUSTER,
    weight: float = 1.0,
    metadata: Mapping[str, str] | None = None,
    drain_seconds: float = DRAIN_SECONDS,
    secure: bool = False,
    ready: Ready | None = None,
) -> Callable[[Any], None]:
    """Return a hook for ``when_ready`` in ``gunicorn.conf.py``. The arguments are those of ``Registration``.

    The application is registered while a worker has loaded it, and removed before the workers stop. Each worker calls
    ``ready``, and accepts calls from its first true answer. Give the name, as in ``"shop:is_ready"``, so that the
    master does not import the application.
    """
    check_ready(ready)
    presence = Presence(
        service,
        client,
        ip,
        port=port,
        group=group,
        cluster=cluster,
        weight=weight,
        metadata=metadata,
        drain_seconds=drain_seconds,
        secure=secure,
    )

    def when_ready(master: Any) -> None:
        presence.open()
        _Master(master, presence, ready)

    return when_ready


class _Report(msgspec.Struct, array_like=True):
    """What a worker sends to the master every second, once it has loaded the application."""

    pid: int
    listeners: list[Address]
    state: Literal["ready", "not ready", "overdue", "ending"]


class _Worker:
    """Additions to a worker process."""

    def __init__(self, worker: Any, service: str, ready: Ready | None, reporter: socket.socket) -> None:
        self._worker, self._service, self._ready, self._reporter = worker, service, ready, reporter
        names = [each.getsockname() for each in worker.sockets]
        self._listeners = [name[:2] for name in names if isinstance(name, tuple)]
        self._notify = worker.notify
        self._is_reporting = self._was_ready = False

    def start(self) -> None:
        """Begin the reports. The workers share their sockets, so a new one must accept nothing until it is ready."""
        worker = self._worker
        worker.notify = self._beat
        if self._ready is None:
            return
        if inspect.iscoroutinefunction(serve := getattr(worker, "_serve", None)):  # ASGI

            async def serve_when_ready() -> None:
                self._delay_servers(anyio.lowlevel.current_token().native_token)
                await serve()

            worker._serve = serve_when_ready
        elif hasattr(loop := getattr(worker, "loop", None), "create_server"):  # aiohttp
            self._delay_servers(loop)
        else:
            while self._must_wait():
                threading.Event().wait(_LOOK_SECONDS)

    def _delay_servers(self, loop: Any) -> None:
        """Wait between the startup of the application, which ``ready`` may need, and the first accepted call."""
        create_server, files = loop.create_server, {each.fileno() for each in self._worker.sockets}

        async def create_when_ready(*arguments: object, sock: Any = None, **options: object) -> object:
            while sock is not None and sock.fileno() in files and self._must_wait():  # noqa: ASYNC110 - also signals
                await anyio.sleep(_LOOK_SECONDS)
            return await create_server(*arguments, sock=sock, **options)

        loop.create_server = create_when_ready

    def _must_wait(self) -> bool:
        self._beat()  # the master kills a silent worker
        # uvicorn takes the signal in place of its worker.
        uvicorn = getattr(signal.getsignal(PLATFORM.termination_signal), "__self__", None)
        is_ending = not self._worker.alive or getattr(uvicorn, "should_exit", False)
        return not (self._was_ready or is_ending or self._worker.ppid != os.getppid())

    def _beat(self) -> None:
        """Begin the reports at the first heartbeat. For ASGI, that follows the startup of the lifespan."""
        self._notify()
        if not self._is_reporting:
            self._is_reporting, self._worker.notify = True, self._notify
            readiness = None if self._ready is None else Readiness(self._service, self._ready, find_loop())
            threading.Thread(target=self._report, args=(readiness,), name="nacos-core ready", daemon=True).start()

    def _report(self, readiness: Readiness | None) -> None:
        never = threading.Event()
        while self._worker.alive:
            is_ready = readiness is None or readiness.ask(never)
            self._was_ready |= is_ready
            self._send(_Report(self._worker.pid, self._listeners, "ready" if is_ready else "not ready"))
            never.wait(ASK_SECONDS)
        self._send(_Report(self._worker.pid, self._listeners, "ending"))

    def _send(self, report: _Report) -> None:
        with suppress(OSError):  # enough reports are waiting
            self._reporter.send(msgspec.json.encode(report))


class _Master:
    """Additions to the master process."""

    def __init__(self, master: Any, presence: Presence, ready: Ready | None) -> None:
        self._master, self._presence, self._ready = master, presence, ready
        self._receiver, self._reporter = socket.socketpair(type=socket.SOCK_DGRAM)
        self._receiver.setblocking(False)
        self._reporter.setblocking(False)
        self._reports: dict[int, tuple[_Report, float]] = {}
        """By process id: the last report of each loaded worker, and when it was read."""
        self._listeners: list[Address] | None = None
        """The addresses with which the application has joined."""
        self._retry_at = -inf
        self._is_starting, self._is_stopping = True, False
        self._unserved_since = inf
        self._following = threading.Lock()
        """Older versions of gunicorn collect their workers in a signal handler."""
        self._setup, master.setup = master.setup, self._reload
        self._manage_workers, master.manage_workers = master.manage_workers, self._tick
        self._reap_workers, master.reap_workers = master.reap_workers, self._reap
        self._stop, master.stop = master.stop, self._leave
        self._hook_workers()
        for number in (PLATFORM.termination_signal, signal.SIGINT, signal.SIGQUIT):
            self._hook_stop(number)

    def _hook_stop(self, number: int) -> None:
        """After SIGHUP, gunicorn handles no signal until its old workers have ended, and those may hang."""
        enqueue: Any = signal.getsignal(number)

        def handle(number: int, frame: object) -> None:
            self._is_stopping = True
            enqueue(number, frame)

        signal.signal(number, handle)

    def _hook_workers(self) -> None:
        other_hook = self._master.cfg.post_worker_init

        def report(worker: Any) -> None:
            other_hook(worker)
            _Worker(worker, self._presence.service, self._ready, self._reporter).start()

        self._master.cfg.set("post_worker_init", report)

    def _reload(self, application: Any) -> None:
        self._setup(application)
        self._hook_workers()

    def _tick(self) -> None:
        """Follow the workers. gunicorn calls this at least once a second, and ends its surplus workers in it."""
        if len(self._master.WORKERS) > self._master.num_workers:
            self._hand_over()
        self._manage_workers()
        self._follow()

    def _reap(self) -> None:
        """After SIGHUP, gunicorn only calls this until its old workers have ended."""
        self._reap_workers()
        self._follow()

    def _hand_over(self) -> None:
        """Let the old workers serve until a new one does, or else until callers have had their time to leave."""
        if self._listeners is not None and not self._wait_for_worker(_LOAD_SECONDS):
            self._withdraw(self._read_reports())
            self._wait_for_worker(self._presence.drain_seconds)

    def _wait_for_worker(self, seconds: float) -> bool:
        end_at = monotonic_seconds() + seconds
        while not any(each.state == "ready" for each in self._read_reports()):
            if self._is_stopping:
                self._presence.leave(drain=False)
            if monotonic_seconds() >= end_at:
                return False
            threading.Event().wait(_LOOK_SECONDS)
        return True

    def _read_reports(self) -> list[_Report]:
        """Return the reports of the workers that stay, the youngest last."""
        now = monotonic_seconds()
        with suppress(BlockingIOError):
            while True:
                report = msgspec.json.decode(self._receiver.recv(65536), type=_Report)
                self._reports[report.pid] = report, now
        workers = dict(self._master.WORKERS)
        self._reports = {pid: each for pid, each in self._reports.items() if pid in workers}
        staying = sorted(workers, key=lambda pid: workers[pid].age)[max(0, len(workers) - self._master.num_workers) :]
        found = (self._reports[pid] for pid in staying if pid in self._reports and not workers[pid].aborted)
        return [
            report if now < read_at + VALID_SECONDS else _Report(report.pid, report.listeners, "overdue")
            for report, read_at in found
            if report.state != "ending"
        ]

    def _follow(self) -> None:
        if not self._following.acquire(blocking=False):
            return
        try:
            reports, now = self._read_reports(), monotonic_seconds()
            if self._is_stopping:
                self._presence.leave(drain=False)  # ``_leave`` waits for the rest of the drain
            elif ready := [each for each in reports if each.state == "ready"]:
                self._unserved_since, self._is_starting = inf, False
                self._join(ready[-1].listeners)
            else:
                self._unserved_since = min(self._unserved_since, now)
                if reports or now >= self._unserved_since + (_START_SECONDS if self._is_starting else _LOAD_SECONDS):
                    self._withdraw(reports)
        finally:
            self._following.release()

    def _join(self, listeners: list[Address]) -> None:
        if listeners != self._listeners and monotonic_seconds() >= self._retry_at:
            if self._presence.join(listeners):
                self._listeners = listeners
            else:
                self._retry_at = monotonic_seconds() + RETRY_SECONDS

    def _withdraw(self, reports: list[_Report]) -> None:
        self._listeners = None
        states = {each.state for each in reports}  # a worker that is not ready has logged why
        silence = "its workers do not answer" if self._ready is None else NO_ANSWER
        unloaded = "no worker has loaded it" + ("" if self._ready is None else " and answered ready")
        self._presence.withdraw("" if "not ready" in states else silence if states else unloaded)

    def _leave(self, graceful: bool = True) -> None:
        self._following.acquire(blocking=False)
        cause = sys.exception()  # gunicorn stops in the handler of an exception, such as "Worker failed to boot"
        is_planned = self._is_stopping or cause is None or isinstance(cause, StopIteration | KeyboardInterrupt)
        try:
            self._presence.leave(drain=graceful, failure=None if is_planned else RuntimeError(cause))
        finally:
            self._stop(graceful)
