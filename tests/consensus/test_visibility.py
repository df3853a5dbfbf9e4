"""Visibility of changes: after all live members have applied them, or after a time limit."""

import pytest

from nacos_core.consensus.raft.messages import Heartbeat, HeartbeatResponse
from nacos_core.consensus.raft.visibility import LATE_SECONDS, Visibility

WAIT = 1.0


def leader(*others: str, connected: tuple[str, ...] | None = None) -> Visibility:
    visibility = Visibility(WAIT, lambda node_id: node_id in (others if connected is None else connected))
    visibility.lead(others)
    return visibility


def follower() -> Visibility:
    visibility = Visibility(WAIT, lambda node_id: True)
    visibility.follow("a")
    return visibility


def report(visibility: Visibility, node_id: str, applied_index: int) -> None:
    visibility.received(node_id, HeartbeatResponse(1, 0, applied_index, awaited_index=applied_index))


def test_entry_is_visible_once_all_members_report_it() -> None:
    a = leader("b", "c")
    a.applied(5, 0.0)
    assert a.index == 0
    report(a, "b", 5)
    assert (a.index, a.take_messages(1)) == (0, [])
    report(a, "c", 7)
    assert a.index == 5
    assert a.take_messages(1) == [("b", Heartbeat(1, 0, 0, 5)), ("c", Heartbeat(1, 0, 0, 5))]
    assert a.take_messages(1) == []


def test_only_members_whose_clients_wait_get_an_extra_message() -> None:
    a, b = leader("b", "c"), follower()
    a.applied(5, 0.0)
    b.applied(3, 0.0)
    b.applied(5, 0.0, is_awaited=False)
    assert b.take_messages(1) == [("a", HeartbeatResponse(1, 0, 5, awaited_index=3))]
    a.received("b", HeartbeatResponse(1, 0, 5, awaited_index=3))
    a.received("c", HeartbeatResponse(1, 0, 5, awaited_index=0))
    assert a.take_messages(1) == [("b", Heartbeat(1, 0, 0, 5))]
    a.applied(6, 0.0)
    a.received("b", HeartbeatResponse(1, 0, 6, awaited_index=3))
    a.received("c", HeartbeatResponse(1, 0, 6, awaited_index=0))
    assert (a.index, a.take_messages(1)) == (6, [])
    assert a.stamp(Heartbeat(1, 6, 1)).visible_index == 6, "the others hear of it with the next heartbeat"


def test_member_that_reports_late_is_told_at_once() -> None:
    a = leader("b", "c", connected=("b",))
    a.applied(5, 0.0)
    report(a, "b", 5)
    assert [to for to, _ in a.take_messages(1)] == ["b"]
    report(a, "c", 5)
    assert a.take_messages(1) == [("c", Heartbeat(1, 0, 0, 5))]


def test_single_node_does_not_wait() -> None:
    a = leader()
    a.applied(5, 0.0)
    assert (a.index, a.deadline) == (5, float("inf"))


def test_follower_reports_and_waits_for_its_leader() -> None:
    b = follower()
    b.applied(5, 0.0)
    assert b.take_messages(3) == [("a", HeartbeatResponse(3, 0, 5, awaited_index=5))]
    assert b.take_messages(3) == []
    assert b.index == 0
    b.received("c", Heartbeat(3, 0, 0, 9))
    assert b.index == 0, "only the leader knows"
    b.received("a", Heartbeat(3, 0, 0, 9))
    assert b.index == 5, "it has applied no more itself"
    b.applied(8, 0.0)
    assert b.index == 8


@pytest.mark.parametrize("is_lost", [False, True])
def test_absent_member_delays_once_until_it_has_caught_up(is_lost: bool) -> None:
    a = leader("b", "c")
    a.applied(5, 0.0)
    report(a, "b", 5)
    if is_lost:
        a.peer_lost("c")
    else:
        a.expire(WAIT - 0.01)
        assert a.index == 0
        a.expire(WAIT)
    assert a.index == 5
    a.applied(6, 2.0)
    report(a, "b", 6)
    assert a.index == 6, "it delays nothing any more"
    for beat in (1, 1, 2, 2):  # two rounds to two members
        a.stamp(Heartbeat(1, 6, beat))
    report(a, "c", 4)
    a.applied(7, 3.0)
    report(a, "b", 7)
    assert a.index == 7, "it is still behind"
    report(a, "c", 7)
    a.applied(8, 4.0)
    report(a, "b", 8)
    assert a.index == 7, "it has caught up, so entries wait for it again"
    report(a, "c", 8)
    assert a.index == 8


def test_disconnected_member_delays_nothing() -> None:
    a = leader("b", "c", connected=("b",))
    a.applied(5, 0.0)
    report(a, "b", 5)
    assert a.index == 5


def test_deadline_noticed_late_is_extended_once() -> None:
    a = leader("b")
    a.applied(5, 0.0)
    a.expire(WAIT + 1)
    assert (a.index, a.deadline) == (0, WAIT + 1 + LATE_SECONDS), "there may be unread reports"
    a.expire(WAIT + 9)
    assert a.index == 5


def test_visible_index_is_kept_when_the_leader_changes() -> None:
    b = follower()
    b.applied(5, 0.0)
    b.received("a", Heartbeat(3, 0, 0, 5))
    b.follow("")
    b.follow("c")
    assert b.index == 5
    b.applied(6, 0.0)
    assert b.index == 5
    b.expire(WAIT)
    assert b.index == 6, "no leader has announced anything"
    b.lead(("a", "c"))
    b.applied(7, 2.0)
    assert b.index == 6


def test_heartbeats_carry_both_indexes() -> None:
    a = leader("b")
    a.applied(5, 0.0)
    assert a.stamp(Heartbeat(1, 5, 1)) == Heartbeat(1, 5, 1, 0)
    assert a.stamp(HeartbeatResponse(1, 1)) == HeartbeatResponse(1, 1, 5, awaited_index=5)
