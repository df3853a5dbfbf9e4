"""Makes the writes of an import, a clone or a bulk removal, and records that they are one change."""

from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import TYPE_CHECKING

from nacos_core.errors import NacosCoreError
from nacos_core.features.config.bulk_writes import RANGES_KEPT_COUNT, BulkKind, NoteBulkWrite
from nacos_core.features.config.commands import ConfigEdit
from nacos_core.features.config.history import read_events
from nacos_core.features.config.rules import read_message
from nacos_core.replication.proposals import Result
from nacos_core.server.call import Call
from nacos_core.server.review_terms import read_terms

if TYPE_CHECKING:
    from nacos_core._core import HistoryEvent
    from nacos_core.common.names import Key


async def apply_bulk(
    call: Call,
    kind: BulkKind,
    author: str | None,
    commands: Iterable[ConfigEdit],
    at_once_count: int,
    is_last: Callable[[Result], bool] = lambda result: False,
) -> list[Result]:
    """Make the writes as ``Writes.apply_all`` does. If the record fails, they remain single changes."""
    context, request = call.context, call.request
    message = read_message((read_terms(request) or request.parameters).get("changeMessage"))
    after_id = context.hub.configs.last_event_id
    keys: set[Key] = set()
    ranges: list[tuple[int, int]] = []

    def note(command: ConfigEdit) -> ConfigEdit:
        keys.add(command.key)
        return command

    def add(event: "HistoryEvent") -> None:
        key = event.namespace, event.group, event.data_id
        if key in keys and (event.source_user, event.source_ip, event.gray) == (author, request.client_ip, None):
            is_adjacent = ranges and ranges[-1][0] == event.id + 1
            ranges.append((event.id, ranges.pop()[1] if is_adjacent else event.id))

    results = await context.writes.apply_all(map(note, commands), request, at_once_count, is_last)
    configs = context.hub.configs
    await context.background.for_each(read_events(configs, after_id + 1, configs.last_event_id), add)
    if 0 < len(ranges) <= RANGES_KEPT_COUNT:
        with suppress(NacosCoreError):  # such as during an upgrade
            await context.writes.proposer("node").apply(NoteBulkWrite(kind, author, message, ranges))
    return results
