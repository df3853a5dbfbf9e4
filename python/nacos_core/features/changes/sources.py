"""Reads the records of other features as changes, and finds the events of the history that belong to them."""

from collections.abc import Iterable, Iterator
from functools import partial
from typing import TYPE_CHECKING, Final, cast

from nacos_core._core import HISTORY_EVENTS_PER_KEY_MAX
from nacos_core.common.names import Key
from nacos_core.features.changes.model import Change, Item, State, operation_of
from nacos_core.features.config.bulk_writes import BulkWrite
from nacos_core.features.config.change_sets import Applied
from nacos_core.features.config.history import read_events
from nacos_core.features.naming.instance_log import InstanceRecord
from nacos_core.features.review.state import Request
from nacos_core.features.rollouts.state import Rollout
from nacos_core.features.rollouts.survey import RELEASE
from nacos_core.features.values.changes import AppliedValue

if TYPE_CHECKING:
    from nacos_core._core import Configs, HistoryEvent

_DONE: Final = ("applied", "finished")


def key_of(event: "HistoryEvent") -> Key:
    """Return the configuration of an event."""
    return event.namespace, event.group, event.data_id


def _read_event(event: "HistoryEvent") -> Item:
    return Item("config", key_of(event), event.operation, event.gray[0] if event.gray else "", event.id)


def _read_history(configs: "Configs", key: Key) -> "list[HistoryEvent]":
    return configs.history(*key, 0, HISTORY_EVENTS_PER_KEY_MAX)[1]


def _read_state(name: str) -> State:
    return "done" if name in _DONE else cast("State", name)


# --- events that no record names


def are_joined(one: "HistoryEvent", other: "HistoryEvent") -> bool:
    """Return whether two events seem to come from one command: a promotion, or an apply whose record is gone."""
    if (one.stamped_ms, one.source_user, one.message) != (other.stamped_ms, other.source_user, other.message):
        return False
    if key_of(one) == key_of(other):
        older, newer = sorted((one, other), key=lambda each: each.id)
        return abs(one.id - other.id) == 1 and older.gray is None and newer.gray is not None and newer.operation == "D"
    return abs(one.id - other.id) == 1 and bool(one.message)


def read_run(events: "list[HistoryEvent]") -> Change:
    """Return the change of joined events, the newest first. The end of a promoted gray release is no item."""
    formal = {key_of(each) for each in events if each.gray is None}
    items = [_read_event(each) for each in reversed(events) if each.gray is None or key_of(each) not in formal]
    first = events[-1]
    return Change(
        f"event-{first.id}",
        "gray" if not formal else "config" if len(items) == 1 else "apply",
        first.id,
        first.stamped_ms,
        first.source_user,
        first.message,
        lambda: items,
        last_event_id=events[0].id,
    )


# --- applies, bulk writes and instances


def read_apply(record: Applied, values: Iterable[AppliedValue]) -> Change:
    """Return the change of an apply with its values."""

    def find_items() -> Iterator[Item]:
        yield from (Item("value", (each.namespace, "", each.name), each.operation) for each in values)
        yield from (Item("config", each.key, each.operation, event_id=each.event_id) for each in record.changes)

    return Change(
        f"apply-{record.id}",
        "value" if values and not record.changes else "apply",
        record.id,
        record.applied_ms,
        record.user,
        record.message,
        find_items,
        last_event_id=record.changes[-1].event_id if record.changes else 0,
        undoes=f"apply-{record.undoes}" if record.undoes else None,
        applied=record,
    )


def read_bulk_write(configs: "Configs", record: BulkWrite) -> Change:
    """Return the change of an import, a clone or a bulk removal. Its expired events are missing."""
    return Change(
        f"bulk-{record.id}",
        record.kind,
        record.id,
        record.written_ms,
        record.user,
        record.message,
        lambda: (_read_event(event) for ids in record.ranges for event in read_events(configs, *ids)),
        last_event_id=record.ranges[0][1],
        bulk_write=record,
    )


