"""The client side of one gRPC connection, without I/O: calls and received bytes in, messages and bytes out.

The library ``h2`` speaks HTTP/2. This module adds the rules of gRPC, and the queues that flow control needs.
"""

import struct
from collections import deque
from collections.abc import Mapping
from contextlib import suppress
from typing import Final
from urllib.parse import unquote_to_bytes

import msgspec
from h2 import events as h2_events
from h2.config import H2Configuration
from h2.connection import H2Connection
from h2.errors import ErrorCodes
from h2.exceptions import ProtocolError, StreamClosedError
from h2.settings import SettingCodes, Settings
from h2.stream import StreamClosedBy

import nacos_core
from nacos_core.client.grpc_messages import (
    Closed,
    Ended,
    Event,
    GoingAway,
    InvalidPayload,
    Message,
    MessageReader,
    Status,
    UnreadableMessage,
    decode_payload,
    encode_message,
)

_CALL_PATH: Final = b"/Request/request"
_STREAM_PATH: Final = b"/BiRequestStream/requestBiStream"
_STREAM_WINDOW_BYTES: Final = 256 * 1024
_CONNECTION_WINDOW_BYTES: Final = 1024 * 1024
_OPEN_CALLS_COUNT_MAX: Final = 1024
"""Further calls wait, even if the server has no limit: ``h2`` scans all open calls whenever it opens one."""
_URGENT_CALLS_COUNT: Final = 8
"""Open calls that are reserved for urgent ones, but at most a quarter of all."""
_RESETS_COUNT_MAX: Final = 100
"""Reset calls, minus the answered ones. Servers take many resets for an attack, and close the connection."""
_STATUS_MESSAGE_BYTES_MAX: Final = 1024

_FRAME_HEAD_BYTES: Final = 9
_SETTINGS_FRAME, _GOAWAY_FRAME = 4, 7
_GOAWAY_NUMBERS: Final = struct.Struct(">II")
"""The last accepted call, and an error code."""


class _Call(msgspec.Struct, eq=False):
    path: bytes
    is_urgent: bool = False
    number: int = 0
    stream_id: int = 0
    """0 while it waits. HTTP/2 numbers streams in the order in which they open, and urgent calls overtake others."""
    unsent: deque[memoryview] = msgspec.field(default_factory=deque)
    reader: MessageReader = msgspec.field(default_factory=MessageReader)
    last_headers: dict[bytes, bytes] = msgspec.field(default_factory=dict)


class _Http2(H2Connection):
    MAX_CLOSED_STREAMS = 4 * _OPEN_CALLS_COUNT_MAX
    """Ended calls whose late frames are recognized. With the default, a client would grow by megabytes."""

    def _stream_closed_by(self, stream_id: int) -> StreamClosedBy | None:
        """Take a forgotten call for a reset one, so that its late frames are ignored (RFC 9113, section 5.1)."""
        was_opened = stream_id % 2 == 1 and stream_id <= self.highest_outbound_stream_id
        return super()._stream_closed_by(stream_id) or (StreamClosedBy.SEND_RST_STREAM if was_opened else None)


