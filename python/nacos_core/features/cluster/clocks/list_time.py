"""The time that instance lists carry as ``lastRefTime``.

Clients discard a list that seems older than their own, whichever member has sent that. So this is the time of the
cluster, except that it is never set back: each member takes the latest that it knows of.
"""

from typing import Final

import msgspec

_SLOWNESS: Final = 0.01
"""A time that is ahead of the cluster runs slower by this share, until both agree again."""


class ListTime(msgspec.Struct, frozen=True):
    """A time of lists, and the reading of another clock at that moment."""

    time_ms: int = 0
    at_ms: int = 0

    def read(self, now_ms: int) -> int:
        """Return the least time of lists when the other clock shows ``now_ms``; 0 if it is unknown."""
        return self.time_ms and self.time_ms + round(max(0, now_ms - self.at_ms) * (1 - _SLOWNESS))

    def raise_to(self, time_ms: int, now_ms: int) -> ListTime:
        """Return the later one of this time and another."""
        return ListTime(time_ms, now_ms) if time_ms > self.read(now_ms) else self
