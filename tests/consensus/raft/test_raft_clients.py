"""Results for clients: writes, sessions and confirmation of reads (the thesis, chapter 6)."""

from typing import Any

import msgspec
import pytest

from nacos_core.consensus.raft import snapshots
from nacos_core.consensus.raft.effects import SendSnapshot
from nacos_core.consensus.raft.entries import Request
from nacos_core.consensus.raft.jobs import RestoreSnapshot
from nacos_core.consensus.raft.messages import Forward, ForwardRefused
from nacos_core.consensus.raft.pending_reads import READ_RETRY_SECONDS, READ_WAIT_SECONDS, PendingReads
from nacos_core.consensus.raft.pending_writes import WRITE_RETRY_SECONDS, WRITE_WAIT_SECONDS, PendingWrites
from nacos_core.consensus.raft.sessions import REMOVED_MEMBERS_SESSIONS_COUNT_MAX, Disposition, Sessions
from nacos_core.consensus.raft.snapshots import Outgoing
from nacos_core.errors import NotReady, OutcomeUnknown, Overloaded
from support.raft_cluster import Cluster

COMMAND = msgspec.msgpack.encode("word")


def a_cluster() -> Cluster:
    cluster = Cluster()
    cluster.bootstrap("a", "b", "c")
    cluster.start()
    cluster.elect("a")
    return cluster


# --- writes --------------------------------------------------------------------------------------------------------


def a_write(now: float = 0.0) -> tuple[PendingWrites, list[Any]]:
    outcomes: list[Any] = []
    writes = PendingWrites()
    writes.add(COMMAND, outcomes.append, now)
    return writes, outcomes


def test_unsent_write_fails_as_not_applied() -> None:
    writes, outcomes = a_write()
    writes.expire(WRITE_WAIT_SECONDS)
    assert isinstance(outcomes[0], NotReady)


def test_sent_write_expires_with_unknown_outcome() -> None:
    writes, outcomes = a_write()
    assert [sequence for sequence, _ in writes.take_unsent(0.0)] == [1]
    writes.expire(WRITE_WAIT_SECONDS)
    assert isinstance(outcomes[0], OutcomeUnknown)
    assert str(outcomes[0]).startswith("outcome unknown: ")


def test_refused_write_fails_as_not_applied() -> None:
    writes, outcomes = a_write()
    list(writes.take_unsent(0.0))
    writes.handle_refusal(1, is_overloaded=False)
    writes.expire(WRITE_WAIT_SECONDS)
    assert isinstance(outcomes[0], NotReady)


def test_write_sent_twice_and_refused_once_has_unknown_outcome() -> None:
    writes, outcomes = a_write()
    list(writes.take_unsent(0.0))
    writes.send_all_again()
    list(writes.take_unsent(0.0))
    writes.handle_refusal(1, is_overloaded=True)
    assert outcomes == [], "the other one may have been appended"
    writes.handle_refusal(1, is_overloaded=False)
    writes.expire(WRITE_WAIT_SECONDS)
    assert isinstance(outcomes[0], OutcomeUnknown)


def test_write_without_response_is_sent_again() -> None:
    writes, _ = a_write()
    list(writes.take_unsent(0.0))
    assert writes.deadline == WRITE_RETRY_SECONDS
    writes.expire(WRITE_RETRY_SECONDS)
    assert [sequence for sequence, _ in writes.take_unsent(1.0)] == [1]


def test_expired_write_is_not_sent_to_a_new_leader() -> None:
    """After a pause of the process, the news of that leader may come before the timer."""
    writes, outcomes = a_write()
    list(writes.take_unsent(0.0))
    writes.send_all_again()
    assert writes.take_unsent(WRITE_WAIT_SECONDS) == []
    assert writes.deadline <= WRITE_WAIT_SECONDS
    writes.expire(WRITE_WAIT_SECONDS)
    assert isinstance(outcomes[0], OutcomeUnknown)


def test_write_is_completed_once() -> None:
    writes, outcomes = a_write()
    writes.applied(1, "done")
    writes.applied(1, "again")
    writes.fail_all("it stops")
    assert outcomes == ["done"]


