"""The first change is pushed at once, and later ones within the merge time are pushed together."""

from math import inf

import pytest

from nacos_core.server.push.schedule import PushSchedule

KEY = ("public", "DEFAULT_GROUP", "orders")
OTHER = ("public", "DEFAULT_GROUP", "stock")


def test_first_change_is_pushed_at_once_and_later_ones_together() -> None:
    schedule = PushSchedule(0.1)
    assert schedule.record_change(KEY)
    schedule.record_push(KEY, 1.0, subscribers_count=1, size_bytes=1000)
    assert [schedule.record_change(key) for key in (KEY, KEY, OTHER)] == [False, False, True]
    assert schedule.next_deadline() == 1.1
    assert [schedule.take_due(now) for now in (1.09, 1.1, 1.2)] == [[], [KEY], []]


def test_change_after_a_pause_is_pushed_at_once() -> None:
    schedule = PushSchedule(0.1)
    schedule.record_push(KEY, 1.0, subscribers_count=1, size_bytes=1000)
    assert (schedule.take_due(1.1), schedule.next_deadline(), schedule.record_change(KEY)) == ([], inf, True)


@pytest.mark.parametrize(
    ("count", "size_bytes", "seconds"),
    [(10, 4000, 0.1), (1000, 3_000_000, 0.25), (1000, 100_000_000, 0.5), (100_000, 0, 5.0)],
)
def test_merge_time_follows_the_cost(count: int, size_bytes: int, seconds: float) -> None:
    schedule = PushSchedule(0.1)
    schedule.record_push(KEY, 0.0, subscribers_count=count, size_bytes=size_bytes)
    assert schedule.next_deadline() == inf, "without a change, the end of the merge time wakes nobody"
    schedule.record_change(KEY)
    assert schedule.next_deadline() == seconds


def test_merge_time_grows_while_many_services_change_but_not_for_a_large_one() -> None:
    schedule = PushSchedule(0.1)
    schedule.record_subscriptions(10_000)  # a site starts
    schedule.record_push(KEY, 0.0, subscribers_count=10_000, size_bytes=0)
    seconds = [schedule.merge_seconds]
    for number in range(100):
        schedule.record_push(("public", "G", str(number)), 0.0, subscribers_count=100, size_bytes=0)
        seconds.append(schedule.merge_seconds)
    assert (seconds[0], seconds[20], seconds[100]) == (0.1, 0.5, 1.0)
    schedule.take_due(1.0)
    assert schedule.merge_seconds == 0.1


@pytest.mark.parametrize(
    ("merge_seconds", "count", "seconds"),
    [(0.1, 100, 0), (0.1, 500, 0.5), (0.1, 50_000, 2), (3, 50_000, 0), (0, 500, 0), (None, 500, 0)],
)
def test_first_pushes_wait_longer_only_in_a_crowd(merge_seconds: float | None, count: int, seconds: float) -> None:
    assert PushSchedule(merge_seconds).find_patience(count) == seconds


def test_merge_time_is_long_only_while_the_node_has_no_time_to_spare() -> None:
    schedule, now, seconds = PushSchedule(0.1), 0.0, []
    for services_per_second in (130, 400, 130):
        for _ in range(5 * services_per_second):
            schedule.advance(now := now + 1 / services_per_second)
            schedule.record_subscriptions(40_000)
            schedule.record_push(("public", "G", str(now)), now, subscribers_count=100, size_bytes=0)
        seconds.append(schedule.merge_seconds)
    assert seconds == [0.2, 1.0, 0.2]
