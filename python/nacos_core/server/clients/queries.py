"""Queries about clients, such as subscribers and listeners, on this node or on all members."""

import logging
from collections.abc import Awaitable, Callable, Collection
from typing import TYPE_CHECKING, TypeAlias

import msgspec
import trio

from nacos_core import limits
from nacos_core.common.names import Key
from nacos_core.consensus.membership.observations import ClientQuery, ClientQueryResult, Row
from nacos_core.errors import NacosCoreError
from nacos_core.server.clients import delivery as config_delivery
from nacos_core.server.clients.config_queries import ClientConfigQueries
from nacos_core.server.clients.details import describe_client, describe_own_registrations, list_connected

if TYPE_CHECKING:
    from nacos_core._core import Hub
    from nacos_core.consensus.membership.driver import ClusterDriver
    from nacos_core.consensus.peers.handshake import Identity
    from nacos_core.server.push.driver import Pushes
    from nacos_core.server.samples import Samples
    from nacos_core.system.supervision import Starter

_logger = logging.getLogger(__name__)

APPLICATION_UNKNOWN = "unknown"
UDP_CLIENT_END = "#true"
"""Suffix of client ids that consist of an address."""
ALL_CLIENTS = ClientQuery("clients", ("details",))
HEAVIEST_CLIENTS = ClientQuery("clients", ("load",))
Done: TypeAlias = Callable[[list[Row]], None]
Heard: TypeAlias = Callable[[Collection[str]], None]
"""Gets the ids of the other members that have answered."""


