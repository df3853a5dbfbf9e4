"""Elections, event by event (section 5.2 of the paper; the thesis, sections 3.10, 4.2.3, 6.2 and 9.6)."""

import pytest

from nacos_core.consensus.raft.effects import Send
from nacos_core.consensus.raft.events import Bootstrapped, LogSynced, PeerLost, Received, Tick
from nacos_core.consensus.raft.messages import (
    AppendEntries,
    Heartbeat,
    HeartbeatResponse,
    NotMember,
    RequestVote,
    TimeoutNow,
    VoteResponse,
)
from nacos_core.consensus.raft.server import LATE_TIMERS_COUNT_MAX
from nacos_core.consensus.raft.state import Role
from support.raft_cluster import members
from support.raft_machine import Server, a_follower, a_leader, a_server

PRE_VOTE = RequestVote(2, 1, 1, is_pre_vote=True)
VOTE = RequestVote(2, 1, 1)


def candidate() -> Server:
    server = a_server("a", "b", "c")
    server.times_out()
    server.receives("b", VoteResponse(2, True, True), is_synced=False)
    assert server.state.role is Role.CANDIDATE
    return server


def test_election_timeout_is_random_within_limits() -> None:
    server = a_server("a", "b", "c")
    assert server.machine.deadline == pytest.approx(server.now + 0.150)
    server.rng = 1.0
    server.times_out()
    assert server.machine.deadline == pytest.approx(server.now + 0.300)


def test_nothing_happens_before_the_timeout() -> None:
    server = a_server("a", "b", "c")
    assert server.step(Tick(), after_seconds=0.149) == []


def test_pre_vote_does_not_change_the_term() -> None:
    server = a_server("a", "b", "c")
    assert server.times_out() == [("b", PRE_VOTE), ("c", PRE_VOTE)]
    assert (server.state.role, server.machine.current_term) == (Role.PRE_CANDIDATE, 1)


def test_pre_vote_winner_raises_term_and_votes_for_itself() -> None:
    server = a_server("a", "b", "c")
    server.times_out()
    assert server.receives("b", VoteResponse(2, True, True)) == [("b", VOTE), ("c", VOTE)]
    assert (server.machine.current_term, server.log.vote) == (2, "a")


def test_own_vote_counts_once_durable() -> None:
    server = candidate()
    server.receives("b", VoteResponse(2, True), is_synced=False)
    assert server.state.role is Role.CANDIDATE
    server.step(LogSynced(1, server.state.hard_state_ticket - 1))
    assert server.state.role is Role.CANDIDATE, "an older operation is durable, the vote is not"
    server.step(LogSynced(1, server.state.hard_state_ticket))
    assert server.state.role is Role.LEADER


def test_messages_wait_until_their_term_is_durable() -> None:
    server = a_server("a", "b", "c")
    server.times_out()
    effects = server.step(Received("b", VoteResponse(2, True, True)))
    assert {effect.after_ticket for effect in effects if isinstance(effect, Send)} == {server.log.ticket}


def test_leader_keeps_the_term_of_its_election() -> None:
    """Incrementing the term again would let another candidate win that term (Election Safety)."""
    server = candidate()
    server.sync()
    server.receives("b", VoteResponse(2, True))
    assert (server.state.role, server.machine.current_term) == (Role.LEADER, 2)


def test_votes_count_once_per_voter() -> None:
    server = a_server("a", "b", "c", "d", "e", learners=["l"])
    server.times_out()
    for sender in ("b", "b", "l", "stranger"):
        server.receives(sender, VoteResponse(2, True, True))
    assert server.state.role is Role.PRE_CANDIDATE


@pytest.mark.parametrize("response", [VoteResponse(1, True), VoteResponse(2, True, True), VoteResponse(2, False)])
def test_unrelated_vote_responses_are_ignored(response: VoteResponse) -> None:
    server = candidate()
    server.sync()
    server.receives("b", response)
    assert server.state.role is Role.CANDIDATE


def test_late_initial_member_votes_in_a_newer_term() -> None:
    """It has received only a heartbeat before the first configuration. Its vote may still be needed."""
    server = a_server("a", "b", "c", node_id="c", is_empty=True)
    server.receives("a", Heartbeat(2, 0, 1))
    server.step(Bootstrapped(members("a", "b", "c")))
    server.sync()
    assert (server.machine.current_term, server.log.last_index) == (2, 1)
    server.now += 1.0
    assert server.receives("b", RequestVote(3, 1, 1)) == [("b", VoteResponse(3, True))]


