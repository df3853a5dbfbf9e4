"""HTTP/1.1 for the client: the library ``h11`` speaks the protocol, and this module keeps its connections.

httpx would do the same job, but it imports trio and rich wherever they are installed. That doubles the time of a
command. Redirects are not followed, and proxies of the environment are not used.
"""

import select
import zlib
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import asynccontextmanager, suppress
from typing import Final, NamedTuple, Self
from urllib.parse import quote, urlencode

import anyio
import h11
from anyio.abc import ByteStream, SocketAttribute

from nacos_core.client.servers import ServerAddress
from nacos_core.client.tls import Tls, http_context

_CHUNK_BYTES: Final = 64 * 1024
_HEAD_BYTES_MAX: Final = 100 * 1024
_CONNECTIONS_COUNT_MAX: Final = 100
"""Further requests wait."""
_IDLE_COUNT_MAX: Final = 20
_IDLE_SECONDS_MAX: Final = 5.0
"""An older connection is not used again: its server may close it at the moment in which a write is sent."""
_DEFAULT_HEADERS: Final = {"Accept": "*/*", "Accept-Encoding": "gzip", "User-Agent": "python-h11"}
_STREAM_ERRORS: Final = (OSError, anyio.BrokenResourceError, anyio.ClosedResourceError, anyio.EndOfStream)


class Request(NamedTuple):
    """A request for any server. Its path is written as ``/nacos/...``."""

    method: str
    path: str
    query: Mapping[str, str] = {}
    form: Mapping[str, str] = {}
    headers: Mapping[str, str] = {}
    body: bytes = b""
    """Only without a form."""
    progress: Callable[[int, int], object] | None = None
    """Gets the sent bytes of the body, and its size."""
    silence_seconds: float | None = None
    """How long the server may be silent. None: as long as the client allows."""


class HttpFailure(Exception):
    """A request has no complete response. The error of the system or of TLS is its cause."""

    def __init__(self, text: str, *, was_sent: bool = True, is_timeout: bool = False) -> None:
        super().__init__(text)
        self.was_sent = was_sent
        """The server may have received the request."""
        self.is_timeout = is_timeout


class _Connection:
    """A connection, which carries one request at a time."""

    def __init__(self, stream: ByteStream, origin: str) -> None:
        self.origin = origin
        self.silence_seconds = 0.0
        self._stream = stream
        self._protocol = h11.Connection(h11.CLIENT, max_incomplete_event_size=_HEAD_BYTES_MAX)
        self._idle_since = 0.0

    async def send(self, head: h11.Request, body: bytes, progress: Callable[[int, int], object] | None) -> None:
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
        return descriptor < 0 or _is_readable(descriptor)  # between two requests, only the end can arrive

    async def aclose(self) -> None:
        with anyio.CancelScope(shield=True), suppress(*_STREAM_ERRORS):
            await self._stream.aclose()


def _is_readable(descriptor: int) -> bool:
    if not hasattr(select, "poll"):
        return bool(select.select([descriptor], [], [], 0)[0])
    poll = select.poll()  # select refuses descriptors from 1024 on
    poll.register(descriptor, select.POLLIN)
    return bool(poll.poll(0))


class Response:
    """A response whose head has arrived."""

    def __init__(self, head: h11.Response, connection: _Connection) -> None:
        self.status = head.status_code
        self.headers = {name.decode(): value.decode(errors="replace") for name, value in head.headers}
        """By their names in lower case."""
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


