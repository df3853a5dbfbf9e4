"""All changes in one order: the records of the features, and the events of the history that belong to none."""

from bisect import bisect_right
from collections.abc import Iterator
from typing import TYPE_CHECKING, Final, NamedTuple

from nacos_core.features.changes import sources
from nacos_core.features.changes.commands import Undos
from nacos_core.features.changes.model import Change
from nacos_core.features.config.bulk_writes import BulkWrites
from nacos_core.features.config.change_sets import Applies
from nacos_core.features.config.history import Setbacks, read_events
from nacos_core.features.naming.instance_log import InstanceLog
from nacos_core.features.review.state import Reviews
from nacos_core.features.rollouts.state import Rollout, Rollouts

if TYPE_CHECKING:
    from nacos_core._core import HistoryEvent
    from nacos_core.common.names import Key
    from nacos_core.replication.state_machine import StateMachine

_NUMBER_CHARACTERS_MAX: Final = 18
_SKIPPED_COUNT_MIN: Final = 100
"""Events are read in portions, so skipping fewer saves nothing."""


class Cursor(NamedTuple):
    """A place in the list. Events have one of their own, because their order is not always that of their times."""

    event_id: int
    """The events before this one follow."""
    rank: tuple[int, ...]
    """The records below this rank follow."""

    def __str__(self) -> str:
        return ".".join(map(str, (self.event_id, *self.rank)))

    @classmethod
    def parse(cls, text: str) -> "Cursor | None":
        """Return the cursor with this text, or None."""
        parts = text.split(".", 6)
        if not (1 < len(parts) <= 6 and all(map(_is_number, parts))):
            return None
        return cls(int(parts[0]), tuple(map(int, parts[1:])))