def read_instances(record: InstanceRecord) -> Change:
    """Return the change of instances by an operator."""
    return Change(
        f"instance-{record.id}",
        "instance",
        record.id,
        record.changed_ms,
        record.user,
        record.message,
        lambda: (
            Item("instance", record.service, operation_of(each.before, each.after), instance=each)
            for each in record.edits
        ),
        undoes=f"instance-{record.undoes}" if record.undoes else None,
        instances=record,
    )


# --- requests


def is_of_request(request: Request, time_ms: int, user: str | None, message: str) -> bool:
    """Return whether an event or an apply comes from an approval. Anybody can write its message, but not its time."""
    if (request.stage, request.changed_ms) != ("applied", time_ms):
        return False
    # The configurations of a resource of the AI registry get no message.
    return message.endswith(request.origin) or (user == request.author and bool(request.edits[0].resource_kind))


def read_request(configs: "Configs", request: Request) -> Change:
    """Return the change of a request."""
    return Change(
        f"request-{request.id}",
        "request",
        request.id,
        request.changed_ms,
        request.author,
        request.message,
        partial(_find_request_items, configs, request),
        state=_read_state(request.stage),
        reviewer=request.reviewer,
        reason=request.comment,
        request=request,
    )


def _find_request_items(configs: "Configs", request: Request) -> Iterator[Item]:
    for edit in request.edits:
        operation = operation_of(edit.before, edit.after)
        if edit.is_of_value or edit.resource_kind:
            yield Item("value" if edit.is_of_value else "resource", edit.key, operation, edit=edit)
        elif edit.action != "value.fill":
            release, event_id = "" if edit.action == "gray.promote" else edit.release, 0
            events = _read_history(configs, edit.key) if request.stage == "applied" else []
            for event in events:
                is_own = is_of_request(request, event.stamped_ms, event.source_user, event.message)
                if is_own and (event.gray[0] if event.gray else "") == release:
                    operation, event_id = event.operation, event.id
                    break
            yield Item("config", edit.key, operation, release, event_id, edit)


# --- rollouts


def is_of_rollout(rollout: Rollout, event: "HistoryEvent") -> bool:
    """Return whether an event of its configuration is a step of a rollout, or its end."""
    by = rollout.release
    if event.stamped_ms < rollout.started_ms or 0 < rollout.ended_ms < event.stamped_ms:
        return False
    is_by_author = (event.source_user, event.message) == (by.source_user, by.message)
    if event.gray is not None:
        is_end = event.operation == "D" and event.stamped_ms == rollout.ended_ms
        return event.gray[0] == RELEASE and (is_by_author or is_end)
    is_last = (rollout.phase, rollout.ended_ms) == ("finished", event.stamped_ms)
    return is_last and is_by_author and event.updated is not None and event.updated.md5 == rollout.md5


def read_rollout(configs: "Configs", rollout: Rollout) -> Change:
    """Return the change of a rollout. Its event is the one that made its version the formal one, or else its first."""

    def find_items() -> Iterator[Item]:
        own = [each for each in _read_history(configs, rollout.key) if is_of_rollout(rollout, each)]
        formal = [each for each in own if each.gray is None]
        if formal:
            yield _read_event(formal[0])
        else:
            yield Item("config", rollout.key, "U" if rollout.formal_digest else "I", RELEASE, own[-1].id if own else 0)

    is_active = not rollout.ended_ms
    return Change(
        f"rollout-{rollout.id}",
        "rollout",
        rollout.id,
        rollout.ended_ms or rollout.started_ms,
        rollout.release.source_user,
        rollout.release.message,
        find_items,
        state=_read_state(rollout.phase),
        reason=rollout.reason,
        percent=(rollout.steps[rollout.step - 1] if rollout.step else 0) if is_active else None,
        rollout=rollout,
    )
