"""UDP subscriptions of 1.x clients: expiry after three minutes, and one retry after ten seconds."""

from math import inf

import pytest

from nacos_core.server.push.udp_subscribers import Subscriber, UdpSubscribers

KEY = ("public", "DEFAULT_GROUP", "orders")
HERE = ("10.0.0.1", 5000)


def test_subscription_expires_unless_renewed() -> None:
    udp = UdpSubscribers()
    udp.subscribe(KEY, HERE, "", 0.0)
    assert udp.of(KEY, 179.0) == [Subscriber(HERE, "")]
    assert udp.of(KEY, 180.0) == []
    udp.subscribe(KEY, HERE, "", 100.0)
    assert udp.of(KEY, 279.0) == [Subscriber(HERE, "")]
    udp.expire(279.0)
    assert len(udp) == 1
    udp.expire(280.0)
    assert len(udp) == 0


def test_clusters_are_separate_subscriptions() -> None:
    udp = UdpSubscribers()
    udp.subscribe(KEY, HERE, "a", 0.0)
    udp.subscribe(KEY, HERE, "b", 0.0)
    assert [subscriber.clusters for subscriber in udp.of(KEY, 1.0)] == ["a", "b"]


def test_datagram_is_retried_once() -> None:
    udp = UdpSubscribers()
    udp.record_sent(HERE, 1, b"data", 0.0)
    assert udp.take_due(9.9) == []
    assert udp.take_due(10.0) == [(HERE, b"data")]
    assert udp.take_due(20.0) == []
    assert udp.next_deadline() == inf


def test_acknowledged_datagram_is_not_retried() -> None:
    udp = UdpSubscribers()
    udp.record_sent(HERE, 1, b"data", 0.0)
    udp.record_ack(("10.0.0.2", 5000), 1)
    udp.record_ack(HERE, 2)
    assert udp.next_deadline() == 10.0
    udp.record_ack(HERE, 1)
    assert udp.next_deadline() == inf
    assert udp.take_due(10.0) == []


def test_number_of_subscriptions_is_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("nacos_core.server.push.udp_subscribers.UDP_SUBSCRIPTIONS_COUNT_MAX", 1)
    udp = UdpSubscribers()
    udp.subscribe(KEY, HERE, "", 0.0)
    udp.subscribe(KEY, ("10.0.0.2", 1), "", 0.0)
    udp.subscribe(KEY, HERE, "", 1.0)
    assert udp.of(KEY, 2.0) == [Subscriber(HERE, "")]
