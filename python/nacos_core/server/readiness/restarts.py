"""Rules for planned restarts: when the next member may stop, and which troubles are only part of the restart."""

from collections.abc import Collection
from typing import Final

from nacos_core.server.readiness.troubles import Facts, Peer, StandingReport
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
    if _awaits_other_site(facts):
        return "the other site has not answered yet"
    reports = [each.report for each in facts.near if each.report is not None]
    for peer in facts.near:
        reason = _why_not_confirmed(peer, facts.node_id) if peer.is_reached else _why_not_reached(peer, reports)
        if reason:
            return reason
    if not any(report.has_leader for report in reports):
        return ""  # without a leader, waiting brings neither a vote nor changes
    return _why_not_caught_up(facts, missing_count)


def _awaits_other_site(facts: Facts) -> bool:
    """Return whether a member of the primary site waits for the standby, which may have been promoted meanwhile."""
    if facts.is_standby:
        return False
    far = [each for each in facts.others if each.is_far and not each.is_refused and not each.has_left]
    return not any(each.report for each in far) and not all(each.is_steady for each in far)


def _why_not_reached(peer: Peer, reports: Collection[StandingReport]) -> str:
    """Return why a member that this one does not reach is worth waiting for; "" if it is down."""
    if peer.has_left:
        return ""
    if any(peer.node_id not in report.unreached for report in reports):
        return f"this member does not reach {peer.address} yet, which other members reach"
    if peer.is_linked and not peer.is_steady:
        return f"{peer.address} has not answered yet"
    return ""


def _why_not_confirmed(peer: Peer, own_id: str) -> str:
    """Return why the link to a reached member is not known to work in both directions; "" if it is."""
    if peer.report is None:
        return f"{peer.address} has not answered yet"
    return f"{peer.address} does not reach this member yet" if own_id in peer.report.unreached else ""


def _why_not_caught_up(facts: Facts, missing_count: int) -> str:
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