def test_pending_writes_are_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("nacos_core.consensus.raft.pending_writes.PROPOSALS_BYTES_MAX", 2 * len(COMMAND))
    writes, outcomes = a_write()
    writes.add(COMMAND, outcomes.append, 0.0)
    writes.add(COMMAND, outcomes.append, 0.0)
    assert [type(outcome) for outcome in outcomes] == [Overloaded]
    writes.applied(1, "done")
    writes.add(COMMAND, outcomes.append, 0.0)
    assert [type(outcome) for outcome in outcomes] == [Overloaded, str], "there is space again"


def test_oldest_open_is_the_first_pending_write() -> None:
    writes, outcomes = a_write()
    writes.add(COMMAND, outcomes.append, 0.0)
    assert writes.oldest_open == 1
    writes.applied(2, "done")
    assert writes.oldest_open == 1
    writes.applied(1, "done")
    assert writes.oldest_open == 3


# --- sessions ------------------------------------------------------------------------------------------------------


def applied(
    sessions: Sessions, sequence: int, *, incarnation: int = 1, oldest_open: int = 1, origin: str = "a"
) -> bool:
    request = Request(origin, incarnation, sequence, oldest_open)
    if sessions.begin(request) is Disposition.DUPLICATE:
        return False
    sessions.remember(request, f"result {sequence}")
    return True


def test_request_is_applied_once() -> None:
    sessions = Sessions()
    assert applied(sessions, 1)
    assert not applied(sessions, 1)
    assert applied(sessions, 1, origin="b")
    assert sessions.results("a", 1) == {1: "result 1"}


def test_requests_are_applied_in_any_order() -> None:
    sessions = Sessions()
    assert applied(sessions, 3)
    assert applied(sessions, 1)
    assert not applied(sessions, 3)


def test_forgotten_request_is_not_applied_again() -> None:
    sessions = Sessions()
    applied(sessions, 1)
    applied(sessions, 5, oldest_open=5)
    assert sessions.results("a", 1) == {5: "result 5"}
    assert not applied(sessions, 1)


def test_new_incarnation_replaces_the_session() -> None:
    sessions = Sessions()
    applied(sessions, 1)
    assert applied(sessions, 1, incarnation=2)
    assert not applied(sessions, 2, incarnation=1)
    assert (sessions.results("a", 1), sessions.results("a", 2)) == ({}, {1: "result 1"})


def test_requests_begin_together_only_if_all_are_new() -> None:
    sessions = Sessions()
    assert sessions.begin_all("a", 1, [2, 4], 2)
    sessions.remember_all("a", 1, [2, 4], ["result 2", "result 4"])
    for known in ([2, 3], [3, 4, 5], [3, 4], [1, 3]):
        assert not sessions.begin_all("a", 1, known, 2), known
    assert sessions.begin_all("a", 1, [3, 5], 4)
    assert sessions.results("a", 1) == {4: "result 4"}
    sessions.remember_all("a", 1, [3, 5], ["result 3", "result 5"])
    assert sessions.results("a", 1) == {4: "result 4", 5: "result 5"}


def test_result_below_oldest_open_is_not_stored() -> None:
    """All requests of a batch are registered before the first of them has a result."""
    sessions = Sessions()
    first, second, third = Request("a", 1, 1, 1), Request("a", 1, 5, 5), Request("b", 1, 1, 1)
    for request in (first, second, third, msgspec.structs.replace(third, incarnation=2, sequence=9)):
        assert sessions.begin(request) is Disposition.APPLY
    for request in (first, second, third):
        sessions.remember(request, "result")
    assert sessions.to_data() == {"a": (1, 5, {5: "result"}), "b": (2, 1, {})}


def test_request_of_readded_member_is_not_applied_again() -> None:
    sessions = Sessions()
    applied(sessions, 1)
    sessions.members_are(("b",))
    sessions = Sessions.from_data(sessions.to_data())
    sessions.members_are(("b",))
    sessions.members_are(("a", "b"))
    assert not applied(sessions, 1)
    assert applied(sessions, 2)


