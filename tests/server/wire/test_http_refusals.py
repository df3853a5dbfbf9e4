"""HTTP requests that no client sends: each gets its own status or a closed connection, without delay."""

import http.client
import re
import select
import socket
import time
from typing import TYPE_CHECKING

import pytest

from support.wire import phrases
from support.wire.client import ask_http, call_http

if TYPE_CHECKING:
    from support.node_thread import NodeThread

AT_ONCE_S = 15.0
"""Limit for a refusal; the server waits longer for the rest of an unfinished request."""
HEAD_BYTES_MAX = 64 * 1024
BODY_BYTES_MAX = 32 * 1024 * 1024
PROBE = b"GET /nacos/v1/ns/operator/metrics HTTP/1.1\r\nHost: a\r\n\r\n"


def exchange(port: int, sent: bytes) -> bytes:
    """Send bytes and return everything received until the server closes the connection, which must not be delayed."""
    with socket.create_connection(("127.0.0.1", port), AT_ONCE_S) as raw:
        raw.settimeout(AT_ONCE_S)
        received = bytearray()
        try:
            raw.sendall(sent)
            while part := raw.recv(65536):
                received += part
        except ConnectionResetError, BrokenPipeError:
            pass
        return bytes(received)


def statuses(received: bytes) -> list[int]:
    return [int(status) for status in re.findall(rb"HTTP/1\.1 (\d{3}) ", received)]


REFUSED: dict[bytes, int] = {
    b"\0\0\0\0\r\n\r\n": 400,
    b"GET\r\n\r\n": 400,
    b"GET / HTTP/1.1\r\nHost : a\r\n\r\n": 400,
    b"GET / HTTP/1.1\r\n folded: a\r\n\r\n": 400,
    b"GET / HTTP/3.0\r\nHost: a\r\n\r\n": 505,
    b"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: -1\r\n\r\n": 400,
    b"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\nab": 400,
    b"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n": 400,
    b"POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n": 400,
    b"POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: gzip\r\n\r\n": 501,
    b"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: " + str(BODY_BYTES_MAX + 1).encode() + b"\r\n\r\n": 413,
    b"GET / HTTP/1.1\r\nHost: a\r\nX: " + b"x" * HEAD_BYTES_MAX + b"\r\n\r\n": 431,
    b"GET / HTTP/1.1\r\nHost: a\r\n" + b"X: y\r\n" * 200 + b"\r\n": 431,
    b"GET /" + b"x" * HEAD_BYTES_MAX + b" HTTP/1.1\r\nHost: a\r\n\r\n": 414,
}


@pytest.mark.parametrize(("sent", "status"), REFUSED.items(), ids=lambda value: repr(value)[:40])
def test_malformed_request_is_refused_and_closes_connection(node: NodeThread, sent: bytes, status: int) -> None:
    received = exchange(node.port, sent)
    assert statuses(received) == [status], received[:200]
    if status in (413, 414, 431):
        assert received.rstrip().partition(b"the limit of ")[2].startswith((b"32 MiB", b"64 KiB", b"100"))


def test_smuggled_request_is_not_answered(node: NodeThread) -> None:
    head = b"POST /nacos/v1/cs/configs HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n"
    assert statuses(exchange(node.port, head + b"0\r\n\r\n" + PROBE)) == [400]


@pytest.mark.parametrize("port", ["x", "-1", "65536", "70000", "1.5", "", "99999999999999999999"])
@pytest.mark.parametrize("path", [phrases.V1_INSTANCE, phrases.V3_INSTANCE])
def test_invalid_port_is_refused(node: NodeThread, path: str, port: str) -> None:
    form = {"serviceName": "refused", "ip": "10.1.1.1", "port": port}
    assert call_http(node.port, "POST", path, form=form).status == 400


@pytest.mark.parametrize("weight", ["x", "-1", "10001", "nan", "inf", "1e400"])
def test_invalid_weight_is_refused(node: NodeThread, weight: str) -> None:
    name = phrases.unique("refused")
    form = {"serviceName": name, "ip": "10.1.1.1", "port": 80, "weight": weight}
    assert call_http(node.port, "POST", phrases.V1_INSTANCE, form=form).status in (400, 500)
    listed = call_http(node.port, "GET", phrases.V1_LIST, {"serviceName": name}).json
    assert listed["hosts"] == []


@pytest.mark.parametrize("beat", ["{bad", "[]", "1", "null", '{"ip":1}', '{"port":"x"}', "[" * 100_000])
def test_malformed_beat_is_answered(node: NodeThread, beat: str) -> None:
    form = {"serviceName": "refused", "beat": beat}
    answer = call_http(node.port, "PUT", phrases.V1_BEAT, form=form)
    assert answer.status in (200, 400, 500)
    if answer.status == 200:
        assert answer.json["code"] == 20404


@pytest.mark.parametrize("listening", ["a", "\x01", "a\x02b\x01", "\x02" * 9, "a\x02b\x02c\x02d\x02e\x01"])
def test_malformed_long_poll_is_refused(node: NodeThread, listening: str) -> None:
    headers = {"Long-Pulling-Timeout": "30000"}
    answer = call_http(node.port, "POST", phrases.V1_LISTEN, form={"Listening-Configs": listening}, headers=headers)
    assert (answer.status, "invalid probeModify" in answer.text) == (400, True)


