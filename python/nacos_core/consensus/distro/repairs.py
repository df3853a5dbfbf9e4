"""Repair of copies: each copy is compared with its owner's records, and only the differences are transferred.

The comparison descends a tree: first one digest of all records, then 64 digests of parts, then 64 digests for each part
that differs, then keys and versions, and finally the records. Only the owner is asked. Its messages to one node arrive
in order, so its responses and the copy belong to the same moment.
"""

from typing import Final

import msgspec

from nacos_core.consensus.distro.effects import Effect, ListsChanged, Send
from nacos_core.consensus.distro.limits import DISTRO_LEAVES_COUNT, DISTRO_NODES_COUNT
from nacos_core.consensus.distro.messages import (
    Changes,
    Digests,
    DigestsWanted,
    RecordsSent,
    RecordsWanted,
    Verified,
    Verify,
    Versions,
    VersionsWanted,
)
from nacos_core.consensus.distro.records import Records
from nacos_core.consensus.distro.timing import Timing
from nacos_core.limits import DISTRO_BATCH_BYTES_MAX

DISTRO_LEAVES_AT_ONCE: Final = 256
"""Leaves whose records are compared at once. This limits the size of responses."""


_ROOT = (-1,)
_DIGEST_BYTES = 16
_NO_DIGEST = bytes(_DIGEST_BYTES)
_INSTANCE_BYTES = 400
"""Approximate size of an instance in a batch."""


class Checked(msgspec.Struct):
    """The result of the last comparison with a member, for operators."""

    incarnation: int = 0
    revision: int = 0
    is_equal: bool = False
    at: float | None = None
    """Time of the comparison; None: there was none yet."""
    repairs: int = 0
    """Number of comparisons that found differences."""
    repaired_records: int = 0


class _Repair(msgspec.Struct):
    incarnation: int
    progressed_at: float
    leaves_at_once: int
    leaves: tuple[int, ...] = ()
    """Leaves that remain to be compared. The current request covers the first ones."""
    versions: bytes = b""
    """The owner's versions in these leaves."""
    is_counted: bool = False

    @property
    def compared(self) -> tuple[int, ...]:
        return self.leaves[: self.leaves_at_once]


