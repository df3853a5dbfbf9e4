"""Merges the pushes of services that change often.

The first change of a service is pushed at once. Later changes within the merge time are pushed together at its end.

After a new subscription, its connection gets one push at the end of the merge time. It already has the list from the
response, so a push to all subscribers in the meantime replaces that push.
"""

import heapq
from typing import TypeAlias

ServiceKey: TypeAlias = tuple[str, str, str]
"""Namespace, group, service name."""


class PushSchedule:
    """Services that changed within the merge time, and new subscriptions."""

    def __init__(self, merge_seconds: float) -> None:
        self._merge_seconds = merge_seconds
        self._windows: dict[ServiceKey, _Window] = {}
        self._deadlines: list[tuple[float, ServiceKey]] = []

    def record_change(self, key: ServiceKey, now: float) -> bool:
        """Record a change of a service. Return True if it must be pushed to all subscribers now."""
        window = self._windows.get(key)
        if window is not None and window.delays_changes:
            window.is_dirty = True
            return False
        self._open(key, now)
        return True

    def record_subscription(self, connection: int, key: ServiceKey, now: float) -> None:
        """Record a new subscription."""
        window = self._windows.get(key)
        if window is None:
            window = self._open(key, now)
            window.delays_changes = False
        window.subscribers[connection] = None

    def take_due(self, now: float) -> tuple[list[ServiceKey], list[tuple[int, ServiceKey]]]:
        """Return the pushes that are due: services for all subscribers, and services for one connection each."""
        to_all: list[ServiceKey] = []
        to_one: list[tuple[int, ServiceKey]] = []
        while self._deadlines and self._deadlines[0][0] <= now:
            ends_at, key = heapq.heappop(self._deadlines)
            window = self._windows.get(key)
            if window is None or window.ends_at != ends_at:
                continue  # a newer window has replaced this one
            del self._windows[key]
            if window.is_dirty:
                to_all.append(key)
                self._open(key, now)
            else:
                to_one.extend((connection, key) for connection in window.subscribers)
        return to_all, to_one

    def next_deadline(self) -> float:
        """Return the earliest time at which ``take_due`` may return something; infinite if there is none."""
        return self._deadlines[0][0] if self._deadlines else float("inf")

    def _open(self, key: ServiceKey, now: float) -> "_Window":
        window = self._windows[key] = _Window(now + self._merge_seconds)
        heapq.heappush(self._deadlines, (window.ends_at, key))
        return window


class _Window:
    """Merge time of one service."""

    __slots__ = ("delays_changes", "ends_at", "is_dirty", "subscribers")

    def __init__(self, ends_at: float) -> None:
        self.ends_at = ends_at
        self.delays_changes = True
        """Whether changes wait for the end. If a subscription opened the window, the first change is pushed at once."""
        self.is_dirty = False
        self.subscribers: dict[int, None] = {}