def test_pre_vote_of_an_older_term_does_not_count() -> None:
    server = a_server("a", "b", "c")
    server.times_out()
    server.receives("c", Heartbeat(2, 0, 1))
    assert ("b", RequestVote(3, 1, 1, is_pre_vote=True)) in server.times_out()
    server.receives("b", VoteResponse(2, True, True))
    assert server.state.role is Role.PRE_CANDIDATE
    server.receives("b", VoteResponse(3, True, True))
    assert server.state.role is Role.CANDIDATE


def test_majority_of_refusals_ends_the_election() -> None:
    server = candidate()
    server.receives("b", VoteResponse(2, False))
    server.receives("c", VoteResponse(2, False))
    assert server.state.role is Role.FOLLOWER


def test_server_votes_once_per_term() -> None:
    server = a_server("a", "b", "c")
    assert server.receives("b", VOTE) == [("b", VoteResponse(2, True))]
    assert server.receives("c", VOTE) == [("c", VoteResponse(2, False))]
    assert server.receives("b", VOTE) == [("b", VoteResponse(2, True))], "a repeated request gets the same response"
    assert server.log.vote == "b"


def test_only_a_granted_vote_resets_the_timer() -> None:
    server = a_server("a", "b", "c")
    deadline = server.machine.deadline
    server.now += 0.1
    server.receives("b", RequestVote(2, 0, 0))
    assert server.machine.deadline == deadline
    server.receives("c", VOTE)
    assert server.machine.deadline == pytest.approx(server.now + 0.150)


@pytest.mark.parametrize(
    ("last_index", "last_term", "is_granted"),
    [(3, 2, True), (4, 2, True), (1, 3, True), (2, 2, False), (9, 1, False)],
)
@pytest.mark.parametrize("is_pre_vote", [False, True])
def test_only_an_up_to_date_log_gets_a_vote(
    last_index: int, last_term: int, is_granted: bool, is_pre_vote: bool
) -> None:
    """Section 5.4.1: the later last term wins, then the longer log."""
    server = a_server("a", "b", "c", terms=[1, 2, 2])
    request = RequestVote(5, last_index, last_term, is_pre_vote)
    term = 2 if is_pre_vote and not is_granted else 5
    assert server.receives("b", request) == [("b", VoteResponse(term, is_granted, is_pre_vote))]


def test_vote_request_of_an_older_term_is_refused() -> None:
    server = a_server("a", "b", "c", terms=[1, 4])
    assert server.receives("b", RequestVote(3, 9, 3)) == [("b", VoteResponse(4, False))]


def test_pre_vote_does_not_change_state() -> None:
    server = a_server("a", "b", "c")
    deadline = server.machine.deadline
    server.now += 0.01
    for sender in ("b", "c"):
        assert server.receives(sender, PRE_VOTE) == [(sender, VoteResponse(2, True, True))]
    assert (server.machine.current_term, server.log.vote, server.machine.deadline) == (1, "", deadline)


@pytest.mark.parametrize("is_pre_vote", [False, True])
def test_follower_with_a_live_leader_refuses_votes(is_pre_vote: bool) -> None:
    """The lease applies to pre-votes and votes (the thesis, section 4.2.3)."""
    server = a_follower("a", of="b", members=("a", "b", "c"))
    request = RequestVote(9, 9, 9, is_pre_vote)
    server.now += 0.149
    assert server.receives("c", request) == [("c", VoteResponse(2, False, is_pre_vote))]
    assert (server.machine.current_term, server.state.leader_id) == (2, "b")
    server.now += 0.002
    assert server.receives("c", request) == [("c", VoteResponse(9, True, is_pre_vote))], "the lease has ended"


@pytest.mark.parametrize("is_pre_vote", [False, True])
def test_leader_refuses_votes(is_pre_vote: bool) -> None:
    server = a_leader("a", "b", "c")
    assert server.receives("c", RequestVote(9, 9, 9, is_pre_vote)) == [("c", VoteResponse(2, False, is_pre_vote))]
    assert server.state.role is Role.LEADER


