"""The one way of administration to send a request: with the login, to the first server that answers."""

import copy
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any, Final, Self, TypeAlias
from urllib.parse import urlencode

import anyio.to_thread

from nacos_core import limits
from nacos_core.client.errors import AccessDenied, ClientClosed, NoSuchRoute, Unreachable
from nacos_core.client.http.connections import HttpClient
from nacos_core.client.http.dialects import V3, Dialect
from nacos_core.client.http.location import AGENT, identify, is_before, locate
from nacos_core.client.http.requests import HttpFailure, Request
from nacos_core.client.http.responses import NoSuchPath, OnReceipt, read_response
from nacos_core.client.login import OLD_TOKEN, Login, explain_denial
from nacos_core.client.remedies import explain
from nacos_core.client.servers import ServerAddress
from nacos_core.client.tls import Tls
from nacos_core.errors import OutcomeUnknown

if TYPE_CHECKING:
    from nacos_core.client.http.exchange import Response


CLIENT_TRANSFER_SECONDS: Final = 300.0
"""Maximum silence of the server while it packs or unpacks an archive."""
_QUERY_BYTES_MAX: Final = 4096
"""Proxies refuse long URLs."""

FindHeaders: TypeAlias = Callable[[ServerAddress], Awaitable[dict[str, str]]]
ReadBody: TypeAlias = Callable[["Response"], Awaitable[Any]]
"""Reads a successful response that is not JSON."""