class ClusterQuery:
    """Queries about the clients of this node and of the others.

    Args:
        cluster: None for a single node.
        others: returns the live members except this node.
        process_events: called after delayed responses.
    """

    def __init__(
        self,
        *,
        hub: "Hub",
        pushes: "Pushes",
        samples: "Samples",
        cluster: "ClusterDriver | None",
        others: Callable[[], list[str]],
        nursery: "Starter",
        process_events: Callable[[], None],
    ) -> None:
        self._hub = hub
        self._answers: dict[str, Callable[[str], Awaitable[list[Row]]]] = {}
        self._pushes = pushes
        self._samples = samples
        self._cluster = cluster
        self._others = others
        self._nursery = nursery
        self._process_events = process_events
        self.client_configs = ClientConfigQueries(hub, process_events)
        if cluster is not None:
            cluster.answer(ClientQuery, self._handle_query)

    def answer(self, topic: str, find: Callable[[str], Awaitable[list[Row]]]) -> None:
        """Answer the queries ``ClientQuery("clients", (topic, text))``. Members without the topic return no rows."""
        self._answers[topic] = find

    def local(self, query: ClientQuery) -> list[Row]:
        """Return the result of this node."""
        match query.kind, query.subject:
            case "clients", ():
                return [(client_id,) for _, client_id in self._hub.connections.clients()]
            case "clients", ("load",):
                return [(msgspec.json.encode(self._samples.heaviest).decode(),)]
            case "clients", ("details", client_id):
                return describe_client(self._hub, client_id)
            case ("client" | "published" | "subscribed") as kind, (client_id,):
                return self._client(client_id, kind)
            case "publishers", (namespace, group, name):
                return self._publishers((namespace, group, name))
            case "publishers", (namespace, group, name, ip, port, cluster):
                return describe_own_registrations(self._hub, (namespace, group, name), (ip, int(port), cluster))
            case "subscribers", (namespace, group, name):
                return self._subscribers((namespace, group, name))
            case "config-listeners", (namespace, group, data_id):
                key = (namespace, group, data_id)
                return [*self._hub.configs.listeners(*key), *self._pushes.long_polls.find_listeners(*key)]
            case "config-listeners", (namespace, group, data_id, kind, rule):
                key = (namespace, group, data_id)
                return config_delivery.list_listeners(self._hub, self._pushes.long_polls, key, (kind, rule))
            case "config-listened", (ip,):
                return [*self._hub.configs.listened_from(ip), *self._pushes.long_polls.find_keys(ip)]
            case _:
                return []

    async def _handle_query(self, peer: "Identity", query: ClientQuery) -> ClientQueryResult:
        return ClientQueryResult(await self.own(query))

    async def own(self, query: ClientQuery) -> list[Row]:
        """Return the result of this node, including those that take long and data that only its clients know."""
        if query == ALL_CLIENTS:
            return await list_connected(self._hub)
        if query.kind == "clients" and len(query.subject) == 2 and query.subject[0] in self._answers:
            return await self._answers[query.subject[0]](query.subject[1])
        if query.kind == "config-listeners" and len(query.subject) == 1:
            polls = self._pushes.long_polls
            return await config_delivery.count_listeners(self._hub, polls, query.subject[0], self.remind_listeners)
        if query.kind == "config-listeners" and len(query.subject) == 5:
            self.remind_listeners((query.subject[0], query.subject[1], query.subject[2]))
        if query.kind != "config-held":
            return self.local(query)
        ip, *keys = query.subject
        return await self.client_configs.ask(ip, keys)

    def remind_listeners(self, key: Key) -> None:
        """Let the listeners of a configuration that seem to be behind report their version, for the next query."""
        self._pushes.remind_listeners(key)
        self._process_events()

    def all(self, query: ClientQuery, done: Done, heard: Heard) -> None:
        """Call ``done`` with the results of all members, without those that do not respond in time."""
        if query.kind == "config-held" or (self._cluster is not None and self._others()):
            self._nursery.start_soon(self._gather, query, done, heard)
        else:
            heard(())
            done(self.local(query))

    async def _gather(self, query: ClientQuery, done: Done, heard: Heard) -> None:
        done(await self.gather(query, heard))
        self._process_events()

    async def gather(self, query: ClientQuery, heard: Heard | None = None) -> list[Row]:
        """Return the results of all members, without those that do not respond in time."""
        own: list[Row] = []
        remote: list[Row] = []

        async def query_local() -> None:
            own.extend(await self.own(query))

        async with trio.open_nursery() as nursery:
            nursery.start_soon(query_local)
            remote.extend(await self.remote(query, heard))
        return [*own, *remote]

    async def remote(self, query: ClientQuery, heard: Heard | None = None) -> list[Row]:
        """Return the results of the other members, without those that do not respond in time."""
        rows = await self.remote_by_member(query, heard)
        return [row for node_id in sorted(rows) for row in rows[node_id]]

    async def remote_by_member(self, query: ClientQuery, heard: Heard | None = None) -> dict[str, list[Row]]:
        """Return the results of the other members by their ids, without those that do not respond in time."""
        rows: dict[str, list[Row]] = {}
        cluster = self._cluster
        if cluster is None:
            return rows

        async def ask(node_id: str) -> None:
            try:
                result: ClientQueryResult = await cluster.ask(node_id, query, limits.OBSERVE_SECONDS)
            except NacosCoreError as error:
                _logger.debug("cannot query the clients of a member: %s: node=%s", error, node_id)
            else:
                rows[node_id] = result.rows

        async with trio.open_nursery() as nursery:
            for node_id in self._others():
                nursery.start_soon(ask, node_id)
        if heard is not None:
            heard(rows)
        return rows

    def _client(self, client_id: str, kind: str) -> list[Row]:
        summary = self._hub.naming.client_summary(client_id)
        if summary is None:
            return []
        rows: list[Row] = [(summary.decode(),)]
        if kind == "published":
            published = self._hub.naming.client_published(client_id) or []
            rows += [(*names, ip, str(port), cluster) for *names, ip, port, cluster in published]
        elif kind == "subscribed":
            rows += self._hub.naming.client_subscribed(client_id) or []
        return rows

    def _publishers(self, key: Key) -> list[Row]:
        """Return the publishers connected to this node. Every node knows the others too, but not their client ids."""
        rows = self._hub.naming.publishers(*key)
        own = (row for row in rows if not {"#", "@"} & set(row[0]))
        return [(client_id, ip, str(port), cluster) for client_id, ip, port, cluster in own]

    def _subscribers(self, key: Key) -> list[Row]:
        rows: list[Row] = []
        for client_id, ip, port, agent, application, clusters in self._hub.naming.subscribers(*key):
            rows.append((client_id, ip, str(port), agent, application, clusters))
        for each in self._pushes.udp_subscribers(key):
            ip, port = each.address
            rows.append((f"{ip}:{port}{UDP_CLIENT_END}", ip, str(port), each.agent, APPLICATION_UNKNOWN, each.clusters))
        return rows