def test_sessions_of_the_last_removed_members_are_kept() -> None:
    sessions = Sessions()
    names = [f"n{number:02}" for number in range(REMOVED_MEMBERS_SESSIONS_COUNT_MAX + 2)]
    for name in names:
        applied(sessions, 1, origin=name)
    for name in reversed(names):
        sessions.members_are(tuple(other for other in names if other < name))
    again = Sessions.from_data(sessions.to_data())
    again.members_are(())
    assert list(again.to_data()) == list(sessions.to_data()) == sorted(names, reverse=True)[2:]


def test_sessions_survive_a_snapshot() -> None:
    sessions = Sessions()
    applied(sessions, 2, oldest_open=2)
    again = Sessions.from_data(sessions.to_data())
    assert not applied(again, 2, oldest_open=2)
    assert not applied(again, 1)
    assert applied(again, 3)


# --- confirmation of reads -----------------------------------------------------------------------------------------


def test_read_completes_after_its_index_is_applied() -> None:
    outcomes: list[Any] = []
    reads = PendingReads(incarnation=1)
    reads.add(outcomes.append, 0.0)
    (read_id,) = reads.take_unsent(0.0)
    reads.set_index(read_id, 5)
    reads.applied(4)
    assert (outcomes, reads.has_ready_reads(4), reads.has_ready_reads(5)) == ([], False, True)
    reads.applied(5)
    assert outcomes == [None]


def test_unconfirmed_read_is_retried_until_it_expires() -> None:
    outcomes: list[Any] = []
    reads = PendingReads(incarnation=1)
    reads.add(outcomes.append, 0.0)
    (read_id,) = reads.take_unsent(0.0)
    reads.set_index(read_id, None)
    assert reads.deadline == READ_RETRY_SECONDS
    reads.expire(READ_RETRY_SECONDS)
    assert reads.take_unsent(READ_RETRY_SECONDS) == [read_id]
    reads.expire(READ_WAIT_SECONDS)
    assert isinstance(outcomes[0], NotReady)


def test_read_ids_differ_between_incarnations() -> None:
    before, after = PendingReads(incarnation=1), PendingReads(incarnation=2)
    for reads in (before, after):
        reads.add(lambda _: None, 0.0)
    assert before.take_unsent(0.0) != after.take_unsent(0.0)


# --- a whole server ------------------------------------------------------------------------------------------------


def test_write_at_follower_completes_when_applied_there() -> None:
    cluster, outcomes = a_cluster(), list[Any]()
    cluster.write("b", "one", outcomes.append)
    cluster.deliver_all()
    assert outcomes == [1]
    assert cluster.nodes["b"].words.words == ["one"]


def test_duplicate_forwarded_write_is_applied_once() -> None:
    cluster, outcomes = a_cluster(), list[Any]()
    cluster.write("b", "one", outcomes.append)
    (forward,) = [flight for flight in cluster.flights if isinstance(flight.message, Forward)]
    cluster.hand_over(forward)
    cluster.deliver_all()
    assert cluster.nodes["a"].log.last_index == 4, "the log contains it twice"
    assert all(node.words.words in (["one"], []) for node in cluster.nodes.values())
    assert outcomes == [1]


def test_duplicates_in_one_batch_are_applied_once() -> None:
    cluster = a_cluster()
    cluster.write("b", "one")
    (forward,) = [flight for flight in cluster.flights if isinstance(flight.message, Forward)]
    cluster.hand_over(forward)
    cluster.deliver(forward)
    for flight in [flight for flight in cluster.flights if flight.to == "c"]:
        cluster.deliver(flight)
    cluster.deliver([flight for flight in cluster.flights if flight.sender == "c"][-1])
    assert cluster.nodes["a"].replica.last_applied == 4
    assert cluster.nodes["a"].words.words == ["one"]


def test_follower_refuses_forwarded_write() -> None:
    cluster = a_cluster()
    cluster.send("b", "c", Forward(1, 1, 1, msgspec.Raw(COMMAND)))
    cluster.deliver(cluster.flights[-1])
    assert cluster.flights[-1].message == ForwardRefused(1, 1, False)


