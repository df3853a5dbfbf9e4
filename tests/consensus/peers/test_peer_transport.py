"""Peer connections and messages, over memory streams with a simulated clock."""

from contextlib import AsyncExitStack
from itertools import pairwise
from typing import TYPE_CHECKING

import msgspec
import pytest
import trio
import trio.testing
from trio.testing import MockClock

from nacos_core.consensus.peers.addresses import PeerAddress
from nacos_core.consensus.peers.dialler import PEER_BACK_OFF_SECONDS_MAX
from nacos_core.consensus.peers.frames import PEER_FRAME_BYTES_MAX
from nacos_core.consensus.peers.handshake import SECRET_DIFFERS
from nacos_core.errors import (
    FrameError,
    HandshakeRefused,
    Overloaded,
    PeerUnreachable,
)
from support.peers import Event, MemoryNetwork, Note, PeerNode, Question, Reply, connected, start, until, warnings_of

if TYPE_CHECKING:
    from nacos_core.consensus.peers.network import Connection


async def test_messages_arrive_in_order_and_are_processed_together(
    network: MemoryNetwork, autojump_clock: MockClock
) -> None:
    a, b = PeerNode(network, "a"), PeerNode(network, "b")
    async with a.running(), b.running():
        assert not a.peers.send("b", Note(0)), "not a member"
        await connected(a, b)
        settled = b.process_events_count
        for number in range(1000):
            assert a.peers.send("b", Note(number, b"x"))
        await until(lambda: len(b.messages()) == 1000)
        assert [note.number for note in b.messages()] == list(range(1000))
        assert {event.node_id for event in b.of("message")} == {"a"}
        assert b.process_events_count == settled + 1, "one write, one read, one batch"
        assert a.events == [Event("connected", "b")]
        assert b.events[0] == Event("accepted", "a")
        assert [(state.node_id, state.is_connected, state.dropped_count) for state in a.peers.states()] == [
            ("b", True, 0)
        ]
    assert a.of("lost") == [Event("lost", "b")]


async def test_all_members_connect_to_each_other(network: MemoryNetwork, autojump_clock: MockClock) -> None:
    talkers = [PeerNode(network, name) for name in "abcde"]
    async with AsyncExitStack() as stack:
        await start(stack, *talkers)
        for talker in talkers:
            talker.dials(*talkers)
        await until(lambda: all(len(talker.of("connected")) == 4 for talker in talkers))
        assert len(network.dialled) == 20, "a node does not dial itself"


async def test_restarted_member_is_reconnected(network: MemoryNetwork, autojump_clock: MockClock) -> None:
    a, b = PeerNode(network, "a"), PeerNode(network, "b")
    async with a.running():
        async with b.running():
            await connected(a, b)
        await until(lambda: a.of("lost") == [Event("lost", "b")])
        assert not a.peers.send("b", Note(1)), "lost with the connection"
        assert a.peers.states()[0].dropped_count == 1
        await trio.sleep(60)
        again = PeerNode(network, "b")
        async with again.running():
            await until(lambda: a.peers.is_connected("b"), seconds=PEER_BACK_OFF_SECONDS_MAX + 0.1)
            assert a.peers.send("b", Note(2))
            await until(lambda: again.messages() == [Note(2)])


async def test_back_off_grows_with_jitter_and_is_reset_by_success(
    network: MemoryNetwork, autojump_clock: MockClock
) -> None:
    a, b = PeerNode(network, "a"), PeerNode(network, "b")
    async with a.running():
        a.dials(b)
        await trio.sleep(10)
        waits = pauses(network)
        for number, wait in enumerate(waits):
            longest = min(0.02 * 2**number, 1.0)
            assert longest / 2 <= wait <= longest
        assert len({round(wait, 6) for wait in waits}) == len(waits), "no two waits are alike"
        assert len(waits) > 10
        async with b.running():
            await until(lambda: a.peers.is_connected("b"))
        network.dialled.clear()
        await trio.sleep(5)
        assert pauses(network)[0] <= 0.04, "the first wait was over before this dial"


