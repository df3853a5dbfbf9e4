"""Registration of applications that gunicorn serves (docs/reference/python.md).

The master process registers, because it outlives its workers. gunicorn has no hook before it closes its sockets, so
this module wraps some methods of the master.
"""

import socket
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any

import msgspec

from nacos_core.client.blocking import BlockingClient
from nacos_core.common.names import DEFAULT_GROUP
from nacos_core.domain.naming.model import DEFAULT_CLUSTER
from nacos_core.integrations.presence import DRAIN_SECONDS, RETRY_SECONDS, Address, Presence
from nacos_core.system.clock import monotonic_seconds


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
) -> Callable[[Any], None]:
    """Return a hook for ``when_ready`` in ``gunicorn.conf.py``. The arguments are those of ``Registration``.

    The application is registered when the first worker has loaded it, and removed before the workers stop.
    """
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
        _Master(master, presence)

    return when_ready


class _Master:
    """Additions to the master process."""

    def __init__(self, master: Any, presence: Presence) -> None:
        self._master, self._presence = master, presence
        self._reports, self._reporter = socket.socketpair(type=socket.SOCK_DGRAM)
        self._reports.setblocking(False)
        self._reporter.setblocking(False)
        self._listeners: list[Address] | None = None
        """The addresses in the last report of a worker, until they are registered."""
        self._retry_at = 0.0
        self._setup, master.setup = master.setup, self._reload
        self._manage_workers, master.manage_workers = master.manage_workers, self._tick
        self._stop, master.stop = master.stop, self._leave
        self._hook_workers()

    def _hook_workers(self) -> None:
        other_hook = self._master.cfg.post_worker_init

        def report(worker: Any) -> None:
            other_hook(worker)
            names = [each.getsockname() for each in worker.sockets]
            with suppress(OSError):  # enough reports are waiting
                self._reporter.send(msgspec.json.encode([name[:2] for name in names if isinstance(name, tuple)]))

        self._master.cfg.set("post_worker_init", report)

    def _reload(self, application: Any) -> None:
        self._setup(application)
        self._hook_workers()

    def _tick(self) -> None:
        """Read the reports of new workers. gunicorn calls this at least once a second."""
        self._manage_workers()
        with suppress(BlockingIOError):
            while True:
                self._listeners = msgspec.json.decode(self._reports.recv(65536), type=list[Address])
        if self._listeners is not None and monotonic_seconds() >= self._retry_at:
            if self._presence.join(self._listeners):
                self._listeners = None
            else:
                self._retry_at = monotonic_seconds() + RETRY_SECONDS

    def _leave(self, graceful: bool = True) -> None:
        try:
            self._presence.leave(drain=graceful)
        finally:
            self._stop(graceful)
