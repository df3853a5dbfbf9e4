"""Keep one connection to one of the servers, and connect again when it ends."""

import logging
import os
import random
import ssl
from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractAsyncContextManager, suppress
from functools import partial
from typing import TYPE_CHECKING, Final, Protocol

import anyio
import msgspec
from anyio.abc import ByteStream, TaskGroup, TaskStatus

from nacos_core import __version__, limits
from nacos_core.client.connection import Connection, ConnectionLost, PushHandler
from nacos_core.client.errors import (
    AccessDenied,
    ClientClosed,
    ClientError,
    ServerRefused,
    Unreachable,
    read_message,
    refine,
)
from nacos_core.client.login import Login, explain_denial
from nacos_core.client.outages import Outages
from nacos_core.client.remedies import explain
from nacos_core.client.servers import ServerAddress
from nacos_core.client.tls import Tls
from nacos_core.client.waiting import Ask, Waiting
from nacos_core.common.back_off import lengthen
from nacos_core.common.names import ERROR_HEADER, REQUEST_ID_HEADER, REQUEST_IDS_ABILITY, RETRY_HEADER
from nacos_core.common.own_servers import EMBEDDED_NODES, OWN_LABEL
from nacos_core.common.wording import PYTHON, Reader
from nacos_core.errors import Busy, MemberWasPaused, OutcomeUnknown

if TYPE_CHECKING:
    from nacos_core.client.administration.remote import Remote

CLIENT_ADMINISTRATION_SECONDS: Final = 45.0
"""Minimum time for an answer of the HTTP API. A server waits up to 30 s for a promotion or for silent members."""
CLIENT_HEALTH_SECONDS: Final = 5.0
"""Interval between health checks of the connection (protocol/grpc.md section 2.1)."""
CLIENT_HEALTH_ANSWER_SECONDS: Final = 3.0
CLIENT_LEAVE_SECONDS: Final = 3.0
"""Time for which the old connection stays open after a move to another server. The members of a Nacos cluster exchange
registrations only after 1 s."""
CLIENT_BACK_OFF_SECONDS: Final = 0.1
"""Delay after all servers have failed. It doubles each time."""
CLIENT_BACK_OFF_SECONDS_MAX: Final = 2.0


_logger = logging.getLogger(__name__)

_APPLIED_ONCE: Final = ("ConfigPublishRequest", "ConfigRemoveRequest")
"""They get a request id, and one retry if their outcome is unknown."""
_UNAVAILABLE: Final = 503
_UNREGISTERED: Final = 301
_UNKNOWN_TO_REGISTRY: Final = -401
"""The registry of Nacos learns of a new connection a moment after the connection has passed its health check."""
NO_HANDLER: Final = 302
_FORBIDDEN: Final = 403
_OK: Final = 200
_ASKS_FOR_KINDS: Final = {ERROR_HEADER: "kind"}
_BUSY: Final = {"kind": Busy.wire_kind}
_REPEATED: Final = (_BUSY, {"kind": MemberWasPaused.wire_kind})
"""The data of the refusals that have no effect, and that the next attempt may not get."""
_SETUP_TRIES: Final = 20
_SETUP_PAUSE_SECONDS: Final = 0.05
_PREVIOUS_COUNT_MAX: Final = 8
"""Limit for the connections of a client whose servers redirect it again and again."""
_SEARCH_PAUSE_SECONDS: Final = 0.5
_SEARCH_PAUSE_SECONDS_MAX: Final = 10.0
"""Pause between searches for a current member. It doubles up to the maximum."""


class GrpcResponse(msgspec.Struct, rename="camel", kw_only=True):
    """Fields that all responses have."""

    result_code: int = _OK
    error_code: int = 0
    message: str | None = None
    change: object = None
    """The receipt, if the request has asked for it."""


class _MemberHealthResponse(GrpcResponse):
    is_current: bool = True


