"""The endpoint for the question who calls a service, as far as subscriptions tell."""

from collections.abc import Iterable
from itertools import zip_longest
from typing import Final

from nacos_core.features.naming.api.history import OneService, routes
from nacos_core.features.naming.api.parameters import may_read_services
from nacos_core.features.naming.tasks.conditions import assess_services
from nacos_core.features.naming.topics import NEIGHBOURS, NeighbourRow
from nacos_core.results.naming import Callers, Neighbour
from nacos_core.server.call import Call, Deferred
from nacos_core.server.endpoint import endpoint

NEIGHBOURS_COUNT_MAX: Final = 1000
"""Callers in one answer, and services that are called."""


@endpoint(routes("callers"), access="permission", response=Callers)
def list_callers(call: Call, asked: OneService) -> Deferred:
    """Return the present and past subscribers of a service by name, and the services to which it subscribes."""

    def is_readable(each: Neighbour) -> bool:
        return each.kind != "service" or may_read_services(call, each.namespace, each.group, each.name)

    async def find() -> Callers:
        answers = await call.context.cluster_query.ask_all(NEIGHBOURS, asked.service)
        parts, now_ms = [part for part, _ in answers.by_address.values()], call.context.wall_clock()
        # A client of 1.x polls any member, and is then a subscriber of each.
        receivers = {each for part, ips in answers.by_address.values() for each in zip_longest(ips, part.udp_ports)}
        by_udp: list[NeighbourRow] = [(("address", "", "", ip), 1, now_ms) for ip, _ in receivers]
        all_callers = _add_up([*by_udp, *(row for part in parts for row in part.callers)])
        callers = list(filter(is_readable, all_callers))
        callees = list(filter(is_readable, _add_up(row for part in parts for row in part.callees)))
        services = [(each, (each.namespace, each.group, each.service)) for each in (*callers, *callees)]
        now = await assess_services(call.context, {asked.service, *(key for _, key in services)}.__contains__)
        for each, key in services:
            each.state = now.find_state(key)
        return Callers(
            state=now.find_state(asked.service),
            callers=callers[:NEIGHBOURS_COUNT_MAX],
            callers_count=len(callers),
            callees=callees[:NEIGHBOURS_COUNT_MAX],
            callees_count=len(callees),
            is_registered=call.context.hub.naming.service_detail(*asked.service) is not None,
            hidden_count=len(all_callers) - len(callers),
            last_read_time=max(part.last_read_time for part in parts) or None,
            complete_since=max(part.complete_since for part in parts),
            missing_members=answers.missing,
        )

    return call.start(find)


def _add_up(rows: Iterable[NeighbourRow]) -> list[Neighbour]:
    found: dict[tuple[str, ...], Neighbour] = {}
    for identity, subscribers_count, last_seen_ms in rows:
        kind, namespace, group, name = identity
        each = found.setdefault(identity, Neighbour(name, kind, namespace, group, name if kind == "service" else ""))
        each.subscribers_count += subscribers_count
        each.last_seen_time = max(each.last_seen_time, last_seen_ms)
    return sorted(found.values(), key=lambda each: (not each.subscribers_count, each.name, each.namespace))
