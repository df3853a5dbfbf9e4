"""Endpoints that list changes, show one, and take one back (docs/reference/changes.md)."""

from collections.abc import Callable, Iterator
from functools import cache, partial
from typing import Final

import trio

from nacos_core import limits
from nacos_core.common.names import DEFAULT_GROUP, Key, namespace_of
from nacos_core.common.rollout_defaults import RolloutPlan
from nacos_core.common.wording import action
from nacos_core.domain.config.applies import CHANGES_COUNT_MAX
from nacos_core.domain.config.rules import read_message
from nacos_core.errors import Denied
from nacos_core.features.changes.list.api.clients import count_clients, find_returned
from nacos_core.features.changes.list.api.keys import name_keys
from nacos_core.features.changes.list.api.rows import Rights, RowBuilder
from nacos_core.features.changes.list.api.undoing import Undoing, read_index
from nacos_core.features.changes.list.edits import pair_edits
from nacos_core.features.changes.list.index import Cursor, Index
from nacos_core.features.changes.list.model import KINDS, Change, Item
from nacos_core.features.changes.list.undo import Obstacle
from nacos_core.features.changes.review import differences
from nacos_core.features.changes.rollouts.state import Rollouts
from nacos_core.features.changes.store.reach import Reach
from nacos_core.features.values.state import Values
from nacos_core.replication.applied_requests import AppliedRequest
from nacos_core.replication.proposals import Unapplied
from nacos_core.replication.retention import find_start
from nacos_core.results.changes import (
    ChangeDetails,
    ChangeDifferences,
    ChangePage,
    ChangeRow,
    NewChange,
    UndoObstacle,
)
from nacos_core.server.authorization import ANY, REFUSED, author_of, may_enter, may_view
from nacos_core.server.call import Call
from nacos_core.server.endpoint import GET, POST, endpoint
from nacos_core.server.numbers import integer, positive
from nacos_core.server.parameters import ALWAYS, Input, Parameters, converted, flag, optional_text, text
from nacos_core.server.plans import PlanParameters
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import NOT_FOUND, VALIDATION
from nacos_core.server.review_terms import read_terms

PAGE_SIZE_MAX: Final = 200
SCANS_COUNT_MAX: Final = 20_000
"""Events and items after which a page begins no further change."""
_LISTED_COUNT: Final = 3

_ID: Final = text("id", "Id of the change, such as `change-812`.", required=ALWAYS, strip=True)
_KEYS: Final = flag("keys", "Name the changed keys of each listed configuration.")


def _paths(end: str = "") -> tuple[str, str]:
    return f"/nacos/v3/admin/change{end}", f"/nacos/v3/console/change{end}"


def _read_cursor(name: str, text: str) -> Cursor | None:
    if (cursor := Cursor.parse(text)) is None:
        raise RequestError(400, VALIDATION, f"Parameter '{name}' is {text[:40]!r}: send `next` of the last page")
    return cursor


def _read_kinds(name: str, text: str) -> tuple[str, ...]:
    kinds = {each.strip() for each in text.split(",")}
    if unknown := sorted(kinds.difference(KINDS)):
        raise RequestError(400, VALIDATION, f"Parameter '{name}' has {unknown[0][:40]!r}: use {', '.join(KINDS)}")
    return tuple(kinds)


class FindChanges(Parameters):
    namespace: str = text("namespaceId", "Only changes in this namespace (default: all).", strip=True)
    name: str = text("name", "Part of the name of a configuration, a value or a service, in any case.", strip=True)
    data_id: str = text("dataId", "Only the changes of this configuration and of the values that it has used.")
    group: str = text("groupName", f"Group of `dataId` (default: {DEFAULT_GROUP}).")
    user: str = text("user", "Part of the name of the author or the reviewer, in any case.", strip=True)
    since_ms: int = integer("since", "Earliest time, in milliseconds since 1970. Open changes may be older.")
    until_ms: int | None = integer("until", "Latest time, in milliseconds since 1970.", default=None)
    kinds: tuple[str, ...] = converted(
        Input("kind", f"Any of {', '.join(KINDS)}, separated by commas (default: all)."), _read_kinds, tuple(KINDS)
    )
    is_open: bool = flag("open", "Only pending requests and active rollouts.")
    has_clients: bool = flag("clients", "Count the clients of each change. This asks all members.")
    has_keys: bool = _KEYS
    page_size: int = positive("pageSize", f"Changes per page (default: 50, at most {PAGE_SIZE_MAX}).", default=50)
    cursor: Cursor | None = converted(Input("cursor", "`next` of the page before."), _read_cursor, None)

    @property
    def key(self) -> Key | None:
        """The configuration whose timeline is wanted."""
        return (namespace_of(self.namespace), self.group or DEFAULT_GROUP, self.data_id) if self.data_id else None

    def selects(self, change: Change) -> bool:
        """Return whether a change passes the filters that do not concern its items."""
        is_early = self.until_ms is None or change.record.time_ms <= self.until_ms
        people = (change.record.user or "", change.record.reviewer)
        return is_early and change.kind in self.kinds and any(self.user.casefold() in it.casefold() for it in people)

    def selects_item(self, rights: Rights, item: Item) -> bool:
        """Return whether an item passes the other filters."""
        if self.data_id and (item.type, item.key) != ("config", self.key):
            return False
        part = self.name.casefold()
        is_named = part in item.key[2].casefold() or part in rights.name_server(item).casefold()
        return is_named and self.selects_namespace(item.key[0])

    def selects_namespace(self, namespace: str) -> bool:
        """Return whether a namespace passes its filter."""
        return self.namespace in ("", ANY) or namespace_of(self.namespace) == namespace


