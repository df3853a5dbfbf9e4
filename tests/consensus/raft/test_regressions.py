"""Minimal reproductions of errors found by the simulation."""

from nacos_core._core import Log, unpack
from nacos_core.consensus.raft.configuration import AddMember, Configuration, Member, MemberChange, RemoveMember
from nacos_core.consensus.raft.effects import Effect, Send, SendSnapshot
from nacos_core.consensus.raft.events import LogSynced, PeerLost, Received, Started, Tick
from nacos_core.consensus.raft.machine import Machine, bootstrap
from nacos_core.consensus.raft.messages import (
    AppendEntries,
    AppendResponse,
    Heartbeat,
    HeartbeatResponse,
    Message,
    RequestVote,
    VoteResponse,
)
from support.raft_cluster import Cluster

TWO = Configuration.make("c", [Member("a", "a:1", 2), Member("b", "b:1", 2)])


def machine(node_id: str, log: Log) -> Machine:
    return Machine(node_id=node_id, log=log, rng=lambda: 0.5)


def sent(effects: list[Effect]) -> list[Message]:
    return [effect.message for effect in effects if isinstance(effect, Send)]


def sync(server: Machine, log: Log, now: float) -> list[Effect]:
    synced = log.poll()
    return server.step(LogSynced(synced.index, synced.ticket), now)


def leader_of_two() -> tuple[Machine, Log]:
    """Return node a as leader of term 2, with a no-op at index 2 that b has not acknowledged."""
    log = Log.in_memory()
    bootstrap(log, TWO)
    server = machine("a", log)
    server.step(Started(), 0.0)
    assert any(isinstance(message, RequestVote) for message in sent(server.step(Tick(), server.deadline)))
    server.step(Received("b", VoteResponse(2, True, True)), 0.3)
    sync(server, log, 0.3)
    server.step(Received("b", VoteResponse(2, True)), 0.3)
    assert server.leading is not None
    return server, log


def test_probe_without_entries_is_accepted_by_follower() -> None:
    """Seed 1: a probe of a follower with a complete log contained bytes that its log rejected."""
    leader, log = leader_of_two()
    sync(leader, log, 0.3)
    leader.step(Received("b", AppendResponse(2, True, 1, 2)), 0.3)
    leader.step(PeerLost("b"), 0.31)
    effects = leader.step(Received("b", HeartbeatResponse(2, 1)), 0.32)
    (probe,) = (message for message in sent(effects) if isinstance(message, AppendEntries))
    assert (probe.prev_log_index, probe.last_index) == (2, 2)
    assert unpack(probe.entries) == []

    other_log = Log.in_memory()
    bootstrap(other_log, TWO)
    other_log.append(2, [b""])
    follower = machine("b", other_log)
    responses = sent(follower.step(Received("a", probe), 0.33))
    assert next(response for response in responses if isinstance(response, AppendResponse)).is_success


def test_lost_probe_is_resent_for_the_same_entry() -> None:
    """Seed 4: after losing its first message, a new leader went back to the first entry, and so to a snapshot."""
    leader, log = leader_of_two()
    log.save_snapshot(1, 1, b"")
    log.compact(1)
    assert leader.leading is not None
    assert leader.leading.progress["b"].next_index == 2
    effects = leader.step(Received("b", HeartbeatResponse(2, 1)), 0.5)
    assert not any(isinstance(effect, SendSnapshot) for effect in effects)
    (probe,) = (message for message in sent(effects) if isinstance(message, AppendEntries))
    assert probe.prev_log_index == 1


def test_old_message_does_not_remove_members() -> None:
    """Seed 4: a follower forgot all members after entries that begin before a compacted configuration."""
    log = Log.in_memory()
    bootstrap(log, TWO)
    log.append(1, [b"x", b"y"])
    follower = machine("b", log)
    follower.step(Received("a", Heartbeat(1, 3, 1)), 0.0)
    assert follower.state.commit_index == 3
    log.save_snapshot(2, 1, b"")
    log.compact(2)
    source = Log.in_memory()
    bootstrap(source, TWO)
    source.append(1, [b"x", b"y", b"z"])
    last_index, entries = source.pack(1, 4, 1 << 20)
    follower.step(Received("a", AppendEntries(1, 0, 0, last_index, 3, entries)), 0.1)
    assert log.last_index == 4
    assert follower.state.configuration == TWO


def test_write_of_readded_member_is_applied_once() -> None:
    """Found by test_raft_cluster.py: the removal deleted the member's session, and it sent the write
    again.
    """
    cluster = Cluster()
    cluster.bootstrap("a", "b", "c")
    cluster.start()
    cluster.elect("a")
    leader = cluster.nodes["a"]

    def change_members(change: MemberChange) -> None:
        leader.replica.change(change, lambda _: None, cluster.now)
        leader.work()

    cluster.write("c", "once")
    cluster.deliver(cluster.flights[0])
    change_members(RemoveMember("c"))
    cluster.deliver_all()
    assert leader.words.words == ["once"]
    change_members(AddMember(Member("c", "c:8848", 9849, "joining")))
    cluster.deliver_all()
    cluster.write("a", "later")
    cluster.deliver_all()
    assert [node.words.words for node in cluster.nodes.values()] == 3 * [["once", "later"]]
