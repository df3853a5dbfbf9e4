"""Counts the clients that have a change, from the delivery of the configurations whose content it has caused."""

from collections.abc import Iterator, Sequence
from typing import Final

from nacos_core.common.names import Key
from nacos_core.consensus.membership.client_topics import DELIVERIES, PlannedDelivery
from nacos_core.features.changes.list.api.rows import RowBuilder
from nacos_core.features.changes.list.index import Index
from nacos_core.features.changes.rollouts.hung import HUNG, find_missing
from nacos_core.features.changes.rollouts.state import Rollouts
from nacos_core.features.config.receivers import count_receivers
from nacos_core.results.changes import ChangeClients, ChangeRow, ReturnedClients
from nacos_core.server.authorization import may
from nacos_core.server.call import Call

_ASKED_COUNT_MAX: Final = 3
"""Configurations whose listeners are named."""
_NAMED_COUNT_MAX: Final = 10


async def count_clients(call: Call, index: Index, rows: Sequence[tuple[ChangeRow, RowBuilder]]) -> None:
    """Set the clients of the rows whose change is the current version of a configuration that the user may read."""
    context, configs = call.context, call.context.hub.configs
    rows = [(row, builder) for row, builder in rows if row.state == "done" and row.kind != "instance"]
    if not rows:
        return
    found, silent_count = await count_receivers("", context.cluster_query, context.background.for_each)

    def add(row: ChangeRow, key: Key) -> None:
        total = row.clients = row.clients or ChangeClients(silent_member_count=silent_count)
        total.gray_count += len(configs.grays(*key))
        if (counts := found.get(key)) is not None:
            total.count += counts.count
            total.behind_count += counts.behind_count
            total.applied_count += counts.applied_count
            total.rejected_count += counts.rejected_count
            total.interactive_rejected_count += counts.interactive_rejected_count

    def count(row: ChangeRow, builder: RowBuilder) -> Iterator[None]:
        formal = (each.key for each in builder.items if each.type == "config" and not each.release)
        for key in dict.fromkeys((*builder.filled, *formal)):
            if may(context, call.request, "r", "config", key) and index.find_cause(key) == row.change_id:
                add(row, key)
            yield

    await context.background.run_steps(index.read_fillings())
    for row, builder in rows:
        await context.background.run_steps(count(row, builder))


async def find_returned(call: Call, index: Index, builder: RowBuilder) -> ReturnedClients | None:
    """Return who has the old content again, after a rollout that was aborted or taken back."""
    context, record = call.context, builder.change.record
    if record.state not in ("aborted", "taken-back"):
        return None
    keys: list[Key] = []

    def add(key: Key) -> None:
        cause = index.find(index.find_cause(key) or "")
        is_as_before = cause is None or cause.record.order[0] <= record.number
        if (
            is_as_before
            and not context.state[Rollouts].find_active(key)
            and may(context, call.request, "r", "config", key)
        ):
            keys.append(key)

    await context.background.run_steps(index.read_fillings())
    own = (each.key for each in builder.items if each.type == "config")
    await context.background.for_each(dict.fromkeys((*own, *builder.filled)), add)
    if not keys:
        return None
    found, silent_count = await count_receivers("", context.cluster_query, context.background.for_each)
    counts = {key: found[key] for key in keys if key in found}
    hung = list((await context.cluster_query.ask_all(HUNG, keys)).joined())
    addresses, gray_count, hung_count = set[str](), 0, 0
    behind = [key for key, each in counts.items() if each.behind_count][:_ASKED_COUNT_MAX]
    asked = {*behind, *(each.key for each in hung)}
    for key in [key for key in keys if key in asked or (key in counts and context.hub.configs.grays(*key))]:
        listeners = list((await context.cluster_query.ask_all(DELIVERIES, PlannedDelivery(*key, "", ""))).joined())
        addresses.update(each.client_ip for each in listeners if each.md5 != each.current_md5)
        missing = find_missing((each for each in hung if each.key == key), listeners)
        addresses.update(each.ip for each in missing)
        hung_count += len(missing)
        gray_count += sum(bool(each.gray_name) and each.md5 == each.current_md5 for each in listeners)
    count = hung_count + sum(each.count for each in counts.values())
    lacking_count = hung_count + sum(each.behind_count for each in counts.values())
    return ReturnedClients(count, lacking_count, sorted(addresses)[:_NAMED_COUNT_MAX], silent_count, gray_count)
