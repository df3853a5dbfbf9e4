"""Handling of records whose owner has departed.

Records are kept for a grace period, and for as long as this node sees no majority.

A crashed node and a partitioned one look the same. In a partition, this node may itself be on the minority side.
"""

from enum import Enum
from math import inf
from typing import Final

import msgspec

from nacos_core.consensus.distro.effects import Effect, ListsChanged, OwnerDeparted, OwnerForgotten
from nacos_core.consensus.distro.far_site import FarSite
from nacos_core.consensus.distro.limits import DISTRO_BEAT_DELETE_SECONDS
from nacos_core.consensus.distro.members import Liveness, Members
from nacos_core.consensus.distro.records import Owner, Records
from nacos_core.consensus.distro.timing import Timing

SILENT_GRACE_PERIODS_COUNT: Final = 2
"""The Java client needs more than one grace period to give up a member that is paused or has lost its power."""
AWAITED_GRACE_PERIODS_COUNT: Final = 3
"""The longest wait for clients that have connected to another member, but are slow to register again."""


class Reason(Enum):
    """Why an owner has departed."""

    DOWN = "down"
    LEFT = "left"
    SUPERSEDED = "superseded"
    """The node has been restarted since."""
    UNLISTED = "not a member"
    SITE = "site unreachable"
    """No member of its site answers. Its clients may be alive behind a cut link."""


class Absence(msgspec.Struct, frozen=True):
    """Why an owner has departed, and since when; seconds on the clock of ``now``."""

    reason: Reason
    since: float
    is_silent: bool = False
    """Its connections were not closed, so its clients notice the failure only through their own timeouts."""


class DepartedOwners:
    """The departed owners, and the cleanup of their records."""

    def __init__(
        self, *, node_id: str, incarnation: int, records: Records, members: Members, far_site: FarSite, timing: Timing
    ) -> None:
        self._far_site = far_site
        self._node_id = node_id
        self._incarnation = incarnation
        self._records = records
        self._members = members
        self._timing = timing
        self._absences: dict[tuple[str, int], Absence] = {}
        self._awaited_until = -inf
        self._held_until = -inf

    def hold(self, now: float) -> None:
        """Begin all grace periods again: the clients of any departed owner may be at a member with another secret."""
        self._held_until = now + SILENT_GRACE_PERIODS_COUNT * self._timing.connection_grace_seconds

    def await_clients(self, until: float) -> None:
        """Extend the grace periods, because clients that are already connected may register again until this time."""
        self._awaited_until = max(self._awaited_until, until)

    def absence(self, node_id: str, incarnation: int) -> Absence | None:
        """Return the absence of an owner, or None if the owner is present as far as this node knows."""
        return self._absences.get((node_id, incarnation))

    def ends_at(self, absence: Absence) -> float:
        """Return when the owner's connections are dropped; infinite while this node sees no majority.

        The grace period starts again when a majority becomes visible, so that owners behind a partition have time to
        reconnect.
        """
        majority_since = self._members.majority_since
        if majority_since is None:
            return inf
        if absence.reason is Reason.SITE:
            return max(max(absence.since, majority_since) + self._timing.site_grace_seconds, self._held_until)
        periods_count = SILENT_GRACE_PERIODS_COUNT if absence.is_silent else 1
        since, grace_seconds = max(absence.since, majority_since), self._timing.connection_grace_seconds
        awaited_until = min(self._awaited_until, since + AWAITED_GRACE_PERIODS_COUNT * grace_seconds)
        return max(since + periods_count * grace_seconds, awaited_until, self._held_until)

    def shift(self, seconds: float) -> None:
        """Extend all grace periods by the time for which this node was paused."""
        self._held_until += seconds
        self._absences = {
            key: Absence(absence.reason, absence.since + seconds, absence.is_silent)
            for key, absence in self._absences.items()
        }

    def check(self, now: float, now_ms: int, *, is_current: bool = True) -> list[Effect]:
        """Adopt addresses of departed owners, and drop their connections after the grace period.

        A node that is not current does neither: it may not know yet where the clients have gone.
        """
        effects: list[Effect] = []
        for owner in self._update_absences(now):
            absence = self._absences[owner.node_id, owner.incarnation]
            if absence.reason in (Reason.SUPERSEDED, Reason.SITE) or now < self._held_until:
                # The clients have reconnected. If they now deregister, their old publications must not be listed again.
                self._records.drop_replaced(owner.node_id, owner.incarnation, now_ms)
            if not is_current:
                continue
            if self._may_adopt(now) and not self._far_site.has(owner.node_id) and self._adopt(owner, now_ms):
                effects.append(ListsChanged())
            if now >= self.ends_at(absence):
                # The responsible node adopts an address. Addresses that it does not know, or has seen expire, are
                # adopted by no node and end here.
                adoption_seconds = 0.0 if absence.reason is Reason.SITE else self._timing.address_grace_seconds
                is_abandoned = now >= self.ends_at(absence) + adoption_seconds
                dropped = self._records.drop_owner(
                    owner.node_id, owner.incarnation, now_ms, with_addresses=is_abandoned
                )
                if dropped:
                    effects += [OwnerDeparted(owner.node_id, owner.incarnation, dropped), ListsChanged()]
                if not self._is_known(owner):
                    effects.append(OwnerForgotten(owner.node_id, owner.incarnation))
        return effects

    def _is_known(self, owner: Owner) -> bool:
        known = ((each.node_id, each.incarnation) for each in self._records.owners())
        return (owner.node_id, owner.incarnation) in known

    def _may_adopt(self, now: float) -> bool:
        # A majority that has just become visible may already have adopted them. Wait for its messages first.
        since = self._members.majority_since
        return since is not None and now >= max(since + self._timing.suspicious_seconds, self._held_until)

    def _adopt(self, owner: Owner, now_ms: int) -> int:
        # The core counts its usual beat timeout from the given time, so set the time ahead to get the address grace
        # period.
        ahead_seconds = self._timing.address_grace_seconds - DISTRO_BEAT_DELETE_SECONDS
        return self._records.adopt(owner.node_id, owner.incarnation, max(0, now_ms + round(ahead_seconds * 1000)))

    def _update_absences(self, now: float) -> list[Owner]:
        owners = self._records.owners()[1:]
        newest = {self._node_id: self._incarnation}
        for owner in owners:
            newest[owner.node_id] = max(newest.get(owner.node_id, 0), owner.incarnation)
        absences: dict[tuple[str, int], Absence] = {}
        departed: list[Owner] = []
        for owner in owners:
            found = self._look_at(owner, newest[owner.node_id], now)
            if found is not None:
                key = (owner.node_id, owner.incarnation)
                known = self._absences.get(key)
                if known is not None and known.reason is Reason.SITE:  # its members return one after the other
                    found = Absence(found.reason, now)
                absences[key] = known if known is not None and known.reason is found.reason else found
                departed.append(owner)
        self._absences = absences
        return departed

    def _look_at(self, owner: Owner, newest_incarnation: int, now: float) -> Absence | None:
        member = self._members.find(owner.node_id)
        if owner.incarnation < max(newest_incarnation, member.incarnation if member is not None else 0):
            return Absence(Reason.SUPERSEDED, now)
        if member is None:
            return Absence(Reason.UNLISTED, now)
        if self._far_site.is_cut_off and self._far_site.has(owner.node_id):
            return Absence(Reason.SITE, member.heard_at)
        if member.left_at is not None:
            return Absence(Reason.LEFT, member.left_at)
        if member.liveness is Liveness.DOWN:
            return Absence(Reason.DOWN, member.heard_at, is_silent=not member.has_hung_up(self._timing))
        return None
