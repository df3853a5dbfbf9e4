"""Makes the writes of an import, a clone or a bulk removal as the parts of one change."""

from collections.abc import Callable, Iterable, Sequence
from functools import partial

from nacos_core.common.objections import Objection
from nacos_core.domain.config.rules import read_message
from nacos_core.features.changes.store.commands import PartOf
from nacos_core.features.config.edits import ConfigEdit
from nacos_core.replication.proposals import Result, Unapplied
from nacos_core.results.changes import BulkKind
from nacos_core.server.call import Call
from nacos_core.server.review_terms import read_terms
from nacos_core.server.steps import Label


async def apply_bulk(
    call: Call,
    kind: BulkKind,
    author: str | None,
    commands: Iterable[ConfigEdit],
    at_once_count: int,
    is_last: Callable[[Result], bool] = lambda result: False,
    objections: Sequence[Objection] = (),
) -> list[Result] | Unapplied:
    """Make the writes as ``Writes.apply_all`` does."""
    label = label_bulk(call, kind, author)
    return await call.context.writes.apply_all(
        commands, call.request, at_once_count, is_last, label=label, known_objections=objections
    )


def label_bulk(call: Call, kind: BulkKind, author: str | None) -> Label:
    """Return the label that makes the writes of a request one change."""
    message = read_message((read_terms(call.request) or call.request.parameters).get("changeMessage"))
    return partial(PartOf, name=call.context.name_action(), kind=kind, user=author, message=message)
