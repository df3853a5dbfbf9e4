"""The records as 0.3.0 stores and limits them. Old snapshots and old entries of the log have this form.

That version records only applies, bulk writes and changes of instances, each kind by itself.
"""

from collections.abc import Iterable, Iterator
from typing import Final, cast

import msgspec
from msgspec.structs import replace

from nacos_core.common.names import Key
from nacos_core.features.changes.store.records import ConfigItem, InstanceItems, Record, ValueItem
from nacos_core.replication.commands import encode
from nacos_core.results.changes import BulkKind

LIMITS: Final = {"apply": (200, 20_000), "bulk": (200, 20_000), "instance": (1000, 2 * 1024 * 1024)}
"""By the prefix of the id: the number of records, and the sum of ``_measure``."""


class _Apply(msgspec.Struct, frozen=True, array_like=True):
    id: int
    time_ms: int
    user: str | None
    message: str
    configs: tuple[ConfigItem, ...]
    undoes: int = 0


class _BulkWrite(msgspec.Struct, frozen=True, array_like=True):
    id: int
    time_ms: int
    kind: BulkKind
    user: str | None
    message: str
    ranges: tuple[tuple[int, int], ...]
    """The newest first."""


class _Instances(msgspec.Struct, frozen=True, array_like=True):
    id: int
    time_ms: int
    service: Key
    user: str | None
    message: str
    edits: msgspec.Raw
    is_complete: bool
    undoes: int
    bytes_count: int


class ReleasedRecords(msgspec.Struct):
    """The pieces of a snapshot."""

    applies: list[_Apply] = []
    applied_values: dict[int, tuple[ValueItem, ...]] = {}
    undone_changes: dict[int, str] = {}
    bulk_writes: list[_BulkWrite] = []
    instance_records: list[_Instances] = []

    def add(self, record: Record) -> None:
        """Add as much of a record as this form holds."""
        time_ms, user, message = record.time_ms, record.user, record.message
        undone_prefix, _, undone_number = record.undoes.partition("-")
        if id := record.apply_number:
            undoes = int(undone_number) if undone_prefix == "apply" else 0
            self.applies.append(_Apply(id, time_ms, user, message, record.configs, undoes))
            if record.values:
                self.applied_values[id] = record.values
            if record.undoes and not undoes:
                self.undone_changes[id] = record.undoes
        elif id := record.bulk_number:
            kind = cast("BulkKind", record.kind)
            self.bulk_writes.append(_BulkWrite(id, time_ms, kind, user, message, record.ranges[::-1]))
        elif (items := record.instances) is not None:
            head = record.instance_number, time_ms, items.service, user, message, msgspec.Raw(items.edits)
            self.instance_records.append(
                _Instances(*head, items.is_complete, int(undone_number or 0), _measure(record))
            )

    def read(self) -> Iterator[Record]:
        """Yield the records of each kind, the oldest first."""
        for record in self._read_kinds():
            yield replace(record, last_id=record.ranges[-1][1]) if record.ranges else record

    def _read_kinds(self) -> Iterator[Record]:
        for each in self.applies:
            values, configs = self.applied_values.get(each.id, ()), each.configs
            yield Record(
                (f"apply-{each.id}",),
                "value" if values and not configs else "apply",
                each.time_ms,
                each.user,
                each.message,
                undoes=f"apply-{each.undoes}" if each.undoes else self.undone_changes.get(each.id, ""),
                ranges=((configs[0].event_id, configs[-1].event_id),) if configs else (),
                configs=configs,
                values=values,
            )
        for bulk in self.bulk_writes:
            names = (f"bulk-{bulk.id}",)
            yield Record(names, bulk.kind, bulk.time_ms, bulk.user, bulk.message, ranges=bulk.ranges[::-1])
        for old in self.instance_records:
            yield Record(
                (f"instance-{old.id}",),
                "instance",
                old.time_ms,
                old.user,
                old.message,
                undoes=f"instance-{old.undoes}" if old.undoes else "",
                instances=InstanceItems(old.service, bytes(old.edits), old.is_complete),
            )


def reduce(record: Record) -> Record | None:
    """Return a record as a member would have it after it has loaded a snapshot; None if that lacks it."""
    saved = ReleasedRecords()
    saved.add(record)
    return next(saved.read(), None)


def find_surplus(records: Iterable[Record], prefix: str) -> list[Record]:
    """Return the records of one kind that are beyond its limits. The newest always stays."""
    own = [each for each in records if each.key.startswith(prefix)]
    count_max, room = LIMITS[prefix]
    for count, each in enumerate(reversed(own)):
        room -= _measure(each)
        if count and (count >= count_max or room < 0):
            return own[:-count]
    return []


def _measure(record: Record) -> int:
    if (items := record.instances) is not None:
        return len(encode((items.service, record.user, record.message, msgspec.Raw(items.edits))))
    return len(record.configs) + len(record.values) or len(record.ranges)
