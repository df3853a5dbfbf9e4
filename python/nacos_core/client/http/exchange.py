"""One connection of HTTP/1.1, whose protocol the library ``h11`` speaks.

httpx would do the same job, but it imports trio and rich wherever they are installed. That doubles the time of a
command.
"""

import zlib
from collections.abc import Callable
from contextlib import suppress
from typing import Final

import anyio
import h11
from anyio.abc import ByteStream, SocketAttribute

from nacos_core.client.http.requests import HttpFailure
from nacos_core.client.servers import ServerAddress
from nacos_core.client.tls import Tls, http_context
from nacos_core.system.platforms import PLATFORM

_CHUNK_BYTES: Final = 64 * 1024
_HEAD_BYTES_MAX: Final = 100 * 1024
_IDLE_SECONDS_MAX: Final = 5.0
"""An older connection is not used again: its server may close it at the moment in which a write is sent."""
_STREAM_ERRORS: Final = (OSError, anyio.BrokenResourceError, anyio.ClosedResourceError, anyio.EndOfStream)


class Connection:
    """A connection, which carries one request at a time."""

    def __init__(self, stream: ByteStream, origin: str) -> None:
        self.origin = origin
        self.silence_seconds = 0.0
        self._stream = stream
        self._protocol = h11.Connection(h11.CLIENT, max_incomplete_event_size=_HEAD_BYTES_MAX)
        self._idle_since = 0.0

    async def exchange(
        self,
        method: str,
        target: str,
        headers: list[tuple[str, str]],
        body: bytes,
        progress: Callable[[int, int], object] | None,
    ) -> "Response":
        """Send a request, and return the response as soon as its head has arrived."""
        try:
            fields = [(name.encode(), value.encode()) for name, value in headers]
            request = h11.Request(method=method, target=target, headers=fields)
        except (h11.LocalProtocolError, UnicodeError):  # their texts would show a token
            raise HttpFailure("a header has characters that HTTP does not allow", was_sent=False) from None
        await self._send(request, body, progress)
        head = await self.receive()
        while isinstance(head, h11.InformationalResponse):
            head = await self.receive()
        assert isinstance(head, h11.Response), "h11 raises for anything else"
        return Response(head, self)

    async def _send(self, head: h11.Request, body: bytes, progress: Callable[[int, int], object] | None) -> None:
        """Send a request. A server may refuse it and close before its end, so a failed write is left to the read."""
        data = self._protocol.send(head) or b""
        for start in range(0, len(body) or 1, _CHUNK_BYTES):
            chunk = body[start : start + _CHUNK_BYTES]
            data += self._protocol.send(h11.Data(chunk)) or b""
            if not await self._write(data):
                return
            data = b""
            if progress:
                progress(start + len(chunk), len(body))
        self._protocol.send(h11.EndOfMessage())  # no bytes, because the head has the length

    async def _write(self, data: bytes) -> bool:
        """Return whether the server has taken the bytes."""
        with anyio.move_on_after(self.silence_seconds):
            try:
                await self._stream.send(data)
            except (anyio.BrokenResourceError, ConnectionError):
                return False
            except _STREAM_ERRORS as error:
                raise HttpFailure(str(error) or "the connection was closed") from error
            return True
        raise HttpFailure("timed out", is_timeout=True)

    async def receive(self) -> object:
        """Return the next event of the response."""
        try:
            while (event := self._protocol.next_event()) is h11.NEED_DATA:
                data = await self._read()
                if not data and self._protocol.their_state is h11.SEND_RESPONSE:
                    raise HttpFailure("Server disconnected without sending a response.")
                self._protocol.receive_data(data)
        except h11.RemoteProtocolError as error:
            raise HttpFailure(str(error)) from None
        return event

    async def _read(self) -> bytes:
        """Return the next bytes; none at the end of the connection."""
        with anyio.move_on_after(self.silence_seconds):
            try:
                return await self._stream.receive(_CHUNK_BYTES)
            except anyio.EndOfStream:
                return b""
            except _STREAM_ERRORS as error:
                raise HttpFailure(str(error) or "the connection was closed") from error
        raise HttpFailure("timed out", is_timeout=True)

    def make_idle(self) -> bool:
        """Prepare the next request. Return False if the last exchange is incomplete, or has ended the connection."""
        is_done = self._protocol.our_state is h11.DONE and self._protocol.their_state is h11.DONE
        surplus, _ = self._protocol.trailing_data
        if not is_done or surplus:
            return False
        self._protocol.start_next_cycle()
        self._idle_since = anyio.current_time()
        return True

    def is_stale(self) -> bool:
        """Return whether an idle connection is too old, or its server has closed it."""
        if anyio.current_time() - self._idle_since > _IDLE_SECONDS_MAX:
            return True
        descriptor = self._stream.extra(SocketAttribute.raw_socket).fileno()
        return descriptor < 0 or PLATFORM.is_readable(descriptor)  # between two requests, only the end can arrive

    async def aclose(self) -> None:
        """Close the connection, also in a cancelled task."""
        with anyio.CancelScope(shield=True), suppress(*_STREAM_ERRORS):
            await self._stream.aclose()


