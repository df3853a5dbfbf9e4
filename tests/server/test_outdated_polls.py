"""A node remembers polls with an outdated md5 for a minute, within limits."""

import pytest

from nacos_core.server.push.long_poll import LongPolls
from nacos_core.server.push.outdated_polls import COUNT_MAX, OutdatedPolls

KEY = ("public", "G", "a.yaml")
OLD = ("a.yaml", "G", None, "old")
CURRENT = ("a.yaml", "G", "", "current")
BEHIND = (KEY, "10.0.0.1", None, "old")


def test_outdated_poll_is_kept_for_a_minute_after_the_last_one() -> None:
    polls = OutdatedPolls()
    for now in (0.0, 2.0, 4.0):
        polls.note([OLD], "10.0.0.1", None, now)
    assert list(polls.find(63.9, KEY)) == [BEHIND]
    assert list(polls.find(63.9, ("dev", "G", "a.yaml"))) == []
    assert list(polls.find(64.0)) == []
    assert len(polls) == 0


def test_client_that_has_loaded_the_content_is_not_behind() -> None:
    polls = LongPolls()
    polls.outdated.note([OLD], "10.0.0.1", None, 0.0)
    polls.add(1, 1, [CURRENT], 29_500, 0.1, client_ip="10.0.0.2")
    assert list(polls.outdated.find(0.1)) == [BEHIND]
    polls.add(2, 1, [CURRENT], 29_500, 0.2, client_ip="10.0.0.1")
    assert list(polls.outdated.find(0.2)) == []


def test_neighbour_at_the_same_address_does_not_hide_a_stuck_client() -> None:
    polls = LongPolls()
    for number, now in enumerate((0.0, 2.0)):
        polls.outdated.note([OLD], "10.0.0.1", None, now)
        polls.add(number, 1, [CURRENT], 29_500, now + 0.1, client_ip="10.0.0.1")
    assert list(polls.outdated.find(3.0)) == [BEHIND]


@pytest.mark.thorough
def test_oldest_polls_are_forgotten_at_the_limit() -> None:
    polls = OutdatedPolls()
    for number in range(COUNT_MAX + 1):
        polls.note([OLD], f"client-{number}", None, 0.0)
    addresses = {ip for _, ip, _, _ in polls.find(0.0)}
    assert len(addresses) == COUNT_MAX
    assert "client-0" not in addresses


def test_one_client_cannot_fill_the_memory() -> None:
    polls = OutdatedPolls()
    polls.note([("a.yaml", "G", None, str(number)) for number in range(100)], "10.0.0.1", None, 0.0)
    polls.note([OLD], "10.0.0.1", "t" * 1000, 0.0)
    assert [md5 for *_, md5 in polls.find(0.0)] == ["96", "97", "98", "99"]
