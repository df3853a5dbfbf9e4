"""Counters for pushes and their acknowledgements."""

import msgspec


class PushCounts(msgspec.Struct):
    """Pushes that were acknowledged, and pushes that failed or timed out."""

    acknowledged_count: int = 0
    failed_count: int = 0
    """Every attempt counts."""
    waited_seconds: float = 0.0
    """Total time until the acknowledgements."""
    waited_seconds_max: float = 0.0

    @property
    def count(self) -> int:
        """Number of all pushes."""
        return self.acknowledged_count + self.failed_count


class PushMetrics(msgspec.Struct):
    """Counters since the node started, and since an operator last reset them."""

    ever: PushCounts = msgspec.field(default_factory=PushCounts)
    lately: PushCounts = msgspec.field(default_factory=PushCounts)

    def add(self, counts: PushCounts) -> None:
        """Count further pushes."""
        for tally in (self.ever, self.lately):
            tally.acknowledged_count += counts.acknowledged_count
            tally.failed_count += counts.failed_count
            tally.waited_seconds += counts.waited_seconds
            tally.waited_seconds_max = max(tally.waited_seconds_max, counts.waited_seconds_max)

    def count_anew(self) -> None:
        """Reset the counters in ``lately``."""
        self.lately = PushCounts()
