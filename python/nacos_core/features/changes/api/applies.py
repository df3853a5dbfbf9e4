"""The routes of 0.2.0 that list applies and take one back. They are views of the changes and of their undo."""

from typing import Final

from nacos_core.domain.config.rules import read_message
from nacos_core.errors import ConfigRefused, Denied
from nacos_core.features.change_store.records import ConfigItem, Record
from nacos_core.features.change_store.state import ChangeStore
from nacos_core.features.changes.api.rows import Rights
from nacos_core.features.changes.api.undoing import Undoing, read_index
from nacos_core.features.changes.model import Item
from nacos_core.features.changes.undo import Obstacle
from nacos_core.features.config.apply_summaries import describe_apply
from nacos_core.results.applies import ApplyDetails, ApplySummary
from nacos_core.server.authorization import ANY, REFUSED, author_of, may, may_view
from nacos_core.server.call import Call
from nacos_core.server.endpoint import GET, POST, endpoint
from nacos_core.server.numbers import integer
from nacos_core.server.parameters import ALWAYS, Input, Parameters, optional_text, text
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import NOT_FOUND

_LISTED_COUNT_MAX: Final = 200


class OneApply(Parameters):
    id: int = integer("id", "Number of the apply.", required=ALWAYS)


class Undo(OneApply):
    message: str = text("changeMessage", "Reason for the change, for the history and the audit log.")
    author: str | None = optional_text(Input("srcUser", "User for the history, if authentication is off."))


@endpoint(
    POST("/nacos/v3/admin/cs/apply/undo", "/nacos/v3/console/cs/apply/undo"),
    access="permission",
    response=ApplySummary,
    statuses=(404, 409),
)
async def undo_apply(call: Call, asked: Undo) -> ApplySummary:
    """Take an apply back as a whole, unless one of its configurations has changed since. This is a new apply."""
    context, request = call.context, call.request
    await context.writes.confirm()  # another member may have answered the apply
    if (change := (await read_index(call)).find(f"apply-{asked.id}")) is None:
        if not all(may(context, request, action, "config", (ANY, ANY, ANY)) for action in ("r", "w")):
            raise _deny(call, asked.id, "rw")
        raise _absent(asked.id)
    message = read_message(asked.message) or f"take back apply {asked.id}"
    undoing = Undoing(call, change, author_of(context, request, asked.author), message)
    try:
        await undoing.build()
    except Obstacle as error:
        if not all(map(Rights(call).may_undo, change.find_items())):
            raise _deny(call, asked.id, "rw") from None
        if error.code in ("expired", "too-large"):  # this route answers them with the status 400
            raise ConfigRefused(str(error)) from None
    record = context.state[ChangeStore].find(await undoing.make())
    assert record is not None, "the newest record is kept"
    return (await _describe(call, record, {})).summary


@endpoint(
    GET("/nacos/v3/admin/cs/apply", "/nacos/v3/console/cs/apply"),
    access="permission",
    response=ApplyDetails,
    statuses=(404,),
)
async def get_apply(call: Call, asked: OneApply) -> ApplyDetails:
    """Return an apply with the changes of the configurations that the user may view."""
    record = call.context.state[ChangeStore].find(f"apply-{asked.id}")
    found = record and await _describe(call, record, _find_undos(call))
    if found and (found.changes or found.values):
        return found
    if not may_view(call.context, call.request, (ANY, ANY, ANY)):
        raise _deny(call, asked.id, "r")
    if not found:
        raise _absent(asked.id)
    return found


class FindApplies(Parameters):
    namespace: str = text("namespaceId", "Only applies that changed this namespace (default: all).")
    group: str = text("groupName", "Only applies that changed this group (default: all).")


@endpoint(
    GET("/nacos/v3/admin/cs/apply/list", "/nacos/v3/console/cs/apply/list"),
    access="identity",
    response=list[ApplySummary],
)
async def list_applies(call: Call, asked: FindApplies) -> list[ApplySummary]:
    """Return the latest applies that changed configurations which the user may view, the newest first."""
    found, undos = [], _find_undos(call)
    for record in _list_applies(call)[: -_LISTED_COUNT_MAX - 1 : -1]:
        details = await _describe(call, record, undos)
        places = {(each.namespace_id, each.group_name) for each in details.changes}
        places |= {(each.namespace_id, "") for each in details.values}
        if any(asked.namespace in ("", ANY, namespace) and asked.group in ("", group) for namespace, group in places):
            found.append(details.summary)
    return found


def _list_applies(call: Call) -> list[Record]:
    """Return the records of applies, the oldest first."""
    numbered = {each.apply_number: each for each in call.context.state[ChangeStore]}
    return [numbered[each] for each in sorted(numbered) if each]


def _find_undos(call: Call) -> dict[str, int]:
    return {each.undoes: each.apply_number for each in _list_applies(call)}


async def _describe(call: Call, record: Record, undos: dict[str, int]) -> ApplyDetails:
    rights, configs = Rights(call), list[ConfigItem]()

    def add(each: ConfigItem) -> None:
        if may_view(call.context, call.request, each.key):
            configs.append(each)

    await call.context.background.for_each(record.configs, add)
    values = (it for it in record.values if rights.may_view(Item("value", (it.namespace, "", it.name), it.operation)))
    return describe_apply(record, configs, values, undos.get(f"apply-{record.apply_number}"))


def _absent(id: int) -> RequestError:
    return RequestError(404, NOT_FOUND, f"there is no apply {id}, or it is too old")


def _deny(call: Call, id: int, action: str) -> Denied:
    needs = f"needs the right '{action}' on the configurations of apply {id}, and it must exist"
    return Denied(f"{REFUSED} User '{call.request.user}' {needs}.")
