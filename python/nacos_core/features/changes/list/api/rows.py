"""A change as the API shows it to one user. It has no contents, no digests and no values of metadata."""

from collections.abc import Callable, Iterator
from functools import partial
from typing import Final

from nacos_core.common.names import Key
from nacos_core.domain.ai.rules import MCP_GROUPS
from nacos_core.features.ai.index import McpIndex
from nacos_core.features.changes.list.model import Change, Item
from nacos_core.features.changes.review.state import PENDING, Reviews
from nacos_core.features.changes.review.visibility import Viewer
from nacos_core.features.changes.rollouts.state import Rollout
from nacos_core.features.changes.store.reasons import StoredReason
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.naming.instance_log import InstanceEdit
from nacos_core.old_data.stored_reasons import hide_names, list_parts
from nacos_core.results.changes import ChangedInstance, ChangedItem, ChangeRow
from nacos_core.server.authorization import ANY, is_administrator, may, may_read_all
from nacos_core.server.call import Call
from nacos_core.server.context import Context, Request

_SERVER_ITEMS_COUNT_MAX: Final = 100
"""Larger changes are named by their first item, because a row is built without a pause."""


def build_viewer(context: Context, request: Request) -> Viewer:
    """Return the rights of the user of a request to see requests for review."""
    rights = partial(may, context, request)
    return Viewer(request.user, rights, is_administrator(context, request), may_read_all(context, request))


class Rights:
    """The rights of the user of a request to the items of changes."""

    def __init__(self, call: Call) -> None:
        context, request = call.context, call.request
        self._state, self.reviews, self.store = context.state, context.state[Reviews], context.state[ChangeStore]
        self.may = partial(may, context, request)
        self.viewer = build_viewer(context, request)
        self.is_paused_copy = context.cluster.is_paused_copy

    def may_view(self, item: Item) -> bool:
        """Return whether the user may know of an item."""
        if item.edit is not None:
            return self.viewer.may_view(item.edit)
        if item.type == "value":
            return self.may("v", "value", (item.key[0], ANY, item.key[2])) or self.may_undo(item)
        return self.may("r", "naming", item.key) if item.type == "instance" else self.may("v", "config", item.key)

    def name_server(self, item: Item) -> str:
        """Return the name of the MCP server of a configuration that the user may view; empty for other items."""
        if item.type != "config" or item.key[1] not in MCP_GROUPS:
            return ""
        index, event = self._state[McpIndex], self._state.hub.configs.history_event(item.event_id)
        if server_id := index.find_owner(item.key):
            return index.name_of(item.key[0], server_id) or ""
        return (event and event.config.application) or ""  # the registry stores the name there

    def may_undo(self, item: Item) -> bool:
        """Return whether the user may take an item back. A refusal tells whether it has changed, like a read."""
        if item.type == "value":
            return self.may("w", "value", (item.key[0], ANY, item.key[2]))
        if item.type == "instance":
            return self.may("r", "naming", item.key) and self.may("w", "naming", item.key)
        return self.may("r", "config", item.key) and self.may("w", "config", item.key)


