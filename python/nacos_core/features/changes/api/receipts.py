"""The step of the stage ``receipt`` that names the change of a write, and the schedules that it has outdated."""

from typing import TYPE_CHECKING, Final

import trio

from nacos_core.common.names import RECEIPT_HEADER, Key
from nacos_core.errors import NacosCoreError
from nacos_core.features.change_store.state import ChangeStore
from nacos_core.features.changes.api.rows import build_viewer
from nacos_core.features.config.change_sets import ApplyChanges
from nacos_core.features.config.edits import ConfigEdit
from nacos_core.features.review.planned import list_used_keys
from nacos_core.features.review.state import PENDING, Reviews
from nacos_core.replication.commands import Command, ResourceKey, walk
from nacos_core.server.authorization import may_view
from nacos_core.system.clock import timestamp

if TYPE_CHECKING:
    from nacos_core.replication.proposals import Result
    from nacos_core.server.context import Context
    from nacos_core.server.receipts import Draft
    from nacos_core.server.writes import PlainWrites, Write

_UNNAMED: Final = {"": "done"}


def passes_batch(batch: "PlainWrites") -> bool:
    """See ``Step.passes_batch``."""
    return not batch.publications.has_header(RECEIPT_HEADER)


def name_change(context: "Context", write: "Write") -> bool:
    """Note the change of a write in the moment in which its own entry is applied, so that it is nobody else's."""
    draft = context.writes.receipts.find(write.request)
    if draft is None:
        return True
    draft.is_bulk = write.label is not None
    command, complete = write.command.unwrap(), write.complete
    commands = list(walk(command, context.state))  # afterwards, a value no longer differs from that of its templates
    changes = _UNNAMED

    def observe() -> None:
        nonlocal changes
        if latest := context.state[ChangeStore].find_latest():
            changes = dict([latest])
        elif isinstance(command, ConfigEdit | ApplyChanges):  # other commands have effects that are no changes
            changes = {}

    def note(result: "Result") -> None:
        if not isinstance(result, NacosCoreError):
            draft.commands += commands
            draft.changes |= changes
        complete(result)

    # For a user who may only write, "unchanged" would confirm a guess of the content.
    if not isinstance(command, ConfigEdit) or may_view(context, draft.request, command.key):
        write.on_applied = observe
    write.complete = note
    return True


async def warn_of_outdated(context: "Context", draft: "Draft") -> list[str]:
    """Name the scheduled changes of the written configurations and values that will not be applied."""
    reviews, viewer = context.state[Reviews], build_viewer(context, draft.request)
    timed = [each for each in reviews if each.at_ms and each.stage in PENDING]
    if not timed:
        return []
    written: set[Key] = set()

    def add_keys(command: Command) -> None:
        for part in command.parts(context.state):
            if isinstance(part, ResourceKey):
                written.add((part.namespace, part.group, part.name))

    await context.background.for_each(draft.commands, add_keys)
    warnings = []
    for request in timed:
        if written & list_used_keys(request.edits) and viewer.may_see(request) and reviews.is_stale(request):
            id = context.state[ChangeStore].find_id(request.name)
            remedy = "it will not be applied unless you renew it, or schedule it again"
            if request.computed_keys or not all(isinstance(each, ConfigEdit) for each in reviews.decode(request)):
                remedy = "it will not be applied, so withdraw it and repeat its operation"  # a renewal is refused
            due = timestamp(request.at_ms).partition(".")[0] + "Z"
            warnings.append(f"{id} is {request.stage} for {due}, outdated: {remedy}")
        await trio.lowlevel.checkpoint()
    return warnings