def pauses(network: MemoryNetwork) -> list[float]:
    times = [time for time, _ in network.dialled]
    return [later - earlier for earlier, later in pairwise(times)]


async def test_member_that_connects_is_dialled_at_once(network: MemoryNetwork, autojump_clock: MockClock) -> None:
    a, b = PeerNode(network, "a"), PeerNode(network, "b")
    async with a.running():
        a.dials(b)
        await trio.sleep(30)
        async with b.running():
            b.dials(a)
            begun = trio.current_time()
            await until(lambda: a.peers.is_connected("b"))
            assert trio.current_time() - begun < 0.01, "not after the back-off"


async def test_nodes_do_not_retry_in_step(network: MemoryNetwork, autojump_clock: MockClock) -> None:
    a, b, away = PeerNode(network, "a"), PeerNode(network, "b"), PeerAddress("away", 1)
    async with a.running(), b.running():
        for talker in (a, b):
            talker.peers.set_members({"away": away})
        await trio.sleep(5)
    times = [time for time, _ in network.dialled][2:]
    assert len(set(times)) == len(times)


async def test_set_members_adds_removes_and_moves_connections(
    network: MemoryNetwork, autojump_clock: MockClock
) -> None:
    a, b = PeerNode(network, "a"), PeerNode(network, "b")
    moved = PeerNode(network, "b", address=PeerAddress("elsewhere", 1))
    async with a.running(), b.running(), moved.running():
        await connected(a, b)
        a.dials(a, b)
        assert a.events == [Event("connected", "b")], "nothing has changed"
        a.dials(moved)
        assert a.events == [Event("connected", "b"), Event("lost", "b")]
        assert not a.peers.send("b", Note(1))
        await until(lambda: a.peers.is_connected("b"))
        a.peers.send("b", Note(2))
        await until(lambda: moved.messages() == [Note(2)])
        a.dials()
        assert a.peers.states() == []
        assert [event.kind for event in a.events] == ["connected", "lost", "connected", "lost"]
        await trio.testing.wait_all_tasks_blocked(0.01)
        assert [event.kind for event in a.events] == ["connected", "lost", "connected", "lost"], "reported once"
    assert b.messages() == []


