"""The numbers that an application can put into its metrics."""

from typing import NamedTuple

from nacos_core.client import threads


class Counters(NamedTuple):
    """What a client has done in this process. The numbers only grow."""

    reconnections: int
    """Connections to a server after the first one, also planned moves to another member."""
    retries: int
    """Attempts of calls by service name after their first one, with any library."""
    bans: int
    """How often an instance was banned from those calls."""


class Tally:
    """Counts for all balancers of a client. Any thread may use it."""

    def __init__(self) -> None:
        self._lock = threads.new_lock()
        self._retries = self._bans = 0

    def add(self, *, retries: int = 0, bans: int = 0) -> None:
        """Count events."""
        with self._lock:
            self._retries += retries
            self._bans += bans

    def read(self, connections_count: int) -> Counters:
        """Return the present numbers."""
        return Counters(max(connections_count - 1, 0), self._retries, self._bans)
