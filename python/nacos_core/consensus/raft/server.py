"""Shared state of the machine's parts: state, log, current configuration, and the effects of the current step."""

from typing import TYPE_CHECKING, Final

from nacos_core.consensus.raft.configuration import CONFIGURATION_BYTE, Configuration
from nacos_core.consensus.raft.effects import Committed, ConfigurationChanged, Effect, RoleChanged, Send
from nacos_core.consensus.raft.election_timeouts import ElectionTimeouts
from nacos_core.consensus.raft.eras import era_of
from nacos_core.consensus.raft.messages import Message
from nacos_core.consensus.raft.policy import Policy
from nacos_core.consensus.raft.state import RandomFloat, Role, State, Timing

if TYPE_CHECKING:
    from nacos_core._core import Log

LATE_TIMERS_COUNT_MAX: Final = 10
"""How often in a row a timer that fired late is extended before the node acts on it."""

NO_OP: Final = b""
"""The first entry of a leader's term (section 8 of the paper). It also commits the entries of earlier terms."""


class RaftServer:
    """Shared state and basic operations of one server."""

    def __init__(self, *, state: State, log: Log, timing: Timing, rng: RandomFloat, policy: Policy) -> None:
        self.policy = policy
        self.state = state
        self.log = log
        self.timing = timing
        self.election_timeouts = ElectionTimeouts(timing)
        self.rng = rng
        self.effects: list[Effect] = []
        self.voters: tuple[str, ...] = ()
        """Members that count for majorities now."""
        self.peers: tuple[str, ...] = ()
        """All other members, with or without a vote."""
        self.far: frozenset[str] = frozenset()
        """The members behind a slow link. Their delays set no timeouts."""
        self._name_members()
        if note := log.vote.partition(" ")[2]:
            term, _, index = note.partition(":")
            state.lost_up_to = int(term), int(index)

    # --- terms and roles -------------------------------------------------------------------------------------------

    @property
    def current_term(self) -> int:
        """The latest term seen; durable once the log has reached ``hard_state_ticket``."""
        return self.log.term

    @property
    def voted_for(self) -> str:
        """The candidate that got this server's vote in the current term; "" if none."""
        return self.log.vote.partition(" ")[0]

    def save_hard_state(self, term: int, voted_for: str) -> None:
        """Write term and vote to the log. Messages that depend on them wait for the returned ticket."""
        if self.state.lost_up_to is not None and self.has_lost_entries:
            voted_for += " {}:{}".format(*self.state.lost_up_to)  # older versions see a vote for an unknown candidate
        self.state.hard_state_ticket = self.log.set_hard_state(term, voted_for)

    def become_follower(self, term: int, leader_id: str, now: float) -> None:
        """Become a follower, either because of a newer term or because ``leader_id`` leads the current one."""
        state = self.state
        if term > self.current_term:
            self.save_hard_state(term, "")
        was = (state.role, state.leader_id)
        state.role, state.leader_id, state.is_taking_over = Role.FOLLOWER, leader_id, False
        if was[0] is not Role.FOLLOWER or state.deadline == float("inf"):
            self.reset_election_timer(now)
        if was != (Role.FOLLOWER, leader_id):
            self.effects.append(RoleChanged(Role.FOLLOWER, term, leader_id))

    def reset_election_timer(self, now: float) -> None:
        """Start a new random election timeout, if this server needs one."""
        self.state.graces_count = 0
        timeout_seconds = self.election_timeouts.election_timeout_seconds(self.rng)
        self.state.deadline = now + timeout_seconds if self.needs_timer() else float("inf")

    def needs_timer(self) -> bool:
        """Return whether this server must notice that no leader sends messages."""
        return bool(self.state.leader_id) or self.can_campaign() or self.is_learner or self.is_outdated

    @property
    def is_outdated(self) -> bool:
        """Whether a forced promotion has begun a later era than that of this log, so that its voters count no more."""
        configuration = self.state.configuration
        has_eras = configuration is not None and configuration.has_eras and not self.state.is_removed
        return has_eras and era_of(self.log.term) > era_of(self.log.last_term)

    @property
    def is_learner(self) -> bool:
        """Whether this server is a member without a vote, according to a committed configuration."""
        state = self.state
        index, configuration = state.configurations[0] if state.configurations else (0, None)
        is_member = configuration is not None and configuration.find(state.node_id) is not None
        return is_member and index <= state.commit_index and not state.is_removed and state.node_id not in self.voters

    def can_campaign(self) -> bool:
        """Return whether this server may campaign within its era."""
        is_voter = self.state.node_id in self.voters or self._is_losing_vote()
        return is_voter and self.can_lead() and not self.is_outdated

    def can_lead(self) -> bool:
        """Return whether log and state of this server are intact, and it can store a vote."""
        state = self.state
        is_able = not state.is_removed and not state.is_installing and self.log.full is None
        return is_able and not (state.wanted_snapshot_index or self.has_lost_entries or state.has_other_history)

    def _is_losing_vote(self) -> bool:
        """Return whether an entry that is not committed yet makes this server a learner.

        Its log may be the only one that can win (the thesis, section 4.2.2).
        """
        state = self.state
        if len(state.configurations) < 2:
            return False
        committed, newest = state.configurations[0][1], state.configurations[-1][1]
        member = newest.find(state.node_id)
        return state.node_id in committed.voters and member is not None and member.part == "learner"

    def hears_leader(self, now: float) -> bool:
        """Return whether the leader's lease is valid: it was heard within the shortest timeout, so this server votes
        for nobody else (the thesis, section 4.2.3).
        """
        state = self.state
        if state.role is Role.LEADER or state.is_taking_over:
            return True
        is_connected = state.last_leader[1] != ""
        return (
            state.leader_id != ""
            and is_connected
            and now - state.leader_heard_at < self.election_timeouts.timeout_min_seconds
        )

    def extends_late_timer(self, now: float) -> bool:
        """Extend a timer that fires late, and return whether it was extended.

        A late timer means that this process was paused, so its sockets may contain unread messages, which should be
        handled first. The number of extensions is limited, so that a machine that is always slow can still take part.
        """
        state, heartbeat_seconds = self.state, self.timing.heartbeat_seconds
        if now - state.deadline < heartbeat_seconds or state.graces_count >= LATE_TIMERS_COUNT_MAX:
            return False
        state.graces_count += 1
        state.deadline = now + heartbeat_seconds
        return True

    # --- messages --------------------------------------------------------------------------------------------------

    def send(self, to: str, message: Message, after_ticket: int = 0) -> None:
        """Send a message once the current term and vote are durable."""
        self.effects.append(Send(to, message, max(after_ticket, self.state.hard_state_ticket)))

    # --- log and commits -------------------------------------------------------------------------------------------

    def is_up_to_date(self, last_log_index: int, last_log_term: int) -> bool:
        """Return whether a candidate's log is at least as up to date as this one (section 5.4.1).

        Lost entries count, because a leader may have committed them with this server's acknowledgement.
        """
        own = max((self.log.last_term, self.log.last_index), self.state.lost_up_to or (0, 0))
        return (last_log_term, last_log_index) >= own

    @property
    def has_lost_entries(self) -> bool:
        """Whether this log still lacks entries that this server has acknowledged."""
        lost_up_to = self.state.lost_up_to
        return lost_up_to is not None and (self.log.last_term, self.log.last_index) < lost_up_to

    def remember_loss(self, leader_id: str, index: int) -> None:
        """Store that this server had acknowledged the leader's entries up to ``index``, if it lacks them now.

        It may also have forgotten a vote in this term, so it grants no other.
        """
        lost_up_to = (self.current_term, index)
        if not self.is_up_to_date(index, self.current_term) or lost_up_to == self.state.lost_up_to:
            return
        self.state.lost_up_to = lost_up_to
        if self.has_lost_entries:
            self.save_hard_state(self.current_term, self.voted_for or leader_id)

    def note_leader_commit(self, index: int) -> None:
        """Record that a leader has committed the entries up to ``index``."""
        if index > self.state.leader_commit_index:
            self.state.leader_commit_index = index

    def commit(self, index: int) -> None:
        """Advance the commit index, at most to the end of this server's log."""
        index = min(index, self.log.last_index)
        if index > self.state.commit_index:
            self.state.commit_index = index
            self.log.commit(index)
            self._forget_old_configurations()
            self.effects.append(Committed(index))

    # --- configuration ---------------------------------------------------------------------------------------------

    def majority(self) -> int:
        """Return the number of voters that form a majority."""
        return len(self.voters) // 2 + 1

    def is_majority(self, node_ids: set[str]) -> bool:
        """Return whether these nodes include a majority of the voters."""
        return sum(voter in node_ids for voter in self.voters) >= self.majority()

    def take_configurations(self, first_index: int) -> None:
        """Update the configurations after the log has changed from ``first_index`` on."""
        state, log = self.state, self.log
        new_indexes = log.indexes_starting_with(CONFIGURATION_BYTE, first_index, log.last_index)
        if not new_indexes and len(state.configurations) == 1 and state.configurations[0][0] < first_index:
            return
        before = state.configuration_index, state.configuration
        kept = [(index, configuration) for index, configuration in state.configurations if index < first_index]
        for index in new_indexes:
            ((_, _, payload),) = log.slice(index, index, 1)
            kept.append((index, Configuration.decode(payload)))
        state.configurations = kept
        self._forget_old_configurations()
        if (state.configuration_index, state.configuration) != before:
            self.configuration_changed()

    def configuration_changed(self) -> None:
        """Report the new configuration. Clear the removed flag if this server is a member (again)."""
        state = self.state
        configuration = state.configuration
        self._name_members()
        if configuration is None:
            return
        if configuration.find(state.node_id) is not None:
            state.is_removed = False
        self.effects.append(ConfigurationChanged(state.configuration_index, configuration))

    def _name_members(self) -> None:
        configuration = self.state.configuration
        self.voters = configuration.voters if configuration is not None else ()
        node_ids = configuration.node_ids if configuration is not None else ()
        self.peers = tuple(node_id for node_id in node_ids if node_id != self.state.node_id)
        self.far = configuration.find_far(self.state.node_id) if configuration is not None else frozenset()

    def _forget_old_configurations(self) -> None:
        # The newest committed configuration is never truncated, so older ones are no longer needed.
        state = self.state
        while len(state.configurations) > 1 and state.configurations[1][0] <= state.commit_index:
            del state.configurations[0]
