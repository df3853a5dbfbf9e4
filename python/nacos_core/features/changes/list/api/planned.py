"""The endpoint with which ``config plan`` and ``config apply`` see what open changes will do."""

from nacos_core.features.changes.list.api.rows import Rights, RowBuilder
from nacos_core.features.changes.list.api.undoing import read_index
from nacos_core.features.changes.list.edits import pair_edits
from nacos_core.features.changes.list.model import Change
from nacos_core.features.changes.review.edits import Edit
from nacos_core.features.changes.review.objections import is_of_folder
from nacos_core.features.changes.review.state import PENDING, Reviews
from nacos_core.features.changes.rollouts.commands import StartChangeRollout
from nacos_core.features.changes.rollouts.state import Rollouts
from nacos_core.features.config.versions import DATA_KEY
from nacos_core.replication.commands import md5
from nacos_core.results.changes import ChangeRow, PlannedChange, PlannedItem
from nacos_core.server.call import Call
from nacos_core.server.endpoint import GET, endpoint


@endpoint(GET("/nacos/v3/admin/change/planned"), access="identity", response=list[PlannedChange])
async def list_planned_changes(call: Call) -> list[PlannedChange]:
    """Return the open changes that the user may view, with the versions that they will leave."""
    state, rights, found = call.context.state, Rights(call), list[PlannedChange]()
    names = [each.name for each in state[Rollouts].active.values()]
    names += (each.name for each in state[Reviews] if each.stage in PENDING)
    if not names:
        return found
    for change in filter(None, map((await read_index(call)).find, names)):
        builder = RowBuilder(rights, change, 1)
        await call.context.background.run_steps(builder.collect())
        if (row := builder.finish()) is not None:
            edits = (edit for _, edit in pair_edits(state, change, builder.items) if edit)
            formal = (each for each in edits if each.action not in ("gray.publish", "gray.remove", "ai.change"))
            found.append(_describe(call, change, row, [_describe_item(rights, each) for each in formal]))
    return found


def _describe(call: Call, change: Change, row: ChangeRow, items: list[PlannedItem]) -> PlannedChange:
    state = call.context.state
    commands = state[Reviews].decode(change.request) if change.request else []
    return PlannedChange(
        row,
        is_of_folder=any(is_of_folder(state, each) for each in (change.request, change.rollout) if each),
        is_own=call.context.authenticator is None or row.user == call.request.user,
        has_steps=bool(change.rollout) or any(isinstance(each, StartChangeRollout) for each in commands),
        has_hidden_items=sum(1 for _ in change.find_items()) > row.items_count,
        items=items,
    )


def _describe_item(rights: Rights, edit: Edit) -> PlannedItem:
    if edit.after is None:
        return PlannedItem(*edit.key, "")
    if not rights.may("r", edit.permission_kind, edit.permission_key):
        return PlannedItem(*edit.key, None)
    fields = {name: text for name, text in edit.after.fields.items() if name not in (DATA_KEY, "revision")}
    return PlannedItem(*edit.key, md5(edit.after.content), fields)
