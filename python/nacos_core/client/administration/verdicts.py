"""Waits until the applications have applied or rejected the current versions of configurations (delivery.md)."""

from collections.abc import Iterable
from typing import Final

import anyio

from nacos_core.client.administration.one_config import read_stored
from nacos_core.client.administration.remote import Remote
from nacos_core.common.back_off import lengthen
from nacos_core.common.names import Key
from nacos_core.results.config import Delivery

_PAUSE_SECONDS: Final = 0.1
_PAUSE_SECONDS_MAX: Final = 1.0


async def await_verdicts(remote: Remote, keys: Iterable[Key], seconds: float) -> dict[Key, Delivery]:
    """Return the deliveries once all are settled, one has a rejection, or ``seconds`` are over."""
    found: dict[Key, Delivery] = {}
    unsettled, deadline, pause_seconds = list(dict.fromkeys(keys)), anyio.current_time() + seconds, 0.0
    while True:
        for key in unsettled:
            found[key] = await _read(remote, key)
        is_rejected = any(found[key].rejections for key in unsettled)
        unsettled = [key for key in unsettled if not found[key].is_settled]
        if is_rejected or not unsettled or anyio.current_time() >= deadline:
            return found
        pause_seconds = lengthen(pause_seconds, first=_PAUSE_SECONDS, most=_PAUSE_SECONDS_MAX)
        await anyio.sleep(pause_seconds)


async def _read(remote: Remote, key: Key) -> Delivery:
    """Return a delivery without the verdicts on an older version, which a member that lags still takes for current."""
    namespace, group, data_id = key
    names = {"namespaceId": namespace, "groupName": group, "dataId": data_id}
    found = await remote.get("/nacos/v3/console/cs/config/delivery", Delivery, **names)
    if found.clients:
        stored = await read_stored(remote, data_id, group, namespace)
        for client in found.clients:
            if client.gray_name is None and client.current_md5 != (stored.md5 if stored else ""):
                client.state, client.is_behind, client.reason, client.warning = "behind", True, "", ""
    return found
