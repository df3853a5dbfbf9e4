"""Leader election: timeouts, pre-votes and votes (section 5.2 of the paper; the thesis, sections 4.2.3 and 9.6)."""

from typing import Final

from nacos_core.consensus.raft.effects import RoleChanged
from nacos_core.consensus.raft.messages import NotMember, RequestVote, VoteResponse
from nacos_core.consensus.raft.server import RaftServer
from nacos_core.consensus.raft.state import Role

LEADER_LOST_HEARTBEATS: Final = 3
"""A follower starts an election within this number of heartbeats after its connection to the leader was lost."""
TAKEOVER_SECONDS: Final = 5.0
"""How much longer than usual the candidate for an era waits for its votes, because it has no second attempt."""


class Elections:
    """The election rules of followers and candidates. Methods that return a bool return whether this server has won."""

    def __init__(self, server: RaftServer) -> None:
        self._server = server
        self._term = 0
        """The term for which this server asks for votes."""
        self._electorate: tuple[str, ...] = ()
        """The members that decide if that term begins an era. Otherwise it is empty, and the voters decide."""
        self._lost_leader = ("", 0.0)
        """The leader whose connection has closed, and the time until which no vote is expected from it."""

    def handle_election_timeout(self, now: float) -> bool:
        """Start a pre-vote after an election timeout without a message from a leader."""
        server = self._server
        if server.extends_late_timer(now):
            return False
        if server.can_campaign():
            self._term, self._electorate = server.current_term + 1, ()
            return self._request_votes(now, is_pre_vote=True)
        server.become_follower(server.current_term, "", now)
        server.reset_election_timer(now)
        if server.is_learner or server.is_outdated:
            # It may have been removed while it was away. This pre-vote cannot win, but is answered by ``NotMember``.
            asked = server.peers if server.is_outdated or server.far else server.voters
            for voter in asked:
                server.send(voter, RequestVote(server.current_term, server.log.last_index, server.log.last_term, True))
        return False

    def take_over(self, term: int, electorate: tuple[str, ...], now: float) -> bool:
        """Start a pre-vote for the first term of an era. Only a person's order leads here, and it names that term."""
        server = self._server
        if term <= server.current_term or not server.can_lead() or server.hears_leader(now):
            return False
        self._term, self._electorate = term, electorate
        return self._request_votes(now, is_pre_vote=True)

    def cancel_takeover(self) -> None:
        """End the pre-vote for an era, if there is one."""
        if self._electorate and self._server.state.role is Role.PRE_CANDIDATE:
            self._server.state.role = Role.FOLLOWER

    def handle_leader_lost(self, leader_id: str, now: float) -> None:
        """Start an election soon, because the connection to the leader has closed.

        The leader has probably died, so there is no need to wait for the timeout. If it is alive, the other voters
        still receive its heartbeats and refuse the pre-vote.
        """
        server = self._server
        server.state.last_leader = (0, "")
        self._lost_leader = (leader_id, now + server.election_timeouts.timeout_max_seconds)
        self._campaign_soon(now)

    def _campaign_soon(self, now: float) -> None:
        server = self._server
        if server.can_campaign():
            # All followers notice the closed connection at once. A random pause avoids split votes.
            pause_seconds = LEADER_LOST_HEARTBEATS * server.timing.heartbeat_seconds * server.rng()
            server.state.deadline = min(server.state.deadline, now + pause_seconds)

    def campaign(self, now: float, *, is_transfer: bool) -> bool:
        """Increment the term and request votes."""
        self._term, self._electorate = self._server.current_term + 1, ()
        return self._request_votes(now, is_pre_vote=False, is_transfer=is_transfer)

    def handle_vote_request(self, sender_id: str, request: RequestVote, now: float) -> None:
        """Grant at most one vote per term, only to an up-to-date log, and never against a live leader."""
        server = self._server
        state = server.state
        if state.last_leader[1] == sender_id and request.term > state.last_leader[0]:
            state.last_leader = (0, "")  # the leader has stepped down, whatever else it still sends
        is_held = server.hears_leader(now) and not request.is_transfer
        if request.term > server.current_term and not request.is_pre_vote and not is_held and state.configurations:
            server.become_follower(request.term, "", now)
        if is_held or not self._may_grant(sender_id, request):
            server.send(sender_id, VoteResponse(server.current_term, False, request.is_pre_vote))
            self._notify_if_removed(sender_id, request)
            return
        if request.is_pre_vote:
            server.send(sender_id, VoteResponse(request.term, True, True))
            return
        # Persist the vote before sending it: otherwise a server that crashes could vote twice in one term.
        server.save_hard_state(request.term, sender_id)
        server.reset_election_timer(now)
        server.send(sender_id, VoteResponse(request.term, True))

    def handle_vote_response(self, sender_id: str, response: VoteResponse, now: float) -> bool:
        """Count a vote."""
        server = self._server
        state = server.state
        expected_role = Role.PRE_CANDIDATE if response.is_pre_vote else Role.CANDIDATE
        if state.role is not expected_role or state.is_taking_over:
            return False
        if response.is_granted and response.term != self._term:
            return False
        (state.votes_granted if response.is_granted else state.votes_refused).add(sender_id)
        if self._is_majority(state.votes_refused):
            server.become_follower(server.current_term, "", now)
            return False
        leader_id, gone_until = self._lost_leader
        hopes = set(server.voters) - state.votes_refused - {leader_id}
        if now < gone_until and not (response.is_granted or self._electorate or self._is_majority(hopes)):
            self._campaign_soon(now)  # a split vote: waiting for the dead leader's vote would cost a whole timeout
        return self._count(now)

    def handle_own_vote_synced(self, now: float) -> bool:
        """Count this server's own vote, which is valid once the log has synced it."""
        server = self._server
        if server.state.role is not Role.CANDIDATE or server.state.node_id in server.state.votes_granted:
            return False
        server.state.votes_granted.add(server.state.node_id)
        return self._count(now)

    def _request_votes(self, now: float, *, is_pre_vote: bool, is_transfer: bool = False) -> bool:
        server = self._server
        state = server.state
        state.role = Role.PRE_CANDIDATE if is_pre_vote else Role.CANDIDATE
        state.leader_id = ""
        state.votes_granted, state.votes_refused = set(), set()
        if is_pre_vote:
            state.votes_granted.add(state.node_id)
        else:
            server.save_hard_state(self._term, state.node_id)
        server.reset_election_timer(now)
        if self._electorate and not is_pre_vote:
            state.deadline += TAKEOVER_SECONDS
        server.effects.append(RoleChanged(state.role, server.current_term, ""))
        request = RequestVote(self._term, server.log.last_index, server.log.last_term, is_pre_vote, is_transfer)
        asked = self._electorate or server.voters
        if is_pre_vote and server.far and not self._electorate:
            asked = server.peers  # the answers of learners do not count, but may show that they have the votes now
        for voter in asked:
            if voter != state.node_id:
                server.send(voter, request)
        return self._count(now)

    def _is_majority(self, node_ids: set[str]) -> bool:
        electorate = self._electorate or self._server.voters
        return 2 * len(node_ids.intersection(electorate)) > len(electorate)

    def _count(self, now: float) -> bool:
        server = self._server
        if not self._is_majority(server.state.votes_granted):
            return False
        if server.state.role is Role.PRE_CANDIDATE:
            return self._request_votes(now, is_pre_vote=False)
        # An era begins only once this server cannot forget its term.
        return not self._electorate or server.state.node_id in server.state.votes_granted

    def _may_grant(self, sender_id: str, request: RequestVote) -> bool:
        server = self._server
        if not server.state.configurations:
            return False  # an empty data folder never votes: it may have been a voter that lost its vote
        if not server.is_up_to_date(request.last_log_index, request.last_log_term):
            return False
        if request.is_pre_vote:
            return request.term > server.current_term
        return request.term == server.current_term and self._is_vote_free(sender_id)

    def _is_vote_free(self, sender_id: str) -> bool:
        voted_for = self._server.voted_for
        return voted_for in ("", sender_id) and self._server.state.leader_id == ""

    def _notify_if_removed(self, sender_id: str, request: RequestVote) -> None:
        server = self._server
        index, configuration = server.state.configurations[0] if server.state.configurations else (0, None)
        is_behind = not server.is_up_to_date(request.last_log_index, request.last_log_term)
        if configuration is not None and configuration.find(sender_id) is None and is_behind:
            server.send(sender_id, NotMember(server.current_term, index, configuration.takeovers))
