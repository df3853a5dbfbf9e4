"""The HTTP connections of a client. Redirects are not followed, and proxies of the environment are not used."""

from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from typing import TYPE_CHECKING, Self

from nacos_core.client.http.requests import Request

if TYPE_CHECKING:
    from nacos_core.client.http.exchange import Pool, Response
    from nacos_core.client.servers import ServerAddress
    from nacos_core.client.tls import Tls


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
        self._pool: Pool | None = None

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()

    async def aclose(self) -> None:
        """Close all connections, which fails the requests that use one."""
        self.is_closed = True
        if self._pool is not None:
            await self._pool.aclose()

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
        if self._pool is None:
            from nacos_core.client.http.exchange import Pool  # a read or a write over gRPC never gets here

            self._pool = Pool(self._tls, self._headers)
        silence_seconds = request.silence_seconds or self._silence_seconds
        async with self._pool.stream(server, request, silence_seconds, self._connect_seconds) as response:
            yield response
