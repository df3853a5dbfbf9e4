"""The HTTP connections of a client. Redirects are not followed, and proxies of the environment are not used."""

from __future__ import annotations

from contextlib import asynccontextmanager
from typing import TYPE_CHECKING, Final, Self
from urllib.parse import quote, urlencode

import anyio

from nacos_core.client.http.requests import Request

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Mapping

    from nacos_core.client.http.exchange import Connection, Response
    from nacos_core.client.servers import ServerAddress
    from nacos_core.client.tls import Tls

_CONNECTIONS_COUNT_MAX: Final = 100
"""Further requests wait."""
_IDLE_COUNT_MAX: Final = 20
_DEFAULT_HEADERS: Final = {"Accept": "*/*", "Accept-Encoding": "gzip", "User-Agent": "python-h11"}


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
        self._busy: set[Connection] = set()
        self._idle: list[Connection] = []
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
        target = quote(server.path_of(request.path), safe="/%:@+=,")
        if request.query:
            target += f"?{_encode_fields(request.query)}"
        async with self._places:
            connection = await self._take_idle(server.origin) or await self._connect(server)
            connection.silence_seconds = request.silence_seconds or self._silence_seconds
            self._busy.add(connection)
            try:
                headers = self._list_headers(server, request, len(body))
                response = await connection.exchange(request.method, target, headers, body, request.progress)
                if response.cookies:
                    self._cookies.setdefault(server.origin, {}).update(response.cookies)
                yield response
            finally:
                await self._release(connection)

    def _list_headers(self, server: ServerAddress, request: Request, body_bytes: int) -> list[tuple[str, str]]:
        own = {}
        if request.form:
            own["Content-Type"] = "application/x-www-form-urlencoded"
        if body_bytes or request.method in ("POST", "PUT"):
            own["Content-Length"] = str(body_bytes)
        if cookies := self._cookies.get(server.origin):
            own["Cookie"] = "; ".join(f"{name}={value}" for name, value in cookies.items())
        return _merge_headers({"Host": _name_host(server)}, _DEFAULT_HEADERS, self._headers, own, request.headers)

    async def _take_idle(self, origin: str) -> Connection | None:
        while candidates := [each for each in self._idle if each.origin == origin]:
            connection = candidates[-1]
            self._idle.remove(connection)
            if not connection.is_stale():
                return connection
            await connection.aclose()
        return None

    async def _connect(self, server: ServerAddress) -> Connection:
        from nacos_core.client.http import exchange  # h11 takes long to import, and a write over gRPC never gets here

        return await exchange.connect(server, self._tls, self._connect_seconds)

    async def _release(self, connection: Connection) -> None:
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


def _merge_headers(*layers: Mapping[str, str]) -> list[tuple[str, str]]:
    """Return each header once, from the last layer that has it in any spelling."""
    merged = {}
    for layer in layers:
        for name, value in layer.items():
            merged[name.lower()] = name, value
    return list(merged.values())


def _encode_fields(fields: Mapping[str, object]) -> str:
    """Return a query or a form. Callers of ``Admin`` have always been able to pass flags and None."""
    return urlencode({name: _to_text(value) for name, value in fields.items()}, doseq=True)


def _to_text(value: object) -> object:
    if isinstance(value, bool):
        return str(value).lower()
    return "" if value is None else value
