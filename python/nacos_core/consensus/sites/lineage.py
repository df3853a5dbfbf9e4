"""Which eras a member follows.

A higher term wins in Raft, because a majority of the present voters stands behind it. Behind an era stands a majority
of a site *as its candidate remembers it*, which may be long ago. So after the first forced promotion, each message of
Raft carries the lineage of its sender, and a receiver that knows the members better ignores it.
"""

from collections.abc import Collection

import msgspec

from nacos_core.consensus.raft.configuration import Configuration
from nacos_core.consensus.raft.eras import Takeover, era_of, find_owner


class Lineage(msgspec.Struct, frozen=True, array_like=True):
    """The origin of a member's term and log."""

    era: int
    """Of its term."""
    log_end: tuple[int, int]
    """Term and index of its last entry."""
    takeovers: tuple[Takeover, ...]
    electorate: tuple[str, tuple[str, ...]] | None = None
    """If its log is of an earlier era: the site that owns the era of its term, and the members that it knows there."""

    @staticmethod
    def of(configuration: Configuration, term: int, log_end: tuple[int, int]) -> Lineage:
        """Return the lineage of a member of a cluster with sites."""
        electorate = None
        if era_of(term) > era_of(log_end[0]):
            site = find_owner(term, configuration.sites or (configuration.primary_site,))
            electorate = site, configuration.ids_in(site)
        return Lineage(era_of(term), log_end, configuration.takeovers, electorate)


def is_backed(configuration: Configuration, site: str, supporter_ids: Collection[str]) -> bool:
    """Return whether at least half of a site supports an era, so that the rest cannot have gone on without them."""
    node_ids = configuration.ids_in(site)
    return 2 * sum(each in supporter_ids for each in node_ids) >= len(node_ids) > 0


def is_trusted(configuration: Configuration, own: Lineage, sender_id: str, theirs: Lineage) -> bool:
    """Return whether a member with this configuration and lineage may handle the messages of another."""
    if theirs.era < own.era:
        return True  # Raft answers with the later term
    if theirs.electorate is not None and theirs.era == own.era:
        return True  # it waits for the data of this era
    unknown = [each for each in theirs.takeovers if not each.is_among(own.takeovers)]
    if unknown and theirs.era == own.era and own.electorate is None:
        return False  # two groups have begun an era with the same number, so equal terms mean nothing
    for takeover in unknown:
        knows_better = own.log_end > (takeover.last_term, takeover.last_index)
        if knows_better and not _is_takeover_backed(configuration, takeover, sender_id):
            return False
    if theirs.electorate is not None and own.log_end > theirs.log_end:
        return sender_id in configuration.node_ids and is_backed(configuration, *theirs.electorate)
    return True


def _is_takeover_backed(configuration: Configuration, takeover: Takeover, sender_id: str) -> bool:
    if not takeover.supporter_ids:  # 0.4.0 does not record them
        return sender_id in configuration.node_ids
    return is_backed(configuration, takeover.site, takeover.supporter_ids)
