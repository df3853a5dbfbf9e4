"""Merges the pushes of services that change often.

The first change of a service is pushed at once. Later changes within the merge time are pushed together at its end. The
merge time grows with the cost of the last push, so one service gets a bounded share of the processor and the network.
It also grows while many services change, as when a whole site starts.
"""

import heapq
from math import inf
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
SERVICES_AT_ONCE_COUNT: Final = 16
"""Number of services to push before other tasks run. After the failure of a member, thousands change together."""
_COUNTED_SUBSCRIBERS_MAX: Final = 500
"""One service counts for at most this many in that rate, so that it does not delay the others."""


class PushSchedule:
    """Services that were pushed within their merge time.

    Args:
        merge_seconds: shortest merge time. None: no push is delayed, whatever the load.
    """

    def __init__(self, merge_seconds: float | None) -> None:
        self._merge_seconds = merge_seconds
        self._has_changed: dict[Key, bool] = {}
        self._deadlines: list[tuple[float, Key, int]] = []
        """End of each merge time, with its service and the subscribers that it counts for."""
        self._subscribers_count = 0

    @property
    def merge_seconds(self) -> float:
        """Return the merge time of a small service under the current load."""
        if self._merge_seconds is None:
            return 0.0
        return max(self._merge_seconds, min(self._subscribers_count / NODE_PUSHES_PER_SECOND, NODE_MERGE_SECONDS_MAX))

    def record_change(self, key: Key) -> bool:
        """Record a change of a service. Return True if it must be pushed now."""
        if key not in self._has_changed:
            return True
        self._has_changed[key] = True
        return False

    def postpone(self, key: Key, now: float) -> None:
        """Leave a push that ``record_change`` asked for to the next ``take_due``."""
        self._has_changed[key] = True
        heapq.heappush(self._deadlines, (now, key, 0))

    def record_push(self, key: Key, now: float, *, subscribers_count: int, size_bytes: int) -> None:
        """Begin the merge time after a push, whose messages have ``size_bytes`` in total."""
        if self._merge_seconds is None:
            return
        cost_seconds = max(subscribers_count / PUSHES_PER_SECOND_MAX, size_bytes / BYTES_PER_SECOND_MAX)
        self._has_changed[key] = False
        ends_at = now + max(self.merge_seconds, min(cost_seconds, MERGE_SECONDS_MAX))
        counted = min(subscribers_count, _COUNTED_SUBSCRIBERS_MAX)
        self._subscribers_count += counted
        heapq.heappush(self._deadlines, (ends_at, key, counted))

    def take_due(self, now: float) -> list[Key]:
        """Return some services that changed within a merge time that has ended."""
        due: list[Key] = []
        while self._deadlines and self._deadlines[0][0] <= now and len(due) < SERVICES_AT_ONCE_COUNT:
            _, key, counted = heapq.heappop(self._deadlines)
            self._subscribers_count -= counted
            if self._has_changed.pop(key):
                due.append(key)
        return due

    def next_deadline(self) -> float:
        """Return the earliest time at which ``take_due`` may return something; infinite if there is none."""
        return self._deadlines[0][0] if self._deadlines else inf
