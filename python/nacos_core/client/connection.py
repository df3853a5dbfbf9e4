"""One gRPC connection: a protocol engine for HTTP/2 and its socket."""

import logging
import socket
import ssl
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Final

import anyio
import msgspec
from anyio.abc import ByteStream, SocketAttribute
from anyio.streams.tls import TLSStream

from nacos_core.client.errors import ClientError, ServerRefused
from nacos_core.client.grpc_messages import Closed, Ended, Event, GoingAway, Message, Status
from nacos_core.client.remedies import explain_greeting

_logger = logging.getLogger(__name__)

PushHandler = Callable[[str, bytes], None]
_READ_BYTES: Final = 64 * 1024
_NEVER_ACKNOWLEDGED: Final = frozenset({"SetupAckRequest"})
_BETTER_MEMBER: Final = "better-member.invalid"
"""The target with which a member of nacos-core reports that it is out of date, and that others may be better."""

to_json = msgspec.json.Encoder().encode


class ConnectionLost(ClientError):
    """The connection ended before the response. ``was_sent``: the server may have processed the request."""

    def __init__(self, reason: str, *, was_sent: bool) -> None:
        super().__init__(reason)
        self.was_sent = was_sent


class _Push(msgspec.Struct, rename="camel"):
    request_id: str | int | None = None


class _SetupAck(msgspec.Struct, rename="camel"):
    ability_table: dict[str, object] | None = None


class _Reset(msgspec.Struct, rename="camel"):
    server_ip: str | None = None
    server_port: str | int | None = None


class _PendingCall:
    """A call without a response yet."""

    def __init__(self) -> None:
        self.done = anyio.Event()
        self.response: bytes | None = None
        self.failure: ClientError | None = None

    def fail(self, failure: ClientError) -> None:
        self.failure = failure
        self.done.set()