class GrpcEngine:
    """One connection to the server at ``authority``, which is ``host:port``. ``is_encrypted``: the socket uses TLS.

    After each method call, send the result of ``take_output``.
    """

    def __init__(self, authority: str, *, is_encrypted: bool = False) -> None:
        self._headers = [
            (b":method", b"POST"),
            (b":scheme", b"https" if is_encrypted else b"http"),
            (b":authority", authority.encode()),
            (b"content-type", b"application/grpc"),
            (b"te", b"trailers"),
            (b"user-agent", f"nacos-core/{nacos_core.__version__}".encode()),
        ]
        self._http2 = _start_http2()
        self._input = bytearray()
        self._events: list[Event] = []
        self._next_call = 1
        self._calls: dict[int, _Call] = {}
        """By number: the calls that have neither ended nor been cancelled."""
        self._waiting: dict[int, _Call] = {}
        """By number: ordinary calls above the limit of open calls, the oldest first."""
        self._urgent: dict[int, _Call] = {}
        """The same for urgent calls."""
        self._open: dict[int, _Call] = {}
        """By stream id."""
        self._abandoned: dict[int, _Call] = {}
        """By stream id: cancelled calls that stay open until their response arrives, or a reset is allowed."""
        self._resets_count = 0
        self._has_server_settings = False
        self._is_going_away = False
        self._is_closed = False

    def call(self, type: str, headers: Mapping[str, str], body: bytes, *, is_urgent: bool = False) -> int | None:
        """Start a call with one request. Return its number, or None if the connection accepts no more calls.

        An urgent call passes the waiting calls and their data.
        """
        message = memoryview(encode_message(type, headers, body))
        return self._start(_Call(_CALL_PATH, is_urgent, unsent=deque([message])))

    def open_stream(self) -> int | None:
        """Open the stream for pushes. Return its number, or None if the connection accepts no more calls."""
        return self._start(_Call(_STREAM_PATH, is_urgent=True))

    def send(self, stream: int, type: str, headers: Mapping[str, str], body: bytes) -> None:
        """Send a message on the stream. It is dropped if the stream has ended."""
        if call := self._calls.get(stream):
            call.unsent.append(memoryview(encode_message(type, headers, body)))
            if call.stream_id:
                self._send_data(call)

    def cancel(self, call: int) -> None:
        """Cancel a call and drop its response.

        Its place is given away only in ``take_output``, because the waiting calls are often cancelled next.
        """
        cancelled = self._calls.pop(call, None)
        if cancelled is None:
            return
        if not cancelled.stream_id:
            del (self._urgent if cancelled.is_urgent else self._waiting)[call]
        elif cancelled.unsent:  # no response will come
            self._reset(cancelled)
        else:
            self._abandoned[cancelled.stream_id] = cancelled

    def feed(self, data: bytes) -> list[Event]:
        """Process received bytes and return the events."""
        if not self._is_closed:
            self._input += data
            try:
                while frame := self._take_frame():
                    self._receive_frame(frame)
            except ProtocolError as error:
                self._close(f"the server violates HTTP/2: {error}" if self._has_server_settings else str(error))
            except InvalidPayload as error:
                self._close(f"the server sent an invalid message: {error}")
        return self._take_events()

    def closed_by_peer(self) -> list[Event]:
        """Handle the end of the server's output and return the last events."""
        if self._input:
            self._close("the connection ended inside a frame")
        elif not self._has_server_settings:
            self._close("the server closed the connection without sending anything")
        else:
            self._close(None)
        return self._take_events()

    def take_output(self) -> bytes:
        """Return the bytes to send."""
        while self._abandoned and self._resets_count < _RESETS_COUNT_MAX:
            self._reset(next(iter(self._abandoned.values())))
        self._open_waiting_calls()
        return self._http2.data_to_send()

    def _start(self, call: _Call) -> int | None:
        number = self._next_call
        if self._is_closed or self._is_going_away or number > _Http2.HIGHEST_ALLOWED_STREAM_ID:
            return None
        self._next_call += 2
        call.number = number
        self._calls[number] = (self._urgent if call.is_urgent else self._waiting)[number] = call
        self._open_waiting_calls()
        return number

    def _open_waiting_calls(self) -> None:
        limit = min(self._http2.remote_settings.max_concurrent_streams, _OPEN_CALLS_COUNT_MAX)
        while self._urgent and len(self._open) < limit:
            self._open_call(self._urgent.pop(next(iter(self._urgent))))
        limit -= min(_URGENT_CALLS_COUNT, limit // 4)
        # Without a window, a call would open only to wait, and its cancellation would need a reset.
        while self._waiting and len(self._open) < limit and self._http2.outbound_flow_control_window > 0:
            self._open_call(self._waiting.pop(next(iter(self._waiting))))

    def _open_call(self, call: _Call) -> None:
        call.stream_id = self._http2.get_next_available_stream_id()
        self._open[call.stream_id] = call
        self._http2.send_headers(call.stream_id, [(b":path", call.path), *self._headers])
        self._send_data(call)

    def _reset(self, call: _Call) -> None:
        """Free the place of an open call, and reset it unless both sides have ended it."""
        del self._open[call.stream_id]
        self._abandoned.pop(call.stream_id, None)
        with suppress(StreamClosedError):
            self._http2.reset_stream(call.stream_id, ErrorCodes.CANCEL)
            self._resets_count += 1

    def _send_data(self, call: _Call) -> None:
        """Send the messages of a call as far as the server's windows allow."""
        while call.unsent:
            size = min(self._http2.local_flow_control_window(call.stream_id), self._http2.max_outbound_frame_size)
            if size <= 0:
                return
            message = call.unsent.popleft()
            if len(message) > size:
                call.unsent.appendleft(message[size:])
            is_last = call.path == _CALL_PATH and not call.unsent
            self._http2.send_data(call.stream_id, bytes(message[:size]), end_stream=is_last)

    def _take_frame(self) -> bytes | None:
        """Remove the next frame from the input. Return None if it is incomplete."""
        if len(self._input) < _FRAME_HEAD_BYTES:
            return None
        if not self._has_server_settings and self._input[3] != _SETTINGS_FRAME:
            raise ProtocolError("the server does not speak HTTP/2")
        length = int.from_bytes(self._input[:3])
        if length > self._http2.max_inbound_frame_size:
            raise ProtocolError("a frame is larger than the limit")
        end = _FRAME_HEAD_BYTES + length
        if len(self._input) < end:
            return None
        frame = bytes(self._input[:end])
        del self._input[:end]
        self._has_server_settings = True
        return frame

    def _receive_frame(self, frame: bytes) -> None:
        # After GOAWAY, h2 refuses all frames, also the responses to accepted calls. So it never gets that frame.
        if frame[3] == _GOAWAY_FRAME:
            self._go_away(frame[_FRAME_HEAD_BYTES:])
            return
        for event in self._http2.receive_data(frame):
            match event:
                case h2_events.DataReceived():
                    self._http2.acknowledge_received_data(event.flow_controlled_length, event.stream_id)
                    self._receive_data(event.stream_id, event.data)
                case h2_events.ResponseReceived() | h2_events.TrailersReceived():
                    is_first = isinstance(event, h2_events.ResponseReceived)
                    self._receive_headers(event.stream_id, dict(event.headers), is_first=is_first)
                case h2_events.StreamEnded() if call := self._open.get(event.stream_id):
                    self._resets_count = max(0, self._resets_count - 1)
                    self._end(event.stream_id, *_final_status(call))
                case h2_events.StreamReset() if event.error_code == ErrorCodes.REFUSED_STREAM:
                    self._end(event.stream_id, Status.UNAVAILABLE, "the server refused the call")
                case h2_events.StreamReset():
                    reason = f"the server reset the call with HTTP/2 error code {event.error_code:d}"
                    self._end(event.stream_id, Status.INTERNAL, reason)
                case h2_events.WindowUpdated() | h2_events.RemoteSettingsChanged():
                    unsent = [each for each in self._open.values() if each.unsent]
                    for call in sorted(unsent, key=lambda each: not each.is_urgent):
                        self._send_data(call)
                case h2_events.RequestReceived():
                    raise ProtocolError("received a frame for a call that was never opened")

    def _receive_headers(self, stream_id: int, headers: dict[bytes, bytes], *, is_first: bool) -> None:
        if is_first and (refusal := _explain_refusal(headers)):
            self._end(stream_id, Status.UNAVAILABLE, refusal)
        elif call := self._open.get(stream_id):
            call.last_headers = headers

    def _receive_data(self, stream_id: int, data: bytes) -> None:
        if (call := self._open.get(stream_id)) and stream_id not in self._abandoned:
            call.last_headers = {}  # a status counts only after the last message
            try:
                for message in call.reader.feed(data):
                    self._events.append(Message(call.number, *decode_payload(message)))
            except UnreadableMessage as error:
                self._end(stream_id, error.status, str(error))

    def _go_away(self, payload: bytes) -> None:
        if len(payload) < _GOAWAY_NUMBERS.size:
            raise ProtocolError("a GOAWAY frame is too short")
        last_accepted = _GOAWAY_NUMBERS.unpack_from(payload)[0] & _Http2.HIGHEST_ALLOWED_STREAM_ID
        is_first, self._is_going_away = not self._is_going_away, True
        reason = "the server is going away"
        for stream_id in [each for each in self._open if each > last_accepted]:
            self._end(stream_id, Status.UNAVAILABLE, reason)
        for number in [*self._urgent, *self._waiting]:
            self._events.append(Ended(number, Status.UNAVAILABLE, reason))
            self.cancel(number)
        if is_first:
            self._events.append(GoingAway(payload[_GOAWAY_NUMBERS.size :].decode(errors="replace")))

    def _end(self, stream_id: int, status: int, message: str) -> None:
        if call := self._open.get(stream_id):
            if self._calls.pop(call.number, None):
                self._events.append(Ended(call.number, status, message))
            self._reset(call)

    def _close(self, reason: str | None) -> None:
        if not self._is_closed:
            self._is_closed = True
            self._input.clear()
            for calls in (self._calls, self._waiting, self._urgent, self._open, self._abandoned):
                calls.clear()
            self._events.append(Closed(reason))

    def _take_events(self) -> list[Event]:
        events, self._events = self._events, []
        return events


def _start_http2() -> H2Connection:
    # The headers of requests are constants, and ``_explain_refusal`` checks those of responses.
    config = H2Configuration(
        validate_outbound_headers=False,
        normalize_outbound_headers=False,
        validate_inbound_headers=False,
        normalize_inbound_headers=False,
    )
    http2 = _Http2(config)
    settings = {SettingCodes.ENABLE_PUSH: 0, SettingCodes.INITIAL_WINDOW_SIZE: _STREAM_WINDOW_BYTES}
    settings[SettingCodes.MAX_HEADER_LIST_SIZE] = _Http2.DEFAULT_MAX_HEADER_LIST_SIZE
    window_increment = _CONNECTION_WINDOW_BYTES - http2.inbound_flow_control_window
    http2.local_settings = Settings(client=True, initial_values=settings)
    http2.initiate_connection()
    http2.increment_flow_control_window(window_increment)
    return http2


def _explain_refusal(headers: dict[bytes, bytes]) -> str:
    """Return why these headers do not begin a gRPC response; empty if they do."""
    http_status = headers.get(b":status", b"")
    if not http_status.isdigit():
        return "the response has no HTTP status"
    if http_status != b"200":
        return f"the server responded with HTTP status {http_status.decode()}"
    if b"grpc-status" not in headers and not headers.get(b"content-type", b"").startswith(b"application/grpc"):
        return "the response is not gRPC"
    return ""


def _final_status(call: _Call) -> tuple[int, str]:
    """Return code and text of the status of a call whose response has ended."""
    code = call.last_headers.get(b"grpc-status")
    if code is None:
        return Status.INTERNAL, "the response ended without a status"
    status = int(code) if code.isdigit() and len(code) <= 3 else Status.UNKNOWN
    if status != Status.OK:
        text = call.last_headers.get(b"grpc-message", b"")[:_STATUS_MESSAGE_BYTES_MAX]
        return status, unquote_to_bytes(text).decode(errors="replace")
    if call.reader.is_inside_message:
        return Status.INTERNAL, "the response ended inside a message"
    return Status.OK, ""
