"""The order in which the waiting events of a target get their attempts."""

from nacos_core.features.webhooks.event_queue import EventQueue
from nacos_core.features.webhooks.events import Event


def queue_of(*events: str, is_chat: bool = False) -> EventQueue:
    """Return a queue with events such as `service.down orders`, numbered from 1."""
    queue = EventQueue(is_chat=is_chat)
    for number, text in enumerate(events, 1):
        type, _, name = text.partition(" ")
        queue.add(number, Event(type, 0, "dev", "", {"serviceName": name}))
    return queue


def test_only_alarms_pass_and_the_position_waits_for_the_failing_event() -> None:
    queue = queue_of("review.requested", "review.decided", "cluster.trouble")
    failing = queue.first()
    alarms = queue.take_passing(failing)
    queue.settle(alarms, has_arrived=True)
    assert (list(alarms), queue.done_number, queue.take_passing(failing)) == ([3], 0, {})
    queue.settle(failing, has_arrived=False)
    queue.settle(queue.first(), has_arrived=True)
    assert (queue.done_number, queue.first()) == (3, {})


def test_failing_alarms_take_turns_and_new_ones_come_first() -> None:
    queue = queue_of("service.down a", "service.down b", "service.down c")
    failing = queue.first()
    assert [max(queue.take_passing(failing)) for _ in range(5)] == [2, 3, 2, 3, 2]
    assert not queue.has_new_alarm(failing)
    queue.add(4, Event("cluster.trouble", 0, "", ""))
    assert queue.has_new_alarm(failing)
    assert list(queue.take_passing(failing)) == [4]


def test_recovery_that_has_passed_its_outage_is_repeated_after_it() -> None:
    """Otherwise the last message about the service would say that it is down."""
    queue = queue_of("service.down a", "service.recovered a", "service.down b")
    failing = queue.first()
    while alarms := queue.take_passing(failing):
        queue.settle(alarms, has_arrived=True)
    queue.settle(failing, has_arrived=True)
    assert list(queue.first()) == [2]
    queue.settle(queue.first(), has_arrived=True)
    assert queue.done_number == 3


def test_chat_gets_alarms_apart_from_the_texts_of_users() -> None:
    queue = queue_of("review.requested", "service.down a", "review.decided", "service.down b", is_chat=True)
    assert (list(queue.first()), list(queue.take_passing(queue.first()))) == ([1], [2, 4])


def test_overflow_counts_only_events_that_have_not_arrived() -> None:
    queue = queue_of("review.requested", "service.down a", "review.decided", "review.decided")
    queue.settle(queue.take_passing(queue.first()), has_arrived=True)
    assert (queue.drop_before(4), list(queue.first())) == (2, [4])
