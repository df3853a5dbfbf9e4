"""Sends requests with httpx2. Other modules import this one only by need, because httpx2 takes long to import."""

import ssl
from collections.abc import AsyncIterator, Callable, Iterator, Mapping
from contextlib import asynccontextmanager, contextmanager
from functools import partial
from typing import Final
from urllib.parse import quote

import httpx2

from nacos_core.client.http.requests import HttpFailure, Request
from nacos_core.client.servers import ServerAddress
from nacos_core.client.tls import Tls, http_context

_CHUNK_BYTES: Final = 64 * 1024


class Response:
    """A response whose head has arrived."""

    def __init__(self, response: httpx2.Response) -> None:
        self.status = response.status_code
        self.headers = dict(response.headers.items())
        """By their names in lower case."""
        self.body = b""
        """Empty until ``read``."""
        self._response = response
        self._chunks: AsyncIterator[bytes] | None = None

    @property
    def text(self) -> str:
        """The body after ``read``."""
        return self.body.decode(errors="replace")

    async def receive(self) -> bytes:
        """Return the next part of the body; no bytes at its end."""
        self._chunks = self._chunks or self._response.aiter_bytes()
        with _translate_errors():
            return await anext(self._chunks, b"")

    async def read(self) -> bytes:
        """Receive the rest of the body, and return all of it."""
        chunks = [self.body]
        while chunk := await self.receive():
            chunks.append(chunk)
        self.body = b"".join(chunks)
        return self.body


class Pool:
    """The connections of one client. It keeps cookies, with which a load balancer keeps a client at one server."""

    def __init__(self, tls: Tls | None, headers: Mapping[str, str]) -> None:
        self._client = httpx2.AsyncClient(headers=headers, trust_env=False, verify=http_context(tls))

    async def aclose(self) -> None:
        """Close all connections."""
        await self._client.aclose()

    @asynccontextmanager
    async def stream(
        self, server: ServerAddress, request: Request, silence_seconds: float, connect_seconds: float
    ) -> AsyncIterator[Response]:
        """Provide the response as soon as its head has arrived."""
        build = partial(self._build, server, request, httpx2.Timeout(silence_seconds, connect=connect_seconds))
        with _translate_errors():
            response = await self._send(build, only_reads=request.only_reads)
        try:
            yield Response(response)
        finally:
            await response.aclose()

    async def _send(self, build: Callable[[], httpx2.Request], *, only_reads: bool) -> httpx2.Response:
        """Repeat a read once if a kept connection ends before the response.

        A healthy server may close an idle connection just as a request is sent, as nginx does at a reload.
        """
        is_kept = True

        async def note_step(name: str, _details: object) -> None:
            nonlocal is_kept
            is_kept = is_kept and name != "connection.connect_tcp.started"

        built = build()
        built.extensions["trace"] = note_step
        try:
            return await self._client.send(built, stream=True)
        except httpx2.NetworkError, httpx2.RemoteProtocolError:
            if not is_kept or not only_reads or self._client.is_closed:
                raise
        return await self._client.send(build(), stream=True)

    def _build(self, server: ServerAddress, request: Request, timeout: httpx2.Timeout) -> httpx2.Request:
        headers = {name.encode(): value.encode() for name, value in request.headers.items()}
        content: bytes | AsyncIterator[bytes] | None = request.body or None
        if request.body and request.progress:
            headers[b"Content-Length"] = b"%d" % len(request.body)
            content = _report_chunks(request.body, request.progress)
        return self._client.build_request(
            request.method,
            server.origin + quote(server.path_of(request.path), safe="/%:@+=,"),
            params=request.query or None,
            data=request.form or None,
            content=content,
            headers=headers,
            timeout=timeout,
        )


async def _report_chunks(body: bytes, progress: Callable[[int, int], object]) -> AsyncIterator[bytes]:
    for start in range(0, len(body), _CHUNK_BYTES):
        yield body[start : start + _CHUNK_BYTES]
        progress(min(start + _CHUNK_BYTES, len(body)), len(body))


@contextmanager
def _translate_errors() -> Iterator[None]:
    try:
        yield
    except httpx2.LocalProtocolError, UnicodeError:  # their texts would show a token
        raise HttpFailure("a header has characters that HTTP does not allow", was_sent=False) from None
    except (httpx2.HTTPError, ssl.SSLError) as error:  # httpx2 does not wrap a refused client certificate
        is_timeout = isinstance(error, httpx2.TimeoutException)
        was_sent = not isinstance(error, httpx2.ConnectError | httpx2.ConnectTimeout | httpx2.PoolTimeout)
        text = "timed out" if is_timeout else str(error) or "the connection was closed"
        raise HttpFailure(text, was_sent=was_sent, is_timeout=is_timeout) from error
