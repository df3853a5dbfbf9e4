"""Messages between Raft servers. The transport adds the sender and encodes the messages exactly as defined here.

Terms, indexes and rules are those of the paper, figures 2 and 13. Pre-vote, check-quorum and transfer: D. Ongaro,
"Consensus: Bridging Theory and Practice" (the thesis), sections 9.6, 6.2 and 3.10; ReadIndex: section 6.4.
"""

from typing import Annotated, TypeAlias

import msgspec

from nacos_core.consensus.raft.eras import Takeover

Number: TypeAlias = Annotated[int, msgspec.Meta(ge=0, le=2**62)]
"""A term, an index or a count. The range is limited so that no message can exceed the integers of the log."""


class _Message(msgspec.Struct, frozen=True, array_like=True, tag_field="message", gc=False):
    """Base of all messages."""


class RequestVote(_Message, frozen=True, tag="vote"):
    """A request for a vote.

    A pre-vote carries the term that the election would have, and changes no state at the receiver.
    """

    term: Number
    last_log_index: Number
    last_log_term: Number
    is_pre_vote: bool = False
    is_transfer: bool = False
    """The leader itself started this election by a transfer, so its lease does not count."""


class VoteResponse(_Message, frozen=True, tag="voted"):
    """The response to a vote request. ``term`` is the requested term if the vote is granted, else the receiver's."""

    term: Number
    is_granted: bool
    is_pre_vote: bool = False


class AppendEntries(_Message, frozen=True, tag="append"):
    """Entries to append. ``entries`` is packed by ``Log.pack``; ``last_index`` is the index of the last entry."""

    term: Number
    prev_log_index: Number
    prev_log_term: Number
    last_index: Number
    leader_commit: Number
    entries: bytes


class AppendResponse(_Message, frozen=True, tag="appended"):
    """The response to ``AppendEntries``.

    ``last_log_index`` is the index up to which the logs match and are durable; after a failure it is the end of the
    follower's log.

    ``conflict_term`` is the follower's term at ``prev_log_index``, and ``conflict_first_index`` its first entry of that
    term. With them the leader skips back a whole term at a time (section 5.3). Both are 0 if the follower has no such
    entry.
    """

    term: Number
    is_success: bool
    prev_log_index: Number
    last_log_index: Number
    conflict_term: Number = 0
    conflict_first_index: Number = 0


class Heartbeat(_Message, frozen=True, tag="beat"):
    """A sign of life of the leader.

    ``commit_index`` never exceeds the follower's known match index. ``round`` 0 requests no response.
    """

    term: Number
    commit_index: Number
    round: Number
    visible_index: Number = 0
    """All live members have applied the log up to here (see ``visibility``)."""
    is_transferring: bool = False
    """A long message is under way between the leader and a voter, so writes take longer."""
    lost_index: Number = 0
    """The receiver has acknowledged the entries up to here, but no longer has them."""
    offered_index: Number = 0
    """The leader has synced the entries up to here, and the receiver completes a majority once it has synced them."""
    is_busy: bool = False
    """The leader begins a large write, during which it may be silent for longer than usual."""


class HeartbeatResponse(_Message, frozen=True, tag="beaten"):
    """The response to a heartbeat. It proves that the follower still accepted this leader in that round.

    ``round`` 0: no heartbeat asked for it, and only the applied and awaited index and ``is_receiving`` are set.
    """

    term: Number
    round: Number
    applied_index: Number = 0
    """Index up to which the sender has applied the log."""
    is_receiving: bool = False
    """A long message of the leader is arriving. Heartbeats wait behind it."""
    is_full: bool = False
    """The sender's disk is full."""
    last_log_index: Number | None = None
    """The end of the sender's log, if it has lost entries that it had acknowledged."""
    wanted_snapshot_index: Number = 0
    """The sender's applied state is wrong. It needs a snapshot that ends at this index or later."""
    takes_offers: bool = False
    """The sender is a follower that has answered a round, and commits at ``Heartbeat.offered_index``."""
    awaited_index: Number = 0
    """Clients of the sender wait for the entries up to here to become visible."""


class InstallSnapshot(_Message, frozen=True, tag="snapshot"):
    """A piece of a snapshot. The leader sends the next one after the response to this one."""

    term: Number
    snapshot_index: Number
    snapshot_term: Number
    offset: Number
    is_last: bool
    data: bytes


class SnapshotResponse(_Message, frozen=True, tag="snapshotted"):
    """The response to a piece of a snapshot. The next piece must begin at ``received_bytes``."""

    term: Number
    snapshot_index: Number
    received_bytes: Number
    is_installed: bool


class TimeoutNow(_Message, frozen=True, tag="timeout"):
    """A request to campaign at once, because the leader transfers its leadership."""

    term: Number


class ReadIndexRequest(_Message, frozen=True, tag="read"):
    """A follower's request for the index at which it can serve linearizable reads.

    Ids are never reused, even after a restart.
    """

    read_ids: tuple[Number, ...]


class ReadIndexResponse(_Message, frozen=True, tag="readable"):
    """The response to ``ReadIndexRequest``: serve the reads once ``index`` is applied.

    None: the receiver does not lead.
    """

    read_ids: tuple[Number, ...]
    index: Number | None


class NotMember(_Message, frozen=True, tag="removed"):
    """A notice to a removed member: the configuration committed at ``configuration_index`` does not contain it."""

    term: Number
    configuration_index: Number
    takeovers: tuple[Takeover, ...] = ()
    """Those of that configuration. They show whether the receiver has entries that the cluster lacks."""


class Forward(_Message, frozen=True, tag="forward"):
    """A write that its origin (the sender) forwards to the leader, identified by incarnation and sequence."""

    incarnation: Number
    sequence: Number
    oldest_open: Number
    command: msgspec.Raw


class ForwardRefused(_Message, frozen=True, tag="unforwarded"):
    """The response to a ``Forward`` that was not appended: the receiver does not lead, was paused, or is overloaded."""

    incarnation: Number
    sequence: Number
    is_overloaded: bool
    is_full: bool = False
    """The receiver's disk is full. ``is_overloaded`` is then set as well, for members that do not know this field."""
    shortage: str = ""
    """Why the memory has no room for the write. ``is_overloaded`` is then set as well."""


Message: TypeAlias = (
    RequestVote
    | VoteResponse
    | AppendEntries
    | AppendResponse
    | Heartbeat
    | HeartbeatResponse
    | InstallSnapshot
    | SnapshotResponse
    | TimeoutNow
    | ReadIndexRequest
    | ReadIndexResponse
    | NotMember
)
"""Messages that the machine handles and sends."""

ReplicaMessage: TypeAlias = Message | Forward | ForwardRefused
"""Messages between replicas."""
