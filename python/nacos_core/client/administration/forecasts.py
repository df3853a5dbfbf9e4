"""Asks the server for the effects of a set of changes on its open changes (docs/reference/changes.md)."""

from collections.abc import Iterator
from datetime import datetime
from typing import Any, Final

import msgspec

from nacos_core.client.administration.remote import CHANGE_PATH, encode
from nacos_core.client.answers import decode
from nacos_core.client.errors import NotFound
from nacos_core.client.http.api import AdminApi
from nacos_core.common.meetings import Meeting
from nacos_core.common.objections import Objection
from nacos_core.domain.config.applies import CHANGES_COUNT_MAX
from nacos_core.results.meetings import Forecast

_PART_BYTES_MAX: Final = 8 * 1024 * 1024
"""Below the limit of an apply. A plan has none, because it may be applied one by one."""
_KINDS: Final = ("values", "publish", "remove")


async def foresee(admin: AdminApi, changes: dict[str, Any], at: datetime | None, **flags: object) -> Forecast | None:
    """Return the forecast for changes in the form of an apply; None if the server is Nacos.

    Args:
        at: their time, if they are scheduled.
        flags: further parameters of the request.
    """
    later = {} if at is None else encode(review="scheduled", reviewAt=at, changeMessage="forecast")
    meetings: dict[tuple[str, str], Meeting] = {}
    is_unchanged, refusal, objections = True, "", list[Objection]()
    for part in _split(changes):
        try:
            answer = await admin.send_json(
                f"{CHANGE_PATH}/forecast", later | encode(**flags), msgspec.json.encode(part)
            )
        except NotFound:
            return None
        found = decode(answer, Forecast)
        meetings |= {(each.id, each.item): each for each in found.meetings}
        objections += (each for each in found.objections if each not in objections)
        is_unchanged, refusal = is_unchanged and found.is_unchanged, refusal or found.refusal
    return Forecast(is_unchanged, list(meetings.values()), refusal, objections)


def _split(changes: dict[str, Any]) -> Iterator[dict[str, list[Any]]]:
    part: dict[str, list[Any]] = {}
    count = bytes_count = 0
    for kind in _KINDS:
        for item in changes.get(kind, ()):
            item_bytes = len(msgspec.json.encode(item))
            if part and (count == CHANGES_COUNT_MAX or bytes_count + item_bytes > _PART_BYTES_MAX):
                yield part
                part, count, bytes_count = {}, 0, 0
            part.setdefault(kind, []).append(item)
            count, bytes_count = count + 1, bytes_count + item_bytes
    if part:
        yield part
