"""The objections to edits of keys: the warnings after which an application may not get what the author means."""

from collections.abc import Iterable
from typing import Final, cast

from nacos_core.common.names import Key
from nacos_core.common.objections import Objection, ObjectionCode
from nacos_core.results.keys import KeyWarning

_REMEDIES: Final[dict[ObjectionCode, str]] = {
    "type-changes": "correct the value, or name its new type with --as",
    "unlike-before": "correct the value",
    "still-used": "change those keys too",
    "filled-in": "choose a value without that",
}
"""The texts of the other warnings end with their remedy."""


def list_objections(config: Key, warnings: Iterable[KeyWarning]) -> list[Objection]:
    """Return the objections among the warnings about the keys of a configuration."""
    found = []
    for each in (each for each in warnings if each.needs_consent):
        code = cast("ObjectionCode", each.code)
        text, _, remedy = (each.text, "", _REMEDIES[code]) if code in _REMEDIES else each.text.rpartition(": ")
        found.append(Objection(code, text, remedy, "/".join(config), {"key": each.key, **each.arguments}))
    return found