class Response:
    """A response whose head has arrived."""

    def __init__(self, head: h11.Response, connection: Connection) -> None:
        self.status = head.status_code
        self.headers = {name.decode(): value.decode(errors="replace") for name, value in head.headers}
        """By their names in lower case."""
        self.cookies = dict(_read_cookie(value) for name, value in head.headers if name == b"set-cookie")
        self.body = b""
        """Empty until ``read``."""
        self._connection = connection
        self._has_ended = False
        is_packed = self.headers.get("content-encoding", "").lower() == "gzip"
        self._unpacker = zlib.decompressobj(zlib.MAX_WBITS | 16) if is_packed else None

    @property
    def text(self) -> str:
        """The body after ``read``."""
        return self.body.decode(errors="replace")

    async def receive(self) -> bytes:
        """Return the next part of the body; no bytes at its end."""
        while not self._has_ended:
            event = await self._connection.receive()
            if not isinstance(event, h11.Data):
                self._has_ended = True
            elif chunk := self._unpack(bytes(event.data)):
                return chunk
        return b""

    async def read(self) -> bytes:
        """Receive the rest of the body, and return all of it."""
        chunks = [self.body]
        while chunk := await self.receive():
            chunks.append(chunk)
        self.body = b"".join(chunks)
        return self.body

    def _unpack(self, data: bytes) -> bytes:
        try:
            return data if self._unpacker is None else self._unpacker.decompress(data)
        except zlib.error as error:
            raise HttpFailure(f"the response cannot be unpacked: {error}") from None


def _read_cookie(header: bytes) -> tuple[str, str]:
    name, _, value = header.decode(errors="replace").partition(";")[0].partition("=")
    return name.strip(), value.strip()


async def connect(server: ServerAddress, tls: Tls | None, timeout_seconds: float) -> Connection:
    """Open a connection, or raise ``HttpFailure``."""
    with anyio.move_on_after(timeout_seconds):
        try:
            return Connection(await _open_stream(server, tls), server.origin)
        except (*_STREAM_ERRORS, UnicodeError) as error:
            raise HttpFailure(str(error) or "the connection was closed", was_sent=False) from error
    raise HttpFailure("timed out", was_sent=False, is_timeout=True)


async def _open_stream(server: ServerAddress, tls: Tls | None) -> ByteStream:
    if not server.is_secure:
        return await anyio.connect_tcp(server.host, server.http_port)
    # Many servers omit the closing message of TLS. The length of a response shows if it is truncated.
    context = http_context(tls)
    return await anyio.connect_tcp(server.host, server.http_port, ssl_context=context, tls_standard_compatible=False)
