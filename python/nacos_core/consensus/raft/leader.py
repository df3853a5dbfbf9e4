"""The Raft leader (figure 2; the thesis, chapters 3 to 6).

It handles replication, commits, heartbeats, snapshots, membership changes and leadership transfers.
"""

from collections import deque
from collections.abc import Sequence
from contextlib import suppress
from typing import Final

from nacos_core._core import LogCorrupt
from nacos_core.consensus.raft.configuration import (
    Configuration,
    DemoteMember,
    MemberChange,
    MembershipChangeError,
    PromoteMember,
)
from nacos_core.consensus.raft.effects import (
    ChangeResult,
    EntriesUnreadable,
    ProposalRefused,
    Removed,
    RoleChanged,
    SendSnapshot,
    SnapshotWanted,
    Transferring,
)
from nacos_core.consensus.raft.messages import (
    AppendEntries,
    AppendResponse,
    Heartbeat,
    HeartbeatResponse,
    NotMember,
    SnapshotResponse,
    TimeoutNow,
)
from nacos_core.consensus.raft.progress import Progress, ProgressState
from nacos_core.consensus.raft.read_index import ReadIndex
from nacos_core.consensus.raft.server import NO_OP, RaftServer
from nacos_core.consensus.raft.state import Role

APPEND_BYTES_MAX: Final = 1024 * 1024
"""Size of the entries in one message. A single entry may be larger."""
CAUGHT_UP_HEARTBEATS: Final = 4
"""A new member may lag by this many heartbeats: under steady writes a distant one never has the newest commit."""
FAR_SECONDS: Final = 1.0
"""The shortest wait for an answer from a far member, before entries are sent again or a transfer is given up."""


