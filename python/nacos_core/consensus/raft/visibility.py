"""Visibility of changes: clients are notified only of changes that all live members have applied.

Otherwise a client notified by one member could read the old content from another one. Followers report their applied
index in their heartbeat responses, and the leader announces the index that all of them have applied: at once to those
whose clients wait for it, and to the others with the next heartbeat.

Far members have their own visible index, so that no write waits for the slow link. The leader computes both.
"""

from collections import deque
from collections.abc import Callable, Collection
from math import inf
from typing import Final

import msgspec

from nacos_core.consensus.raft.messages import Heartbeat, HeartbeatResponse, ReplicaMessage

LATE_SECONDS: Final = 0.05
"""A deadline that is noticed later than this is extended once: the sockets may contain unread reports."""
FAR_ROUNDS_COUNT: Final = 10
"""A far member has caught up if it is this many heartbeat rounds behind. Its reports take longer."""

type IsConnected = Callable[[str], bool]


class _Member(msgspec.Struct):
    """The leader's view of another member."""

    is_awaited: bool
    """Whether entries wait for this member. False: it is down or slow, until it has caught up."""
    applied_index: int = 0
    awaited_index: int = 0
    """Its clients wait for the entries up to here to become visible."""
    announced_index: int = 0


class Visibility:
    """The visible index. Clients may be notified of changes up to ``index``, which never decreases.

    Args:
        wait_seconds: an entry becomes visible after this time even if a member has not applied it. Entries then no
            longer wait for that member until it has caught up.
        is_connected: returns whether there is a connection to a member.
        rounds_count: a member has caught up if it has reached the visible index of this many heartbeat rounds ago.
    """

    def __init__(self, wait_seconds: float, is_connected: IsConnected, rounds_count: int = 2) -> None:
        self.index = 0
        self._wait_seconds = wait_seconds
        self._is_connected = is_connected
        self._applied_index = 0
        self._waiting: deque[tuple[int, float]] = deque()
        """Applied entries that are not visible yet: index, and the time at which it becomes visible in any case."""
        self._extended_index = 0
        """Deadlines up to this index were already extended."""
        self._leader_id = ""
        self._is_leading = False
        self._leader_index = 0
        """The visible index announced by the leader."""
        self._reported_index = 0
        self._members: dict[str, _Member] = {}
        """All other members; only set at the leader."""
        self._others: tuple[str, ...] = ()
        self._awaited_index = 0
        """Clients of this node wait for the entries up to here."""
        self._round = 0
        """The newest heartbeat round."""
        self._round_indexes = deque([0], rounds_count)
        """The visible index at the beginning of the latest rounds."""
        self._far: Visibility | None = None
        """At a leader: the visibility among the far members."""

    @property
    def deadline(self) -> float:
        """When ``expire`` is due; seconds."""
        deadline = self._waiting[0][1] if self._waiting else inf
        return deadline if self._far is None else min(deadline, self._far.deadline)

    # --- events ----------------------------------------------------------------------------------------------------

    def follow(self, leader_id: str) -> None:
        """Follow another leader, or none ("")."""
        if self._is_leading or leader_id != self._leader_id:
            self._leader_id, self._is_leading = leader_id, False
            self._leader_index, self._reported_index = 0, 0
            self._members, self._far = {}, None

    def lead(self, others: tuple[str, ...], far: Collection[str] = ()) -> None:
        """Act as the leader of these other members, of which those in ``far`` are behind a slow link."""
        if far:
            if self._far is None:
                self._far = Visibility(self._wait_seconds, self._is_connected, FAR_ROUNDS_COUNT)
                self._far.index = self._far._applied_index = self._applied_index
            self._far.lead(tuple(each for each in others if each in far))
            others = tuple(each for each in others if each not in far)
        else:
            self._far = None
        if not self._is_leading:
            self._leader_id, self._is_leading = "", True
            self._members, self._round = {}, 0
        elif others == self._others:
            return
        self._others = others
        known = self._members
        self._members = {node_id: known.get(node_id) or _Member(self._is_connected(node_id)) for node_id in others}
        self._advance()

    def applied(self, index: int, now: float, *, is_awaited: bool = True) -> None:
        """Record that this node has applied the log up to ``index``, and whether its clients wait for these entries."""
        if self._far is not None:
            self._far.applied(index, now)
        if is_awaited:
            self._awaited_index = index
        if index > self._applied_index:
            self._applied_index = index
            self._waiting.append((index, now + self._wait_seconds))
            self._advance()

    def received(self, sender_id: str, message: ReplicaMessage) -> None:
        """Handle a message of the current term that the replica has accepted."""
        match message:
            case Heartbeat() if sender_id == self._leader_id:
                self._leader_index = message.visible_index
            case HeartbeatResponse() if sender_id in self._members:
                self._take_report(self._members[sender_id], message)
            case HeartbeatResponse() if self._far is not None:
                self._far.received(sender_id, message)
            case _:
                return
        self._advance()

    def peer_lost(self, node_id: str) -> None:
        """Stop waiting for a member whose connection was lost."""
        if node_id in self._members:
            self._members[node_id].is_awaited = False
            self._advance()
        elif self._far is not None:
            self._far.peer_lost(node_id)

    def expire(self, now: float) -> None:
        """Make overdue entries visible, and stop waiting for the members that have not applied them."""
        if self._far is not None:
            self._far.expire(now)
        if not self._waiting or now < self._waiting[0][1]:
            return
        index, deadline = self._waiting[0]
        if now - deadline > LATE_SECONDS and index > self._extended_index:
            self._extended_index = self._waiting[-1][0]
            self._waiting = deque((each, max(limit, now + LATE_SECONDS)) for each, limit in self._waiting)
            return
        for member in self._members.values():
            if member.applied_index < index:
                member.is_awaited = False
        self._advance(index)

    # --- messages --------------------------------------------------------------------------------------------------

    def stamp(self, message: ReplicaMessage, to: str = "") -> ReplicaMessage:
        """Return the message to a member with the visible or applied index added."""
        match message:
            case Heartbeat() if self._far is not None and to not in self._members:
                return self._far.stamp(message)
            case Heartbeat():
                if message.round > self._round:
                    self._round = message.round
                    self._round_indexes.append(self.index)
                return msgspec.structs.replace(message, visible_index=self.index)
            case HeartbeatResponse():
                return msgspec.structs.replace(
                    message, applied_index=self._applied_index, awaited_index=self._awaited_index
                )
            case _:
                return message

    def take_messages(self, term: int) -> list[tuple[str, ReplicaMessage]]:
        """Return extra messages, with receivers, for an index that no heartbeat has carried yet."""
        if self._is_leading:
            messages: list[tuple[str, ReplicaMessage]] = []
            for node_id, member in self._members.items():
                if member.announced_index < member.awaited_index and member.announced_index < self.index:
                    member.announced_index = self.index
                    messages.append((node_id, Heartbeat(term, 0, 0, self.index)))
            return messages if self._far is None else messages + self._far.take_messages(term)
        if not self._leader_id or self._reported_index == self._applied_index:
            return []
        self._reported_index = self._applied_index
        return [(self._leader_id, HeartbeatResponse(term, 0, self._applied_index, awaited_index=self._awaited_index))]

    # --- calculation -----------------------------------------------------------------------------------------------

    def _take_report(self, member: _Member, report: HeartbeatResponse) -> None:
        member.applied_index, member.awaited_index = report.applied_index, report.awaited_index
        if report.applied_index >= self._round_indexes[0]:
            member.is_awaited = True

    def _advance(self, at_least: int = 0) -> None:
        index = self._applied_index
        if self._is_leading:
            for member in self._members.values():
                if member.is_awaited and member.applied_index < index:
                    index = member.applied_index
        else:
            index = min(index, self._leader_index)
        self.index = max(self.index, index, at_least)
        while self._waiting and self._waiting[0][0] <= self.index:
            self._waiting.popleft()
