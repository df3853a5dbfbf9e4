"""UDP socket that pushes changes to 1.x clients (protocol/semantics.md section 3, "UDP push").

It supports only IPv4, like these clients.
"""

import logging
import socket
import zlib
from collections.abc import Callable, Sequence
from typing import Final

import msgspec
import trio

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.settings import is_loopback
from nacos_core.system.listeners import bind
from nacos_core.system.supervision import Supervisor

UDP_DATAGRAM_BYTES_MAX: Final = 65_000
UDP_PLAIN_BYTES_MAX: Final = 1024
"""Datagrams of at least this size are compressed."""


_logger = logging.getLogger(__name__)

_GZIP_WINDOW_BITS = 31
_ACKNOWLEDGEMENT = "push-ack"


class _Push(msgspec.Struct, rename="camel"):
    type: str
    data: str
    last_ref_time: int


class _Acknowledgement(msgspec.Struct, rename="camel"):
    type: str
    last_ref_time: int


_read_acknowledgement = msgspec.json.Decoder(_Acknowledgement, strict=False).decode
_to_json = msgspec.json.Encoder().encode


class UdpPort:
    """Sends datagrams without waiting. The caller tracks acknowledgements and retries.

    Args:
        addresses: addresses of the node. If all are loopback addresses, the socket is not reachable from other hosts.
        on_acknowledged: gets the address of a subscriber, and the stamp that it has acknowledged.
    """

    def __init__(
        self,
        addresses: Sequence[str],
        supervisor: Supervisor,
        on_acknowledged: Callable[[tuple[str, int], int], None] = lambda address, stamp: None,
    ) -> None:
        self._supervisor = supervisor
        own = [address for address in addresses if ":" not in address]
        default_host = "127.0.0.1" if all(map(is_loopback, addresses)) else "0.0.0.0"
        self._host = own[0] if own else default_host
        self._socket: socket.socket | None = None
        self._stamp = 0
        self._opened = trio.Event()
        self._on_acknowledged = on_acknowledged

    def push(self, address: tuple[str, int], service: bytes) -> tuple[int, bytes]:
        """Send a service to a subscriber. Return the datagram, and the stamp that its acknowledgement repeats.

        A service that is too large for a datagram is not sent, and the returned datagram is empty. The client polls
        instead.
        """
        # Nacos uses the time in nanoseconds. Here the stamps only have to be unique.
        self._stamp = max(self._stamp + 1, int(trio.current_time() * 1e9))
        datagram = _to_json(_Push("dom", service.decode(), self._stamp))
        if len(datagram) >= UDP_PLAIN_BYTES_MAX:
            compressor = zlib.compressobj(wbits=_GZIP_WINDOW_BITS)
            datagram = compressor.compress(datagram) + compressor.flush()
        if len(datagram) > UDP_DATAGRAM_BYTES_MAX:
            return self._stamp, b""
        self.send(address, datagram)
        return self._stamp, datagram

    def send(self, address: tuple[str, int], datagram: bytes) -> None:
        """Send a datagram. It is lost if the buffer is full or the address is unreachable, as any datagram may be."""
        try:
            self._open().sendto(datagram, address)
        except (OSError, ValueError, OverflowError) as error:  # the last two for invalid addresses
            _logger.debug("datagram to %s lost: %s", address, error)

    async def run(self) -> None:
        """Receive acknowledgements until cancelled, then close the socket."""
        try:
            await self._opened.wait()
            port = self._open()
            buffer = memoryview(bytearray(UDP_DATAGRAM_BYTES_MAX))
            while True:
                await trio.lowlevel.wait_readable(port)
                try:
                    count, address = port.recvfrom_into(buffer)
                except OSError:
                    continue  # no datagram, or an ICMP error about an earlier one
                self._supervisor.attempt("datagrams", self._receive, bytes(buffer[:count]), address)
        finally:
            if self._socket is not None:
                self._socket.close()
                self._socket = None
                self._opened = trio.Event()

    def _receive(self, data: bytes, address: tuple[str, int]) -> None:
        try:
            answer = _read_acknowledgement(data)
        except DECODING_ERRORS:
            return
        if answer.type == _ACKNOWLEDGEMENT:
            self._on_acknowledged(address, answer.last_ref_time)

    def _open(self) -> socket.socket:
        # Open the socket for the first push: most nodes have no 1.x subscribers.
        if self._socket is None:
            opened = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
            try:
                bind(opened, self._host, 0)
            except BaseException:
                opened.close()
                raise
            self._socket = opened
            self._opened.set()
        return self._socket
