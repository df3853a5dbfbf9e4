"""Keeps a process in a service while its port and its health URL answer."""

import os
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from math import inf
from typing import Final

import anyio

from nacos_core import Client, DrainUnconfirmed
from nacos_core.cli.shared.printer import Printer
from nacos_core.cli.shared.remote import ServerOptions
from nacos_core.client.servers import parse_servers
from nacos_core.common.addresses import join_address
from nacos_core.domain.naming.drain_limits import WAIT_SECONDS_MAX
from nacos_core.errors import NacosCoreError, StartError
from nacos_core.integrations.presence import find_ip, is_foreign, is_local
from nacos_core.integrations.readiness import ask_health_url, withdraw

_PROBE_SECONDS: Final = 1.0
_STARTING_PROBE_SECONDS: Final = 0.2
_MISSES_COUNT_MAX: Final = 2
_SILENCE_SECONDS: Final = 10.0
_CACHE_SECONDS: Final = 5.0
_POD_DRAIN_SECONDS: Final = 24.0
"""Kubernetes kills a pod after 30 s. The program gets its signal within 25 s, and has the rest for its open work."""
_RETRY_SECONDS: Final = 5.0
_LOOPBACK: Final = "127.0.0.1"


@dataclass
class Registration:
    """One port of the process."""

    out: Printer
    client: Client
    server: ServerOptions
    service: str
    port: int
    group: str
    ip: str | None
    cluster: str
    weight: float
    metadata: Sequence[tuple[str, str]]
    health_url: str | None
    """A URL, or a path at this port."""
    cache_seconds: float | None
    """None: the server waits for the caches that it knows of, and this process for the others."""

    def __post_init__(self) -> None:
        hosts = [each.host for each in parse_servers(self.server.server)]
        ip = self.ip or find_ip(["0.0.0.0"], hosts)
        self._addresses = {_LOOPBACK if is_foreign(ip) else ip: ip}  # a foreign one is forwarded to this machine
        """The address for callers, by the one that must answer."""
        if not self.ip and is_local(hosts):
            self._addresses[_LOOPBACK] = _LOOPBACK
        self._registered: str | None = None
        self._is_listed = False
        """False while the registered instance is withdrawn."""
        self._trouble = ""
        """Why the last probe has failed."""

    async def check_port(self) -> None:
        """Call this before the process starts. Callers would be sent to any other process that has its port."""
        if "LISTEN_FDS" not in os.environ and await self._find_open():  # otherwise systemd has opened it for this one
            raise StartError(f"another process answers at port {self.port} already: stop it, or choose another port")

    async def keep(self) -> None:
        """Follow the port for ever."""
        while True:
            with anyio.move_on_after(_SILENCE_SECONDS) as patience:
                ip = await self._wait_for_port()
            if patience.cancelled_caught:
                self.out.note(f"not in {self.service} yet: {self._trouble}")
                ip = await self._wait_for_port()
            if not await self._register(ip):
                await anyio.sleep(_RETRY_SECONDS)
                continue
            misses_count = 0
            while misses_count < _MISSES_COUNT_MAX:
                await anyio.sleep(_PROBE_SECONDS)
                misses_count = 0 if await self._probe() else misses_count + 1
            self.out.note(f"leaving {self.service}, because {self._trouble}")
            await self._withdraw(ip)

    async def drain(self) -> None:
        """Leave the service, and return when callers have had their time."""
        if (ip := self._registered) is None or not self._is_listed:
            await self.leave()
            return
        is_in_pod = self.cache_seconds is None and "KUBERNETES_SERVICE_HOST" in os.environ
        with anyio.move_on_after(_POD_DRAIN_SECONDS if is_in_pod else inf) as limit:
            await self._drain(ip)
        if limit.cancelled_caught:
            self.out.note(
                f"callers of {self.service} may still use this process, but its pod must stop: to wait longer, "
                "give --wait-for-caches and raise terminationGracePeriodSeconds"
            )

    async def _drain(self, ip: str) -> None:
        try:
            await self.client.naming.drain(
                ip,
                self.port,
                service=self.service,
                group=self.group,
                timeout_seconds=min(self.server.timeout, WAIT_SECONDS_MAX),
                cache_seconds=self.cache_seconds,
            )
            self.out.note(f"drained {join_address(ip, self.port)} of {self.service}")
        except DrainUnconfirmed as error:
            self.out.note(f"callers of {self.service} may still use this process:", *error.report.problems)
        except NacosCoreError as error:
            self.out.note(f"leaving {self.service} without the confirmation of its callers: {error}")
            await self._deregister(ip)
            await anyio.sleep(self.cache_seconds or 0)
        if self.cache_seconds is None:
            await anyio.sleep(_CACHE_SECONDS)

    async def leave(self) -> None:
        """Leave the service at once, because the process has ended."""
        if self._registered is not None:
            await self._deregister(self._registered)

    async def _wait_for_port(self) -> str:
        while True:
            if ip := await self._probe():
                return ip
            await anyio.sleep(_PROBE_SECONDS if self.health_url else _STARTING_PROBE_SECONDS)

    async def _probe(self) -> str | None:
        """Return the address for callers if the process can serve."""
        if (probed := await self._find_open()) is None:
            self._trouble = f"port {self.port} of {' or '.join(self._addresses)} is closed"
            return None
        if url := self.health_url:
            url = f"http://{join_address(probed, self.port)}{url}" if url.startswith("/") else url
            self._trouble = "its health URL has not answered"
            if trouble := await ask_health_url(url):
                self._trouble = f"its health URL {trouble}"
                return None
        return self._addresses[probed]

    async def _find_open(self) -> str | None:
        for probed in self._addresses:
            with suppress(OSError), anyio.move_on_after(_PROBE_SECONDS):
                async with await anyio.connect_tcp(probed, self.port):
                    return probed
        return None

    async def _register(self, ip: str) -> bool:
        if self._registered != ip:
            await self.leave()
        self._registered, self._is_listed = ip, True  # a signal may come before the answer
        try:
            await self.client.naming.register(
                self.service,
                ip,
                self.port,
                group=self.group,
                cluster=self.cluster,
                weight=self.weight,
                metadata=dict(self.metadata),
            )
        except NacosCoreError as error:
            self._is_listed = False
            self.out.note(f"cannot register in {self.service} yet: {error}")
            return False
        self.out.note(f"registered {join_address(ip, self.port)} in {self.service}")
        return True

    async def _withdraw(self, ip: str) -> None:
        try:
            await withdraw(self.client.naming, self.service, ip, self.port, self.group, self.cluster)
        except NacosCoreError as error:
            self.out.note(f"cannot leave {self.service} now: {error}")
        self._is_listed = False

    async def _deregister(self, ip: str) -> None:
        self._registered = None
        try:
            await self.client.naming.deregister(self.service, ip, self.port, group=self.group, cluster=self.cluster)
        except NacosCoreError as error:
            self.out.note(f"cannot leave {self.service} now: {error}")
