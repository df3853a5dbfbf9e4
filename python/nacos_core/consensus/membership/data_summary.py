"""A summary of the user data of a node. It decides between rivals, and operators see it before they move a folder."""

from enum import IntEnum
from typing import Annotated, Final

import msgspec

from nacos_core.system.clock import timestamp

LAST_DATE_MS: Final = 253_402_300_799_000
"""The end of the year 9999."""


class Worth(IntEnum):
    """The rank of a data folder by the data that would be lost with it."""

    NOTHING = 0
    TRACES = 1
    """The history of removed configurations, or entries of the log that are not applied yet."""
    DATA = 2


class DataSummary(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """Counts of the user data of a node. Data that the node creates itself, such as its administrator, is excluded."""

    configs_count: int = 0
    others_count: int = 0
    """Number of other items, such as users, namespaces and persistent instances."""
    changed_ms: Annotated[int, msgspec.Meta(ge=0, le=LAST_DATE_MS)] = 0
    """Time of the last change of a configuration; 0: there was none."""
    unapplied_count: int = 0
    """Number of entries in its log whose effect is not counted here."""

    @property
    def worth(self) -> Worth:
        """The rank of this data."""
        if self.configs_count or self.others_count:
            return Worth.DATA
        return Worth.TRACES if self.changed_ms or self.unapplied_count else Worth.NOTHING


def describe(summary: DataSummary | None) -> str:
    """Return the object of "this node holds". None: the node has a version that does not report its data."""
    if summary is None:
        return "an unknown amount of data, because its version is older"
    text = _count(summary.configs_count, "configuration")
    if summary.changed_ms:
        text += f" (last change {timestamp(summary.changed_ms)})"
    if summary.others_count:
        text += f" and {_count(summary.others_count, 'other item')}"
    if summary.unapplied_count:
        text += f" and {_count(summary.unapplied_count, 'unconfirmed change')}"
    return text


def _count(count: int, noun: str) -> str:
    return f"{count} {noun}{'' if count == 1 else 's'}"
