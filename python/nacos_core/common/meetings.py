"""The open changes that a write meets, with their fate (docs/reference/changes.md).

This is not among the results, because every client imports it with ``Change``.
"""

from collections.abc import Iterable
from typing import Final, Literal

import msgspec

type Fate = Literal[
    "aborts",
    "finishes",
    "outdates",
    "may-outdate",
    "outdated",
    "revives",
    "follows",
    "blocks",
    "builds-on",
    "repeats",
    "overwrites",
    "competes",
    "overtaken-by",
    "hidden-by",
    "hides",
    "ends",
]

_HARMLESS: Final = ("finishes", "follows", "builds-on")


class Meeting(msgspec.Struct, frozen=True, rename="camel"):
    """An open change or a gray release that a write meets."""

    id: str
    """The id of the change, or `gray:NAME`."""
    item: str
    """`NAMESPACE/GROUP/DATA_ID`, or `NAMESPACE/NAME` for a value."""
    effect: Fate
    text: str
    """A sentence for people, with the command."""
    command: str = ""
    """The command that the writer probably wants next."""
    is_rollout: bool = False

    @property
    def is_harmless(self) -> bool:
        """Whether both the write and the open change take effect as their authors expect."""
        return self.effect in _HARMLESS


def list_warnings(meetings: Iterable[Meeting]) -> list[str]:
    """Return the texts of the meetings that are not harmless."""
    return [each.text for each in meetings if not each.is_harmless]