async def test_full_queue_drops_messages_to_one_peer_only(
    network: MemoryNetwork, autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    a, b, c = PeerNode(network, "a"), PeerNode(network, "b"), PeerNode(network, "c")
    monkeypatch.setattr("nacos_core.consensus.peers.outbox.PEER_QUEUE_COUNT_MAX", 10)
    async with a.running(), b.running(), c.running():
        a.dials(b, c)
        await until(lambda: len(a.of("connected")) == 2)
        sent = [a.peers.send("b", Note(number)) for number in range(15)]
        assert [bool(count) for count in sent] == [True] * 10 + [False] * 5
        assert len(set(sent[:10])) == 1
        assert a.peers.states()[0].dropped_count == 5
        assert a.peers.send("c", Note(99))
        with pytest.raises(Overloaded):
            await a.peers.ask("b", Question("?"))
        await until(lambda: len(b.messages()) == 10 and len(c.messages()) == 1)
        monkeypatch.setattr("nacos_core.consensus.peers.outbox.PEER_QUEUE_BYTES_MAX", 1000)
        assert a.peers.send("b", Note(1, bytes(900)))
        assert not a.peers.send("b", Note(2, bytes(900)))
        await a.peers.drain()
        assert a.peers.send("b", Note(3, bytes(900))), "there is space again"


async def test_message_being_written_counts_for_the_queue_limit(
    network: MemoryNetwork, autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    a, b = PeerNode(network, "a"), PeerNode(network, "b")
    monkeypatch.setattr("nacos_core.consensus.peers.outbox.PEER_QUEUE_BYTES_MAX", 1000)
    async with a.running(), b.running():
        await connected(a, b)
        blocked = trio.Event()
        network.streams[0].send_stream.send_all_hook = blocked.wait
        assert a.peers.send("b", Note(1, bytes(900)))
        await trio.testing.wait_all_tasks_blocked()
        assert not a.peers.send("b", Note(2, bytes(900)))
        with trio.move_on_after(0.01) as scope:
            await a.peers.drain()
        assert scope.cancelled_caught, "not written yet"
        blocked.set()
        await a.peers.drain()
        assert a.peers.send("b", Note(3, bytes(900)))


async def test_long_queue_is_written_in_portions(network: MemoryNetwork, autojump_clock: MockClock) -> None:
    a, b = PeerNode(network, "a"), PeerNode(network, "b")
    writes_count = 0
    async with a.running(), b.running():
        await connected(a, b)

        pump = network.streams[0].send_stream.send_all_hook
        assert pump is not None

        async def count() -> None:
            nonlocal writes_count
            writes_count += 1
            await pump()

        network.streams[0].send_stream.send_all_hook = count
        for number in range(100):
            assert a.peers.send("b", Note(number, bytes(100_000)))
        await until(lambda: len(b.messages()) == 100)
        assert 5 <= writes_count <= 20
        with pytest.raises(FrameError, match="exceeds the limit"):
            a.peers.send("b", Note(1, bytes(PEER_FRAME_BYTES_MAX)))


async def test_node_with_another_id_is_not_accepted_as_the_member(
    network: MemoryNetwork, autojump_clock: MockClock, caplog: pytest.LogCaptureFixture
) -> None:
    a, c = PeerNode(network, "a"), PeerNode(network, "c", address=PeerAddress("b", 9849))
    async with a.running(), c.running():
        a.peers.set_members({"b": c.address})
        await trio.sleep(10)
        assert not a.peers.is_connected("b")
        assert len(a.events) > 5
        assert set(a.events) == {Event("mismatch", "b", "c")}
        assert warnings_of(caplog) == [
            "no connection to a member: b:9849 is node c and not node b: node=b address=b:9849"
        ], "logged once"
        assert c.messages() == []


@pytest.mark.parametrize(
    ("mine", "yours", "reason"),
    [
        ({"secret": b"x" * 16}, {}, SECRET_DIFFERS),
        ({"secret": None}, {}, "the accepting side has a cluster secret and the dialling side has none"),
        ({}, {"secret": None}, "the dialling side has a cluster secret and the accepting side has none"),
        (
            {"cluster_id": "red"},
            {"cluster_id": "blue"},
            "the dialling side belongs to cluster red, the accepting side to cluster blue",
        ),
    ],
)
async def test_refusal_is_logged_once_on_both_sides(
    mine: dict[str, object],
    yours: dict[str, object],
    reason: str,
    network: MemoryNetwork,
    autojump_clock: MockClock,
    caplog: pytest.LogCaptureFixture,
) -> None:
    a, b = PeerNode(network, "a", **mine), PeerNode(network, "b", **yours)  # type: ignore[arg-type]
    async with a.running(), b.running():
        a.dials(b)
        await trio.sleep(10)
        assert a.events == []
        assert b.events == []
        assert b.process_events_count == 0
        assert warnings_of(caplog) == [
            f"refused the connection of a peer: {reason}: address=127.0.0.1:1",
            f"no connection to a member: b:9849: refused: {reason}: node=b address=b:9849",
        ]
        with pytest.raises(HandshakeRefused, match=reason):
            await a.peers.call(b.address, Question("?"))


async def test_node_does_not_accept_itself_as_a_peer(network: MemoryNetwork, autojump_clock: MockClock) -> None:
    a = PeerNode(network, "a")
    async with a.running():
        a.peers.set_members({"b": a.address})
        with pytest.raises(HandshakeRefused, match="a node has met itself"):
            await a.peers.call(a.address, Question("?"))
        await trio.sleep(1)
        assert a.events == []


async def test_nodes_without_a_secret_connect_only_locally() -> None:
    for is_local in (True, False):
        network = MemoryNetwork(is_local=is_local)
        a, b = PeerNode(network, "a", secret=None), PeerNode(network, "b", secret=None)
        async with a.running(), b.running():
            if is_local:
                assert await a.peers.call(b.address, Question("?")) == Reply("?, a")
            else:
                with pytest.raises(HandshakeRefused, match="does not stay on one machine"):
                    await a.peers.call(b.address, Question("?"))


async def test_error_in_a_callback_is_raised(network: MemoryNetwork, autojump_clock: MockClock) -> None:
    a, b = PeerNode(network, "a"), PeerNode(network, "b")

    def fail(sender: str, message: msgspec.Struct) -> None:
        raise ZeroDivisionError

    b.callbacks.on_message = fail
    with pytest.RaisesGroup(ZeroDivisionError, flatten_subgroups=True):
        async with a.running(), b.running():
            await connected(a, b)
            a.peers.send("b", Note(1))
            await trio.sleep(5)


async def test_message_of_a_non_member_is_received(network: MemoryNetwork, autojump_clock: MockClock) -> None:
    a, b = PeerNode(network, "a"), PeerNode(network, "b")
    async with a.running(), b.running():
        await connected(a, b)
        a.peers.send("b", Note(1))
        await until(lambda: b.messages() == [Note(1)])
        assert b.peers.states() == []
        assert b.of("connected") == []


async def test_message_to_a_non_member_uses_its_connection(network: MemoryNetwork, autojump_clock: MockClock) -> None:
    """A removed node that reconnects must be notified, although no member dials it any more."""
    a, b = PeerNode(network, "a"), PeerNode(network, "b")
    async with a.running(), b.running():
        await connected(a, b)
        assert b.peers.send("a", Note(1))
        assert not b.peers.send("c", Note(1))
        await until(lambda: a.messages() == [Note(1)])
        assert a.of("message") == [Event("message", "b", Note(1))]
    assert not b.peers.send("a", Note(2)), "the connection is closed"


async def test_message_to_an_unreached_member_uses_its_connection(
    network: MemoryNetwork, autojump_clock: MockClock
) -> None:
    a, b = PeerNode(network, "a"), PeerNode(network, "b")
    async with a.running(), b.running():
        b.peers.set_members({"a": PeerAddress("nowhere", 1)})
        await connected(a, b)
        assert b.peers.send("a", Note(1))
        await until(lambda: a.messages() == [Note(1)])
        assert not b.peers.is_connected("a")
        assert b.peers.states()[0].dropped_count == 0


async def test_renew_compares_the_new_cluster_id(network: MemoryNetwork, autojump_clock: MockClock) -> None:
    a, b, c = PeerNode(network, "a"), PeerNode(network, "b"), PeerNode(network, "c", cluster_id="red")
    async with a.running(), b.running(), c.running():
        a.dials(b, c)
        b.dials(a)
        await until(lambda: len(a.of("connected")) == 2 and b.peers.is_connected("a"))
        a.cluster_id = "blue"
        a.peers.renew()
        await until(lambda: len(a.of("lost")) == 2 and b.of("lost"))
        await trio.sleep(5)
        assert a.peers.is_connected("b")
        assert b.peers.is_connected("a")
        assert not a.peers.is_connected("c"), "another cluster"


async def test_connection_lost_in_the_handshake_is_dialled_again(
    network: MemoryNetwork, autojump_clock: MockClock
) -> None:
    a = PeerNode(network, "a")
    seen: list[Connection] = []

    async def hang_up(connection: Connection) -> None:
        seen.append(connection)
        await connection.stream.receive_some()
        await connection.stream.aclose()

    listener = network.listen(PeerAddress("b", 9849))
    async with a.running(), trio.open_nursery() as nursery:
        nursery.start_soon(listener.serve, hang_up)
        a.peers.set_members({"b": listener.address})
        await until(lambda: len(seen) == 3)
        with pytest.raises(PeerUnreachable, match="during the handshake"):
            await a.peers.call(listener.address, Question("?"))
        nursery.cancel_scope.cancel()
    assert a.events == []
