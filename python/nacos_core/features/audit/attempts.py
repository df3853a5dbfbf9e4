"""Limits the entries about logins and refusals, which any client can cause."""

from collections import Counter
from typing import Final

WINDOW_SECONDS: Final = 60
SAME_COUNT_MAX: Final = 10
"""Equal entries in one window."""
OF_ADDRESS_COUNT_MAX: Final = 20
OF_USER_COUNT_MAX: Final = 100
"""Entries of one action in one window. All clients without a valid login count as one user."""
TEXT_CHARACTERS_MAX: Final = 300


class AttemptLimits:
    """The counts of one window. Each user has its own, so that no stranger hides its logins."""

    def __init__(self) -> None:
        self._counts: Counter[tuple[str, ...]] = Counter()
        self.skipped: Counter[tuple[str, str]] = Counter()
        """Attempts without an entry, by action and user."""

    def admit(self, action: str, user: str, address: str, text: str) -> bool:
        """Count an attempt, and return whether it gets an entry."""
        limits: dict[tuple[str, ...], int] = {
            (action, user): OF_USER_COUNT_MAX,
            (action, user, address): OF_ADDRESS_COUNT_MAX,
            (action, user, address, text): SAME_COUNT_MAX,
        }
        if any(self._counts[key] >= count_max for key, count_max in limits.items()):
            self.skipped[action, user] += 1
            return False
        self._counts.update(limits.keys())
        return True
