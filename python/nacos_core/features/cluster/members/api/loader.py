"""Endpoints of the loader: connections of clients, and their distribution over the members.

v2 has the same endpoints with GET and bare responses (protocol/http.md sections 5 and 6.2).
"""

from math import isfinite
from typing import Final

import msgspec

from nacos_core.common.addresses import split_address
from nacos_core.consensus.membership.loads import ClientCount, plan_rebalance
from nacos_core.features.cluster.members.tasks.loads import Loads
from nacos_core.server.call import Call
from nacos_core.server.context import Context
from nacos_core.server.endpoint import ADMIN, GET, POST, endpoint
from nacos_core.server.numbers import INTEGER_MAX, read_integer
from nacos_core.server.parameters import ALWAYS, Input, Parameters, converted, text
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import NOT_FOUND, VALIDATION

_FACTOR_DEFAULT: Final = 0.1
_DONE: Final = {2: "success", 3: "ok"}
_NOTHING_TO_DO: Final = "ignore"


class _Client(msgspec.Struct, rename="camel"):
    """A connection as ``Naming.client_summary`` returns it."""

    client_id: str
    last_updated_time: int
    """Time of its last activity, milliseconds since the epoch."""
    connect_type: str
    app_name: str
    version: str
    client_ip: str
    client_port: int


class ConnectionInfo(msgspec.Struct, rename="camel"):
    """Further attributes of a connection."""

    connect_type: str
    client_ip: str
    remote_port: int
    version: str
    connection_id: str
    last_active_time: int
    app_name: str


class Connection(msgspec.Struct, rename="camel"):
    """A gRPC connection of a client."""

    traced: bool
    meta_info: ConnectionInfo


class MemberLoad(msgspec.Struct, rename="camel"):
    """Clients and system load of a member."""

    address: str
    sdk_con_count: int
    con_count: int
    load: str
    cpu: str


class ClusterLoad(msgspec.Struct, rename="camel"):
    """Clients of all members that answer in time."""

    detail: list[MemberLoad]
    member_count: int
    metrics_count: int
    completed: bool
    max: int
    min: int
    avg: int
    threshold: str
    total: int


@endpoint(
    GET("/nacos/v2/core/loader/current", audience=ADMIN),
    GET("/nacos/v3/admin/core/loader/current"),
    access="reader",
    response=dict[str, Connection],
)
def list_connections(call: Call) -> dict[str, Connection]:
    """Return the gRPC connections of this node by their ids."""
    naming, connections = call.context.hub.naming, call.context.hub.connections
    summaries = {connection_id: naming.client_summary(connection_id) for _, connection_id in connections.clients()}
    return {connection_id: _describe(summary) for connection_id, summary in summaries.items() if summary}


_ADDRESS: Final = text("redirectAddress", "Server that the clients are asked to connect to: `ip:port`.")


class RedirectedClient(Parameters):
    connection_id: str = text("connectionId", "Id of the gRPC connection.", required=ALWAYS)
    address: str = _ADDRESS


@endpoint(
    GET("/nacos/v2/core/loader/reloadClient", audience=ADMIN, has_effect=True),
    POST("/nacos/v3/admin/core/loader/reloadClient"),
    access="administrator",
    response=str,
    statuses=(404,),
)
def redirect_client(call: Call, asked: RedirectedClient) -> str:
    """Ask a client to connect to another server."""
    for connection, connection_id in call.context.hub.connections.clients():
        if connection_id == asked.connection_id:
            return _redirect(call, [(connection, connection_id)], asked.address)
    raise RequestError(404, NOT_FOUND, f"no connection has the id {asked.connection_id!r}")


class RemainingClients(Parameters):
    count: int = converted(
        Input("count", "Number of clients that may stay.", "integer", required=ALWAYS),
        lambda name, text: read_integer(name, text, INTEGER_MAX),
        0,
    )
    address: str = _ADDRESS