class Repairs:
    """The repairs in progress, at most one per owner."""

    def __init__(self, records: Records, timing: Timing) -> None:
        self._records = records
        self._timing = timing
        self._repairs: dict[str, _Repair] = {}
        self._checked: dict[str, Checked] = {}
        self._leaves_at_once: dict[str, int] = {}
        """By owner: as many as fit into a message, according to its last summary."""

    def checked(self, node_id: str) -> Checked:
        """Return the result of the last comparison with this member."""
        return self._checked.setdefault(node_id, Checked())

    def forget(self, node_id: str) -> None:
        """Abort the repair with a member."""
        self._repairs.pop(node_id, None)

    def shift(self, seconds: float) -> None:
        """Ignore the time for which this node was paused."""
        for repair in self._repairs.values():
            repair.progressed_at += seconds

    def compare(self, owner_id: str, verify: Verify, now: float) -> list[Effect]:
        """Compare the copy with the owner's summary. Confirm it if they are equal, otherwise start a repair."""
        leaf_bytes = 1 + _INSTANCE_BYTES * verify.instances // max(1, min(verify.records, DISTRO_LEAVES_COUNT))
        self._leaves_at_once[owner_id] = max(1, min(DISTRO_LEAVES_AT_ONCE, DISTRO_BATCH_BYTES_MAX // leaf_bytes))
        checked = self.checked(owner_id)
        checked.incarnation, checked.revision, checked.at = verify.incarnation, verify.revision, now
        checked.is_equal = self._summarize_copy(owner_id, verify.incarnation) == (verify.records, verify.digest)
        if checked.is_equal:
            # A repair in progress continues: this summary may have waited here during a pause.
            return [Send(owner_id, Verified(verify.incarnation, verify.revision))]
        current = self._repairs.get(owner_id)
        if (
            current is not None
            and current.incarnation == verify.incarnation
            and now - current.progressed_at < self._timing.verify_seconds / 2
        ):
            return []
        return self.begin(owner_id, verify.incarnation, now)

    def begin(self, owner_id: str, incarnation: int, now: float) -> list[Effect]:
        """Start a repair."""
        self._repairs[owner_id] = _Repair(incarnation, now, self._leaves_at_once.get(owner_id, DISTRO_LEAVES_AT_ONCE))
        return [Send(owner_id, DigestsWanted(incarnation, _ROOT))]

    def progressed_at(self, owner_id: str) -> float | None:
        """Return when the last response of a repair arrived; None: no repair is in progress."""
        repair = self._repairs.get(owner_id)
        return None if repair is None else repair.progressed_at

    def handle_digests(self, owner_id: str, digests: Digests, now: float) -> list[Effect]:
        """Continue with the parts whose digests differ.

        Raises:
            ValueError: the number of digests does not match the parents.
        """
        if len(digests.digests) != len(digests.parents) * DISTRO_NODES_COUNT * _DIGEST_BYTES:
            raise ValueError(f"{len(digests.digests)} bytes of digests for {len(digests.parents)} parents")
        repair = self._repairs.get(owner_id)
        if repair is None or repair.incarnation != digests.incarnation or repair.leaves:
            return []
        repair.progressed_at = now
        different = self._different(owner_id, digests)
        if not different:
            del self._repairs[owner_id]  # the missing changes have arrived meanwhile
            return []
        if digests.parents == _ROOT:
            return [Send(owner_id, DigestsWanted(repair.incarnation, different))]
        repair.leaves = different
        return [Send(owner_id, VersionsWanted(repair.incarnation, repair.compared))]

    def handle_versions(self, owner_id: str, versions: Versions, now: float) -> list[Effect]:
        """Request records that are missing or outdated here, and those that the owner does not have.

        Raises:
            ValueError: the versions are invalid.
        """
        repair = self._repairs.get(owner_id)
        if repair is None or repair.incarnation != versions.incarnation or versions.leaves != repair.compared:
            return []
        found = self._records.differences(owner_id, repair.incarnation, list(versions.leaves), versions.versions)
        repair.progressed_at = now
        if not found.wanted_count and not found.surplus:
            return self._next(owner_id, repair)
        if not repair.is_counted:
            repair.is_counted = True
            self.checked(owner_id).repairs += 1
        repair.versions = versions.versions
        return [Send(owner_id, RecordsWanted(repair.incarnation, repair.compared, found.wanted))]

    def handle_records(
        self, owner_id: str, sent: RecordsSent, now: float, now_ms: int, *, may_drop: bool = True
    ) -> list[Effect]:
        """Apply the received records, then drop those that the owner does not have, if ``may_drop`` is set.

        The order matters: an address that another node has adopted meanwhile is among the received records and now
        belongs to that node. Records that are newer here are sent back to the owner.

        Raises:
            ValueError: the records are invalid.
        """
        repair = self._repairs.get(owner_id)
        if repair is None or repair.incarnation != sent.incarnation or sent.leaves != repair.compared:
            return []
        effects: list[Effect] = []
        repaired = 0
        if sent.batch:
            applied = self._records.apply(sent.batch, now_ms)
            repaired = applied.applied
            if applied.ours:
                effects.append(Send(owner_id, Changes(applied.ours, is_response=True)))
        if may_drop:
            leaves = list(sent.leaves)
            repaired += self._records.drop_surplus(owner_id, repair.incarnation, leaves, repair.versions, now_ms)
        self.checked(owner_id).repaired_records += repaired
        repair.progressed_at = now
        if repaired:
            effects.append(ListsChanged())
        return effects + self._next(owner_id, repair)

    def _next(self, owner_id: str, repair: _Repair) -> list[Effect]:
        repair.leaves = repair.leaves[repair.leaves_at_once :]
        repair.versions = b""
        if repair.leaves:
            return [Send(owner_id, VersionsWanted(repair.incarnation, repair.compared))]
        del self._repairs[owner_id]
        return []

    def _summarize_copy(self, node_id: str, incarnation: int) -> tuple[int, bytes]:
        for owner in self._records.owners():
            if (owner.node_id, owner.incarnation) == (node_id, incarnation):
                return owner.records, owner.digest
        return 0, _NO_DIGEST

    def _different(self, owner_id: str, theirs: Digests) -> tuple[int, ...]:
        different: list[int] = []
        for place, parent in enumerate(theirs.parents):
            ours = self._records.digests(owner_id, theirs.incarnation, parent)
            first = place * DISTRO_NODES_COUNT
            for number in range(DISTRO_NODES_COUNT):
                start = (first + number) * _DIGEST_BYTES
                own_start = number * _DIGEST_BYTES
                if theirs.digests[start : start + _DIGEST_BYTES] != ours[own_start : own_start + _DIGEST_BYTES]:
                    different.append(number if parent < 0 else parent * DISTRO_NODES_COUNT + number)
        return tuple(different)
