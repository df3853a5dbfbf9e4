"""A connection between two authenticated nodes: messages, requests and responses in both directions."""

import logging
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from functools import partial
from inspect import isawaitable
from typing import Any, Final

import msgspec
import trio

from nacos_core.consensus.peers.frames import FrameReader, encode
from nacos_core.consensus.peers.handshake import Identity
from nacos_core.consensus.peers.outbox import Outbox
from nacos_core.consensus.peers.protocol import AnyFrame, Error, Notify, Request, Response
from nacos_core.consensus.peers.tcp_stream import receive_all
from nacos_core.errors import CallRefused, FrameError, NacosCoreError, OutcomeUnknown, Overloaded, PeerUnreachable

PEER_CALLS_COUNT_MAX: Final = 1024
"""Requests of one connection that are processed in parallel. Further ones are refused."""


_logger = logging.getLogger(__name__)

RECEIVING_SECONDS: Final = 0.025
"""Interval of ``Callbacks.on_receiving``."""
_LONG_PIECE_BYTES: Final = 16 * 1024

type RequestHandler = Callable[[Identity, Any], msgspec.Struct | Awaitable[msgspec.Struct]]


def _nothing(*_: object) -> None:
    pass


@dataclass(slots=True)
class Callbacks:
    """Handlers of incoming peer data.

    They are called in trio's thread and must not block. An exception ends the node, except in ``requests``.
    """

    on_message: Callable[[str, Any], None] = _nothing
    """Arguments: node id of the sender, message. The sender is authenticated, but need not be a member."""
    on_receiving: Callable[[str], None] = _nothing
    """Argument: node id of a sender whose long frame is arriving. It is alive, but its messages wait behind it."""
    process_events: Callable[[], None] = _nothing
    """Called after all messages and requests of one read were handled."""
    process_messages: Callable[[], None] | None = None
    """Replaces ``process_events`` after a read that had only whole messages, and no request or response."""
    on_connected: Callable[[str], None] = _nothing
    """Argument: node id of a member. From now on messages to it are queued."""
    on_lost: Callable[[str], None] = _nothing
    """Argument: node id of a member whose connection was lost."""
    on_accepted: Callable[[Identity], None] = _nothing
    """Argument: identity of an authenticated node that has connected, with its current address."""
    on_mismatch: Callable[[str, Identity], None] = _nothing
    """Arguments: node id of a member, identity of the other node that was found at its address."""
    requests: dict[type, RequestHandler] = field(default_factory=dict)
    """Request handlers by request type: (identity of the sender, request) → response or awaitable.

    The message of a ``NacosCoreError`` is sent to the peer. A handler is cancelled when the connection ends.
    """


