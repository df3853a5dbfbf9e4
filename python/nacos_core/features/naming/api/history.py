"""Endpoints for the history of instances, and for the services that need attention."""

from collections import Counter
from typing import Final, Literal

import msgspec

from nacos_core.common.names import Key
from nacos_core.features.naming import history
from nacos_core.features.naming.api.instances import read_instances
from nacos_core.features.naming.api.parameters import SERVICE, may_read_services
from nacos_core.features.naming.history import DeparturesQuestion, Event, EventsQuestion, Part, Recorded
from nacos_core.features.naming.tasks.history import SERVICE_CONFIGS, SUBSCRIBED_SERVICES
from nacos_core.server.authorization import may_view
from nacos_core.server.call import Call, Deferred
from nacos_core.server.clients.members import ask_parts
from nacos_core.server.context import Context
from nacos_core.server.endpoint import GET, Route, endpoint
from nacos_core.server.numbers import integer
from nacos_core.server.parameters import Parameters, text
from nacos_core.server.scans import find_idle_services

DOWN_MS: Final = 3_600_000
"""For this long after its last instance has gone, a service counts as down."""
FLAPPING_MS: Final = 600_000
FLAPPING_COUNT: Final = 3
"""An instance flaps if it has gone this often within ``FLAPPING_MS``."""
SHOWN_COUNT_MAX: Final = 50
"""Services that need attention, and configurations of a service, in one answer."""
_PLANNED: Final = ("registered", "deregistered", "operator", "drained")


def routes(path: str) -> tuple[Route, ...]:
    """Return the routes of a question for programs and for the console."""
    return GET(f"/nacos/v3/admin/ns/{path}", f"/nacos/v3/console/ns/{path}")


class History(msgspec.Struct, rename="camel"):
    """Events of the instances of a service."""

    events: list[Event]
    """The newest first."""
    total_count: int
    """Including those beyond the limit."""
    complete_since: int
    """Events before this time in ms may be missing."""
    missing_members: list[str]
    """Addresses of the members whose part is missing."""


class AskedHistory(Parameters):
    service: Key = SERVICE
    ip: str = text("ip", "Only instances with this IP address.", strip=True)
    port: int = integer("port", "Only instances with this port.", maximum=65535)
    since_ms: int = integer("since", "Earliest time, in milliseconds since 1970.")
    limit: int = integer(
        "limit", "The newest events up to this number (default: 500).", default=500, maximum=history.EVENTS_COUNT_MAX
    )


@endpoint(routes("history"), access="permission", response=History)
def list_events(call: Call, asked: AskedHistory) -> Deferred:
    """Return when and why the instances of a service have arrived, left or changed their health."""
    question = EventsQuestion(asked.service, asked.ip or None, asked.port or None, asked.since_ms, asked.limit)

    async def find() -> History:
        parts, missing = await ask_parts(call.context, history.EVENTS, question, Part)
        events = history.merge(parts)
        _name_members(call.context, events)
        omitted_count = sum(part.total_count - len(part.events) for part in parts.values())
        complete_since = max(part.complete_since for part in parts.values())
        return History(
            [each.show() for each in events[: asked.limit]], len(events) + omitted_count, complete_since, missing
        )

    return call.start(find)


def _name_members(context: Context, events: list[Recorded]) -> None:
    """Replace the ids of members with their addresses. A member that has left the cluster keeps its id."""
    addresses = {each.node_id: each.address for each in context.cluster.members()}
    for event in events:
        if event.reason in ("member-lost", "member-returned"):
            event.detail = addresses.get(event.detail, event.detail)


class ConfigName(msgspec.Struct, rename="camel"):
    """A configuration."""

    namespace_id: str
    group_name: str
    data_id: str


class ServiceConfigs(msgspec.Struct, rename="camel"):
    """The configurations that the applications of a service use."""

    configs: list[ConfigName]
    total_count: int
    missing_members: list[str]


class OneService(Parameters):
    service: Key = SERVICE