class Connected(msgspec.Struct, frozen=True):
    """A connection and its server."""

    connection: Connection
    server: ServerAddress
    number: int
    """Sequence number of the connection."""


MoveGuard = Callable[[Connected], AbstractAsyncContextManager[None]]
"""Registers the client's instances over another connection. The session changes to it inside the block."""


class Requests(Protocol):
    """A session, or its fallback to HTTP."""

    async def request[Response: GrpcResponse](
        self,
        type: str,
        fields: object,
        response_type: type[Response],
        *,
        is_repeatable: bool = True,
        more_headers: Mapping[str, str] | None = None,
    ) -> Response:
        """Send a request, and return the response."""

    async def is_nacos(self) -> bool:
        """Return whether the server lacks the requests that only nacos-core has."""


class Session:
    """A session with a cluster. ``run`` maintains the connection; requests wait until it is started.

    When the server asks the client to use another one, the session first connects there, and ``on_move`` registers the
    instances. The old connection stays open until all servers know these registrations, so no list is ever incomplete.
    When the server only reports that it is out of date, the session stays until it has found a current one.

    Args:
        waits_for_server: False for the command of a person, which fails after one attempt at each server.
    """

    def __init__(
        self,
        *,
        servers: Sequence[ServerAddress],
        namespace: str,
        login: Login | None,
        tls: Tls | None = None,
        request_timeout_seconds: float,
        rng: random.Random,
        on_push: PushHandler,
        on_move: MoveGuard,
        labels: Mapping[str, str] | None = None,
        reader: Reader = PYTHON,
        waits_for_server: bool = True,
    ) -> None:
        self._reader = reader
        seconds = request_timeout_seconds if waits_for_server else 0.0
        self._waiting = Waiting(seconds, self._usable_connection, lambda: self._current is not None)
        self.connections_count = 0
        """The connections that have been the current one."""
        self.used_servers: set[ServerAddress] = set()
        """The servers of these connections."""
        self._remote: Remote | None = None
        self._is_closed = False
        self._loop = anyio.lowlevel.current_token()
        self._answer_seconds = CLIENT_ADMINISTRATION_SECONDS
        self.grpc_failure: Unreachable | None = None
        """Why requests go over HTTP where they can, until the first connection."""
        self.outages = Outages()
        self._labels = dict(labels or {})
        self.servers = tuple(servers)
        self._namespace = namespace
        self._login = login
        self._tls = tls
        self._timeout_seconds = request_timeout_seconds
        self._setup_seconds = max(limits.CLIENT_CONNECT_SECONDS, request_timeout_seconds / 2)
        self._rng = rng
        self._on_push = on_push
        self._on_move = on_move
        self._next = rng.randrange(len(self.servers))
        self._current: Connected | None = None
        self._moving = anyio.CancelScope()
        """Cancelled when the old connection ends during a move."""
        self.previous: list[Connected] = []
        """Connections that this client has just replaced. Their servers still list its instances."""
        self._connection_count = 0
        self._failed_rounds = 0
        self._failures: dict[ServerAddress, ClientError] = {}
        self._changed = anyio.Event()
        self._has_requests = anyio.Event()
        self._kind: tuple[int, bool] | None = None
        """The number of a connection, and whether its server is Nacos."""

    @property
    def server(self) -> ServerAddress | None:
        """Return the connected server; None if there is no connection."""
        return None if self._current is None else self._current.server

    @property
    def connection(self) -> Connection | None:
        """Return the current connection; None if there is none."""
        return None if self._current is None else self._current.connection

    @property
    def connection_number(self) -> int:
        """Return the sequence number of the current connection; 0 if there is none."""
        return 0 if self._current is None else self._current.number

    @property
    def application(self) -> str:
        """Return the name that the program has given itself, or an empty text."""
        return self._labels.get("AppName", "")

    @property
    def has_login(self) -> bool:
        """Return whether the requests are those of a user, whose password and permissions may change."""
        return self._login is not None

    def find_connection(self, ability: str) -> Connected | None:
        """Return the current connection if its server has announced an ability. This sends no request."""
        current = self._current
        return current if current is not None and ability in current.connection.abilities else None

    async def announces(self, ability: str) -> bool:
        """Wait for a connection, and return whether its server has announced an ability. This sends no request."""
        with anyio.move_on_after(self._timeout_seconds):
            return ability in (await self._usable_connection()).connection.abilities
        raise Unreachable(f"no response within {self._timeout_seconds:g} s{self._reasons()}")

    async def run(self) -> None:
        """Connect and reconnect, forever."""
        pause_seconds = 0.0
        async with anyio.create_task_group() as tasks:
            while True:
                server = self.servers[self._next]
                redirect = None
                try:
                    connected = await self._connect(server, tasks)
                    await self._change_to(connected, tasks)
                    connected = await self._stay(connected, tasks)
                    redirect = self._index_of(connected.connection.redirect)
                    self._failures.clear()
                    pause_seconds = 0.0
                except ClientError as error:
                    _logger.log(logging.DEBUG if self.outages.reason else logging.INFO, "%s: %s", server, error)
                    self._failures[server] = error
                self._next = (self._next + 1) % len(self.servers) if redirect is None else redirect
                while self._current is not None and len(self.previous) >= _PREVIOUS_COUNT_MAX:
                    await self._changed.wait()
                if len(self._failures) < len(set(self.servers)):
                    continue
                self._failed_rounds += 1
                if self._current is None:
                    self.outages.lose_connection(failure := self._explain_failed_round())
                    self._waiting.last_failure = str(failure) if isinstance(failure, Unreachable) else ""
                self._notify_change()
                pause_seconds = lengthen(pause_seconds, first=CLIENT_BACK_OFF_SECONDS, most=CLIENT_BACK_OFF_SECONDS_MAX)
                await self._pause(pause_seconds)
                self._failures.clear()

    async def keep_trying[Value](
        self, ask: Ask[Value], recall: Ask[Value | None] | None = None, *, is_needed: bool = True
    ) -> Value:
        """Return the result of ``ask``, which sends requests, by the rule of ``Waiting``."""
        self._check_usable()
        if self._waiting.last_failure:
            self._has_requests.set()  # a later call may find the server back
        return await self._waiting.keep_trying(ask, recall, is_needed=is_needed)

    async def connected_after(self, number: int) -> int:
        """Wait for a connection with a number greater than ``number``, and return its number."""
        while self._current is None or self._current.number <= number:
            await self._changed.wait()
        return self._current.number

    @property
    def remote(self) -> Remote:
        """Return the HTTP API of the same servers, with the same login. Most applications never import it."""
        if self._is_closed:
            raise ClientClosed("this client is closed")
        if self._remote is None:
            from nacos_core.client.administration.remote import Remote
            from nacos_core.client.http.api import AdminApi

            admin = AdminApi(
                self.servers,
                self._login,
                timeout_seconds=self._timeout_seconds,
                tls=self._tls,
                headers=_ASKS_FOR_KINDS,
                answer_seconds=self._answer_seconds,
                reader=self._reader,
            )
            self._remote = Remote(admin, self._namespace)
        return self._remote

    async def aclose(self) -> None:
        """Close the connections of ``remote``."""
        self._is_closed = True
        if self._remote is not None:
            await self._remote.admin.aclose()

    async def is_nacos(self, over: Requests | None = None) -> bool:
        """Return whether the server lacks the requests that only nacos-core has.

        Raises:
            Unreachable: no server responds.
        """
        if self._kind is None or self._kind[0] != self.connection_number:
            try:
                await (over or self).request("MemberStandingRequest", {}, GrpcResponse)
                self._kind = self.connection_number, False
            except ServerRefused as error:
                self._kind = self.connection_number, error.code == NO_HANDLER
        return self._kind[1]

    async def request[Response: GrpcResponse](
        self,
        type: str,
        fields: object,
        response_type: type[Response],
        *,
        is_repeatable: bool = True,
        is_urgent: bool = False,
        at: Connected | None = None,
        more_headers: Mapping[str, str] | None = None,
    ) -> Response:
        """Send a request and return the response. If the connection is lost, try again until the request times out.

        Args:
            is_repeatable: the server may process the request twice without harm.
            is_urgent: it passes the requests that wait for their turn.
            at: use only this connection. If it is lost, raise ``ConnectionLost``.

        Raises:
            Unreachable: no server responds. The request was not processed, or it is repeatable.
            OutcomeUnknown: the request was sent but not confirmed.
            ServerRefused: the server refused the request.
        """
        self._check_usable()
        if type not in _APPLIED_ONCE:
            return await self._request(type, fields, response_type, is_repeatable, is_urgent, at, more_headers)
        headers = {**(more_headers or {}), REQUEST_ID_HEADER: os.urandom(16).hex()}
        send = partial(self._request, type, fields, response_type, is_repeatable, is_urgent)
        deadline = anyio.current_time() + self._timeout_seconds
        try:
            return await send(at, headers)
        except OutcomeUnknown as error:
            unknown = error
        with anyio.CancelScope(deadline=deadline), suppress(Unreachable, ConnectionLost, AccessDenied):
            current = await self._usable_connection()
            if REQUEST_IDS_ABILITY in current.connection.abilities and anyio.current_time() < deadline:
                try:
                    return await send(current, headers | {RETRY_HEADER: "true"})
                except ServerRefused as error:
                    if error.code != _UNAVAILABLE:  # that says nothing of the first attempt
                        raise
        raise unknown

    async def _request[Response: GrpcResponse](
        self,
        type: str,
        fields: object,
        response_type: type[Response],
        is_repeatable: bool,
        is_urgent: bool,
        at: Connected | None,
        more_headers: Mapping[str, str] | None,
    ) -> Response:
        was_sent = False
        busy: ServerRefused | None = None
        with anyio.move_on_after(self._timeout_seconds):
            while True:
                current = at or await self._usable_connection()
                try:
                    headers = {**await self._headers(current.server), **_ASKS_FOR_KINDS, **(more_headers or {})}
                    was_sent = not is_repeatable
                    body = await current.connection.call(type, fields, headers, is_urgent=is_urgent)
                    return self._read(current, body, response_type)
                except ConnectionLost as error:
                    if at is not None:
                        raise
                    if was_sent and error.was_sent:
                        raise OutcomeUnknown(f"{current.server}: {error}; the outcome is unknown") from None
                    was_sent = False
                    await self._wait_until_disconnected(current)
                except _TokenRefused:
                    was_sent = False
                except ServerRefused as error:
                    if error.code != _UNKNOWN_TO_REGISTRY and error.data not in _REPEATED:
                        raise
                    was_sent, busy = False, error if error.data == _BUSY else None
                    await anyio.sleep(_SETUP_PAUSE_SECONDS)
        seconds = f"{self._timeout_seconds:g} s"
        if was_sent:
            raise OutcomeUnknown(f"the server did not respond within {seconds}; the outcome is unknown")
        raise busy or Unreachable(f"no response to {type} within {seconds}{self._reasons()}")

    def _check_usable(self) -> None:
        if self._is_closed:
            raise ClientClosed("this client is closed")
        if anyio.lowlevel.current_token() != self._loop:
            raise RuntimeError(
                "this client belongs to another event loop: open one in this loop, or use nacos_core.connect. With "
                "pytest-asyncio, give the fixture and the test the same loop_scope"
            )

    def _read[Response: GrpcResponse](self, current: Connected, body: bytes, response_type: type[Response]) -> Response:
        try:
            status = msgspec.json.decode(body, type=GrpcResponse)
            if status.result_code == _OK:
                return msgspec.json.decode(body, type=response_type)
        except msgspec.MsgspecError as error:
            raise ServerRefused(f"invalid response of {current.server}: {error}") from None
        message = status.message or f"request refused with code {status.error_code or status.result_code}"
        if status.error_code == _UNREGISTERED:
            current.connection.drain("the server has dropped the registration of this connection")
            raise ConnectionLost(message, was_sent=False)
        if status.error_code == _FORBIDDEN:
            if self._login is not None and self._login.is_old(current.server):
                self._login.forget(current.server)
                raise _TokenRefused
            raise explain_denial(AccessDenied(message, status.error_code), self._login, current.server)
        data = msgspec.json.decode(body).get("data")
        refusal = ServerRefused(read_message(message, data), status.error_code or status.result_code, data)
        raise refine(refusal, data.get("kind") if isinstance(data, dict) else None)

    async def _usable_connection(self) -> Connected:
        """Wait for a usable connection. Raise an error after a failed attempt at each server."""
        failed_rounds = self._failed_rounds
        while self._current is None or not self._current.connection.is_usable:
            if self._failed_rounds > failed_rounds:
                raise self._explain_failed_round()
            self._has_requests.set()
            await self._changed.wait()
        return self._current

    def _explain_failed_round(self) -> ClientError:
        denied = [error for error in self._failures.values() if isinstance(error, AccessDenied)]
        return denied[0] if denied else Unreachable(f"no server answers{self._reasons()}")

    async def _wait_until_disconnected(self, lost: Connected) -> None:
        """Wait until ``run`` has noticed the end of a connection."""
        while self._current is lost:
            await self._changed.wait()

    def _reasons(self) -> str:
        reasons = [f"; {server}: {str(error).removeprefix(f'{server}: ')}" for server, error in self._failures.items()]
        return "".join(reasons)

    async def _headers(self, server: ServerAddress) -> dict[str, str]:
        return {} if self._login is None else await self._login.headers(server)

    async def _pause(self, seconds: float) -> None:
        """Wait for a random time, so that the clients of a failed server do not reconnect all at once."""
        self._has_requests = anyio.Event()
        await anyio.sleep(CLIENT_BACK_OFF_SECONDS / 2)
        with anyio.move_on_after(seconds * self._rng.uniform(0.5, 1.0)):
            await self._has_requests.wait()

    def _notify_change(self) -> None:
        self._changed.set()
        self._changed = anyio.Event()

    def _index_of(self, named: tuple[str, str] | None) -> int | None:
        """Return the index of the server with this host and HTTP port; None if it is not in the list."""
        indexes = (index for index, server in enumerate(self.servers) if (server.host, str(server.http_port)) == named)
        return next(indexes, None)

    async def _connect(self, server: ServerAddress, tasks: TaskGroup) -> Connected:
        """Connect to a server. A task keeps the connection until it ends.

        Raises:
            ClientError: the connection was not established.
        """
        result: Connected | ClientError = await tasks.start(self._run_connection, server)
        if isinstance(result, ClientError):
            raise result
        return result

    async def _stay(self, connected: Connected, tasks: TaskGroup) -> Connected:
        """Use a connection, or those to better members after it, until one must be left. Return that one."""
        while True:
            await connected.connection.must_leave.wait()
            if not connected.connection.take_warning():
                return connected
            pause_seconds = 0.0
            while not connected.connection.must_leave.is_set():
                if await self._is_current(connected):
                    self.outages.regain_server()
                    break
                if better := await self._move_to_current_member(connected, tasks):
                    connected = better
                    break
                if not connected.connection.must_leave.is_set():
                    reason = f"{connected.server} is out of date, and no other member is current"
                    self.outages.lose_member(Unreachable(reason))
                pause_seconds = lengthen(pause_seconds, first=_SEARCH_PAUSE_SECONDS, most=_SEARCH_PAUSE_SECONDS_MAX)
                with anyio.move_on_after(pause_seconds * self._rng.uniform(0.5, 1.0)):
                    await connected.connection.must_leave.wait()

    async def _move_to_current_member(self, old: Connected, tasks: TaskGroup) -> Connected | None:
        """Try each server once, and the present one last: a load balancer may lead to another member this time."""
        count = len(self.servers)
        for index in ((self._next + step) % count for step in range(1, count + 1)):
            if old.connection.must_leave.is_set():
                break
            try:
                new = await self._connect(self.servers[index], tasks)
                if await self._is_current(new):
                    await self._change_to(new, tasks)
                    self._next = index
                    return new
                new.connection.drain("this member is out of date, too")
            except ClientError as error:
                _logger.debug("%s: %s", self.servers[index], error)
        return None

    async def _is_current(self, connected: Connected) -> bool:
        """Return whether a server learns of all changes. A server that cannot tell counts as current."""
        try:
            return (await self.request("MemberStandingRequest", {}, _MemberHealthResponse, at=connected)).is_current
        except ClientError as error:
            return isinstance(error, ServerRefused) and error.code == NO_HANDLER

    async def _change_to(self, new: Connected, tasks: TaskGroup) -> None:
        """Use a new connection from now on. If there is a current one, register the instances over the new one first.

        Raises:
            ClientError: an instance was not registered, or the new connection was lost. The current one remains.
        """
        old = self._current
        if old is not None:
            try:
                with anyio.CancelScope() as self._moving:
                    async with self._on_move(new):
                        self._use(new)
            except ClientError as error:
                new.connection.drain(f"cannot move to this server: {error}")
                raise
        if self._current is not new:  # there is no old connection any more
            self._use(new)
        elif old is not None:
            tasks.start_soon(self._leave, old)

    def _use(self, new: Connected) -> None:
        if not new.connection.is_usable:
            raise ConnectionLost(new.connection.reason, was_sent=False)
        if self._current is not None:
            self._current.connection.ignore_pushes()
            self.previous.append(self._current)
        self._current, self._waiting.last_failure = new, ""
        self.connections_count += 1
        self.used_servers.add(new.server)
        self.outages.regain_server()
        self._notify_change()

    async def _leave(self, old: Connected) -> None:
        """End a connection when all servers know the registrations of the new one."""
        with anyio.move_on_after(CLIENT_LEAVE_SECONDS):
            while old in self.previous and (self._current is None or self._current.server != old.server):
                await self._changed.wait()
        old.connection.drain("the server redirected this client to another server")

    async def _run_connection(
        self, server: ServerAddress, *, task_status: TaskStatus[Connected | ClientError] = anyio.TASK_STATUS_IGNORED
    ) -> None:
        """Connect to a server, report the connection or the error, and keep the connection until it ends."""
        try:
            stream, port = await self._open(server)
        except ClientError as error:
            task_status.started(error)
            return
        connected: Connected | None = None
        try:
            async with stream, anyio.create_task_group() as tasks:
                connection = Connection(stream, f"{server.host}:{port}", self._on_push)
                tasks.start_soon(connection.run)
                try:
                    await self._register_connection(server, connection)
                except ClientError as error:
                    cause = connection.tls_error
                    task_status.started(error if cause is None else Unreachable(explain(cause, self._tls)))
                else:
                    self._connection_count += 1
                    connected = Connected(connection, server, self._connection_count)
                    task_status.started(connected)
                    await self._keep_alive(connection)
                    _logger.info("%s: %s", server, connection.reason)
                tasks.cancel_scope.cancel()
        finally:
            if connected is not None:
                self._forget(connected)

    def _forget(self, ended: Connected) -> None:
        if self._current is ended:
            self._current = None
            self._moving.cancel()
        elif ended in self.previous:
            self.previous.remove(ended)
        self._notify_change()

    async def _open(self, server: ServerAddress) -> tuple[ByteStream, int]:
        """Open a connection for gRPC. Return it with its port.

        Raises:
            Unreachable: there is no connection.
        """
        reasons = []
        for port in server.grpc_ports:
            try:
                with anyio.fail_after(limits.CLIENT_CONNECT_SECONDS):
                    return await self._open_stream(server, port), port
            except TimeoutError:
                reasons.append(f"no connection to port {port} within {limits.CLIENT_CONNECT_SECONDS:g} s")
            except ssl.SSLError as error:
                reasons.append(f"no TLS with port {port}: {explain(error, self._tls)}")
            except anyio.BrokenResourceError, anyio.EndOfStream:
                reasons.append(f"port {port} closed the connection during the TLS handshake: without TLS, use http://")
            except OSError as error:
                reasons.append(f"no connection to port {port} ({explain(error, None)})")
        raise Unreachable(", ".join(reasons))

    async def _open_stream(self, server: ServerAddress, port: int) -> ByteStream:
        if not server.is_secure:
            return await anyio.connect_tcp(server.host, port)
        assert self._tls is not None, "open_client creates it for https:// servers"
        # HTTP/2 marks the end of each message, so a truncated one is noticed without the closing message of TLS.
        return await anyio.connect_tcp(server.host, port, ssl_context=self._tls.grpc, tls_standard_compatible=False)

    async def _register_connection(self, server: ServerAddress, connection: Connection) -> None:
        """Send ServerCheck, open the push stream, and wait until the server has registered the connection."""
        try:
            await self._headers(server)  # logs in if necessary, with its own timeout
            with anyio.fail_after(self._setup_seconds):
                await self._check(connection, "ServerCheckRequest")
                setup = {
                    "clientVersion": f"Nacos-Python-Client:nacos-core-{__version__}",
                    "tenant": self._namespace,
                    # Nacos accepts registrations and subscriptions only with exactly this value. It ignores the label
                    # for configurations.
                    "labels": self._labels | self._mark_as_own(server) | {"source": "sdk", "module": "naming"},
                    "abilityTable": {"fuzzyWatch": True},
                }
                connection.open_push_stream(setup)
                for _ in range(_SETUP_TRIES):
                    try:
                        return await self._check(connection, "HealthCheckRequest")
                    except ServerRefused as error:
                        if error.code != _UNREGISTERED:
                            raise
                    await anyio.sleep(_SETUP_PAUSE_SECONDS)
        except TimeoutError:
            raise Unreachable(f"connected, but got no response within {self._setup_seconds:g} s") from None
        raise Unreachable("the server did not register the connection")

    def _mark_as_own(self, server: ServerAddress) -> dict[str, str]:
        node_id = EMBEDDED_NODES.get((os.getpid(), server.http_port))
        return {OWN_LABEL: node_id} if node_id and len(self.servers) == 1 else {}

    async def _check(self, connection: Connection, type: str) -> None:
        body = await connection.call(type, {"module": "internal"}, {}, is_urgent=True)
        try:
            status = msgspec.json.decode(body, type=GrpcResponse)
        except msgspec.MsgspecError:
            raise Unreachable("the response is not one of a Nacos server") from None
        if status.result_code != _OK:
            raise ServerRefused(status.message or "the server is not ready", status.error_code)

    async def _keep_alive(self, connection: Connection) -> None:
        """Check the server regularly. Return when the connection has ended or the server does not respond."""
        while True:
            with anyio.move_on_after(CLIENT_HEALTH_SECONDS):
                await connection.ended.wait()
                return
            responses_count = connection.responses_count
            try:
                with anyio.fail_after(CLIENT_HEALTH_ANSWER_SECONDS):
                    await self._check(connection, "HealthCheckRequest")
            except (TimeoutError, ClientError) as error:
                if isinstance(error, TimeoutError) and connection.responses_count > responses_count:
                    continue  # the server is answering the calls that were sent before
                connection.drain(f"health check failed: {str(error) or 'no response in time'}")
                return


class _TokenRefused(Exception):
    """The server refused an old token, so a new one may be accepted."""
