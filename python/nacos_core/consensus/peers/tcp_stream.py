"""A TCP connection between nodes that takes one system call for a read and one for a write.

``trio.SocketStream`` needs a task for each write, and tries a read before it waits. That doubles the wake-ups of a
replicated write.
"""

from collections.abc import Callable
from contextlib import suppress

import trio

from nacos_core.limits import PEER_RECEIVE_BYTES
from nacos_core.system.platforms import PLATFORM

type SendNowait = Callable[[bytes], bool]


def find_send_nowait(stream: trio.abc.Stream) -> SendNowait | None:
    """Return the ``send_nowait`` of a stream, which works like that of ``TcpStream``; None if it has none."""
    return getattr(stream, "send_nowait", None)


async def receive_all(stream: trio.abc.Stream, take: Callable[[bytes], None]) -> None:
    """Pass all input of a stream to ``take``, until it ends. A stream may have its own method for that."""
    if (own := getattr(stream, "receive_all", None)) is not None:
        await own(take)
    else:
        while data := await stream.receive_some(PEER_RECEIVE_BYTES):
            take(bytes(data))


class TcpStream(trio.abc.Stream):
    """Takes over a connected stream."""

    def __init__(self, stream: trio.SocketStream) -> None:
        self._stream = stream
        self.socket = stream.socket
        self._descriptor = stream.socket.fileno()
        self._is_closed = False
        self._unsent = bytearray()

    def send_nowait(self, data: bytes) -> bool:
        """Write without waiting. Return False if a rest is kept, which the next ``send_all`` tries to send."""
        written = 0
        if not self._unsent and not self._is_closed:
            try:
                written = PLATFORM.send(self._descriptor, data)
            except OSError:
                written = 0
            if written == len(data):
                return True
        self._unsent += memoryview(data)[written:]
        return False

    async def send_all(self, data: bytes | bytearray | memoryview) -> None:
        """See ``trio.abc.SendStream``."""
        self._unsent += data
        await trio.lowlevel.checkpoint_if_cancelled()
        self._write_some()
        await trio.lowlevel.cancel_shielded_checkpoint()
        while self._unsent:
            await self.wait_send_all_might_not_block()
            self._write_some()

    async def wait_send_all_might_not_block(self) -> None:
        """See ``trio.abc.SendStream``."""
        self._check_open()
        await trio.lowlevel.wait_writable(self._descriptor)

    async def receive_some(self, max_bytes: int | None = None) -> bytes:
        """See ``trio.abc.ReceiveStream``."""
        return await self._receive(memoryview(bytearray(max_bytes or PEER_RECEIVE_BYTES)))

    async def receive_all(self, take: Callable[[bytes], None]) -> None:
        """See the function ``receive_all``."""
        # One buffer serves all reads. `os.read` would allocate one for each heartbeat and then shrink it, which
        # fragments the heap.
        buffer = memoryview(bytearray(PEER_RECEIVE_BYTES))
        while data := await self._receive(buffer):
            take(data)

    async def aclose(self) -> None:
        """See ``trio.abc.AsyncResource``."""
        self._is_closed = True
        await self._stream.aclose()

    async def _receive(self, buffer: memoryview) -> bytes:
        while True:
            self._check_open()
            await trio.lowlevel.wait_readable(self._descriptor)
            self._check_open()
            try:
                return bytes(buffer[: PLATFORM.receive_into(self._descriptor, buffer)])
            except BlockingIOError:
                continue
            except OSError as error:
                raise _broken(error) from error

    def _write_some(self) -> None:
        self._check_open()
        try:
            with suppress(BlockingIOError):
                del self._unsent[: PLATFORM.send(self._descriptor, self._unsent)]
        except OSError as error:
            raise _broken(error) from error

    def _check_open(self) -> None:
        if self._is_closed:  # the descriptor may belong to another file by now
            raise trio.ClosedResourceError("this connection was closed")


def _broken(error: OSError) -> trio.BrokenResourceError:
    return trio.BrokenResourceError(f"socket connection broken: {error}")
