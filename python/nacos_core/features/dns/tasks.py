"""Server for DNS queries: UDP, and TCP for responses that are too long for a datagram (RFC 7766)."""

import ipaddress
import logging
import socket
from collections.abc import Callable
from contextlib import ExitStack
from typing import TYPE_CHECKING, Final

import trio

from nacos_core import limits
from nacos_core.common.names import Key
from nacos_core.common.wording import Parameter
from nacos_core.errors import StartError
from nacos_core.features.dns.limits import DNS_TCP_BYTES_MAX
from nacos_core.system.hosts import resolve
from nacos_core.system.listeners import bind, open_listener

if TYPE_CHECKING:
    from nacos_core._core import Hub
    from nacos_core.settings import Settings
    from nacos_core.system.supervision import Supervisor

DNS_CONNECTIONS_COUNT_MAX: Final = 64
DNS_CONNECTION_SECONDS: Final = 10.0
"""Timeout for one query of a TCP client."""
DNS_TURN_SECONDS: Final = 0.001
"""How long datagrams are processed before other tasks run."""


_logger = logging.getLogger(__name__)

_LENGTH_BYTES = 2


def open_dns_port(
    settings: Settings,
    hub: Hub,
    is_serving: Callable[[], bool],
    rng: Callable[[], float],
    supervisor: Supervisor,
    resources: ExitStack,
    on_query: Callable[[str, str], None],
) -> DnsPort:
    """Open the port of the settings on the first address for clients."""
    assert settings.dns_port is not None, "DNS is on"
    address = resolve(settings.host)[0][1]
    port = DnsPort(
        address=address,
        port=settings.dns_port,
        hub=hub,
        is_serving=is_serving,
        rng=rng,
        supervisor=supervisor,
        on_query=on_query,
    )
    resources.callback(port.close)
    return port


class DnsPort:
    """Sockets for UDP and TCP. The constructor binds them, so that the node cannot start if the port is in use.

    Args:
        now: a monotonic clock. It limits how long datagrams are processed before other tasks run.
        on_query: takes the address of each client that names a service, and the namespace.

    Raises:
        StartError: the port is in use, or dnspython is not installed.
    """

    def __init__(
        self,
        *,
        address: str,
        port: int,
        hub: Hub,
        is_serving: Callable[[], bool],
        rng: Callable[[], float],
        supervisor: Supervisor,
        now: Callable[[], float] = trio.current_time,
        on_query: Callable[[str, str], None] = lambda address, namespace: None,
    ) -> None:
        try:
            from nacos_core.features.dns.answers import DnsAnswers
        except ImportError:
            raise StartError(t"{Parameter('dns_port')} needs nacos-core[dns]") from None
        self._hub, self._supervisor, self._on_query = hub, supervisor, on_query
        self._client = ""
        """The address of the query that is being answered."""
        own_address = ipaddress.ip_address(address)
        self._answers = DnsAnswers(
            lookup=self._find_open,
            is_enforced=lambda namespace: hub.access.is_enforced(namespace),
            draw=hub.naming.sample_instances,
            has_address=hub.naming.has_address,
            own_address=None if own_address.is_unspecified else own_address,
            is_serving=is_serving,
            rng=rng,
        )
        self._now = now
        self._datagrams, self._listener = _bind(address, port)
        self.port: int = self._datagrams.getsockname()[1]
        self._connections = trio.CapacityLimiter(DNS_CONNECTIONS_COUNT_MAX)

    def close(self) -> None:
        """Close both sockets."""
        self._datagrams.close()
        self._listener.close()

    async def run(self) -> None:
        """Answer queries until cancelled."""
        listener = trio.SocketListener(trio.socket.from_stdlib_socket(self._listener))
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._supervisor.keep_running, "dns", self._run_datagrams)
            # An exception of a handler would end the listener, which cannot be opened again.
            serve = self._supervisor.guard_task("dns", self._serve)
            await trio.serve_listeners(serve, [listener], handler_nursery=nursery)

    async def _run_datagrams(self) -> None:
        buffer = memoryview(bytearray(DNS_TCP_BYTES_MAX))
        while True:
            await trio.lowlevel.wait_readable(self._datagrams)
            until = self._now() + DNS_TURN_SECONDS
            is_over = False
            while not is_over:
                try:
                    count, client = self._datagrams.recvfrom_into(buffer)
                    if (answer := self._answer(bytes(buffer[:count]), client[0], over_udp=True)) is not None:
                        self._datagrams.sendto(answer, client)
                except OSError:
                    break  # no more datagrams, or an ICMP error about an earlier one
                is_over = self._now() >= until

    async def _serve(self, stream: trio.SocketStream) -> None:
        if self._connections.available_tokens < 1:
            return await stream.aclose()
        try:
            async with self._connections, stream:
                client = stream.socket.getpeername()[0]
                while True:
                    with trio.fail_after(DNS_CONNECTION_SECONDS):
                        length = int.from_bytes(await _receive(stream, _LENGTH_BYTES))
                        answer = self._answer(await _receive(stream, length), client, over_udp=False)
                        if answer is None:
                            return None
                        await stream.send_all(len(answer).to_bytes(_LENGTH_BYTES) + answer)
        except trio.BrokenResourceError, trio.TooSlowError, OSError:
            return None

    def _answer(self, query: bytes, client: str, *, over_udp: bool) -> bytes | None:
        self._client = client
        try:
            return self._answers.answer(query, over_udp=over_udp)
        except Exception:
            # An unexpected error must affect only this query, not the node.
            _logger.exception("cannot answer a DNS query")
            return None

    def _find_open(self, namespace: str, name: str) -> tuple[list[Key], bool]:
        """Find services outside the enforced namespaces. A query has no login."""
        keys, is_parent = self._hub.naming.find_dotted(namespace, name)
        for key in keys:
            self._on_query(self._client, key[0])
        is_enforced = self._hub.access.is_enforced
        return [key for key in keys if not is_enforced(key[0])], is_parent and not is_enforced(namespace)


async def _receive(stream: trio.SocketStream, count: int) -> bytes:
    """Receive ``count`` bytes. Raise BrokenResourceError if the peer closes the connection first."""
    received = bytearray()
    while len(received) < count:
        piece = await stream.receive_some(count - len(received))
        if not piece:
            raise trio.BrokenResourceError
        received += piece
    return bytes(received)


def _bind(address: str, port: int) -> tuple[socket.socket, socket.socket]:
    """Bind both sockets to the same port. Port 0 selects a free one."""
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    tries_count = limits.FREE_PAIR_TRIES_COUNT if port == 0 else 1
    for _ in range(tries_count):
        with ExitStack() as opened:
            try:
                listener = opened.enter_context(open_listener((family, address), port, DNS_CONNECTIONS_COUNT_MAX))
                datagrams = opened.enter_context(socket.socket(family, socket.SOCK_DGRAM))
                bind(datagrams, address, listener.getsockname()[1])
            except OSError as error:
                failure = error
                continue
            opened.pop_all()
        return datagrams, listener
    raise StartError(f"cannot listen on {address} port {port} for DNS: {failure.strerror}")
