"""How a follower handles entries, heartbeats and snapshots of its leader (figures 2 and 13 of the paper)."""

from typing import Final

from nacos_core._core import Appended, LogFull, unpack
from nacos_core.consensus.raft.configuration import CONFIGURATION_BYTE, Configuration
from nacos_core.consensus.raft.effects import InstallKeptSnapshot, KeepSnapshotPiece, Removed, Transferring
from nacos_core.consensus.raft.messages import (
    AppendEntries,
    AppendResponse,
    Heartbeat,
    HeartbeatResponse,
    InstallSnapshot,
    NotMember,
    SnapshotResponse,
)
from nacos_core.consensus.raft.server import RaftServer
from nacos_core.consensus.raft.state import Role

LONG_MESSAGE_SECONDS_MAX: Final = 300.0
"""How long parts of a message count as signs of the leader's life. They do not prove that their sender still leads."""


class Follower:
    """The follower's part of a server. The caller has already checked the term of each message."""

    def __init__(self, server: RaftServer) -> None:
        self._server = server
        self._incoming = (0, 0, 0)
        """Term of the leader, then index and term of the snapshot that is being received. Snapshots of two leaders may
        differ in their bytes even if they end with the same entry.
        """
        self._received_bytes = 0
        self._offer = (0, 0)
        """Term and index of the newest ``Heartbeat.offered_index``."""

    def is_contradicted(self, message: AppendEntries | InstallSnapshot) -> bool:
        """Return whether the leader certainly lacks a committed entry of this server (Leader Completeness)."""
        state, log = self._server.state, self._server.log
        if state.is_installing:
            return False
        if isinstance(message, InstallSnapshot):
            index, term = message.snapshot_index, message.snapshot_term
        else:
            index, term = message.prev_log_index, message.prev_log_term
            # Logs that agree in one entry agree in all earlier ones, so the last common index decides.
            if index < state.commit_index and (committed := unpack(message.entries)[: state.commit_index - index]):
                index, term = index + len(committed), committed[-1][0]
        if index <= state.commit_index and (own_term := log.term_at(index)) is not None:
            return term != own_term
        committed_term = log.term_at(state.commit_index) or 0  # terms never fall within a log
        return term > committed_term if index <= state.commit_index else term < committed_term

    def entries_sent(self, leader_id: str, message: AppendEntries) -> None:
        """Append new entries, truncate conflicting ones, and respond once the log is durable (section 5.3)."""
        server = self._server
        server.note_leader_commit(message.leader_commit)
        if server.state.is_installing:
            return
        if message.prev_log_index < server.state.commit_index and message.last_index <= server.state.commit_index:
            # Committed entries are known to match. Looking them up could fail, because they may be compacted.
            self._answer(leader_id, message, server.state.commit_index)
            return
        _check_configurations(message.entries)
        prev_log_index, prev_log_term = message.prev_log_index, message.prev_log_term
        try:
            if message.entries:
                result = server.log.try_append_packed(prev_log_index, prev_log_term, message.entries)
            else:  # a probe: the leader checks whether the logs match at this entry
                result = server.log.try_append(prev_log_index, prev_log_term, ())
        except LogFull:
            return  # without a response the leader retries from time to time until there is space
        if not isinstance(result, Appended):
            server.send(
                leader_id,
                AppendResponse(
                    server.current_term,
                    False,
                    message.prev_log_index,
                    result.last_index,
                    result.term or 0,
                    result.first_index or 0,
                ),
            )
            return
        if message.entries:
            # Skip committed entries: they cannot change, and compacted ones cannot be read again.
            server.take_configurations(max(message.prev_log_index, server.state.commit_index) + 1)
        self._answer(leader_id, message, result.last_index)
        server.commit(min(message.leader_commit, result.last_index))

    def handle_heartbeat(self, leader_id: str, message: Heartbeat) -> None:
        """Advance the commit index, and report the state of this server.

        The leader sends an index only up to which this server has acknowledged its entries. A log that ends before it
        is an older copy. Such a copy may also hold other entries there, unless it ends with one of the leader's term.
        """
        server = self._server
        state, log = server.state, server.log
        server.note_leader_commit(message.commit_index)
        if message.lost_index or message.commit_index > log.last_index:
            server.remember_loss(leader_id, max(message.lost_index, message.commit_index))
        if not state.is_installing and log.last_term == message.term:
            server.commit(message.commit_index)
        if message.offered_index:
            self._offer = max(self._offer, (message.term, message.offered_index))
            self.commit_offered()
        if message.is_transferring:
            server.effects.append(Transferring())
        if message.round:
            response = HeartbeatResponse(
                server.current_term,
                message.round,
                is_full=log.full is not None,
                last_log_index=log.last_index if server.has_lost_entries else None,
                wanted_snapshot_index=state.wanted_snapshot_index,
                takes_offers=True,
            )
            server.send(leader_id, response)

    def commit_offered(self) -> None:
        """Commit the entries that the leader and this server have synced, if the leader has named the two a majority.

        As for a leader, only an entry of the current term counts (section 5.4.2).
        """
        server = self._server
        term, offered_index = self._offer
        if offered_index <= server.state.commit_index or term != server.current_term or server.state.is_installing:
            return
        index = min(offered_index, server.log.synced_index)
        if server.log.term_at(index) == term:
            server.commit(index)

    def handle_receiving(self, sender_id: str, now: float) -> None:
        """Count bytes of the leader as a heartbeat, and respond: the real ones wait behind a long message."""
        server = self._server
        state, term = server.state, server.current_term
        if state.last_leader != (term, sender_id) or now - state.leader_message_at > LONG_MESSAGE_SECONDS_MAX:
            return
        if state.is_removed:
            return
        if state.role is not Role.FOLLOWER or state.leader_id != sender_id:
            server.become_follower(term, sender_id, now)
        server.election_timeouts.record_pause(now - state.leader_heard_at, now)
        state.leader_heard_at = now
        server.reset_election_timer(now)
        server.send(sender_id, HeartbeatResponse(term, 0, is_receiving=True))
        server.effects.append(Transferring())

    def handle_install_snapshot(self, leader_id: str, message: InstallSnapshot) -> None:
        """Collect the pieces of a snapshot and install it after the last one."""
        server = self._server
        identity = (message.term, message.snapshot_index, message.snapshot_term)
        server.note_leader_commit(message.snapshot_index)
        is_wanted = 0 < server.state.wanted_snapshot_index <= message.snapshot_index
        if message.snapshot_index <= server.state.commit_index and not is_wanted:
            # Some of the committed entries may not be durable here yet, so the response waits for the log's ticket.
            response = SnapshotResponse(server.current_term, message.snapshot_index, 0, True)
            server.send(leader_id, response, server.log.ticket)
            return
        if server.state.is_installing:
            return
        if identity != self._incoming:
            self._incoming, self._received_bytes = identity, 0
        if message.offset == self._received_bytes:
            self._received_bytes += len(message.data)
            server.effects.append(KeepSnapshotPiece(message.offset, message.data))
            if message.is_last:
                server.state.is_installing = True
                server.effects.append(InstallKeptSnapshot(message.snapshot_index, message.snapshot_term))
                return
        # Response to a duplicate or reordered piece: the offset at which the next piece must begin.
        response = SnapshotResponse(server.current_term, message.snapshot_index, self._received_bytes, False)
        server.send(leader_id, response)

    def snapshot_installed(self, index: int, configuration: Configuration, now: float) -> None:
        """Continue after a snapshot: the log now begins after it, or matches it."""
        server = self._server
        state = server.state
        state.is_installing, state.wanted_snapshot_index = False, 0
        self._incoming, self._received_bytes = (0, 0, 0), 0
        state.commit_index = max(state.commit_index, index)
        server.log.commit(state.commit_index)
        state.configurations = [(index, configuration)]
        server.configuration_changed()
        server.take_configurations(index + 1)
        server.reset_election_timer(now)
        if state.leader_id:
            server.send(state.leader_id, SnapshotResponse(server.current_term, index, 0, True), server.log.ticket)

    def handle_not_member(self, message: NotMember, now: float) -> None:
        """Accept the removal only if it comes from a newer configuration than this server's, or from the same.

        A removed server never campaigns.
        """
        server = self._server
        index, own = server.state.configuration_index, server.state.configuration
        is_same = message.configuration_index == index and own is not None and own.find(server.state.node_id) is None
        if (message.configuration_index > index or is_same) and not server.state.is_removed:
            server.become_follower(server.current_term, "", now)
            server.state.is_removed, server.state.later_takeovers = True, message.takeovers
            server.state.deadline = float("inf")
            server.effects.append(Removed())

    def _answer(self, leader_id: str, message: AppendEntries, last_index: int) -> None:
        server = self._server
        response = AppendResponse(server.current_term, True, message.prev_log_index, last_index)
        server.send(leader_id, response, server.log.ticket)


def _check_configurations(packed: bytes) -> None:
    """Raise ValueError for an invalid configuration before it is appended to the log."""
    if CONFIGURATION_BYTE not in packed:  # the common case: skip decoding the entries
        return
    for _, payload in unpack(packed):
        if payload[:1] == bytes((CONFIGURATION_BYTE,)):
            Configuration.decode(payload)
