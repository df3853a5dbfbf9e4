"""The instance of an application: its address, its registration, and its departure before it stops."""

import errno
import ipaddress
import logging
import socket
import threading
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from math import inf
from queue import Empty, SimpleQueue
from typing import Final

from anyio.lowlevel import EventLoopToken

from nacos_core.client import ClientError, Instance, environment, hooks
from nacos_core.client.blocking import BlockingClient, connect
from nacos_core.client.naming import check_types
from nacos_core.errors import SettingsError
from nacos_core.integrations.readiness import (
    ASK_SECONDS,
    NO_ANSWER,
    VALID_SECONDS,
    Readiness,
    Ready,
    check_ready,
    withdraw,
)
from nacos_core.integrations.targets import SECURE_KEY
from nacos_core.system.clock import monotonic_seconds

DRAIN_SECONDS: Final = 2.0
"""Time for callers to learn that an instance has left. Nacos needs 1 s between members and 0.5 s for a push."""
RETRY_SECONDS: Final = 5.0

Address = tuple[str, int]

_logger = logging.getLogger(__name__)


class Presence:
    """The registration of one application. Its methods block, and log the failures of servers."""

    def __init__(
        self,
        service: str,
        client: BlockingClient | None,
        ip: str | None,
        port: int | None,
        group: str,
        cluster: str,
        weight: float,
        metadata: Mapping[str, str] | None,
        drain_seconds: float,
        secure: bool = False,
        ready: Ready | None = None,
    ) -> None:
        check_ready(ready)
        if not isinstance(service, str) or not service:
            raise SettingsError(f"service must be a name, got {service!r}")
        if not isinstance(client, BlockingClient | None):
            raise SettingsError("the registration needs a client of nacos_core.connect")
        if not drain_seconds >= 0:
            raise SettingsError(f"drain_seconds must not be negative, got {drain_seconds:g}")
        if port is None and (text := environment.read("INSTANCE_PORT")):
            if not text.isdecimal():
                raise SettingsError(f"NACOS_CORE_INSTANCE_PORT must be a number, got {text!r}")
            port = int(text)
        if not isinstance(secure, bool):
            raise SettingsError(f"secure must be True or False, got {secure!r}")
        self._metadata = dict(metadata or {}) | ({SECURE_KEY: "true"} if secure else {})
        self._ip = ip or environment.read("INSTANCE_IP")
        check_types(Instance(ip=self._ip or "", port=port or 0, weight=weight, metadata=self._metadata))
        if port is not None and not 0 < port < 65536:
            raise SettingsError(f"port must be 1 to 65535, got {port}")
        self.service, self.port, self.drain_seconds, self._ready = service, port, drain_seconds, ready
        self._group, self._cluster, self._weight = group, cluster, weight
        self._client, self._owns_client = client, client is None
        self._registered: Address | None = None
        self._is_listed = False
        """False while the registered instance is withdrawn."""
        self._reason = ""
        """The last one of ``withdraw``."""
        self._unlisted_at = -inf
        self._left = threading.Event()
        self._lock = threading.Lock()
        self._address_ended = threading.Event()
        """Set when the registered address is withdrawn, removed or replaced."""

    def open(self) -> None:
        """Prepare for ``join``. Invalid settings of the client raise an error here, which stops the application."""
        self._left = threading.Event()
        if self._client is None:
            self._client = connect()

    def serve(self, listeners: Sequence[Address], loop: EventLoopToken | None = None) -> None:
        """Keep the application registered while it is ready, until ``leave``. Return after the first attempt."""
        answers: SimpleQueue[bool] = SimpleQueue()
        left, attempted = self._left, threading.Event()

        def ask(readiness: Readiness) -> None:
            while not left.is_set():
                answers.put(readiness.ask(left))
                left.wait(ASK_SECONDS)
            answers.put(False)

        def take_answer() -> bool | None:
            try:
                while True:
                    answer = answers.get(timeout=VALID_SECONDS)
                    if answers.empty():
                        return answer
            except Empty:
                return None

        def follow() -> None:
            is_joined = False
            try:
                while not left.is_set() and not (is_joined and self._ready is None):
                    if self._ready is not None and not (answer := take_answer()):
                        is_joined = False
                        self.withdraw(NO_ANSWER if answer is None else "")
                    elif not is_joined and not (is_joined := self.join(listeners)):
                        attempted.set()
                        left.wait(RETRY_SECONDS)
                    attempted.set()
            finally:
                attempted.set()

        if self._ready is not None:
            readiness = Readiness(self.service, self._ready, loop)
            threading.Thread(target=ask, args=(readiness,), name="nacos-core ready", daemon=True).start()
        threading.Thread(target=follow, name="nacos-core join", daemon=True).start()
        attempted.wait()

    def join(self, listeners: Sequence[Address]) -> bool:
        """Register the application, which serves at these addresses. Return False if a later attempt may succeed."""
        with self._lock:
            if self._left.is_set() or self._client is None:
                return True
            ports = {port for _, port in listeners}
            if self.port is None and len(ports) != 1:
                found = ", ".join(map(str, sorted(ports))) or "none"
                _logger.error("not registering with service %s: give port= (TCP ports found: %s)", self.service, found)
                return True
            port = self.port or ports.pop()
            hosts = [host for host, at in listeners if at == port] or [host for host, _ in listeners] or ["0.0.0.0"]
            try:
                servers = [each.host for each in self._client._running().client._session.servers]
                address = (self._ip or find_ip(hosts, servers), port)
                if address != self._registered or not self._is_listed:
                    self._register(self._client, address)
                    if not self._ip and address[0] not in hosts:
                        follow = partial(self._follow_network, address[0], listeners, self._address_ended)
                        threading.Thread(target=follow, name="nacos-core address", daemon=True).start()
            except (ClientError, SettingsError) as error:
                _logger.error("cannot register with service %s, will retry: %s", self.service, error)
                return False
            return True

    def withdraw(self, reason: str) -> None:
        """Take the instance out of the lists until the next ``join``. ``reason`` is empty if it is logged already."""
        with self._lock:
            if self._left.is_set() or self._client is None:
                return
            if reason and reason != self._reason:
                _logger.warning("the application cannot serve for service %s: %s", self.service, reason)
            self._reason = reason
            if self._is_listed:
                _logger.warning("leaving service %s until the application can serve again", self.service)
                self._withdraw(self._client)

    def leave(self, *, drain: bool, failure: Exception | None = None) -> None:
        """Remove the instance. With ``drain``, then wait while callers may still choose it.

        After a ``failure``, the instance ends with its connection, so that the server counts a loss.
        """
        with self._lock:
            self._left.set()
            if failure is not None and self._client is not None:
                self._withdraw(self._client)
                self._registered = None
                with suppress(ClientError):
                    self._client._running().client.naming._note_end(failure)
            self._deregister()
            if self._owns_client and self._client is not None:
                self._client.close()
                self._client = None
        if drain:
            threading.Event().wait(max(0.0, self._unlisted_at + self.drain_seconds - monotonic_seconds()))
            self._unlisted_at = -inf

    def _follow_network(self, ip: str, listeners: Sequence[Address], ended: threading.Event) -> None:
        """Choose the address again if this machine loses it."""
        while not ended.wait(RETRY_SECONDS):
            if is_foreign(ip) and not ended.is_set():
                self.join(listeners)

    def _register(self, client: BlockingClient, address: Address) -> None:
        client.naming.register(
            self.service,
            *address,
            group=self._group,
            cluster=self._cluster,
            weight=self._weight,
            metadata=self._metadata,
            or_later=True,
        )
        if address != self._registered:
            self._deregister()
        self._registered, self._address_ended = address, threading.Event()
        self._is_listed, self._reason = True, ""
        _logger.info("%s port %d is an instance of service %s", *address, self.service)

    def _withdraw(self, client: BlockingClient) -> None:
        if self._is_listed and self._registered is not None:
            try:
                running, place = client._running(), (*self._registered, self._group, self._cluster)
                running.wait_for(withdraw(running.client.naming, self.service, *place))
            except ClientError as error:
                _logger.warning("cannot leave service %s now: %s", self.service, error)
            self._note_unlisted()

    def _note_unlisted(self) -> None:
        self._address_ended.set()
        if self._is_listed:
            self._is_listed, self._unlisted_at = False, monotonic_seconds()

    def _deregister(self) -> None:
        address, self._registered = self._registered, None
        if address is not None and self._client is not None:
            try:
                self._client.naming.deregister(self.service, *address, group=self._group, cluster=self._cluster)
            except ClientError as error:
                _logger.warning("cannot leave service %s now: %s", self.service, error)
        self._note_unlisted()


