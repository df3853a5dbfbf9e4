"""Liveness of the members, as this node sees it. A slow node is not treated as a dead one."""

import math
from collections.abc import Sequence
from enum import Enum

import msgspec

from nacos_core.consensus.distro.messages import Status
from nacos_core.consensus.distro.timing import Timing


class Liveness(Enum):
    """The state of a member, as shown to operators."""

    UP = "UP"
    SUSPICIOUS = "SUSPICIOUS"
    """Silent for a while, or disconnected. It may only be slow, so its records stay unchanged."""
    DOWN = "DOWN"
    """Silent for a long time, or it announced that it leaves."""


class Member(msgspec.Struct):
    """Another node. Times are seconds on the clock of ``now``."""

    node_id: str
    heard_at: float
    """When its last message arrived, or when it was listed if there was none."""
    incarnation: int = 0
    """The newest known incarnation; 0: none yet."""
    status: Status | None = None
    """From its last heartbeat. None: no heartbeat in this incarnation, or it has left."""
    is_linked: bool = False
    left_at: float | None = None
    liveness: Liveness = Liveness.SUSPICIOUS
    revision: int = 0
    """Revision of its records, from its last heartbeat."""
    verified_revision: int = 0
    """This node's records up to this revision are known to be at the member."""
    clock_ahead_ms: int = 0
    """Lower bound of the difference between its clock and this node's. The network delay makes it a lower bound."""

    @property
    def is_serving(self) -> bool:
        """Whether it has loaded and serves clients."""
        return self.status == "serving" and self.left_at is None

    def update_clock(self, clock_ms: int, now: float) -> None:
        """Update the estimate of its clock."""
        self.clock_ahead_ms = clock_ms - math.ceil(now * 1000)

    def clock_ms(self, now: float) -> int:
        """Return a lower bound of the current time of its clock."""
        return self.clock_ahead_ms + math.floor(now * 1000)

    def silent_seconds(self, now: float) -> float:
        """Return the time since its last message."""
        return now - self.heard_at

    def watch(self, now: float, timing: Timing) -> bool:
        """Update the liveness and return whether it has changed."""
        before = self.liveness
        silent_seconds = self.silent_seconds(now)
        if self.left_at is not None or silent_seconds >= timing.down_seconds:
            self.liveness = Liveness.DOWN
        elif silent_seconds > timing.suspicious_seconds or not self.incarnation or not self.is_linked:
            self.liveness = Liveness.SUSPICIOUS
        else:
            self.liveness = Liveness.UP
        return self.liveness is not before


class Members:
    """All other members, and whether a majority of the voters is visible."""

    def __init__(self, node_id: str, timing: Timing) -> None:
        self.node_id = node_id
        self.is_listed = False
        """Whether the member list is known."""
        self.majority_since: float | None = None
        """When a majority became visible without interruption since; None: no majority is visible."""
        self._timing = timing
        self._others: dict[str, Member] = {}
        self._connected: set[str] = set()
        self._voters: tuple[str, ...] = ()

    @property
    def others(self) -> Sequence[Member]:
        """All other members, sorted by id."""
        return tuple(self._others.values())

    def find(self, node_id: str) -> Member | None:
        """Return a member, or None if the id is unknown or is this node's."""
        return self._others.get(node_id)

    def set(self, node_ids: Sequence[str], voters: Sequence[str], now: float) -> None:
        """Set the current members."""
        self.is_listed = True
        self._voters = tuple(voters)
        others = sorted(set(node_ids) - {self.node_id})
        self._others = {
            node_id: self._others.get(node_id) or Member(node_id, now, is_linked=node_id in self._connected)
            for node_id in others
        }

    def link(self, node_id: str, is_linked: bool) -> Member | None:
        """Record whether there is a connection to a node, and return the member."""
        (self._connected.add if is_linked else self._connected.discard)(node_id)
        member = self._others.get(node_id)
        if member is not None:
            member.is_linked = is_linked
        return member

    def watch(self, now: float) -> list[Member]:
        """Update the liveness of all members and return those that have changed."""
        changed = [member for member in self._others.values() if member.watch(now, self._timing)]
        if not self._sees_majority(now):
            self.majority_since = None
        elif self.majority_since is None:
            self.majority_since = now
        return changed

    def shift(self, seconds: float) -> None:
        """Ignore the time for which this node was paused: the other members were not silent."""
        for member in self._others.values():
            member.heard_at += seconds
            if member.left_at is not None:
                member.left_at += seconds
        if self.majority_since is not None:
            self.majority_since += seconds

    def responsible(self) -> list[str]:
        """Return the nodes that share the responsibility for addresses: this one, and all that serve and are not DOWN.

        The result is empty if there are no other members.
        """
        if not self._others:
            return []
        able = [
            each.node_id for each in self._others.values() if each.is_serving and each.liveness is not Liveness.DOWN
        ]
        return sorted([self.node_id, *able])

    def _sees_majority(self, now: float) -> bool:
        # Suspicious members do not count. Members behind a partition fall silent together, but are marked DOWN one
        # after the other. Until the last one is, they would otherwise seem to be a majority.
        seen = sum(self._is_seen(node_id, now) for node_id in self._voters)
        return seen * 2 > len(self._voters)

    def _is_seen(self, node_id: str, now: float) -> bool:
        if node_id == self.node_id:
            return True
        member = self._others.get(node_id)
        return (
            member is not None
            and bool(member.incarnation)
            and member.left_at is None
            and member.silent_seconds(now) <= self._timing.suspicious_seconds
        )
