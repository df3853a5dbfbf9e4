"""The first change is pushed at once, and later ones within the merge time are pushed together."""

from __future__ import annotations

from math import inf

from nacos_core.push.schedule import PushSchedule

KEY = ("public", "DEFAULT_GROUP", "orders")
OTHER = ("public", "DEFAULT_GROUP", "stock")


def test_first_change_is_pushed_at_once_and_later_ones_together() -> None:
    schedule = PushSchedule(0.1)
    assert schedule.record_change(KEY, 1.0)
    assert not schedule.record_change(KEY, 1.01)
    assert not schedule.record_change(KEY, 1.09)
    assert schedule.next_deadline() == 1.1
    assert schedule.take_due(1.09) == ([], [])
    assert schedule.take_due(1.1) == ([KEY], [])
    assert schedule.take_due(1.2) == ([], []), "nothing more has changed"


def test_frequent_changes_are_pushed_once_per_merge_time() -> None:
    schedule = PushSchedule(0.1)
    pushes = 0
    now = 0.0
    for tick in range(1000):
        now = tick / 1000
        pushes += len(schedule.take_due(now)[0]) + schedule.record_change(KEY, now)
    assert pushes == 10


def test_change_after_a_quiet_merge_time_is_pushed_at_once() -> None:
    schedule = PushSchedule(0.1)
    schedule.record_change(KEY, 1.0)
    schedule.take_due(1.1)
    assert schedule.next_deadline() == inf
    assert schedule.record_change(KEY, 1.2)


def test_services_have_separate_merge_times() -> None:
    schedule = PushSchedule(0.1)
    assert schedule.record_change(KEY, 1.0)
    assert schedule.record_change(OTHER, 1.0)


def test_new_subscription_is_pushed_to_its_connection() -> None:
    schedule = PushSchedule(0.1)
    schedule.record_subscription(7, KEY, 1.0)
    schedule.record_subscription(8, KEY, 1.05)
    assert schedule.take_due(1.1) == ([], [(7, KEY), (8, KEY)])
    assert schedule.take_due(2.0) == ([], [])


def test_first_change_replaces_the_push_of_a_subscription() -> None:
    schedule = PushSchedule(0.1)
    schedule.record_subscription(7, KEY, 1.0)
    assert schedule.record_change(KEY, 1.05)
    assert schedule.take_due(1.15) == ([], [])


def test_merged_push_replaces_pushes_of_subscriptions() -> None:
    schedule = PushSchedule(0.1)
    schedule.record_change(KEY, 1.0)
    schedule.record_subscription(7, KEY, 1.01)
    schedule.record_change(KEY, 1.02)
    assert schedule.take_due(1.1) == ([KEY], [])
    assert schedule.take_due(1.2) == ([], [])


def test_zero_merge_time_still_merges_changes_of_one_call() -> None:
    schedule = PushSchedule(0.0)
    assert schedule.record_change(KEY, 1.0)
    assert not schedule.record_change(KEY, 1.0)
    assert schedule.take_due(1.0) == ([KEY], [])
    assert schedule.take_due(1.0) == ([], [])


def test_change_starts_a_new_merge_time() -> None:
    schedule = PushSchedule(0.1)
    schedule.record_subscription(7, KEY, 1.0)
    assert schedule.record_change(KEY, 1.05)
    assert not schedule.record_change(KEY, 1.06)
    assert schedule.take_due(1.1) == ([], []), "end of the window that the subscription opened"
    assert schedule.take_due(1.2) == ([KEY], [])
