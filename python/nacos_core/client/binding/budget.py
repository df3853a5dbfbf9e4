"""Bounds the time and the memory that a content can cost. Work is counted, so all machines accept the same contents."""

from typing import Final

from nacos_core.client.errors import InvalidSettings

WORK_MAX: Final = 1_300_000
"""One unit takes up to about a microsecond, and keeps about 100 bytes at most."""


class Budget:
    """The work for one content. Each stage pays before it works, so that most refusals come early."""

    def __init__(self) -> None:
        self.spent = 0.0

    @property
    def is_exceeded(self) -> bool:
        """Whether it has refused work."""
        return self.spent > WORK_MAX

    def spend(self, work: float) -> None:
        """Raise ``InvalidSettings`` if less than ``work`` is left."""
        self.spent += work
        if self.is_exceeded:
            raise InvalidSettings("it is too large for typed settings: read it with config.watch, or split it")
