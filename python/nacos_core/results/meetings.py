"""The forecast of a write (docs/reference/changes.md)."""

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
