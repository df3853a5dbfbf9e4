"""A connection between two authenticated nodes: messages, requests and responses in both directions."""

import logging
from collections import deque
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from inspect import isawaitable
from typing import Any, Final, TypeAlias

import msgspec
import trio

from nacos_core import limits
from nacos_core.consensus.peers.frames import FrameReader, encode
from nacos_core.consensus.peers.handshake import Identity
from nacos_core.consensus.peers.protocol import AnyFrame, Error, Notify, Request, Response
from nacos_core.errors import CallRefused, FrameError, NacosCoreError, OutcomeUnknown, Overloaded, PeerUnreachable

PEER_QUEUE_BYTES_MAX: Final = 64 * 1024 * 1024
"""Total size of queued messages for one peer. Further messages are dropped and counted."""
PEER_QUEUE_COUNT_MAX: Final = 100_000
PEER_SEND_BYTES: Final = 1024 * 1024
"""Queued frames are written together, up to about this size."""
PEER_CALLS_COUNT_MAX: Final = 1024
"""Requests of one connection that are processed in parallel. Further ones are refused."""


_logger = logging.getLogger(__name__)

RECEIVING_SECONDS: Final = 0.025
"""Interval of ``Callbacks.on_receiving``."""

RequestHandler: TypeAlias = Callable[[Identity, Any], msgspec.Struct | Awaitable[msgspec.Struct]]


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


class Outbox:
    """A queue of frames to write to one connection, limited in count and bytes."""

    def __init__(self) -> None:
        self._frames: deque[bytes] = deque()
        self._bytes = 0
        self._added = trio.Event()
        self._emptied = trio.Event()
        self._emptied.set()

    def put(self, frame: bytes) -> bool:
        """Queue a frame. Return False if the queue is full."""
        if len(self._frames) >= PEER_QUEUE_COUNT_MAX or self._bytes + len(frame) > PEER_QUEUE_BYTES_MAX:
            return False
        if not self._bytes:
            self._emptied = trio.Event()
        self._frames.append(frame)
        self._bytes += len(frame)
        self._added.set()
        return True

    async def emptied(self) -> None:
        """Wait until all frames were written or discarded. May be cancelled at any time."""
        await self._emptied.wait()

    def abandon(self) -> None:
        """Discard all frames because the connection has ended."""
        self._frames.clear()
        self._emptied.set()

    async def write(self, stream: trio.abc.Stream) -> None:
        """Write queued frames, several at once if possible, until cancelled or the stream breaks."""
        while True:
            if not self._frames:
                self._emptied.set()
                self._added = trio.Event()
                await self._added.wait()
            data = self._take_batch()
            await stream.send_all(data)
            self._bytes -= len(data)

    def _take_batch(self) -> bytes:
        if self._bytes <= PEER_SEND_BYTES:
            taken = b"".join(self._frames)
            self._frames.clear()
            return taken
        frames: list[bytes] = []
        size = 0
        while self._frames and size < PEER_SEND_BYTES:
            frames.append(self._frames.popleft())
            size += len(frames[-1])
        return b"".join(frames)


class Wire:
    """An authenticated connection, open while ``run`` runs.

    Args:
        peer: the authenticated identity of the other side.
        frame_type: the result of ``Protocol.frame_type``.
    """

    def __init__(self, stream: trio.abc.Stream, peer: Identity, frame_type: Any, callbacks: Callbacks) -> None:
        self.peer = peer
        self._stream = stream
        self._callbacks = callbacks
        self._reader = FrameReader(frame_type)
        self._outbox = Outbox()
        self._pending: dict[int, _PendingRequest] = {}
        self._last_number = 0
        self._handling_count = 0
        self._is_over = False
        self._report_at: float | None = None
        """When to report the frame that is arriving; None: the last read ended between two frames."""
        self._scope = trio.CancelScope()

    def notify(self, message: msgspec.Struct) -> int:
        """Queue a message and return its size in bytes; 0 if the queue is full or the connection has ended."""
        return 0 if self._is_over else self._put(Notify(message))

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
                    nursery.start_soon(self._outbox.write, self._stream)
                    await self._read(nursery)
                    nursery.cancel_scope.cancel()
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
        callbacks = self._callbacks
        while data := await self._stream.receive_some(limits.PEER_RECEIVE_BYTES):
            try:
                sender = self.peer.node_id
                for frame in self._reader.feed(data):
                    if type(frame) is Notify:
                        callbacks.on_message(sender, frame.message)
                    else:
                        self._handle_frame(frame, nursery)
                self._report_receiving()
            finally:
                callbacks.process_events()

    def _report_receiving(self) -> None:
        if not self._reader.pending_bytes:
            self._report_at = None
            return
        now, report_at = trio.current_time(), self._report_at
        if report_at is None or now >= report_at:
            self._report_at = now + RECEIVING_SECONDS
            if report_at is not None:
                self._callbacks.on_receiving(self.peer.node_id)

    def _handle_frame(self, frame: "AnyFrame", nursery: trio.Nursery) -> None:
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

    def _put(self, frame: "AnyFrame") -> int:
        data = encode(frame)
        return len(data) if self._outbox.put(data) else 0


@dataclass(slots=True)
class _PendingRequest:
    completed: trio.Event = field(default_factory=trio.Event)
    outcome: "Response[Any] | Error | None" = None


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
