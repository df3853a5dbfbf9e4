"""Items that end before their deadline do not stay in memory behind one that still waits."""

from math import inf

from nacos_core.features.naming.health import HealthSchedule
from nacos_core.server.push.long_poll import LongPolls
from nacos_core.server.push.tracker import PushTracker
from nacos_core.server.push.udp_subscribers import UdpSubscribers
from nacos_core.system.deadlines import ENDED_COUNT_MIN, Deadlines

COUNT = 3 * ENDED_COUNT_MIN


def is_small(deadlines: Deadlines) -> bool:
    return len(deadlines) == 1 and len(deadlines._heap) <= ENDED_COUNT_MIN + 2


def test_items_are_due_in_order_and_once() -> None:
    deadlines: Deadlines[str] = Deadlines()
    for item, ends_at in (("moved", 1), ("late", 9), ("b", 3), ("a", 3), ("gone", 2), ("moved", 4)):
        deadlines.set(item, ends_at)
    deadlines.discard("gone")
    assert (deadlines.earliest(), list(deadlines.take_due(4)), len(deadlines)) == (3, ["b", "a", "moved"], 1)
    assert (list(deadlines.take_due(inf)), deadlines.earliest()) == (["late"], inf)


def test_ended_long_polls_are_freed() -> None:
    polls = LongPolls()
    for connection in range(COUNT):
        polls.add(connection, 1, [("a", "G", None, "")], 30_000, connection)
        if connection:
            polls.drop_connection(connection)
    assert is_small(polls._deadlines)
    assert [each.connection for each in polls.take_expired(inf)] == [0]


def test_acknowledged_pushes_are_freed() -> None:
    tracker: PushTracker[int] = PushTracker(ack_timeout_seconds=5, retry_seconds=float, tries_max=None)
    for number in range(COUNT):
        tracker.record_sent(1, number, number, number)
        if number:
            tracker.record_response(1, number, True, number)
    assert is_small(tracker._deadlines)


def test_acknowledged_datagrams_are_freed() -> None:
    subscribers, address = UdpSubscribers(), ("10.0.0.1", 1)
    for stamp in range(COUNT):
        subscribers.record_sent(address, stamp, b"list", stamp)
        if stamp:
            subscribers.record_ack(address, stamp)
    assert is_small(subscribers._deadlines)


def test_instances_that_are_no_longer_checked_are_freed() -> None:
    class Target:
        healthy = True

        def __init__(self, key: int) -> None:
            self.key = key

    schedule = HealthSchedule(lambda: 0.5)
    for count in (COUNT, 1):
        schedule.update(map(Target, range(count)), 0)
        schedule.finish_scan()
    assert is_small(schedule._due)