def test_transfer_vote_ignores_the_lease() -> None:
    """The leader itself requested this election (the thesis, section 3.10)."""
    request = RequestVote(3, 9, 2, is_transfer=True)
    follower = a_follower("a", of="b", members=("a", "b", "c"))
    assert follower.receives("c", request) == [("c", VoteResponse(3, True))]
    leader = a_leader("a", "b", "c")
    assert leader.receives("c", request) == [("c", VoteResponse(3, True))]
    assert leader.state.role is Role.FOLLOWER


def test_timeout_now_starts_an_election_without_pre_vote() -> None:
    server = a_follower("a", of="b", members=("a", "b", "c"))
    request = RequestVote(3, 1, 1, is_transfer=True)
    assert server.receives("b", TimeoutNow(2)) == [("b", request), ("c", request)]
    assert server.receives("b", TimeoutNow(2)) == [], "an old message is ignored"


@pytest.mark.parametrize("message", [Heartbeat(2, 0, 1), AppendEntries(2, 1, 1, 1, 0, b"")])
def test_candidate_follows_leader_of_the_same_term(message: Heartbeat | AppendEntries) -> None:
    server = candidate()
    server.receives("c", message)
    assert (server.state.role, server.state.leader_id) == (Role.FOLLOWER, "c")


def test_leader_of_an_older_term_learns_the_newer_one() -> None:
    """Otherwise a server with a higher term would never accept a leader, nor win against the lease of the others."""
    server = a_server("a", "b", "c", terms=[1, 4])
    assert server.receives("b", Heartbeat(3, 1, 7)) == [("b", HeartbeatResponse(4, 0))]
    ((_, response),) = server.receives("b", AppendEntries(3, 1, 1, 1, 1, b""))
    assert response.term == 4  # type: ignore[union-attr]
    assert server.state.leader_id == ""


def test_leader_steps_down_for_a_higher_term() -> None:
    server = a_leader("a", "b", "c")
    server.receives("b", HeartbeatResponse(7, 0))
    assert (server.state.role, server.machine.current_term, server.log.vote) == (Role.FOLLOWER, 7, "")


def test_leader_without_majority_steps_down() -> None:
    """Check-quorum (the thesis, section 6.2)."""
    server = a_leader("a", "b", "c")
    began = server.now
    while server.state.role is Role.LEADER:
        server.step(Tick(), after_seconds=0.05)
        assert server.now < began + 1
    assert server.now - began == pytest.approx(0.3, abs=0.051)


def test_leader_with_majority_stays() -> None:
    server = a_leader("a", "b", "c")
    for _ in range(30):
        server.receives("b", HeartbeatResponse(2, 1))
        server.step(Tick(), after_seconds=0.05)
    assert server.state.role is Role.LEADER


def test_second_leader_of_the_same_term_is_refused() -> None:
    server = a_leader("a", "b", "c")
    with pytest.raises(ValueError, match="which this server leads"):
        server.receives("b", Heartbeat(2, 1, 1))
    assert (server.state.role, server.state.leader_id) == (Role.LEADER, "a")


@pytest.mark.parametrize(
    "request_", [RequestVote(9, 9, 9), RequestVote(9, 9, 9, True), RequestVote(9, 9, 9, False, True)]
)
def test_empty_data_folder_never_votes(request_: RequestVote) -> None:
    """The node may have been a voter that has lost its vote."""
    server = a_server("a", is_empty=True)
    ((_, response),) = server.receives("b", request_)
    assert response == VoteResponse(0, False, request_.is_pre_vote)
    assert (server.machine.current_term, server.log.vote) == (0, "")


def test_learner_votes_but_never_campaigns() -> None:
    """It may be a voter in a configuration that it has not received yet (the thesis, section 4.2.2)."""
    server = a_server("a", "b", learners=["l"], node_id="l")
    assert server.machine.deadline == float("inf")
    assert server.receives("b", VOTE) == [("b", VoteResponse(2, True))]


def test_paused_process_reads_messages_before_it_campaigns() -> None:
    server = a_server("a", "b", "c")
    server.now += 5
    assert server.step(Tick()) == []
    assert server.state.role is Role.FOLLOWER
    server.step(Tick(), after_seconds=0.05)
    assert server.state.role is Role.PRE_CANDIDATE


