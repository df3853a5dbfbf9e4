"""Registration of applications that gunicorn serves (docs/reference/python.md).

The master process registers, because it outlives its workers. gunicorn has no hook before it closes its sockets, so
this module wraps some methods of the master.
"""

import socket
import threading
from collections.abc import Callable, Mapping
from contextlib import suppress
from math import inf
from typing import Any, Final, Literal

import msgspec

from nacos_core.client.blocking import BlockingClient
from nacos_core.common.names import DEFAULT_GROUP
from nacos_core.domain.naming.model import DEFAULT_CLUSTER
from nacos_core.integrations.presence import DRAIN_SECONDS, RETRY_SECONDS, Address, Presence
from nacos_core.integrations.readiness import ASK_SECONDS, VALID_SECONDS, Readiness, Ready, check_ready, find_loop
from nacos_core.system.clock import monotonic_seconds

_LOAD_SECONDS: Final = 2.0
"""The instance stays if a new worker loads within this time. Callers would need as long to learn that it has left."""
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
    ``ready``. Give its name, as in ``"shop:is_ready"``, so that the master does not import the application.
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
    """What a worker sends to the master every second, from the moment that it accepts calls."""

    pid: int
    listeners: list[Address]
    state: Literal["ready", "not ready", "ending"]


def _report_from(worker: Any, service: str, ready: Ready | None, reporter: socket.socket) -> None:
    """Begin the reports at the first heartbeat of a worker. For ASGI, that follows the startup of the lifespan."""
    names = [each.getsockname() for each in worker.sockets]
    listeners = [name[:2] for name in names if isinstance(name, tuple)]
    notify, never = worker.notify, threading.Event()

    def send(report: _Report) -> None:
        with suppress(OSError):  # enough reports are waiting
            reporter.send(msgspec.json.encode(report))

    def keep_reporting(readiness: Readiness | None) -> None:
        while worker.alive:
            send(_Report(worker.pid, listeners, "ready" if not readiness or readiness.ask(never) else "not ready"))
            never.wait(ASK_SECONDS)
        send(_Report(worker.pid, listeners, "ending"))

    def begin() -> None:
        worker.notify = notify
        notify()
        readiness = None if ready is None else Readiness(service, ready, find_loop())
        threading.Thread(target=keep_reporting, args=(readiness,), name="nacos-core ready", daemon=True).start()

    worker.notify = begin


class _Master:
    """Additions to the master process."""

    def __init__(self, master: Any, presence: Presence, ready: Ready | None) -> None:
        self._master, self._presence, self._ready = master, presence, ready
        self._receiver, self._reporter = socket.socketpair(type=socket.SOCK_DGRAM)
        self._receiver.setblocking(False)
        self._reporter.setblocking(False)
        self._reports: dict[int, tuple[_Report, float]] = {}
        """By process id: the last report of each worker that accepts calls, and when it was read."""
        self._listeners: list[Address] | None = None
        """The addresses with which the application has joined."""
        self._retry_at = -inf
        self._unserved_since = inf
        self._following = threading.Lock()
        """Older versions of gunicorn collect their workers in a signal handler."""
        self._setup, master.setup = master.setup, self._reload
        self._manage_workers, master.manage_workers = master.manage_workers, self._tick
        self._reap_workers, master.reap_workers = master.reap_workers, self._reap
        self._stop, master.stop = master.stop, self._leave
        self._hook_workers()

    def _hook_workers(self) -> None:
        other_hook = self._master.cfg.post_worker_init

        def report(worker: Any) -> None:
            other_hook(worker)
            _report_from(worker, self._presence.service, self._ready, self._reporter)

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
            self._withdraw()
            self._wait_for_worker(self._presence.drain_seconds)

    def _wait_for_worker(self, seconds: float) -> bool:
        end_at = monotonic_seconds() + seconds
        while not any(each.state == "ready" for each in self._read_reports()):
            if monotonic_seconds() >= end_at:
                return False
            threading.Event().wait(_LOOK_SECONDS)
        return True

    def _read_reports(self) -> list[_Report]:
        """Return the reports of the workers that stay, the youngest last. One that is overdue is not ready."""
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
            report if now < read_at + VALID_SECONDS else _Report(report.pid, report.listeners, "not ready")
            for report, read_at in found
            if report.state != "ending"
        ]

    def _follow(self) -> None:
        if not self._following.acquire(blocking=False):
            return
        try:
            reports, now = self._read_reports(), monotonic_seconds()
            if ready := [each for each in reports if each.state == "ready"]:
                self._unserved_since = inf
                self._join(ready[-1].listeners)
            else:
                self._unserved_since = min(self._unserved_since, now)
                if reports or now >= self._unserved_since + _LOAD_SECONDS:
                    self._withdraw()
        finally:
            self._following.release()

    def _join(self, listeners: list[Address]) -> None:
        if listeners != self._listeners and monotonic_seconds() >= self._retry_at:
            if self._presence.join(listeners):
                self._listeners = listeners
            else:
                self._retry_at = monotonic_seconds() + RETRY_SECONDS

    def _withdraw(self) -> None:
        self._listeners = None
        self._presence.withdraw()

    def _leave(self, graceful: bool = True) -> None:
        self._following.acquire(blocking=False)
        try:
            self._presence.leave(drain=graceful)
        finally:
            self._stop(graceful)
