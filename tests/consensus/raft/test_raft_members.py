"""Membership, leadership transfer and linearizable reads, event by event (the thesis, chapters 3.10, 4 and 6.4)."""

import pytest

from nacos_core._core import Log
from nacos_core.consensus.raft.configuration import (
    AddMember,
    Configuration,
    Member,
    MemberChange,
    MembershipChangeError,
    MoveMember,
    PromoteMember,
    RemoveMember,
)
from nacos_core.consensus.raft.effects import (
    ChangeResult,
    ConfigurationChanged,
    ProposalRefused,
    ReadIndexResult,
    Removed,
    Send,
)
from nacos_core.consensus.raft.events import ChangeRequested, Proposed, ReadRequested, Received, Tick, TransferRequested
from nacos_core.consensus.raft.machine import bootstrap
from nacos_core.consensus.raft.messages import (
    AppendEntries,
    Heartbeat,
    HeartbeatResponse,
    Message,
    NotMember,
    ReadIndexRequest,
    ReadIndexResponse,
    RequestVote,
    TimeoutNow,
    VoteResponse,
)
from nacos_core.consensus.raft.state import Role
from support.raft_cluster import log_of, members
from support.raft_machine import Server, a_follower, a_leader, a_server, an_established_leader, matches

ABC = ("a", "b", "c")
D = Member("d", "d:8848", 9849, "joining")


def change(server: Server, wanted: MemberChange) -> ChangeResult:
    effects = server.step(ChangeRequested(7, wanted))
    (decided,) = [effect for effect in effects if isinstance(effect, ChangeResult)]
    return decided


def voters(server: Server) -> tuple[str, ...]:
    assert server.state.configuration is not None
    return server.state.configuration.voters


def sent(server: Server) -> list[tuple[str, Message]]:
    return [(effect.to, effect.message) for effect in server.effects if isinstance(effect, Send)]


# --- changes -------------------------------------------------------------------------------------------------------


def test_change_waits_for_a_commit_of_the_own_term() -> None:
    server = a_leader(*ABC)
    assert "just been elected" in change(server, RemoveMember("c")).refusal
    server.receives("b", matches(server))
    assert change(server, RemoveMember("c")) == ChangeResult(7, 3)


def test_only_one_change_at_a_time() -> None:
    server = an_established_leader(*ABC)
    change(server, RemoveMember("c"))
    assert "under way" in change(server, RemoveMember("b")).refusal


def test_only_the_leader_changes_members() -> None:
    assert change(a_server(*ABC), RemoveMember("c")).refusal == "this node does not lead"


def test_change_takes_effect_when_appended() -> None:
    """It does not have to be committed first (the thesis, section 4.1)."""
    server = an_established_leader(*ABC)
    change(server, RemoveMember("c"))
    assert (voters(server), server.state.commit_index) == (("a", "b"), 2)
    assert ConfigurationChanged(3, members("a", "b")) in server.effects
    assert [to for to, message in sent(server) if isinstance(message, AppendEntries)] == ["b"]


def test_truncated_configuration_is_reverted() -> None:
    server = a_follower("a", of="b", members=ABC)
    leader = an_established_leader("b", "a", "c")
    change(leader, RemoveMember("c"))
    (message,) = [message for to, message in sent(leader) if to == "a" and isinstance(message, AppendEntries)]
    server.receives("b", AppendEntries(2, 1, 1, 2, 0, leader.log.pack(2, 2, 1000)[1]))
    server.receives("b", message)
    assert voters(server) == ("a", "b")
    server.receives("c", AppendEntries(3, 2, 2, 3, 0, a_log_entry_of(3)))
    assert voters(server) == ABC


def a_log_entry_of(term: int) -> bytes:
    server = a_leader(*ABC, terms=[1, term - 1] if term > 2 else [1])
    return server.log.pack(server.log.last_index, server.log.last_index, 1000)[1]


def test_new_member_becomes_voter_after_catching_up() -> None:
    server = an_established_leader(*ABC)
    change(server, AddMember(D))
    for follower in ("b", "c"):
        server.receives(follower, matches(server))
    assert voters(server) == ABC
    server.receives("d", matches(server, 1))
    assert voters(server) == ABC, "it lacks committed entries"
    server.receives("d", matches(server))
    assert voters(server) == (*ABC, "d")


def test_learner_is_not_promoted() -> None:
    server = an_established_leader(*ABC, learners=["l"])
    server.receives("l", matches(server))
    server.receives("l", HeartbeatResponse(2, 1))
    assert voters(server) == ABC


def test_learners_do_not_count_for_commits() -> None:
    server = a_leader(*ABC, learners=["l"])
    server.receives("l", matches(server))
    assert server.state.commit_index == 0


