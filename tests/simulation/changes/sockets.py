"""Sockets of trio on the simulated network, for libraries that open connections themselves."""

import errno
from socket import SocketKind
from typing import Any

import trio

from nacos_core.consensus.peers.addresses import PeerAddress
from simulation.nodes.machine import current_process
from simulation.nodes.network import End, SimulatedNetwork


class SimulatedSockets(trio.abc.SocketFactory):
    """While this factory is set, trio opens no real socket."""

    def socket(self, family: int = 0, type: int = 0, proto: int = 0) -> trio.socket.SocketType:
        """Implement ``trio.abc.SocketFactory``."""
        process = current_process.get()
        assert process is not None, "only nodes open sockets"
        return _Socket(SimulatedNetwork(process.host.wiring, process.node_id))


class _Socket(trio.socket.SocketType):
    """The part of a TCP socket that ``trio.open_tcp_stream`` and its stream use."""

    def __init__(self, network: SimulatedNetwork) -> None:
        self._network = network
        self._end: End | None = None

    @property
    def type(self) -> SocketKind:
        return trio.socket.SOCK_STREAM

    @property
    def did_shutdown_SHUT_WR(self) -> bool:
        return False

    def setsockopt(self, *option: Any, **named: Any) -> None:
        pass

    async def connect(self, address: Any) -> None:
        connection = await self._network.dial(PeerAddress(*address))
        assert isinstance(connection.stream, End), "the network is simulated"
        self._end = connection.stream

    async def send(self, data: Any, flags: int = 0) -> int:
        assert self._end is not None, "it is connected"
        try:
            await self._end.send_all(data)
        except trio.BrokenResourceError as error:
            raise OSError(errno.ECONNRESET, str(error)) from None
        return len(data)

    async def recv(self, bytes_max: int, flags: int = 0, /) -> bytes:
        assert self._end is not None, "it is connected"
        try:
            return await self._end.receive_some(bytes_max)
        except trio.BrokenResourceError as error:
            raise OSError(errno.ECONNRESET, str(error)) from None

    def close(self) -> None:
        if self._end is not None:
            self._end.close()
