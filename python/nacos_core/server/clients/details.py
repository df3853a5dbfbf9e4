"""Clients of this node and the instances that they registered, in detail. Only their own node knows these facts."""

from typing import Final, NamedTuple

import msgspec
import trio

from nacos_core._core import DistroPublisher, Hub
from nacos_core.common.names import Key
from nacos_core.consensus.membership.observations import Row

_LOCAL_SLOT: Final = 0xFFFF_FFFF
"""Low half of the connection numbers of publishers in the process of the node."""
IN_PROCESS: Final = "in-process"
"""Client id of these publishers."""

Place = tuple[str, int, str]
"""IP address, port and cluster of an instance."""


class _Summary(msgspec.Struct, rename="camel"):
    client_ip: str
    client_port: int
    last_updated_time: int
    version: str | None
    app_name: str | None


_read_summary = msgspec.json.Decoder(_Summary).decode


class Registration(NamedTuple):
    """A registration of an instance, as any node knows it."""

    client_id: str
    record: DistroPublisher | None
    """None for persistent instances, which are in the log."""

    @property
    def is_own(self) -> bool:
        """Whether the client is connected to this node, or sends its beats to it."""
        if self.record is None:
            return False
        return self.record.last_beat_ms is not None if self.record.kind == "address" else "@" not in self.client_id


def find_registrations(hub: Hub, service: Key, place: Place) -> list[Registration]:
    """Return the registrations of one instance, the oldest first."""
    ids = [client_id for client_id, *rest in hub.naming.publishers(*service) if tuple(rest) == place]
    if not ids:
        return []
    records = hub.distro.publishers(*service)
    numbers: dict[str, str] = {}
    if any("#" not in client_id and "@" not in client_id for client_id in ids):
        numbers = {client_id: str(connection) for connection, client_id in hub.connections.clients()}

    def is_of(client_id: str, record: DistroPublisher) -> bool:
        address, _, kind = client_id.rpartition("#")
        if record.kind == "address":
            return kind == "true" and record.publisher == address
        if client_id == IN_PROCESS:
            return int(record.publisher) & _LOCAL_SLOT == _LOCAL_SLOT
        if "@" in client_id:
            return f"{record.publisher}@{record.node_id}" == client_id
        return record.publisher == numbers.get(client_id, client_id)

    return [
        Registration(client_id, next((each for each in reversed(records) if is_of(client_id, each)), None))
        for client_id in ids
    ]


def describe_own_registrations(hub: Hub, service: Key, place: Place) -> list[Row]:
    """Return what only this node knows of its registrations of an instance.

    The columns are publisher, client id, time of the last message or beat, 1 if the beats were taken over and none has
    arrived yet, times at which the instance becomes unhealthy and disappears without another beat, ip and port of the
    client, its version and its application. Unknown ones are empty.
    """
    rows: list[Row] = []
    for client_id, record in filter(lambda each: each.is_own, find_registrations(hub, service, place)):
        assert record is not None, "own registrations have a record"
        heard_ms, about = record.last_beat_ms or "", ("", "", "", "")
        summary = hub.naming.client_summary(client_id) if record.kind == "connection" else None
        if summary is not None:
            client = _read_summary(summary)
            heard_ms = client.last_updated_time
            about = (client.client_ip, str(client.client_port), client.version or "", client.app_name or "")
        times = (heard_ms, "1" if record.is_adopted else "", *(record.deadlines_ms or ("", "")))
        rows.append((record.publisher, client_id, *map(str, times), *about))
    return rows


def find_application(hub: Hub, client_id: str) -> str:
    """Return the application of a client of this node; empty if it is unknown."""
    summary = hub.naming.client_summary(client_id)
    return "" if summary is None else _read_summary(summary).app_name or ""


async def list_connected(hub: Hub) -> list[Row]:
    """Return the clients that are connected to this node.

    The columns are client id, ip, port, version, application, time of the last message, and the numbers of instances,
    subscriptions and configuration listeners.
    """
    rows: list[Row] = []
    place: int | None = 0
    while place is not None:
        found, place = hub.naming.connected_clients(place)
        rows += (tuple(map(str, each)) for each in found)
        await trio.lowlevel.checkpoint()
    return rows


def describe_client(hub: Hub, client_id: str) -> list[Row]:
    """Return a client, then everything that it registered, subscribes to and listens to. Unknown clients have no rows.

    The first row has the columns of ``list_connected``. The others start with their kind: ``published`` (namespace,
    group, name, ip, port, cluster), ``subscribed`` (namespace, group, name, clusters) or ``listened`` (namespace,
    group, data id, md5).
    """
    summary = hub.naming.client_summary(client_id)
    if summary is None:
        return []
    client, naming = _read_summary(summary), hub.naming
    published = [("published", *map(str, each)) for each in naming.client_published(client_id) or ()]
    subscribed = [("subscribed", *each) for each in naming.client_subscribed(client_id) or ()]
    listened = [("listened", *each) for each in naming.client_listened(client_id) or ()]
    address = (client_id, client.client_ip, str(client.client_port))
    about = (client.version or "", client.app_name or "", str(client.last_updated_time))
    counts = (str(len(each)) for each in (published, subscribed, listened))
    return [(*address, *about, *counts), *published, *subscribed, *listened]
