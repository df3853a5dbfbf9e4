"""Finds the difference of a change in every state: in its request, in its rollout, or in the history."""

from collections.abc import Iterator
from typing import TYPE_CHECKING

from nacos_core import limits
from nacos_core.common.names import Key
from nacos_core.domain.rollouts.plan import RELEASE
from nacos_core.features.changes.list.model import Change, Item
from nacos_core.features.changes.review.edits import Edit, find_edits, find_value_edit, read_value
from nacos_core.features.changes.rollouts.state import Rollouts
from nacos_core.features.config.versions import Version, read_version
from nacos_core.features.values.changes import ValueChange
from nacos_core.features.values.state import Value, Values, reference_of

if TYPE_CHECKING:
    from nacos_core._core import HistoryEvent
    from nacos_core.replication.state_machine import StateMachine


def pair_edits(state: StateMachine, change: Change, items: list[Item]) -> Iterator[tuple[Item, Edit | None]]:
    """Yield these items of a change with their differences. None: the versions are no longer kept."""
    staged = state[Rollouts].staged.get(change.rollout.id) if change.rollout else None
    stored = change.request.edits if change.request else find_edits(state, [staged.apply]) if staged else []
    edits = {each.key: each for each in stored if each.action != "value.fill"}
    for item in items:
        if item.type != "instance":
            read = _read_value if item.type == "value" else _read_config
            yield item, item.edit or edits.get(item.key) or read(state, change, item)


def _read_config(state: StateMachine, change: Change, item: Item) -> Edit | None:
    event = state.hub.configs.history_event(item.event_id)
    if change.kind == "rollout" and (item.release == RELEASE or not item.event_id):
        return _read_tried(state, change, item, event)
    if event is None:
        return None
    if event.gray is not None and event.operation == "I":
        return _build(item, *_read_new_release(state, item.key, event), item.release)
    return _build(item, _read_replaced(event), read_version(event.updated), item.release)


def _read_tried(state: StateMachine, change: Change, item: Item, event: HistoryEvent | None) -> Edit | None:
    """Return the difference that a rollout has tried on some clients, without making it formal."""
    for each in _list_events(state, item.key):
        is_own = any(first <= each.id <= last for first, last in change.record.ranges)
        if is_own and each.gray and each.operation == "I":
            return _build(item, *_read_new_release(state, item.key, each), "")
    if event is not None:
        return _build(item, *_read_new_release(state, item.key, event), "")
    if item.operation == "D":  # a removal has no release, and so no event
        return _build(item, _read_formal_at(state, item.key, change.record.number), None, "")
    return None


def _read_new_release(state: StateMachine, key: Key, event: HistoryEvent) -> tuple[Version | None, Version | None]:
    """Return the versions before and after a new gray release. For its clients it replaces the formal version."""
    before, after = _read_formal_at(state, key, event.id), read_version(event.updated)
    if before is not None and after is not None:  # a release has no attributes of its own
        after = Version(after.content, before.fields | after.fields)
    return before, after


def _read_formal_at(state: StateMachine, key: Key, event_id: int) -> Version | None:
    """Return the formal version at the time of an event: the one that the next publication or removal has replaced."""
    for each in _list_events(state, key):
        if each.gray is None and each.id > event_id:
            return _read_replaced(each)
    return read_version(state.hub.configs.get(*key))


def _read_replaced(event: HistoryEvent) -> Version | None:
    return None if event.operation == "I" else read_version(event.config)


def _list_events(state: StateMachine, key: Key) -> list[HistoryEvent]:
    """Return the latest events of a configuration, the oldest first."""
    _, events = state.hub.configs.history(*key, 0, limits.HISTORY_PAGE_SIZE_MAX)
    return events[::-1]


def _build(item: Item, before: Version | None, after: Version | None, release: str) -> Edit:
    if release:
        return Edit(item.key, "gray.remove" if after is None else "gray.publish", release, before, after)
    return Edit(item.key, "remove" if after is None else "publish", "", before, after)


def _read_value(state: StateMachine, change: Change, item: Item) -> Edit | None:
    namespace, _, name = item.key
    values, reference = state[Values], reference_of(namespace, name)
    base = next((each.base for each in change.record.values if (each.namespace, each.name) == (namespace, name)), 0)
    value = values.find_by_revision(reference, base or change.record.apply_number) or values.remembered(reference)
    before, wanted = read_value(value, base), _find_value_change(change, item, value, base)
    if wanted is None or (base and before is None):  # one of the two versions is no longer kept
        return None
    if value is not None and value.is_secret and not wanted.is_secret:  # the difference would show a text of a secret
        return None
    return find_value_edit(before, wanted)


def _find_value_change(change: Change, item: Item, value: Value | None, base: int) -> ValueChange | None:
    """Return what a change has made of a value, or what its rollout has tried before it ended without effect."""
    namespace, _, name = item.key
    made = None if value is None else value.find_version(change.record.apply_number)
    if value is not None and made is not None:
        return ValueChange(namespace, name, made.text, value.is_secret, made.shared_with, base)
    tried = change.rollout.tried_values if change.rollout else ()
    return next((each for each in tried if (each.namespace, each.name) == (namespace, name)), None)