def test_overloaded_leader_refuses_forwarded_write(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("nacos_core.consensus.raft.replica.UNCOMMITTED_ENTRIES_MAX", 0)
    cluster, outcomes = a_cluster(), list[Any]()
    cluster.write("a", "one")
    cluster.write("b", "two", outcomes.append)
    (forward,) = [flight for flight in cluster.flights if isinstance(flight.message, Forward)]
    cluster.deliver(forward)
    cluster.deliver_all()
    assert [type(outcome) for outcome in outcomes] == [Overloaded]
    assert cluster.nodes["a"].words.words == ["one"]


def test_write_during_transfer_goes_to_the_new_leader() -> None:
    cluster, outcomes = a_cluster(), list[Any]()
    cluster.nodes["a"].replica.transfer("b", cluster.now)
    cluster.write("a", "one", outcomes.append)
    assert cluster.nodes["a"].log.last_index == 2
    cluster.nodes["a"].work()
    cluster.deliver_all()
    assert (cluster.leaders, outcomes) == (["b"], [1])


def test_forwarded_write_survives_a_failed_transfer() -> None:
    cluster, outcomes = a_cluster(), list[Any]()
    cluster.nodes["c"].crash()
    cluster.nodes["a"].replica.transfer("c", cluster.now)
    cluster.write("b", "one", outcomes.append)
    cluster.deliver_all()
    for _ in range(7):
        cluster.tick("a")
        cluster.deliver_all()
    assert outcomes == [1]


def test_write_applied_by_snapshot_is_completed() -> None:
    """C sends a write, is cut off before it receives the entry, and then receives it in a snapshot."""
    cluster, outcomes = a_cluster(), list[Any]()
    cluster.write("c", "one", outcomes.append)
    cluster.deliver(cluster.flights[-1])
    cluster.cut_off.add("c")
    cluster.flights = [flight for flight in cluster.flights if flight.to != "c"]
    cluster.deliver_all()
    cluster.nodes["a"].take_snapshot()
    assert outcomes == []
    cluster.cut_off.clear()
    for _ in range(6):
        cluster.tick("a")
        cluster.deliver_all()
    assert outcomes == [1]


def test_snapshot_contains_state_sessions_and_members() -> None:
    cluster = a_cluster()
    cluster.write("a", "one")
    cluster.deliver_all()
    cluster.nodes["a"].take_snapshot()
    saved = cluster.nodes["a"].log.load_snapshot()
    assert saved is not None
    snapshot = snapshots.decode(saved[2])
    assert (snapshot.index, snapshot.sessions) == (3, {"a": (1, 1, {1: 1})})
    assert snapshot.configuration == cluster.nodes["a"].replica.machine.state.configuration
    cluster.nodes["a"].crash()
    cluster.nodes["a"].start()
    assert cluster.nodes["a"].words.words == ["one"]


def test_invalid_snapshot_is_refused() -> None:
    with pytest.raises(ValueError, match="invalid snapshot"):
        snapshots.decode(b"nonsense")


def test_leader_snapshot_waits_for_the_own_snapshot() -> None:
    """The log rejects a snapshot older than its latest one."""
    cluster = a_cluster()
    replica = cluster.nodes["b"].replica
    replica._schedule.begin()
    replica._to_restore = job = RestoreSnapshot(9, 2, bytearray())
    replica._restore_unless_saving()
    assert replica.take_jobs() == []
    replica.snapshot_saved(1)
    assert replica.take_jobs() == [job]


def test_new_receiver_gets_the_newest_snapshot_once() -> None:
    outgoing = Outgoing()
    assert outgoing.request_piece(SendSnapshot("b", 2, 0), 5)
    assert not outgoing.request_piece(SendSnapshot("b", 2, 0), 5), "it is being loaded"
    outgoing.loaded((5, 2, b"old"))
    assert [(to, piece.snapshot_index) for to, piece in outgoing.take_pieces()] == [("b", 5)]
    assert outgoing.request_piece(SendSnapshot("c", 2, 0), 9)
    outgoing.loaded((9, 2, b"new"))
    assert [(to, piece.snapshot_index) for to, piece in outgoing.take_pieces()] == [("c", 9)]