def test_removed_leader_leads_until_the_removal_is_committed() -> None:
    server = an_established_leader(*ABC)
    change(server, RemoveMember("a"))
    server.sync()
    server.receives("b", matches(server))
    assert (server.state.role, server.state.commit_index) == (Role.LEADER, 2), "it does not count itself"
    server.receives("c", matches(server))
    assert (server.state.role, server.state.commit_index) == (Role.FOLLOWER, 3)
    assert Removed() in server.effects
    assert [to for to, message in sent(server) if message == TimeoutNow(2)] == ["b"], "one of them campaigns at once"
    assert server.machine.deadline == float("inf")


def test_removed_member_is_notified_after_the_commit() -> None:
    server = an_established_leader(*ABC)
    change(server, RemoveMember("c"))
    assert NotMember(2, 3) not in [message for _, message in sent(server)]
    server.sync()
    server.receives("b", matches(server))
    assert ("c", NotMember(2, 3)) in sent(server)


def test_vote_request_of_removed_member_is_answered() -> None:
    server = an_established_leader(*ABC)
    change(server, RemoveMember("c"))
    server.sync()
    server.receives("b", matches(server))
    responses = server.receives("c", RequestVote(9, 2, 2))
    assert responses == [("c", VoteResponse(2, False)), ("c", NotMember(2, 3))]
    assert server.machine.current_term == 2


def test_removal_committed_before_the_start_is_announced() -> None:
    log = log_of(1, configuration=members(*ABC))
    log.append(1, [members("a", "b").encode()])
    log.commit(2)
    assert ("c", NotMember(1, 2)) in Server("a", log).receives("c", RequestVote(9, 1, 1, is_pre_vote=True))


def test_server_without_configuration_never_campaigns() -> None:
    """The log of a joining node can be truncated completely."""
    server = a_server("a", is_empty=True)
    server.receives("b", AppendEntries(2, 0, 0, 1, 0, blob_of(2, members("a", "b").encode())))
    assert voters(server) == ("a", "b")
    server.receives("c", AppendEntries(3, 0, 0, 1, 0, blob_of(3, b"")))
    assert server.state.configuration is None
    assert server.times_out() == []
    assert server.machine.deadline == float("inf")


def blob_of(term: int, payload: bytes) -> bytes:
    log = Log.in_memory()
    log.append(term, [payload])
    return log.pack(1, 1, 1000)[1]


def test_readded_member_takes_part_again() -> None:
    server = a_server(*ABC, node_id="c")
    server.receives("a", NotMember(1, 2))
    assert server.state.is_removed
    leader = an_established_leader(*ABC)
    server.receives("a", AppendEntries(2, 1, 1, 2, 0, leader.log.pack(2, 2, 1000)[1]))
    assert server.times_out() == [], "entries alone do not make it a member"
    change(leader, AddMember(D))
    server.receives("a", AppendEntries(2, 2, 2, 3, 0, leader.log.pack(3, 3, 1000)[1]))
    assert not server.state.is_removed
    assert server.machine.deadline < float("inf")


def test_bootstrap_requires_an_empty_log() -> None:
    server = a_server(*ABC)
    with pytest.raises(ValueError, match="not empty"):
        bootstrap(server.log, members(*ABC))


@pytest.mark.parametrize(
    ("wanted", "reason"),
    [
        (AddMember(Member("d", "d:1", 2, "voter")), "must not be a voter"),
        (AddMember(Member("a", "d:1", 2, "learner")), "a member already"),
        (PromoteMember("x"), "there is no node x"),
        (RemoveMember("x"), "there is no node x"),
        (MoveMember("a", "b:8848", 9849), "is the address of node b"),
    ],
)
def test_invalid_changes_are_refused_with_a_reason(wanted: MemberChange, reason: str) -> None:
    with pytest.raises(MembershipChangeError, match=reason):
        members(*ABC).changed(wanted)


def test_last_voter_cannot_be_removed() -> None:
    with pytest.raises(MembershipChangeError, match="the only voter"):
        members("a", learners=["l"]).changed(RemoveMember("a"))


def test_new_member_replaces_a_dead_one_at_its_address() -> None:
    changed = members(*ABC).changed(AddMember(Member("new", "b:8848", 9849, "joining")))
    assert (changed.node_ids, changed.voters) == (("a", "c", "new"), ("a", "c"))


def test_configuration_survives_encoding() -> None:
    configuration = members(*ABC, learners=["l"])
    assert Configuration.decode(configuration.encode()) == configuration


@pytest.mark.parametrize(
    "payload", [b"\xc1", b"\xc1nonsense", b"\xc1\x92\xa1\xff\x90", Configuration.make("cluster", []).encode()]
)
def test_invalid_configuration_is_refused(payload: bytes) -> None:
    """Invalid bytes, invalid text, and a configuration without voters, which could never have a leader."""
    with pytest.raises(ValueError, match="configuration"):
        Configuration.decode(payload)


# --- leadership transfer -------------------------------------------------------------------------------------------


def test_transfer_to_up_to_date_voter_is_immediate() -> None:
    server = an_established_leader(*ABC)
    server.step(TransferRequested("c"))
    assert sent(server) == [("c", TimeoutNow(2))]


