"""Rules that derive troubles from the facts that a member knows, and the prospects of its clients elsewhere."""

from collections.abc import Collection, Iterator
from enum import Enum
from itertools import combinations
from typing import Final

import msgspec

from nacos_core.common.wording import action
from nacos_core.consensus.peers.declarations import Question
from nacos_core.consensus.sites.lags import Lag
from nacos_core.consensus.troubles import DISK_HANGS, OTHER_HISTORY, OUTDATED, REPLACED_KIND, SECRET_KIND
from nacos_core.server.readiness.advice import name_promotion
from nacos_core.system.troubles import Trouble

_REMOVED: Final = Trouble(
    "removed",
    "this node was removed from its cluster: stop it; to join again, move its data folder aside and start it",
    stops_serving=True,
)
_NO_LEADER: Final = Trouble(
    "no_leader", "no leader is known, so configurations cannot be changed: start more than half of the members"
)
_LEADER_UNREACHABLE: Final = Trouble(
    "leader_unreachable", "the leader is out of reach, so clients are sent to other members: repair the network"
)
_NO_MAJORITY: Final = Trouble(
    "no_majority", "more than half of the members are out of reach, so instance lists may be out of date"
)
_BEHIND: Final = Trouble(
    "behind", "changes arrive late or not at all, so stored data is out of date: check the disk, network and log"
)
_DISK_FULL: Final = Trouble("disk_full", "the disk is full, so stored data cannot be changed: free some space")
_NO_SPARE: Final = Trouble(
    "no_spare", "one more failure can stop all changes of configurations: keep three or more voters running and linked"
)
_OUT_OF_DATE: Final = (_LEADER_UNREACHABLE, _NO_MAJORITY, _BEHIND)
_PRIMARY_UNREACHABLE: Final = "primary_unreachable"
WITHDRAWN_KINDS: Final = frozenset((OTHER_HISTORY.kind, REPLACED_KIND))
"""A member with such a trouble takes no part in its cluster."""
_STORING_NOTHING: Final = WITHDRAWN_KINDS | {_DISK_FULL.kind, DISK_HANGS.kind}
"""A member with such a trouble does not count for the majority of a write."""


class StandingReport(msgspec.Struct, frozen=True, array_like=True):
    """The standing of a member, as it sees itself."""

    is_current: bool = True
    has_leader: bool = True
    applied_index: int = 0
    unreached: tuple[str, ...] = ()
    """Ids of the members to which it has no direct link."""
    troubles: tuple[Trouble, ...] = ()
    """Troubles that only this member can see."""
    is_stopping: bool = False
    is_settled: bool = True
    """Its start is over: it has its links, its vote and its data."""
    awaited_seconds: float = 0.0
    """How long its newest clients may still take to register their instances again."""
    lags: dict[str, Lag] = {}
    """By node id. The leader reports those of the other site, and a member without a leader its own."""


class AskStanding(Question[StandingReport], frozen=True, tag="members.standing"):
    """A request for the standing of a member."""


class Peer(msgspec.Struct, frozen=True):
    """Another member, as this one sees it."""

    node_id: str
    address: str
    is_voter: bool = True
    is_reached: bool = True
    is_steady: bool = True
    """``is_reached`` has not changed for so long that the reports of all members are newer than the change."""
    has_left: bool = False
    """It has announced its stop."""
    is_refused: bool = False
    """Its machine refuses connections: the process is gone, or a firewall rejects them."""
    report: StandingReport | None = None
    """None: it is not reached, or has not answered."""
    is_linked: bool = False
    """There is a connection to it, even if nothing has arrived from it yet."""
    is_far: bool = False
    """It is in the other site."""
    is_standby: bool = False


class Facts(msgspec.Struct, frozen=True, kw_only=True):
    """All that a member knows about itself and the others. The defaults describe a healthy one."""

    node_id: str
    address: str
    is_voter: bool = True
    is_removed: bool = False
    has_leader: bool = True
    sees_majority: bool = True
    is_behind: bool = False
    is_disk_full: bool = False
    reported: tuple[Trouble, ...] = ()
    """Troubles that other parts of this node have found."""
    others: tuple[Peer, ...] = ()
    is_standby: bool = False
    primary_site: str = ""
    standby_site: str = ""
    is_lagging: bool = False
    """No member of the standby site is within the bound of the lag."""
    is_moving_votes: bool = False
    """A planned promotion has lasted longer than it should."""

    @property
    def near(self) -> tuple[Peer, ...]:
        """The other members in the site of this one."""
        return tuple(each for each in self.others if not each.is_far)