def test_repeatedly_paused_process_reads_messages_each_time() -> None:
    server = a_follower("a", of="b", members=("a", "b", "c"))
    for _ in range(5):
        assert server.step(Tick(), after_seconds=1) == []
        assert server.state.role is Role.FOLLOWER
    server.receives("b", Heartbeat(2, 1, 0))
    server.step(Tick(), after_seconds=0.051)
    assert server.state.role is Role.FOLLOWER


def test_process_that_is_always_late_campaigns_eventually() -> None:
    server = a_server("a", "b", "c")
    for _ in range(LATE_TIMERS_COUNT_MAX + 1):
        server.step(Tick(), after_seconds=1)
    assert server.state.role is Role.PRE_CANDIDATE


def test_paused_leader_reads_responses_before_it_steps_down() -> None:
    server = a_leader("a", "b", "c")
    assert server.step(Tick(), after_seconds=5) != []
    server.receives("b", HeartbeatResponse(2, 1))
    server.step(Tick(), after_seconds=0.05)
    assert server.state.role is Role.LEADER


def test_lost_leader_connection_starts_an_election() -> None:
    server = a_follower("a", of="b", members=("a", "b", "c"))
    server.step(PeerLost("c"))
    assert server.receives("c", RequestVote(3, 9, 9, True)) == [("c", VoteResponse(2, False, True))]
    server.step(PeerLost("b"))
    assert server.receives("c", RequestVote(3, 9, 9, True)) == [("c", VoteResponse(3, True, True))], "no lease"
    assert server.machine.deadline <= server.now + 0.15
    server.times_out()
    assert server.state.role is Role.PRE_CANDIDATE


@pytest.mark.parametrize(("voters", "refusals_count"), [("abc", 1), ("abcd", 1), ("abcde", 2)])
def test_split_vote_after_a_lost_leader_is_repeated_soon(voters: str, refusals_count: int) -> None:
    server = a_follower("a", of="b", members=tuple(voters))
    server.step(PeerLost("b"))
    server.times_out()
    for each in voters[2:]:
        server.receives(each, VoteResponse(3, True, True))
    for each in voters[2 : 2 + refusals_count]:
        assert (server.state.role, server.machine.deadline > server.now + 0.149) == (Role.CANDIDATE, True)
        server.receives(each, VoteResponse(3, False))
    assert server.machine.deadline < server.now + 0.149


def test_refusals_long_after_a_lost_leader_keep_the_timeout() -> None:
    server = a_follower("a", of="b", members=("a", "b", "c"))
    server.step(PeerLost("b"))
    for _ in range(4):
        server.times_out()
    server.receives("c", VoteResponse(2, False, True))
    assert server.machine.deadline > server.now + 0.149


def test_leader_heard_after_a_lost_connection_stays() -> None:
    server = a_follower("a", of="b", members=("a", "b", "c"))
    server.step(PeerLost("b"))
    server.receives("b", Heartbeat(2, 1, 0))
    assert server.machine.deadline >= server.now + 0.15
    assert server.receives("c", RequestVote(3, 9, 9, True)) == [("c", VoteResponse(2, False, True))]


def test_pause_of_a_live_leader_extends_the_timeout() -> None:
    server = a_follower("a", of="b", members=("a", "b", "c"))
    server.receives("b", Heartbeat(2, 1, 0))
    server.now += 0.14
    server.receives("b", Heartbeat(2, 1, 0))
    assert server.machine.deadline == pytest.approx(server.now + 0.28)
    server.now += 0.27
    assert server.receives("c", RequestVote(3, 9, 9, True)) == [("c", VoteResponse(2, False, True))]


def test_single_voter_leads_at_once() -> None:
    server = a_server("a")
    assert server.state.role is Role.LEADER


def test_removed_candidate_stops_campaigning() -> None:
    server = a_server("a", "b", "c")
    server.times_out()
    server.receives("b", NotMember(1, 5))
    server.receives("c", VoteResponse(2, True, True))
    assert (server.state.role, server.machine.current_term, server.machine.deadline) == (Role.FOLLOWER, 1, float("inf"))
    assert server.state.is_removed


def test_notice_of_an_old_configuration_is_ignored() -> None:
    server = a_server("a", "b", "c")
    server.receives("b", NotMember(1, 1))
    assert not server.state.is_removed
