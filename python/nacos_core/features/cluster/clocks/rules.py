"""Decides which time the log follows, and which differences are troubles."""

from collections.abc import Sequence
from typing import Final

from nacos_core.replication.log_time import DRIFT_MS_MAX, find_median
from nacos_core.system.troubles import Trouble

SETTLE_MS: Final = 30_000
"""The log does not follow a wall clock that has jumped within this time."""
TROUBLE_MS_MIN: Final = 3000


class Steadiness:
    """Whether a wall clock has jumped lately. Its offset is its time minus the uptime."""

    def __init__(self, offset_ms: int) -> None:
        self._offset_ms = offset_ms
        self._settled_at_ms: int | None = None

    def is_settled(self, offset_ms: int, uptime_ms: int) -> bool:
        """Note a reading of the clock, and return whether the log may follow it."""
        if abs(offset_ms - self._offset_ms) > DRIFT_MS_MAX:
            self._offset_ms, self._settled_at_ms = offset_ms, uptime_ms + SETTLE_MS
        return self._settled_at_ms is None or uptime_ms >= self._settled_at_ms


def find_correction(leads_ms: Sequence[int], voters_count: int) -> int:
    """Return how far the time of the log must move to agree with a majority of the voters; 0 if it stays.

    Args:
        leads_ms: how far each settled wall clock of a voter is ahead of the log.
    """
    for lowest_ms in sorted(leads_ms):
        agreeing = [each for each in leads_ms if 0 <= each - lowest_ms <= TROUBLE_MS_MIN]
        if 2 * len(agreeing) > voters_count:
            lead_ms = find_median(agreeing, 0)
            return lead_ms if abs(lead_ms) > DRIFT_MS_MAX else 0
    return 0


def find_troubles(lead_ms: int) -> list[Trouble]:
    """Return the troubles of a member whose wall clock is this far ahead of the log."""
    if abs(lead_ms) <= TROUBLE_MS_MIN:
        return []
    text = (
        f"the clock of this machine is {_describe(abs(lead_ms))} {'ahead of' if lead_ms > 0 else 'behind'} the time of "
        "the cluster: synchronize the clocks of all members"
    )
    return [Trouble("clock_differs", f"{text}. The cluster follows when most of them have agreed for 30 s")]


def _describe(duration_ms: int) -> str:
    """Return only a magnitude, because the text is a label of a metric."""
    for unit_ms, name in ((86_400_000, "days"), (3_600_000, "hours"), (60_000, "minutes")):
        if duration_ms >= 1.5 * unit_ms:
            return name
    return "seconds"
