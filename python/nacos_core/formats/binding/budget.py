"""Bounds the time and the memory that a content can cost. Work is counted, so all machines accept the same contents."""

from typing import Final

from nacos_core.formats.binding.model import Unbindable

WORK_MAX: Final = 1_300_000
"""One unit takes up to about a microsecond, and keeps about 100 bytes at most."""


class Budget:
    """The work for one content. Each stage pays before it works, so that most refusals come early."""

    def __init__(self, work_max: float | None = None) -> None:
        self.spent, self._work_max = 0.0, WORK_MAX if work_max is None else work_max

    @property
    def is_exceeded(self) -> bool:
        """Whether it has refused work."""
        return self.spent > self._work_max

    def spend(self, work: float) -> None:
        """Raise ``Unbindable`` if less than ``work`` is left."""
        self.spent += work
        if self.is_exceeded:
            raise Unbindable("it is too large for typed settings: read it with config.watch, or split it")
