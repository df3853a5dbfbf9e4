"""Merges the pushes of services that change often.

The first change of a service is pushed at once. Later changes within the merge time are pushed together at its end. The
merge time grows with the cost of the last push, so one service gets a bounded share of the processor and the network.
It also grows while many services change: a little if the node has time to spare, and more if a whole site starts.
"""

import heapq
from itertools import count
from math import exp, inf
from typing import Final

from nacos_core.common.names import Key

PUSHES_PER_SECOND_MAX: Final = 4000
"""For one service. A push with its acknowledgement takes about 30 µs, so this is an eighth of a processor."""
BYTES_PER_SECOND_MAX: Final = 200_000_000
"""For one service. Only clients that take no compression reach it."""
MERGE_SECONDS_MAX: Final = 5.0
"""The cost never delays a change for longer."""
NODE_PUSHES_PER_SECOND: Final = 5000
"""Above this rate for all services together, the merge time grows up to ``NODE_MERGE_SECONDS_MAX``."""
NODE_MERGE_SECONDS_MAX: Final = 1.0
SPARE_PUSHES_PER_SECOND: Final = 35_000
"""Below this rate, the node has time to spare, and the merge time grows only up to ``SPARE_MERGE_SECONDS_MAX``.
In the benchmark of a site, 30,000 small pushes per second take about half of a processor."""
SPARE_MERGE_SECONDS_MAX: Final = 0.2
"""A replaced instance is two changes in a row, so its new address always waits for the whole merge time."""
SUBSCRIPTION_PUSHES_COUNT: Final = 10
"""A new subscription counts for this many pushes in that rate: its client also connects, registers and listens."""
NEW_SUBSCRIBERS_PER_SECOND: Final = 1000
"""First pushes wait one second for this number of connections that wait with them, up to ``PATIENCE_SECONDS_MAX``."""
PATIENCE_SECONDS_MAX: Final = 2.0
SERVICES_AT_ONCE_COUNT: Final = 16
"""Number of services to push before other tasks run. After the failure of a member, thousands change together."""
_COUNTED_SUBSCRIBERS_MAX: Final = 500
"""One service counts for at most this many in the rates of the node, so that it does not delay the others."""


class PushSchedule:
    """Services that were pushed within their merge time.

    Args:
        merge_seconds: shortest merge time. None: no push is delayed, whatever the load.
    """

    def __init__(self, merge_seconds: float | None) -> None:
        self._merge_seconds = merge_seconds
        self._ends_at: dict[Key, float] = {}
        self._serials = count()
        """Order the entries of the heaps that have the same time, which is much cheaper than comparing their keys."""
        self._merges: list[tuple[float, int, Key, int]] = []
        """A heap: end of each merge time, with its service and the subscribers that it counts for."""
        self._subscribers_count = 0
        self._subscriptions_count = 0
        self._pushes_per_second = 0.0
        """A moving average over about one second, at ``_advanced_at``."""
        self._advanced_at = -inf
        self._changed: set[Key] = set()
        self._pushes: list[tuple[float, int, Key]] = []
        """A heap: when each changed service is pushed. A merge time without a change needs no timer."""

    @property
    def merge_seconds(self) -> float:
        """Return the merge time of a small service under the current load."""
        if self._merge_seconds is None:
            return 0.0
        has_spare_time = self._pushes_per_second < SPARE_PUSHES_PER_SECOND
        seconds_max = SPARE_MERGE_SECONDS_MAX if has_spare_time else NODE_MERGE_SECONDS_MAX
        return max(self._merge_seconds, min(self._subscribers_count / NODE_PUSHES_PER_SECOND, seconds_max))

    def record_subscriptions(self, total_count: int) -> None:
        """Note the number of all subscriptions. Its growth counts as load."""
        self._pushes_per_second += SUBSCRIPTION_PUSHES_COUNT * max(0, total_count - self._subscriptions_count)
        self._subscriptions_count = total_count

    def find_patience(self, new_subscribers_count: int) -> float:
        """Return how long a small first push may wait for a response that carries it; 0 unless many clients wait."""
        seconds = min(new_subscribers_count / NEW_SUBSCRIBERS_PER_SECOND, PATIENCE_SECONDS_MAX)
        return seconds if self._merge_seconds and seconds > self.merge_seconds else 0.0

    def advance(self, now: float) -> None:
        """End the merge times that are over. Call this before changes are recorded."""
        self._pushes_per_second *= exp(self._advanced_at - now)
        self._advanced_at = now
        while self._merges and self._merges[0][0] <= now:
            _, _, key, counted = heapq.heappop(self._merges)
            self._subscribers_count -= counted
            self._ends_at.pop(key, None)

    def record_change(self, key: Key) -> bool:
        """Record a change of a service. Return True if it must be pushed now."""
        if key in self._changed:
            return False
        if (ends_at := self._ends_at.get(key)) is not None:
            self.postpone(key, ends_at)
        return ends_at is None

    def postpone(self, key: Key, until: float) -> None:
        """Leave a push that ``record_change`` asked for to ``take_due``."""
        self._changed.add(key)
        heapq.heappush(self._pushes, (until, next(self._serials), key))

    def record_push(self, key: Key, now: float, *, subscribers_count: int, size_bytes: int) -> None:
        """Begin the merge time after a push, whose messages have ``size_bytes`` in total."""
        if self._merge_seconds is None:
            return
        cost_seconds = max(subscribers_count / PUSHES_PER_SECOND_MAX, size_bytes / BYTES_PER_SECOND_MAX)
        self._ends_at[key] = ends_at = now + max(self.merge_seconds, min(cost_seconds, MERGE_SECONDS_MAX))
        counted = min(subscribers_count, _COUNTED_SUBSCRIBERS_MAX)
        self._subscribers_count += counted
        self._pushes_per_second += counted
        heapq.heappush(self._merges, (ends_at, next(self._serials), key, counted))

    def take_due(self, now: float) -> list[Key]:
        """Return some services that changed within a merge time that has ended."""
        due: list[Key] = []
        self.advance(now)
        while self._pushes and self._pushes[0][0] <= now and len(due) < SERVICES_AT_ONCE_COUNT:
            due.append(heapq.heappop(self._pushes)[-1])
        self._changed.difference_update(due)
        return due

    def next_deadline(self) -> float:
        """Return the earliest time at which ``take_due`` may return something; infinite if there is none."""
        return self._pushes[0][0] if self._pushes else inf
