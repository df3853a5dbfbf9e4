"""Eras of the log. Each forced promotion of a site begins a new one (docs/development/sites.md)."""

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

import msgspec

if TYPE_CHECKING:
    from nacos_core._core import Log

ERA_TERMS: Final = 10**9
"""More elections than any era has."""
ERA_ENTRIES: Final = 10**10
"""More entries than a site writes while it does not know that it was replaced: four days at 30,000 a second."""


class Takeover(msgspec.Struct, frozen=True, array_like=True):
    """A forced promotion, with the end of the log that the new era continues."""

    site: str
    last_index: int
    last_term: int
    certain_index: int
    """The entries up to here were known to be committed."""
    stamp_ms: int
    """The stamp of the last write up to ``certain_index``, or of an earlier one."""
    supporter_ids: tuple[str, ...] = ()
    """The members that voted for it. This and the next field are empty once a member of 0.4.0 has stored it."""
    former_ids: tuple[str, ...] = ()
    """The members that had no say in it. They may have entries that the new era lacks."""

    def is_among(self, takeovers: Sequence[Takeover]) -> bool:
        """Return whether one of these describes the same promotion."""
        return any(
            (each.site, each.last_index, each.last_term) == (self.site, self.last_index, self.last_term)
            and (each.supporter_ids == self.supporter_ids or not each.supporter_ids or not self.supporter_ids)
            for each in takeovers
        )


class Divergence(msgspec.Struct, frozen=True):
    """The point after which a log has changes that a later era may lack."""

    index: int
    """The later era has the entries up to here. The log may have compacted some of the following ones."""
    stamp_ms: int
    """It has all writes with an earlier stamp."""


def era_of(term: int) -> int:
    """Return the era of a term."""
    return term // ERA_TERMS


def find_owner(term: int, sites: tuple[str, ...]) -> str:
    """Return the site that may begin the era of a term. Sites take turns, so they never begin the same one."""
    return sites[era_of(term) % len(sites)]


def find_first_term(after_term: int, site: str, sites: tuple[str, ...]) -> int:
    """Return the first term of the next era that a site may begin."""
    term = (era_of(after_term) + 1) * ERA_TERMS
    return term if find_owner(term, sites) == site else term + ERA_TERMS


def find_first_index(takeover: Takeover, term: int) -> int:
    """Return the index at which the era of ``term`` begins. It lies above those of all earlier eras."""
    return takeover.last_index + (era_of(term) - era_of(takeover.last_term)) * ERA_ENTRIES


def find_divergence(log: Log, own: Sequence[Takeover], theirs: Sequence[Takeover]) -> Divergence | None:
    """Return where a log differs from that of a later era; None if that era has all its committed entries.

    Args:
        own, theirs: the takeovers that have led to the two logs.
    """
    unshared = [each for each in (*own, *theirs) if not (each.is_among(own) and each.is_among(theirs))]
    if not unshared:
        return None
    stamp_ms = min(each.stamp_ms for each in unshared)
    fork = next((each for each in theirs if era_of(each.last_term) == era_of(log.last_term)), None)
    if fork is None or (own and not own[-1].is_among(theirs)):
        return Divergence(0, stamp_ms)  # both sites were promoted, and nothing of this era goes on
    if (log.last_term, log.last_index) <= (fork.last_term, fork.last_index):
        return None
    last_of_term = log.last_index_of_term(fork.last_term)
    return Divergence(min(last_of_term, fork.last_index) if last_of_term else fork.certain_index, stamp_ms)
