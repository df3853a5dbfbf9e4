"""The HTTP connections of the client, with a server that sends given bytes."""

import gzip
import re
import socket
import ssl
import struct
import threading
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager, suppress
from functools import partial, wraps
from typing import Any

import anyio
import pytest
from anyio.abc import SocketAttribute, SocketStream
from anyio.streams.buffered import BufferedByteReceiveStream

from nacos_core.client.errors import Unreachable
from nacos_core.client.http import bulk
from nacos_core.client.http.connections import HttpClient
from nacos_core.client.http.requests import HttpFailure, Request
from nacos_core.client.servers import parse_servers
from nacos_core.client.tls import tls_for
from support.paths import CERTIFICATE
from support.patience import PATIENCE_S

OK = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"
SEVEN = b'HTTP/1.1 200 OK\r\nContent-Length: 19\r\n\r\n{"code":0,"data":7}'
CLOSE = b"<close>"
"""At the end of an answer: the server then closes the connection."""


class Scripted:
    """A server that sends its answers in their order, and a client for it."""

    def __init__(self, port: int, answers: list[bytes], http: HttpClient) -> None:
        (self.address,) = parse_servers(f"127.0.0.1:{port}/registry", grpc_port_offset=0)
        self.http = http
        self.requests: list[bytes] = []
        self.connections_count = 0
        self.has_closed = anyio.Event()
        self._answers = answers

    async def get(self) -> bytes:
        return (await self.http.get(self.address, "/nacos/a")).body

    async def serve(self, stream: SocketStream) -> None:
        self.connections_count += 1
        reader, answer = BufferedByteReceiveStream(stream), b""
        async with stream:
            with suppress(anyio.IncompleteRead, anyio.BrokenResourceError):
                while not answer.endswith(CLOSE):
                    head = await reader.receive_until(b"\r\n\r\n", 10_000)
                    length = re.search(rb"Content-Length: (\d+)", head)
                    body = await reader.receive_exactly(int(length[1]) if length else 0)
                    self.requests.append(head + b"\r\n\r\n" + body)
                    answer = self._answers.pop(0)
                    await stream.send(answer.removesuffix(CLOSE))
        self.has_closed.set()


@asynccontextmanager
async def scripted(*answers: bytes) -> AsyncIterator[Scripted]:
    async with await anyio.create_tcp_listener(local_host="127.0.0.1") as listener, anyio.create_task_group() as tasks:
        async with HttpClient(None, PATIENCE_S) as http:
            server = Scripted(listener.extra(SocketAttribute.local_port), list(answers), http)
            tasks.start_soon(listener.serve, server.serve)
            yield server
        tasks.cancel_scope.cancel()


def on_both_loops(test: Callable[..., Awaitable[None]]) -> Callable[..., None]:
    @wraps(test)
    def run(**arguments: Any) -> None:
        for backend in ("asyncio", "trio"):
            anyio.run(lambda: test(**arguments), backend=backend)

    return run


@pytest.mark.parametrize(
    "answer",
    [
        OK,
        b"HTTP/1.1 103 Early Hints\r\n\r\n" + OK,
        b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\no\r\n1\r\nk\r\n0\r\n\r\n",
        b"HTTP/1.0 200 OK\r\n\r\nok" + CLOSE,
        b"HTTP/1.1 200 OK\r\nContent-Encoding: gzip\r\n\r\n" + gzip.compress(b"ok", mtime=0) + CLOSE,
    ],
    ids=["length", "hint", "chunks", "end", "gzip"],
)
@on_both_loops
async def test_body_is_read_in_each_framing(answer: bytes) -> None:
    async with scripted(answer, answer) as server:
        assert (await server.get(), await server.get()) == (b"ok", b"ok")
        assert server.connections_count == (2 if answer.endswith(CLOSE) else 1)


@pytest.mark.parametrize(
    "answer",
    [b"", OK[:-1], b"SSH-2.0-OpenSSH\r\n\r\n"],
    ids=["nothing", "truncated", "foreign"],
)
@on_both_loops
async def test_broken_response_fails_as_sent(answer: bytes) -> None:
    async with scripted(answer + CLOSE, OK) as server:
        with pytest.raises(HttpFailure) as failed:
            await server.get()
        assert (failed.value.was_sent, failed.value.is_timeout) == (True, False)
        assert await server.get() == b"ok"


def test_damaged_gzip_fails_as_sent() -> None:
    """Only on asyncio: httpx abandons its generators here, of which trio warns."""

    async def fail() -> None:
        async with scripted(b"HTTP/1.1 200 OK\r\nContent-Encoding: gzip\r\n\r\nplain text" + CLOSE) as server:
            with pytest.raises(HttpFailure) as failed:
                await server.get()
            assert failed.value.was_sent

    anyio.run(fail)


@on_both_loops
async def test_write_avoids_a_connection_that_the_server_has_closed() -> None:
    """Its outcome would be unknown."""
    async with scripted(OK + CLOSE, OK) as server:
        await server.get()
        await server.has_closed.wait()
        await anyio.wait_all_tasks_blocked()
        assert (await server.http.send(server.address, Request("POST", "/nacos/a"))).body == b"ok"


