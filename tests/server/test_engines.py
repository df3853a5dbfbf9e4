"""Both protocol engines through the Python interface. Splitting the input changes nothing, and no input raises an
error.
"""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from support.sessions import GrpcClient, Session, changed, grpc_requests, http_requests, pieces
from support.sweeps import extent

cuts = st.lists(st.integers(0, 2**20), max_size=40)
requests = st.lists(http_requests(), min_size=1, max_size=8)
calls = st.lists(grpc_requests(), min_size=1, max_size=8)


def feed_session(parts: list[bytes], *, grpc: bool) -> Session:
    session = Session(grpc=grpc)
    for part in parts:
        session.feed(part)
    return session


def grpc_bytes(sent: list[tuple[str, bytes]]) -> tuple[GrpcClient, bytes]:
    client = GrpcClient()
    client.set_up()
    for kind, body in sent:
        client.ask(kind, body)
    return client, client.sent()


@pytest.mark.thorough
@given(requests, cuts)
def test_http_responses_do_not_depend_on_splitting(sent: list[bytes], positions: list[int]) -> None:
    data = b"".join(sent)
    whole, split = feed_session([data], grpc=False), feed_session(pieces(data, positions), grpc=False)
    assert (split.seen, split.output) == (whole.seen, whole.output)
    assert whole.output.count(b"HTTP/1.1 ") == len(sent)


@given(calls, cuts, st.booleans())
def test_grpc_responses_do_not_depend_on_splitting(
    sent: list[tuple[str, bytes]], positions: list[int], on_grpc_port: bool
) -> None:
    client, data = grpc_bytes(sent)
    twin, same = grpc_bytes(sent)
    assert same == data
    whole = client.answers(bytes(feed_session([data], grpc=True).output))
    split = twin.answers(bytes(feed_session(pieces(data, positions), grpc=on_grpc_port).output))
    assert split == whole
    assert len(whole) == len(sent) + 1, "every call is answered, and the stream gets its acknowledgement"


@given(st.lists(st.binary(max_size=300), max_size=20), st.booleans())
def test_random_bytes_raise_nothing(parts: list[bytes], grpc: bool) -> None:
    feed_session(parts, grpc=grpc).end()


@given(requests, st.lists(st.tuples(st.integers(0, 2**20), st.integers(0, 255)), max_size=10), cuts)
def test_http_with_changed_bytes_raises_nothing(
    sent: list[bytes], changes: list[tuple[int, int]], positions: list[int]
) -> None:
    session = feed_session(pieces(changed(b"".join(sent), changes), positions), grpc=False)
    session.end()
    assert session.output == b"" or session.output.startswith(b"HTTP/1.1 ")


@given(calls, st.lists(st.tuples(st.integers(0, 2**20), st.integers(0, 255)), max_size=10), cuts)
def test_grpc_with_changed_bytes_raises_nothing(
    sent: list[tuple[str, bytes]], changes: list[tuple[int, int]], positions: list[int]
) -> None:
    _, data = grpc_bytes(sent)
    feed_session(pieces(changed(data, changes), positions), grpc=True).end()


@given(requests, st.integers(0, 2**20))
def test_truncated_request_gets_no_response(sent: list[bytes], length: int) -> None:
    data = b"".join(sent)
    answered = feed_session([data[: length % len(data)]], grpc=False)
    assert answered.output.count(b"HTTP/1.1 ") < len(sent)


@settings(max_examples=extent(2, 5), deadline=None)
@given(st.binary(min_size=1, max_size=64))
def test_endless_input_does_not_fill_memory(pattern: bytes) -> None:
    """Repeat a pattern endlessly: the connection is closed or the input is processed, but never all buffered."""
    session = Session(grpc=False)
    sent = 0
    while sent < 40 * 1024 * 1024 and not session.hub.connections.wants_close(session.connection):
        block = pattern * (65536 // len(pattern))
        session.feed(block)
        session.output.clear()
        sent += len(block)
    assert session.hub.connections.wants_close(session.connection) or b"\r\n\r\n" in pattern