@endpoint(GET(*_paths("/list")), access="identity", response=ChangePage)
async def list_all_changes(call: Call, asked: FindChanges) -> ChangePage:
    """Return the changes that the user may view. An apply, a request, a rollout or an import is one change."""
    index, rights, wants = await read_index(call), Rights(call), cache(partial(_wants_namespace, call, asked))
    page = ChangePage([], None, *_find_reach(call, asked, wants))
    found: list[tuple[ChangeRow, RowBuilder]] = []

    def scan() -> Iterator[None]:
        cursor, count = asked.cursor or index.start, 0
        for change, after in index.scan(cursor, asked.since_ms, asked.key, wants):
            if asked.is_open and not (change and change.record.is_open):
                return
            if len(found) >= min(asked.page_size, PAGE_SIZE_MAX) or count >= SCANS_COUNT_MAX:
                page.next = str(cursor)
                return
            cursor, count = after, count + 1
            if change is not None and asked.selects(change):
                builder = RowBuilder(rights, change, _LISTED_COUNT, partial(asked.selects_item, rights))
                for _ in builder.collect():
                    count += 1
                    yield
                if (row := builder.finish()) is not None:
                    found.append((row, builder))
            yield

    await call.context.background.run_steps(scan())
    if asked.has_clients:
        await count_clients(call, index, found)
    if asked.has_keys:
        await name_keys(call, found)
    page.changes = [row for row, _ in found]
    return page


def _wants_namespace(call: Call, asked: FindChanges, namespace: str) -> bool:
    return asked.selects_namespace(namespace) and may_enter(call.context, call.request, namespace)


def _find_reach(call: Call, asked: FindChanges, wants: Callable[[str], bool]) -> tuple[int | None, bool]:
    """Return the time since which the list is complete, and whether that is within the retention time."""
    context = call.context

    def concerns(key: Key, user: str) -> bool:
        if asked.user.casefold() not in user.casefold() or (key[0] and not wants(key[0])):
            return False
        return not key[2] or (
            asked.selects_item(Rights(call), Item("config", key, "U")) and may_view(context, call.request, key)
        )

    lost_ms = context.state[Reach].find_latest(concerns)
    if asked.key is not None and may_view(context, call.request, asked.key):  # a timeline reads one page of events
        unread = context.hub.configs.history(*asked.key, limits.HISTORY_PAGE_SIZE_MAX, 1)[1]
        lost_ms = max([lost_ms, *(each.stamped_ms for each in unread)])
    start_ms = find_start(context.log_clock(), context.settings.config_history_days)
    return max(start_ms, lost_ms + 1), lost_ms > start_ms


class NamedChange(Parameters):
    id: str = _ID


class ChangeOfCluster(NamedChange):
    cluster: str = text("cluster", "That of its receipt. Any other cluster refuses the request.")
    has_keys: bool = _KEYS


@endpoint(GET(*_paths()), access="permission", response=ChangeDetails, statuses=(404,))
async def get_whole_change(call: Call, asked: ChangeOfCluster) -> ChangeDetails:
    """Return a change with the items that the user may view, its clients, and whether it can be taken back."""
    if asked.cluster not in ("", call.context.cluster.cluster_id):
        raise RequestError(400, VALIDATION, f"{asked.id[:40]} was made in another cluster: use a client of that one")
    index = await read_index(call)
    row, builder = await _find(call, index, asked.id)
    details, rollout = ChangeDetails(row, None, ""), builder.change.rollout
    if rollout is not None:
        now_ms = rollout.round_ms if call.context.cluster.is_paused_copy else call.context.log_clock()
        details.evidence = call.context.state[Rollouts].summarize(rollout, now_ms)
    undoing = Undoing(call, builder.change, None, "")
    try:
        details.objections = await undoing.find_objections()
        details.warnings = undoing.warnings
    except Obstacle as error:
        details.obstacle = UndoObstacle(error.code, str(error), error.names, error.diagnostic)
    await count_clients(call, index, [(row, builder)])
    details.returned = await find_returned(call, index, builder)
    if asked.has_keys:
        await name_keys(call, [(row, builder)])
    return details


