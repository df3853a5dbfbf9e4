"""The forecast of a write (docs/reference/changes.md)."""

from typing import Literal

import msgspec

from nacos_core.common.meetings import Meeting, list_warnings
from nacos_core.common.objections import Objection


class Forecast(msgspec.Struct, frozen=True, rename="camel"):
    """The effects that a write would have."""

    is_unchanged: bool
    """It would leave all its items as they are."""
    meetings: list[Meeting]
    refusal: str = ""
    """Why the members would refuse its time or its steps beside these open changes."""
    objections: list[Objection] = []
    """Those that the request has not confirmed."""

    @property
    def warnings(self) -> list[str]:
        """The texts of the meetings that are not harmless."""
        return list_warnings(self.meetings)


class ForeseenItem(msgspec.Struct, frozen=True, rename="camel"):
    """A configuration that a write concerns."""

    namespace: str = msgspec.field(name="namespaceId")
    group: str = msgspec.field(name="groupName")
    data_id: str
    effect: Literal["creates", "changes", "removes"]
    gray_name: str = ""
    """Set if the effect concerns only this gray release."""


class Picture(msgspec.Struct, frozen=True, rename="camel"):
    """The forecast of any request."""

    seen: str
    """Stands for the present state of all that it concerns. Empty: its route has no forecast."""
    is_unchanged: bool = False
    items: list[ForeseenItem] = []
    meetings: list[Meeting] = []
    objections: list[Objection] = []
    warnings: list[str] = []