class Leader:
    """The leader's part of a server. Each term that this server leads has its own instance."""

    def __init__(self, server: RaftServer, now: float) -> None:
        self._server = server
        state, log = server.state, server.log
        state.role, state.leader_id = Role.LEADER, state.node_id
        self.progress: dict[str, Progress] = {}
        self.term_start_index = log.last_index + 1
        """Index of the no-op that begins this term. Entries from this index on belong to the term."""
        self.reads = ReadIndex(server, self)
        self._round = 0
        self._synced_index = 0
        self.offered_index = 0
        """Followers may have committed the entries up to here, even if this server does not know it yet."""
        self._recent_commit_indexes = deque([state.commit_index], CAUGHT_UP_HEARTBEATS)
        self._transfer_to = ""
        self._transfer_ends_at = float("-inf")
        self._long_message_at = float("-inf")
        """When a long message was last seen under way between this server and a voter."""
        self._removed: tuple[str, ...] = ()
        """Members that the newest configuration removes. They are notified once it is committed."""
        # The leader keeps the term in which it was elected: incrementing it again would break Election Safety.
        server.effects.append(RoleChanged(Role.LEADER, server.current_term, state.node_id))
        self._follow_members(now)
        self.append([NO_OP], now)

    # --- entries ---------------------------------------------------------------------------------------------------

    @property
    def is_handing_over(self) -> bool:
        """Whether a leadership transfer is in progress. The leader appends no proposals meanwhile."""
        return bool(self._transfer_to)

    def propose(self, payloads: Sequence[bytes], now: float) -> None:
        """Append entries proposed by clients, unless a leadership transfer is in progress."""
        if self.is_handing_over:
            self._server.effects.append(ProposalRefused())
        else:
            self.append(payloads, now)

    def append(self, payloads: Sequence[bytes], now: float) -> None:
        """Append entries and send them at once, without waiting for the local disk (the thesis, section 10.2.1)."""
        server = self._server
        server.log.append(server.current_term, payloads)
        for node_id in self.progress:
            self._send_entries(node_id, now)

    def synced(self, index: int, now: float) -> None:
        """Count this server's own log towards the commit index: it is durable up to ``index``."""
        if index > self._synced_index:
            self._synced_index = index
            self._advance_commit_index(now)
            if self.progress and self._may_offer(index):
                self._offer(index)

    def handle_append_response(self, sender_id: str, response: AppendResponse, now: float) -> None:
        """Update the progress of a follower: either its log matches, or the leader goes back to an earlier entry."""
        progress = self.progress.get(sender_id)
        if progress is None:
            return
        if response.is_success:
            self._check_within_log(sender_id, response.last_log_index)
        self._record_contact(sender_id, progress, now)
        if response.is_success:
            if progress.matched(response.last_log_index, now):
                self._advance_commit_index(now)
                self._send_commit_index(sender_id, progress)
                self._promote_or_transfer(sender_id, progress, now)
        elif self._is_current_response(progress, response):
            if response.prev_log_index <= progress.match_index:
                progress.forget_match()
            progress.probe(self._next_index_after(response))
        self._send_entries(sender_id, now)

    def _is_current_response(self, progress: Progress, response: AppendResponse) -> bool:
        # Ignore a response that was overtaken by a later one.
        if progress.pace is ProgressState.PROBE:
            return response.prev_log_index == progress.next_index - 1
        return (
            progress.pace is ProgressState.REPLICATE
            and progress.match_index < response.prev_log_index < progress.next_index
        )

    def _next_index_after(self, response: AppendResponse) -> int:
        """Return where to retry: one probe for each conflicting term instead of one for each entry (section 5.3)."""
        if not response.conflict_term:
            return min(response.last_log_index + 1, response.prev_log_index)
        own_last_index = self._server.log.last_index_of_term(response.conflict_term) or 0
        if response.conflict_first_index <= own_last_index < response.prev_log_index:
            return own_last_index + 1  # entries with the same index and term are identical
        return response.conflict_first_index

    def _send_entries(self, node_id: str, now: float) -> None:
        """Send entries up to the limit of messages in flight, or a snapshot if the next entry was compacted."""
        server, progress = self._server, self.progress[node_id]
        if server.state.role is not Role.LEADER:
            return
        log = server.log
        last_index = log.last_index
        while progress.pace is not ProgressState.SNAPSHOT:
            next_index = progress.next_index
            if (next_index > last_index and progress.pace is ProgressState.REPLICATE) or not progress.may_send():
                return
            prev_log_term = log.term_at(next_index - 1)
            if prev_log_term is None or (next_index < log.first_index and next_index <= last_index):
                self._begin_snapshot(node_id, progress, now)
                return
            self._send_one(node_id, progress, prev_log_term, now)

    def _send_one(self, node_id: str, progress: Progress, prev_log_term: int, now: float) -> None:
        server = self._server
        next_index = progress.next_index
        commit_index = server.state.commit_index
        try:
            last_index, entries = server.log.pack(next_index, server.log.last_index, APPEND_BYTES_MAX)
        except LogCorrupt as error:
            if next_index > commit_index:
                raise
            server.effects.append(EntriesUnreadable(next_index, str(error)))
            progress.probe(next_index)
            progress.pause(now)
            return
        message = AppendEntries(server.current_term, next_index - 1, prev_log_term, last_index, commit_index, entries)
        server.send(node_id, message)
        progress.sent(last_index, len(entries), now)
        progress.sent_commit_index = min(commit_index, last_index)

    def _check_within_log(self, sender_id: str, index: int) -> None:
        last_index = self._server.log.last_index
        if index > last_index:
            raise ValueError(f"{sender_id} acknowledged entry {index}, but the leader's log ends at {last_index}")

    # --- commits ---------------------------------------------------------------------------------------------------

    def _advance_commit_index(self, now: float) -> None:
        """Commit the highest index that a majority stores, if its entry is of the current term (section 5.4.2)."""
        server = self._server
        before = server.state.commit_index
        if before == server.log.last_index:
            return
        matched = self._majority_match_index()
        if matched <= before or not self._is_of_own_term(matched):
            return
        server.commit(matched)
        for node_id, progress in self.progress.items():
            self._send_commit_index(node_id, progress)
        self.reads.committed()
        if before < server.state.configuration_index <= server.state.commit_index:
            self._after_configuration_committed(now)

    def _send_commit_index(self, node_id: str, progress: Progress) -> None:
        # Clients that wait for this entry at a follower should not also have to wait for the next heartbeat.
        is_idle = progress.next_index > self._server.log.last_index
        if is_idle and self._known_commit_index(progress) > max(progress.sent_commit_index, progress.offered_index):
            self._server.send(node_id, self._heartbeat(progress, 0))

    def _may_offer(self, index: int) -> bool:
        """Return whether this server and any other voter are a majority, so that one more sync commits the entry."""
        server, state = self._server, self._server.state
        is_voting_leader = state.role is Role.LEADER and state.node_id in server.voters
        is_settled = state.configuration_index <= state.commit_index
        return is_voting_leader and is_settled and server.majority() == 2 and self._is_of_own_term(index)

    def _offer(self, index: int) -> None:
        """Let the voters commit when they have synced. That saves the round trip for the commit index."""
        server = self._server
        for node_id, progress in self.progress.items():
            is_under_way = progress.match_index < index < progress.next_index
            if is_under_way and progress.takes_offers and node_id in server.voters:
                self.offered_index = progress.offered_index = index
                commit_index = self._known_commit_index(progress)
                server.send(node_id, Heartbeat(server.current_term, commit_index, 0, offered_index=index))

    def _is_of_own_term(self, index: int) -> bool:
        return index >= self.term_start_index

    def _majority_match_index(self) -> int:
        if not self.progress:
            return self._synced_index
        server = self._server
        own_id = server.state.node_id
        matches = [
            self._synced_index if voter == own_id else self.progress[voter].match_index for voter in server.voters
        ]
        matches.sort(reverse=True)
        return matches[server.majority() - 1]

    # --- heartbeats ------------------------------------------------------------------------------------------------

    def tick(self, now: float) -> None:
        """Send heartbeats.

        Step down if no majority has responded within an election timeout (the thesis, section 6.2).
        """
        server = self._server
        is_late = server.extends_late_timer(now)  # responses of followers may still be unread
        if not is_late and not self._hears_majority(now):
            server.become_follower(server.current_term, "", now)
            return
        if self._transfer_to and now >= self._transfer_ends_at:
            self._transfer_to = ""  # the transfer failed: accept proposals again
            if server.state.wanted_snapshot_index:
                self._resign(now)
                return
        if self._is_only_own_disk_full():
            self.transfer("", now)
        if server.far:
            self._demote_next(now)
        self._recent_commit_indexes.append(server.state.commit_index)
        self.begin_round(is_transferring=now - self._long_message_at < server.timing.election_timeout_min_seconds)
        if not is_late:
            server.state.graces_count = 0
        self._set_deadline(now)

    def _is_only_own_disk_full(self) -> bool:
        """Return whether this server's disk is full while a majority stores entries without it."""
        server = self._server
        return server.log.full is not None and server.state.commit_index > self._synced_index

    def _set_deadline(self, now: float) -> None:
        # A single node has no followers that need heartbeats.
        self._server.state.deadline = now + self._server.timing.heartbeat_seconds if self.progress else float("inf")

    def begin_round(self, *, is_transferring: bool = False) -> int:
        """Send a heartbeat to all followers and return its round.

        A response proves that the follower still accepts this leader.
        """
        self._round += 1
        for node_id, progress in self.progress.items():
            self._server.send(node_id, self._heartbeat(progress, self._round, is_transferring))
        return self._round

    def handle_heartbeat_response(self, sender_id: str, response: HeartbeatResponse, now: float) -> None:
        """Record a sign of life, and resend messages that have had no response for too long."""
        progress = self.progress.get(sender_id)
        if progress is None:
            return
        self._record_contact(sender_id, progress, now)
        if response.is_receiving:
            self.handle_receiving(sender_id, now)
        elif not response.round:
            return  # it only reports the applied index
        if response.round > progress.acknowledged_round:
            progress.acknowledged_round = response.round
            self._take_report(sender_id, progress, response, now)
        self.reads.complete_confirmed()
        self._promote_or_transfer(sender_id, progress, now)
        self._resend_lost(sender_id, progress, now)
        self._send_entries(sender_id, now)

    def handle_receiving(self, node_id: str, now: float) -> None:
        """Handle a long message under way from or to a follower: it is alive, and its responses are only late."""
        progress = self.progress.get(node_id)
        if progress is None:
            return
        self._record_contact(node_id, progress, now)
        progress.advanced_at = now
        is_awaited = node_id not in self._server.far or node_id in self._server.voters
        if is_awaited and progress.pace is not ProgressState.SNAPSHOT:
            self._long_message_at = now
            self._server.effects.append(Transferring())

    def _take_report(self, node_id: str, progress: Progress, response: HeartbeatResponse, now: float) -> None:
        """Help a follower whose log is an older copy, or whose applied state is wrong."""
        wanted_index = response.wanted_snapshot_index
        progress.is_full, progress.is_repairing = response.is_full, bool(wanted_index)
        progress.takes_offers = response.takes_offers
        if response.last_log_index is not None and response.last_log_index < progress.match_index:
            progress.forget_match()
            progress.probe(response.last_log_index + 1)
        if not wanted_index or progress.pace is ProgressState.SNAPSHOT:
            return
        if self._server.log.snapshot_index >= wanted_index:
            self._begin_snapshot(node_id, progress, now)
        else:
            self._server.effects.append(SnapshotWanted(wanted_index))

    def _record_contact(self, node_id: str, progress: Progress, now: float) -> None:
        if progress.is_connected and node_id not in self._server.far:
            self._server.election_timeouts.record_pause(now - progress.heard_at, now)
        progress.is_connected, progress.heard_at = True, now

    def confirms(self, round_number: int) -> bool:
        """Return whether a majority has responded to this round or a later one."""
        server = self._server
        responded = {node_id for node_id, peer in self.progress.items() if peer.acknowledged_round >= round_number}
        return server.is_majority(responded | {server.state.node_id})

    @property
    def round(self) -> int:
        """The newest heartbeat round."""
        return self._round

    def awaits_response(self, round_number: int, now: float) -> bool:
        """Return whether a follower has not responded to this round, but is not regarded as silent yet."""
        timeout_seconds = self._server.election_timeouts.timeout_max_seconds
        return any(
            peer.acknowledged_round < round_number and now - peer.heard_at < timeout_seconds
            for peer in self.progress.values()
        )

    def live_ids(self, now: float) -> frozenset[str]:
        """Return the members that can store entries now, including this server."""
        server = self._server
        timeout_seconds = server.election_timeouts.timeout_max_seconds
        live = {node_id for node_id, peer in self.progress.items() if not peer.why_unfit(now, timeout_seconds)}
        if server.log.full is None:
            live.add(server.state.node_id)
        return frozenset(live)

    def _heartbeat(self, progress: Progress, round_number: int, is_transferring: bool = False) -> Heartbeat:
        progress.sent_commit_index = self._known_commit_index(progress)
        lost_index = progress.lost_index if progress.match_index < progress.lost_index else 0
        term = self._server.current_term
        return Heartbeat(term, progress.sent_commit_index, round_number, 0, is_transferring, lost_index)

    def _known_commit_index(self, progress: Progress) -> int:
        # Never send a follower a commit index above its match index: later entries in its log may differ.
        return min(self._server.state.commit_index, progress.match_index)

    def _hears_majority(self, now: float) -> bool:
        server = self._server
        timeout_seconds = server.election_timeouts.timeout_max_seconds
        heard = {node_id for node_id, peer in self.progress.items() if now - peer.heard_at < timeout_seconds}
        return server.is_majority(heard | {server.state.node_id})

    def _resend_lost(self, node_id: str, progress: Progress, now: float) -> None:
        if not progress.is_overdue(now, self._patience(node_id, self._server.timing.election_timeout_min_seconds)):
            return
        if progress.pace is ProgressState.SNAPSHOT:
            self._send_snapshot(node_id, progress, now)
        else:
            progress.lost()

    def _patience(self, node_id: str, seconds: float) -> float:
        return max(seconds, FAR_SECONDS) if node_id in self._server.far else seconds

    def peer_lost(self, node_id: str) -> None:
        """Resend messages in flight after reconnecting: they may have been lost with the connection."""
        progress = self.progress.get(node_id)
        if progress is not None:
            progress.is_connected = False
            progress.lost()

    # --- snapshots -------------------------------------------------------------------------------------------------

    def _begin_snapshot(self, node_id: str, progress: Progress, now: float) -> None:
        progress.begin_snapshot()
        self._send_snapshot(node_id, progress, now)

    def _send_snapshot(self, node_id: str, progress: Progress, now: float) -> None:
        progress.pause(now)
        self._server.effects.append(SendSnapshot(node_id, self._server.current_term, progress.snapshot_offset))

    def handle_snapshot_response(self, sender_id: str, response: SnapshotResponse, now: float) -> None:
        """Send the next piece of the snapshot, or continue with entries once it is installed."""
        progress = self.progress.get(sender_id)
        if progress is None:
            return
        if response.is_installed:
            self._check_within_log(sender_id, response.snapshot_index)
        progress.heard_at = now
        if response.is_installed:
            was_snapshot = progress.pace is ProgressState.SNAPSHOT
            if progress.matched(response.snapshot_index, now):
                self._advance_commit_index(now)
            if was_snapshot:
                progress.probe(progress.match_index + 1)
            self._send_entries(sender_id, now)
        elif progress.pace is ProgressState.SNAPSHOT and self._requests_other_piece(progress, response):
            progress.snapshot_offset = response.received_bytes
            self._send_snapshot(sender_id, progress, now)

    @staticmethod
    def _requests_other_piece(progress: Progress, response: SnapshotResponse) -> bool:
        # A duplicate response must not start a second piece in flight. Only a follower that has lost its pieces asks
        # for an earlier offset, and that offset is always 0.
        received_bytes, offset = response.received_bytes, progress.snapshot_offset
        return received_bytes > offset or received_bytes == 0 < offset

    # --- members ---------------------------------------------------------------------------------------------------

    def change(self, change_id: int, change: MemberChange, now: float) -> None:
        """Append a new configuration, which takes effect at once, or report why it was refused."""
        refusal = ""
        try:
            self._append_configuration(self.plan(change, now), now)
        except MembershipChangeError as error:
            refusal = str(error)
        self._server.effects.append(ChangeResult(change_id, self._server.state.configuration_index, refusal))

    def plan(self, change: MemberChange, now: float) -> Configuration:
        """Return the configuration that a change would give now. Raise MembershipChangeError if it is refused."""
        if refusal := self._why_no_change() or self._why_no_promotion(change):
            raise MembershipChangeError(refusal)
        configuration, live = self._server.state.configuration, self.live_ids(now)
        assert configuration is not None, "a leader has a configuration"
        ready = {each for each in live if each not in self.progress or self._has_caught_up(self.progress[each])}
        return configuration.changed(self._server.policy.admit(configuration, change, ready), live=live)

    def _why_no_change(self) -> str:
        state = self._server.state
        if state.commit_index < self.term_start_index:
            # Without this rule two leaders could each append a configuration unknown to the other (raft-dev, July
            # 2015).
            return "the leader has just been elected, try again"
        if state.commit_index < state.configuration_index:
            return "another change of members is under way, try again"
        if self._transfer_to:
            return "the leader is handing over, try again"
        return ""

    def _why_no_promotion(self, change: MemberChange) -> str:
        progress = self.progress.get(change.node_id) if isinstance(change, PromoteMember) else None
        if progress is None or self._has_caught_up(progress):
            return ""
        return "the member has not caught up with the leader yet, try again later"

    def _demote_next(self, now: float) -> None:
        """Take the vote of a member that the policy names, a silent one first.

        If only this server is left, it transfers the leadership, and its successor takes the last vote.
        """
        configuration = self._server.state.configuration
        if configuration is None or self._why_no_change():
            return
        live = self.live_ids(now)
        leaving = self._server.policy.find_leaving_voters(configuration, live)
        if followers := [each for each in leaving if each in self.progress]:
            with suppress(MembershipChangeError):  # too few members are alive: the next tick tries again
                self._append_configuration(self.plan(DemoteMember(min(followers, key=live.__contains__)), now), now)
        elif leaving and now >= self._transfer_ends_at + FAR_SECONDS:  # writes go on between two attempts
            self.transfer("", now)

    def _has_caught_up(self, progress: Progress) -> bool:
        needed_index = max(self._recent_commit_indexes[0], self._server.state.configuration_index)
        return progress.pace is ProgressState.REPLICATE and progress.match_index >= needed_index

    def _append_configuration(self, configuration: Configuration, now: float) -> None:
        server = self._server
        first_index = server.log.last_index + 1
        server.log.append(server.current_term, [configuration.encode()])
        server.take_configurations(first_index)
        self._follow_members(now)
        self._advance_commit_index(now)
        for node_id in self.progress:
            self._send_entries(node_id, now)

    def _follow_members(self, now: float) -> None:
        """Keep one ``Progress`` per other member of the current configuration."""
        known = self.progress
        self._removed = tuple(node_id for node_id in known if node_id not in self._server.peers)
        next_index = self._server.log.last_index + 1
        # Treat a new member as alive until it has had time to respond.
        self.progress = {
            node_id: known.get(node_id) or Progress(next_index, heard_at=now) for node_id in self._server.peers
        }
        self._set_deadline(now)

    def _after_configuration_committed(self, now: float) -> None:
        server = self._server
        index, configuration = server.state.configurations[-1]
        for node_id in self._removed:
            server.send(node_id, NotMember(server.current_term, index, configuration.takeovers))
        self._removed = ()
        if server.state.node_id not in server.voters:
            # A leader that is removed keeps leading until its removal is committed (the thesis, section 4.2.2).
            self._resign(now)
            if configuration.find(server.state.node_id) is None:
                server.state.is_removed = True
                server.effects.append(Removed())

    def _promote_or_transfer(self, node_id: str, progress: Progress, now: float) -> None:
        """Promote a member that has caught up, or complete the leadership transfer to it."""
        server = self._server
        if server.state.role is not Role.LEADER:
            return  # the removal of this server has just been committed
        if node_id != self._transfer_to and node_id in server.voters:
            return
        if node_id == self._transfer_to and progress.match_index == server.log.last_index:
            server.send(node_id, TimeoutNow(server.current_term))
        configuration = server.state.configuration
        member = configuration.find(node_id) if configuration is not None else None
        if configuration is None or member is None or member.part != "joining" or not self._has_caught_up(progress):
            return
        if not self._why_no_change() and node_id in (live := self.live_ids(now)):
            with suppress(MembershipChangeError):  # too few members are alive: the next response tries again
                self._append_configuration(configuration.changed(PromoteMember(node_id), live=live), now)

    # --- leadership transfer ---------------------------------------------------------------------------------------

    def transfer(self, target_id: str, now: float) -> None:
        """Transfer the leadership to a voter; "" selects the most up-to-date one (the thesis, section 3.10).

        Do nothing if ``why_no_transfer`` has a reason.
        """
        if self.why_no_transfer(target_id, now):
            return
        self._transfer_to = target_id or self._best_voter(now)
        self._transfer_ends_at = now + self._patience(
            self._transfer_to, self._server.timing.election_timeout_max_seconds
        )
        self._promote_or_transfer(self._transfer_to, self.progress[self._transfer_to], now)

    def why_no_transfer(self, target_id: str, now: float) -> str:
        """Return why the leadership cannot be transferred to this member ("": any); "" if it can."""
        server = self._server
        if self._transfer_to:
            return "the leader is handing over already, try again"
        best_id = self._best_voter(now)
        if not target_id:
            return "" if best_id else "no other voter can take over: start or repair one first"
        progress = self.progress.get(target_id)
        if progress is None or target_id not in server.voters:
            reason = "is not a voter"
        else:
            reason = progress.why_unfit(now, server.election_timeouts.timeout_max_seconds)
        if not reason:
            return ""
        remedy = f"choose {self._name(best_id)} instead" if best_id else "no other voter can take over either"
        return f"{self._name(target_id)} cannot lead, because it {reason}: {remedy}"

    def give_way(self, now: float) -> None:
        """Stop leading within an election timeout, even if no other voter takes over."""
        self.transfer("", now)
        if not self._transfer_to:
            self._resign(now)

    def _resign(self, now: float) -> None:
        """Step down at once, and ask the best voter to take over."""
        server = self._server
        if successor_id := self._best_voter(now):
            server.send(successor_id, TimeoutNow(server.current_term))
        server.become_follower(server.current_term, "", now)

    def _best_voter(self, now: float) -> str:
        """Return the most up-to-date live voter among the followers; "" if there is none."""
        live = self.live_ids(now)
        voters = [voter for voter in self._server.voters if voter in self.progress and voter in live]
        return max(voters, key=lambda voter: self.progress[voter].match_index, default="")

    def _name(self, node_id: str) -> str:
        configuration = self._server.state.configuration
        member = configuration.find(node_id) if configuration is not None else None
        return f"node {node_id}" if member is None else member.address
