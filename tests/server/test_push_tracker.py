"""Pushes wait for an acknowledgement, are retried, and are given up in the end."""

from math import inf

from nacos_core.server.push.tracker import PushTracker


def a_tracker(tries_max: int | None = None) -> PushTracker[str]:
    return PushTracker(ack_timeout_seconds=5.0, retry_seconds=lambda tries: 2.0 * tries, tries_max=tries_max)


def test_acknowledged_push_is_removed() -> None:
    tracker = a_tracker()
    tracker.record_sent(1, 100, "orders", 0.0)
    assert tracker.next_deadline() == 5.0
    assert tracker.record_response(1, 100, True, 1.0)
    assert tracker.next_deadline() == inf
    assert tracker.take_due(100.0).retries == []


def test_responses_to_other_pushes_are_ignored() -> None:
    tracker = a_tracker()
    tracker.record_sent(1, 100, "orders", 0.0)
    assert not tracker.record_response(1, 101, True, 1.0)
    assert not tracker.record_response(2, 100, True, 1.0)
    assert tracker.next_deadline() == 5.0


def test_push_without_response_is_retried_with_longer_delays() -> None:
    tracker = a_tracker()
    tracker.record_sent(1, 100, "orders", 0.0)
    assert tracker.take_due(5.0).retries == []
    assert tracker.take_due(6.9).retries == []
    assert tracker.take_due(7.0).retries == [(1, "orders")]
    tracker.record_sent(1, 101, "orders", 7.0, is_retry=True)
    assert tracker.take_due(12.0).retries == []
    assert tracker.take_due(15.9).retries == []
    assert tracker.take_due(16.0).retries == [(1, "orders")]


def test_refused_push_is_retried_without_waiting_for_the_timeout() -> None:
    tracker = a_tracker()
    tracker.record_sent(1, 100, "orders", 0.0)
    assert tracker.record_response(1, 100, False, 1.0)
    assert tracker.take_due(2.9).retries == []
    assert tracker.take_due(3.0).retries == [(1, "orders")]


def test_new_push_replaces_an_older_one() -> None:
    tracker = a_tracker()
    tracker.record_sent(1, 100, "orders", 0.0)
    tracker.record_sent(1, 101, "orders", 1.0)
    assert tracker.record_response(1, 101, True, 2.0)
    assert not tracker.record_response(1, 100, True, 2.0)
    assert tracker.take_due(100.0).retries == []


def test_connection_is_given_up_after_the_last_attempt() -> None:
    tracker = a_tracker(tries_max=2)
    tracker.record_sent(1, 100, "orders", 0.0)
    tracker.record_sent(1, 101, "stock", 0.0)
    tracker.take_due(5.0)
    assert sorted(tracker.take_due(7.0).retries) == [(1, "orders"), (1, "stock")]
    tracker.record_sent(1, 102, "orders", 7.0, is_retry=True)
    tracker.drop(1, "stock")
    due = tracker.take_due(12.0)
    assert (due.retries, due.given_up) == ([], [1])
    assert tracker.next_deadline() == inf


def test_new_push_resets_the_attempts() -> None:
    tracker = a_tracker(tries_max=2)
    tracker.record_sent(1, 100, "orders", 0.0)
    tracker.take_due(5.0)
    tracker.take_due(7.0)
    tracker.record_sent(1, 101, "orders", 7.0)
    assert tracker.take_due(12.0).given_up == []


def test_closed_connection_is_removed() -> None:
    tracker = a_tracker()
    tracker.record_sent(1, 100, "orders", 0.0)
    tracker.record_sent(2, 100, "orders", 0.0)
    tracker.drop_connection(1)
    tracker.take_due(5.0)
    assert tracker.take_due(7.0).retries == [(2, "orders")]
    tracker.drop_connection(1)
