"""Holds back newer lists from a UDP subscriber until it acknowledges the last one.

Otherwise the buffer of a slow client overflows. A datagram or its acknowledgement may be lost, so the wait is
limited.
"""

from collections import OrderedDict
from math import inf
from typing import Final

import msgspec

from nacos_core.common.names import Key
from nacos_core.server.push.udp_subscribers import Address, Subscriber

UDP_HOLD_SECONDS: Final = 3.0
"""Longest wait of a newer list for the acknowledgement of the last one."""

type Subscription = tuple[Key, Subscriber]


class _Unacknowledged(msgspec.Struct):
    stamp: int
    holds_until: float
    is_outdated: bool = False


class UdpPacing:
    """The subscriptions with a recent list that is not acknowledged."""

    def __init__(self) -> None:
        self._waiting: OrderedDict[Subscription, _Unacknowledged] = OrderedDict()
        """In the order of their deadlines."""
        self._by_stamp: dict[tuple[Address, int], Subscription] = {}

    def hold(self, subscription: Subscription) -> int | None:
        """Note a change. Return the stamp of the list that it must wait for, or None if it can be sent now."""
        waiting = self._waiting.get(subscription)
        if waiting is None:
            return None
        waiting.is_outdated = True
        return waiting.stamp

    def record_sent(self, subscription: Subscription, stamp: int, now: float) -> None:
        """Record a list that ``hold`` has let through."""
        self._waiting[subscription] = _Unacknowledged(stamp, now + UDP_HOLD_SECONDS)
        self._by_stamp[subscription[1].address, stamp] = subscription

    def record_ack(self, address: Address, stamp: int) -> Subscription | None:
        """End the wait for a list. Return its subscription if that needs a newer one."""
        subscription = self._by_stamp.pop((address, stamp), None)
        return subscription if subscription is not None and self._waiting.pop(subscription).is_outdated else None

    def take_due(self, now: float) -> list[Subscription]:
        """End the waits that have lasted too long. Return the subscriptions that need a newer list."""
        due = []
        while self.next_deadline() <= now:
            subscription, waiting = self._waiting.popitem(last=False)
            del self._by_stamp[subscription[1].address, waiting.stamp]
            if waiting.is_outdated:
                due.append(subscription)
        return due

    def next_deadline(self) -> float:
        """Return the end of the oldest wait; infinite if there is none."""
        return next((each.holds_until for each in self._waiting.values()), inf)
