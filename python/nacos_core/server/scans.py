"""Scans of the stores that endpoints of several features need. They run in slices."""

from collections import Counter
from collections.abc import Callable
from functools import partial
from typing import Final

import msgspec

from nacos_core import _core
from nacos_core._core import ConfigView
from nacos_core.common.names import Key
from nacos_core.server.authorization import ANY, Action, may
from nacos_core.server.call import Call
from nacos_core.server.context import Context
from nacos_core.server.streaming import each_found

_SCANNED_SERVICES_COUNT: Final = 256


class IdleService(msgspec.Struct, rename="camel"):
    """A service of a search, with the numbers of its instances."""

    name: str
    group_name: str
    ip_count: int
    healthy_instance_count: int
    serving_count: int


class _Page(msgspec.Struct, rename="camel"):
    service_list: list[IdleService]


async def find_readable_ids(
    call: Call, namespace: str | None, *, data_id: str = "", group: str = "", action: Action = "r"
) -> set[int] | None:
    """Return the ids of the configurations with matching names that the user may read; None if it may read all.

    A search that gets them as ``ids`` never compares other contents. Filtering its results instead would let the count,
    the pages and the duration depend on those contents.

    Args:
        namespace: None: all namespaces.
        data_id, group: patterns with ``*``; empty: any.
        action: ``v`` adds those that it may only view. Their contents must not be searched.
    """
    context, request = call.context, call.request
    if may(context, request, action, "config", (namespace or ANY, group or ANY, data_id or ANY)):
        return None
    ids: set[int] = set()

    def add(each: tuple[str, str, str, ConfigView]) -> None:
        if may(context, request, action, "config", each[:3]):
            ids.add(each[3].id)

    search = _core.ConfigSearch(namespace, data_id=data_id, group=group)
    await context.background.run_in_slices(lambda: context.hub.configs.search(search))
    await context.background.for_each(each_found(search), add)
    if search.found_count:
        await context.background.run_in_thread(search.release)
    return ids


async def list_services(context: Context) -> list[Key]:
    """Return the services of all namespaces."""
    found: list[Key] = []
    await _scan_services(context, found.extend)
    return found


async def _scan_services(context: Context, take: Callable[[list[Key]], None]) -> None:
    place: int | None = 0

    def scan() -> bool:
        nonlocal place
        keys, place = context.hub.naming.service_keys(place or 0, _SCANNED_SERVICES_COUNT)
        take(keys)
        return place is None

    await context.background.run_in_slices(scan)


async def count_services(context: Context) -> Counter[str]:
    """Return the number of services by namespace."""
    counts = Counter[str]()
    await _scan_services(context, lambda keys: counts.update(key[0] for key in keys))
    return counts


async def find_idle_services(context: Context) -> dict[Key, IdleService]:
    """Return the services that have no instance which gets requests."""
    idle: dict[Key, IdleService] = {}
    for namespace in sorted(await count_services(context)):
        search = _core.ServiceSearch(
            namespace, "", "", with_empty=True, page_no=1, page_size=2**31 - 1, only_unhealthy=True, trouble_first=True
        )
        await context.background.run_in_slices(partial(context.hub.naming.search, search))
        for each in msgspec.json.decode(search.to_json(), type=_Page).service_list:
            if not each.serving_count:
                idle[namespace, each.group_name, each.name] = each
    return idle
