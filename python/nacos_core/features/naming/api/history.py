"""Endpoints for the history of instances."""

from typing import Final

import msgspec

from nacos_core.common.names import Key
from nacos_core.features.naming import history
from nacos_core.features.naming.api.instances import read_instances
from nacos_core.features.naming.api.parameters import SERVICE, may_read_services
from nacos_core.features.naming.history import EventsQuestion, Recorded
from nacos_core.features.naming.topics import ACTIVITIES, EVENTS, SERVICE_CONFIGS, Activity, ConfigsQuestion
from nacos_core.limits import INSTANCE_EVENTS_COUNT_MAX
from nacos_core.results.naming import History
from nacos_core.server.authorization import may_view
from nacos_core.server.call import Call, Deferred
from nacos_core.server.context import Context
from nacos_core.server.endpoint import GET, Route, endpoint
from nacos_core.server.numbers import integer
from nacos_core.server.parameters import Parameters, text

SHOWN_COUNT_MAX: Final = 50
"""Services that need attention, and configurations of a service, in one answer."""
DEPARTED_COUNT_MAX: Final = 20
"""Services with departures in one answer. The console sends further requests for each of them."""


def routes(path: str) -> tuple[Route, ...]:
    """Return the routes of a question for programs and for the console."""
    return GET(f"/nacos/v3/admin/ns/{path}", f"/nacos/v3/console/ns/{path}")


class AskedHistory(Parameters):
    service: Key = SERVICE
    ip: str = text("ip", "Only instances with this IP address.", strip=True)
    port: int = integer("port", "Only instances with this port.", maximum=65535)
    since_ms: int = integer("since", "Earliest time, in milliseconds since 1970.")
    limit: int = integer(
        "limit", "The newest events up to this number (default: 500).", default=500, maximum=INSTANCE_EVENTS_COUNT_MAX
    )


@endpoint(routes("history"), access="permission", response=History)
def list_events(call: Call, asked: AskedHistory) -> Deferred:
    """Return when and why the instances of a service have arrived, left or changed their health."""
    question = EventsQuestion(asked.service, asked.ip or None, asked.port or None, asked.since_ms, asked.limit)

    async def find() -> History:
        answers = await call.context.cluster_query.ask_all(EVENTS, question)
        parts, missing = answers.by_address, answers.missing
        events = history.drop_repeated_arrivals(history.merge(parts))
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
        past = (await context.cluster_query.ask_all(EVENTS, EventsQuestion(asked.service))).by_address
        ips = {each.ip for each in read_instances(context.hub.naming.all_instances(*asked.service))}
        ips |= {ip for part in past.values() for each in part.events for ip in (each.ip, each.client_ip) if ip}
        answers = await context.cluster_query.ask_all(SERVICE_CONFIGS, ConfigsQuestion(asked.service, sorted(ips)))
        keys = sorted(key for key in set(answers.joined()) if may_view(context, call.request, key))
        return ServiceConfigs([ConfigName(*key) for key in keys[:SHOWN_COUNT_MAX]], len(keys), answers.missing)

    return call.start(find)


class ServiceName(msgspec.Struct, rename="camel"):
    """A service."""

    namespace_id: str
    group_name: str
    service_name: str


class Departures(msgspec.Struct, rename="camel"):
    """The services that have lost instances, the latest loss first."""

    services: list[ServiceName]
    complete_since: int
    """The services that did not fit into the answer have lost no instance since this time."""
    missing_members: list[str]


class AskedDepartures(Parameters):
    since_ms: int = integer("since", "Earliest time, in milliseconds since 1970.")


@endpoint(GET("/nacos/v3/console/ns/departures"), access="identity", response=Departures)
async def list_departures(call: Call, asked: AskedDepartures) -> Departures:
    """Return the services of all namespaces that have lost instances since a time, as far as the user may read them."""
    answers = await call.context.cluster_query.ask_all(ACTIVITIES, asked.since_ms)
    latest_ms: dict[Key, int] = {}

    def add(activity: Activity) -> None:
        key, _, departures_ms = activity
        times_ms = [each for each in departures_ms.values() if each >= asked.since_ms]
        if times_ms and may_read_services(call, *key):
            latest_ms[key] = max(latest_ms.get(key, 0), *times_ms)

    for part in answers.by_address.values():
        await call.context.background.for_each(part, add)
    keys = sorted(latest_ms, key=latest_ms.__getitem__, reverse=True)
    complete_since = latest_ms[keys[DEPARTED_COUNT_MAX]] + 1 if len(keys) > DEPARTED_COUNT_MAX else 0
    return Departures([ServiceName(*key) for key in keys[:DEPARTED_COUNT_MAX]], complete_since, answers.missing)