def test_data_ids_with_invalid_characters_are_refused(node: NodeThread) -> None:
    for name in ["..", "../../etc/passwd", "a/b", "a\0b", "a b", "<script>", "x" * 257, "a\\b", "\u2028"]:
        form = {"dataId": name, "group": phrases.GROUP, "content": "x"}
        answer = call_http(node.port, "POST", phrases.V1_CONFIG, form=form)
        assert answer.status == 400, name
        assert "<script>" not in answer.text


def test_percent_encoding_of_invalid_utf8_is_refused(node: NodeThread) -> None:
    for path in [f"{phrases.V1_LIST}?serviceName=%ff", f"{phrases.V1_LIST}?serviceName=%e4%b8"]:
        assert call_http(node.port, "GET", path).status == 400


@pytest.mark.parametrize("path", ["/nacosx", "/nacos/v1/ns", "/favicon.ico", "/nacos/v9/x", "*"])
def test_unknown_path_is_not_found(node: NodeThread, path: str) -> None:
    answer = call_http(node.port, "GET", path)
    assert (answer.status, answer.json["status"], answer.json["error"]) == (404, 404, "Not Found")
    assert answer.headers["x-content-type-options"] == "nosniff"


@pytest.mark.parametrize(
    "path", ["/nacos/v1/cs/ops/derby?sql=select+1", "/nacos/v1/cs/ops/data/removal", "/nacos/actuator/heapdump"]
)
def test_endpoints_with_known_vulnerabilities_do_not_exist(node: NodeThread, path: str) -> None:
    for method in ("GET", "POST", "PUT", "DELETE"):
        assert call_http(node.port, method, path).status in (404, 410), method


@pytest.mark.parametrize("method", ["PATCH", "TRACE", "NOSUCH", "get"])
def test_wrong_method_is_not_allowed(node: NodeThread, method: str) -> None:
    answer = call_http(node.port, method, phrases.V1_CONFIG)
    assert (answer.status, answer.json["error"]) == (405, "Method Not Allowed")
    assert set(answer.headers["allow"].split(", ")) == {"GET", "HEAD", "POST", "DELETE", "OPTIONS"}


def test_pipelined_and_fragmented_requests_are_answered(node: NodeThread) -> None:
    closing = PROBE.replace(b"Host: a\r\n", b"Host: a\r\nConnection: close\r\n")
    with socket.create_connection(("127.0.0.1", node.port), AT_ONCE_S) as raw:
        raw.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        raw.settimeout(AT_ONCE_S)
        for byte in PROBE:
            raw.sendall(bytes([byte]))
        raw.sendall(PROBE * 20 + closing)
        received = bytearray()
        while part := raw.recv(65536):
            received += part
    assert statuses(bytes(received)) == [200] * 22


def test_pipelined_writes_are_not_slower_than_single_ones(node: NodeThread) -> None:
    """A write that waited for the response to another one once started only with the next timer."""

    def publish(*contents: int) -> float:
        forms = [f"dataId={data_id}&group={phrases.GROUP}&content={content}".encode() for content in contents]
        head = b"POST %s HTTP/1.1\r\nHost: a\r\nContent-Type: application/x-www-form-urlencoded\r\nContent-Length: %d"
        path = phrases.V1_CONFIG.encode()
        began = time.monotonic()
        raw.sendall(b"".join(head % (path, len(form)) + b"\r\n\r\n" + form for form in forms))
        received = b""
        while len(statuses(received)) < len(forms):
            received += raw.recv(65536)
        assert set(statuses(received)) == {200}
        return time.monotonic() - began

    data_id = phrases.unique("pipelined")
    with socket.create_connection(("127.0.0.1", node.port), AT_ONCE_S) as raw:
        raw.settimeout(AT_ONCE_S)
        single_seconds = sum(publish(content) for content in range(40))
        assert publish(*range(40)) < 2 * single_seconds + 5


def test_chunked_body_after_100_continue_is_read(node: NodeThread) -> None:
    data_id = phrases.unique("chunked")
    body = f"dataId={data_id}&group={phrases.GROUP}&content=a%20b".encode()
    chunks = b"".join(b"%x\r\n%c\r\n" % (1, byte) for byte in body) + b"0\r\nTrailer: x\r\n\r\n"
    head = (
        f"POST {phrases.V1_CONFIG} HTTP/1.1\r\nHost: a\r\nConnection: close\r\nExpect: 100-continue\r\n"
        "Content-Type: application/x-www-form-urlencoded\r\nTransfer-Encoding: chunked\r\n\r\n"
    ).encode()
    with socket.create_connection(("127.0.0.1", node.port), AT_ONCE_S) as raw:
        raw.sendall(head)
        assert statuses(raw.recv(65536)) == [100]
        raw.sendall(chunks)
        assert statuses(raw.recv(65536)) == [200]
    got = call_http(node.port, "GET", phrases.V1_CONFIG, {"dataId": data_id, "group": phrases.GROUP})
    assert got.text == "a b"


@pytest.mark.thorough
def test_unfinished_request_does_not_delay_others(node: NodeThread) -> None:
    with socket.create_connection(("127.0.0.1", node.port), AT_ONCE_S) as unfinished:
        unfinished.sendall(b"POST /nacos/v1/cs/configs HTTP/1.1\r\nHost: a\r\nContent-Length: 1000000\r\n\r\nhalf")
        kept = http.client.HTTPConnection("127.0.0.1", node.port, timeout=AT_ONCE_S)
        for _ in range(100):
            assert ask_http(kept, "GET", "/nacos/v1/ns/operator/metrics").status == 200
        kept.close()
        assert select.select([unfinished], [], [], 0)[0] == [], "the server still waits for the rest"
