"""Pauses between attempts that grow with each failure."""


def lengthen(seconds: float, *, first: float, most: float, factor: float = 2) -> float:
    """Return the pause after another failure. ``seconds`` is the previous one, or 0 after a success."""
    return min(factor * seconds, most) or first
