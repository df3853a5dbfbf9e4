"""The rule that decides which members are right when their digests differ.

A repair overwrites the data of a member, so a wrong verdict could destroy the only good copy. Without evidence there is
therefore no verdict, and an operator decides.
"""

from collections.abc import Collection, Mapping

import msgspec


class Report(msgspec.Struct, frozen=True, array_like=True):
    """The state of one member after a given log entry."""

    program: str
    """The release of the member. Only equal programs are sure to compute equal digests."""
    digests: dict[str, bytes]
    """The digest of each part of the state, by its name."""
    failed_indexes: tuple[int, ...] = ()
    """Entries whose commands failed unexpectedly on this member."""
    since_index: int = 0
    """The member knows nothing of failures up to here: they precede its snapshot, or a comparison has settled them."""
    is_faulty: bool = False
    """Its state has changed although it applied no entry, or an earlier verdict has found it wrong."""
    is_copy: bool = False
    """It has loaded a leader's snapshot since all members last agreed, so it may only repeat that leader's fault."""


class ComparisonResult(msgspec.Struct, frozen=True, array_like=True):
    """The result of a comparison, with node ids. Members that did not report are in none of the lists."""

    right: tuple[str, ...] = ()
    wrong: tuple[str, ...] = ()
    disputed: tuple[str, ...] = ()
    """Members that disagree, if nothing shows which of them are right."""
    parts: tuple[str, ...] = ()
    """Names of the parts of the state that differ."""


def judge(
    reports: Mapping[str, Report], members_count: int, voters: Collection[str], leader_id: str
) -> ComparisonResult:
    """Compare the reports of the same log index, by node id.

    Args:
        members_count: the number of all members, also of those that did not report.
        voters: only a voter can lead, and so pass its data to the others.
    """
    groups = _group(reports)
    if len(groups) <= 1:
        return ComparisonResult(right=groups[0]) if len(reports) > 1 else ComparisonResult()
    names = {name for report in reports.values() for name in report.digests}
    parts = tuple(sorted(name for name in names if len({each.digests.get(name) for each in reports.values()}) > 1))
    right = _find_right(reports, groups, members_count - len(reports), leader_id)
    if not any(node_id in voters for node_id in right):
        return ComparisonResult(disputed=tuple(sorted(reports)), parts=parts)
    return ComparisonResult(right=right, wrong=tuple(sorted(reports.keys() - right)), parts=parts)


def _group(reports: Mapping[str, Report]) -> list[tuple[str, ...]]:
    """Return the groups of members with equal digests, the largest first."""
    groups: dict[frozenset[tuple[str, bytes]], list[str]] = {}
    for node_id, report in sorted(reports.items()):
        groups.setdefault(frozenset(report.digests.items()), []).append(node_id)
    return sorted(map(tuple, groups.values()), key=len, reverse=True)


def _find_right(
    reports: Mapping[str, Report], groups: list[tuple[str, ...]], absent_count: int, leader_id: str
) -> tuple[str, ...]:
    since_index = max(report.since_index for report in reports.values())
    failed = {
        node_id: {index for index in report.failed_indexes if index > since_index}
        for node_id, report in reports.items()
    }
    failed_everywhere = set.intersection(*failed.values())
    trusted = {
        node_id for node_id, report in reports.items() if failed[node_id] == failed_everywhere and not report.is_faulty
    }
    # A known fault explains every other result. This outweighs a majority: the same large entry may exhaust the memory
    # of two members, while the third has confirmed it to its client.
    unexplained = [group for group in groups if not trusted.isdisjoint(group)]
    if len(unexplained) == 1:
        return unexplained[0]
    # Members that agree outweigh the others, if the absent ones could not change that.
    if sum(not reports[node_id].is_copy for node_id in groups[0]) > len(groups[1]) + absent_count:
        return groups[0]
    # The same entry failed everywhere and left different remains. No client was promised any of them.
    if failed_everywhere and leader_id in trusted and not absent_count:
        return next(group for group in groups if leader_id in group)
    return ()
