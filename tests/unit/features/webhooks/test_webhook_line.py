"""The order in which the waiting events of a target get their attempts."""

from nacos_core.features.webhooks.events import Event
from nacos_core.features.webhooks.line import Line


def line_of(*events: str, is_chat: bool = False) -> Line:
    """Return a line with events such as `service.down orders`, numbered from 1."""
    line = Line(is_chat=is_chat)
    for number, text in enumerate(events, 1):
        type, _, name = text.partition(" ")
        line.add(number, Event(type, 0, "dev", "", {"serviceName": name}))
    return line


def test_only_alarms_pass_and_the_position_waits_for_the_failing_event() -> None:
    line = line_of("review.requested", "review.decided", "cluster.trouble")
    failing = line.first()
    alarms = line.take_passing(failing)
    line.settle(alarms, has_arrived=True)
    assert (list(alarms), line.done_number, line.take_passing(failing)) == ([3], 0, {})
    line.settle(failing, has_arrived=False)
    line.settle(line.first(), has_arrived=True)
    assert (line.done_number, line.first()) == (3, {})


def test_failing_alarms_take_turns_and_new_ones_come_first() -> None:
    line = line_of("service.down a", "service.down b", "service.down c")
    failing = line.first()
    assert [max(line.take_passing(failing)) for _ in range(5)] == [2, 3, 2, 3, 2]
    assert not line.has_new_alarm(failing)
    line.add(4, Event("cluster.trouble", 0, "", ""))
    assert line.has_new_alarm(failing)
    assert list(line.take_passing(failing)) == [4]


def test_recovery_that_has_passed_its_outage_is_repeated_after_it() -> None:
    """Otherwise the last message about the service would say that it is down."""
    line = line_of("service.down a", "service.recovered a", "service.down b")
    failing = line.first()
    while alarms := line.take_passing(failing):
        line.settle(alarms, has_arrived=True)
    line.settle(failing, has_arrived=True)
    assert list(line.first()) == [2]
    line.settle(line.first(), has_arrived=True)
    assert line.done_number == 3


def test_chat_gets_alarms_apart_from_the_texts_of_users() -> None:
    line = line_of("review.requested", "service.down a", "review.decided", "service.down b", is_chat=True)
    assert (list(line.first()), list(line.take_passing(line.first()))) == ([1], [2, 4])


def test_overflow_counts_only_events_that_have_not_arrived() -> None:
    line = line_of("review.requested", "service.down a", "review.decided", "review.decided")
    line.settle(line.take_passing(line.first()), has_arrived=True)
    assert (line.drop_before(4), list(line.first())) == (2, [4])
