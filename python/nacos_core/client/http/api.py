"""The one way of administration to send a request: with the login, to the first server that can answer it.

A request for stored data asks its member to let the leader confirm that data. A member that is silent, does not serve
or has no leader is passed over. A write goes to the next member if it is certain that it has had no effect, or
that the cluster applies it only once.
"""

import copy
import math
import os
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import AsyncExitStack, suppress
from functools import partial
from typing import TYPE_CHECKING, Any, Final, Self
from urllib.parse import urlencode

import anyio

from nacos_core import limits
from nacos_core.client.administration.notes import warn_of_old_data
from nacos_core.client.errors import AccessDenied, ClientClosed, NoSuchRoute, NotFound, Unreachable
from nacos_core.client.http.confirmation import PREPARATION, Declined, StillChecking, Unconfirmed, needs_confirmation
from nacos_core.client.http.connections import HttpClient
from nacos_core.client.http.dialects import V3, Dialect
from nacos_core.client.http.location import AGENT, identify, is_before, locate
from nacos_core.client.http.members import Members, Standing, run_watched
from nacos_core.client.http.requests import HttpFailure, Request
from nacos_core.client.http.responses import NoSuchPath, OnReceipt, read_response
from nacos_core.client.login import OLD_TOKEN, Login, explain_denial
from nacos_core.client.remedies import explain
from nacos_core.client.servers import ServerAddress
from nacos_core.client.threads import run_sync
from nacos_core.client.tls import Tls
from nacos_core.common.names import CONFIRM_HEADER, REQUEST_ID_HEADER
from nacos_core.common.wording import PYTHON, Reader
from nacos_core.errors import OutcomeUnknown

if TYPE_CHECKING:
    from nacos_core.client.http.exchange import Response


CLIENT_TRANSFER_SECONDS: Final = 300.0
"""Maximum silence of the server while it packs or unpacks an archive."""
CLIENT_PATIENCE_SECONDS: Final = 3.0
"""How long a request is repeated while members decline it and none takes it. An election is shorter."""
CLIENT_CHECK_SECONDS: Final = 10.0
"""Minimum time for the answer to a check, while a server works on a long request."""
CLIENT_RETRIES_COUNT_MAX: Final = 10
"""Retries of a write whose outcome is unknown."""
_KIND_SECONDS: Final = 30.0
"""A command identifies a server once. A program may run on while nacos-core takes over the address of a Nacos."""
_ROUND_PAUSE_SECONDS: Final = 0.1
_CHECK: Final = Request("GET", "/nacos/v3/admin/core/state/liveness")
"""Any response will do, so a Nacos need not have this path."""
_QUERY_BYTES_MAX: Final = 4096
"""Proxies refuse long URLs."""

type FindHeaders = Callable[[ServerAddress], Awaitable[dict[str, str]]]
type ReadBody = Callable[[Response], Awaitable[Any]]
"""Reads a successful response that is not JSON."""
type Insist = Callable[[Callable[[], Awaitable[Any]]], Awaitable[Any]]
"""Sends a request again if its objections get confirmed."""
type _Send[Result] = Callable[[ServerAddress, Request], Awaitable[Result]]


class _Slow(Unreachable):
    """A server has not answered a check in time."""