def test_transfer_waits_until_the_target_has_all_entries() -> None:
    server = an_established_leader(*ABC)
    server.step(Proposed([b"x"]))
    server.step(TransferRequested("c"))
    assert sent(server) == []
    assert server.step(Proposed([b"y"])) == [ProposalRefused()]
    assert "handing over" in change(server, RemoveMember("b")).refusal
    server.receives("c", matches(server))
    assert ("c", TimeoutNow(2)) in sent(server)


def test_transfer_without_target_selects_the_best_voter() -> None:
    server = an_established_leader(*ABC, learners=["l"])
    server.step(Proposed([b"x"]))
    for follower in ("l", "c"):
        server.receives(follower, matches(server))
    server.step(TransferRequested(""))
    assert sent(server) == [("c", TimeoutNow(2))]


@pytest.mark.parametrize("target_id", ["l", "stranger", "a"])
def test_transfer_requires_another_voter(target_id: str) -> None:
    server = an_established_leader(*ABC, learners=["l"])
    server.step(TransferRequested(target_id))
    assert server.effects == []
    assert ProposalRefused() not in server.step(Proposed([b"x"]))


def test_failed_transfer_ends_after_a_timeout() -> None:
    server = an_established_leader(*ABC)
    server.step(TransferRequested("c"))
    for _ in range(7):
        server.receives("b", HeartbeatResponse(2, 1))
        server.step(Tick(), after_seconds=0.05)
    assert ProposalRefused() not in server.step(Proposed([b"x"]))


# --- reads ---------------------------------------------------------------------------------------------------------


def test_read_is_confirmed_by_a_later_round() -> None:
    server = an_established_leader(*ABC)
    server.times_out()  # round 1
    server.step(ReadRequested([5]))
    assert sent(server) == [("b", Heartbeat(2, 2, 2)), ("c", Heartbeat(2, 2, 2))]
    server.receives("b", HeartbeatResponse(2, 1))
    assert ReadIndexResult(5, 2) not in server.effects, "an older round proves nothing about this read"
    server.receives("b", HeartbeatResponse(2, 2))
    assert ReadIndexResult(5, 2) in server.effects


def test_reads_before_the_first_commit_share_one_round() -> None:
    """A new leader does not know the commit index of its predecessor."""
    server = a_leader(*ABC)
    server.step(ReadRequested([5, 6]))
    server.receives("c", ReadIndexRequest((9,)))
    assert sent(server) == []
    server.receives("b", matches(server))
    rounds = [message for to, message in sent(server) if isinstance(message, Heartbeat) and message.round and to == "b"]
    assert rounds == [Heartbeat(2, 2, 1)]
    server.receives("b", HeartbeatResponse(2, 1))
    assert [effect for effect in server.effects if isinstance(effect, ReadIndexResult)] == [
        ReadIndexResult(5, 2),
        ReadIndexResult(6, 2),
    ]
    assert ("c", ReadIndexResponse((9,), 2)) in sent(server)


def test_learner_does_not_confirm_reads() -> None:
    server = an_established_leader(*ABC, learners=["l"])
    server.step(ReadRequested([5]))
    server.receives("l", HeartbeatResponse(2, 1))
    assert ReadIndexResult(5, 2) not in server.effects


def test_follower_confirms_no_read_with_committed_entries_of_another_history() -> None:
    server = a_follower("a", of="b", members=ABC, terms=(1, 1, 1))
    server.state.commit_index = 3
    assert server.step(Received("b", ReadIndexResponse((5,), 2))) == [ReadIndexResult(5, None)]


def test_follower_requests_the_read_index_from_the_leader() -> None:
    server = a_follower("a", of="b", members=ABC)
    server.step(ReadRequested([5, 6]))
    assert sent(server) == [("b", ReadIndexRequest((5, 6)))], "one message and one round for many"
    assert server.step(Received("b", ReadIndexResponse((5, 6), 8))) == [ReadIndexResult(5, 8), ReadIndexResult(6, 8)]


def test_read_fails_without_a_leader() -> None:
    server = a_server(*ABC)
    assert server.step(ReadRequested([5])) == [ReadIndexResult(5, None)]
    assert server.receives("b", ReadIndexRequest((6,))) == [("b", ReadIndexResponse((6,), None))]


def test_leader_that_steps_down_fails_pending_reads() -> None:
    server = an_established_leader(*ABC)
    server.step(ReadRequested([5]))
    server.receives("c", ReadIndexRequest((9,)))
    server.receives("b", HeartbeatResponse(7, 0))
    assert ReadIndexResult(5, None) in server.effects
    assert ("c", ReadIndexResponse((9,), None)) in sent(server)


def test_single_voter_confirms_reads_alone() -> None:
    server = a_server("a")
    server.sync()
    assert server.step(ReadRequested([5])) == [ReadIndexResult(5, 2)]
