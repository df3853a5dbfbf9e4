"""Entries, commits and snapshots, event by event (sections 5.3, 5.4.2 and 7 of the paper)."""

import pytest

from nacos_core._core import Log
from nacos_core.consensus.raft.configuration import CONFIGURATION_BYTE
from nacos_core.consensus.raft.effects import Committed, InstallKeptSnapshot, KeepSnapshotPiece, Send, SendSnapshot
from nacos_core.consensus.raft.events import PeerLost, Proposed, Received, SnapshotInstalled
from nacos_core.consensus.raft.messages import (
    AppendEntries,
    AppendResponse,
    Heartbeat,
    HeartbeatResponse,
    InstallSnapshot,
    SnapshotResponse,
)
from nacos_core.consensus.raft.progress import APPENDS_IN_FLIGHT_MAX
from support.raft_cluster import members
from support.raft_machine import Server, a_follower, a_leader, an_established_leader, matches

ABC = ("a", "b", "c")


def packed(*entries: tuple[int, bytes]) -> bytes:
    """Return entries in the format in which a leader sends them."""
    log = Log.in_memory()
    for term, payload in entries:
        log.append(term, [payload])
    return log.pack(1, log.last_index, 1 << 20)[1]


def entries(term: int, prev: tuple[int, int], *added: tuple[int, bytes], commit: int = 0) -> AppendEntries:
    blob = packed(*added) if added else b""
    return AppendEntries(term, *prev, prev[0] + len(added), commit, blob)


def terms(server: Server) -> list[int | None]:
    return [server.log.term_at(index) for index in range(server.log.first_index, server.log.last_index + 1)]


# --- followers -----------------------------------------------------------------------------------------------------


def test_entries_are_appended_after_a_matching_entry() -> None:
    server = a_follower("a", of="b", members=ABC)
    response = AppendResponse(2, True, 1, 3)
    assert server.receives("b", entries(2, (1, 1), (2, b"x"), (2, b"y"))) == [("b", response)]
    assert terms(server) == [1, 2, 2]


def test_probe_without_entries_gets_a_response() -> None:
    server = a_follower("a", of="b", members=ABC)
    assert server.receives("b", entries(2, (1, 1))) == [("b", AppendResponse(2, True, 1, 1))]
    assert server.receives("b", entries(2, (4, 2))) == [("b", AppendResponse(2, False, 4, 1))]


def test_refusal_contains_the_conflicting_term() -> None:
    """It lets the leader skip back a whole term at a time (section 5.3)."""
    server = a_follower("a", of="b", members=ABC, terms=[1, 2, 2, 2], term=5)
    response = AppendResponse(5, False, 4, 4, conflict_term=2, conflict_first_index=2)
    assert server.receives("b", entries(5, (4, 3), (5, b"x"))) == [("b", response)]
    assert terms(server) == [1, 2, 2, 2]


def test_conflicting_entries_are_truncated() -> None:
    server = a_follower("a", of="b", members=ABC, terms=[1, 2, 2, 2], term=5)
    server.receives("b", entries(5, (1, 1), (2, b""), (4, b"x")))
    assert terms(server) == [1, 2, 4]


def test_old_message_does_not_truncate_newer_entries() -> None:
    server = a_follower("a", of="b", members=ABC)
    server.receives("b", entries(2, (1, 1), (2, b"x"), (2, b"y")))
    server.receives("b", entries(2, (1, 1), (2, b"x")))
    assert terms(server) == [1, 2, 2]


def test_response_waits_until_entries_are_durable() -> None:
    server = a_follower("a", of="b", members=ABC)
    (send,) = server.step(Received("b", entries(2, (1, 1), (2, b"x"))))
    assert isinstance(send, Send)
    assert send.after_ticket == server.log.ticket


def test_follower_commits_entries_that_it_has() -> None:
    server = a_follower("a", of="b", members=ABC)
    server.receives("b", entries(2, (1, 1), (2, b"x"), commit=9))
    assert server.state.commit_index == 2
    assert Committed(2) in server.effects


def test_follower_commits_only_matching_entries() -> None:
    """Figure 2: min(leaderCommit, index of last new entry). Later entries in its log may differ."""
    server = a_follower("a", of="b", members=ABC, terms=[1, 2, 2, 2], term=5)
    server.receives("b", entries(5, (1, 1), (2, b""), commit=4))
    assert server.state.commit_index == 2


def test_heartbeat_advances_the_commit_index() -> None:
    server = a_follower("a", of="b", members=ABC, terms=[1, 2])
    assert server.receives("b", Heartbeat(2, 2, 7)) == [("b", HeartbeatResponse(2, 7, takes_offers=True))]
    assert server.state.commit_index == 2
    assert server.receives("b", Heartbeat(2, 1, 0)) == [], "round 0 requests no response"
    assert server.state.commit_index == 2, "the commit index never goes back"


