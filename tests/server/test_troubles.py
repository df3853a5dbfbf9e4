"""The rules that turn facts into troubles, judge the prospects of clients, and pace the requests to move."""

import re

import pytest

from nacos_core.server.readiness.moves import Client, Moves
from nacos_core.server.readiness.troubles import Facts, Peer, Prospects, StandingReport, find_troubles, judge_prospects
from nacos_core.system.troubles import Trouble
from support.paths import ROOT

DIFFERS = Trouble("state_differs", "its data differs", stops_serving=True)
JAVA = Client("10.0.0.1", "shop", "Nacos-Java-Client:v3.1.0")


def up(name: str, *unreached: str, is_voter: bool = True, **report: object) -> Peer:
    return Peer(name, f"{name}:1", is_voter, report=StandingReport(unreached=unreached, **report))  # type: ignore[arg-type]


def leaderless(name: str, *unreached: str) -> Peer:
    return up(name, *unreached, is_current=False, has_leader=False)


def gone(name: str, **more: bool) -> Peer:
    return Peer(name, f"{name}:1", is_reached=False, **more)  # type: ignore[arg-type]


def at_a(*others: Peer, **own: object) -> Facts:
    return Facts(node_id="a", address="a:1", others=others, **own)  # type: ignore[arg-type]


@pytest.mark.parametrize(
    ("facts", "expected"),
    [
        (at_a(), ""),
        (at_a(up("b"), up("c")), ""),
        (at_a(up("b"), Peer("c", "c:1")), ""),
        (at_a(up("b")), "no_spare"),
        (at_a(up("b", "c"), gone("c")), "member_missing c:1, no_spare"),
        (at_a(up("b"), gone("c", is_steady=False)), "member_missing c:1, no_spare"),
        (at_a(up("b", "e"), up("c", "e"), up("d", "e"), gone("e")), "member_missing e:1"),
        (at_a(up("b"), gone("c")), "link_broken a:1 c:1, no_spare"),
        (at_a(up("b", "c"), up("c")), "link_broken b:1 c:1, no_spare"),
        (at_a(up("b", "c"), up("c", "b"), up("d"), up("e")), "link_broken b:1 c:1"),
        (at_a(up("b"), gone("c"), has_leader=False), "leader_unreachable, link_broken a:1 c:1, no_spare"),
        (at_a(up("b"), up("c", is_voter=False)), "member_without_vote c:1, no_spare"),
        (at_a(up("b"), up("c"), up("d"), is_voter=False), "member_without_vote a:1"),
        (
            at_a(gone("b"), gone("c"), has_leader=False, sees_majority=False),
            "no_leader, no_majority, member_missing b:1, member_missing c:1",
        ),
        (at_a(up("b"), up("c"), is_disk_full=True), "disk_full, no_spare"),
        (at_a(up("b"), gone("c"), is_removed=True, has_leader=False), "removed"),
        (at_a(is_behind=True, reported=(Trouble("other", "x"), DIFFERS)), "state_differs, other, behind"),
    ],
)
def test_facts_give_troubles(facts: Facts, expected: str) -> None:
    assert ", ".join(" ".join((each.kind, *each.members)) for each in find_troubles(facts)) == expected


def test_trouble_of_another_member_is_shown_but_stops_nothing() -> None:
    found = find_troubles(at_a(up("b", troubles=(DIFFERS,)), up("c")))
    assert found == [Trouble("state_differs", "at b:1, its data differs", origin="b:1")]


@pytest.mark.parametrize(
    ("others", "expected"),
    [
        ((up("b"), gone("c")), Prospects.CERTAIN),
        ((gone("b"), gone("c")), Prospects.POSSIBLE),
        ((Peer("b", "b:1"), gone("c")), Prospects.POSSIBLE),
        ((leaderless("b"), gone("c"), gone("d"), gone("e")), Prospects.POSSIBLE),
        ((gone("b", is_refused=True), gone("c")), Prospects.UNLIKELY),
        ((gone("b", has_left=True), gone("c")), Prospects.UNLIKELY),
        ((gone("b", has_left=True, is_refused=True), gone("c")), Prospects.NONE),
        ((leaderless("b"), leaderless("c")), Prospects.NONE),
        ((gone("b"),), Prospects.NONE),
        ((leaderless("b"), gone("c"), gone("d")), Prospects.NONE),
    ],
)
def test_prospects_need_a_majority_elsewhere(others: tuple[Peer, ...], expected: Prospects) -> None:
    assert judge_prospects(at_a(*others, has_leader=False)) is expected


def times_of_requests(*, is_unlikely: bool) -> list[float]:
    """Return when a client is asked that returns each time, during a quarter of an hour."""
    moves, connection, times = Moves(lambda _: JAVA, 0), 0, []
    for now in (step / 2 for step in range(1800)):
        if moves.step([connection], now, is_unlikely=is_unlikely, is_refusing=False).asked:
            times.append(now)
            connection += 1
    return times


def test_returning_client_is_asked_less_and_less() -> None:
    assert times_of_requests(is_unlikely=False) == [0, 1, 2, 62.5, 363]
    assert times_of_requests(is_unlikely=True) == [0, 60.5, 361]


def test_new_client_is_asked_at_once_while_others_wait() -> None:
    moves = Moves(lambda connection: JAVA, 0)
    assert moves.step([1], 0, is_unlikely=True, is_refusing=False).asked == [1]
    assert moves.step([2], 1, is_unlikely=True, is_refusing=False).asked == []
    assert moves.step([2, 3], 2, is_unlikely=True, is_refusing=False).asked == [3]


@pytest.mark.parametrize(
    ("is_unlikely", "is_refusing", "closed"), [(False, False, [2]), (True, False, []), (False, True, [1, 2])]
)
def test_client_that_ignores_the_request_is_closed(is_unlikely: bool, is_refusing: bool, closed: list[int]) -> None:
    moves = Moves({1: JAVA, 2: Client(version="Nacos-Python-Client:v3.2.0")}.__getitem__, 0)
    steps = [moves.step([1, 2], now, is_unlikely=is_unlikely, is_refusing=is_refusing) for now in (0, 1, 2)]
    assert [each.closed for each in steps] == [[], [], closed]


def test_many_clients_are_asked_in_four_steps() -> None:
    moves, connections = Moves(lambda connection: Client(str(connection)), 0), set(range(2000))
    for now in range(4):
        asked = moves.step(connections, now / 2, is_unlikely=False, is_refusing=False).asked
        assert len(asked) == 500
        connections -= set(asked)


@pytest.mark.thorough
def test_every_kind_of_trouble_is_in_the_manual_and_has_a_chinese_text() -> None:
    root = ROOT
    sources = "".join(path.read_text() for path in (root / "python" / "nacos_core").rglob("*.py"))
    kinds = set(re.findall(r'\bTrouble\(\s*"(\w+)"', sources))
    documented = set(re.findall(r"^\| `(\w+)` \|", (root / "docs" / "reference" / "troubles.md").read_text(), re.M))
    console = (root / "console" / "src" / "shell" / "troubles.tsx").read_text()
    assert len(kinds) > 10
    assert kinds <= documented == set(re.findall(r'^  (\w+): "', console, re.M))
