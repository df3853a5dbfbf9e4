"""Counts the clients that have a change, from the delivery of its configurations."""

from collections.abc import Iterator, Sequence
from functools import partial

from nacos_core.common.names import Key
from nacos_core.features.changes.api.rows import ChangeClients, ChangeRow, RowBuilder
from nacos_core.features.changes.model import Item
from nacos_core.features.config.receivers import count_receivers
from nacos_core.features.values.state import Values, reference_of
from nacos_core.server.authorization import may
from nacos_core.server.call import Call
from nacos_core.server.clients.members import ask_members
from nacos_core.server.context import Context


async def count_clients(call: Call, rows: Sequence[tuple[ChangeRow, RowBuilder]]) -> None:
    """Set the clients of the rows whose change is the current version of a configuration that the user may read."""
    context = call.context
    rows = [(row, builder) for row, builder in rows if row.state == "done" and row.kind != "instance"]
    if not rows:
        return
    found, silent_count = await count_receivers("", partial(ask_members, context), context.background.for_each)

    def add(row: ChangeRow, seen: set[Key], key: Key | None) -> None:
        if key is None or key in seen or not may(context, call.request, "r", "config", key):
            return
        seen.add(key)
        total = row.clients = row.clients or ChangeClients(silent_member_count=silent_count)
        total.gray_count += len(context.hub.configs.grays(*key))
        if (counts := found.get(key)) is not None:
            total.count += counts.count
            total.behind_count += counts.behind_count
            total.applied_count += counts.applied_count
            total.rejected_count += counts.rejected_count

    for row, builder in rows:
        await context.background.for_each(_find_current(context, builder), partial(add, row, set()))


def _find_current(context: Context, builder: RowBuilder) -> Iterator[Key | None]:
    """Yield the configurations whose formal version comes from a change, and None for each other item."""
    applied, references = builder.change.applied, set()
    for item in builder.items:
        if item.type == "value" and applied is not None:
            value = context.state[Values].get(reference_of(item.key[0], item.key[2]))
            if value is not None and value.current.revision == applied.id:
                references.add(value.reference)
        yield item.key if _is_current(context, item) else None
    if references:
        yield from (user[:3] for user in context.hub.configs.find_users(references) if not user[3])


def _is_current(context: Context, item: Item) -> bool:
    if item.type != "config" or item.release:
        return False
    config = context.hub.configs.get(*item.key)
    if config is None:
        return item.operation == "D"
    latest = context.hub.configs.history_event_before(*item.key, config.id)
    return latest is not None and latest.id == item.event_id
