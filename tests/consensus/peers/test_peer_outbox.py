"""Frames that are written without a task, over real sockets with small buffers."""

import socket

import pytest
import trio

from nacos_core._core import MemberTls
from nacos_core.consensus.peers.encryption import TlsStream
from nacos_core.consensus.peers.outbox import Outbox
from nacos_core.consensus.peers.tcp_stream import TcpStream
from support.patience import PATIENCE_S


async def open_pair(is_encrypted: bool) -> tuple[trio.abc.Stream, trio.abc.Stream]:
    ends = trio.socket.socketpair()
    for end in ends:
        end.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 4096)
    here, there = (TcpStream(trio.SocketStream(end)) for end in ends)
    if not is_encrypted:
        return here, there
    tls = MemberTls(bytes(32))
    dialling = TlsStream(here, tls.open(dialling=True), plain_refusal="")
    accepting = TlsStream(there, tls.open(dialling=False), plain_refusal="")
    async with trio.open_nursery() as nursery:
        nursery.start_soon(accepting.receive_some)
        await dialling.prove()
        await dialling.send_all(b"!")
    return dialling, accepting


async def receive(stream: trio.abc.Stream, size: int) -> bytes:
    received = b""
    with trio.fail_after(PATIENCE_S):
        while len(received) < size:
            received += await stream.receive_some()
    return received


@pytest.mark.parametrize("is_encrypted", [False, True])
async def test_frames_leave_without_the_task(is_encrypted: bool) -> None:
    here, there = await open_pair(is_encrypted)
    async with here, there:
        outbox = Outbox(here)
        outbox.put(b"one")
        outbox.put(b"two")
        outbox.flush()
        assert await receive(there, 6) == b"onetwo"


@pytest.mark.parametrize("is_encrypted", [False, True])
@pytest.mark.parametrize("later_count", [0, 50])
async def test_task_writes_the_rest_in_order(is_encrypted: bool, later_count: int) -> None:
    here, there = await open_pair(is_encrypted)
    frames = [bytes(range(256)) * 1000] + [b"%d," % number * 500 for number in range(later_count)]
    async with here, there, trio.open_nursery() as nursery:
        outbox = Outbox(here)
        nursery.start_soon(outbox.write)
        receiving = b"".join(frames)

        async def send() -> None:
            for frame in frames:
                outbox.put(frame)
                outbox.flush()
                await trio.lowlevel.checkpoint()

        nursery.start_soon(send)
        assert await receive(there, len(receiving)) == receiving
        with trio.fail_after(PATIENCE_S):
            await outbox.emptied()
        nursery.cancel_scope.cancel()


@pytest.mark.parametrize("is_encrypted", [False, True])
async def test_task_reports_a_write_that_failed_without_it(is_encrypted: bool) -> None:
    here, there = await open_pair(is_encrypted)
    await there.aclose()
    async with here:
        outbox = Outbox(here)
        outbox.put(b"lost")
        outbox.flush()
        with trio.fail_after(PATIENCE_S), pytest.raises(trio.BrokenResourceError):
            await outbox.write()


async def test_closed_stream_leaves_its_descriptor_alone() -> None:
    here, there = await open_pair(is_encrypted=False)
    await here.aclose()
    await there.aclose()
    next_here, next_there = await open_pair(is_encrypted=False)  # the system gives them the same numbers
    async with next_here, next_there:
        assert not here.send_nowait(b"old")
        await next_here.send_all(b"new")
        assert await receive(next_there, 3) == b"new"
        with pytest.raises(trio.ClosedResourceError):
            await there.receive_some()
