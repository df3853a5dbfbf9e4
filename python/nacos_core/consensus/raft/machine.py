"""A Raft server as a state machine: checks the term of each event and dispatches it to the responsible part."""

from collections.abc import Sequence
from math import inf
from typing import TypeAlias

from nacos_core._core import Log
from nacos_core.consensus.raft.configuration import Configuration
from nacos_core.consensus.raft.effects import ChangeResult, Effect, ProposalRefused, ReadIndexResult, TookOver
from nacos_core.consensus.raft.elections import Elections
from nacos_core.consensus.raft.events import (
    Bootstrapped,
    ChangeRequested,
    Event,
    LogSynced,
    PeerLost,
    Proposed,
    ReadRequested,
    Received,
    Receiving,
    RepairRequested,
    SnapshotInstalled,
    Started,
    TakeoverRequested,
    Tick,
    TransferRequested,
    Withdrawn,
)
from nacos_core.consensus.raft.follower import Follower
from nacos_core.consensus.raft.leader import Leader
from nacos_core.consensus.raft.messages import (
    AppendEntries,
    AppendResponse,
    Heartbeat,
    HeartbeatResponse,
    InstallSnapshot,
    Message,
    NotMember,
    ReadIndexRequest,
    ReadIndexResponse,
    RequestVote,
    SnapshotResponse,
    TimeoutNow,
    VoteResponse,
)
from nacos_core.consensus.raft.policy import Policy
from nacos_core.consensus.raft.server import RaftServer
from nacos_core.consensus.raft.state import RandomFloat, Role, State, Timing

Response: TypeAlias = VoteResponse | AppendResponse | HeartbeatResponse | SnapshotResponse | TimeoutNow

BOOTSTRAP_INDEX = 1
BOOTSTRAP_TERM = 1
"""The term of the first configuration, which all first members append by themselves."""
LISTEN_SECONDS = 1.5
"""How long a starting single voter listens for a far leader. Its log may be a copy from before the votes moved."""


