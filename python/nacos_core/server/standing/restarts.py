"""Rules for planned restarts: when the next member may stop, and which troubles are only part of the restart."""

from collections.abc import Collection
from typing import Final

from nacos_core.server.standing.troubles import Facts
from nacos_core.system.troubles import Trouble

SETTLE_SECONDS_MAX: Final = 120.0
"""A started member is ready after this time even with a broken link. Members of 0.2.0 wait for DNS, whose caches may
keep an answer for 90 s."""
ABSENCE_SECONDS_MAX: Final = 300.0
"""A member that has announced its stop is expected back within this time."""

_KINDS_OF_RESTARTS: Final = ("member_missing", "member_without_vote", "link_broken")


def why_unsettled(facts: Facts, missing_count: int) -> str:
    """Return why the cluster could not yet do without another member after the start of this one; "" if it could.

    Members that nobody reaches do not count: they are down, and waiting does not bring them back.

    Args:
        missing_count: log entries that this member lacks, of those that the others had when it first reached them.
    """
    reports = [each.report for each in facts.near if each.report is not None]
    far = [each for each in facts.others if each.is_far and not (each.is_refused or each.has_left)]
    if not facts.is_standby and not any(each.report for each in far) and not all(each.is_steady for each in far):
        return "the other site has not answered yet"  # it may have been promoted meanwhile
    for peer in facts.near:
        if not peer.is_reached:
            if not peer.has_left and any(peer.node_id not in report.unreached for report in reports):
                return f"this member does not reach {peer.address} yet, which other members reach"
            if peer.is_linked and not peer.has_left and not peer.is_steady:
                return f"{peer.address} has not answered yet"
        elif peer.report is None:
            if peer.can_report:
                return f"{peer.address} has not answered yet"
        elif facts.node_id in peer.report.unreached:
            return f"{peer.address} does not reach this member yet"
    if not any(report.has_leader for report in reports):
        return ""
    if not facts.has_leader:
        return "this member does not know the leader yet"
    if not facts.is_voter and not facts.is_standby:
        return "this member has no vote yet"
    return "this member does not have all changes yet" if missing_count > 0 else ""


def has_successor(facts: Facts) -> bool:
    """Return whether another member can take the clients of this one."""
    return any(each.is_reached and (each.report is None or not each.report.is_stopping) for each in facts.near)


def drop_expected(troubles: Collection[Trouble], restarting: Collection[str]) -> list[Trouble]:
    """Return the troubles that the planned restarts of the members at these addresses do not explain."""
    rest = [
        each
        for each in troubles
        if each.kind not in _KINDS_OF_RESTARTS or not any(address in restarting for address in each.members)
    ]
    is_explained = bool(restarting) and not any(each.kind in _KINDS_OF_RESTARTS for each in rest)
    return [each for each in rest if not (is_explained and each.kind == "no_spare")]


class Restarts:
    """The other members that have announced their stop and are not completely back."""

    def __init__(self) -> None:
        self._since: dict[str, float] = {}
        """By address, because a member may return with an empty folder and another id."""

    def update(self, facts: Facts, now: float) -> None:
        """Take note of stops and returns."""
        since = {}
        for peer in facts.others:
            report = peer.report
            if peer.has_left or (report is not None and report.is_stopping):
                since[peer.address] = self._since.get(peer.address, now)
            elif peer.address in self._since:
                is_back = peer.is_reached and peer.is_steady and (report is None or report.is_settled)
                if not is_back:
                    since[peer.address] = self._since[peer.address]
        self._since = since

    def addresses(self, now: float) -> list[str]:
        """Return the members that are still expected back."""
        return [address for address, since in self._since.items() if now < since + ABSENCE_SECONDS_MAX]
