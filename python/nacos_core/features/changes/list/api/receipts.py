"""The step of the stage ``results`` that names the change of a write."""

from typing import Final

from nacos_core.errors import NacosCoreError
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.config.change_sets import ApplyChanges
from nacos_core.features.config.edits import ConfigEdit
from nacos_core.replication.commands import walk
from nacos_core.replication.proposals import Result
from nacos_core.server.authorization import may_view
from nacos_core.server.context import Context
from nacos_core.server.steps import Write

_UNNAMED: Final = {"": "done"}


def name_change(context: Context, write: Write) -> None:
    """Note the change of a write in the moment in which its own entry is applied, so that it is nobody else's."""
    draft = context.writes.receipts.find(write.request)
    if draft is None or write.origin != "request":
        return
    command, complete = write.command.unwrap(), write.complete
    commands = list(walk(command, context.state))  # afterwards, a value no longer differs from that of its templates
    changes = _UNNAMED

    def observe() -> None:
        nonlocal changes
        if latest := context.state[ChangeStore].find_latest():
            changes = dict([latest])
        elif isinstance(command, ConfigEdit | ApplyChanges):  # other commands have effects that are no changes
            changes = {}

    def note(result: Result) -> None:
        if not isinstance(result, NacosCoreError):
            draft.commands += commands
            draft.changes |= changes
        complete(result)

    # For a user who may only write, "unchanged" would confirm a guess of the content.
    if not isinstance(command, ConfigEdit) or may_view(context, draft.request, command.key):
        write.observers += (observe,)
    write.complete = note