class ItemsOfChange(NamedChange):
    name: str = text("name", "Only the items with this name (default: all, up to 2000).")


@endpoint(GET(*_paths("/difference")), access="permission", response=ChangeDifferences, statuses=(404,))
async def get_differences(call: Call, asked: ItemsOfChange) -> ChangeDifferences:
    """Return what a change has done, will do, or would have done, as far as the user may view it."""
    _, builder = await _find(call, await read_index(call), asked.id)
    state, found = call.context.state, ChangeDifferences([], [])
    items = [each for each in builder.items if asked.name in ("", each.key[2])][:CHANGES_COUNT_MAX]
    for item, edit in pair_edits(state, builder.change, items):
        if edit is None:
            found.missing.append(item.key[2])
        else:
            known = state[Values].secret_texts(edit.key[0])
            found.changes.append(await call.compute(differences.measure(edit), differences.show, edit, False, known))
        await trio.lowlevel.checkpoint()
    return found


def _recall_undo(call: Call, first: AppliedRequest) -> NewChange:
    return NewChange(first.change_id)


class UndoneChange(Parameters):
    id: str = _ID
    message: str = text("changeMessage", "Reason for taking it back.")
    author: str | None = optional_text(Input("srcUser", "User for the history, if authentication is off."))
    is_dry_run: bool = flag("dryRun", "Only check it, with all the checks of the real undo.")


@endpoint(
    POST(*_paths("/undo")),
    access="permission",
    response=NewChange,
    statuses=(404, 409),
    has_forecast=True,
    recall=_recall_undo,
)
async def undo_change(call: Call, asked: UndoneChange) -> NewChange | Unapplied:
    """Take a change back as a whole, unless its keys or other items have changed since. It aborts an active rollout."""
    return await _undo(call, asked, None)


class UndoneInSteps(PlanParameters):
    id: str = _ID
    message: str = text("changeMessage", "Reason for taking it back.")
    author: str | None = optional_text(Input("srcUser", "User for the history, if authentication is off."))


@endpoint(
    POST(*_paths("/undo/rollout")),
    access="permission",
    response=NewChange,
    statuses=(404, 409),
    has_forecast=True,
    recall=_recall_undo,
)
async def undo_change_in_steps(call: Call, asked: UndoneInSteps) -> NewChange | Unapplied:
    """Take a change of configurations and values back as a rollout."""
    return await _undo(call, UndoneChange(asked.id, asked.message, asked.author, False), asked.plan)


async def _undo(call: Call, asked: UndoneChange, plan: RolloutPlan | None) -> NewChange | Unapplied:
    context, request = call.context, call.request
    await context.writes.confirm()  # another member may have answered the change
    index = await read_index(call)
    if asked.id.isdecimal():
        raise RequestError(
            400, VALIDATION, f"{asked.id} is no id of a change: give the whole id, as in change-{asked.id}"
        )
    change = (await _find(call, index, asked.id))[1].change
    message = read_message(asked.message or read_terms(request).get("changeMessage"))
    undoing = Undoing(call, change, author_of(context, request, asked.author), message)
    if asked.is_dry_run:
        found = await undoing.dry_run(await undoing.try_out())
        found.require_passed()
        return NewChange(None, found.meetings, found.protection)
    if isinstance(name := await undoing.make(plan), Unapplied):
        return name
    made = (await read_index(call)).find(name)
    return NewChange(name if made is None else made.id)


async def _find(call: Call, index: Index, id: str) -> tuple[ChangeRow, RowBuilder]:
    """Return a change that the user may view. Others cannot tell it from one that does not exist."""
    rights = Rights(call)
    if (change := index.find(id)) is not None:
        builder = RowBuilder(rights, change, CHANGES_COUNT_MAX)
        await call.context.background.run_steps(builder.collect())
        if (row := builder.finish()) is not None:
            return row, builder
    if rights.may("v", "config", (ANY, ANY, ANY)):
        raise RequestError(404, NOT_FOUND, t"there is no change {id[:40]}, or it is too old: see {action('changes')}")
    raise Denied(f"{REFUSED} There is no change {id[:40]} that user '{call.request.user}' may see.")
