"""Turns an event of the history of configurations into an event for webhooks."""

from collections.abc import Collection
from typing import TYPE_CHECKING, Final

from nacos_core.features.config.releases import STEP
from nacos_core.features.webhooks.events import ConfigEvent
from nacos_core.formats.masking.hiding import hidden_difference

if TYPE_CHECKING:
    from nacos_core._core import ConfigView, HistoryEvent

COMPARED_BYTES_MAX: Final = 256 * 1024
DIFFERENCE_CHARACTERS_MAX: Final = 8192
_OPERATIONS: Final = {"I": "created", "U": "changed", "D": "removed"}


def is_announced(change: HistoryEvent) -> bool:
    """Return whether targets get an event. The releases of a rollout are one: that of its first configuration."""
    if change.gray is None or change.gray[2] != STEP:
        return True
    return change.gray[3].partition(" ")[2] == f"{change.group}/{change.data_id}"


def describe(change: HistoryEvent) -> ConfigEvent:
    """Return the event without keys and difference. It has no md5, which would help to guess a secret."""
    operation, author = _OPERATIONS[change.operation], change.source_user or ""
    gray_name = "" if change.gray is None else change.gray[0]
    subject = f"Gray release {gray_name} of" if gray_name else "Configuration"
    summary = f"{subject} {change.group}/{change.data_id} in {change.namespace} was {operation}"
    summary += (f" by {author}" if author else "") + (f": {change.message}" if change.message else ".")
    details: dict[str, str | int] = {
        "groupName": change.group,
        "dataId": change.data_id,
        "operation": operation,
        "grayName": gray_name,
        "user": author,
        "message": change.message,
        "historyId": change.id,
        "keysCount": 0,
        "difference": "",
    }
    return ConfigEvent("config.changed", change.stamped_ms, change.namespace, summary, details)


def compare(change: HistoryEvent, known: Collection[str] = ()) -> str:
    """Return the difference with its secrets hidden; empty for large contents. This can take a second."""
    old, new = None if change.operation == "I" else change.config, change.updated
    if any(each is not None and len(each.content) > COMPARED_BYTES_MAX for each in (old, new)):
        return ""
    type = (new or change.config).type
    text = hidden_difference(_text(old), _text(new), type, change.data_id, "before", "after", change.config.type, known)
    return text if len(text) <= DIFFERENCE_CHARACTERS_MAX else text[:DIFFERENCE_CHARACTERS_MAX] + "…"


def _text(config: ConfigView | None) -> str:
    return "" if config is None else config.content.decode(errors="replace")