def test_committed_entries_are_never_replaced() -> None:
    server = a_follower("a", of="b", members=ABC, terms=[1, 2, 2])
    server.receives("b", Heartbeat(2, 3, 0))
    assert server.receives("b", entries(3, (1, 1), (3, b"x"), (3, b"x"), (3, b"x"))) == []
    assert server.state.has_other_history
    assert terms(server) == [1, 2, 2]


@pytest.mark.parametrize("blob", [b"nonsense", packed((2, b"x"), (2, bytes([CONFIGURATION_BYTE]) + b"nonsense"))])
def test_invalid_entries_do_not_change_the_log(blob: bytes) -> None:
    server = a_follower("a", of="b", members=ABC)
    with pytest.raises(ValueError, match=r"malformed|configuration"):
        server.receives("b", AppendEntries(2, 1, 1, 3, 3, blob))
    assert (terms(server), server.state.commit_index, server.state.configuration) == ([1], 0, members(*ABC))


def test_entries_before_the_compacted_part_keep_the_members() -> None:
    server = a_follower("a", of="b", members=ABC, terms=[1, 2, 2])
    server.receives("b", Heartbeat(2, 3, 0))
    server.log.save_snapshot(2, 2, b"state")
    server.log.compact(2)
    server.receives("b", entries(2, (1, 1), (2, b""), (2, b""), (2, b"x")))
    assert terms(server) == [2, 2]
    assert server.state.configuration == members(*ABC)


# --- leaders -------------------------------------------------------------------------------------------------------


def test_new_leader_appends_a_no_op() -> None:
    """Section 8 of the paper."""
    server = a_leader(*ABC)
    assert terms(server) == [1, 2]
    assert server.log.slice(2, 2, 1)[0][2] == b""


def test_entries_are_sent_without_waiting_for_responses() -> None:
    server = an_established_leader(*ABC)
    for number in range(3):
        sent = [to for to, message in _appends(server.step(Proposed([b"%d" % number])))]
        assert sent == ["b", "c"]


def test_messages_in_flight_are_limited() -> None:
    server = an_established_leader(*ABC)
    for _ in range(APPENDS_IN_FLIGHT_MAX):
        server.step(Proposed([b"x"]))
    assert _appends(server.step(Proposed([b"x"]))) == []


def test_message_size_is_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("nacos_core.consensus.raft.leader.APPEND_BYTES_MAX", 1000)
    server = an_established_leader(*ABC)
    sent = [message for to, message in _appends(server.step(Proposed([bytes(300)] * 10))) if to == "b"]
    assert len(sent) > 1
    assert sent[-1].last_index == server.log.last_index
    assert [message.prev_log_index for message in sent[1:]] == [message.last_index for message in sent[:-1]]


def test_leader_counts_for_commits_after_its_sync() -> None:
    server = an_established_leader(*ABC)
    server.step(Proposed([b"x"]))
    server.step(Received("b", matches(server)))
    assert server.state.commit_index == 2, "the leader's own disk has not synced"
    server.sync()
    assert server.state.commit_index == 3


def test_majority_of_followers_commits_without_the_leader() -> None:
    server = an_established_leader(*ABC)
    server.step(Proposed([b"x"]))
    server.step(Received("b", matches(server)))
    server.step(Received("c", matches(server)))
    assert server.state.commit_index == 3, "two of three have it, regardless of the leader's disk"


def test_entry_of_an_older_term_is_not_committed_alone() -> None:
    """Section 5.4.2 and figure 8."""
    server = a_leader("a", "b", "c", "d", "e", terms=[1, 2])
    for follower in ("b", "c", "d"):
        server.receives(follower, matches(server, 2))
    assert server.state.commit_index == 0
    for follower in ("b", "c"):
        server.receives(follower, matches(server, 3))
    assert server.state.commit_index == 3


def test_commit_is_announced_to_followers_at_once() -> None:
    server = an_established_leader(*ABC)
    server.step(Proposed([b"x"]))
    server.sync()
    assert server.receives("b", matches(server)) == [("b", Heartbeat(2, 3, 0))]
    assert server.receives("c", matches(server)) == [("c", Heartbeat(2, 3, 0))], (
        "also to a follower that responds later"
    )
    assert server.receives("c", matches(server)) == []


