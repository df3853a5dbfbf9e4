"""The clients of this node, such as its subscribers and listeners, for its own endpoints and for other members."""

from collections.abc import Callable
from typing import Final

import msgspec

from nacos_core._core import Hub
from nacos_core.common.names import Key
from nacos_core.consensus.membership import client_topics as topics
from nacos_core.consensus.membership.observations import Row
from nacos_core.consensus.membership.topics import JsonAnswer, NoWords, Topic
from nacos_core.server.clients import delivery
from nacos_core.server.clients.config_queries import ClientConfigQueries
from nacos_core.server.clients.details import describe_client, describe_own_registrations, list_connected
from nacos_core.server.clients.queries import ClusterQuery
from nacos_core.server.clients.stale import STALE_CLIENTS, find_stale
from nacos_core.server.push.driver import Pushes
from nacos_core.server.samples import AddressLoad, Samples

APPLICATION_UNKNOWN: Final = "unknown"
UDP_CLIENT_END: Final = "#true"
"""Suffix of client ids that consist of an address."""
HEAVIEST_CLIENTS: Final = Topic(NoWords("clients", "load"), JsonAnswer(list[AddressLoad]))


class OwnClients:
    """The answers of this node to the topics of ``client_topics.py``, which describes their rows.

    Args:
        process_events: called after something was queued for a client, to send it.
    """

    def __init__(self, hub: Hub, pushes: Pushes, samples: Samples, process_events: Callable[[], None]) -> None:
        self._hub = hub
        self._pushes = pushes
        self._samples = samples
        self._process_events = process_events
        self.held_configs = ClientConfigQueries(hub, process_events)

    def answer_members(self, queries: ClusterQuery) -> None:
        """Answer all topics about clients from now on."""
        hub = self._hub
        queries.answer(HEAVIEST_CLIENTS, lambda _: self._samples.heaviest)
        queries.answer(topics.CLIENT_IDS, lambda _: self._list_ids())
        queries.answer(topics.CONNECTED_CLIENTS, lambda _: list_connected(hub))
        queries.answer(topics.CLIENT_DETAILS, lambda client_id: describe_client(hub, client_id))
        queries.answer(topics.CLIENT_SUMMARY, self.summarize)
        queries.answer(topics.CLIENT_PUBLICATIONS, self.list_publications)
        queries.answer(topics.CLIENT_SUBSCRIPTIONS, self.list_subscriptions)
        queries.answer(topics.PUBLISHERS, self._list_publishers)
        queries.answer(topics.REGISTRATIONS, self.list_registrations)
        queries.answer(topics.SUBSCRIBERS, self.list_subscribers)
        queries.answer(topics.LISTENERS, self.list_listeners)
        queries.answer(topics.DELIVERIES, self._list_deliveries)
        queries.answer(topics.LISTENER_COUNTS, self._count_listeners)
        queries.answer(STALE_CLIENTS, lambda namespace: find_stale(hub, self._pushes, namespace))
        queries.answer(topics.LISTENED_CONFIGS, self.list_listened)
        queries.answer(topics.HELD_CONFIGS, self.list_held)

    def summarize(self, client_id: str) -> list[Row]:
        """Return the summary of a client as one row, or no row if it is unknown."""
        summary = self._hub.naming.client_summary(client_id)
        return [] if summary is None else [(summary.decode(),)]

    def list_publications(self, client_id: str) -> list[Row]:
        """Return the summary of a client, then its instances."""
        rows = self.summarize(client_id)
        if rows:
            published = self._hub.naming.client_published(client_id) or []
            rows += [(*names, ip, str(port), cluster) for *names, ip, port, cluster in published]
        return rows

    def list_subscriptions(self, client_id: str) -> list[Row]:
        """Return the summary of a client, then its subscriptions."""
        rows = self.summarize(client_id)
        if rows:
            rows += self._hub.naming.client_subscribed(client_id) or []
        return rows

    def list_registrations(self, instance: topics.InstancePlace) -> list[Row]:
        """Return the facts that only this node knows of its registrations of an instance."""
        service = instance.namespace, instance.group, instance.name
        return describe_own_registrations(self._hub, service, (instance.ip, int(instance.port), instance.cluster))

    def list_subscribers(self, service: Key) -> list[Row]:
        """Return the subscribers of a service, over gRPC and UDP."""
        rows: list[Row] = []
        for client_id, ip, port, agent, application, clusters in self._hub.naming.subscribers(*service):
            rows.append((client_id, ip, str(port), agent, application, clusters))
        for each in self._pushes.udp_subscribers(service):
            ip, port = each.address
            rows.append((f"{ip}:{port}{UDP_CLIENT_END}", ip, str(port), each.agent, APPLICATION_UNKNOWN, each.clusters))
        return rows

    def list_listeners(self, key: Key) -> list[Row]:
        """Return the listeners of a configuration, over gRPC and with long polls."""
        return [*self._hub.configs.listeners(*key), *self._pushes.long_polls.find_listeners(*key)]

    def list_listened(self, ip: str) -> list[Row]:
        """Return the configurations that the clients at an address listen to."""
        return [*self._hub.configs.listened_from(ip), *self._pushes.long_polls.find_keys(ip)]

    async def list_held(self, question: tuple[str, ...]) -> list[Row]:
        """Ask the clients at an address which configurations they hold."""
        ip, *keys = question
        return await self.held_configs.ask(ip, keys)

    def remind_listeners(self, key: Key) -> None:
        """Let the listeners of a configuration that seem to be behind report their version, for the next query."""
        self._pushes.remind_listeners(key)
        self._process_events()

    def _list_ids(self) -> list[Row]:
        return [(client_id,) for _, client_id in self._hub.connections.clients()]

    def _list_publishers(self, service: Key) -> list[Row]:
        """Return the publishers connected to this node. Every node knows the others too, but not their client ids."""
        return [
            (client_id, ip, str(port), cluster)
            for client_id, ip, port, cluster in self._hub.naming.publishers(*service)
            if "#" not in client_id and "@" not in client_id
        ]

    def _list_deliveries(self, asked: topics.PlannedDelivery) -> msgspec.Raw:
        key = asked.namespace, asked.group, asked.data_id
        self.remind_listeners(key)
        rule = (asked.rule_kind, asked.rule) if asked.rule_kind else None
        return delivery.list_listeners(self._hub, self._pushes.long_polls, key, rule)

    async def _count_listeners(self, namespace: str) -> list[topics.ListenerCount]:
        return await delivery.count_listeners(self._hub, self._pushes.long_polls, namespace, self.remind_listeners)
