"""Scans the instances of all services for a survey. Every member knows all instances."""

from collections import Counter
from typing import Final

import msgspec

from nacos_core.common.names import Key
from nacos_core.server.context import Context
from nacos_core.server.scans import list_services


class _Instance(msgspec.Struct, gc=False):
    ip: str
    port: int
    healthy: bool
    enabled: bool


_read_instances: Final = msgspec.json.Decoder(list[_Instance]).decode


class Instances(msgspec.Struct):
    """The healthy and enabled instances, by address."""

    counts: Counter[str] = msgspec.field(default_factory=Counter)
    ports: dict[str, dict[Key, set[int]]] = {}


async def scan_instances(context: Context) -> Instances:
    """Return the healthy and enabled instances."""
    found = Instances()

    def add(service: Key) -> None:
        for each in _read_instances(context.hub.naming.all_instances(*service)):
            if each.healthy and each.enabled:
                found.counts[each.ip] += 1
                found.ports.setdefault(each.ip, {}).setdefault(service, set()).add(each.port)

    await context.background.for_each(await list_services(context), add)
    return found
