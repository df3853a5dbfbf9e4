"""When listeners that stay behind are notified again (docs/reference/delivery.md). The core knows which ones do."""

from math import inf
from typing import TYPE_CHECKING, Final

from nacos_core.common.names import Key
from nacos_core.server.push.reconnections import Reconnections

if TYPE_CHECKING:
    from nacos_core._core import Hub

PAUSES_MS: Final = (500, 1000, 2000, 4000, 8000, 16_000, 32_000)
"""Before each reminder. After the last one, only the next change notifies the listener."""
REMINDERS_PER_SECOND: Final = 2000
"""For the whole node."""
WAKINGS_PER_SECOND: Final = 2000
"""Notifications that wake clients. They have their own budget, so that listeners that never report cannot use it up."""
SCAN_SECONDS: Final = 0.25


class Reminders:
    """The timer and the budget of a node's reminders."""

    def __init__(self, hub: Hub) -> None:
        self._hub = hub
        self.reconnections = Reconnections(hub)
        self.scan_at = inf

    def await_reports(self, key: Key, now: float) -> None:
        """Begin the reminders for the outdated listeners of a configuration."""
        self._hub.connections.await_reports(*key)
        self.scan_soon(now)

    def scan_soon(self, now: float) -> None:
        """Schedule a scan. Scans keep their distance, because each has its share of the budget."""
        self.scan_at = min(self.scan_at, now + SCAN_SECONDS)

    def scan(self, now: float, now_ms: int) -> bool:
        """Send the reminders that are due. Return whether there were any."""
        budget_count = round(REMINDERS_PER_SECOND * SCAN_SECONDS)
        count, has_more = self._hub.connections.remind(
            now_ms, elapsed_ms=round(now * 1000), pauses_ms=PAUSES_MS, count_max=budget_count
        )
        is_waking = self.reconnections.wake(now, now_ms, round(WAKINGS_PER_SECOND * SCAN_SECONDS))
        self.scan_at = now + SCAN_SECONDS if has_more or is_waking else inf
        return count > 0
