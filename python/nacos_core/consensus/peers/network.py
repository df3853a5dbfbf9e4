"""Network connections between nodes.

Only this module opens sockets; the simulation replaces it.
"""

import socket
from collections.abc import Awaitable, Callable
from typing import NamedTuple, Protocol

import trio

from nacos_core.common.addresses import join_address
from nacos_core.consensus.peers.addresses import PeerAddress, is_loopback_host
from nacos_core.consensus.peers.tcp_stream import TcpStream
from nacos_core.errors import StartError
from nacos_core.limits import LISTEN_BACKLOG_COUNT, PEER_UNACKNOWLEDGED_MS
from nacos_core.system.hosts import resolve
from nacos_core.system.listeners import open_listener
from nacos_core.system.platforms import PLATFORM


class Connection(NamedTuple):
    """A stream to another node that is not authenticated yet."""

    stream: trio.abc.Stream
    remote: str
    """The remote ``address:port``, for log lines."""
    is_local: bool
    """Whether both ends are loopback addresses."""
    has_old_secret: bool = False
    """The dialled side has proven only the old secret in TLS."""


Handler = Callable[[Connection], Awaitable[None]]


class Listener(Protocol):
    """A port for peer connections. Connections queue in it as soon as it exists."""

    @property
    def address(self) -> PeerAddress:
        """The address on which it listens, with the actual port if port 0 was requested."""

    async def serve(self, handler: Handler) -> None:
        """Run ``handler`` in a separate task for each connection, until cancelled. The handler closes the stream."""

    def close(self) -> None:
        """Stop listening. Must not be called while ``serve`` runs."""


class Network(Protocol):
    """Interface to the network."""

    async def dial(self, address: PeerAddress) -> Connection:
        """Connect to a node. There is no time limit; the caller must set one.

        Raises:
            OSError: the connection failed.
        """

    def listen(self, address: PeerAddress) -> Listener:
        """Start to listen; port 0 selects a free port.

        Raises:
            StartError: the address cannot be used.
        """


class TcpNetwork:
    """The implementation of ``Network`` with TCP."""

    async def dial(self, address: PeerAddress) -> Connection:
        """See ``Network.dial``."""
        try:
            stream = await trio.open_tcp_stream(address.host, address.port)
        except OSError as error:
            # Trio tries every address of a name and hides the individual errors behind a summary. Report the first one.
            each = error.__cause__.exceptions if isinstance(error.__cause__, BaseExceptionGroup) else ()
            raise next((one for one in each if isinstance(one, OSError)), error) from None
        except UnicodeError:  # raised by the codec for invalid host names
            raise OSError(0, "invalid host name") from None
        return _connection(stream)

    def listen(self, address: PeerAddress) -> TcpListener:
        """See ``Network.listen``. It listens on every address of the host name."""
        places = resolve(address.host)
        sockets: list[socket.socket] = []
        port = address.port
        try:
            for family, host in places:
                sockets.append(open_listener((family, host), port, LISTEN_BACKLOG_COUNT))
                port = sockets[0].getsockname()[1]
        except OSError as error:
            for one in sockets:
                one.close()
            raise StartError(f"cannot listen on {join_address(host, port)} for peers: {error.strerror}") from None
        return TcpListener(PeerAddress(address.host, port), sockets)


class TcpListener:
    """Bound sockets that are listening."""

    def __init__(self, address: PeerAddress, sockets: list[socket.socket]) -> None:
        self.address = address
        """See ``Listener.address``."""
        self._sockets = sockets

    async def serve(self, handler: Handler) -> None:
        """See ``Listener.serve``. Closes the sockets at the end."""

        async def serve_one(stream: trio.SocketStream) -> None:
            try:
                connection = _connection(stream)
            except OSError:  # the other side has already disconnected
                await trio.aclose_forcefully(stream)
            else:
                await handler(connection)

        listeners = [trio.SocketListener(trio.socket.from_stdlib_socket(one)) for one in self._sockets]
        await trio.serve_listeners(serve_one, listeners)

    def close(self) -> None:
        """See ``Listener.close``."""
        for one in self._sockets:
            one.close()


def _connection(stream: trio.SocketStream) -> Connection:
    """Configure a socket to detect a dead machine quickly. A ``SocketStream`` already has TCP_NODELAY."""
    stream.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    options = PLATFORM.keepalive_options(probe_seconds=1, probes_count=2, unacknowledged_ms=PEER_UNACKNOWLEDGED_MS)
    for option, value in options.items():
        stream.setsockopt(socket.IPPROTO_TCP, option, value)
    here, there = stream.socket.getsockname(), stream.socket.getpeername()
    is_local = is_loopback_host(here[0]) and is_loopback_host(there[0])
    return Connection(TcpStream(stream), join_address(there[0], there[1]), is_local)
