"""Limits for slow, silent and faulty peers, over memory streams."""

import pytest
import trio
import trio.testing
from trio.testing import MockClock

from nacos_core import limits
from nacos_core.consensus.peers.addresses import PeerAddress
from nacos_core.consensus.peers.frames import encode
from nacos_core.consensus.peers.network import Connection
from nacos_core.consensus.peers.protocol import Notify, Request
from nacos_core.consensus.peers.transport import PEER_UNPROVEN_COUNT_MAX
from nacos_core.errors import (
    OutcomeUnknown,
    PeerUnreachable,
)
from support.peers import MemoryNetwork, Note, PeerNode, Question, Reply, connected, until, warnings_of


async def test_silent_connection_is_closed_after_the_time_limit(
    network: MemoryNetwork, autojump_clock: MockClock, caplog: pytest.LogCaptureFixture
) -> None:
    b = PeerNode(network, "b")
    async with b.running():
        silent = (await network.dial(b.address)).stream
        begun = trio.current_time()
        assert await silent.receive_some() == b""
        assert trio.current_time() - begun == pytest.approx(limits.PEER_HANDSHAKE_SECONDS)
        slow = (await network.dial(b.address)).stream
        begun = trio.current_time()
        with pytest.raises(trio.BrokenResourceError):
            await drip(slow)
        assert trio.current_time() - begun < limits.PEER_HANDSHAKE_SECONDS + 0.3
    assert "not authenticated within 2 s" in caplog.text
    assert b.events == []


async def drip(stream: trio.abc.Stream) -> None:
    """Send a frame of valid length, one byte at a time."""
    for byte in (4000).to_bytes(4, "big") + bytes(4000):
        await stream.send_all(bytes([byte]))
        await trio.sleep(0.1)


