"""Terms of the one rule for history, changes and audit (docs/reference/changes.md). ``_core.Past`` has its order."""

from typing import Final, NamedTuple

WARNING_PERCENT: Final = 80
"""A trouble begins when the data that must stay fills this much of its room."""
_DAY_MS: Final = 86_400_000


class OldRecord(NamedTuple):
    """Something of the past that may give way."""

    writer: str
    object: str
    time_ms: int
    bytes_count: int
    is_removal: bool = False
    """It is needed to bring back something that was removed."""


class Tiers(NamedTuple):
    """The bytes of the kinds of old records, in the order in which they give way."""

    chatter: int = 0
    expired: int = 0
    recent: int = 0
    removals: int = 0

    @property
    def promised(self) -> int:
        """The bytes that should stay for the retention time."""
        return self.recent + self.removals


def find_start(now_ms: int, days: int) -> int:
    """Return the start of the retention time."""
    return max(0, now_ms - days * _DAY_MS)
