"""Endpoints of the console for the clients that are connected to any member."""

from typing import Final

import msgspec

from nacos_core.consensus.membership.client_topics import CLIENT_DETAILS, CONNECTED_CLIENTS
from nacos_core.consensus.membership.observations import Row
from nacos_core.features.naming.api.clients import OneClient
from nacos_core.features.naming.api.parameters import PAGE_NO, PAGE_SIZE
from nacos_core.server.call import Call
from nacos_core.server.clients.details import describe_client
from nacos_core.server.clients.own import HEAVIEST_CLIENTS
from nacos_core.server.endpoint import GET, endpoint
from nacos_core.server.parameters import Parameters, flag, text
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import NOT_FOUND, VALIDATION
from nacos_core.server.samples import AddressLoad

_PAGE_SIZE_MAX: Final = 500


class ConnectedClient(msgspec.Struct, rename="camel"):
    """A client with the numbers of things that it uses."""

    client_id: str
    ip: str
    port: int
    version: str
    app_name: str
    heard_time: int
    """Time of its last message in ms; 0: it has no connection, and sends its beats to another member."""
    instances: int
    subscriptions: int
    listeners: int
    node_address: str
    """The member that it is connected to."""


class FoundClients(msgspec.Struct, rename="camel"):
    """A page of clients."""

    total_count: int
    page_items: list[ConnectedClient]


_ORDERS: Final = {
    "address": "ip",
    "version": "version",
    "application": "app_name",
    "instances": "instances",
    "subscriptions": "subscriptions",
    "listeners": "listeners",
    "node": "node_address",
}


class FindClients(Parameters):
    part: str = text("search", "Part of the address, the version, the application or the id.", strip=True)
    order: str = text("orderBy", f"{', '.join(_ORDERS)} (default: address).")
    is_descending: bool = flag("descending", "Start with the last one in this order.")
    page_no: int = PAGE_NO
    page_size: int = PAGE_SIZE


@endpoint(GET("/nacos/v3/console/ns/client/list"), access="reader", response=FoundClients)
async def find_clients(call: Call, asked: FindClients) -> FoundClients:
    """Return a page of the clients that are connected to any member."""
    if asked.order and asked.order not in _ORDERS:
        raise RequestError(400, VALIDATION, f"unknown order {asked.order!r}: use one of {', '.join(_ORDERS)}")
    rows = (await call.ask_all(CONNECTED_CLIENTS, None)).by_id
    part, found = asked.part.lower(), list[ConnectedClient]()

    def add(of: tuple[str, Row]) -> None:
        client = _client(*of)
        texts = (f"{client.ip}:{client.port}", client.version, client.app_name, client.client_id)
        if not part or any(part in each.lower() for each in texts):
            found.append(client)

    addresses = _addresses(call)
    named = ((addresses.get(node_id, ""), row) for node_id, of_node in rows.items() for row in of_node)
    await call.context.background.for_each(named, add)
    found.sort(key=lambda each: (each.ip, each.port))
    if asked.order:
        found.sort(key=lambda each: getattr(each, _ORDERS[asked.order]), reverse=asked.is_descending)
    size = min(asked.page_size, _PAGE_SIZE_MAX)
    first = (max(asked.page_no, 1) - 1) * size
    return FoundClients(len(found), found[first : first + size])


class MemberLoad(msgspec.Struct, rename="camel"):
    """The client addresses that cause the most load on one member."""

    node_address: str
    is_reporting: bool
    """False: it has not responded, or its version does not measure the load."""
    clients: list[AddressLoad]


@endpoint(GET("/nacos/v3/console/ns/client/load"), access="reader", response=list[MemberLoad])
async def list_heaviest_clients(call: Call) -> list[MemberLoad]:
    """Return for each member the client addresses with the most requests or bytes in its last 10 seconds."""
    reported = (await call.context.cluster_query.ask_all(HEAVIEST_CLIENTS, None)).by_id
    return [
        MemberLoad(address, node_id in reported, reported.get(node_id, []))
        for node_id, address in _addresses(call).items()
    ]


class UsedService(msgspec.Struct, rename="camel"):
    """A service that a client registers an instance of, or subscribes to."""

    namespace_id: str
    group_name: str
    service_name: str
    cluster_name: str
    """Of the instance, or the clusters that it subscribes to; empty: all."""
    ip: str = ""
    port: int = 0


class UsedConfig(msgspec.Struct, rename="camel"):
    """A configuration that a client listens to."""

    namespace_id: str
    group_name: str
    data_id: str
    md5: str
    """The version that it has reported; empty: none."""


class ClientDetails(msgspec.Struct, rename="camel"):
    """A client with everything that it uses."""

    client: ConnectedClient
    instances: list[UsedService]
    subscriptions: list[UsedService]
    listeners: list[UsedConfig]


@endpoint(GET("/nacos/v3/console/ns/client"), access="reader", response=ClientDetails, statuses=(404,))
async def get_client_details(call: Call, asked: OneClient) -> ClientDetails:
    """Return a client with its instances, subscriptions and configurations, whichever member it is connected to."""
    found = {call.context.cluster.node_id: describe_client(call.context.hub, asked.client_id)}
    if not any(found.values()) or "#" in asked.client_id:
        found |= (await call.ask_others(CLIENT_DETAILS, asked.client_id)).by_id
    # All members know the clients that send beats, but only one of them receives these.
    known = [(_client(_addresses(call).get(node_id, ""), rows[0]), rows[1:]) for node_id, rows in found.items() if rows]
    if not known:
        raise RequestError(404, NOT_FOUND, f"client {asked.client_id} is not connected")
    client, rows = max(known, key=lambda each: each[0].heard_time)
    details = ClientDetails(client, [], [], [])
    for kind, namespace, group, name, *rest in rows:
        match kind, rest:
            case "published", (ip, port, cluster):
                details.instances.append(
                    UsedService(
                        namespace_id=namespace,
                        group_name=group,
                        service_name=name,
                        cluster_name=cluster,
                        ip=ip,
                        port=int(port),
                    )
                )
            case "subscribed", (clusters,):
                details.subscriptions.append(UsedService(namespace, group, name, clusters))
            case "listened", (md5,):
                details.listeners.append(UsedConfig(namespace, group, name, md5))
    return details


def _client(node_address: str, row: Row) -> ConnectedClient:
    client_id, ip, port, version, application, *numbers = row
    heard_time, instances, subscriptions, listeners = map(int, numbers)
    return ConnectedClient(
        client_id,
        ip,
        port=int(port),
        version=version,
        app_name=application,
        heard_time=heard_time,
        instances=instances,
        subscriptions=subscriptions,
        listeners=listeners,
        node_address=node_address,
    )


def _addresses(call: Call) -> dict[str, str]:
    return {member.node_id: member.address for member in call.context.cluster.members()}
