"""The gRPC engine of the client, with a server of ``h2`` in memory, and with frames that the test writes itself."""

import gzip
import random
import struct

import pytest
from h2.config import H2Configuration
from h2.connection import H2Connection
from h2.events import DataReceived, RequestReceived, StreamEnded
from hpack import Encoder
from hyperframe import frame as frames

from nacos_core.client.grpc_engine import GrpcEngine
from nacos_core.client.grpc_messages import MESSAGE_BYTES_MAX, Closed, Ended, Event, GoingAway, Message, encode_message
from support.hub_clients import World

GRPC = [(":status", "200"), ("content-type", "application/grpc")]
OK = [("grpc-status", "0")]
MAX_CONCURRENT_STREAMS, INITIAL_WINDOW_SIZE = 3, 4
EMPTY = encode_message("Empty", {}, b"{}")


class Echo:
    """A server that returns the data of each call. It fails if the client exceeds a window."""

    def __init__(self, engine: GrpcEngine) -> None:
        self.engine, self.http2 = engine, H2Connection(H2Configuration(client_side=False))
        self.http2.initiate_connection()
        self.requests: list[dict[bytes, bytes]] = []
        self._unsent: dict[int, bytearray] = {}
        self._ended: set[int] = set()

    def run(self) -> list[Event]:
        events = []
        while True:
            sent = self.engine.take_output()
            response = self.answer(sent)
            if not sent and not response:
                return events
            events += self.engine.feed(response)

    def answer(self, sent: bytes) -> bytes:
        for event in self.http2.receive_data(sent):
            if isinstance(event, RequestReceived):
                self.requests.append(dict(event.headers))
                self.http2.send_headers(event.stream_id, GRPC)
                self._unsent[event.stream_id] = bytearray()
            elif isinstance(event, DataReceived):
                self._unsent[event.stream_id] += event.data
                self.http2.acknowledge_received_data(event.flow_controlled_length, event.stream_id)
            elif isinstance(event, StreamEnded):
                self._ended.add(event.stream_id)
        for call, unsent in list(self._unsent.items()):
            while size := min(len(unsent), self.http2.local_flow_control_window(call), 16_384):
                self.http2.send_data(call, bytes(unsent[:size]))
                del unsent[:size]
            if not unsent and call in self._ended:
                self.http2.send_headers(call, OK, end_stream=True)
                self._ended.remove(call)
                del self._unsent[call]
        return self.http2.data_to_send()


def connected(calls_count: int = 0, settings: dict[int, int] | None = None) -> GrpcEngine:
    engine = GrpcEngine("node:9848")
    assert engine.feed(frames.SettingsFrame(settings=settings or {}).serialize()) == []
    engine.take_output()
    for _ in range(calls_count):
        engine.call("Empty", {}, b"{}")
    return engine


def head(call: int, headers: list[tuple[str, str]], *, is_last: bool = False) -> bytes:
    flags = ["END_HEADERS", "END_STREAM"] if is_last else ["END_HEADERS"]
    return frames.HeadersFrame(call, Encoder().encode([(*each, True) for each in headers]), flags=flags).serialize()


def data(call: int, content: bytes, *flags: str) -> bytes:
    pieces = [content[start : start + 16_384] for start in range(0, len(content), 16_384)] or [b""]
    return b"".join(frames.DataFrame(call, piece, flags=flags).serialize() for piece in pieces)


def respond(call: int, content: bytes = EMPTY) -> bytes:
    return head(call, GRPC) + data(call, content) + head(call, OK, is_last=True)


def answered(call: int) -> list[Event]:
    return [Message(call, "Empty", b"{}"), Ended(call, 0)]


def prefixed(content: bytes, *, is_compressed: bool = False) -> bytes:
    return struct.pack(">?I", is_compressed, len(content)) + content


def written(engine: GrpcEngine, kind: type[frames.Frame]) -> list:
    """Take the output and return its frames of one kind."""
    output, found = memoryview(engine.take_output()), []
    while output:
        frame, length = frames.Frame.parse_frame_header(output[:9])
        frame.parse_body(output[9 : 9 + length])
        found.append(frame)
        output = output[9 + length :]
    return [frame for frame in found if isinstance(frame, kind)]


