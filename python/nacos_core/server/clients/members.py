"""Asks all members about their clients, and counts those that do not respond."""

import trio

from nacos_core.consensus.membership.observations import ClientQuery, Row
from nacos_core.server.context import Context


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
