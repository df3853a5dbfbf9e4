"""Clients that disconnect during a request, over real sockets."""

import socket
import struct
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager

import pytest
import trio
import trio.testing

import nacos_core
from nacos_core.node import run_node
from nacos_core.node.runtime import Runtime
from nacos_core.settings import Settings
from nacos_core.testing.clock import MovableClock
from support.patience import PATIENCE_S

FORM = b"Host: a\r\nContent-Type: application/x-www-form-urlencoded\r\nContent-Length: %d\r\n%b\r\n%b"


def post(path: bytes, form: bytes, headers: bytes = b"") -> bytes:
    return b"POST %b HTTP/1.1\r\n" % path + FORM % (len(form), headers, form)


LISTEN = post(b"/nacos/v1/cs/configs/listener", b"Listening-Configs=a%02G%02%01", b"Long-Pulling-Timeout: 30000\r\n")
PUBLISH = post(b"/nacos/v1/cs/configs", b"dataId=b&group=G&content=1")
GET = b"GET /nacos/v1/cs/configs?dataId=b&group=G HTTP/1.1\r\nHost: a\r\n\r\n"


async def close(stream: trio.SocketStream) -> None:
    await stream.aclose()


async def reset(stream: trio.SocketStream) -> None:
    """Close with a reset, like the system does after a client process with unread data ends."""
    stream.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    await stream.aclose()


async def half_close(stream: trio.SocketStream) -> None:
    await stream.send_eof()


@asynccontextmanager
async def connected() -> AsyncIterator[tuple[nacos_core.Node, trio.SocketStream]]:
    with trio.fail_after(PATIENCE_S):
        async with nacos_core.open_node() as node:
            assert node.http_port is not None
            async with await trio.open_tcp_stream("127.0.0.1", node.http_port) as stream:
                yield node, stream


async def until(holds: Callable[[], bool]) -> None:
    with trio.fail_after(PATIENCE_S):
        while not holds():  # noqa: ASYNC110 - there is no event for it
            await trio.sleep(0.01)


async def wait_until_released(node: nacos_core.Node) -> None:
    """Wait until the node has released the connection and the long poll."""
    reactor, long_polls = node._reactor, node._pushes._long_polls
    assert reactor is not None
    await until(lambda: not reactor.connection_count and not long_polls)


@pytest.mark.parametrize("leave", [close, reset, half_close])
@pytest.mark.parametrize("behind", [b"", GET], ids=["alone", "with a request behind"])
async def test_long_poll_ends_when_its_client_disconnects(
    leave: Callable[[trio.SocketStream], Awaitable[None]], behind: bytes
) -> None:
    """Without this, the old sockets of many restarting clients would stay open for half a minute."""
    async with connected() as (node, stream):
        await stream.send_all(LISTEN + behind)
        await until(lambda: len(node._pushes._long_polls) == 1)
        await trio.testing.wait_all_tasks_blocked()
        await leave(stream)
        await wait_until_released(node)


@pytest.mark.parametrize("before", [b"", PUBLISH], ids=["alone", "behind a write"])
async def test_long_poll_of_a_half_closed_connection_ends(before: bytes) -> None:
    async with connected() as (node, stream):
        await stream.send_all(before + LISTEN)
        await stream.send_eof()
        answers = b"".join([part async for part in stream])
        assert answers.count(b"HTTP/1.1 200") == bool(before), answers
        await wait_until_released(node)


async def test_half_closed_connection_gets_its_responses() -> None:
    async with connected() as (node, stream):
        await stream.send_all(PUBLISH + GET)
        await stream.send_eof()
        answers = b"".join([part async for part in stream])
        assert answers.count(b"HTTP/1.1 200") == 2, answers
        assert answers.endswith(b"\r\n\r\n1")
        await wait_until_released(node)


@pytest.mark.thorough
async def test_request_after_a_write_is_read_without_a_new_event() -> None:
    async with connected() as (node, _):
        assert node.http_port is not None
        for _ in range(50):
            async with await trio.open_tcp_stream("127.0.0.1", node.http_port) as stream:
                await stream.send_all(PUBLISH)
                await stream.send_all(GET)
                await stream.send_eof()
                answers = b"".join([part async for part in stream])
            assert answers.count(b"HTTP/1.1 200") == 2, answers


@pytest.mark.thorough
def test_client_that_does_not_read_is_disconnected() -> None:
    """Both clients have a long response waiting. One reads a part of it every 3 s, which keeps its connection."""
    clock, content_bytes = MovableClock(), 10_000_000

    async def use() -> None:
        async with run_node(Settings(port=0, data=None), runtime=Runtime(wall_clock=clock.wall_ms)) as node:
            assert node.http_port is not None
            assert node._reactor is not None
            await node.config.publish("b", "x" * content_bytes, group="G")
            stalled, slow = [await trio.open_tcp_stream("127.0.0.1", node.http_port) for _ in range(2)]
            async with stalled, slow:
                for stream in (stalled, slow):
                    await stream.send_all(GET)
                    await trio.lowlevel.wait_readable(stream.socket)
                received = 0
                for step in range(1, 16):
                    while received < step * 512 * 1024:
                        part = await slow.receive_some(step * 512 * 1024 - received)
                        assert part, "the reading client was disconnected"
                        received += len(part)
                    await clock.pass_time(3, steps=3)
                assert node._reactor.connection_count == 1
                while received < content_bytes:
                    part = await slow.receive_some()
                    assert part, "the reading client was disconnected"
                    received += len(part)

    trio.run(use, clock=clock)
