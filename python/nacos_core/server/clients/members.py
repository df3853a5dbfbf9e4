"""Asks all members about their clients, and counts those that do not respond."""

from typing import TypeVar

import msgspec
import trio

from nacos_core.consensus.membership.observations import ClientQuery, Row
from nacos_core.server.context import Context

T = TypeVar("T")


async def ask_members(context: Context, query: ClientQuery) -> tuple[list[Row], int]:
    """Return the results of all members, and the number of members that did not respond."""
    cluster, queries = context.cluster, context.cluster_query
    own: list[Row] = []

    async def ask_own() -> None:
        own.extend(await queries.own(query))

    async with trio.open_nursery() as nursery:
        nursery.start_soon(ask_own)
        remote = await queries.remote_by_member(query)
    silent = {each.node_id for each in cluster.members()} - {cluster.node_id, *remote}
    return [*own, *(row for node_id in sorted(remote) for row in remote[node_id])], len(silent)


async def ask_parts(context: Context, topic: str, question: object, kind: type[T]) -> tuple[dict[str, T], list[str]]:
    """Ask all members about a topic of ``ClusterQuery.answer``, whose answer is one JSON text.

    Return the answers by the addresses of their members, and the addresses of those that are silent or too old.
    """
    query = ClientQuery("clients", (topic, msgspec.json.encode(question).decode()))
    cluster, queries = context.cluster, context.cluster_query
    rows = await queries.remote_by_member(query)
    rows[cluster.node_id] = await queries.own(query)
    addresses = {cluster.node_id: ""} | {each.node_id: each.address for each in cluster.members()}
    parts = {
        address: msgspec.json.decode(rows[node_id][0][0], type=kind)
        for node_id, address in addresses.items()
        if rows.get(node_id)
    }
    return parts, sorted(address for node_id, address in addresses.items() if not rows.get(node_id))
