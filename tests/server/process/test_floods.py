"""Floods of cheap HTTP/2 frames: the node closes the connection or handles the frames at little cost."""

import socket
from collections.abc import Iterator
from contextlib import suppress

import pytest

from support.node_process import NodeProcess, log_lines
from support.patience import PATIENCE_S
from support.wire.client import GrpcConnection
from support.wire.payload import Payload

PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
DATA, HEADERS, RESET, SETTINGS, PING, WINDOW, CONTINUATION = 0, 1, 3, 4, 6, 8, 9
END_STREAM, END_HEADERS = 1, 4
CALL = b"\x83\x86\x01\x01a\x04\x10/Request/request\x00\x0ccontent-type\x10application/grpc"
"""HPACK header block with method, scheme, authority, path and content type; it does not change the dynamic table."""
ROUNDS_COUNT = 256
ROUND_BYTES = 256 * 1024
"""A flood has 64 MiB, so a node that kept it would exceed the limit of its growth."""
GROWTH_BYTES_MAX = 48 * 1024 * 1024


def frame(kind: int, flags: int, stream: int, payload: bytes = b"") -> bytes:
    return len(payload).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + payload


def rapid_resets() -> Iterator[bytes]:
    for stream in range(1, 2**31, 2):
        yield frame(HEADERS, END_HEADERS, stream, CALL) + frame(RESET, 0, stream, b"\0\0\0\x08")


def endless_continuations() -> Iterator[bytes]:
    yield frame(HEADERS, 0, 1, CALL)
    while True:
        yield frame(CONTINUATION, 0, 1, b"\x40\x01a\x01b" * 100) * 100


def empty_continuations() -> Iterator[bytes]:
    yield frame(HEADERS, 0, 1, CALL)
    while True:
        yield frame(CONTINUATION, 0, 1) * 100


def header_bombs() -> Iterator[bytes]:
    """Store a large header in the dynamic table, then refer to it thousands of times with one byte each."""
    yield frame(HEADERS, END_HEADERS, 1, CALL + b"\x40\x01a\x7f\xa1\x1e" + b"x" * 4000)
    for stream in range(3, 2**31, 2):
        yield frame(HEADERS, END_HEADERS, stream, CALL + b"\xbe" * 16_000)


def pings() -> Iterator[bytes]:
    while True:
        yield frame(PING, 0, 0, b"12345678") * 100


def settings() -> Iterator[bytes]:
    while True:
        yield frame(SETTINGS, 0, 0, b"\0\x04\0\x01\0\0") * 100


def empty_data() -> Iterator[bytes]:
    yield frame(HEADERS, END_HEADERS, 1, CALL)
    while True:
        yield frame(DATA, 0, 1) * 100


def window_updates() -> Iterator[bytes]:
    while True:
        yield frame(WINDOW, 0, 0, b"\x7f\xff\xff\xff") * 100


def open_streams() -> Iterator[bytes]:
    for stream in range(1, 2**31, 2):
        yield frame(HEADERS, END_HEADERS, stream, CALL)


def half_messages() -> Iterator[bytes]:
    """Announce ten megabytes in each call, but send only a small part."""
    for stream in range(1, 2**31, 2):
        yield frame(HEADERS, END_HEADERS, stream, CALL) + frame(DATA, 0, stream, b"\0\0\xa0\0\0" + b"x" * 1000)


FLOODS = [rapid_resets, endless_continuations, empty_continuations, header_bombs, pings, settings, empty_data]
FLOODS += [window_updates, open_streams, half_messages]


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    with NodeProcess(tmp_path_factory.mktemp("flooded")) as running:
        yield running
    assert len(log_lines(running.errors)) == 1, "only the start is logged"


def test_frames_of_the_floods_are_valid(node: NodeProcess) -> None:
    """Malformed frames would end the connection for another reason, and the flood tests would prove nothing."""
    message = Payload("ServerCheckRequest", b"{}", {}).encode()
    framed = b"\0" + len(message).to_bytes(4, "big") + message
    with socket.create_connection(("127.0.0.1", node.grpc_port), PATIENCE_S) as raw:
        raw.sendall(PREFACE + frame(SETTINGS, 0, 0) + frame(HEADERS, END_HEADERS, 1, CALL))
        raw.sendall(frame(PING, 0, 0, b"12345678") + frame(SETTINGS, 0, 0, b"\0\x04\0\x01\0\0"))
        raw.sendall(frame(WINDOW, 0, 0, b"\0\0\xff\xff") + frame(DATA, 0, 1) + frame(DATA, END_STREAM, 1, framed))
        received = b""
        while b"supportAbilityNegotiation" not in received:
            part = raw.recv(65536)
            assert part
            received += part
        big = CALL + b"\x40\x01a\x7f\xa1\x1e" + b"x" * 4000
        raw.sendall(frame(HEADERS, 0, 3, big) + frame(CONTINUATION, END_HEADERS, 3, b"\xbe"))
        raw.sendall(frame(DATA, END_STREAM, 3, framed))
        received = b""
        while b"supportAbilityNegotiation" not in received:
            part = raw.recv(65536)
            assert part
            received += part


@pytest.mark.thorough
@pytest.mark.parametrize("reads", [True, False], ids=["reading", "not reading"])
@pytest.mark.parametrize("flood", FLOODS, ids=lambda flood: flood.__name__)
def test_flood_is_bounded_and_does_not_block_others(
    node: NodeProcess, flood: type[Iterator[bytes]], reads: bool
) -> None:
    with (
        GrpcConnection(node.grpc_port) as other,
        socket.create_connection(("127.0.0.1", node.grpc_port), PATIENCE_S) as raw,
    ):
        other.set_up()
        before, most = node.memory_bytes(), 0
        raw.setblocking(False)
        frames = flood()
        waiting = bytearray(PREFACE + frame(SETTINGS, 0, 0))
        slowest_s, sent_bytes, is_open = 0.0, 0, True
        for _ in range(ROUNDS_COUNT):
            while len(waiting) < ROUND_BYTES:
                waiting += next(frames)
            began = node.cpu_seconds()
            try:
                with suppress(BlockingIOError):
                    size = raw.send(waiting)
                    sent_bytes += size
                    del waiting[:size]
                with suppress(BlockingIOError):
                    is_open = not reads or bool(raw.recv(1 << 20))
            except OSError:
                is_open = False
            assert other.call("HealthCheckRequest", {}).body["success"] is True
            slowest_s = max(slowest_s, node.cpu_seconds() - began)
            most = max(most, node.memory_bytes())
            if not is_open:
                break
    grown = f"{(most - before) / 1024 / 1024:.1f} MiB more"
    print(
        f"{flood.__name__}: {sent_bytes} bytes sent, {grown}, {slowest_s * 1000:.0f} ms of work between other answers"
    )
    assert most - before < GROWTH_BYTES_MAX
    assert slowest_s < 1.0, "a flood must not use more than 1 s of processor time between other requests"