@pytest.mark.parametrize(("is_encrypted", "scheme"), [(False, b"http"), (True, b"https")])
def test_calls_beside_the_stream_are_answered(is_encrypted: bool, scheme: bytes) -> None:
    server = Echo(engine := GrpcEngine("node:9848", is_encrypted=is_encrypted))
    engine.send(engine.open_stream(), "Setup", {}, b"[]")
    engine.call("Empty", {"app": "Grüße"}, b"{}")
    assert server.run() == [Message(1, "Setup", b"[]"), *answered(3)]
    assert [each[b":path"] for each in server.requests] == [b"/BiRequestStream/requestBiStream", b"/Request/request"]
    assert {(each[b":scheme"], each[b":authority"]) for each in server.requests} == {(scheme, b"node:9848")}


async def test_core_understands_the_engine() -> None:
    client = World().connect()
    assert client.call("HealthCheckRequest", {"requestId": "7"})["requestId"] == "7"
    assert client.last_answer_type == "HealthCheckResponse"


def test_messages_larger_than_all_windows_arrive() -> None:
    server = Echo(engine := GrpcEngine("node:9848"))
    large = random.Random(1).randbytes(3_000_000)
    engine.send(engine.open_stream(), "Large", {}, large)
    calls = [engine.call("Large", {}, large) for _ in range(2)]
    events = server.run()
    assert sorted(each.call for each in events if isinstance(each, Message) and each.body == large) == [1, *calls]
    assert {each for each in events if isinstance(each, Ended)} == {Ended(call, 0) for call in calls}


def test_larger_initial_window_releases_waiting_data() -> None:
    engine = connected(1, {INITIAL_WINDOW_SIZE: 0})
    assert written(engine, frames.DataFrame) == []
    engine.feed(frames.SettingsFrame(settings={INITIAL_WINDOW_SIZE: 100}).serialize())
    assert [(each.data, "END_STREAM" in each.flags) for each in written(engine, frames.DataFrame)] == [(EMPTY, True)]


def test_calls_above_the_limit_of_the_server_wait() -> None:
    engine = connected(5, {MAX_CONCURRENT_STREAMS: 2})
    assert [each.stream_id for each in written(engine, frames.HeadersFrame)] == [1, 3]
    engine.cancel(5)
    assert engine.feed(respond(1)) == answered(1)
    assert [each.stream_id for each in written(engine, frames.HeadersFrame)] == [5]
    engine.cancel(3)
    assert [each.stream_id for each in written(engine, frames.HeadersFrame)] == [7]
    assert engine.feed(respond(5) + respond(7)) == answered(7) + answered(9)


def test_urgent_call_passes_the_waiting_ones() -> None:
    engine = connected(20, {MAX_CONCURRENT_STREAMS: 8})
    first, second, third = (engine.call("Empty", {}, b"{}", is_urgent=True) for _ in range(3))
    assert len(written(engine, frames.HeadersFrame)) == 8
    assert engine.feed(respond(13) + respond(15)) == answered(first) + answered(second)
    engine.take_output()
    assert engine.feed(respond(17)) == answered(third)


def test_urgent_call_gets_the_window_first() -> None:
    engine = connected(settings={INITIAL_WINDOW_SIZE: 2**20})
    engine.call("Large", {}, bytes(200_000))
    urgent = engine.call("Empty", {}, b"{}", is_urgent=True)
    engine.take_output()
    engine.feed(frames.WindowUpdateFrame(0, 1000).serialize())
    assert written(engine, frames.DataFrame)[0].stream_id == urgent


def test_burst_of_cancellations_resets_few_calls_and_opens_none() -> None:
    engine = connected(400, {MAX_CONCURRENT_STREAMS: 208})
    engine.take_output()
    for call in range(1, 800, 2):
        engine.cancel(call)
    assert [type(each) for each in written(engine, frames.Frame)] == [frames.RstStreamFrame] * 100
    assert engine.feed(respond(1) + respond(399)) == []
    assert len(written(engine, frames.RstStreamFrame)) > 0, "each response allows another reset"