class AdminApi:
    """The HTTP API of a cluster. Use it as a context manager. Its copies share their connections.

    Args:
        timeout_seconds: for a connection, and for the silence of a server.
        answer_seconds: a longer time for that silence.
        headers: those of every request.
    """

    def __init__(
        self,
        servers: Sequence[ServerAddress],
        login: Login | None = None,
        *,
        timeout_seconds: float = limits.CLIENT_REQUEST_SECONDS,
        tls: Tls | None = None,
        headers: Mapping[str, str] | None = None,
        answer_seconds: float = 0.0,
    ) -> None:
        self.servers = tuple(servers)
        self.login = login
        self.tls = tls
        self.timeout_seconds = timeout_seconds
        self.dialect = V3
        """The version that requests for configurations try first: the last one that a server has understood."""
        self._located: dict[ServerAddress, ServerAddress] = {}
        self._find_headers: FindHeaders | None = None
        self._on_receipt: OnReceipt | None = None
        self._silence_seconds = max(timeout_seconds, answer_seconds)
        self._http = HttpClient(
            tls,
            self._silence_seconds,
            connect_seconds=timeout_seconds,
            headers={**AGENT, **(headers or {})},
        )

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()

    async def aclose(self) -> None:
        """Close the connections."""
        await self._http.aclose()

    def at(self, server: ServerAddress) -> Self:
        """Return a copy for one of the servers."""
        other = copy.copy(self)
        other.servers = (server,)
        return other

    def in_dialect(self, dialect: Dialect) -> Self:
        """Return a copy that tries this version first."""
        other = copy.copy(self)
        other.dialect = dialect
        return other

    def with_headers(self, find_headers: FindHeaders, on_receipt: OnReceipt | None = None) -> Self:
        """Return a copy that adds headers to each request, and passes on the receipts of writes."""
        other = copy.copy(self)
        other._find_headers, other._on_receipt = find_headers, on_receipt
        return other

    async def request(
        self,
        method: str,
        path: str,
        parameters: Mapping[str, str],
        headers: Mapping[str, str] | None = None,
        *,
        read_seconds: float | None = None,
    ) -> Any:
        """Send parameters in the query or as a form, and return the data of the response. Raises as ``send``.

        Args:
            read_seconds: time for the response, if the server needs longer than the usual timeout.
        """
        silence_seconds = None if read_seconds is None else max(read_seconds, self.timeout_seconds)
        request = Request(method, path, headers=headers or {}, silence_seconds=silence_seconds)
        if method in ("POST", "PUT") and await self._takes_form(path, parameters):
            return await self.send(request._replace(form=parameters))
        return await self.send(request._replace(query=parameters))

    async def _takes_form(self, path: str, parameters: Mapping[str, str]) -> bool:
        """Return whether parameters go into a form. The registry of an older Nacos may read only the query."""
        if not path.startswith("/nacos/v1/ns/"):
            return True
        return len(urlencode(parameters)) > _QUERY_BYTES_MAX and not is_before(await self.identify(), 2, 2)

    async def send_json(self, path: str, query: Mapping[str, str], content: bytes) -> Any:
        """Post JSON, on which the server may work for long. Returns and raises as ``send``."""
        headers = {"Content-Type": "application/json"}
        return await self.send(
            Request("POST", path, query, headers=headers, body=content, silence_seconds=CLIENT_TRANSFER_SECONDS)
        )

    async def read_many(self, path: str, queries: Sequence[Mapping[str, str]]) -> list[Any]:
        """Return the data of many GET requests in their order; None for objects that do not exist.

        Raises:
            Unreachable, ServerRefused.
        """

        failures = []
        for server in self.servers:
            try:
                return await self._read_many_at(server, path, queries)
            except Unreachable as error:
                failures.append(str(error))
        raise Unreachable._of_all(failures)

    async def _read_many_at(self, server: ServerAddress, path: str, queries: Sequence[Mapping[str, str]]) -> list[Any]:
        from nacos_core.client.http import bulk  # http.client takes long to import

        located, headers = await self._prepare(server)
        read = partial(bulk.read_many, headers=headers, tls=self.tls, timeout_seconds=self._silence_seconds)
        try:
            return await anyio.to_thread.run_sync(read, located, path, queries, abandon_on_cancel=True)
        except AccessDenied as error:
            raise explain_denial(error, self.login, located) from None

    async def identify(self) -> str:
        """Return "nacos-core", or "Nacos" with its version; empty if no such server answers."""
        for server in self.servers:
            with suppress(Unreachable):
                if kind := await identify(await self._locate(server), self.tls):
                    return kind
        return ""

    async def send(self, request: Request, read_body: ReadBody | None = None) -> Any:
        """Send a request, and return the data of the response, or the result of ``read_body``.

        Raises:
            NoSuchRoute: the server does not have this path. Nacos 1 also reports a missing object so.
            NotFound: it does not have the requested object.
            OutcomeUnknown: a change was sent but not confirmed.
            Unreachable, ServerRefused.
        """
        try:
            return await self._try_servers(request, read_body)
        except AccessDenied as error:
            if not self._drop_old_tokens(error):
                raise
        return await self._try_servers(request, read_body)

    def _drop_old_tokens(self, denied: AccessDenied) -> bool:
        """Return whether a new login may help. A client may outlive its token, as after a restore of the server."""
        servers = self._located.values()
        if self.login is None or not str(denied).startswith(OLD_TOKEN) or not any(map(self.login.is_old, servers)):
            return False
        for server in servers:
            self.login.forget(server)
        return True

    async def _try_servers(self, request: Request, read_body: ReadBody | None) -> Any:
        """Try the servers in their order. A write goes to the next one only if it was never sent."""
        if self._http.is_closed:
            raise ClientClosed("this client is closed")
        failures = []
        for server in self.servers:
            try:
                return await self._send_to(server, request, read_body)
            except NoSuchPath as error:
                raise NoSuchRoute(str(error), partial(self._explain_absence, request.path, str(error))) from None
            except Unreachable as error:
                failures.append(str(error))
            except HttpFailure as error:
                reason = f"{self._located.get(server, server)}: {explain(error, self.tls)}"
                if error.was_sent and request.method != "GET":
                    raise OutcomeUnknown(f"{reason}; the outcome is unknown") from None
                failures.append(reason)
        raise Unreachable._of_all(failures)

    async def _send_to(self, server: ServerAddress, request: Request, read_body: ReadBody | None) -> Any:
        located, headers = await self._prepare(server)
        async with self._http.stream(located, request._replace(headers={**request.headers, **headers})) as response:
            try:
                if read_body is not None and response.status == 200:
                    return await read_body(response)
                await response.read()
                return read_response(located, request, response, self._on_receipt)
            except AccessDenied as error:
                raise explain_denial(error, self.login, located) from None

    async def _prepare(self, server: ServerAddress) -> tuple[ServerAddress, dict[str, str]]:
        """Return the address at which a server answers, and the headers of the terms and the login."""
        located = await self._locate(server)
        headers = {} if self._find_headers is None else await self._find_headers(server)
        if self.login is not None:
            headers = headers | await self.login.headers(located)
        return located, headers

    async def _locate(self, server: ServerAddress) -> ServerAddress:
        if server not in self._located:
            self._located[server] = await locate(server, self.tls)
        return self._located[server]

    async def _explain_absence(self, path: str, text: str) -> str:
        """Return why the server lacks a path. The address can be wrong only if the server does not identify itself."""
        kind = await self.identify()
        if kind.startswith("Nacos"):
            return f"this server cannot do that: it is {kind}, which has no {path}"
        return f"this server has no {path}: it is an older version, or has turned it off" if kind else text
