"""Subscriptions of 1.x clients that get changes over UDP (protocol/semantics.md section 3, "UDP push").

A subscription expires three minutes after the last list request. A datagram without acknowledgement is sent once more
after ten seconds, and then dropped: these clients poll anyway.
"""

from typing import Final, TypeAlias

import msgspec

from nacos_core._core import Asker
from nacos_core.common.names import Key
from nacos_core.system.deadlines import Deadlines

UDP_ACK_TIMEOUT_SECONDS: Final = 10.0
UDP_SUBSCRIPTION_SECONDS: Final = 180.0
UDP_SUBSCRIPTIONS_COUNT_MAX: Final = 50_000
_POLL_DELAY_SECONDS: Final = 1.0
"""The core answers a list request before Python learns of it, so the list counts as this much older."""


Address: TypeAlias = tuple[str, int]


class Subscriber(msgspec.Struct, frozen=True):
    """Address of a client, and the clusters that it subscribed to."""

    address: Address
    clusters: str
    agent: str = ""
    """Type and version of the client, as it reports them."""
    asker: Asker | None = None
    """Sender of the subscription, whose permissions may change."""


class _Sent(msgspec.Struct):
    datagram: bytes
    at: float
    subscription: tuple[Key, Subscriber] | None


class UdpSubscribers:
    """Subscriptions over UDP, and datagrams that are not acknowledged yet."""

    def __init__(self) -> None:
        self._by_service: dict[Key, dict[Subscriber, float]] = {}
        self._awaited: dict[tuple[Address, int], _Sent] = {}
        self._receipts: dict[tuple[Key, Subscriber], float] = {}
        """By subscription: when its newest acknowledged list was sent."""
        self._deadlines: Deadlines[tuple[Address, int]] = Deadlines()
        self._count = 0

    def __len__(self) -> int:
        return self._count

    def subscribe(
        self, key: Key, address: Address, clusters: str, now: float, agent: str = "", asker: Asker | None = None
    ) -> Subscriber | None:
        """Add or renew a subscription, and return a new one. If there are too many, the client relies on polling."""
        subscriber = Subscriber(address, clusters, agent, asker)
        if is_new := subscriber not in self._by_service.get(key, ()):
            if self._count >= UDP_SUBSCRIPTIONS_COUNT_MAX:
                return None
            self._count += 1
        self._by_service.setdefault(key, {})[subscriber] = now + UDP_SUBSCRIPTION_SECONDS
        return subscriber if is_new else None

    def of(self, key: Key, now: float) -> list[Subscriber]:
        """Return the subscribers of a service."""
        if (subscribers := self._by_service.get(key)) is None:
            return []
        return [subscriber for subscriber, ends_at in subscribers.items() if ends_at > now]

    def expire(self, now: float) -> None:
        """Remove subscriptions that were not renewed."""
        for key in list(self._by_service):
            subscribers = self._by_service[key]
            ended = [subscriber for subscriber, ends_at in subscribers.items() if ends_at <= now]
            for subscriber in ended:
                del subscribers[subscriber]
                self._receipts.pop((key, subscriber), None)
            self._count -= len(ended)
            if not subscribers:
                del self._by_service[key]

    def list_time(self, key: Key, subscriber: Subscriber) -> float:
        """Return the time of the newest list that a subscriber has acknowledged or fetched."""
        fetched_at = self._by_service[key][subscriber] - UDP_SUBSCRIPTION_SECONDS - _POLL_DELAY_SECONDS
        return max(fetched_at, self._receipts.get((key, subscriber), fetched_at))

    def record_receipt(self, address: Address, stamp: int) -> None:
        """Record that a subscriber has received a datagram. Call this before ``record_ack``."""
        sent = self._awaited.get((address, stamp))
        if sent and sent.subscription and sent.subscription[1] in self._by_service.get(sent.subscription[0], ()):
            self._receipts[sent.subscription] = max(sent.at, self._receipts.get(sent.subscription, sent.at))

    def record_sent(
        self, address: Address, stamp: int, datagram: bytes, now: float, of: tuple[Key, Subscriber] | None = None
    ) -> None:
        """Record a datagram that was sent. Its acknowledgement repeats ``stamp``."""
        self._awaited[address, stamp] = _Sent(datagram, now, of)
        self._deadlines.set((address, stamp), now + UDP_ACK_TIMEOUT_SECONDS)

    def record_ack(self, address: Address, stamp: int) -> None:
        """Record an acknowledgement."""
        self._awaited.pop((address, stamp), None)
        self._deadlines.discard((address, stamp))

    def take_due(self, now: float) -> list[tuple[Address, bytes]]:
        """Return the datagrams to send again now. They are not awaited any longer."""
        return [(sent[0], self._awaited.pop(sent).datagram) for sent in self._deadlines.take_due(now)]

    def next_deadline(self) -> float:
        """Return the earliest time at which ``take_due`` may return something; infinite if there is none."""
        return self._deadlines.earliest()
