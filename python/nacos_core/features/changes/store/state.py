"""The store of changes. While an entry of the log is applied, all that it causes is collected for one record."""

from bisect import bisect_right, insort
from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, Final, TypedDict, Unpack

import msgspec
from msgspec.structs import replace

from nacos_core.common.names import Key
from nacos_core.features.changes.store.reasons import StoredReason
from nacos_core.features.changes.store.records import ConfigItem, InstanceItems, Record, ValueItem
from nacos_core.old_data import limited_records
from nacos_core.old_data.rules import rules_at
from nacos_core.replication.era_ids import skip_to_era
from nacos_core.replication.versions import VersionState
from nacos_core.results.changes import Kind, State

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

RECORDS_COUNT_MAX: Final = 5000
RECORDS_BYTES_MAX: Final = 8 * 1024 * 1024
"""Before ``Rules.history_lasts``, the oldest closed records go beyond one of these limits, until a tenth is free.
Afterwards, this number of records stays even after the retention time."""
_NUMBER_CHARACTERS_MAX: Final = 18
_COUNTED: Final = ("apply", "bulk", "instance", "rollout")
"""The counters that jump with an era. Rollouts count by themselves, so theirs is only a lower bound."""
_GAP: Final = "skipped-after-"
"""With the last id before an era, it names the counter that has the last skipped id. 0.4.0 keeps unknown counters."""


class Fields(TypedDict, total=False):
    """The fields of a ``Record`` that commands set."""

    time_ms: int
    message: str
    state: State
    reviewer: str
    reason: StoredReason
    is_override: bool
    undoes: str
    ranges: tuple[tuple[int, int], ...]
    configs: tuple[ConfigItem, ...]
    values: tuple[ValueItem, ...]
    filled: tuple[Key, ...]
    instances: InstanceItems


class _Draft(msgspec.Struct):
    """The notes of the entry that is being applied."""

    names: list[str] = []
    origin: tuple[Kind, str | None, str] | None = None
    fields: Fields = msgspec.field(default_factory=Fields)
    number: int = 0
    forced: tuple[str, ...] = ()


class SavedChanges(limited_records.ReleasedRecords):
    """The pieces of a snapshot."""

    change_records: list[Record] = msgspec.field(default_factory=list)
    change_counters: dict[str, int] = msgspec.field(default_factory=dict)
    forced_codes: dict[str, tuple[str, ...]] = msgspec.field(default_factory=dict)


