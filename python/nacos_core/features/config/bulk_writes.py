"""Records of imports, clones and removals of many configurations, which the history has as single events."""

from typing import TYPE_CHECKING, Final, Literal, TypeAlias

import msgspec

from nacos_core.replication.commands import Command, Parts, RawOutcome, ResourceKey

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

BULK_WRITES_KEPT_COUNT: Final = 200
RANGES_KEPT_COUNT: Final = 20_000
"""Ranges of events in all records. All members must use the same limits."""

BulkKind: TypeAlias = Literal["import", "clone", "removal"]


class BulkWrite(msgspec.Struct, frozen=True, array_like=True):
    """The record of a bulk write."""

    id: int
    written_ms: int
    kind: BulkKind
    user: str | None
    message: str
    ranges: list[tuple[int, int]]
    """The first and the last id of its events, the newest first. Other writes may have events between the ranges."""


class SavedBulkWrites(msgspec.Struct):
    """The pieces of a snapshot."""

    bulk_writes: list[BulkWrite] = []


class BulkWrites:
    """The latest records, the oldest first."""

    saved_type = SavedBulkWrites

    def __init__(self) -> None:
        self.records: list[BulkWrite] = []

    def save(self) -> SavedBulkWrites:
        """See ``snapshot.Stored``."""
        return SavedBulkWrites(list(self.records))

    def restore(self, saved: SavedBulkWrites) -> None:
        """See ``snapshot.Stored``."""
        self.records = list(saved.bulk_writes)


class NoteBulkWrite(Command, frozen=True, tag="config.bulk"):
    """Add a record, and forget the oldest ones beyond the limits."""

    min_version = 3
    need = "nothing"

    kind: BulkKind
    user: str | None
    message: str
    ranges: list[tuple[int, int]]

    def parts(self, state: "StateMachine") -> Parts:
        return (ResourceKey("bulk write"),)

    def apply(self, state: "StateMachine", index: int, now_ms: int) -> RawOutcome:
        records = state[BulkWrites].records
        id = records[-1].id + 1 if records else 1
        records.append(BulkWrite(id, now_ms, self.kind, self.user, self.message, self.ranges))
        count = sum(len(each.ranges) for each in records)
        while len(records) > BULK_WRITES_KEPT_COUNT or (count > RANGES_KEPT_COUNT and len(records) > 1):
            count -= len(records.pop(0).ranges)
        return id