class Connection:
    """A connection for calls, and a stream for pushes. A push is acknowledged after ``on_push`` has handled it.

    Only ``run`` uses the socket. The connection ends with ``run``.
    """

    def __init__(self, stream: ByteStream, authority: str, on_push: PushHandler) -> None:
        self._stream = stream
        from nacos_core.client.grpc_engine import GrpcEngine  # see ``opening.import_all``

        self._engine = GrpcEngine(authority, is_encrypted=isinstance(stream, TLSStream))
        self._on_push = on_push
        self._calls: dict[int, _PendingCall] = {}
        self._push_stream: int | None = None
        self._has_output = anyio.Event()
        self._has_output.set()
        self._is_draining = False
        self.responses_count = 0
        """Calls that the server has answered."""
        self.ended = anyio.Event()
        """Set when the connection has ended."""
        self.reason = ""
        """Reason for the end of the connection."""
        self.tls_error: ssl.SSLError | None = None
        """TLS 1.3 refuses the certificate of a client only after the handshake."""
        self.must_leave = anyio.Event()
        """Set when the server has asked the client to use another one, and when the connection has ended."""
        self.redirect: tuple[str, str] | None = None
        """Host and HTTP port of the server to which this server redirects the client."""
        self.was_sent_away = False
        """Whether the server has asked the client to use another one."""
        self.abilities: set[str] = set()
        """The optional requests that the server has announced."""

    @property
    def is_usable(self) -> bool:
        """Return whether the connection accepts new calls."""
        return not self.ended.is_set() and not self._is_draining

    async def run(self) -> None:
        """Read and write until either side closes the connection."""
        async with anyio.create_task_group() as tasks:
            tasks.start_soon(self._write)
            try:
                await self._read()
            finally:
                self._end(self.reason or "the connection was closed")
                self._shut_down()
            tasks.cancel_scope.cancel()

    async def call(self, type: str, fields: object, headers: Mapping[str, str], *, is_urgent: bool = False) -> bytes:
        """Send a request and return the response as JSON. If the task is cancelled, the server is informed.

        An urgent request passes the calls that wait for their turn.

        Raises:
            ConnectionLost: there was no response.
            ServerRefused: the message is too large, or there are too many calls.
        """
        if not self.is_usable:
            raise ConnectionLost(self.reason or "the server is shutting down", was_sent=False)
        call = self._engine.call(type, headers, to_json(fields), is_urgent=is_urgent)
        if call is None:
            raise ConnectionLost("the connection accepts no more calls", was_sent=False)
        pending = self._calls[call] = _PendingCall()
        self._has_output.set()
        try:
            await pending.done.wait()
        except BaseException:
            if self._calls.pop(call, None) is not None:
                self._engine.cancel(call)
                self._has_output.set()
            raise
        if pending.failure is not None:
            raise pending.failure
        if pending.response is None:
            raise ConnectionLost("the server sent an empty response", was_sent=True)
        return pending.response

    def open_push_stream(self, setup: object) -> None:
        """Register this client at the server. The server may send pushes afterwards."""
        self._push_stream = self._engine.open_stream()
        if self._push_stream is not None:
            self._engine.send(self._push_stream, "ConnectionSetupRequest", {}, to_json(setup))
            self._has_output.set()

    def take_warning(self) -> bool:
        """Return whether ``must_leave`` only says that the server is out of date. If so, clear it."""
        if self.redirect is None or self.redirect[0] != _BETTER_MEMBER or self.ended.is_set():
            return False
        self.redirect, self.must_leave = None, anyio.Event()
        return True

    def ignore_pushes(self) -> None:
        """Acknowledge further pushes, but do not handle them."""
        self._on_push = lambda type, body: None

    def drain(self, reason: str) -> None:
        """Accept no new calls, and end the connection after the responses to pending calls."""
        self.reason = self.reason or reason
        self._is_draining = True
        if not self._calls:
            self._end(reason)

    def _shut_down(self) -> None:
        """End the connection also if a forked process still has the socket, which keeps a closed one connected."""
        if (raw := self._stream.extra(SocketAttribute.raw_socket, None)) is not None:
            with suppress(OSError):
                raw.shutdown(socket.SHUT_RDWR)

    async def _write(self) -> None:
        with suppress(anyio.BrokenResourceError, anyio.ClosedResourceError, ssl.SSLError):
            while True:
                await self._has_output.wait()
                self._has_output = anyio.Event()
                if output := self._engine.take_output():
                    await self._stream.send(output)
        # The reading task reports the reason.

    async def _read(self) -> None:
        is_first = True
        while not self.ended.is_set():
            try:
                received = await self._stream.receive(_READ_BYTES)
                if is_first and (problem := explain_greeting(received)):
                    self.reason = f"the gRPC port {problem}"
                    return
                is_first = False
                events = self._engine.feed(received)
            except ssl.SSLError as error:
                self.tls_error, self.reason = error, str(error)
                return
            except anyio.EndOfStream, anyio.BrokenResourceError, anyio.ClosedResourceError:
                events = self._engine.closed_by_peer()
            for event in events:
                self._handle(event)
            self._has_output.set()
            if self._is_draining and not self._calls:
                self._end(self.reason)

    def _handle(self, event: Event) -> None:
        match event:
            case Message() if event.call == self._push_stream:
                self._push(event.type, event.body)
            case Message():
                if pending := self._calls.get(event.call):
                    pending.response = event.body
            case Ended() if event.call == self._push_stream:
                self._end(f"the server closed the push stream: {event.message or event.status}")
            case Ended():
                if pending := self._calls.pop(event.call, None):
                    if event.status == Status.OK:
                        self.responses_count += 1
                        pending.done.set()
                    elif event.status == Status.RESOURCE_EXHAUSTED:
                        pending.fail(ServerRefused(event.message))
                    else:
                        pending.fail(ConnectionLost(f"{event.message} (gRPC status {event.status})", was_sent=True))
            case GoingAway():
                self.drain(f"the server is shutting down {event.reason}".rstrip())
            case Closed():
                self._end(event.reason or "the server closed the connection")

    def _push(self, type: str, body: bytes) -> None:
        try:
            request_id = msgspec.json.decode(body, type=_Push).request_id
            if type == "SetupAckRequest":
                table = msgspec.json.decode(body, type=_SetupAck).ability_table or {}
                self.abilities = {name for name, is_present in table.items() if is_present is True}
            self._on_push(type, body)
        except msgspec.MsgspecError as error:
            _logger.warning("ignoring invalid push of type %s: %s", type, error)
            return
        kind = type.removesuffix("Request")
        if type not in _NEVER_ACKNOWLEDGED and kind != type and self._push_stream is not None:
            response = {"resultCode": 200, "errorCode": 0, "success": True, "requestId": request_id}
            self._engine.send(self._push_stream, f"{kind}Response", {}, to_json(response))
        if type == "ConnectResetRequest":
            reset = msgspec.json.decode(body, type=_Reset)
            self.redirect = (reset.server_ip, str(reset.server_port)) if reset.server_ip else None
            self.was_sent_away = True
            self.must_leave.set()

    def _end(self, reason: str) -> None:
        self.reason = self.reason or reason
        self._is_draining = True
        self.ended.set()
        self.must_leave.set()
        for pending in self._calls.values():
            pending.fail(ConnectionLost(self.reason, was_sent=True))
        self._calls.clear()
