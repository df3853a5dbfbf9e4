"""Rules of two sites that a cluster meets only in rare moments: eras, votes that move, and the lag."""

from types import SimpleNamespace

import pytest
from msgspec import Raw
from msgspec.structs import replace

from nacos_core._core import Log
from nacos_core.consensus.raft import entries, eras
from nacos_core.consensus.raft.configuration import (
    AddMember,
    Configuration,
    DemoteMember,
    EnrolMember,
    Member,
    MembershipChangeError,
    PlaceMember,
    PromoteMember,
    PromoteSite,
)
from nacos_core.consensus.raft.effects import TookOver
from nacos_core.consensus.raft.eras import ERA_TERMS, Divergence, Takeover
from nacos_core.consensus.raft.events import TakeoverRequested
from nacos_core.consensus.raft.messages import Heartbeat, RequestVote, VoteResponse
from nacos_core.consensus.raft.progress import Progress
from nacos_core.consensus.raft.state import Role
from nacos_core.consensus.sites.guard import REPORTED_SECONDS, EraGuard
from nacos_core.consensus.sites.lags import Lag, measure_lag
from nacos_core.consensus.sites.lineage import Lineage, is_trusted
from nacos_core.consensus.sites.placement import Placement, place
from nacos_core.errors import MembershipRefused
from nacos_core.features.cluster.sites.rules import Position, choose_successor
from support.raft_machine import Server

A, B = ("a1", "a2", "a3"), ("b1", "b2", "b3")
SITES = Configuration.make(
    "c", [Member(each, f"{each}:1", 2, "voter" if each in A else "learner", each[0]) for each in (*A, *B)]
)


def log_of(*payloads_by_term: tuple[int, list[bytes]], term: int = 0) -> Log:
    log = Log.in_memory()
    log.set_hard_state(term or payloads_by_term[-1][0], "")
    for each, payloads in payloads_by_term:
        log.append(each, payloads)
    return log


def member(node_id: str, *later: Configuration, term: int = 1, first: Configuration = SITES) -> Server:
    log = log_of((1, [each.encode() for each in (first, *later)]), term=term)
    log.commit(1)
    return Server(node_id, log)


def asked(sent: list[tuple[str, object]]) -> dict[str, int]:
    return {to: message.term for to, message in sent if isinstance(message, RequestVote)}


def test_cluster_without_sites_stores_its_members_like_0_3_0() -> None:
    configuration = Configuration.make("c", [Member("n", "h:1", 2)], 3)
    assert configuration.encode() == b"\xc1\x94\xa1c\x91\x94\xa1n\xa3h:1\x02\xa5voter\x03\xc2"
    assert Configuration.decode(SITES.encode()) == SITES


@pytest.mark.parametrize(
    ("change", "text"),
    [
        (EnrolMember("b1"), "is in the standby site"),
        (PromoteMember("b1"), "is in the standby site"),
        (DemoteMember("a1"), "must keep its vote"),
        (PlaceMember("a1", "b"), "is in the site a"),
        (PromoteSite(""), "no member is in the site ''"),
        (AddMember(Member("n", "n:1", 2, "joining")), "a new member needs the setting `site`"),
    ],
)
def test_change_against_the_sites_is_refused(change, text: str) -> None:
    with pytest.raises(MembershipChangeError, match=text):
        Placement().admit(SITES, change, {*A, *B})


@pytest.mark.parametrize(("site", "wish", "part"), [("a", "learner", "joining"), ("b", "joining", "learner")])
def test_log_decides_the_part_of_a_new_member(site: str, wish: str, part: str) -> None:
    assert place(SITES, Member("n", "n:1", 2, wish, site)).part == part


def test_sites_never_begin_the_same_era() -> None:
    for term in (1, ERA_TERMS, ERA_TERMS + 5, 2 * ERA_TERMS):
        first = {site: eras.find_first_term(term, site, SITES.sites) for site in SITES.sites}
        assert sorted(map(eras.era_of, first.values())) == [eras.era_of(term) + 1, eras.era_of(term) + 2]
        assert {eras.find_owner(each, SITES.sites): each for each in first.values()} == first


def test_era_begins_only_with_a_majority_of_the_site() -> None:
    server = member("b1")
    server.step(TakeoverRequested(ERA_TERMS, B))
    for voter in A:
        server.receives(voter, VoteResponse(ERA_TERMS, True, True))
    assert server.machine.current_term == 1
    assert asked(server.receives("b2", VoteResponse(ERA_TERMS, True, True))) == {"b2": ERA_TERMS, "b3": ERA_TERMS}
    server.receives("b3", VoteResponse(ERA_TERMS, True))
    assert TookOver(ERA_TERMS, ("b1", "b3")) in server.effects
    assert {to for to, message in server.times_out() if isinstance(message, Heartbeat)} == {*A, "b2", "b3"}


