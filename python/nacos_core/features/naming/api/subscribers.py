"""Endpoints that list publishers and subscribers of a service (protocol/http.md sections 2, 5 and 6.2).

All nodes know the publishers of a service. Each node knows only its own subscribers, so the other members are asked.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable
from typing import Final

import msgspec
import trio

from nacos_core.common.names import Key
from nacos_core.consensus.membership.client_topics import PUBLISHERS, SUBSCRIBERS
from nacos_core.consensus.membership.observations import Row
from nacos_core.features.naming.api.clients import PublisherInfo, SubscriberInfo
from nacos_core.features.naming.api.parameters import PAGE_NO, PAGE_SIZE, SERVICE, may_read_services, whole_number
from nacos_core.features.naming.topics import SUBSCRIBER_SERVICES
from nacos_core.server.call import DEFERRED, Call, Deferred
from nacos_core.server.clients.own import APPLICATION_UNKNOWN, UDP_CLIENT_END
from nacos_core.server.endpoint import ADMIN, GET, endpoint
from nacos_core.server.parameters import Parameters, flag, text
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import VALIDATION, Page, cut_page

_PAGE_SIZE_V1_DEFAULT: Final = 1000


class Subscriber(msgspec.Struct, rename="camel"):
    """A subscriber of a service."""

    namespace_id: str
    group_name: str
    service_name: str
    ip: str
    port: int
    address: str
    agent: str
    app_name: str


class ClientsOfService(Parameters):
    service: Key = SERVICE
    ip: str = text("ip", "Only clients with this IP address.", strip=True)
    port: str = text("port", "Only clients with this port.", strip=True)

    def includes(self, ip: str, port: str) -> bool:
        """Return whether the list shows a client; raise ``RequestError`` if ``port`` is no number."""
        if self.port and not self.port.isdigit():
            raise RequestError(400, VALIDATION, "Param 'port' is illegal, it should be a number.")
        return self.ip in ("", ip) and self.port in ("", port)


@endpoint(GET("/nacos/v3/admin/ns/client/service/publisher/list"), access="permission", response=list[PublisherInfo])
def list_publishers(call: Call, asked: ClientsOfService) -> list[PublisherInfo] | Deferred:
    """Return the clients that publish instances of a service."""
    return _find_publishers(call, asked, lambda rows: rows)


@endpoint(GET("/nacos/v2/ns/client/service/publisher/list", audience=ADMIN), access="permission")
def list_publishers_v2(call: Call, asked: ClientsOfService) -> object:
    """Return the clients that publish instances of a service."""
    return _find_publishers(
        call, asked, lambda rows: [{"clientId": each.client_id, "ip": each.ip, "port": each.port} for each in rows]
    )


@endpoint(GET("/nacos/v3/admin/ns/client/service/subscriber/list"), access="permission", response=list[SubscriberInfo])
def list_local_subscribers(call: Call, asked: ClientsOfService) -> list[SubscriberInfo]:
    """Return the clients of this node that subscribe to a service."""
    return [
        SubscriberInfo(client_id, application, agent, f"{ip}:{port}")
        for client_id, ip, port, agent, application, _ in call.context.clients.list_subscribers(asked.service)
        if asked.includes(ip, port)
    ]


@endpoint(GET("/nacos/v2/ns/client/service/subscriber/list", audience=ADMIN), access="permission")
def list_local_subscribers_v2(call: Call, asked: ClientsOfService) -> list[dict[str, object]]:
    """Return the clients of this node that subscribe to a service."""
    return [
        {"clientId": client_id, "ip": ip, "port": int(port)}
        for client_id, ip, port, *_ in call.context.clients.list_subscribers(asked.service)
        if asked.includes(ip, port)
    ]


_AGGREGATION: Final = flag("aggregation", "Ask the other members as well (default: true).", default=True)


class Subscribers(Parameters):
    service: Key = SERVICE
    page_no: int = PAGE_NO
    page_size: int = PAGE_SIZE
    asks_others: bool = _AGGREGATION


@endpoint(
    GET("/nacos/v3/admin/ns/service/subscribers", "/nacos/v3/console/ns/service/subscribers"),
    access="permission",
    response=Page,
)
def list_subscribers(call: Call, asked: Subscribers) -> Deferred:
    """Return a page of the subscribers of a service."""

    def show(rows: list[Row]) -> Page:
        shown = [
            Subscriber(*asked.service, ip=ip, port=port, address=f"{ip}:{port}", agent=agent, app_name=application)
            for _, ip, port, agent, application, _ in _merge(rows)
        ]
        return cut_page(shown, asked.page_no, asked.page_size)

    return _gather(call, asked, show)


class SubscribersV1(Subscribers):
    page_size: int = whole_number("pageSize", "Items per page (default: 1000).", default=_PAGE_SIZE_V1_DEFAULT)


@endpoint(GET("/nacos/v1/ns/service/subscribers", audience=ADMIN), access="permission")
def list_subscribers_v1(call: Call, asked: SubscribersV1) -> Deferred:
    """Return a page of the subscribers of a service."""
    namespace, group, name = asked.service

    def show(rows: list[Row]) -> dict[str, object]:
        shown = [
            {
                "addrStr": address,
                "agent": agent,
                "app": application,
                "ip": ip,
                "port": port,
                "namespaceId": namespace,
                "serviceName": f"{group}@@{name}",
                "cluster": clusters,
            }
            for address, ip, port, agent, application, clusters in _merge(rows)
        ]
        first = (max(asked.page_no, 1) - 1) * asked.page_size
        return {"count": len(shown), "subscribers": shown[first : first + asked.page_size]}

    return _gather(call, asked, show)


def _merge(rows: list[Row]) -> list[tuple[str, str, int, str, str, str]]:
    """Return address text, ip, port, agent, application and clusters of each subscriber, as Nacos lists them.

    The connections of one client address and kind are one subscriber with port 0. A client that is notified by UDP is
    listed with the port for that.
    """
    found: dict[tuple[str, str, str], tuple[str, str, int, str, str, str]] = {}
    for client_id, ip, port, agent, application, clusters in rows:
        is_udp = client_id.endswith(UDP_CLIENT_END)
        address = f"{ip}:{port}" if is_udp else ip
        shown = address, ip, int(port) if is_udp else 0, agent, application, clusters
        found.setdefault((address, agent, application), shown)
    return list(found.values())


def _gather(call: Call, asked: Subscribers, show: Callable[[list[Row]], object]) -> Deferred:
    async def ask_all() -> object:
        rows: list[Row] = []

        async def list_rows() -> None:
            rows.extend((await call.ask_all(SUBSCRIBERS, asked.service)).joined())

        async with trio.open_nursery() as nursery:
            nursery.start_soon(list_rows)
            services = await call.context.cluster_query.ask_all(SUBSCRIBER_SERVICES, asked.service)
        return show(_name_by_service(call, rows, services.joined()))

    if asked.asks_others:
        return call.start(ask_all)
    named = call.context.hub.history.registering_subscribers(asked.service)
    call.answer(show(_name_by_service(call, call.context.clients.list_subscribers(asked.service), named)))
    return DEFERRED


def _name_by_service(call: Call, rows: list[Row], services: Iterable[tuple[str, Key]]) -> list[Row]:
    """Replace a missing application with the service that the subscriber has registered, if the user may read that."""
    names = {client_id: key[2] for client_id, key in services if may_read_services(call, *key)}
    return [
        (*row[:4], names.get(row[0], row[4]), *row[5:]) if row[4] in (APPLICATION_UNKNOWN, "-") else row for row in rows
    ]


def _find_publishers[T](call: Call, asked: ClientsOfService, show: Callable[[list[PublisherInfo]], T]) -> T | Deferred:
    """Answer with ``show(publishers)``. Only their own nodes know the ids of connections, so the others are asked."""
    rows = [
        PublisherInfo(*row)
        for row in call.context.hub.naming.publishers(*asked.service)
        if asked.includes(row[1], str(row[2]))
    ]

    async def ask_others() -> T:
        ids: defaultdict[Row, list[str]] = defaultdict(list)
        for client_id, *place in (await call.ask_others(PUBLISHERS, asked.service)).joined():
            ids[tuple(place)].append(client_id)
        for row in rows:
            known = ids[row.ip, str(row.port), row.cluster_name] if "@" in row.client_id else []
            # A node that does not answer leaves the number that its connection has here.
            row.client_id = known.pop(0) if known else row.client_id
        return show(rows)

    if any("@" in row.client_id for row in rows):
        return call.start(ask_others)
    return show(rows)