def test_heartbeat_commit_index_is_limited_to_the_match_index() -> None:
    server = a_leader(*ABC)
    server.receives("b", matches(server))
    beats = {to: message for to, message in server.times_out() if isinstance(message, Heartbeat)}
    assert (server.state.commit_index, beats["b"].commit_index, beats["c"].commit_index) == (2, 2, 0)


def test_refusal_moves_the_leader_back_by_one_term() -> None:
    server = a_leader(*ABC, terms=[1, 1, 4, 4, 5, 5])
    refusal = AppendResponse(6, False, 6, 7, conflict_term=4, conflict_first_index=3)
    ((_, message),) = _appends_of(server.receives("b", refusal))
    assert message.prev_log_index == 4, "the last of term 4, which both have"
    refusal = AppendResponse(6, False, 4, 7, conflict_term=3, conflict_first_index=2)
    ((_, message),) = _appends_of(server.receives("b", refusal))
    assert message.prev_log_index == 1, "the leader has nothing of term 3"


def test_follower_with_a_short_log_gets_the_missing_entries() -> None:
    server = a_leader(*ABC, terms=[1, 1, 1, 1])
    ((_, message),) = _appends_of(server.receives("b", AppendResponse(2, False, 4, 2)))
    assert (message.prev_log_index, message.last_index) == (2, 5)


def test_overtaken_response_is_ignored() -> None:
    server = an_established_leader(*ABC)
    assert server.receives("b", AppendResponse(2, False, 1, 0)) == []
    assert server.receives("b", AppendResponse(2, True, 0, 1)) == []
    assert server.machine.leading is not None
    assert server.machine.leading.progress["b"].match_index == 2


def test_lost_entries_are_sent_again() -> None:
    server = an_established_leader(*ABC)
    server.step(Proposed([b"x"]))
    server.now += 0.2
    ((_, message),) = _appends_of(server.receives("b", HeartbeatResponse(2, 1)))
    assert (message.prev_log_index, message.last_index) == (2, 3)


def test_lost_probe_is_sent_again_for_the_same_entry() -> None:
    """It must not restart at entry 1, where the log may be compacted."""
    server = a_leader(*ABC, terms=[1, 1, 1])
    server.now += 0.2
    ((_, message),) = _appends_of(server.receives("b", HeartbeatResponse(2, 1)))
    assert (message.prev_log_index, message.last_index) == (3, 4)


def test_entries_are_resent_after_a_lost_connection() -> None:
    server = an_established_leader(*ABC)
    server.step(Proposed([b"x"]))
    server.step(PeerLost("b"))
    ((_, message),) = _appends_of(server.receives("b", HeartbeatResponse(2, 1)))
    assert (message.prev_log_index, message.last_index) == (2, 3)


@pytest.mark.parametrize("message", [AppendResponse(2, True, 1, 99), SnapshotResponse(2, 99, 0, True)])
def test_response_beyond_the_leader_log_is_refused(message: AppendResponse | SnapshotResponse) -> None:
    server = an_established_leader(*ABC)
    with pytest.raises(ValueError, match="the leader's log ends at 2"):
        server.receives("b", message)
    assert server.state.commit_index == 2


def test_refusal_never_moves_the_leader_forward() -> None:
    server = an_established_leader(*ABC)
    server.receives("b", AppendResponse(2, False, 9, 8))
    assert server.effects == []
    server = a_leader(*ABC)
    ((_, message),) = _appends_of(server.receives("b", AppendResponse(2, False, 1, 50)))
    assert (message.prev_log_index, message.last_index) == (0, 2)


def test_response_of_a_non_member_is_not_counted() -> None:
    server = a_leader(*ABC)
    server.receives("stranger", matches(server))
    assert server.state.commit_index == 0


def test_leader_log_is_never_truncated() -> None:
    server = an_established_leader(*ABC, terms=[1, 1, 1])
    with pytest.raises(ValueError, match="which this server leads"):
        server.receives("b", entries(2, (1, 1), (2, b"other")))
    assert terms(server) == [1, 1, 1, 2]


# --- snapshots -----------------------------------------------------------------------------------------------------


def test_follower_without_compacted_entries_gets_a_snapshot() -> None:
    server = a_leader("a", "b", "c", terms=[1, 1, 1])
    server.receives("b", matches(server))
    server.log.save_snapshot(4, 2, b"state")
    server.log.compact(4)
    server.receives("c", AppendResponse(2, False, 3, 0))
    assert SendSnapshot("c", 2, 0) in server.effects
    server.receives("c", SnapshotResponse(2, 4, 100, False))
    assert SendSnapshot("c", 2, 100) in server.effects
    server.receives("c", SnapshotResponse(2, 4, 100, False))
    assert server.effects == [], "a duplicate response does not start a second piece"
    server.step(Proposed([b"x"]))
    assert [to for to, _ in _appends(server.effects)] == ["b"]
    server.receives("c", SnapshotResponse(2, 4, 0, False))
    assert SendSnapshot("c", 2, 0) in server.effects, "it has lost its pieces"
    ((to, message),) = _appends_of(server.receives("c", SnapshotResponse(2, 4, 0, True)))
    assert (to, message.prev_log_index, message.last_index) == ("c", 4, 5)


