"""Liveness of the members, as this node sees it. A slow node is not treated as a dead one."""

import math
from collections.abc import Collection, Iterable, Sequence
from enum import Enum
from typing import Final

import msgspec

from nacos_core.consensus.distro.messages import Status
from nacos_core.consensus.distro.routes import Routes
from nacos_core.consensus.distro.timing import Timing

HELD_UP_SECONDS: Final = 55.0
"""The Java client of 1.x waits 50 s for the response to a heartbeat, and sends no other one meanwhile."""


class Liveness(Enum):
    """The state of a member, as shown to operators."""

    UP = "UP"
    SUSPICIOUS = "SUSPICIOUS"
    """Silent for a while, disconnected, or heard only through other members. Its records are kept."""
    DOWN = "DOWN"
    """Silent for a long time, or it announced that it leaves."""


class Member(msgspec.Struct):
    """Another node. Times are seconds on the clock of ``now``."""

    node_id: str
    heard_at: float
    """When its last message arrived, on any path, or when it was listed if there was none."""
    heard_directly_at: float = -math.inf
    """When bytes last arrived over its own connection, unless that was lost since."""
    detour: tuple[str, ...] = ()
    """The members that relay messages to it, in order; none: they are sent directly."""
    is_current: bool = False
    """From its last heartbeat: it sees a majority and has caught up with it."""
    incarnation: int = 0
    """The newest known incarnation; 0: none yet."""
    status: Status | None = None
    """From its last heartbeat. None: no heartbeat in this incarnation, or it has left."""
    is_linked: bool = False
    unlinked_at: float = math.inf
    """When the connection to it was last lost."""
    left_at: float | None = None
    liveness: Liveness = Liveness.SUSPICIOUS
    revision: int = 0
    """Revision of its records, from its last heartbeat."""
    verified_revision: int = 0
    """This node's records up to this revision are known to be at the member."""
    clock_ahead_ms: int = 0
    """Lower bound of the difference between its clock and this node's. The network delay makes it a lower bound."""
    saved_ms: int = 0
    """From its last heartbeat: when it last saved the records before its start."""

    @property
    def is_starting(self) -> bool:
        """Whether it runs, but has no records to give."""
        return self.status == "starting" and self.liveness is not Liveness.DOWN

    @property
    def is_serving(self) -> bool:
        """Whether it has loaded and serves clients."""
        return self.status == "serving" and self.left_at is None

    @property
    def has_route(self) -> bool:
        """Whether there is a connection to it, or a detour."""
        return self.is_linked or bool(self.detour)

    def is_heard_directly(self, now: float, timing: Timing) -> bool:
        """Return whether the link from it to this node works."""
        return self.left_at is None and now - self.heard_directly_at <= timing.suspicious_seconds

    def has_hung_up(self, timing: Timing) -> bool:
        """Return whether its silence began with the end of its connection, as after a crash of its process.

        The connection of a paused process stays open, and that of a lost machine ends only after a timeout.
        """
        # Its last messages may be read after the end of the other connection.
        return abs(self.unlinked_at - self.heard_at) <= 1.5 * timing.heartbeat_seconds

    def holds_up_clients(self, now: float, timing: Timing) -> bool:
        """Return whether it seems paused, so that clients may still wait for its responses.

        The machine of a paused process keeps the connection open until its buffers are full.
        """
        was_linked = self.is_linked or 2 * timing.suspicious_seconds < self.unlinked_at - self.heard_at < math.inf
        is_silent = timing.suspicious_seconds < self.silent_seconds(now) <= HELD_UP_SECONDS
        return self.is_serving and was_linked and is_silent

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
        if self.left_at is not None or self.silent_seconds(now) >= timing.down_seconds:
            self.liveness = Liveness.DOWN
        elif not self.is_heard_directly(now, timing) or self.detour or not self.incarnation or not self.is_linked:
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
        self.routes = Routes(node_id, timing)
        self.near: Sequence[Member] = ()
        """The other members of this node's site; without sites, all others."""
        self.far: Sequence[Member] = ()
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

    def set(self, node_ids: Sequence[str], voters: Sequence[str], far_ids: Collection[str], now: float) -> None:
        """Set the current members. ``far_ids`` are those of the other site."""
        self.is_listed = True
        self._voters = tuple(voters)
        others = sorted(set(node_ids) - {self.node_id})
        self._others = {
            node_id: self._others.get(node_id) or Member(node_id, now, is_linked=node_id in self._connected)
            for node_id in others
        }
        self.near = [each for each in self._others.values() if each.node_id not in far_ids]
        self.far = [each for each in self._others.values() if each.node_id in far_ids]

    def link(self, node_id: str, is_linked: bool, now: float) -> Member | None:
        """Record whether there is a connection to a node, and return the member."""
        (self._connected.add if is_linked else self._connected.discard)(node_id)
        member = self._others.get(node_id)
        if member is not None:
            if member.is_linked and not is_linked:
                member.heard_directly_at = -math.inf
                member.unlinked_at = now
            member.is_linked = is_linked
        return member

    def watch_links(self, now: float) -> bool:
        """Update the routes, and return whether any link in the cluster has changed."""
        present = [member for member in self._others.values() if member.left_at is None]
        heard = tuple(member.node_id for member in present if member.is_heard_directly(now, self._timing))
        return self.routes.update([member.node_id for member in present], heard, now)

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
            member.heard_directly_at += seconds
            member.unlinked_at += seconds
            if member.left_at is not None:
                member.left_at += seconds
        if self.majority_since is not None:
            self.majority_since += seconds
        self.routes.shift(seconds)

    def hold_up_clients(self, now: float) -> bool:
        """Return whether heartbeats may be missing because their clients wait for a paused member."""
        return any(member.holds_up_clients(now, self._timing) for member in self.near)

    def ended(self, *, is_current: bool) -> list[str]:
        """Return the members that have hung up, as at a crash or a stop, and those that are DOWN.

        A node that is not current may be cut off itself, so it counts only those of its site that have hung up.
        """
        if not is_current:
            return [each.node_id for each in self.near if each.has_hung_up(self._timing)]
        return [it.node_id for it in self.others if it.has_hung_up(self._timing) or it.liveness is Liveness.DOWN]

    def responsible(self) -> list[str]:
        """Return the nodes that share the responsibility for addresses: this one, and the live ones of its site.

        Members with a broken link are left out if others remain: requests are not forwarded over detours, and such a
        member may be unable to send the results of its health checks to the leader.

        The result is empty if there are no other members.
        """
        if not self._others:
            return []
        able = [each.node_id for each in self.near if each.is_serving and each.liveness is not Liveness.DOWN]
        far_ids = {each.node_id for each in self.far}
        troubled = {node_id for link in self.routes.broken_links if far_ids.isdisjoint(link) for node_id in link}
        if not troubled.issuperset([self.node_id, *able]):
            able = [node_id for node_id in able if node_id not in troubled]
        return sorted([self.node_id, *able])

    def is_seen(self, member: Member, now: float) -> bool:
        """Return whether messages pass between this node and a member in both directions, directly or not."""
        return (
            bool(member.incarnation)
            and member.left_at is None
            and member.silent_seconds(now) <= self._timing.suspicious_seconds
            and not self.routes.is_unreachable(member.node_id)
        )

    def is_majority_with(self, members: Iterable[Member]) -> bool:
        """Return whether this node and these members are more than half of the voters."""
        node_ids = {self.node_id, *(member.node_id for member in members)}
        return len(node_ids.intersection(self._voters)) * 2 > len(self._voters)

    def _sees_majority(self, now: float) -> bool:
        # Suspicious members do not count. Members behind a partition fall silent together, but are marked DOWN one
        # after the other. Until the last one is, they would otherwise seem to be a majority.
        return self.is_majority_with(member for member in self._others.values() if self.is_seen(member, now))