async def test_call_to_a_silent_peer_times_out(
    network: MemoryNetwork, autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    a = PeerNode(network, "a")
    network.listen(PeerAddress("silent", 1))
    begun = trio.current_time()
    with pytest.raises(PeerUnreachable, match="silent:1 does not answer as a peer"):
        await a.peers.call(PeerAddress("silent", 1), Question("?"))
    assert trio.current_time() - begun == pytest.approx(limits.PEER_HANDSHAKE_SECONDS)

    async def dial_for_ever(address: PeerAddress) -> Connection:
        await trio.sleep_forever()
        raise AssertionError

    monkeypatch.setattr(network, "dial", dial_for_ever)
    begun = trio.current_time()
    with pytest.raises(PeerUnreachable, match="silent:1 does not accept connections"):
        await a.peers.call(PeerAddress("silent", 1), Question("?"))
    assert trio.current_time() - begun == pytest.approx(limits.PEER_DIAL_SECONDS)


async def test_unauthenticated_peer_can_send_at_most_4_kb(network: MemoryNetwork, autojump_clock: MockClock) -> None:
    b = PeerNode(network, "b")
    async with b.running():
        stream = (await network.dial(b.address)).stream
        await stream.send_all((4092).to_bytes(4, "big") + bytes(4091))
        await trio.testing.wait_all_tasks_blocked(0.01)
        with trio.move_on_after(0.05) as scope:
            await stream.receive_some()
        assert scope.cancelled_caught, "an incomplete frame of 4095 bytes gets no response"
        await stream.send_all(b"x" * 10_000)
        assert b"cannot be read" in await stream.receive_some()
        assert await stream.receive_some() == b""
        long = (await network.dial(b.address)).stream
        await long.send_all((4097).to_bytes(4, "big"))
        assert b"a frame of 4097 bytes" in await long.receive_some()
        assert await long.receive_some() == b""


async def test_unauthenticated_connections_are_limited(network: MemoryNetwork, autojump_clock: MockClock) -> None:
    a, b = PeerNode(network, "a"), PeerNode(network, "b")
    async with a.running(), b.running():
        await connected(a, b)
        silent = [(await network.dial(b.address)).stream for _ in range(PEER_UNPROVEN_COUNT_MAX)]
        await trio.testing.wait_all_tasks_blocked()
        begun = trio.current_time()
        one_more = (await network.dial(b.address)).stream
        assert await one_more.receive_some() == b""
        assert trio.current_time() == begun, "at once"
        a.peers.send("b", Note(1))
        await until(lambda: b.messages() == [Note(1)])
        assert await silent[0].receive_some() == b""
        await trio.testing.wait_all_tasks_blocked()
        assert await PeerNode(network, "c").peers.call(b.address, Question("?")) == Reply("?, c"), (
            "connections are accepted again"
        )


@pytest.mark.thorough
async def test_remembered_log_messages_are_limited(caplog: pytest.LogCaptureFixture) -> None:
    b = PeerNode(MemoryNetwork(), "b")
    for number in range(2 * limits.PEER_COMPLAINTS_COUNT_MAX):
        here, there = trio.testing.memory_stream_pair()
        await here.send_all(b"\xff" * 4)
        await b.peers.accept(Connection(there, f"host-{number}:1", False))
        assert len(b.peers._warned_until) <= limits.PEER_COMPLAINTS_COUNT_MAX
    assert len(warnings_of(caplog)) == 2 * limits.PEER_COMPLAINTS_COUNT_MAX


async def test_closed_wire_refuses_messages_and_requests(network: MemoryNetwork, autojump_clock: MockClock) -> None:
    a, b = PeerNode(network, "a"), PeerNode(network, "b")
    async with a.running(), b.running():
        await connected(a, b)
        wire = a.peers._links["b"].wire
        assert wire is not None
        assert await wire.ask(Question("?")) == Reply("?, a")
        assert wire._pending == {}, "completed requests are forgotten"
        network.streams[0].send_stream.send_all_hook = trio.sleep_forever
        wire.notify(Note(1))
        await trio.testing.wait_all_tasks_blocked()
        async with trio.open_nursery() as nursery:
            nursery.start_soon(a.peers.drain)
            await trio.testing.wait_all_tasks_blocked()
            wire.end()
        assert not wire.notify(Note(2))
        with pytest.raises(PeerUnreachable, match="is closed"):
            await wire.ask(Question("?"))


async def test_accepted_connections_are_limited(
    network: MemoryNetwork, autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("nacos_core.consensus.peers.transport.PEER_ACCEPTED_COUNT_MAX", 1)
    a, b, c = PeerNode(network, "a"), PeerNode(network, "b"), PeerNode(network, "c")
    async with a.running(), b.running(), c.running():
        await connected(a, b)
        with pytest.raises((PeerUnreachable, OutcomeUnknown)):
            await c.peers.call(b.address, Question("?"))
        a.dials()
        await trio.testing.wait_all_tasks_blocked(0.01)
        assert await c.peers.call(b.address, Question("?")) == Reply("?, c")


@pytest.mark.parametrize(
    ("data", "reason"),
    [
        (b"\xff\xff\xff\xff", "a frame of 4294967295 bytes"),
        (b"\0\0\0\0", "a frame of 0 bytes; 1 to"),
        (b"\0\0\0\1\xc1", "a frame of 1 bytes cannot be read"),
        (encode(Notify(Question("not a message"))), "a frame of 26 bytes cannot be read"),
        (encode(Request(1, Note(1))), "a frame of 12 bytes cannot be read"),
    ],
)
async def test_invalid_frame_closes_only_its_connection(
    data: bytes, reason: str, network: MemoryNetwork, autojump_clock: MockClock, caplog: pytest.LogCaptureFixture
) -> None:
    a, b, c = PeerNode(network, "a"), PeerNode(network, "b"), PeerNode(network, "c")
    async with a.running(), b.running(), c.running():
        await connected(a, b)
        await connected(c, b)
        await network.streams[0].send_all(encode(Notify(Note(1))) + data + encode(Notify(Note(2))))
        await until(lambda: a.of("lost"))
        assert b.messages() == [Note(1)], "earlier messages are valid"
        c.peers.send("b", Note(3))
        await until(lambda: b.messages() == [Note(1), Note(3)])
        assert not c.of("lost")
        assert f"connection closed: {reason}" in warnings_of(caplog)[0]
        assert "Traceback" not in caplog.text
        await until(lambda: a.peers.is_connected("b"))
