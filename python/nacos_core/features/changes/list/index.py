"""All changes in one order: the records, and the events of the history that are changes by themselves."""

from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Final, NamedTuple

from msgspec.structs import replace

from nacos_core import limits
from nacos_core._core import HistoryEvent
from nacos_core.common.names import Key
from nacos_core.features.changes.list.items import find_items
from nacos_core.features.changes.list.model import Change, rank_of
from nacos_core.features.changes.review.state import Reviews
from nacos_core.features.changes.rollouts.state import Rollouts
from nacos_core.features.changes.store.records import Record
from nacos_core.features.changes.store.state import ChangeStore, is_number, read_event_id
from nacos_core.features.config.history import Setbacks, read_events
from nacos_core.old_data.unrecorded_changes import ReleasedChanges, is_gray_promotion

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

_PASSED_COUNT_MAX: Final = 5000
"""Events of unwanted namespaces that the core passes in one step."""
_AFTER_REMOVAL_COUNT_MAX: Final = 32
"""Events in which a removal is searched. Only those of gray releases can follow it."""


class Cursor(NamedTuple):
    """A place in the list. Events have one of their own, because their order is not always that of their times."""

    event_id: int
    """The events before this one follow."""
    rank: tuple[int, ...]
    """The records below this rank follow."""

    def __str__(self) -> str:
        return ".".join(map(str, (self.event_id, *self.rank)))

    @classmethod
    def parse(cls, text: str) -> Cursor | None:
        """Return the cursor with this text, or None."""
        parts = text.split(".", 6)
        if not (1 < len(parts) <= 6 and all(map(is_number, parts))):
            return None
        return cls(int(parts[0]), tuple(map(int, parts[1:])))


