"""The leader's view of one follower, and flow control of the messages to it."""

from collections import deque
from enum import Enum
from typing import Final

import msgspec

APPENDS_IN_FLIGHT_MAX: Final = 64
"""Unacknowledged messages with entries, per follower."""

IN_FLIGHT_BYTES_MAX: Final = 8 * 1024 * 1024
"""Unacknowledged entries per follower. All other messages to it wait behind them."""

BUSY_BYTES_PER_SECOND: Final = 1024 * 1024
"""A busy machine still packs, checks and syncs entries at this rate."""


class ProgressState(Enum):
    """The mode of replication to a follower (compare the progress states of etcd's raft)."""

    PROBE = "probe"
    """The match index is unknown: one message at a time."""
    REPLICATE = "replicate"
    """The logs match: messages are pipelined."""
    SNAPSHOT = "snapshot"
    """The next entry was compacted: the follower receives a snapshot, one piece at a time."""


class Progress(msgspec.Struct):
    """The replication progress of one follower.

    ``match_index`` and ``next_index`` are those of figure 2 of the paper.
    """

    next_index: int
    match_index: int = 0
    pace: ProgressState = ProgressState.PROBE
    is_paused: bool = False
    """A probe or a piece of a snapshot is in flight."""
    advanced_at: float = 0.0
    """When the oldest unacknowledged message was sent, or the last response received; seconds."""
    in_flight: deque[tuple[int, int]] = msgspec.field(default_factory=deque)
    """Last index and size of each unacknowledged message."""
    in_flight_bytes: int = 0
    heard_at: float = float("-inf")
    """When the last message was received from it; seconds."""
    is_connected: bool = False
    """Whether a message was received since the connection was last lost."""
    sent_commit_index: int = 0
    """The commit index in the last message sent, which may have been lost."""
    takes_offers: bool = False
    offered_index: int = 0
    """It commits the entries up to here when it has synced them, unless that message was lost."""
    acknowledged_round: int = 0
    """The newest heartbeat round that it has responded to."""
    snapshot_offset: int = 0
    lost_index: int = 0
    """It had acknowledged the entries up to here before it was started from an older copy of its log."""
    is_full: bool = False
    """Its disk is full."""
    is_repairing: bool = False
    """Its applied state is wrong, and waits for a snapshot."""
    missing: tuple[int, int] = (0, 0)
    """The first index that it lacked when its lag was last measured, and the stamp of that write."""

    def why_unfit(self, now: float, timeout_seconds: float) -> str:
        """Return why the cluster cannot rely on this follower now, as the end of a sentence; "" if it can."""
        if not self.is_connected or now - self.heard_at >= timeout_seconds:
            return "does not answer the leader"
        if self.is_full:
            return "has a full disk"
        if self.is_repairing or self.pace is ProgressState.SNAPSHOT or self.match_index < self.lost_index:
            return "is still fetching the data of the cluster"
        return ""

    def may_send(self) -> bool:
        """Return whether another message may be sent before the next response."""
        match self.pace:
            case ProgressState.REPLICATE:
                return len(self.in_flight) < APPENDS_IN_FLIGHT_MAX and self.in_flight_bytes < IN_FLIGHT_BYTES_MAX
            case _:
                return not self.is_paused

    def probe(self, next_index: int) -> None:
        """Switch to probing for the last matching entry."""
        self.pace = ProgressState.PROBE
        self.next_index = max(next_index, self.match_index + 1)
        self.offered_index = 0
        self.is_paused = False
        self.in_flight.clear()
        self.in_flight_bytes = 0

    def forget_match(self) -> None:
        """Handle a follower that lacks entries which it has acknowledged. The commit index is not affected."""
        self.lost_index, self.match_index = max(self.lost_index, self.match_index), 0

    def pause(self, now: float) -> None:
        """Send nothing until a response arrives or is overdue."""
        self.is_paused, self.advanced_at = True, now

    def lost(self) -> None:
        """Assume that the messages in flight are lost, and send again after the last entry known to match.

        The transfer of a snapshot is not affected.
        """
        if self.pace is not ProgressState.SNAPSHOT:
            self.probe(self.next_index if self.pace is ProgressState.PROBE else self.match_index + 1)

    def sent(self, last_index: int, size_bytes: int, now: float) -> None:
        """Record a sent message with entries up to ``last_index``."""
        if self.pace is ProgressState.REPLICATE:
            if not self.in_flight:
                self.advanced_at = now
            self.next_index = last_index + 1
            self.in_flight.append((last_index, size_bytes))
            self.in_flight_bytes += size_bytes
        else:
            self.in_flight_bytes = size_bytes
            self.pause(now)

    def is_overdue(self, now: float, timeout_seconds: float) -> bool:
        """Return whether a message has been unacknowledged for ``timeout_seconds``, so that it must be lost.

        Large entries get more time. Otherwise sending one again could itself outlast the timeout, and each waiting
        response to a heartbeat would cause another copy.
        """
        timeout_seconds += self.in_flight_bytes // BUSY_BYTES_PER_SECOND
        return (self.is_paused or bool(self.in_flight)) and now - self.advanced_at >= timeout_seconds

    def matched(self, index: int, now: float) -> bool:
        """Record that the follower's log matches up to ``index``. Return whether this advances the match index."""
        while self.in_flight and self.in_flight[0][0] <= index:
            self.in_flight_bytes -= self.in_flight.popleft()[1]
        has_advanced = index > self.match_index
        self.advanced_at = now
        self.match_index = max(self.match_index, index)
        self.next_index = max(self.next_index, index + 1)
        if self.pace is ProgressState.PROBE:
            self.pace = ProgressState.REPLICATE
            self.is_paused, self.in_flight_bytes = False, 0
            self.next_index = self.match_index + 1
        return has_advanced

    def begin_snapshot(self) -> None:
        """Switch to sending a snapshot."""
        self.pace = ProgressState.SNAPSHOT
        self.is_paused = False
        self.in_flight.clear()
        self.in_flight_bytes = self.snapshot_offset = 0
