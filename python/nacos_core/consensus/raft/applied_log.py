"""The applied part of the log: each write reaches the state machine once, and its outcome the client that waits."""

from abc import ABC, abstractmethod
from collections.abc import Callable
from functools import partial
from typing import Final

from nacos_core._core import EntryRun, Log
from nacos_core.consensus.raft import entries, snapshots
from nacos_core.consensus.raft.configuration import CONFIGURATION_BYTE, Configuration
from nacos_core.consensus.raft.interfaces import StateMachine
from nacos_core.consensus.raft.pending_writes import PendingWrites
from nacos_core.consensus.raft.sessions import Disposition, Sessions
from nacos_core.replication.stream import Stream

APPLY_BYTES: Final = 4 * 1024 * 1024
"""Bytes of entries read from the log at once while applying."""


class AppliedLog(ABC):
    """A base of ``Replica``, which decides when entries are applied. It begins with the snapshot of the log."""

    def __init__(
        self,
        *,
        node_id: str,
        incarnation: int,
        log: Log,
        state_machine: StateMachine,
        writes: PendingWrites,
        schedule: snapshots.Schedule,
        watch_loading: Callable[[], Callable[[int, int], None]],
    ) -> None:
        self.node_id = node_id
        self.sessions = Sessions()
        self.last_applied = 0
        self.applied_bytes = 0
        """Size of the entries and snapshots that were applied since the start."""
        self._watch_loading = watch_loading
        self.restored_index = 0
        """The index of the snapshot from which the state was last restored; 0 if none."""
        self._call: tuple[int, Callable[[], None]] | None = None
        self.applied_configuration: tuple[int, Configuration] | None = None
        self._origin_ids: frozenset[str] = frozenset()
        self._incarnation = incarnation
        self._log = log
        self._state_machine = state_machine
        self.last_stamp_ms = 0
        self._writes = writes
        self._schedule = schedule
        self._restore()

    def call_at(self, index: int, callback: Callable[[], None]) -> None:
        """Call ``callback`` when exactly the entries up to ``index`` are applied. This replaces an earlier request.

        It is not called if the index has been passed, or a snapshot skips it.
        """
        self._call = (index, callback)
        self._call_if_due()

    def apply_rest(self, now: float) -> None:
        """Apply the whole log, committed or not, because it ends here. No client gets an outcome from that.

        Clients may have got a confirmation for any of these entries, because other members had them, too.
        """
        waiting, self._writes = self._writes, PendingWrites()
        try:
            while self.last_applied < self._log.last_index:
                for run in self._log.runs(self.last_applied + 1, self._log.last_index, APPLY_BYTES):
                    self._apply(run, now)
        finally:
            self._writes = waiting

    def freeze(self) -> snapshots.FrozenReplica:
        """Return the applied state, unaffected by later changes."""
        index = self.last_applied
        term = self._log.term_at(index)
        assert term is not None, "the last applied entry must be in the log"
        encode = partial(snapshots.encode, self._describe(), self._state_machine.freeze())
        return snapshots.FrozenReplica(index, term, encode)

    @abstractmethod
    def _handle_own_removal(self, index: int, now: float) -> None:
        """Handle the entry that removes this node."""

    def _call_if_due(self) -> None:
        if self._call is not None and self._call[0] <= self.last_applied:
            (index, callback), self._call = self._call, None
            if index == self.last_applied:
                callback()

    def _apply(self, run: EntryRun, now: float) -> None:
        """Apply writes that are certainly new at once, and all other entries one by one."""
        self._schedule.log_bytes += run.payload_bytes
        self.applied_bytes += run.payload_bytes
        if not self._apply_writes(run):
            for index, _, payload in run.entries():
                assert index == self.last_applied + 1, "entries must be applied in order"
                self.last_applied = index
                self._apply_entry(index, payload, now)

    def _apply_writes(self, run: EntryRun) -> bool:
        """Apply the writes of one origin. Return False and apply nothing if they must go one by one."""
        if run.origin is None or run.stamps[0] < self.last_stamp_ms:
            return False
        node_id, incarnation, oldest_open = run.origin
        sequences = run.sequences
        is_own = node_id == self.node_id and incarnation == self._incarnation
        if is_own and sequences[0] <= self._writes.last_observed:
            return False
        if node_id not in self._origin_ids or not self.sessions.begin_all(node_id, incarnation, sequences, oldest_open):
            return False
        assert run.last_index == self.last_applied + len(run), "entries must be applied in order"
        self.last_applied, self.last_stamp_ms = run.last_index, run.stamps[1]
        outcomes = self._state_machine.apply(run)
        self.sessions.remember_all(node_id, incarnation, sequences, outcomes)
        if is_own:
            self._writes.applied_all(sequences, outcomes)
        return True

    def _apply_entry(self, index: int, payload: bytes, now: float) -> None:
        if not payload:  # a leader's no-op
            return
        if payload[0] == CONFIGURATION_BYTE:
            was_member = self.node_id in self._origin_ids
            self._know_configuration(index, Configuration.decode(payload))
            if was_member and self.node_id not in self._origin_ids:
                self._handle_own_removal(index, now)
            return
        entry = entries.decode(payload)
        if entry.origin_id not in self._origin_ids or self.sessions.begin(entry) is Disposition.DUPLICATE:
            return
        self.last_stamp_ms = max(self.last_stamp_ms, entry.stamped_ms)
        (outcome,) = self._state_machine.apply([(index, self.last_stamp_ms, entry.command)])
        self.sessions.remember(entry, outcome)
        if entry.origin_id == self.node_id and entry.incarnation == self._incarnation:
            self._writes.notify_observer(entry.sequence)
            self._writes.applied(entry.sequence, outcome)

    def _know_configuration(self, index: int, configuration: Configuration) -> None:
        self.applied_configuration = (index, configuration)
        self._origin_ids = frozenset(configuration.node_ids)
        self.sessions.members_are(configuration.node_ids)

    def _describe(self) -> snapshots.Snapshot:
        index, configuration = self.applied_configuration or (0, None)
        return snapshots.Snapshot(
            version=snapshots.SNAPSHOT_VERSION,
            index=self.last_applied,
            configuration_index=index,
            configuration=configuration,
            last_stamp_ms=self.last_stamp_ms,
            sessions=self.sessions.to_data(),
            state=memoryview(b""),
        )

    def _restore(self) -> None:
        """Replace the state by the snapshot of the log, if it has one."""
        if (saved := self._log.open_snapshot()) is None:
            return
        data = Stream.of(saved[2], self._watch_loading())
        snapshot, state = snapshots.read(data)
        self._state_machine.restore(state)
        self.applied_bytes += len(data)
        self.sessions = Sessions.from_data(snapshot.sessions)
        self.last_applied = self.restored_index = snapshot.index
        self.last_stamp_ms = snapshot.last_stamp_ms
        self._schedule.restored(len(data))
        if snapshot.configuration is not None:
            self._know_configuration(snapshot.configuration_index, snapshot.configuration)