def test_member_that_hears_the_leader_does_not_take_over() -> None:
    server = member("b1")
    server.receives("a1", Heartbeat(1, 0, 1))
    assert server.step(TakeoverRequested(ERA_TERMS, B)) == []


@pytest.mark.parametrize("node_id", ["a1", "b2"])
def test_hearing_of_an_era_starts_no_other(node_id: str) -> None:
    server = member(node_id, term=ERA_TERMS)
    assert {*asked(server.times_out()).values()} == {ERA_TERMS}
    assert (server.state.role, server.machine.is_outdated) == (Role.FOLLOWER, True)


def test_old_copy_of_the_only_voter_follows_the_promoted_site() -> None:
    server = member("a1", first=without("a2", "a3"))
    assert server.machine.current_term == 1
    server.receives("b1", Heartbeat(2, 9, 1))
    server.times_out()
    assert (server.state.role, server.machine.has_lost_entries) == (Role.FOLLOWER, True)


def test_lone_voter_asks_the_other_site_but_cannot_win_with_it() -> None:
    server = member("a1")
    assert {*asked(server.times_out())} == {"a2", "a3", *B}
    for node_id in B:
        server.receives(node_id, VoteResponse(2, True, True))
    assert server.state.role is Role.PRE_CANDIDATE
    server.receives("b1", VoteResponse(ERA_TERMS, False, True))
    assert server.machine.is_outdated


def test_order_for_a_past_era_does_nothing() -> None:
    assert member("b1", term=2 * ERA_TERMS).step(TakeoverRequested(ERA_TERMS, B)) == []


def test_refused_order_is_not_completed_by_a_late_answer() -> None:
    server = member("b1")
    server.step(TakeoverRequested(ERA_TERMS, B))
    server.machine.cancel_takeover()
    server.receives("b2", VoteResponse(ERA_TERMS, True, True))
    assert server.machine.current_term == 1


def test_high_term_means_nothing_without_sites() -> None:
    plain = Configuration.make("c", [Member(each, f"{each}:1", 2) for each in A])
    assert asked(member("a1", term=ERA_TERMS, first=plain).times_out()) == {"a2": ERA_TERMS + 1, "a3": ERA_TERMS + 1}


def test_member_campaigns_until_the_loss_of_its_vote_is_committed() -> None:
    moving = SITES.changed(PromoteSite("b")).changed(PromoteMember("b1"))
    server = member("a3", moving.changed(DemoteMember("a3")), first=moving)
    server.times_out()
    assert server.state.role is Role.PRE_CANDIDATE
    server.receives("a1", Heartbeat(1, 2, 1))
    server.times_out()
    assert server.state.role is Role.FOLLOWER


@pytest.mark.parametrize(
    ("last", "expected"),
    [
        ((6, 3), None),
        ((2, 4), None),
        ((4, 3), Divergence(4, 70)),
        ((5, 1), Divergence(2, 70)),  # its last entries were replaced
        ((4, 2), Divergence(1, 70)),  # this log has no entry of that term
        ((ERA_TERMS, 2 * ERA_TERMS), Divergence(0, 70)),
    ],
)
def test_divergence_is_after_the_last_shared_entry(last: tuple[int, int], expected: Divergence | None) -> None:
    log = log_of((1, [b"", b""]), (3, [b""] * 4))
    assert eras.find_divergence(log, (), [Takeover("b", *last, 1, 70)]) == expected


def test_lag_is_the_age_of_the_oldest_missing_write_even_after_compaction() -> None:
    writes = [entries.encode(entries.Entry("a1", 1, number, 1, number * 1000, Raw(b"\x00"))) for number in (1, 2, 3)]
    log, progress = log_of((1, [writes[0], b"", *writes[1:]])), Progress(2, match_index=1)
    assert measure_lag(progress, log, 4, 10_000) == Lag(3, 8.0)
    log.commit(4)
    log.save_snapshot(4, 1, b"state")
    log.compact(4)
    assert measure_lag(progress, log, 4, 20_000) == Lag(3, 18.0)
    assert measure_lag(Progress(5, match_index=4), log, 4, 20_000) == Lag(0, 0.0)
    assert measure_lag(Progress(5), log, 4, 20_000) == Lag(None, None)


LOST = Position(2, 10, 0)


def without(*node_ids: str) -> Configuration:
    return replace(SITES, members=tuple(each for each in SITES.members if each.node_id not in node_ids))


