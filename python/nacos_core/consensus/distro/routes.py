"""Detours around broken links between members.

Each heartbeat reports which members its sender hears directly. Members pass a report on to those that do not hear its
author, so all of them know all working links, as in link-state routing. A message takes the shortest path.
"""

from collections.abc import Collection

import msgspec

from nacos_core.consensus.distro.messages import Report
from nacos_core.consensus.distro.timing import Timing


class _Received(msgspec.Struct):
    report: Report
    at: float


class Routes:
    """The links that work, and the paths from this node over them. Members of version 0.1.0 send no reports."""

    def __init__(self, node_id: str, timing: Timing) -> None:
        self.broken_links: list[tuple[str, str]] = []
        """Sorted pairs of live members of which at least one does not hear the other."""
        self._node_id = node_id
        self._timing = timing
        self._received: dict[str, _Received] = {}
        self._hears: dict[str, tuple[str, ...]] = {node_id: ()}
        """By member with a recent report, this node included: the members that it hears."""
        self._paths: dict[str, tuple[str, ...]] = {}
        self._reports_count = 0

    def detour(self, node_id: str) -> tuple[str, ...]:
        """Return the members that relay messages to a member, in order; none if the link works or nothing does."""
        return self._paths.get(node_id, ())[:-1]

    def is_unreachable(self, node_id: str) -> bool:
        """Return whether a member is known to receive no message of this node, on any path."""
        return node_id in self._hears and node_id not in self._paths

    def make_reports(self, to: str, incarnation: int) -> tuple[Report, ...]:
        """Return the report of this node, and those that a member does not get from their authors."""
        self._reports_count += 1
        own = Report(self._node_id, incarnation, self._reports_count, self._hears[self._node_id])
        known = (self._node_id, to, *self._hears.get(to, ()))
        return (own, *(self._received[node_id].report for node_id in self._hears if node_id not in known))

    def add_report(self, report: Report, now: float) -> None:
        """Store the report of another member, unless a newer one is known."""
        known = self._received.get(report.node_id)
        if known is None or (known.report.incarnation, known.report.number) < (report.incarnation, report.number):
            self._received[report.node_id] = _Received(report, now)

    def shift(self, seconds: float) -> None:
        """Ignore the time for which this node was paused."""
        for received in self._received.values():
            received.at += seconds

    def update(self, node_ids: Collection[str], heard: tuple[str, ...], now: float) -> bool:
        """Find the paths again if the links have changed, and return whether they have.

        Args:
            node_ids: the other members, sorted.
            heard: the members that this node hears directly.
        """
        hears = {self._node_id: heard}
        for node_id in node_ids:
            received = self._received.get(node_id)
            if received is not None and now - received.at <= self._timing.suspicious_seconds:
                hears[node_id] = received.report.hears
        if hears == self._hears:
            return False
        self._hears = hears
        self._paths = self._find_paths()
        self.broken_links = self._find_broken_links()
        return True

    def _find_paths(self) -> dict[str, tuple[str, ...]]:
        paths: dict[str, tuple[str, ...]] = {self._node_id: ()}
        senders = [self._node_id]
        for sender_id in senders:  # breadth first: the list grows
            for node_id, heard in self._hears.items():
                if node_id not in paths and sender_id in heard:
                    paths[node_id] = (*paths[sender_id], node_id)
                    senders.append(node_id)
        return paths

    def _find_broken_links(self) -> list[tuple[str, str]]:
        hears = self._hears
        live = sorted(node_id for node_id in hears if any(node_id in heard for heard in hears.values()))
        pairs = ((one, other) for one in live for other in live if one < other)
        return [(one, other) for one, other in pairs if one not in hears[other] or other not in hears[one]]
