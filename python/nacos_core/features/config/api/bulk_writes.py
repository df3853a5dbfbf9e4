"""Makes the writes of an import, a clone or a bulk removal as the parts of one change."""

from collections.abc import Callable, Iterable
from functools import partial

from nacos_core.domain.config.rules import read_message
from nacos_core.features.change_store.commands import PartOf
from nacos_core.features.config.edits import ConfigEdit
from nacos_core.replication.proposals import Result
from nacos_core.results.changes import BulkKind
from nacos_core.server.call import Call
from nacos_core.server.review_terms import read_terms


async def apply_bulk(
    call: Call,
    kind: BulkKind,
    author: str | None,
    commands: Iterable[ConfigEdit],
    at_once_count: int,
    is_last: Callable[[Result], bool] = lambda result: False,
) -> list[Result]:
    """Make the writes as ``Writes.apply_all`` does."""
    context, request = call.context, call.request
    message = read_message((read_terms(request) or request.parameters).get("changeMessage"))
    label = partial(PartOf, name=context.name_action(), kind=kind, user=author, message=message)
    return await context.writes.apply_all(commands, request, at_once_count, is_last, label=label)
