"""Election timeouts that adapt to slow machines.

On a busy machine a leader may pause for longer than the configured election timeout without being down. Each server
records the longest pause between two messages of a live server, and waits at least twice as long.
"""

from typing import Final

from nacos_core.consensus.raft.state import RandomFloat, Timing

TIMEOUT_SECONDS_MAX: Final = 2.0
"""Upper limit of the shortest timeout when pauses extend it."""
WINDOW_SECONDS: Final = 60.0
"""A recorded pause counts for one to two windows."""
BUSY_SECONDS: Final = 10.0
"""For this time after the start of a large write, the timeouts are at their upper limit."""


class ElectionTimeouts:
    """The election timeouts of one server."""

    def __init__(self, timing: Timing) -> None:
        self._timing = timing
        self._window_ends_at = float("-inf")
        self._longest_pauses = (0.0, 0.0)
        """Longest pause in the previous and the current window; seconds."""
        self._busy_until: float | None = None
        self._spread_seconds = timing.election_timeout_max_seconds - timing.election_timeout_min_seconds
        self.timeout_min_seconds = timing.election_timeout_min_seconds
        """The shortest election timeout. A vote is also refused for this time after a message from the leader."""

    def expect_pause(self, now: float) -> None:
        """Extend the timeouts ahead of a large write. Its first pause could start an election before it is recorded."""
        self._busy_until = now + BUSY_SECONDS
        self._adapt(now)

    def record_pause(self, pause_seconds: float, now: float) -> None:
        """Record that a live server was silent for ``pause_seconds``."""
        before, longest = self._longest_pauses
        if now >= self._window_ends_at:
            is_adjacent = now < self._window_ends_at + WINDOW_SECONDS
            before, longest = longest if is_adjacent else 0.0, 0.0
            self._window_ends_at = now + WINDOW_SECONDS
        elif pause_seconds <= longest and self._busy_until is None:
            return
        self._longest_pauses = before, max(longest, pause_seconds)
        self._adapt(now)

    def _adapt(self, now: float) -> None:
        if self._busy_until is not None and now < self._busy_until:
            adapted_seconds = TIMEOUT_SECONDS_MAX
        else:
            self._busy_until = None
            adapted_seconds = min(2 * max(self._longest_pauses), TIMEOUT_SECONDS_MAX)
        self.timeout_min_seconds = max(self._timing.election_timeout_min_seconds, adapted_seconds)

    @property
    def timeout_max_seconds(self) -> float:
        """The longest election timeout. A leader without responses from a majority steps down after this time."""
        return self.timeout_min_seconds + self._spread_seconds

    def election_timeout_seconds(self, rng: RandomFloat) -> float:
        """Return a new random timeout."""
        return self.timeout_min_seconds + self._spread_seconds * rng()