@on_both_loops
async def test_read_is_repeated_once_if_a_kept_connection_ends() -> None:
    async with scripted(OK, CLOSE, OK, CLOSE, CLOSE) as server:
        assert (await server.get(), await server.get()) == (b"ok", b"ok")
        with pytest.raises(HttpFailure):
            await server.get()
        assert (len(server.requests), server.connections_count) == (5, 3)


@on_both_loops
async def test_write_is_not_repeated_if_a_kept_connection_ends() -> None:
    async with scripted(OK, CLOSE, OK) as server:
        await server.get()
        with pytest.raises(HttpFailure) as failed:
            await server.http.send(server.address, Request("POST", "/nacos/a"))
        assert (failed.value.was_sent, len(server.requests)) == (True, 2)


@on_both_loops
async def test_closing_fails_a_read_on_a_kept_connection() -> None:
    async def fail() -> None:
        with pytest.raises(HttpFailure):
            await server.get()

    async with scripted(OK, b"H") as server, anyio.create_task_group() as tasks:
        await server.get()
        tasks.start_soon(fail)
        await anyio.wait_all_tasks_blocked()
        await server.http.aclose()


@on_both_loops
async def test_many_reads_go_on_if_a_kept_connection_ends() -> None:
    async with scripted(SEVEN, CLOSE, SEVEN + CLOSE, SEVEN, SEVEN, CLOSE, CLOSE) as server:
        read = partial(bulk.read_many, server.address, "/nacos/a", headers={}, tls=None, timeout_seconds=PATIENCE_S)
        assert await anyio.to_thread.run_sync(read, [{}] * 3) == [7, 7, 7]
        with pytest.raises(Unreachable):
            await anyio.to_thread.run_sync(read, [{}] * 2)
        assert len(server.requests) == 7


def test_many_reads_go_on_if_a_kept_tls_connection_is_reset() -> None:
    """TLS reports that with an error of its own, when the next request is written."""
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    context.load_cert_chain(CERTIFICATE)
    has_read = threading.Semaphore(0)

    def answer_once_and_reset() -> None:
        with context.wrap_socket(listener.accept()[0], server_side=True) as connection:
            connection.recv(10_000)
            connection.sendall(SEVEN)
            has_read.acquire(timeout=PATIENCE_S)
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))

    def queries() -> Iterator[dict[str, str]]:
        for _ in range(2):
            answered = pool.submit(answer_once_and_reset)
            yield {}
            has_read.release()
            answered.result()

    with socket.create_server(("127.0.0.1", 0)) as listener, ThreadPoolExecutor() as pool:
        listener.settimeout(PATIENCE_S)
        (server,) = parse_servers(f"https://127.0.0.1:{listener.getsockname()[1]}", grpc_port_offset=0)
        tls = tls_for([server], CERTIFICATE)
        assert bulk.read_many(server, "/nacos/a", queries(), headers={}, tls=tls, timeout_seconds=PATIENCE_S) == [7, 7]


@on_both_loops
async def test_unread_response_never_reaches_the_next_request() -> None:
    async with scripted(OK.replace(b"ok", b"no"), OK) as server:
        async with server.http.stream(server.address, Request("GET", "/nacos/a")):
            pass
        assert await server.get() == b"ok"


@on_both_loops
async def test_request_has_path_form_and_cookies() -> None:
    async with scripted(OK.replace(b"\r\n", b"\r\nSet-Cookie: member=2; Path=/\r\n", 1), OK) as server:
        await server.get()
        request = Request("POST", "/nacos/a b", {"q": "a&b"}, {"content": "ä +"}, {"accept": "text/plain"})
        await server.http.send(server.address, request)
    first, *headers, _, body = server.requests[1].decode().split("\r\n")
    assert (first, body) == ("POST /registry/a%20b?q=a%26b HTTP/1.1", "content=%C3%A4+%2B")
    assert {f"Host: 127.0.0.1:{server.address.http_port}", "Cookie: member=2", "accept: text/plain"} <= set(headers)
    assert "Accept: */*" not in headers


@on_both_loops
async def test_long_body_arrives_whole_and_reports_progress() -> None:
    body, counts = bytes(range(256)) * 1000, []
    async with scripted(OK) as server:
        await server.http.send(server.address, Request("PUT", "/a", body=body, progress=lambda *it: counts.append(it)))
    assert server.requests[0].partition(b"\r\n\r\n")[2] == body
    assert (len(counts) > 1, counts[-1]) == (True, (len(body), len(body)))


@on_both_loops
async def test_header_with_a_line_break_is_neither_sent_nor_shown() -> None:
    async with scripted() as server:
        with pytest.raises(HttpFailure) as failed:
            await server.http.get(server.address, "/a", {"accessToken": "s3cret\r\nOther: 1"})
        assert (failed.value.was_sent, "s3cret" in str(failed.value), server.requests) == (False, False, [])
