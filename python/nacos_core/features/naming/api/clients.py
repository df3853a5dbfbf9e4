"""Endpoints of clients with their instances and subscriptions (protocol/http.md sections 5 and 6.2).

Only the node of a connection knows its client, so the other members are asked for it. Clients that are named by their
address are known on all nodes.
"""

from collections.abc import Callable

import msgspec

from nacos_core.consensus.membership.client_topics import (
    CLIENT_IDS,
    CLIENT_PUBLICATIONS,
    CLIENT_SUBSCRIPTIONS,
    CLIENT_SUMMARY,
)
from nacos_core.consensus.membership.observations import Row
from nacos_core.consensus.membership.topics import Topic
from nacos_core.features.naming.api.parameters import PORT
from nacos_core.server.call import Call, Deferred
from nacos_core.server.endpoint import ADMIN, GET, endpoint
from nacos_core.server.parameters import ALWAYS, Parameters, text
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import NOT_FOUND, to_json
from nacos_core.server.streaming import Parts


class _Client(msgspec.Struct, rename="camel"):
    """A client as ``Naming.client_summary`` returns it."""

    app_name: str | None
    version: str | None
    client_ip: str
    client_port: int


class PublisherInfo(msgspec.Struct, rename="camel"):
    """A client that publishes an instance."""

    client_id: str
    ip: str
    port: int
    cluster_name: str


class SubscriberInfo(msgspec.Struct, rename="camel"):
    """A client that subscribes to a service."""

    client_id: str
    app_name: str | None
    agent: str | None
    address: str


class ClientService(msgspec.Struct, rename="camel"):
    """A service that a client publishes or subscribes to."""

    namespace_id: str
    group_name: str
    service_name: str
    publisher_info: PublisherInfo | None = None
    subscriber_info: SubscriberInfo | None = None


class ResponsibleServer(msgspec.Struct, rename="camel"):
    """The member that handles the beats of an address."""

    responsible_server: str


_read_client = msgspec.json.Decoder(_Client).decode


@endpoint(
    GET("/nacos/v2/ns/client/list", audience=ADMIN),
    GET("/nacos/v3/admin/ns/client/list"),
    access="reader",
    response=list[str],
)
async def list_clients(call: Call) -> Deferred:
    """Return the ids of all clients."""
    rows = (await call.ask_others(CLIENT_IDS, None)).joined()

    async def parts() -> Parts:
        place: int | None = 0
        while place is not None:
            ids, place = call.context.hub.naming.client_ids(place)
            yield to_json(ids)
        yield to_json([client_id for (client_id,) in rows])

    return await call.stream_list(parts())


class OneClient(Parameters):
    client_id: str = text(
        "clientId", "Client id: that of its connection, or its address as in `10.0.0.1:80#true`.", required=ALWAYS
    )


@endpoint(
    GET("/nacos/v2/ns/client", audience=ADMIN),
    GET("/nacos/v3/admin/ns/client"),
    access="reader",
    statuses=(404,),
)
def get_client(call: Call, asked: OneClient) -> object:
    """Return a client."""
    own = call.context.clients.summarize(asked.client_id)
    return _find(call, CLIENT_SUMMARY, asked.client_id, own, lambda client, _: msgspec.Raw(client.encode()))


@endpoint(
    GET("/nacos/v3/admin/ns/client/publish/list"),
    access="reader",
    response=list[ClientService],
    statuses=(404,),
)
def list_published(call: Call, asked: OneClient) -> list[ClientService] | Deferred:
    """Return the services that a client publishes instances of."""

    def show(_: str, rows: list[Row]) -> list[ClientService]:
        return [
            ClientService(namespace, group, name, PublisherInfo(asked.client_id, ip, int(port), cluster))
            for namespace, group, name, ip, port, cluster in rows
        ]

    own = call.context.clients.list_publications(asked.client_id)
    return _find(call, CLIENT_PUBLICATIONS, asked.client_id, own, show)


@endpoint(GET("/nacos/v2/ns/client/publish/list", audience=ADMIN), access="reader", statuses=(404,))
def list_published_v2(call: Call, asked: OneClient) -> object:
    """Return the services that a client publishes instances of."""

    def show(_: str, rows: list[Row]) -> list[dict[str, object]]:
        return [
            {
                "namespace": namespace,
                "group": group,
                "serviceName": name,
                "registeredInstance": {"ip": ip, "port": int(port), "cluster": cluster},
            }
            for namespace, group, name, ip, port, cluster in rows
        ]

    own = call.context.clients.list_publications(asked.client_id)
    return _find(call, CLIENT_PUBLICATIONS, asked.client_id, own, show)


@endpoint(
    GET("/nacos/v3/admin/ns/client/subscribe/list"),
    access="reader",
    response=list[ClientService],
    statuses=(404,),
)
def list_subscribed(call: Call, asked: OneClient) -> list[ClientService] | Deferred:
    """Return the services that a client subscribes to."""

    def show(about: str, rows: list[Row]) -> list[ClientService]:
        client = _read_client(about)
        address = f"{client.client_ip}:{client.client_port}"
        info = SubscriberInfo(asked.client_id, client.app_name, client.version, address)
        return [ClientService(namespace, group, name, subscriber_info=info) for namespace, group, name, _ in rows]

    own = call.context.clients.list_subscriptions(asked.client_id)
    return _find(call, CLIENT_SUBSCRIPTIONS, asked.client_id, own, show)


@endpoint(GET("/nacos/v2/ns/client/subscribe/list", audience=ADMIN), access="reader", statuses=(404,))
def list_subscribed_v2(call: Call, asked: OneClient) -> object:
    """Return the services that a client subscribes to."""

    def show(about: str, rows: list[Row]) -> list[dict[str, object]]:
        client = _read_client(about)
        address = f"{client.client_ip}:{client.client_port}"
        info = {"app": client.app_name, "agent": client.version, "addr": address}
        return [
            {"namespace": namespace, "group": group, "serviceName": name, "subscriberInfo": info}
            for namespace, group, name, _ in rows
        ]

    own = call.context.clients.list_subscriptions(asked.client_id)
    return _find(call, CLIENT_SUBSCRIPTIONS, asked.client_id, own, show)


class ClientAddress(Parameters):
    ip: str = text("ip", "IP address of the client.", required=ALWAYS)
    port: int = PORT


@endpoint(
    GET("/nacos/v1/ns/operator/distro/client", audience=ADMIN),
    GET("/nacos/v3/admin/ns/client/distro"),
    access="reader",
    response=ResponsibleServer,
)
def get_responsible_server(call: Call, asked: ClientAddress) -> ResponsibleServer:
    """Return the member that handles the beats of an address."""
    cluster = call.context.cluster
    node_id = call.context.hub.distro.responsible(asked.ip, asked.port) or cluster.node_id
    addresses = {member.node_id: member.address for member in cluster.members()}
    return ResponsibleServer(addresses.get(node_id, ""))


def _find[T](
    call: Call, topic: Topic[str, list[Row]], client_id: str, own: list[Row], show: Callable[[str, list[Row]], T]
) -> T | Deferred:
    """Answer with ``show(client as JSON, its rows)``. Ask the other members if ``own`` has no rows."""

    def show_rows(rows: list[Row]) -> T:
        if not rows:
            raise RequestError(404, NOT_FOUND, f"clientId [ {client_id} ] not exist")
        ((client,), *rest) = rows
        return show(client, rest)

    async def ask_others() -> T:
        return show_rows((await call.ask_others(topic, client_id)).joined())

    if own or "#" in client_id:
        return show_rows(own)
    return call.start(ask_others)