def announce_end() -> None:
    """Tell the servers that this process ends in order. uvicorn ends by its signal, so no client gets closed."""
    hooks.notice_fork()
    for client in list(hooks.open_clients):
        if isinstance(client, BlockingClient) and (background := client._background) and (opened := background.opened):
            with suppress(ClientError):
                background.wait_for(opened.config._reporter.say_goodbye())


def find_ip(hosts: Sequence[str], servers: Sequence[str]) -> str:
    """Return the address at which others reach sockets that are bound to these hosts.

    Raises:
        SettingsError: there is none at the moment.
    """
    bound = min(map(ipaddress.ip_address, hosts), key=lambda each: (each.is_loopback, each.version))
    if not bound.is_unspecified and not bound.is_loopback:
        return str(bound)
    family = socket.AF_INET if bound.version == 4 else socket.AF_INET6
    routes = [ip for server in servers for ip in _find_routes(server, socket.AF_UNSPEC)]
    if bound.is_loopback:
        if not is_local(servers):
            remedy = f"listen on 0.0.0.0, or give ip={str(bound)!r} or NACOS_CORE_INSTANCE_IP if all callers run here"
            raise SettingsError(f"the application listens only on {bound}, which other machines cannot call: {remedy}")
        return str(bound)
    for ip in routes:
        if not _is_loopback(ip) and ipaddress.ip_address(ip).version == bound.version:
            return ip
    for ip in _find_routes(socket.gethostname(), family):
        if not _is_loopback(ip):
            return ip
    if not is_local(servers):
        raise SettingsError("found no address of this machine: give ip=, or set NACOS_CORE_INSTANCE_IP")
    return "127.0.0.1" if bound.version == 4 else "::1"


def is_local(servers: Sequence[str]) -> bool:
    """Return whether all these hosts are reached over the loopback interface."""
    routes = [ip for server in servers for ip in _find_routes(server, socket.AF_UNSPEC)]
    return bool(routes) and all(map(_is_loopback, routes))


def _find_routes(host: str, family: socket.AddressFamily) -> Iterator[str]:
    """Yield the addresses from which this machine would reach a host. Connecting a UDP socket sends nothing."""
    with suppress(OSError):
        for found, kind, _, _, address in socket.getaddrinfo(host, 1, family, socket.SOCK_DGRAM):
            with suppress(OSError), socket.socket(found, kind) as probe:
                probe.connect(address)
                if not ipaddress.ip_address(ip := probe.getsockname()[0]).is_link_local:
                    yield ip


def is_foreign(ip: str) -> bool:
    """Return whether this machine is known not to have an address."""
    try:
        with socket.socket(socket.AF_INET6 if ":" in ip else socket.AF_INET, socket.SOCK_DGRAM) as probe:
            probe.bind((ip, 0))
    except OSError as error:
        return error.errno == errno.EADDRNOTAVAIL
    return False


def _is_loopback(ip: str) -> bool:
    return ipaddress.ip_address(ip).is_loopback