class Index:
    """The changes at one moment. The caller runs ``build`` to its end before it uses them."""

    def __init__(self, state: "StateMachine") -> None:
        self._state, self._configs = state, state.hub.configs
        self.start = Cursor(0, ())
        self._records: list[Change] = []
        self._by_id: dict[str, Change] = {}
        """An apply or a rollout that a request has started is one change with it, which has both ids."""
        self._approvals: dict[int, list[tuple[Change, set[Key]]]] = {}
        """The applied requests with their configurations, by their time."""
        self._rollouts: dict[Key, list[tuple[Rollout, Change]]] = {}
        self._ranges: list[tuple[int, int, Change]] = []
        """The first and the last id of events of a change."""
        self._undone_by: dict[str, str] = {}

    def build(self) -> Iterator[None]:
        """Read the records in small steps."""
        state, configs = self._state, self._configs
        self.start = Cursor(configs.last_event_id + 1, (2,))
        requests, rollouts, undos = list(state[Reviews]), list(state[Rollouts]), state[Undos].changes
        applies, values = list(state[Applies].records), dict(state[Applies].values)
        bulk_writes, instances = list(state[BulkWrites].records), list(state[InstanceLog].records)
        for request in requests:
            change = self._add(sources.read_request(configs, request))
            if request.stage == "applied":
                self._approvals.setdefault(request.changed_ms, []).append((change, {it.key for it in request.edits}))
            yield
        for applied in applies:
            change = sources.read_apply(applied, values.get(applied.id, ()))
            change.undoes = undos.get(applied.id, change.undoes)
            self._add_apply(change)
            yield
        for rollout in rollouts:
            self._add_rollout(rollout)
            yield
        for bulk_write in bulk_writes:
            change = self._add(sources.read_bulk_write(configs, bulk_write))
            self._ranges += [(*ids, change) for ids in bulk_write.ranges]
            yield
        for record in instances:
            self._add(sources.read_instances(record))
            yield
        self._ranges.sort(key=lambda each: each[0])
        self._records = sorted(dict.fromkeys(self._by_id.values()), key=lambda each: each.rank, reverse=True)
        for change in self._records:
            self._link_undo(change)
            yield

    def _add(self, change: Change) -> Change:
        self._by_id[change.id] = change
        return change

    def _add_apply(self, change: Change) -> None:
        assert change.applied is not None, "it is the change of an apply"
        id, changes = change.id, change.applied.changes
        for approval, _ in self._approvals.get(change.time_ms, ()):
            if approval.request and change.message.endswith(approval.request.origin):
                approval.applied, approval.find_items = change.applied, change.find_items
                approval.undoes, approval.last_event_id = change.undoes, change.last_event_id
                change = approval
                break
        self._by_id[id] = change
        if changes:
            self._ranges.append((changes[0].event_id, changes[-1].event_id, change))

    def _add_rollout(self, rollout: Rollout) -> None:
        change = self._add(sources.read_rollout(self._configs, rollout))
        self._rollouts.setdefault(rollout.key, []).append((rollout, change))
        for approval, keys in self._approvals.get(rollout.started_ms, ()):
            if keys == {rollout.key} and approval.user == change.user and approval.applied is None:
                change.reviewer, change.message = approval.reviewer, change.message or approval.message
                self._by_id[approval.id] = change

    def _link_undo(self, change: Change) -> None:
        """Note a change as the undo of another, unless a newer one has taken it back. Call it for the newest first."""
        change.undone_by = self._undone_by.get(change.id)
        if change.undoes is not None:
            change.undoes = self._by_id[change.undoes].id if change.undoes in self._by_id else change.undoes
            if change.undone_by is None:
                self._undone_by.setdefault(change.undoes, change.id)

    def find(self, id: str) -> Change | None:
        """Return the change with this id. The id of any event finds the change that it belongs to."""
        prefix, _, number = id.partition("-")
        if prefix != "event" or not _is_number(number):
            return self._by_id.get(id)
        if (event := self._configs.history_event(int(number))) is None:
            return None
        if (owner := self._find_owner(event)) is not None:
            return owner
        while (newer := self._configs.history_event(event.id + 1)) and self._continues(event, newer):
            event = newer
        return next(self._read_runs(event.id + 1, 0))[1]

    def scan(self, cursor: Cursor, since_ms: int) -> Iterator[tuple[Change | None, Cursor]]:
        """Yield the changes after a cursor, each with the cursor after it. None is an event of a record.

        Open changes come first, however old they are. Others that are older than ``since_ms`` are left out.
        """
        event_id, rank = cursor
        records = [it for it in reversed(self._records) if it.rank < rank and (it.is_open or it.time_ms >= since_ms)]
        for event, change in self._read_runs(event_id, since_ms):
            while records and records[-1].rank >= (0, event.stamped_ms, event.id):
                rank = records[-1].rank
                yield records.pop(), Cursor(event_id, rank)
            event_id = event.id if change is None else change.number
            yield change, Cursor(event_id, rank)
        yield from ((each, Cursor(0, each.rank)) for each in reversed(records))

    def _read_runs(self, before_id: int, since_ms: int) -> "Iterator[tuple[HistoryEvent, Change | None]]":
        """Yield the newest event of each run of joined events with their change, and each event of a record."""
        events = self._read_events(before_id, since_ms)
        event = next(events, None)
        while event is not None:
            run, is_free = [event], self._find_owner(event) is None
            while (event := next(events, None)) and is_free and self._continues(run[-1], event):
                run.append(event)
            change = sources.read_run(run) if is_free else None
            if change is not None:
                change.undone_by = self._undone_by.get(change.id)
            yield run[0], change

    def _read_events(self, before_id: int, since_ms: int) -> "Iterator[HistoryEvent]":
        """Yield events, the newest first, but only the first of a long range that belongs to one record."""
        last_id = before_id - 1
        while last_id > 0:
            for event in read_events(self._configs, 1, last_id):
                if event.stamped_ms < since_ms:  # only those before a setback of the time can be younger
                    last_id = max((id for id in self._state[Setbacks].event_ids if id < event.id), default=0)
                    break
                yield event
                if (found := self._find_range(event.id)) and event.id - found[0] >= _SKIPPED_COUNT_MIN:
                    last_id = found[0] - 1
                    break
            else:
                return

    def _continues(self, event: "HistoryEvent", other: "HistoryEvent") -> bool:
        return sources.are_joined(event, other) and self._find_owner(other) is None

    def _find_range(self, event_id: int) -> tuple[int, int, Change] | None:
        at = bisect_right(self._ranges, event_id, key=lambda each: each[0])
        return self._ranges[at - 1] if at and event_id <= self._ranges[at - 1][1] else None

    def _find_owner(self, event: "HistoryEvent") -> Change | None:
        if found := self._find_range(event.id):
            return found[2]
        key = sources.key_of(event)
        for rollout, change in self._rollouts.get(key, ()):
            if sources.is_of_rollout(rollout, event):
                return change
        for change, keys in self._approvals.get(event.stamped_ms, ()):
            assert change.request is not None, "it is the change of a request"
            if key in keys and sources.is_of_request(
                change.request, event.stamped_ms, event.source_user, event.message
            ):
                return change
        return None


def _is_number(text: str) -> bool:
    return text.isascii() and text.isdecimal() and len(text) <= _NUMBER_CHARACTERS_MAX