class RowBuilder:
    """Collects the items of a change that a user may view.

    Args:
        is_wanted: selects the items that the row lists, up to ``listed_count``. It counts all.
    """

    def __init__(
        self, rights: Rights, change: Change, listed_count: int, is_wanted: Callable[[Item], bool] = lambda item: True
    ) -> None:
        self._rights, self._listed_count, self._is_wanted = rights, listed_count, is_wanted
        self.change = change
        self.items: list[Item] = []
        self._listed: list[Item] = []
        self.filled = list[Key]()
        self._listed_filled: list[Item] = []
        self._namespaces: set[str] = set()
        self._counts = dict.fromkeys("IUD", 0)
        self._is_partial = False

    def collect(self) -> Iterator[None]:
        """Add the items that are not hidden from the user, and yield after each."""
        for item in self.change.find_items():
            if self._rights.may_view(item):
                self.items.append(item)
                self._namespaces.add(item.key[0])
                self._counts[item.operation] += 1
                self._list(self._listed, item)
            else:
                self._is_partial = True
            yield
        for key in self.change.filled:
            if self._rights.may_view(item := Item("config", key, "U")):
                self.filled.append(key)
                self._list(self._listed_filled, item)
            else:
                self._is_partial = True
            yield

    def _list(self, listed: list[Item], item: Item) -> None:
        if len(listed) < self._listed_count and self._is_wanted(item):
            listed.append(item)

    def finish(self) -> ChangeRow | None:
        """Return the row; None if it lists nothing. A request that is not applied is shown as a whole, or not."""
        change = self.change
        if not (self._listed or self._listed_filled):
            return None
        sees_request = change.request is None or self._rights.viewer.may_see(change.request)
        if not sees_request and change.kind == "request" and change.record.state != "done":
            return None
        row, reason = self._build_row(), self._find_reason()
        if change.kind == "rollout":
            row.reason, row.reason_parts = str(reason), list_parts(reason)
        elif sees_request:  # the comment of a reviewer belongs to the request
            row.reason = str(reason)
        self._add_request(row, is_visible=sees_request)
        _add_rollout(row, change.rollout)
        _add_undos(row, change)
        return row

    def _find_reason(self) -> StoredReason:
        """Return why the change has its state. An active rollout also says if this cluster halts it."""
        record, rollout = self.change.record, self.change.rollout
        is_halted = record.is_open and self._rights.is_paused_copy
        reason = rollout.explain_halt() if rollout is not None and is_halted else record.reason
        return hide_names(reason) if self._is_partial else reason

    def _build_row(self) -> ChangeRow:
        """Return the row with the fields that need only the record and the items."""
        change, record = self.change, self.change.record
        return ChangeRow(
            change_id=change.id,
            kind=change.kind,
            state=record.state,
            is_open=record.is_open,
            time=record.time_ms,
            user=record.user,
            message=record.message,
            reviewer=record.reviewer,
            reason="",
            percent=None,
            due_time=None,
            is_stale=False,
            request_id=None,
            rollout_id=None,
            is_override=record.is_override,
            undoes_id=record.undoes or None,
            undone_by_id=None,
            namespaces=sorted(self._namespaces or {each[0] for each in self.filled}),
            items=list(map(self._describe, self._listed or self.items[: self._listed_count])),
            items_count=len(self.items),
            created_count=self._counts["I"],
            changed_count=self._counts["U"],
            removed_count=self._counts["D"],
            filled=list(map(self._describe, self._listed_filled)),
            filled_count=len(self.filled),
            clients=None,
            server_name=self._name_server(),
            forced=list(self._rights.store.list_forced(record)),
        )

    def _name_server(self) -> str:
        if not 0 < len(self.items) <= _SERVER_ITEMS_COUNT_MAX:
            return ""
        names = map(self._rights.name_server, self.items)
        first = next(names)
        return first if first and all(each == first for each in names) else ""

    def _describe(self, item: Item) -> ChangedItem:
        instance = None if item.instance is None else _describe_instance(item.instance)
        shown = ChangedItem(item.type, *item.key, item.operation, item.release, item.event_id, instance)
        shown.server_name = self._rights.name_server(item)
        shown.share = None if item.share is None else [item.share.before, item.share.after]
        return shown

    def _add_request(self, row: ChangeRow, *, is_visible: bool) -> None:
        request = self.change.request
        if request is None:
            return
        if is_visible:
            row.request_id = request.id
        if request.stage in PENDING:
            row.revision = request.revision if is_visible else None
            row.due_time = request.at_ms or None
            row.is_stale = self._rights.reviews.is_stale(request)


def _add_rollout(row: ChangeRow, rollout: Rollout | None) -> None:
    if rollout is None:
        return
    row.rollout_id = rollout.id
    if not rollout.ended_ms:
        row.percent = rollout.percent


def _add_undos(row: ChangeRow, change: Change) -> None:
    """Give the ids of the changes that are still kept. For any other, the row has the id from the record."""
    if change.undoes is not None:
        row.undoes_id = change.undoes.id
    if change.undone_by is not None:
        row.undone_by_id = change.undone_by.id


def _describe_instance(edit: InstanceEdit) -> ChangedInstance:
    shown = ChangedInstance(edit.name.ip, edit.name.port, edit.name.cluster_name, None, None, [])
    if (old := edit.before) and (new := edit.after):
        shown.enabled = None if old.enabled == new.enabled else [old.enabled, new.enabled]
        shown.weight = None if old.weight == new.weight else [old.weight, new.weight]
        shown.metadata_keys = sorted({key for key, _ in old.metadata.items() ^ new.metadata.items()})
    return shown