def test_late_response_to_a_forgotten_call_is_ignored(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("nacos_core.client.grpc_engine._Http2.MAX_CLOSED_STREAMS", 2)
    engine = connected()
    for _ in range(10):
        engine.cancel(engine.call("Empty", {}, b"{}"))
        engine.take_output()
    last = engine.call("Empty", {}, b"{}")
    assert engine.feed(respond(1) + respond(last)) == answered(last)


def test_cancelled_call_is_reset_and_its_response_ignored() -> None:
    engine = connected(2)
    engine.cancel(1)
    assert [each.stream_id for each in written(engine, frames.RstStreamFrame)] == [1]
    engine.call("Empty", {}, b"{}")  # h2 forgets closed streams here
    assert engine.feed(respond(1) + respond(3)) == answered(3)


def test_data_of_cancelled_calls_frees_the_window() -> None:
    engine = connected(20)
    for call in range(1, 39, 2):
        engine.cancel(call)
        assert engine.feed(respond(call, bytes(60_000))) == []
    assert engine.feed(respond(39)) == answered(39)


def test_go_away_finishes_accepted_calls_and_refuses_others() -> None:
    engine = connected(4, {MAX_CONCURRENT_STREAMS: 3})
    go_away = frames.GoAwayFrame(last_stream_id=3, additional_data=b"too many pings").serialize()
    lost = [Ended(call, 14, "the server is going away") for call in (5, 7)]
    assert engine.feed(go_away + respond(1)) == [*lost, GoingAway("too many pings"), *answered(1)]
    assert (engine.call("Empty", {}, b"{}"), engine.open_stream()) == (None, None)
    assert engine.feed(go_away + respond(3)) == answered(3)
    assert [each.stream_id for each in written(engine, frames.HeadersFrame)] == [1, 3, 5]


def test_pings_are_answered() -> None:
    engine = connected()
    engine.feed(frames.PingFrame(opaque_data=b"12345678").serialize())
    assert engine.take_output() == frames.PingFrame(opaque_data=b"12345678", flags=["ACK"]).serialize()


def test_gzip_and_unknown_fields_are_read() -> None:
    payload = b"\x08\x96\x01" + b"\x21" + bytes(8) + EMPTY[5:] + b"\x2d" + bytes(4)
    assert connected(1).feed(respond(1, prefixed(gzip.compress(payload), is_compressed=True))) == answered(1)


TOO_LARGE = "message is larger than the limit of 10 MiB"
FAILED_CALLS = [
    (head(1, [*GRPC, ("grpc-status", "5"), ("grpc-message", "Gr%C3%BC%C3%9Fe")], is_last=True), 5, "Grüße"),
    (head(1, [*GRPC, ("grpc-status", "bad")], is_last=True), 2, ""),
    (head(1, [(":status", "404")]) + data(1, b"<html>"), 14, "the server responded with HTTP status 404"),
    (head(1, [(":status", "503"), *OK], is_last=True), 14, "the server responded with HTTP status 503"),
    (head(1, [(":status", "200"), ("content-type", "text/html")]), 14, "the response is not gRPC"),
    (head(1, GRPC[1:], is_last=True), 14, "the response has no HTTP status"),
    (head(1, GRPC, is_last=True), 13, "the response ended without a status"),
    (head(1, GRPC + OK) + data(1, b"", "END_STREAM"), 13, "the response ended without a status"),
    (respond(1, EMPTY[:-1]), 13, "the response ended inside a message"),
    (frames.RstStreamFrame(1, 7).serialize(), 14, "the server refused the call"),
    (frames.RstStreamFrame(1, 2).serialize(), 13, "the server reset the call with HTTP/2 error code 2"),
    (head(1, GRPC) + data(1, struct.pack(">?I", False, MESSAGE_BYTES_MAX + 1)), 8, TOO_LARGE),
    (respond(1, prefixed(gzip.compress(bytes(MESSAGE_BYTES_MAX + 1)), is_compressed=True)), 8, TOO_LARGE),
    (respond(1, prefixed(b"snappy", is_compressed=True)), 12, "only gzip compression is supported"),
    (respond(1, prefixed(gzip.compress(EMPTY)[:-1], is_compressed=True)), 13, "the message cannot be decompressed"),
    (respond(1, prefixed(b"\x1f\x8bnonsense", is_compressed=True)), 13, "the message cannot be decompressed"),
]


@pytest.mark.parametrize(("received", "status", "text"), FAILED_CALLS, ids=range(len(FAILED_CALLS)))
def test_failed_response_ends_only_its_call(received: bytes, status: int, text: str) -> None:
    assert connected(2).feed(received + respond(3)) == [Ended(1, status, text), *answered(3)]


BROKEN_CONNECTIONS = [
    (frames.PushPromiseFrame(1, 2, flags=["END_HEADERS"]).serialize(), "violates HTTP/2"),
    (data(9, b""), "violates HTTP/2"),
    (head(2, GRPC), "violates HTTP/2"),
    (frames.WindowUpdateFrame(0, 2**31 - 1).serialize(), "violates HTTP/2"),
    (frames.HeadersFrame(1, b"\xff", flags=["END_HEADERS"]).serialize(), "violates HTTP/2"),
    (b"\xff\xff\xff\0\0\0\0\0\1", "a frame is larger than the limit"),
    (b"\0\0\1\7\0\0\0\0\0x", "a GOAWAY frame is too short"),
    (respond(1, prefixed(b"\x12\x05ab")), "invalid message: the payload is truncated"),
    (respond(1, prefixed(b"\x13")), "invalid message: the payload is not valid protobuf"),
    (respond(1, prefixed(b"\x12\x03\x1a\x01\xff")), "not valid UTF-8"),
]


@pytest.mark.parametrize(("received", "reason"), BROKEN_CONNECTIONS, ids=range(len(BROKEN_CONNECTIONS)))
def test_violation_closes_after_earlier_responses(received: bytes, reason: str) -> None:
    engine = connected(2)
    *earlier, closed = engine.feed(respond(3) + received)
    assert earlier == answered(3)
    assert reason in closed.reason
    engine.cancel(1)
    assert (engine.feed(respond(1)), engine.closed_by_peer(), engine.call("Empty", {}, b"")) == ([], [], None)


@pytest.mark.parametrize("greeting", [b"HTTP/1.1 400 Bad Request\r\n\r\n", b"SSH-2.0-OpenSSH_9.6"])
def test_other_protocol_is_named(greeting: bytes) -> None:
    assert GrpcEngine("node:1").feed(greeting) == [Closed("the server does not speak HTTP/2")]


def test_end_of_the_connection_has_its_reason() -> None:
    assert connected().closed_by_peer() == [Closed(None)]
    silent = Closed("the server closed the connection without sending anything")
    assert GrpcEngine("node:1").closed_by_peer() == [silent]
    engine = connected()
    engine.feed(b"\0")
    assert engine.closed_by_peer() == [Closed("the connection ended inside a frame")]


def test_response_byte_by_byte_gives_the_same_events() -> None:
    engine, received = connected(2), respond(1) + respond(3, EMPTY * 2)
    events = [event for byte in received for event in engine.feed(bytes([byte]))]
    assert events == [*answered(1), answered(3)[0], *answered(3)]


@pytest.mark.thorough
def test_damaged_response_raises_nothing() -> None:
    chance, closed_count = random.Random(48), 0
    others = [frames.WindowUpdateFrame(3, 9), frames.SettingsFrame(settings={3: 2, 4: 9}), frames.RstStreamFrame(5)]
    others += [frames.PingFrame(), frames.GoAwayFrame(last_stream_id=7)]
    whole = respond(1) + b"".join(each.serialize() for each in others) + respond(3)
    for _ in range(1000):
        damaged = bytearray(whole)
        for _ in range(chance.randint(1, 3)):
            damaged[chance.randrange(len(damaged))] = chance.randrange(chance.choice([10, 256]))
        engine = connected(4, {INITIAL_WINDOW_SIZE: chance.choice([5, 1000])})
        events = engine.feed(bytes(damaged))
        engine.call("Empty", {}, b"{}")
        engine.cancel(7)
        closed_count += sum(isinstance(each, Closed) for each in events + engine.closed_by_peer())
    assert closed_count == 1000


@pytest.mark.thorough
def test_ended_calls_are_forgotten() -> None:
    engine = connected(settings={INITIAL_WINDOW_SIZE: 0})
    for _ in range(4200):
        engine.cancel(engine.call("Empty", {}, b"{}"))
    assert len(engine._http2.streams) + len(engine._http2._closed_streams) < 4200