class Machine:
    """The Raft state machine.

    ``step`` changes it. It writes to its log directly and returns all other actions as effects.

    Args:
        log: the persisted term, vote and entries. Only this machine may append to it.
        snapshot: index and configuration of the log's snapshot, if it has one.
        rng: source of randomness for election timeouts.
    """

    def __init__(
        self,
        *,
        node_id: str,
        log: Log,
        rng: RandomFloat,
        timing: Timing | None = None,
        snapshot: tuple[int, Configuration] | None = None,
        policy: Policy | None = None,
    ) -> None:
        state = State(node_id, commit_index=log.committed_index)
        if snapshot is not None:
            state.configurations = [snapshot]
        self._server = RaftServer(state=state, log=log, timing=timing or Timing(), rng=rng, policy=policy or Policy())
        self._server.take_configurations(max(log.first_index, (snapshot[0] + 1) if snapshot else 1))
        self._server.effects.clear()
        self._elections = Elections(self._server)
        self._follower = Follower(self._server)
        self.state = state
        """The current state, read-only."""
        self.peers = self._server.peers
        """All other members."""
        self.leading: Leader | None = None
        """The leader's state, including the progress of all followers; None if this server does not lead."""

    @property
    def current_term(self) -> int:
        """The latest term this server has seen."""
        return self._server.log.term

    @property
    def deadline(self) -> float:
        """When the next ``Tick`` is due; seconds on the clock of ``now``."""
        return self._server.state.deadline

    @property
    def is_alone(self) -> bool:
        """Whether this server is the only voter."""
        return self._server.voters == (self._server.state.node_id,) and not self._server.is_outdated

    @property
    def is_outdated(self) -> bool:
        """Whether a forced promotion has begun an era of which this server has no entry yet."""
        return self._server.is_outdated

    @property
    def far(self) -> frozenset[str]:
        """The members behind a slow link."""
        return self._server.far

    def hears_leader(self, now: float) -> bool:
        """Return whether this server leads, or has heard a leader within the shortest election timeout."""
        return self._server.hears_leader(now)

    def can_lead(self) -> bool:
        """Return whether log and state of this server are fit for a leader."""
        return self._server.can_lead()

    @property
    def timing(self) -> Timing:
        """The configured intervals."""
        return self._server.timing

    @property
    def has_lost_entries(self) -> bool:
        """Whether the log is an older copy that still lacks entries which this server has acknowledged."""
        return self._server.has_lost_entries

    def step(self, event: Event, now: float) -> list[Effect]:
        """Handle one event and return the resulting effects. ``now`` is in seconds and must never decrease.

        Raises:
            ValueError, LogError: a message contradicts the known state, or the log has failed. Log, commit index and
            members are unchanged, but the term and leader of the message may have been recorded.
        """
        server = self._server
        try:
            self._handle_event(event, now)
        finally:
            self.peers = server.peers
            # Also after an invalid message of a newer leader: its term has been recorded, so this server no longer
            # leads.
            if self.leading is not None and server.state.role is not Role.LEADER:
                self._step_down(self.leading)
        if self.leading is None and server.state.deadline == inf and server.needs_timer():
            server.reset_election_timer(now)  # this server has just become a member, or can campaign again
        effects, server.effects = server.effects, []
        return effects

    def expect_pause(self, now: float) -> None:
        """Extend the timeouts for a while, because a large write will keep the members busy."""
        self._server.election_timeouts.expect_pause(now)

    def withdraw(self) -> None:
        """Take no part in the cluster any more; see ``State.has_other_history``."""
        self.state.has_other_history, self.state.last_leader = True, (0, "")

    def cancel_takeover(self) -> None:
        """Ignore late answers to the pre-vote for an era, because its order has been reported as refused."""
        self._elections.cancel_takeover()

    def _handle_event(self, event: Event, now: float) -> None:
        server = self._server
        match event:
            case Received():
                self._handle_message(event.sender_id, event.message, now)
            case LogSynced():
                self._log_synced(event.index, event.ticket, now)
            case Proposed():
                if self.leading is not None:
                    self.leading.propose(event.payloads, now)
                else:
                    server.effects.append(ProposalRefused())
            case Tick():
                self._tick(now)
            case ReadRequested(read_ids):
                self._read_requested(read_ids)
            case PeerLost(node_id):
                if self.leading is not None:
                    self.leading.peer_lost(node_id)
                elif node_id == server.state.leader_id:
                    self._elections.handle_leader_lost(node_id, now)
            case Receiving(sender_id):
                if self.leading is not None:
                    self.leading.handle_receiving(sender_id, now)
                else:
                    self._follower.handle_receiving(sender_id, now)
            case RepairRequested(index):
                self._repair(index, now)
            case SnapshotInstalled(index, _, payload):
                self._follower.snapshot_installed(index, Configuration.decode(payload), now)
                has_won, self.state.is_taking_over = self.state.is_taking_over, False
                self._lead_if(has_won, now)
            case TakeoverRequested(term, electorate):
                self._lead_if(self._elections.take_over(term, electorate, now), now)
            case Withdrawn():
                self.withdraw()
                server.become_follower(server.current_term, "", now)
            case ChangeRequested(change_id, change):
                if self.leading is not None:
                    self.leading.change(change_id, change, now)
                else:
                    server.effects.append(ChangeResult(change_id, 0, "this node does not lead"))
            case TransferRequested(target_id):
                if self.leading is not None:
                    self.leading.transfer(target_id, now)
            case Started():
                self._start(now)
            case Bootstrapped(configuration):
                bootstrap(server.log, configuration)
                server.state.hard_state_ticket = server.log.ticket
                server.take_configurations(1)
                self._start(now)

    def _start(self, now: float) -> None:
        server = self._server
        if self.is_alone and server.far:
            server.state.deadline = now + LISTEN_SECONDS
        elif self.is_alone and not server.state.has_other_history:
            # A single voter elects itself at once, without waiting for an election timeout.
            self._lead_if(self._elections.campaign(now, is_transfer=False), now)
        else:
            server.reset_election_timer(now)

    def _repair(self, index: int, now: float) -> None:
        server = self._server
        server.state.wanted_snapshot_index = index
        if index and self.leading is not None:
            self.leading.give_way(now)
        elif index and server.state.role is not Role.FOLLOWER:
            server.become_follower(server.current_term, "", now)

    def _tick(self, now: float) -> None:
        if now < self.deadline:
            return
        if self.leading is not None:
            self.leading.tick(now)
        elif self.state.is_taking_over:
            self._hold_electorate(now)
        else:
            self._lead_if(self._elections.handle_election_timeout(now), now)

    def _log_synced(self, index: int, ticket: int, now: float) -> None:
        if self.leading is not None:
            self.leading.synced(index, now)
        elif self.state.role is Role.FOLLOWER:
            self._follower.commit_offered()
        elif ticket >= self._server.state.hard_state_ticket:
            self._lead_if(self._elections.handle_own_vote_synced(now), now)

    def _lead_if(self, has_won: bool, now: float) -> None:
        server = self._server
        if has_won and server.is_outdated:
            server.state.is_taking_over = server.state.is_installing = True
            server.effects.append(TookOver(server.current_term, tuple(sorted(server.state.votes_granted))))
            self._hold_electorate(now)
        elif has_won:
            self.leading = Leader(server, now)

    def _hold_electorate(self, now: float) -> None:
        """Send heartbeats while the first snapshot of an era is saved, so that no other member campaigns."""
        server = self._server
        for node_id in server.peers:
            server.send(node_id, Heartbeat(server.current_term, 0, 0))
        server.state.deadline = now + server.timing.heartbeat_seconds

    def _step_down(self, leading: Leader) -> None:
        self.leading = None
        leading.reads.fail_all()

    def _read_requested(self, read_ids: Sequence[int]) -> None:
        server = self._server
        if self.leading is not None:
            self.leading.reads.request("", read_ids)
            return
        if server.state.leader_id:
            server.send(server.state.leader_id, ReadIndexRequest(tuple(read_ids)))
        else:
            server.effects += [ReadIndexResult(read_id, None) for read_id in read_ids]

    # --- messages --------------------------------------------------------------------------------------------------

    def _handle_message(self, sender_id: str, message: Message, now: float) -> None:
        server = self._server
        if server.state.has_other_history:
            return
        match message:
            case Heartbeat() | AppendEntries() | InstallSnapshot():
                if message.term < server.log.term:
                    self._reject_stale_leader(sender_id, message)
                else:
                    self._handle_leader_message(sender_id, message, now)
            case AppendResponse() | HeartbeatResponse() | SnapshotResponse() | TimeoutNow():
                if message.term > server.log.term:
                    server.become_follower(message.term, "", now)
                else:
                    self._handle_response(sender_id, message, now)
            case VoteResponse():
                is_promise = message.is_pre_vote and message.is_granted
                if message.term > server.log.term and not is_promise:
                    server.become_follower(message.term, "", now)
                else:
                    self._handle_response(sender_id, message, now)
            case RequestVote():
                # Whether the term of a vote request counts depends on the kind of the vote and on whether a leader is
                # alive.
                if message.term < server.current_term:
                    refusal = VoteResponse(server.current_term, False, message.is_pre_vote)
                    server.send(sender_id, refusal)
                else:
                    self._elections.handle_vote_request(sender_id, message, now)
            case NotMember():
                self._follower.handle_not_member(message, now)
            case ReadIndexRequest(read_ids) if self.leading is not None:
                self.leading.reads.request(sender_id, read_ids)
            case ReadIndexRequest(read_ids):
                server.send(sender_id, ReadIndexResponse(read_ids, None))
            case ReadIndexResponse(read_ids, index):
                server.note_leader_commit(index or 0)
                # The index is one of the leader's term. If this log has committed that far without such an entry, it
                # holds another history, or the response is late.
                commit_index = server.state.commit_index
                if index is not None and index <= commit_index and server.log.term_at(commit_index) != server.log.term:
                    index = None
                server.effects += [ReadIndexResult(read_id, index) for read_id in read_ids]

    def _handle_leader_message(
        self, sender_id: str, message: AppendEntries | Heartbeat | InstallSnapshot, now: float
    ) -> None:
        server = self._server
        state = server.state
        if state.role is Role.LEADER and message.term == server.current_term:
            raise ValueError(f"{sender_id} sends as the leader of term {message.term}, which this server leads")
        if not isinstance(message, Heartbeat) and self._follower.is_contradicted(message):
            self.withdraw()
            server.become_follower(message.term, "", now)
            return
        if message.term > server.log.term or state.role is not Role.FOLLOWER or state.leader_id != sender_id:
            server.become_follower(message.term, sender_id, now)
        if state.last_leader == (message.term, sender_id):
            server.election_timeouts.record_pause(now - state.leader_heard_at, now)
        state.last_leader, state.leader_heard_at = (message.term, sender_id), now
        state.leader_message_at = now
        server.reset_election_timer(now)
        match message:
            case AppendEntries():
                self._follower.entries_sent(sender_id, message)
            case Heartbeat():
                self._follower.handle_heartbeat(sender_id, message)
            case InstallSnapshot():
                self._follower.handle_install_snapshot(sender_id, message)

    def _reject_stale_leader(self, sender_id: str, message: AppendEntries | Heartbeat | InstallSnapshot) -> None:
        """Respond to a leader of an older term with the current term, so that it steps down."""
        server = self._server
        match message:
            case AppendEntries():
                term, index = server.current_term, message.prev_log_index
                server.send(sender_id, AppendResponse(term, False, index, server.log.last_index))
            case Heartbeat():
                server.send(sender_id, HeartbeatResponse(server.current_term, 0))
            case InstallSnapshot():
                server.send(sender_id, SnapshotResponse(server.current_term, message.snapshot_index, 0, False))

    def _handle_response(self, sender_id: str, message: Response, now: float) -> None:
        server = self._server
        match message:
            case _ if message.term < server.log.term:
                pass
            case AppendResponse() if self.leading is not None:
                self.leading.handle_append_response(sender_id, message, now)
            case HeartbeatResponse() if self.leading is not None:
                self.leading.handle_heartbeat_response(sender_id, message, now)
            case VoteResponse():
                self._lead_if(self._elections.handle_vote_response(sender_id, message, now), now)
            case TimeoutNow():
                if server.can_campaign() and server.state.role is Role.FOLLOWER:
                    self._lead_if(self._elections.campaign(now, is_transfer=True), now)
            case SnapshotResponse() if self.leading is not None:
                self.leading.handle_snapshot_response(sender_id, message, now)
            case _:
                pass


def bootstrap(log: Log, configuration: Configuration) -> None:
    """Append the first configuration to an empty log. All initial members append the same entry, so it needs no vote.

    A member that starts late may already know a newer term, which is kept.

    Raises:
        ValueError: the log is not empty.
    """
    if log.last_index:
        raise ValueError("cannot bootstrap a log that is not empty")
    if log.term < BOOTSTRAP_TERM:
        log.set_hard_state(BOOTSTRAP_TERM, "")
    log.append(BOOTSTRAP_TERM, [configuration.encode()])