class ChangeStore:
    """The records of the latest changes. It is a ``state_machine.EntryObserver``."""

    saved_type = SavedChanges

    def __init__(self, state: StateMachine) -> None:
        self._configs, self._versions = state.hub.configs, state[VersionState]
        self._draft: _Draft | None = None
        self._after_id = 0
        self._latest_names: Sequence[str] = ()
        self._records: dict[str, Record] = {}
        """By their first name."""
        self._keys: dict[str, str] = {}
        """The first name for each id."""
        self._ranges: list[tuple[int, int, str]] = []
        self._bytes_count = 0
        self._counters: dict[str, int] = {}
        self._forced: dict[str, tuple[str, ...]] = {}
        """By the first name. Few changes have any, and a record keeps the bytes that members of 0.8.0 give it."""

    # --- reading

    def __iter__(self) -> Iterator[Record]:
        return iter(list(self._records.values()))

    @property
    def is_numbering(self) -> bool:
        """Whether changes get numbers. Until then only the kinds that 0.3.0 knows are recorded."""
        return rules_at(self._versions.used).numbers_changes

    def find(self, id: str) -> Record | None:
        """Return the record with any of its ids, or with that of one of its events."""
        if id in self._keys:
            return self._records[self._keys[id]]
        found = self.find_range(read_event_id(id))
        return None if found is None else self._records[found[2]]

    def find_id(self, name: str) -> str:
        """Return the id that people see for a name such as ``request-3``."""
        if (record := self.find(name)) is not None:
            return record.id
        return f"change-{event_id}" if (event_id := read_event_id(name)) else name

    def name_in_messages(self, name: str) -> str:
        """Return the id of a change for a message in the history; empty while such messages have older numbers."""
        return self.find_id(name) if rules_at(self._versions.used).has_ids_in_messages else ""

    def find_latest(self) -> tuple[str, State] | None:
        """Return id and state of the change to which the entry that has just ended belongs; None if it has none."""
        first_event = [f"change-{self._after_id + 1}"] if self._configs.last_event_id > self._after_id else []
        names = [*self._latest_names, *first_event]
        for name in names:
            if (record := self.find(name)) is not None:
                return record.id, record.state
        if not names:
            return None
        # A single event has no record. Before ``is_numbering``, rollouts have none either.
        return names[0], "running" if names[0].startswith("rollout-") else "done"

    def find_range(self, event_id: int) -> tuple[int, int, str] | None:
        """Return the range of a record that contains an event, with a name of that record."""
        at = bisect_right(self._ranges, event_id, key=lambda each: each[0])
        return self._ranges[at - 1] if at and event_id <= self._ranges[at - 1][1] else None

    def is_reserved(self, id: int) -> bool:
        """Return whether no event has ever had this id, because it is the number of a change."""
        return f"change-{id}" in self._keys and self.find_range(id) is None

    def count_reserved(self, after_id: int) -> int:
        """Return how many of the later ids are reserved or skipped."""
        skipped_count = sum(max(0, last - max(before, after_id)) for before, last in self._list_gaps())
        records = self._records.values()
        return skipped_count + sum(each.number > after_id and self.is_reserved(each.number) for each in records)

    def find_next_ids(self, after_id: int) -> tuple[int, int]:
        """Return the next run of ids that no era has skipped: the id before its first one, and its last one."""
        for before, last in self._list_gaps():
            if after_id < before:
                return after_id, before
            after_id = max(after_id, last)
        return after_id, self._configs.last_event_id

    def _list_gaps(self) -> list[tuple[int, int]]:
        counters = self._counters.items()
        return sorted((int(name.removeprefix(_GAP)), last) for name, last in counters if name.startswith(_GAP))

    def list_forced(self, record: Record) -> tuple[str, ...]:
        """Return the codes of the objections that the author or the reviewer of a change has overridden."""
        return self._forced.get(record.key, ())

    def last_number(self, prefix: str) -> int:
        """Return the latest result of ``take_number``."""
        return self._counters.get(prefix, 0)

    # --- for commands, once they know that they are not refused

    def take_number(self, prefix: str) -> int:
        """Name the present change by the next id of an ``apply``, a ``bulk`` write or an ``instance``; return that."""
        number = self._counters[prefix] = self.last_number(prefix) + 1
        self.join(f"{prefix}-{number}")
        return number

    def join(self, name: str) -> None:
        """Make the present entry a part of the change with this name, or give a new change this name."""
        self._open().names.append(name)

    def has_joined(self, prefix: str) -> bool:
        """Return whether the present entry has got a name with this prefix."""
        return self._draft is not None and any(each.startswith(f"{prefix}-") for each in self._draft.names)

    def describe(self, kind: Kind, user: str | None, message: str) -> None:
        """Set kind, author and reason in case the present change is a new one."""
        self._open().origin = kind, user, message

    def note(self, **fields: Unpack[Fields]) -> None:
        """Set fields of the present change."""
        self._open().fields.update(fields)

    def note_forced(self, codes: tuple[str, ...]) -> None:
        """Add to ``list_forced`` of the present change."""
        self._open().forced = codes

    def adopt(self, event_ids: Iterable[int]) -> None:
        """Give a new record the earlier events of a change that has begun before ``is_numbering``."""
        ids = (each for each in event_ids if each <= self._after_id and self.find_range(each) is None)
        self.note(ranges=tuple((each, each) for each in sorted(ids)))

    def identify(self) -> str:
        """Return the id of the present change. Call it after ``join`` and the last event, if ``is_numbering``."""
        draft = self._open()
        if (earlier := self._find_earlier(draft)) is not None:
            return earlier.id
        draft.number = draft.number or self._configs.reserve_id()
        return f"change-{draft.number}"

    def forget(self, name: str) -> None:
        """Close a change whose items are gone, such as a deleted draft. Its record only keeps its number."""
        if (record := self.find(name)) is not None and record.is_open:
            self._add(replace(record, state="withdrawn"))

    def delete(self, names: Iterable[str]) -> list[Record]:
        """Delete the closed records with these first names, and return them."""
        found = [each for each in map(self._records.get, dict.fromkeys(names)) if each is not None and not each.is_open]
        self._remove(found)
        return found

    def restate(self, name: str, state: State, reason: str = "") -> None:
        """Set the state of a change outside an entry of the log."""
        if (record := self.find(name)) is not None:
            self._add(replace(record, state=state, reason=reason))

    def rename_user(self, id: str, user: str, name: str) -> None:
        """Replace a user's name in one change, as its author and as its reviewer."""
        if (record := self.find(id)) is not None:
            self._add(replace(record, **{each: name for each in ("user", "reviewer") if getattr(record, each) == user}))

    def _open(self) -> _Draft:
        self._draft = self._draft or _Draft()
        return self._draft

    # --- for the state machine

    def begin_era(self, state: StateMachine, era: int) -> None:
        """See ``EraObserver``."""
        last_id = self._configs.last_event_id
        self._configs.skip_ids(skip_to_era(last_id, era))
        if self.is_numbering:  # otherwise no snapshot has the counters
            self._counters[f"{_GAP}{last_id}"] = self._configs.last_event_id
            for prefix in _COUNTED:
                self._counters[prefix] = skip_to_era(self.last_number(prefix), era)

    def begin_entry(self) -> None:
        """See ``EntryObserver``."""
        self._after_id, self._draft = self._configs.last_event_id, None
        self._latest_names = ()

    def end_entry(self, now_ms: int) -> None:
        """See ``EntryObserver``."""
        draft, count = self._draft, self._configs.last_event_id - self._after_id
        if draft is None and count < 2:  # the frequent case
            return
        draft, self._draft = draft or _Draft(), None
        self._latest_names = draft.names
        if self.is_numbering:
            self._record(draft, count, now_ms)
        elif draft.origin is not None:
            kind, user, message = draft.origin
            record = replace(Record(tuple(draft.names), kind, now_ms, user, message), **draft.fields)
            if (reduced := limited_records.reduce(record)) is not None:
                self._add(reduced)
                self._remove(limited_records.find_surplus(self, reduced.first_kind))

    def _record(self, draft: _Draft, ids_count: int, now_ms: int) -> None:
        events_count = ids_count - bool(draft.number)  # ``identify`` is called after the last event
        earlier = self._find_earlier(draft)
        if (record := earlier or self._begin_record(draft, now_ms)) is None:
            return
        names = (*record.names, *(each for each in draft.names if not read_event_id(each)))
        if draft.forced:
            self._forced[record.key] = tuple(sorted({*self.list_forced(record), *draft.forced}))
        record = replace(record, names=tuple(dict.fromkeys(names)), **draft.fields)
        if events_count:
            record = replace(record, ranges=_extend(record.ranges, self._after_id + 1, self._after_id + events_count))
        elif record == earlier:
            return
        # A new number is never that of one of its events, which would pass for the whole once the record is gone.
        number = record.number or draft.number or self._configs.reserve_id()
        self._add(replace(record, number=number, last_id=self._configs.last_event_id))
        is_over = len(self._records) > RECORDS_COUNT_MAX or self._bytes_count > RECORDS_BYTES_MAX
        if is_over and not rules_at(self._versions.used).history_lasts:
            self._trim(record.key)

    def _find_earlier(self, draft: _Draft) -> Record | None:
        return next(filter(None, map(self.find, draft.names)), None)

    def _begin_record(self, draft: _Draft, now_ms: int) -> Record | None:
        """Return a new record. The events describe one that no command has described."""
        if draft.origin is not None and draft.names:
            kind, user, message = draft.origin
            return Record((draft.names[0],), kind, now_ms, user, message)
        last_id = self._configs.last_event_id
        events = self._configs.events_before(last_id + 1, last_id - self._after_id)
        events = [each for each in events if each.id > self._after_id]
        continued = self._configs.history_event(read_event_id(draft.names[0])) if draft.names else None
        if not events:
            return None
        first = continued or events[-1]
        formal = {(each.namespace, each.group, each.data_id) for each in (first, *events) if each.gray is None}
        kind = "gray" if not formal else "config" if len(formal) == 1 else "apply"
        record = Record((f"event-{first.id}",), kind, first.stamped_ms, first.source_user, first.message)
        return record if continued is None else replace(record, number=first.id, ranges=((first.id, first.id),))

    def _add(self, record: Record) -> None:
        key = record.key
        old = self._records.get(key)
        self._records[key] = record
        self._bytes_count += record.bytes_count - (old.bytes_count if old else 0)
        self._keys.update(dict.fromkeys((record.id, *record.names), key))
        known_count = len(old.ranges) if old else 0
        if old and known_count:  # the last one may have grown
            at = bisect_right(self._ranges, old.ranges[-1][0], key=lambda each: each[0]) - 1
            self._ranges[at] = (*record.ranges[known_count - 1], key)
        for each in record.ranges[known_count:]:
            insort(self._ranges, (*each, key))

    def _remove(self, records: list[Record]) -> None:
        for each in records:
            del self._records[each.key]
            self._forced.pop(each.key, None)
            self._bytes_count -= each.bytes_count
            for name in (each.id, *each.names):
                self._keys.pop(name, None)
        if records:
            self._ranges = [each for each in self._ranges if each[2] in self._records]

    def _trim(self, newest_key: str) -> None:
        closed = (each for key, each in self._records.items() if not each.is_open and key != newest_key)
        count = len(self._records) - RECORDS_COUNT_MAX * 9 // 10
        bytes_count, surplus = self._bytes_count - RECORDS_BYTES_MAX * 9 // 10, list[Record]()
        for each in sorted(closed, key=lambda it: (it.order, it.time_ms, it.names)):
            if len(surplus) >= count and bytes_count <= 0:
                break
            surplus.append(each)
            bytes_count -= each.bytes_count
        self._remove(surplus)

    # --- snapshots

    def save(self) -> SavedChanges:
        """See ``snapshot.Stored``."""
        if self.is_numbering:
            return SavedChanges(
                change_records=list(self), change_counters=dict(self._counters), forced_codes=dict(self._forced)
            )
        saved = SavedChanges()
        for each in self:
            saved.add(each)
        return saved

    def restore(self, saved: SavedChanges) -> None:
        """See ``snapshot.Stored``."""
        self._remove(list(self))
        self._counters, self._forced = dict(saved.change_counters), dict(saved.forced_codes)
        for each in saved.read():
            self._counters[each.first_kind] = each.first_number
            self._add(each)
        for each in saved.change_records:
            self._add(each)


def read_event_id(id: str) -> int:
    """Return the event that an id may name; 0 if it cannot name one."""
    prefix, _, number = id.partition("-")
    return int(number) if prefix in ("event", "change") and is_number(number) else 0


def is_number(text: str) -> bool:
    """Return whether a text is a whole number that fits into 64 bits."""
    return text.isascii() and text.isdecimal() and len(text) <= _NUMBER_CHARACTERS_MAX


def _extend(ranges: tuple[tuple[int, int], ...], first: int, last: int) -> tuple[tuple[int, int], ...]:
    if ranges and ranges[-1][1] == first - 1:
        return *ranges[:-1], (ranges[-1][0], last)
    return *ranges, (first, last)