@pytest.mark.parametrize(
    ("positions", "text"),
    [
        ({"b1": LOST, "b2": replace(LOST, leader_id="a1")}, "the site a answers and takes writes"),
        (dict.fromkeys(("a1", "a2", *B), LOST), "a majority of the voters answers"),
        ({"b1": LOST, "b2": replace(LOST, can_lead=False)}, "only 1 of the 3 members .* b2:1, b3:1"),
        (
            {"b1": LOST, "b2": LOST, "a1": Position(2, 20, 0, configuration=without("b1", "b2"))},
            "out of date, or was removed: the site b now has b3:1",
        ),
        (  # the site b has only missed the era in which the others are electing
            dict.fromkeys(B, replace(LOST, is_outdated=True, term=2 * ERA_TERMS))
            | dict.fromkeys(A, Position(2 * ERA_TERMS, 10**11, 0)),
            "a majority of the voters answers",
        ),
    ],
)
def test_forced_promotion_is_refused(positions: dict[str, Position], text: str) -> None:
    with pytest.raises(MembershipRefused, match=text):
        choose_successor(SITES, "b", positions)


def test_forced_promotion_takes_the_newest_log_of_its_site() -> None:
    positions = {"a1": Position(4, 99, 0), "b1": LOST, "b2": Position(3, 9, 0), "b3": Position(3, 8, 0)}
    assert choose_successor(SITES, "b", positions) == "b2"


@pytest.mark.parametrize("site", ["a", "b"])
def test_interrupted_promotion_can_be_repeated_or_abandoned(site: str) -> None:
    positions = dict.fromkeys((*A, *B), replace(LOST, is_outdated=True, term=ERA_TERMS))
    assert choose_successor(SITES, site, positions) == f"{site}3"


def begun_by(*supporter_ids: str, era: int = 1) -> Lineage:
    """Return the lineage of an era that continues the log after entry 10."""
    return Lineage(era, (era * ERA_TERMS, era * 10**10), (Takeover("b", 10, 2, 10, 0, supporter_ids),))


AHEAD, BEHIND = Lineage.of(SITES, 2, (2, 20)), Lineage.of(SITES, 2, (2, 5))


@pytest.mark.parametrize(
    ("configuration", "own", "theirs", "expected"),
    [
        pytest.param(SITES, AHEAD, begun_by("b1", "b2"), True, id="majority"),
        pytest.param(without("b3"), AHEAD, begun_by("b1"), True, id="one member was added since"),
        pytest.param(SITES, AHEAD, begun_by("b1"), False, id="two members were added since"),
        pytest.param(without("b1", "b2"), AHEAD, begun_by("b1", "b2"), False, id="removed members"),
        pytest.param(without(*B), AHEAD, begun_by("b1", "b2"), False, id="removed site"),
        pytest.param(SITES, BEHIND, begun_by("b8", "b9"), True, id="the receiver is the stale one"),
        pytest.param(SITES, begun_by("b2", "b3"), begun_by("b1", "b2"), False, id="two eras with one number"),
        pytest.param(SITES, begun_by("b2", "b3"), begun_by(), True, id="the same era, stored by 0.4.0"),
        pytest.param(SITES, begun_by("b2", "b3", era=3), begun_by("b9"), True, id="an earlier era"),
        pytest.param(SITES, AHEAD, Lineage.of(SITES, ERA_TERMS, (2, 10)), True, id="candidate"),
        pytest.param(SITES, AHEAD, Lineage.of(without("b2", "b3"), ERA_TERMS, (2, 10)), False, id="stale candidate"),
        pytest.param(without("b1"), AHEAD, Lineage.of(SITES, ERA_TERMS, (2, 10)), False, id="removed candidate"),
    ],
)
def test_era_is_trusted_only_with_half_of_the_known_site(configuration, own, theirs, expected) -> None:
    assert is_trusted(configuration, own, "b1", theirs) == expected


def test_era_without_a_lineage_is_followed_only_from_members() -> None:
    log, now = log_of((1, [SITES.encode()])), 0.0
    guard = EraGuard(SimpleNamespace(machine=Server("a1", log).machine, log=log), str, lambda: now)
    assert guard.admits("b1", Heartbeat(ERA_TERMS, 0, 1), None)
    assert guard.admits("new", Heartbeat(2, 0, 1), None)
    assert not guard.admits("retired", Heartbeat(ERA_TERMS, 0, 1), None)
    assert [(each.kind, each.members) for each in guard.troubles()] == [("era_refused", ("retired",))]
    now += REPORTED_SECONDS
    assert guard.troubles() == []
