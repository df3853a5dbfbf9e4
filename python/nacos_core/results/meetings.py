"""The result of a dry run (docs/reference/writes.md)."""

from typing import Literal

import msgspec

from nacos_core.common.diagnostics import Diagnostic
from nacos_core.common.meetings import Meeting
from nacos_core.common.objections import Objection


class ForeseenItem(msgspec.Struct, frozen=True, rename="camel"):
    """A configuration that a write concerns."""

    namespace: str = msgspec.field(name="namespaceId")
    group: str = msgspec.field(name="groupName")
    data_id: str
    effect: Literal["creates", "changes", "removes"]
    gray_name: str = ""
    """Set if the effect concerns only this gray release."""


class Forecast(msgspec.Struct, frozen=True, rename="camel"):
    """What a write would do, and what it would be told."""

    is_unchanged: bool = False
    """It would leave all its items as they are."""
    meetings: list[Meeting] = []
    refusal: str = ""
    """Why it would be refused, unless the route answers with that error."""
    objections: list[Objection] = []
    """Those that the request has not confirmed."""
    warnings: list[str] = []
    """Apart from those of its meetings."""
    items: list[ForeseenItem] = []
    seen: str = ""
    """Stands for the present state of all that it concerns. Empty: a write cannot be bound to this forecast."""
    diagnostics: list[Diagnostic] = []
    """Its refusal, its objections, its meetings and its warnings."""