@endpoint(
    GET("/nacos/v2/core/loader/reloadCurrent", audience=ADMIN, has_effect=True),
    POST("/nacos/v3/admin/core/loader/reloadCurrent"),
    access="administrator",
    response=str,
)
def redirect_clients(call: Call, asked: RemainingClients) -> str:
    """Ask all clients of this node over a number to connect to another server."""
    return _redirect(call, call.context.hub.connections.clients()[asked.count :], asked.address)


def _redirect(call: Call, clients: list[tuple[int, str]], address: str) -> str:
    if address and split_address(address) is None:
        raise RequestError(400, VALIDATION, f"invalid redirectAddress {address!r}: use ip:port")
    call.context.standing.redirect(clients, address)
    call.note("clients.redirect", f"{len(clients)} clients", address)
    return _DONE[call.version]


@endpoint(
    GET("/nacos/v2/core/loader/cluster", audience=ADMIN),
    GET("/nacos/v3/admin/core/loader/cluster"),
    access="reader",
    response=ClusterLoad,
)
async def get_cluster_load(call: Call) -> ClusterLoad:
    """Return the number of clients of each member that answers in time."""
    counts = await call.context.own(Loads).everywhere()
    addresses = _addresses(call.context)
    clients = [each.clients_count for each in counts.values()]
    average = sum(clients) // len(clients)
    detail = [_describe_load(addresses.get(node_id, ""), each) for node_id, each in counts.items()]
    return ClusterLoad(
        detail=sorted(detail, key=lambda each: each.address),
        member_count=len(addresses),
        metrics_count=len(counts),
        completed=len(addresses) == len(counts),
        max=max(clients),
        min=min(clients),
        avg=average,
        threshold=f"{average * (1 + _FACTOR_DEFAULT):.1f}",
        total=sum(clients),
    )


def _read_factor(name: str, text: str) -> float:
    try:
        factor = float(text)
    except ValueError:
        factor = -1.0
    if not (isfinite(factor) and factor >= 0):
        raise RequestError(400, VALIDATION, f"invalid loaderFactor {text!r}: use a number from 0")
    return factor


class Rebalance(Parameters):
    factor: float = converted(
        Input(
            "loaderFactor",
            "Accepted deviation from the average number of clients, as a share of it (default: 0.1).",
            "number",
            also=("loaderFactorStr",),  # of Java clients 3.x
        ),
        _read_factor,
        _FACTOR_DEFAULT,
    )


@endpoint(
    GET("/nacos/v2/core/loader/smartReloadCluster", audience=ADMIN, has_effect=True),
    POST("/nacos/v3/admin/core/loader/smartReloadCluster"),
    access="administrator",
    response=str,
    statuses=(504,),
)
async def rebalance_clients(call: Call, asked: Rebalance) -> str:
    """Move clients from members with too many to members with too few, within each site."""
    loads = call.context.own(Loads)
    counts, addresses = await loads.everywhere(), _addresses(call.context)
    configuration, plan = call.context.cluster.configuration, dict[str, dict[str, int]]()
    for site in configuration.sites or ("",):
        known = {each: counts[each].clients_count for each in configuration.ids_in(site) if each in counts}
        plan |= plan_rebalance(known, asked.factor)
    for giver, takers in plan.items():
        await loads.redirect_clients(giver, {addresses[taker]: count for taker, count in takers.items()})
    if plan:
        call.note("clients.rebalance", "cluster")
    return _DONE[call.version] if plan else _NOTHING_TO_DO


def _addresses(context: Context) -> dict[str, str]:
    return {member.node_id: member.address for member in context.cluster.members()}


def _describe(summary: bytes) -> Connection:
    client = msgspec.json.decode(summary, type=_Client)
    info = ConnectionInfo(
        connect_type=client.connect_type,
        client_ip=client.client_ip,
        remote_port=client.client_port,
        version=client.version,
        connection_id=client.client_id,
        last_active_time=client.last_updated_time,
        app_name=client.app_name,
    )
    return Connection(False, info)


def _describe_load(address: str, count: ClientCount) -> MemberLoad:
    return MemberLoad(address, count.clients_count, count.connections_count, f"{count.load:.2f}", f"{count.cpu:.2f}")
