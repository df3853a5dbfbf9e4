"""The type of the clock by which the log counts elapsed time. ``clock.system_uptime`` reads that of the system."""

from collections.abc import Callable
from typing import NamedTuple


class Uptime(NamedTuple):
    """A clock that nobody can set."""

    now_ms: Callable[[], int]
    boot_id: str = ""
    """Equal for all processes that share this clock; empty if that is unknown."""
