"""The other site of a cluster, as this node sees it.

A lost site and a cut link look the same. So the records of a silent site are kept, but clients get them only for
services that have no other instances (docs/development/distro.md).
"""

from math import inf
from typing import Final

from nacos_core.consensus.distro.effects import Effect, ListsChanged, SiteChanged
from nacos_core.consensus.distro.events import Sites
from nacos_core.consensus.distro.members import Member, Members
from nacos_core.consensus.distro.records import Records
from nacos_core.consensus.distro.repairs import Repairs
from nacos_core.consensus.distro.timing import Timing

_ALL_INCARNATIONS: Final = 2**63


class FarSite:
    """Whether the other site answers, and which of its owners are out of reach."""

    def __init__(self, records: Records, members: Members, repairs: Repairs, timing: Timing) -> None:
        self.is_cut_off = False
        """Whether all members of the other site are silent."""
        self._records = records
        self._members = members
        self._repairs = repairs
        self._timing = timing
        self._sites = Sites()
        self._name = ""
        self._unreachable: dict[str, int] = {}
        """By member: its newest incarnation that is out of reach, or 0. Removed members stay, as their records may."""
        self._cut_at = -inf
        self._reported: object = (self._sites, {}, False)

    def set(self, sites: Sites) -> None:
        """Set the current sites."""
        self._sites, self._name = sites, sites.other or self._name
        near_ids = {member.node_id for member in self._members.near}
        known = dict.fromkeys(sorted(sites.far_ids), 0) | self._unreachable
        self._unreachable = {node_id: each for node_id, each in known.items() if node_id not in near_ids}

    def has(self, node_id: str) -> bool:
        """Return whether a node is or was a member of the other site."""
        return node_id in self._unreachable

    def is_reachable(self, member: Member) -> bool:
        """Return whether clients get the instances of a member as usual."""
        return member.incarnation > self._unreachable.get(member.node_id, 0)

    def look(self, now: float, *, is_serving: bool) -> list[Effect]:
        """Update the state, and pass it to the core if it has changed. Call this after each event."""
        if not self._sites.own:
            return []
        effects: list[Effect] = []
        heard = [each for each in self._members.far if now < each.heard_at + self._timing.site_seconds]
        if self.is_cut_off != (is_cut_off := bool(self._members.far) and not heard):
            self.is_cut_off = is_cut_off
            effects.append(SiteChanged(self._name, is_cut_off))
            if is_cut_off:
                self._cut_at, self._unreachable = now, dict.fromkeys(self._unreachable, _ALL_INCARNATIONS)
        for member in heard:
            if member.incarnation and not self.is_reachable(member) and (not is_serving or self._is_compared(member)):
                self._unreachable[member.node_id] = member.incarnation - 1
        if self._reported != (state := (self._sites, dict(self._unreachable), is_cut_off)):
            self._reported = state
            names, far_members = (self._sites.own, self._name), list(self._unreachable.items())
            self._records.set_sites(names, far_members, is_standby=self._sites.is_standby, is_cut_off=is_cut_off)
            effects.append(ListsChanged())
        return effects

    def _is_compared(self, member: Member) -> bool:
        """Return whether the copy was repaired since the cut. Before that, it has instances that left meanwhile."""
        checked = self._repairs.checked(member.node_id)
        is_begun = checked.incarnation == member.incarnation and checked.at is not None and checked.at > self._cut_at
        return is_begun and self._repairs.progressed_at(member.node_id) is None
