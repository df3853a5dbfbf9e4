"""Finds the difference of a change in every state: in its request, in its rollout, or in the history."""

from collections.abc import Iterator
from typing import TYPE_CHECKING

from nacos_core import limits
from nacos_core.domain.rollouts.plan import RELEASE
from nacos_core.features.changes.model import Change, Item
from nacos_core.features.config.versions import Version, read_version
from nacos_core.features.review.edits import Edit, find_edits, find_value_edit, read_value
from nacos_core.features.rollouts.state import Rollouts
from nacos_core.features.values.changes import ValueChange
from nacos_core.features.values.state import Values, reference_of

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine


def pair_edits(state: "StateMachine", change: Change, items: list[Item]) -> Iterator[tuple[Item, Edit | None]]:
    """Yield these items of a change with their differences. None: the versions are no longer kept."""
    staged = state[Rollouts].staged.get(change.rollout.id) if change.rollout else None
    stored = change.request.edits if change.request else find_edits(state, [staged.apply]) if staged else []
    edits = {each.key: each for each in stored if each.action != "value.fill"}
    for item in items:
        if item.type != "instance":
            read = _read_value if item.type == "value" else _read_config
            yield item, item.edit or edits.get(item.key) or read(state, change, item)


def _read_config(state: "StateMachine", change: Change, item: Item) -> Edit | None:
    configs, event = state.hub.configs, state.hub.configs.history_event(item.event_id)
    is_tried = change.kind == "rollout" and (item.release == RELEASE or not item.event_id)
    if event is not None and not is_tried and (event.gray is None or event.operation != "I"):
        before = None if event.operation == "I" else read_version(event.config)
        return _build(item, before, read_version(event.updated), item.release)

    # A new gray release replaces the formal version of its time.
    events = configs.history(*item.key, 0, limits.HISTORY_PAGE_SIZE_MAX)[1][::-1]
    if is_tried:
        own = (each for each in events if any(first <= each.id <= last for first, last in change.record.ranges))
        event = next((each for each in own if each.gray and each.operation == "I"), event)
    if event is None and not (is_tried and item.operation == "D"):
        return None
    start_id = event.id if event else change.record.number
    later = next((each for each in events if each.gray is None and each.id > start_id), None)
    before = read_version(configs.get(*item.key) if later is None else None if later.operation == "I" else later.config)
    after = read_version(event.updated) if event else None
    if before is not None and after is not None:  # a release has no attributes of its own
        after = Version(after.content, before.fields | after.fields)
    return _build(item, before, after, "" if is_tried else item.release)


def _build(item: Item, before: Version | None, after: Version | None, release: str) -> Edit:
    if release:
        return Edit(item.key, "gray.remove" if after is None else "gray.publish", release, before, after)
    return Edit(item.key, "remove" if after is None else "publish", "", before, after)


def _read_value(state: "StateMachine", change: Change, item: Item) -> Edit | None:
    name = item.key[::2]
    base = next((each.base for each in change.record.values if (each.namespace, each.name) == name), 0)
    values, reference = state[Values], reference_of(*name)
    value = values.find_by_revision(reference, base or change.record.apply_number) or values.remembered(reference)
    tried = change.rollout.tried_values if change.rollout else ()
    wanted = next((each for each in tried if (each.namespace, each.name) == name), None)
    if value is not None and (made := value.find_version(change.record.apply_number)):
        wanted = ValueChange(*name, made.text, value.is_secret, made.shared_with, base)
    before = read_value(value, base)
    if wanted is None or (base and before is None) or (value and value.is_secret and not wanted.is_secret):
        return None
    return find_value_edit(before, wanted)