class AdminApi:
    """The HTTP API of a cluster. Use it as a context manager. Its copies share their connections.

    Args:
        timeout_seconds: for a connection, and for the silence of a server.
        answer_seconds: a longer time for that silence.
        headers: those of every request.
        reader: the one for whom the texts of results are spelled. Errors and warnings carry their data instead.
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
        reader: Reader = PYTHON,
    ) -> None:
        self.reader = reader
        self.servers = tuple(servers)
        self.login = login
        self.tls = tls
        self.timeout_seconds = timeout_seconds
        self.dialect = V3
        """The version that requests for configurations try first: the last one that a server has understood."""
        self._located: dict[ServerAddress, ServerAddress] = {}
        self._kinds: dict[ServerAddress, tuple[str, float]] = {}
        """The result of ``identify`` for each server, and its end."""
        self._members = Members()
        self._has_choice = len(self.servers) > 1
        self._is_pinned = False
        self._confirms = True
        self._find_headers: FindHeaders | None = None
        self._on_receipt: OnReceipt | None = None
        self._insist: Insist | None = None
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
        """Return a copy for one of the servers. It raises ``Declined`` at once, so that its caller can try the next."""
        other = copy.copy(self)
        other.servers, other._is_pinned = (server,), True
        return other

    def without_confirmation(self) -> Self:
        """Return a copy for questions about the server itself, which need no leader."""
        other = copy.copy(self)
        other._confirms = False
        return other

    def in_dialect(self, dialect: Dialect) -> Self:
        """Return a copy that tries this version first."""
        other = copy.copy(self)
        other.dialect = dialect
        return other

    def with_headers(
        self, find_headers: FindHeaders, on_receipt: OnReceipt | None = None, insist: Insist | None = None
    ) -> Self:
        """Return a copy that adds headers to each request, and passes on receipts and objections."""
        other = copy.copy(self)
        other._find_headers, other._on_receipt, other._insist = find_headers, on_receipt, insist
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
        if not queries:
            return []
        return await self._deliver(Request("GET", path, queries[0]), partial(self._read_many_at, rest=queries[1:]))

    async def _read_many_at(
        self, server: ServerAddress, first: Request, rest: Sequence[Mapping[str, str]]
    ) -> list[Any]:
        """Only the first request needs a confirmation, because the data of a member never goes back."""
        from nacos_core.client.http import bulk  # http.client takes long to import

        found = None
        with suppress(NotFound, NoSuchPath):
            found = await self._send_to(server, first, None)
        located, headers = await self._prepare(server)
        read = partial(bulk.read_many, headers=headers, tls=self.tls, timeout_seconds=self._silence_seconds)
        try:
            return [found, *await run_sync(read, located, first.path, rest, abandon_on_cancel=True)]
        except AccessDenied as error:
            raise explain_denial(error, self.login, located) from None

    async def identify(self) -> str:
        """Return "nacos-core", or "Nacos" with its version; empty if no such server answers."""
        for server in self._members.sort(self.servers):
            kind, until = self._kinds.get(server, ("", 0.0))
            if kind and anyio.current_time() < until:
                return kind
            with suppress(Unreachable):
                if kind := await identify(await self._locate(server), self.tls):
                    self._kinds[server] = kind, anyio.current_time() + _KIND_SECONDS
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
        is_stored = needs_confirmation(request.path) and not request.only_reads
        send = partial(self._write if is_stored else self._send_logged_in, request, read_body)
        return await (send() if self._insist is None else self._insist(send))

    async def _write(self, request: Request, read_body: ReadBody | None) -> Any:
        """Send a write with a request id, and retry it while its outcome is unknown."""
        request = request._replace(headers={**request.headers, REQUEST_ID_HEADER: os.urandom(16).hex()})
        try:
            return await self._send_logged_in(request, read_body)
        except OutcomeUnknown as error:
            unknown = error
        deadline = anyio.current_time() + self.timeout_seconds
        for _ in range(CLIENT_RETRIES_COUNT_MAX):
            if anyio.current_time() > deadline or not await self.applies_once():
                break
            try:
                return await self._send_logged_in(request._replace(is_retry=True), read_body)
            except OutcomeUnknown as error:
                unknown = error
                await anyio.sleep(_ROUND_PAUSE_SECONDS)
            except Unreachable, Declined, AccessDenied:  # they say nothing of the first attempt
                break
        raise unknown

    async def applies_once(self) -> bool:
        """Return whether the cluster applies a write with a request id only once. Nacos and 0.8.0 ignore the id."""
        seconds = min(self.timeout_seconds, limits.CLIENT_CONNECT_SECONDS)
        question = _CHECK._replace(headers={REQUEST_ID_HEADER: "true"}, silence_seconds=seconds)
        for server in self._members.sort(self.servers):
            with suppress(Unreachable, HttpFailure), anyio.move_on_after(seconds):
                response = await self._http.send(await self._locate(server), question)
                if response.status == 200:
                    return REQUEST_ID_HEADER in response.headers
        return False

    async def _send_logged_in(self, request: Request, read_body: ReadBody | None) -> Any:
        send = partial(self._send_patiently, read_body=read_body)
        try:
            return await self._deliver(request, send)
        except AccessDenied as error:
            if not self._drop_old_tokens(error):
                raise
        return await self._deliver(request, send)

    def _drop_old_tokens(self, denied: AccessDenied) -> bool:
        """Return whether a new login may help. A client may outlive its token, as after a restore of the server."""
        servers = self._located.values()
        if self.login is None or not str(denied).startswith(OLD_TOKEN) or not any(map(self.login.is_old, servers)):
            return False
        for server in servers:
            self.login.forget(server)
        return True

    async def _deliver[Result](self, request: Request, send: _Send[Result]) -> Result:
        """Send a request to a member whose data is confirmed. Without one, a read takes any member and warns."""
        if self._http.is_closed:
            raise ClientClosed("this client is closed")
        if not self._confirms or not needs_confirmation(request.path):
            return await self._search(request, send)
        preparation = PREPARATION.get()
        if preparation is not None and preparation.is_over:
            preparation = None
        if preparation is not None and preparation.refusal is not None:
            raise preparation.refusal
        may_be_old = request.only_reads and preparation is None and not self._is_pinned
        confirmed = request._replace(headers={**request.headers, CONFIRM_HEADER: "true"})
        try:
            result = await self._search(confirmed, send, is_urgent=may_be_old)
        except Unconfirmed as refusal:
            if preparation is not None and request.only_reads and not self._is_pinned:
                preparation.refusal = refusal
            if not may_be_old:
                raise
            return await self._search(request, partial(self._read_old, send))
        self._members.note_leader()
        if preparation is not None and not request.only_reads:
            preparation.is_over = True
        return result

    async def _read_old[Result](self, send: _Send[Result], server: ServerAddress, request: Request) -> Result:
        try:
            result = await send(server, request)
        except NotFound:  # the object may exist by now
            warn_of_old_data(server, is_logged=self._members.take_warning())
            raise
        warn_of_old_data(server, is_logged=self._members.take_warning())
        return result

    async def _search[Result](self, request: Request, send: _Send[Result], *, is_urgent: bool = False) -> Result:
        """Try the servers, and again for a short time while some decline.

        Args:
            is_urgent: after a wait in vain, leave out the servers that were silent then.
        """
        members, has_waited = self._members, self._members.is_leaderless
        patience_seconds = 0 if has_waited or self._is_pinned else min(self.timeout_seconds, CLIENT_PATIENCE_SECONDS)
        check_seconds = min(self.timeout_seconds, limits.CLIENT_CONNECT_SECONDS)
        skips_silent = is_urgent and has_waited
        failures: dict[ServerAddress, Unreachable | Declined] = {}
        deadline = math.inf
        while True:
            servers, is_slow = members.sort(self.servers), False
            for server in servers:
                if skips_silent and members.standing_of(server) is Standing.SILENT:
                    continue
                try:
                    return await self._try_server(server, request, send, check_seconds)
                except (Unreachable, Declined) as error:
                    failures[server], is_slow = error, is_slow or isinstance(error, _Slow)
                    members.note(server, Standing.DECLINED if isinstance(error, Declined) else Standing.SILENT)
            if any(isinstance(each, Declined) for each in failures.values()):
                deadline = min(deadline, anyio.current_time() + patience_seconds)
                if anyio.current_time() >= deadline:
                    raise self._give_up(failures, has_waited=has_waited)
                await anyio.sleep(_ROUND_PAUSE_SECONDS)
            elif skips_silent:
                skips_silent = False
            elif is_slow and check_seconds < self.timeout_seconds and not self._is_pinned:
                check_seconds = self.timeout_seconds  # a slow server is better than none
            else:
                raise Unreachable._of_all([str(each) for each in failures.values()])

    def _give_up(self, failures: Mapping[ServerAddress, Unreachable | Declined], *, has_waited: bool) -> Declined:
        """Return the error of a request that at least one server has declined."""
        declined = [each for each in failures.values() if isinstance(each, Declined)]
        if self._is_pinned:
            return declined[0]
        unconfirmed = [each for each in declined if isinstance(each, Unconfirmed)]
        if not unconfirmed:
            return declined[0]
        if not has_waited:
            self._members.note_no_leader()
        return Unconfirmed(t"no leader accepts writes or confirms reads: {unconfirmed[0]}", unconfirmed[0].code)

    async def _try_server[Result](
        self, server: ServerAddress, request: Request, send: _Send[Result], check_seconds: float
    ) -> Result:
        """Send a request to one server. Raise ``Unreachable`` or ``Declined`` if another server may get it."""
        located = await self._locate(server)
        if self._has_choice and not self._members.is_alive(server):  # a frozen process still accepts connections
            try:
                await self._check(located, check_seconds)
            except HttpFailure as error:
                raise (_Slow if error.is_timeout else Unreachable)(f"{located}: {explain(error, self.tls)}") from None
        try:
            return await send(server, request)
        except NoSuchPath as error:
            raise NoSuchRoute(str(error), partial(self._explain_absence, request.path, str(error))) from None
        except HttpFailure as error:
            reason = f"{located}: {explain(error, self.tls)}"
            if error.was_sent and not request.only_reads:
                self._members.note(server, Standing.SILENT)
                raise OutcomeUnknown(f"{reason}; the outcome is unknown") from None
            raise Unreachable(reason) from None

    async def _check(self, located: ServerAddress, seconds: float) -> None:
        """Raise ``HttpFailure`` unless a server sends a response in time."""
        with anyio.move_on_after(seconds):
            await self._http.send(located, _CHECK._replace(silence_seconds=seconds))
            return
        raise HttpFailure("timed out", is_timeout=True)

    async def _send_patiently(self, server: ServerAddress, request: Request, read_body: ReadBody | None) -> Any:
        """Send a request again while the server is busy with its checks, until the timeout."""
        deadline = anyio.current_time() + self.timeout_seconds
        while True:
            try:
                return await self._send_to(server, request, read_body)
            except StillChecking:
                if anyio.current_time() >= deadline:
                    raise
            await anyio.sleep(_ROUND_PAUSE_SECONDS)

    async def _send_to(self, server: ServerAddress, request: Request, read_body: ReadBody | None) -> Any:
        located, headers = await self._prepare(server)
        exchange = self._http.stream(located, request._replace(headers={**request.headers, **headers}))
        check = partial(self._check, located, max(self.timeout_seconds, CLIENT_CHECK_SECONDS))
        async with AsyncExitStack() as stack:
            response = await run_watched(partial(stack.enter_async_context, exchange), check, self.timeout_seconds)
            self._members.note(server, Standing.ANSWERED)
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
        return (
            f"this server has no {path}: it has turned that off, or its version is older than the client's"
            if kind
            else text
        )