class HttpClient:
    """The connections to some servers. Use it as a context manager. Its methods raise ``HttpFailure``.

    Args:
        silence_seconds: how long a server may take no bytes and send none.
        connect_seconds: the time for a connection and its TLS handshake. None: the same.
        headers: those of every request.
    """

    def __init__(
        self,
        tls: Tls | None,
        silence_seconds: float,
        *,
        connect_seconds: float | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> None:
        self.is_closed = False
        self._tls = tls
        self._silence_seconds = silence_seconds
        self._connect_seconds = silence_seconds if connect_seconds is None else connect_seconds
        self._headers = headers or {}
        self._places = anyio.Semaphore(_CONNECTIONS_COUNT_MAX, fast_acquire=True)
        self._busy: set[_Connection] = set()
        self._idle: list[_Connection] = []
        self._cookies: dict[str, dict[str, str]] = {}
        """By origin and name. With them, a load balancer keeps a client at one server."""

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()

    async def aclose(self) -> None:
        """Close all connections, which fails the requests that use one."""
        self.is_closed = True
        connections, self._idle = [*self._idle, *self._busy], []
        for connection in connections:
            await connection.aclose()

    async def get(self, server: ServerAddress, path: str, headers: Mapping[str, str] | None = None) -> Response:
        """Send a GET request, and return the response with its body."""
        return await self.send(server, Request("GET", path, headers=headers or {}))

    async def send(self, server: ServerAddress, request: Request) -> Response:
        """Return the response with its body."""
        async with self.stream(server, request) as response:
            await response.read()
            return response

    @asynccontextmanager
    async def stream(self, server: ServerAddress, request: Request) -> AsyncIterator[Response]:
        """Provide the response as soon as its head has arrived."""
        body = _encode_fields(request.form).encode() if request.form else request.body
        head = self._build_head(server, request, len(body))
        async with self._places:
            connection = await self._take_idle(server.origin) or await self._connect(server)
            connection.silence_seconds = request.silence_seconds or self._silence_seconds
            self._busy.add(connection)
            try:
                await connection.send(head, body, request.progress)
                yield Response(await self._receive_head(connection), connection)
            finally:
                await self._release(connection)

    def _build_head(self, server: ServerAddress, request: Request, body_bytes: int) -> h11.Request:
        target = quote(server.path_of(request.path), safe="/%:@+=,")
        if request.query:
            target += f"?{_encode_fields(request.query)}"
        own = {}
        if request.form:
            own["Content-Type"] = "application/x-www-form-urlencoded"
        if body_bytes or request.method in ("POST", "PUT"):
            own["Content-Length"] = str(body_bytes)
        if cookies := self._cookies.get(server.origin):
            own["Cookie"] = "; ".join(cookies.values())
        try:
            fields = _merge_headers({"Host": _name_host(server)}, _DEFAULT_HEADERS, self._headers, own, request.headers)
            return h11.Request(method=request.method, target=target, headers=fields)
        except (h11.LocalProtocolError, UnicodeError):  # their texts would show a token
            raise HttpFailure("a header has characters that HTTP does not allow", was_sent=False) from None

    async def _take_idle(self, origin: str) -> _Connection | None:
        while candidates := [each for each in self._idle if each.origin == origin]:
            connection = candidates[-1]
            self._idle.remove(connection)
            if not connection.is_stale():
                return connection
            await connection.aclose()
        return None

    async def _connect(self, server: ServerAddress) -> _Connection:
        with anyio.move_on_after(self._connect_seconds):
            try:
                return _Connection(await self._open_stream(server), server.origin)
            except (*_STREAM_ERRORS, UnicodeError) as error:
                raise HttpFailure(str(error) or "the connection was closed", was_sent=False) from error
        raise HttpFailure("timed out", was_sent=False, is_timeout=True)

    async def _open_stream(self, server: ServerAddress) -> ByteStream:
        if not server.is_secure:
            return await anyio.connect_tcp(server.host, server.http_port)
        # Many servers omit the closing message of TLS. The length of a response shows if it is truncated.
        return await anyio.connect_tcp(
            server.host, server.http_port, ssl_context=http_context(self._tls), tls_standard_compatible=False
        )

    async def _receive_head(self, connection: _Connection) -> h11.Response:
        head = await connection.receive()
        while isinstance(head, h11.InformationalResponse):
            head = await connection.receive()
        assert isinstance(head, h11.Response), "h11 raises for anything else"
        for name, value in head.headers:
            if name == b"set-cookie":
                cookie = value.decode(errors="replace").partition(";")[0].strip()
                self._cookies.setdefault(connection.origin, {})[cookie.partition("=")[0]] = cookie
        return head

    async def _release(self, connection: _Connection) -> None:
        self._busy.discard(connection)
        if not self.is_closed and len(self._idle) < _IDLE_COUNT_MAX and connection.make_idle():
            self._idle.append(connection)
        else:
            await connection.aclose()


def _name_host(server: ServerAddress) -> str:
    """Return the header ``Host``, which omits the usual port of its scheme."""
    host = f"[{server.host}]" if ":" in server.host else server.host
    if not host.isascii():
        host = host.encode("idna").decode()
    return host if server.http_port == (443 if server.is_secure else 80) else f"{host}:{server.http_port}"


def _merge_headers(*layers: Mapping[str, str]) -> list[tuple[bytes, bytes]]:
    """Return each header once, from the last layer that has it in any spelling."""
    merged = {}
    for layer in layers:
        for name, value in layer.items():
            merged[name.lower()] = name.encode(), value.encode()
    return list(merged.values())


def _encode_fields(fields: Mapping[str, object]) -> str:
    """Return a query or a form. Callers of ``Admin`` have always been able to pass flags and None."""
    return urlencode({name: _to_text(value) for name, value in fields.items()}, doseq=True)


def _to_text(value: object) -> object:
    if isinstance(value, bool):
        return str(value).lower()
    return "" if value is None else value
