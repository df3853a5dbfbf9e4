"""A change as the API shows it to one user. It has no contents, no digests and no values of metadata."""

from collections.abc import Callable, Iterator
from functools import partial

from nacos_core.common.names import Key
from nacos_core.features.changes.model import Change, Item
from nacos_core.features.naming.instance_log import InstanceEdit
from nacos_core.features.review.state import PENDING, Reviews
from nacos_core.features.review.visibility import Viewer
from nacos_core.features.rollouts.cohorts import hide_names
from nacos_core.features.rollouts.phrases import split_reason
from nacos_core.results.changes import ChangedInstance, ChangedItem, ChangeRow
from nacos_core.server.authorization import ANY, is_administrator, may, may_read_all
from nacos_core.server.call import Call
from nacos_core.server.context import Context, Request


def build_viewer(context: Context, request: Request) -> Viewer:
    """Return the rights of the user of a request to see requests for review."""
    rights = partial(may, context, request)
    return Viewer(request.user, rights, is_administrator(context, request), may_read_all(context, request))


class Rights:
    """The rights of the user of a request to the items of changes."""

    def __init__(self, call: Call) -> None:
        context, request = call.context, call.request
        self.reviews = context.state[Reviews]
        self.may = partial(may, context, request)
        self.viewer = build_viewer(context, request)

    def may_view(self, item: Item) -> bool:
        """Return whether the user may know of an item."""
        if item.edit is not None:
            return self.viewer.may_view(item.edit)
        if item.type == "value":
            return self.may("v", "value", (item.key[0], ANY, item.key[2])) or self.may_undo(item)
        return self.may("r", "naming", item.key) if item.type == "instance" else self.may("v", "config", item.key)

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
        change, record, rollout = self.change, self.change.record, self.change.rollout
        if not (self._listed or self._listed_filled):
            return None
        sees_request = change.request is None or self._rights.viewer.may_see(change.request)
        if not sees_request and change.kind == "request" and record.state != "done":
            return None
        is_active = rollout is not None and not rollout.ended_ms
        pending = change.request if change.request and change.request.stage in PENDING else None
        reason = hide_names(record.reason) if self._is_partial else record.reason
        return ChangeRow(
            change_id=change.id,
            id=record.released_id,
            kind=change.kind,
            number=int(record.released_id.partition("-")[2]),
            state=record.state,
            is_open=record.is_open,
            time=record.time_ms,
            user=record.user,
            message=record.message,
            reviewer=record.reviewer,
            reason=reason if sees_request or change.kind == "rollout" else "",
            reason_parts=split_reason(reason) if change.kind == "rollout" else [],
            percent=(0, *rollout.steps)[rollout.step] if rollout and is_active else None,
            due_time=pending.at_ms or None if pending else None,
            is_stale=pending is not None and self._rights.reviews.is_stale(pending),
            request_id=change.request.id if change.request and sees_request else None,
            rollout_id=rollout.id if rollout else None,
            is_override=record.is_override,
            undoes_id=change.undoes.id if change.undoes else record.undoes or None,
            undone_by_id=change.undone_by.id if change.undone_by else None,
            undoes=change.undoes.released_id if change.undoes else record.undoes or None,
            undone_by=change.undone_by.released_id if change.undone_by else None,
            namespaces=sorted(self._namespaces or {each[0] for each in self.filled}),
            items=list(map(_describe_item, self._listed or self.items[: self._listed_count])),
            items_count=len(self.items),
            created_count=self._counts["I"],
            changed_count=self._counts["U"],
            removed_count=self._counts["D"],
            filled=list(map(_describe_item, self._listed_filled)),
            filled_count=len(self.filled),
            clients=None,
        )


def _describe_item(item: Item) -> ChangedItem:
    instance = None if item.instance is None else _describe_instance(item.instance)
    return ChangedItem(item.type, *item.key, item.operation, item.release, item.event_id, instance)


def _describe_instance(edit: InstanceEdit) -> ChangedInstance:
    shown = ChangedInstance(edit.name.ip, edit.name.port, edit.name.cluster_name, None, None, [])
    if (old := edit.before) and (new := edit.after):
        shown.enabled = None if old.enabled == new.enabled else [old.enabled, new.enabled]
        shown.weight = None if old.weight == new.weight else [old.weight, new.weight]
        shown.metadata_keys = sorted({key for key, _ in old.metadata.items() ^ new.metadata.items()})
    return shown
