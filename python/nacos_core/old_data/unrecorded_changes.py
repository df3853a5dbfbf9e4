"""Records for the requests and rollouts of 0.3.0, which has stored none. Nothing else is matched by time or text.

A match needs the configuration too, so it never gives a change a configuration that the change did not name.
"""

from collections.abc import Iterator
from typing import TYPE_CHECKING

from msgspec.structs import replace

from nacos_core._core import HISTORY_EVENTS_PER_KEY_MAX, HistoryEvent
from nacos_core.common.names import Key
from nacos_core.domain.rollouts.plan import RELEASE
from nacos_core.features.changes.list.items import key_of
from nacos_core.features.changes.review.state import Request, Reviews
from nacos_core.features.changes.rollouts.state import Rollout, Rollouts
from nacos_core.features.changes.store.records import ConfigItem, Record
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.values.state import Values, reference_of

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine


class ReleasedChanges:
    """The requests and rollouts without a record, with the applies and events that seem to be theirs."""

    def __init__(self, state: StateMachine) -> None:
        self._state, self._configs = state, state.hub.configs
        self.records: dict[str, Record] = {}
        """By each of their names. They replace the stored records with these names."""
        self._requests: dict[Key, list[Request]] = {}
        """The applied ones."""
        self._rollouts: dict[Key, list[Rollout]] = {}

    def build(self) -> Iterator[None]:
        """Read the state in small steps."""
        store = self._state[ChangeStore]
        applies: dict[int, list[Record]] = {}
        for each in store:
            if not each.number and each.kind in ("apply", "value"):
                applies.setdefault(each.time_ms, []).append(each)
        for request in list(self._state[Reviews]):
            if store.find(request.name) is None:
                self._add_request(request, applies.get(request.changed_ms, []))
            yield
        for rollout in list(self._state[Rollouts]):
            if store.find(rollout.name) is None:
                self._add_rollout(rollout)
            yield

    def _add(self, record: Record) -> None:
        self.records.update(dict.fromkeys(record.names, record))

    def _add_request(self, request: Request, applies: list[Record]) -> None:
        record = Record((), "request", request.changed_ms)
        if request.stage == "applied":
            record = next((each for each in applies if each.message.endswith(request.describe_origin())), record)
            for key in {each.key for each in request.edits}:
                self._requests.setdefault(key, []).append(request)
        self._add(
            replace(
                record,
                names=(request.name, *record.names),
                kind="request",
                user=request.author,
                message=request.message,
                state="done" if request.stage == "applied" else request.stage,
                reviewer=request.reviewer,
                reason=request.comment,
            )
        )

    def _add_rollout(self, rollout: Rollout) -> None:
        self._rollouts.setdefault(rollout.key, []).append(rollout)
        by, first = rollout.release, next(self._find_rollout_events(rollout), None)
        record = Record(
            (rollout.name,),
            "rollout",
            rollout.ended_ms or rollout.started_ms,
            by.source_user,
            by.message,
            state=rollout.state,
            configs=(ConfigItem(rollout.key, "U" if rollout.formal_digest else "I", first.id if first else 0, ""),),
        )
        for each in self._requests.get(rollout.key, ()):
            is_start = (each.changed_ms, each.author, len(each.edits)) == (rollout.started_ms, by.source_user, 1)
            if is_start and not self.records[each.name].apply_number:
                names = rollout.name, each.name
                record = replace(record, names=names, reviewer=each.reviewer, message=by.message or each.message)
        self._add(record)

    def find_owner(self, event: HistoryEvent) -> Record | None:
        """Return the change of an event that no stored record names."""
        for rollout in self._rollouts.get(key_of(event), ()):
            if _is_of_rollout(rollout, event):
                return self.records[rollout.name]
        requests = self._requests.get(key_of(event), ())
        return next((self.records[each.name] for each in requests if _is_of_request(each, event)), None)

    def find_events(self, request: Request | None, rollout: Rollout | None) -> Iterator[HistoryEvent]:
        """Yield the events of a rollout, or else of a request."""
        if rollout is not None:
            yield from self._find_rollout_events(rollout)
        elif request is not None and request.stage == "applied":
            for key in dict.fromkeys(each.key for each in request.edits):
                yield from (each for each in self._read_history(key) if _is_of_request(request, each))

    def find_filled(self, record: Record) -> Iterator[Key]:
        """Yield the templates of those values of an apply that have not changed since."""
        values = (self._state[Values].get(reference_of(each.namespace, each.name)) for each in record.values)
        references = {it.reference for it in values if it and it.current.revision == record.apply_number}
        own = {each.key for each in record.configs}
        if references:
            yield from (it[:3] for it in self._configs.find_users(references) if not it[3] and it[:3] not in own)

    def _find_rollout_events(self, rollout: Rollout) -> Iterator[HistoryEvent]:
        return (each for each in self._read_history(rollout.key) if _is_of_rollout(rollout, each))

    def _read_history(self, key: Key) -> list[HistoryEvent]:
        return self._configs.history(*key, 0, HISTORY_EVENTS_PER_KEY_MAX)[1][::-1]


def is_gray_promotion(older: HistoryEvent, newer: HistoryEvent) -> bool:
    """Return whether two events are a publication and the end of the gray release that it has promoted."""
    if (newer.id, key_of(newer), newer.stamped_ms) != (older.id + 1, key_of(older), older.stamped_ms):
        return False
    is_end = newer.gray is not None and newer.operation == "D"
    return is_end and older.gray is None and (older.source_user, older.message) == (newer.source_user, newer.message)


def _is_of_request(request: Request, event: HistoryEvent) -> bool:
    """Anybody can write the message of an approval, but not its time. Those of the AI registry have no message."""
    is_of_resource = event.source_user == request.author and bool(request.edits[0].resource_kind)
    return event.stamped_ms == request.changed_ms and (
        event.message.endswith(request.describe_origin()) or is_of_resource
    )


def _is_of_rollout(rollout: Rollout, event: HistoryEvent) -> bool:
    by = rollout.release
    if event.stamped_ms < rollout.started_ms or 0 < rollout.ended_ms < event.stamped_ms:
        return False
    is_by_author = (event.source_user, event.message) == (by.source_user, by.message)
    if event.gray is not None:
        is_end = event.operation == "D" and event.stamped_ms == rollout.ended_ms
        return event.gray[0] == RELEASE and (is_by_author or is_end)
    is_last = (rollout.phase, rollout.ended_ms) == ("finished", event.stamped_ms)
    return is_last and is_by_author and event.updated is not None and event.updated.md5 == rollout.md5
