"""Durations as people write them in options and settings."""

import re
from typing import Final

SECONDS_OF: Final = {"ms": 0.001, "s": 1, "m": 60, "min": 60, "h": 3600, "d": 86_400, "w": 604_800}
_PART: Final = re.compile(r"([0-9]{1,12}(?:\.[0-9]{1,6})?)(ms|min|[smhdw])")


def read_duration(text: str) -> float | None:
    """Return the seconds of a text such as 500ms or 1h30m; None for any other text."""
    if not text or _PART.sub("", text):
        return None
    return round(sum(float(amount) * SECONDS_OF[unit] for amount, unit in _PART.findall(text)), 6)
