"""Age of forwarded requests. The receiver computes it with its own clock only."""

from typing import NamedTuple

import pytest

from nacos_core.consensus.distro.effects import Send
from nacos_core.consensus.distro.events import MembersListed, Received
from nacos_core.consensus.distro.machine import FORWARD_AGE_MS_MAX, Machine
from nacos_core.consensus.distro.messages import Heartbeat
from support.distro_records import FakeRecords

NAMES = ("a", "b")
LIMIT = FORWARD_AGE_MS_MAX / 1000
B_IS_AHEAD = 80_000.0
"""Seconds. No node knows this offset."""


class Pair(NamedTuple):
    """Two members with unrelated clocks. a sends requests to b."""

    a: Machine
    b: Machine

    def hear(self, sent_at: float, heard_at: float) -> None:
        """Deliver a heartbeat of b to a. Both times are on a's clock."""
        effects = self.b.step(MembersListed(NAMES, NAMES), sent_at + B_IS_AHEAD)
        beats = [each.message for each in effects if isinstance(each, Send) and isinstance(each.message, Heartbeat)]
        self.a.step(Received("b", beats[0]), heard_at)

    def is_late(self, asked_at: float, read_at: float) -> bool:
        request = self.a.forward("b", b"request", "10.0.0.9", asked_at)
        assert request is not None
        return self.b.is_late(request, read_at + B_IS_AHEAD)


def machine(node_id: str, incarnation: int = 1) -> Machine:
    records = FakeRecords(node_id, incarnation)
    return Machine(node_id=node_id, incarnation=incarnation, records=records, wall_clock=lambda: 0)


@pytest.fixture
def pair() -> Pair:
    pair = Pair(machine("a"), machine("b"))
    pair.a.step(MembersListed(NAMES, NAMES), 0.0)
    return pair


def test_request_expires_after_the_limit(pair: Pair) -> None:
    pair.hear(sent_at=10.0, heard_at=10.0)
    for asked_at in (10.0, 10.7, 11.3):
        assert not pair.is_late(asked_at, asked_at + LIMIT - 0.002)
        assert pair.is_late(asked_at, asked_at + LIMIT + 0.002)


def test_late_heartbeat_makes_requests_older_never_younger(pair: Pair) -> None:
    pair.hear(sent_at=10.0, heard_at=10.5)
    assert not pair.is_late(11.0, 11.0 + LIMIT - 0.5 - 0.002)
    assert pair.is_late(11.0, 11.0 + LIMIT - 0.5 + 0.002)
    pair.hear(sent_at=12.0, heard_at=14.0)
    assert pair.is_late(14.0, 14.0), "it is refused without need, and then handled by the sender"
    pair.hear(sent_at=15.0, heard_at=15.0)
    assert not pair.is_late(15.0, 15.5), "the next heartbeat corrects the estimate"


def test_request_to_an_earlier_incarnation_is_expired(pair: Pair) -> None:
    pair.hear(sent_at=10.0, heard_at=10.0)
    again = pair._replace(b=machine("b", 2))
    assert again.is_late(10.1, 10.1)
    again.hear(sent_at=10.2, heard_at=10.2)
    assert not again.is_late(10.3, 10.3)


def test_no_request_is_sent_before_a_heartbeat_arrives(pair: Pair) -> None:
    assert pair.a.forward("b", b"request", "10.0.0.9", 1.0) is None
    assert pair.a.forward("nobody", b"request", "10.0.0.9", 1.0) is None