@endpoint(routes("service/configs"), access="permission", response=ServiceConfigs)
def list_configs(call: Call, asked: OneService) -> Deferred:
    """Return the configurations that clients at the addresses of present and past instances listen or listened to."""
    context = call.context

    async def find() -> ServiceConfigs:
        past, _ = await ask_parts(context, history.EVENTS, EventsQuestion(asked.service), Part)
        ips = {each.ip for each in read_instances(context.hub.naming.all_instances(*asked.service))}
        ips |= {ip for part in past.values() for each in part.events for ip in (each.ip, each.client_ip) if ip}
        parts, missing = await ask_parts(context, SERVICE_CONFIGS, (asked.service, sorted(ips)), list[Key])
        keys = sorted(key for key in set().union(*parts.values()) if may_view(context, call.request, key))
        return ServiceConfigs([ConfigName(*key) for key in keys[:SHOWN_COUNT_MAX]], len(keys), missing)

    return call.start(find)


class TroubledService(msgspec.Struct, rename="camel"):
    """A service that is down, or has an instance that comes and goes."""

    namespace_id: str
    group_name: str
    service_name: str
    state: Literal["down", "flapping"]
    departures_count: int
    """Within the last hour if it is down, otherwise within ten minutes."""
    time: int | None
    """Of the last departure, in ms. None: unknown."""
    reason: str
    healthy_count: int = 0
    instances_count: int = 0


class Attention(msgspec.Struct, rename="camel"):
    """The services that need attention: first those that are down, then the newest."""

    services: list[TroubledService]
    total_count: int
    missing_members: list[str]


@endpoint(routes("attention"), access="identity", response=Attention)
def list_troubled_services(call: Call) -> Deferred:
    """Return the services of all namespaces that are down or flapping, as far as the user may read them."""

    async def find() -> Attention:
        down, missing = await _find_down(call.context)
        flapping, also_missing = await _find_flapping(call.context)
        found = [
            TroubledService(
                *key,
                state="down" if key in down else "flapping",
                departures_count=len(events),
                time=events[0].time if events else None,
                reason=events[0].reason if events else "",
            )
            for key, events in (flapping | down).items()
            if may_read_services(call, *key)
        ]
        found.sort(key=lambda each: (each.state != "down", -(each.time or 0), each.service_name))
        for each in found[:SHOWN_COUNT_MAX]:
            listed = call.context.hub.naming.all_instances(each.namespace_id, each.group_name, each.service_name)
            instances = read_instances(listed)
            each.instances_count, each.healthy_count = len(instances), sum(one.healthy for one in instances)
        return Attention(found[:SHOWN_COUNT_MAX], len(found), sorted({*missing, *also_missing}))

    return call.start(find)


async def _find_departures(
    context: Context, within_ms: int, *, only_idle: bool
) -> tuple[dict[Key, list[Recorded]], list[str]]:
    question = DeparturesQuestion(max(0, context.wall_clock() - within_ms), only_idle)
    parts, missing = await ask_parts(context, history.DEPARTURES, question, Part)
    return history.group_by_service(history.merge(parts)), missing


async def _find_down(context: Context) -> tuple[dict[Key, list[Recorded]], list[str]]:
    """Return the services that are down, with their departures. One that was stopped on purpose needs a subscriber."""
    departures, missing = await _find_departures(context, DOWN_MS, only_idle=True)
    _, idle = await find_idle_services(context)
    listed = {key for key, service in idle.items() if service.ip_count}
    unhealthy = {key for key in listed if idle[key].healthy_instance_count < idle[key].ip_count}
    failed = {key for key, events in departures.items() if events[0].reason not in _PLANNED}
    stopped = sorted((departures.keys() | listed) - unhealthy - failed)
    subscribed, silent = await ask_parts(context, SUBSCRIBED_SERVICES, stopped, list[Key]) if stopped else ({}, [])
    down = unhealthy.union(failed, *subscribed.values())
    return {key: departures.get(key, []) for key in down}, [*missing, *silent]


async def _find_flapping(context: Context) -> tuple[dict[Key, list[Recorded]], list[str]]:
    departures, missing = await _find_departures(context, FLAPPING_MS, only_idle=False)

    def is_flapping(events: list[Recorded]) -> bool:
        # An instance that misses its heartbeats becomes unhealthy and then leaves, so each kind counts by itself.
        counts = Counter((each.address, each.cluster_name, each.kind) for each in events if each.kind != "disabled")
        return max(counts.values(), default=0) >= FLAPPING_COUNT

    return {key: events for key, events in departures.items() if is_flapping(events)}, missing
