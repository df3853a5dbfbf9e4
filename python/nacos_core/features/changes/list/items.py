"""Finds the items of a change, in its record and in its events."""

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

from nacos_core.common.names import Key
from nacos_core.domain.rollouts.plan import RELEASE
from nacos_core.features.changes.list.model import Item, operation_of
from nacos_core.features.changes.review.state import Request
from nacos_core.features.changes.store.records import InstanceItems, Record
from nacos_core.features.naming.instance_log import read_edits
from nacos_core.features.naming.shares import ShareEdit

if TYPE_CHECKING:
    from nacos_core._core import HistoryEvent


def key_of(event: HistoryEvent) -> Key:
    """Return the configuration of an event."""
    return event.namespace, event.group, event.data_id


def find_items(record: Record, request: Request | None, events: Iterable[HistoryEvent]) -> Iterator[Item]:
    """Yield the items of a change. ``events`` are those of its own that the history still has, the newest first."""
    if record.instances is not None:
        yield from _read_instances(record.instances)
    elif record.apply_number:
        yield from _read_set(record, "")
    elif record.rollout_number:
        yield from [_read_event(each) for each in events if each.gray is None] or _read_set(record, RELEASE)
    elif request is not None:
        yield from _read_request(request, events)
    elif record.bulk_number:  # they can be too many for a list
        yield from (_read_event(each) for each in events if each.gray is None)
    else:
        yield from _read_plain(record, events)


def _read_instances(instances: InstanceItems) -> Iterator[Item]:
    edits = read_edits(instances)
    if isinstance(edits, ShareEdit):
        yield Item("instance", instances.service, "U", share=edits)
        return
    if not edits:  # it has set the minimum for "nearest first"
        yield Item("instance", instances.service, "U")
    for each in edits:
        yield Item("instance", instances.service, operation_of(each.before, each.after), instance=each)


def _read_plain(record: Record, events: Iterable[HistoryEvent]) -> list[Item]:
    """Return the items of a change that only its events describe."""
    items = [_read_event(each) for each in events][::-1]
    # A gray release that ends with its promotion or a removal is no item, also once the other event has expired.
    if formal := [each for each in items if not each.release]:
        return formal
    is_whole = len(items) >= sum(last - first + 1 for first, last in record.ranges)
    return items if is_whole else []


def _read_event(event: HistoryEvent) -> Item:
    return Item("config", key_of(event), event.operation, event.gray[0] if event.gray else "", event.id)


def _read_set(record: Record, release: str) -> Iterator[Item]:
    yield from (Item("value", (each.namespace, "", each.name), each.operation) for each in record.values)
    for each in record.configs:
        is_release = each.event_id or not record.number  # those of a set get their events at its end
        yield Item("config", each.key, each.operation, release if is_release else "", each.event_id)


def _read_request(request: Request, events: Iterable[HistoryEvent]) -> Iterator[Item]:
    made = {(each.key, each.release): each for each in map(_read_event, events)}
    for edit in request.edits:
        operation = operation_of(edit.before, edit.after)
        if edit.is_of_value or edit.resource_kind:
            yield Item("value" if edit.is_of_value else "resource", edit.key, operation, edit=edit)
        elif edit.action != "value.fill":
            # The promotion of the formal content has only ended its release.
            has_only_ended = edit.before == edit.after and (edit.key, edit.release) in made
            release = "" if edit.action == "gray.promote" and not has_only_ended else edit.release
            own = made.get((edit.key, release))
            yield Item(
                "config", edit.key, own.operation if own else operation, release, own.event_id if own else 0, edit
            )