class Prospects(Enum):
    """Whether another member can serve the clients of a member that is out of date."""

    NONE = "none"
    UNLIKELY = "unlikely"
    """So many members seem to have stopped that the rest is no majority."""
    POSSIBLE = "possible"
    """A partition and failed machines look the same from here. Only the clients can find out."""
    CERTAIN = "certain"


def find_troubles(facts: Facts) -> list[Trouble]:
    """Return all troubles of a member and its cluster, the worst first."""
    if facts.is_removed:  # its view of the cluster has ended
        return [_REMOVED, *(each for each in facts.reported if each.kind == "unmerged_changes")]
    found = own_troubles(facts)
    if any(each.kind == REPLACED_KIND for each in found):
        return found  # the remedies of all other troubles would keep a cluster that was replaced
    is_cut_off = _is_other_site_missing(facts)
    is_explained = OTHER_HISTORY in found or (is_cut_off and facts.is_standby)
    if not facts.has_leader and not is_explained:
        is_led = any(each.report is not None and each.report.has_leader for each in facts.others)
        found.append(_LEADER_UNREACHABLE if is_led else _describe_missing_leader(facts))
    if not facts.sees_majority:
        found.append(_NO_MAJORITY)
    found += _troubles_of_sites(facts, is_cut_off=is_cut_off)
    found += _troubles_of_members(facts, is_cut_off=is_cut_off)
    return sorted(found, key=lambda each: not each.stops_serving)


def own_troubles(facts: Facts) -> list[Trouble]:
    """Return the troubles that only this member can see. It reports them to the others."""
    found = list(facts.reported)
    if facts.is_disk_full:
        found.append(_DISK_FULL)
    if facts.is_behind and facts.has_leader:  # otherwise the missing leader is the trouble
        found.append(_BEHIND)
    return found


def makes_out_of_date(trouble: Trouble) -> bool:
    """Return whether the clients of this member miss changes because of a trouble."""
    return trouble in _OUT_OF_DATE or trouble.kind in (_NO_LEADER.kind, _PRIMARY_UNREACHABLE)


def judge_prospects(facts: Facts) -> Prospects:
    """Return whether the clients of this member may find a current one. That needs a majority without this member.

    Only its own site counts: clients stay there when the link fails.
    """
    if any(each.report is not None and each.report.is_current for each in facts.near):
        return Prospects.CERTAIN
    able, majority = _find_able_voters(facts)
    without_any_sign = [each for each in able if not each.has_left and not each.is_refused]
    if len(without_any_sign) >= majority:
        return Prospects.POSSIBLE
    # Either sign alone may deceive: a member that has left may have started again behind a partition.
    without_both_signs = [each for each in able if not (each.has_left and each.is_refused)]
    return Prospects.UNLIKELY if len(without_both_signs) >= majority else Prospects.NONE


def _find_able_voters(facts: Facts) -> tuple[list[Peer], int]:
    """Return the other voters of this site that may have a leader, and the size of a majority of the site."""
    voters = [each for each in facts.near if each.is_voter or each.is_standby]
    own_count = 1 if facts.is_voter or facts.is_standby else 0
    able = [each for each in voters if each.report is None or each.report.has_leader]
    return able, (len(voters) + own_count) // 2 + 1


def _describe_missing_leader(facts: Facts) -> Trouble:
    if not facts.standby_site or any(each.kind == "awaiting_promotion" for each in facts.reported):
        return _NO_LEADER
    text = f"{_NO_LEADER.text} of the site {facts.primary_site}"
    return name_promotion(Trouble(_NO_LEADER.kind, text), facts.standby_site)


def _is_other_site_missing(facts: Facts) -> bool:
    """Return whether no member of this site reaches any member of the other one."""
    far = [each for each in facts.others if each.is_far]
    reports = [each.report for each in facts.near if each.report is not None]
    is_reached = any(each.is_reached for each in far)
    is_heard_of = any(each.is_steady and each.node_id not in report.unreached for each in far for report in reports)
    return bool(far) and not (is_reached or is_heard_of)


def _troubles_of_sites(facts: Facts, *, is_cut_off: bool) -> Iterator[Trouble]:
    primary, standby = facts.primary_site, facts.standby_site
    far = tuple(sorted(each.address for each in facts.others if each.is_far))
    if is_cut_off and facts.is_standby:
        text = (
            t"the primary site {primary} does not answer, so stored data cannot be changed here: repair the link; if "
            t"that site is lost, run {action('cluster promote', standby, force=True)}"
        )
        yield Trouble.of(_PRIMARY_UNREACHABLE, text, far)
    elif is_cut_off and OUTDATED not in facts.reported:
        text = t"the standby site {standby} does not answer, so it gets no changes: repair the link, or start it"
        yield Trouble.of("standby_unreachable", text, far)
    if facts.is_lagging:
        text = t"the standby site {standby} lags beyond --standby-lag-seconds: check the link, and its disks"
        yield Trouble.of("standby_lags", text)
    if facts.is_moving_votes:
        text = (
            t"the promotion of the site {primary} has not ended: start its members and repair the link, or go back "
            t"with {action('cluster promote', standby)}"
        )
        yield Trouble.of("promotion_unfinished", text)