class Index:
    """The changes at one moment. The caller runs ``build`` to its end before it uses them."""

    def __init__(self, state: StateMachine) -> None:
        self._state, self._configs, self._store = state, state.hub.configs, state[ChangeStore]
        self._released = ReleasedChanges(state)
        self._rollouts = {each.id: each for each in state[Rollouts]}
        self.start = Cursor(self._configs.last_event_id + 1, (2,))
        self._ranked: list[tuple[tuple[int, ...], Record]] = []
        """The lowest rank first."""
        self._undone_by: dict[str, Record] = {}
        self._fillings: dict[Key, Record] = {}

    def build(self) -> Iterator[None]:
        """Read the records in small steps."""
        stored = list(self._store)
        yield from self._released.build()
        guessed = self._released.records
        for record in (*stored, *(each for name, each in guessed.items() if name == each.key)):
            if guessed.get(record.key, record) is record:
                self._ranked.append((rank_of(record), record))
            yield
        self._ranked.sort(key=lambda each: each[0])
        undos = [each for _, each in self._ranked if each.undoes and each.state == "done"]
        for undo in sorted(undos, key=lambda each: each.order)[::-1]:
            if undo.id not in self._undone_by and (undone := self._find_record(undo.undoes)) is not None:
                self._undone_by.setdefault(undone.id, undo)
            yield

    def find(self, id: str) -> Change | None:
        """Return the change with any of its ids, or with that of one of its events."""
        record = self._find_record(f"change-{id}" if id.isdecimal() else id)
        return None if record is None else self._read(record)

    def read_fillings(self) -> Iterator[None]:
        """Find for each template the latest change of its values, in small steps. ``find_cause`` needs them."""
        done = (each for _, each in self._ranked if each.values and each.state == "done")
        for record in sorted(done, key=lambda each: each.order):
            self._fillings.update(dict.fromkeys(self._read(record).filled, record))
            yield

    def find_cause(self, key: Key) -> str | None:
        """Return the id of the change that has removed a formal version, or caused its finished content."""
        if (config := self._configs.get(*key)) is None:
            event, fill = self._find_removal(key), None
        else:
            event, fill = self._configs.history_event_before(*key, config.id), self._fillings.get(key)
        if event is None:
            return None
        if fill is not None and (fill.last_id >= event.id if fill.number else fill.time_ms >= event.stamped_ms):
            return fill.id
        return (self._find_owner(event) or _record_event(event)).id

    def _find_removal(self, key: Key) -> HistoryEvent | None:
        events = self._configs.history(*key, 0, _AFTER_REMOVAL_COUNT_MAX)[1]
        latest = next((each for each in events if each.gray is None), None)
        return latest if latest is not None and latest.operation == "D" else None

    def scan(
        self, cursor: Cursor, since_ms: int, key: Key | None, wants: Callable[[str], bool] = lambda namespace: True
    ) -> Iterator[tuple[Change | None, Cursor]]:
        """Yield the changes after a cursor, each with the cursor after it. None is an event of another change.

        Open changes come first, however old they are. Others that are older than ``since_ms`` are left out. With a
        key, many changes that do not concern this configuration are left out too, and so are single events in
        namespaces that ``wants`` does not select.
        """
        event_id, rank = cursor
        if key is not None:
            yield from self._scan_config(key, rank, since_ms)
            return
        records = [it for it in self._ranked if it[0] < rank and (it[1].is_open or it[1].time_ms >= since_ms)]
        for event in self._read_events(event_id, since_ms, wants):
            while records and records[-1][0] >= (0, event.stamped_ms, event.id):
                rank, record = records.pop()
                yield self._read(record), Cursor(event_id, rank)
            event_id = event.id
            is_own = wants(event.namespace) and self._find_owner(event) is None
            yield self._read(_record_event(event)) if is_own else None, Cursor(event_id, rank)
        yield from ((self._read(record), Cursor(0, rank)) for rank, record in reversed(records))

    def _scan_config(self, key: Key, rank: tuple[int, ...], since_ms: int) -> Iterator[tuple[Change, Cursor]]:
        events = self._configs.history(*key, 0, limits.HISTORY_PAGE_SIZE_MAX)[1]
        records = [self._find_owner(each) or _record_event(each) for each in events]
        records += [it for _, it in self._ranked if it.values or it.request_number or it.is_open]
        for own_rank, record in sorted({rank_of(each): each for each in records}.items(), reverse=True):
            if own_rank < rank and (record.is_open or record.time_ms >= since_ms):
                yield self._read(record), Cursor(0, own_rank)

    def _find_record(self, id: str) -> Record | None:
        if (record := self._released.records.get(id) or self._store.find(id)) is not None:
            return self._released.records.get(record.key, record)
        event = self._configs.history_event(read_event_id(id))
        return None if event is None else self._find_owner(event) or _record_event(event)

    def _find_owner(self, event: HistoryEvent) -> Record | None:
        if found := self._store.find_range(event.id):
            return self._find_record(found[2])
        if (owner := self._released.find_owner(event)) or event.gray is None:
            return owner
        older = self._configs.history_event(event.id - 1)
        return self._find_record(f"event-{older.id}") if older and is_gray_promotion(older, event) else None

    def _read(self, record: Record) -> Change:
        request = self._state[Reviews].get(record.request_number)
        rollout = self._rollouts.get(record.rollout_number)

        def find_events() -> Iterator[HistoryEvent]:
            if not record.number:
                yield from self._released.find_events(request, rollout)
            for ids in reversed(record.ranges):
                yield from read_events(self._configs, *ids)

        filled = record.filled if record.number else self._released.find_filled(record)
        if request is not None and record.state != "done" and rollout is None:
            filled = tuple({each.key: None for each in request.edits if each.action == "value.fill"})
        return Change(
            record if rollout is None else replace(record, reason=rollout.reason),
            lambda: find_items(record, request, find_events()),
            filled,
            request,
            rollout,
            undoes=self._find_record(record.undoes) if record.undoes else None,
            undone_by=self._undone_by.get(record.id),
        )

    def _read_events(self, before_id: int, since_ms: int, wants: Callable[[str], bool]) -> Iterator[HistoryEvent]:
        """Yield events, the newest first. Leave out most of one record's range, and of unwanted namespaces."""
        last_id, unwanted = before_id - 1, set[str]()
        while event := self._configs.history_event(
            self._configs.skip_events(max(0, last_id), unwanted, _PASSED_COUNT_MAX)
        ):
            if event.stamped_ms < since_ms:  # only those before a setback of the time can be younger
                last_id = max((id for id in self._state[Setbacks].event_ids if id < event.id), default=0)
                continue
            yield event
            if not wants(event.namespace):
                unwanted.add(event.namespace)
            found = self._store.find_range(event.id)
            last_id = (found[0] if found else event.id) - 1


def _record_event(event: HistoryEvent) -> Record:
    """Return the record of an event that is a change by itself."""
    return Record(
        (f"event-{event.id}",),
        "config" if event.gray is None else "gray",
        event.stamped_ms,
        event.source_user,
        event.message,
        number=event.id,
        last_id=event.id,
        ranges=((event.id, event.id),),
    )