def test_lost_snapshot_piece_is_sent_again() -> None:
    server = a_leader("a", "b", "c", terms=[1, 1, 1])
    server.receives("b", matches(server))
    server.log.save_snapshot(4, 2, b"state")
    server.log.compact(4)
    server.receives("c", AppendResponse(2, False, 3, 0))
    server.receives("c", HeartbeatResponse(2, 1))
    assert SendSnapshot("c", 2, 0) not in server.effects
    server.now += 0.2
    server.receives("c", HeartbeatResponse(2, 2))
    assert SendSnapshot("c", 2, 0) in server.effects


def a_piece(offset: int, data: bytes, *, is_last: bool = False, term: int = 2) -> InstallSnapshot:
    return InstallSnapshot(term, 9, 2, offset, is_last, data)


def test_snapshot_pieces_are_stored_once_and_in_order() -> None:
    server = a_follower("a", of="b", members=ABC)
    assert server.receives("b", a_piece(0, b"123")) == [("b", SnapshotResponse(2, 9, 3, False))]
    assert KeepSnapshotPiece(0, b"123") in server.effects
    for piece in (a_piece(0, b"123"), a_piece(7, b"x")):
        assert server.receives("b", piece) == [("b", SnapshotResponse(2, 9, 3, False))]
        assert not [effect for effect in server.effects if isinstance(effect, KeepSnapshotPiece)]
    assert server.receives("b", a_piece(3, b"45", is_last=True)) == []
    assert InstallKeptSnapshot(9, 2) in server.effects


def test_snapshot_pieces_of_two_leaders_are_not_mixed() -> None:
    server = a_follower("a", of="b", members=ABC)
    server.receives("b", a_piece(0, b"123"))
    assert server.receives("c", a_piece(3, b"45", term=3)) == [("c", SnapshotResponse(3, 9, 0, False))]
    server.receives("c", a_piece(0, b"ab", term=3))
    assert KeepSnapshotPiece(0, b"ab") in server.effects


def test_log_is_unchanged_while_a_snapshot_is_restored() -> None:
    server = a_follower("a", of="b", members=ABC)
    server.receives("b", a_piece(0, b"123", is_last=True))
    assert server.receives("b", entries(2, (1, 1), (2, b"x"), commit=2)) == []
    assert server.receives("b", Heartbeat(2, 1, 3)) == [("b", HeartbeatResponse(2, 3, takes_offers=True))]
    assert (server.log.last_index, server.state.commit_index) == (1, 0)
    assert server.times_out() == [], "and it does not campaign"


def test_restored_snapshot_is_acknowledged_with_its_members() -> None:
    server = a_follower("a", of="b", members=ABC)
    server.receives("b", a_piece(0, b"123", is_last=True))
    server.log.save_snapshot(9, 2, b"123")
    server.step(SnapshotInstalled(9, 2, members("a", "b").encode()))
    sends = [effect for effect in server.effects if isinstance(effect, Send)]
    assert [(send.to, send.message, send.after_ticket) for send in sends] == [
        ("b", SnapshotResponse(2, 9, 0, True), server.log.ticket)
    ]
    assert (server.state.commit_index, server.state.configuration) == (9, members("a", "b"))
    assert server.machine.deadline < float("inf")


def test_unneeded_snapshot_is_acknowledged_after_the_sync() -> None:
    """A crash could lose committed entries that are not durable here, and the leader would not send them again."""
    server = a_follower("a", of="b", members=ABC)
    server.step(Received("b", entries(2, (1, 1), *[(2, b"x")] * 9, commit=10)))
    (send,) = server.step(Received("b", a_piece(0, b"123")))
    assert isinstance(send, Send)
    assert (send.message, send.after_ticket) == (SnapshotResponse(2, 9, 0, True), server.log.ticket)


def _appends(effects: object) -> list[tuple[str, AppendEntries]]:
    return _appends_of([(effect.to, effect.message) for effect in effects if isinstance(effect, Send)])  # type: ignore[attr-defined]


def _appends_of(sent: object) -> list[tuple[str, AppendEntries]]:
    return [(to, message) for to, message in sent if isinstance(message, AppendEntries)]  # type: ignore[attr-defined]