class _Network:
    """Which members run and which links between them are broken, from the reports of all members."""

    def __init__(self, facts: Facts) -> None:
        this = Peer(facts.node_id, facts.address, facts.is_voter, is_standby=facts.is_standby)
        self.members = sorted((this, *facts.others), key=lambda each: each.address)
        self._unreached = {each.node_id: each.report.unreached for each in facts.others if each.report is not None}
        """By the id of a member: those that it does not reach."""
        self.running = [each for each in self.members if each.is_reached or self._is_reached_by_another(each)]
        self._unreached[this.node_id] = tuple(each.node_id for each in facts.others if not each.is_reached)
        self.broken_links = [pair for pair in combinations(self.running, 2) if self._is_broken(*pair)]

    def _is_reached_by_another(self, member: Peer) -> bool:
        # Until the member is steady, a report may be older than its failure.
        return member.is_steady and any(member.node_id not in ids for ids in self._unreached.values())

    def _is_broken(self, one: Peer, other: Peer) -> bool:
        return one.is_steady and other.is_steady and (self._misses(one, other) or self._misses(other, one))

    def _misses(self, one: Peer, other: Peer) -> bool:
        return other.node_id in self._unreached.get(one.node_id, ())


def _troubles_of_members(facts: Facts, *, is_cut_off: bool) -> Iterator[Trouble]:
    network = _Network(facts)
    for each in network.members:
        if each.is_far and is_cut_off:
            continue  # one trouble stands for the whole site
        if any(it.kind == SECRET_KIND and each.address in it.members for it in facts.reported):
            continue  # it runs, and its network works
        if each not in network.running:
            text = f"member {each.address} does not answer: start it, repair the network to it, or remove it"
            yield Trouble("member_missing", text, (each.address,))
        elif not each.is_voter and not each.is_standby:
            text = f"member {each.address} has no vote: it gets one once it has caught up; if this lasts, read its log"
            yield Trouble("member_without_vote", text, (each.address,))
    for one, other in network.broken_links:
        text = f"members {one.address} and {other.address} do not reach each other: repair the network between them"
        yield Trouble("link_broken", text, (one.address, other.address))
    yield from _relay(facts)
    if _lacks_spare(network, _find_unfit(facts)):
        yield _NO_SPARE


def _find_unfit(facts: Facts) -> set[str]:
    """Return the addresses of the members that store nothing."""
    reported = {each.address: each.report.troubles for each in facts.others if each.report is not None}
    reported[facts.address] = tuple(own_troubles(facts))
    unfit = set()
    for address, troubles in reported.items():
        if any(each.kind in _STORING_NOTHING for each in troubles):
            unfit.add(address)
    return unfit


def _lacks_spare(network: _Network, unfit: Collection[str]) -> bool:
    """Return whether the cluster can elect a leader now, but could not after the loss of one more voter."""
    primary = [each for each in network.members if not each.is_standby]
    if len(primary) == 1:
        return False  # with or without a standby, its operator has chosen to have no spare
    voters = {each.node_id for each in network.running if each.is_voter and each.address not in unfit}
    majority = sum(each.is_voter for each in network.members) // 2 + 1
    broken = {frozenset((one.node_id, other.node_id)) for one, other in network.broken_links}
    if not _can_elect(voters, broken, majority):
        return False
    return any(not _can_elect(voters - {lost}, broken, majority) for lost in voters)


def _relay(facts: Facts) -> Iterator[Trouble]:
    """Yield the troubles that other members report, unless this member has found the same."""
    for peer in facts.others:
        if peer.report is None:
            continue
        for each in peer.report.troubles:
            if all(each.text != own.text for own in facts.reported):
                detailed = each.detailed_text and f"at {peer.address}, {each.detailed_text}"
                relayed = msgspec.structs.replace(
                    each, stops_serving=False, origin=peer.address, detailed_text=detailed
                )
                yield relayed.reword(t"at {peer.address}, {each}")


def _can_elect(voters: Collection[str], broken: Collection[frozenset[str]], majority: int) -> bool:
    """Return whether one of these voters reaches a majority, itself included."""
    return any(sum(frozenset((one, other)) not in broken for other in voters) >= majority for one in voters)
