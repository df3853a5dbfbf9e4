"""All records of the past in the replicated state: their sizes, and the commands that delete some."""

from collections.abc import Collection, Iterator, Sequence
from itertools import batched, pairwise
from typing import TYPE_CHECKING, Any, Final, Literal, NamedTuple

from nacos_core import _core
from nacos_core.features.changes.review.state import Reviews
from nacos_core.features.changes.store.records import Record
from nacos_core.features.changes.store.state import RECORDS_COUNT_MAX, ChangeStore
from nacos_core.features.cluster.memory.commands import ForgetPast
from nacos_core.features.cluster.memory.rules import Usage
from nacos_core.features.values.state import REMOVED_KEPT_COUNT, VERSIONS_KEPT_COUNT, Value, ValueRevision, Values
from nacos_core.replication.retention import OldRecord, Tiers

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

FORGOTTEN_AT_ONCE_COUNT: Final = 500
WRITERS_SHOWN_COUNT: Final = 5
_RECORD_BYTES: Final = 1200
_ITEM_BYTES: Final = 420
"""With ``Record.bytes_count``, these two come close to ``footprint``, which is too slow for each record."""
_VERSION_BYTES: Final = 470


class _Listed(NamedTuple):
    """An old record outside the history of configurations."""

    field: Literal["changes", "versions", "request_ids"]
    id: Any
    """As that field of ``ForgetPast`` takes it."""
    record: OldRecord
    expires: bool = False
    """It goes after the retention time even if there is room."""


class Survey:
    """The state at one moment. The methods are slow, and may run in another thread."""

    def __init__(self, state: StateMachine, since_ms: int) -> None:
        self._frozen, self._since_ms = state.freeze(), since_ms
        self._changes = list(state[ChangeStore])
        saved = state[Values].save()
        self._values = saved.values + saved.former_secrets
        self._requests = state[Reviews].closed()

    def measure(self) -> Usage:
        """Return what takes the room."""
        footprint, listed = self._frozen.measure(), self._list()
        past = self._rank(listed)
        surplus_bytes = footprint.surplus_bytes + sum(each.record.bytes_count for each in listed)
        return Usage(
            bytes_count=footprint.bytes_count,
            surplus_bytes=surplus_bytes,
            configs_bytes=max(0, footprint.configs_bytes - footprint.surplus_bytes),
            tiers=Tiers(*past.count_bytes()),
            writers=tuple(past.list_writers(WRITERS_SHOWN_COUNT)),
            expiry_ms=min((each.record.time_ms for each in listed if each.expires), default=None),
        )

    def plan(
        self, missing_bytes: int, needed_ids: Collection[int], needed_numbers: Collection[int] = ()
    ) -> list[ForgetPast]:
        """Return commands that delete the expired records, and free this many bytes.

        Args:
            needed_ids, needed_numbers: the events and the changes that stay.
        """
        needed_names = {each.key for each in self._changes if each.number in needed_numbers}
        listed = [each for each in self._list() if each.id not in needed_names]
        event_ids, positions = _select(self._rank(listed), missing_bytes, needed_ids)
        expired = (at for at, each in enumerate(listed) if each.expires and each.record.time_ms < self._since_ms)
        commands = [ForgetPast(some) for some in _split(event_ids)]
        for some in _split(sorted({*positions, *expired})):
            commands.append(ForgetPast())
            for at in some:
                getattr(commands[-1], listed[at].field).append(listed[at].id)
        return commands

    def _rank(self, listed: list[_Listed]) -> _core.Past:
        return _core.Past((each.record for each in listed), self._since_ms, self._frozen.stores)

    def _list(self) -> list[_Listed]:
        # No undo needs a closed request, so it counts as expired.
        listed = [
            _Listed("request_ids", each.id, OldRecord(each.author or "", f"request-{each.id}", 0, each.bytes_count))
            for each in self._requests
        ]
        return [*listed, *_list_changes(self._changes), *_list_versions(self._values), *_list_removed(self._values)]


def _select(past: _core.Past, missing_bytes: int, needed_ids: Collection[int]) -> tuple[list[int], list[int]]:
    """Return the events and the positions of other records that give way. Needed events must not shield the rest."""
    all_bytes = sum(past.count_bytes())
    while True:
        selected, positions = past.select(missing_bytes)
        event_ids = [each for each in selected if each not in needed_ids]
        if event_ids or positions or not 0 < missing_bytes < all_bytes:
            return event_ids, positions
        missing_bytes *= 2


def _list_changes(records: Sequence[Record]) -> Iterator[_Listed]:
    for at, each in enumerate(records):
        if each.is_open:
            continue
        items_count = len(each.configs) + len(each.values) + len(each.filled) + bool(each.instances)
        size = each.bytes_count + _RECORD_BYTES + _ITEM_BYTES * items_count
        operations = {it.operation for it in each.configs} | {it.operation for it in each.values}
        is_removal = each.kind == "removal" or "D" in operations
        record = OldRecord(each.user or "", _name_object(each), each.time_ms, size, is_removal)
        yield _Listed("changes", each.names[0], record, expires=at < len(records) - RECORDS_COUNT_MAX)


def _name_object(record: Record) -> str:
    """Return a text that is the same for repetitions of a change."""
    if record.instances is not None:
        return "/".join(record.instances.service)
    names = ["/".join(it.key) for it in record.configs] + [f"{it.namespace}/{it.name}" for it in record.values]
    return " ".join((record.kind, *names))


def _list_versions(values: Sequence[Value]) -> Iterator[_Listed]:
    """An old text belongs to the change that has replaced it. Masking needs the last texts of a secret."""
    for value in (each for each in values if not each.is_removed):
        for at, (by, old) in enumerate(pairwise(value.versions), 1):
            if (expires := at >= VERSIONS_KEPT_COUNT) or not value.is_secret:
                record = OldRecord(by.user or "", value.reference, by.changed_ms, _count_bytes(old))
                yield _Listed("versions", (value.reference, old.revision), record, expires)


def _list_removed(values: Sequence[Value]) -> Iterator[_Listed]:
    removed = sorted((each for each in values if each.is_removed), key=lambda each: -each.current.revision)
    for at, value in enumerate(removed):
        if (expires := at >= REMOVED_KEPT_COUNT) or not value.is_secret:
            by, size = value.current, sum(map(_count_bytes, value.versions))
            record = OldRecord(by.user or "", value.reference, by.changed_ms, size, is_removal=True)
            yield _Listed("versions", (value.reference, by.revision), record, expires)


def _count_bytes(version: ValueRevision) -> int:
    return _VERSION_BYTES + len(version.text or "") + len(version.message)


def _split(numbers: list[int]) -> Iterator[list[int]]:
    return map(list, batched(numbers, FORGOTTEN_AT_ONCE_COUNT, strict=False))