class Wire:
    """An authenticated connection, open while ``run`` runs.

    Args:
        peer: the authenticated identity of the other side.
        frame_type: the result of ``Protocol.frame_type``.
    """

    def __init__(self, stream: trio.abc.Stream, peer: Identity, frame_type: Any, callbacks: Callbacks) -> None:
        self.peer = peer
        self.is_valid: Callable[[], bool] = lambda: True
        """Returns whether its handshake still counts after a change of the secrets."""
        self._stream = stream
        self._callbacks = callbacks
        self._reader = FrameReader(frame_type)
        self._outbox = Outbox(stream)
        self._pending: dict[int, _PendingRequest] = {}
        self._last_number = 0
        self._handling_count = 0
        self._is_over = False
        self._report_at: float | None = None
        """When to report the frame that is arriving; None: the last read ended between two frames."""
        self._scope = trio.CancelScope()

    def notify(self, message: msgspec.Struct) -> int:
        """Send a message, if possible in this call. Return its size; 0 if the queue is full or the connection ended."""
        if self._is_over or not self._outbox.put(data := encode(Notify(message))):
            return 0
        self._outbox.flush()
        return len(data)

    def notify_now(self, messages: list[msgspec.Struct]) -> list[msgspec.Struct]:
        """Send messages in one write, if possible in this call. Return those that could not be queued."""
        if self._is_over:
            return messages
        try:
            for count, message in enumerate(messages):
                if not self._outbox.put(encode(Notify(message))):
                    return messages[count:]
        finally:
            self._outbox.flush()
        return []

    async def ask(self, request: msgspec.Struct) -> Any:
        """Send a request and wait for the response. There is no time limit; the caller must set one.

        If this is cancelled, the response is discarded, but the request may still take effect.

        Raises:
            PeerUnreachable: the connection has ended; nothing was sent.
            Overloaded: the queue is full; nothing was sent.
            CallRefused: the peer refused the request.
            OutcomeUnknown: the connection ended before the response arrived.
        """
        if self._is_over:
            raise PeerUnreachable(f"the connection to node {self.peer.node_id} is closed")
        self._last_number += 1
        number = self._last_number
        pending = _PendingRequest()
        self._pending[number] = pending
        try:
            if not self._put(Request(number, request)):
                raise Overloaded(f"too many messages are queued for node {self.peer.node_id}, try again later")
            await pending.completed.wait()
        finally:
            del self._pending[number]
        match pending.outcome:
            case Response(_, response):
                return response
            case Error(_, reason):
                raise CallRefused(reason)
            case _:
                raise OutcomeUnknown(f"the connection to node {self.peer.node_id} ended before it answered")

    async def drain(self) -> None:
        """Wait until all queued messages were passed to the stream or lost. May be cancelled at any time."""
        await self._outbox.emptied()

    def end(self) -> None:
        """End ``run``, even if it has not started yet."""
        self._scope.cancel()

    async def run(self) -> str:
        """Transfer frames until the connection ends or this is cancelled, and close the stream.

        Returns:
            Why the connection ended.
        """
        reason = "closed by the other side"
        try:
            with self._scope:
                async with trio.open_nursery() as nursery:
                    nursery.start_soon(self._outbox.write)
                    nursery.start_soon(self._read, nursery)  # a task of its own: each read resumes all frames of a task
            if self._scope.cancelled_caught:
                reason = "ended by this node"
        except* (trio.BrokenResourceError, trio.ClosedResourceError) as group:
            reason = _first_line(group) or "broken"
        except* FrameError as group:
            reason = _first_line(group)
            _logger.warning("connection closed: %s: node=%s address=%s", reason, self.peer.node_id, self.peer.address)
        finally:
            self._is_over = True
            self._outbox.abandon()
            for pending in self._pending.values():
                pending.completed.set()
            await trio.aclose_forcefully(self._stream)
        return reason

    async def _read(self, nursery: trio.Nursery) -> None:
        await receive_all(self._stream, partial(self._take, nursery))
        nursery.cancel_scope.cancel()

    def _take(self, nursery: trio.Nursery, data: bytes) -> None:
        callbacks, sender = self._callbacks, self.peer.node_id
        process = callbacks.process_messages or callbacks.process_events
        frame = None
        try:
            for frame in self._reader.feed(data):
                if type(frame) is Notify:
                    callbacks.on_message(sender, frame.message)
                else:
                    process = callbacks.process_events
                    self._handle_frame(frame, nursery)
            if self._reader.pending_bytes:
                process = callbacks.process_events
                self._report_receiving(is_only_sign=frame is None and len(data) >= _LONG_PIECE_BYTES)
            else:
                self._report_at = None
        finally:
            process()

    def _report_receiving(self, *, is_only_sign: bool) -> None:
        """Report a frame that has been arriving for a while, or whose first piece alone may have taken that long."""
        now, report_at = trio.current_time(), self._report_at
        if report_at is None or now >= report_at:
            self._report_at = now + RECEIVING_SECONDS
            if report_at is not None or is_only_sign:
                self._callbacks.on_receiving(self.peer.node_id)

    def _handle_frame(self, frame: AnyFrame, nursery: trio.Nursery) -> None:
        match frame:
            case Request(number, request):
                self._handle_request(number, request, nursery)
            case Response(number, _) | Error(number, _):
                # A cancelled request is no longer in the table; ignore its response.
                if (pending := self._pending.get(number)) is not None:
                    pending.outcome = frame
                    pending.completed.set()

    def _handle_request(self, number: int, request: Any, nursery: trio.Nursery) -> None:
        handler = self._callbacks.requests.get(type(request))
        if handler is None:
            self._put(Error(number, f"this node does not support {type(request).__name__}"))
        elif self._handling_count >= PEER_CALLS_COUNT_MAX:
            self._put(Error(number, "too many concurrent requests, try again later"))
        else:
            try:
                response = handler(self.peer, request)
                if isawaitable(response):
                    self._handling_count += 1
                    nursery.start_soon(self._send_response_later, number, request, response)
                else:
                    self._put(Response(number, response))
            except Exception as error:
                self._put(_error_frame(number, request, error))

    async def _send_response_later(self, number: int, request: Any, response: Awaitable[msgspec.Struct]) -> None:
        try:
            self._put(Response(number, await response))
        except Exception as error:
            self._put(_error_frame(number, request, error))
        finally:
            self._handling_count -= 1

    def _put(self, frame: AnyFrame) -> int:
        data = encode(frame)
        if not self._outbox.put(data):
            return 0
        self._outbox.flush_soon()
        return len(data)


@dataclass(slots=True)
class _PendingRequest:
    completed: trio.Event = field(default_factory=trio.Event)
    outcome: Response[Any] | Error | None = None


def _error_frame(number: int, request: object, error: Exception) -> Error:
    if isinstance(error, NacosCoreError):
        return Error(number, str(error))
    _logger.error("handling %s failed", type(request).__name__, exc_info=error)
    return Error(number, "internal error")


def _first_line(group: BaseExceptionGroup[BaseException]) -> str:
    error: BaseException = group
    while isinstance(error, BaseExceptionGroup):
        error = error.exceptions[0]
    return str(error).partition("\n")[0]
