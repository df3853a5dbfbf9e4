"""Delay before connecting to a peer again."""

import random
from typing import Final

PEER_BACK_OFF_SECONDS_MIN: Final = 0.02
PEER_BACK_OFF_SECONDS_MAX: Final = 1.0


class BackOff:
    """Exponential back-off from 20 ms to 1 s.

    A random part of up to half the delay prevents nodes from retrying in step.
    """

    def __init__(self, rng: random.Random) -> None:
        self._rng = rng
        self._seconds = PEER_BACK_OFF_SECONDS_MIN

    def next_seconds(self) -> float:
        """Return the next delay."""
        seconds = self._seconds
        self._seconds = min(2 * seconds, PEER_BACK_OFF_SECONDS_MAX)
        return seconds * (1 + self._rng.random()) / 2

    def reset(self) -> None:
        """Return to the shortest delay after a success."""
        self._seconds = PEER_BACK_OFF_SECONDS_MIN
