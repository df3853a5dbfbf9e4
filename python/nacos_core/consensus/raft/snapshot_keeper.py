"""The snapshots of a replica: it takes them, sends them to followers, and installs those of a leader or a new era."""

from abc import abstractmethod
from collections.abc import Callable
from functools import partial

import msgspec

from nacos_core._core import Log
from nacos_core.consensus.raft import eras, snapshots
from nacos_core.consensus.raft.applied_log import AppliedLog
from nacos_core.consensus.raft.configuration import Configuration
from nacos_core.consensus.raft.effects import (
    Effect,
    EntriesUnreadable,
    InstallKeptSnapshot,
    KeepSnapshotPiece,
    SendSnapshot,
    SnapshotWanted,
    TookOver,
)
from nacos_core.consensus.raft.events import Event, SnapshotInstalled
from nacos_core.consensus.raft.interfaces import StateMachine
from nacos_core.consensus.raft.jobs import BeginEra, Job, LoadSnapshot, RestoreSnapshot, SaveSnapshot
from nacos_core.consensus.raft.machine import Machine
from nacos_core.consensus.raft.messages import ReplicaMessage
from nacos_core.consensus.raft.pending_writes import PendingWrites
from nacos_core.consensus.raft.progress import ProgressState
from nacos_core.errors import NotReady
from nacos_core.replication.stream import Sliceable


class SnapshotKeeper(AppliedLog):
    """The base of ``Replica`` that turns the effects about snapshots into jobs for the driver, and ends these jobs."""

    machine: Machine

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
        super().__init__(
            node_id=node_id,
            incarnation=incarnation,
            log=log,
            state_machine=state_machine,
            writes=writes,
            schedule=schedule,
            watch_loading=watch_loading,
        )
        self.disk_full = ""
        """The error of the log while the disk is full, else ""."""
        self._no_room_for_snapshot = ""
        self._outbox: list[tuple[str, ReplicaMessage]] = []
        self._jobs: list[Job] = []
        self._incoming = snapshots.Incoming()
        self._to_restore: RestoreSnapshot | BeginEra | None = None
        self._outgoing = snapshots.Outgoing()

    @abstractmethod
    def _step(self, event: Event, now: float) -> None:
        """Pass an event to the machine, and carry out its effects."""

    @property
    def is_repairing(self) -> bool:
        """Whether the applied state is wrong and waits for a snapshot of the leader; see ``repair``."""
        return bool(self.machine.state.wanted_snapshot_index)

    def find_divergence(self, incoming: Configuration | None) -> eras.Divergence | None:
        """Return where this log has changes that the snapshot with this configuration may lack, if it has any."""
        own = self.machine.state.configuration
        if own is None or incoming is None:
            return None
        return eras.find_divergence(self._log, own.takeovers, incoming.takeovers)

    @property
    def is_saving(self) -> bool:
        """Whether a snapshot is being saved."""
        return self._schedule.is_saving

    def take_snapshot(self, dropped_index: int | None = None) -> bool:
        """Take a snapshot of the applied state now. Return False if the latest snapshot already contains it.

        With ``dropped_index``, take it in any case, and keep no applied entry up to that index.

        Raises:
            NotReady: a snapshot is already being taken or installed.
        """
        if not self._may_take_snapshot():
            raise NotReady("a snapshot is being taken or installed already, try again later")
        if dropped_index is None and self.last_applied <= self._log.snapshot_index and not self._schedule.is_damaged:
            return False
        self._take_snapshot(dropped_index=dropped_index or 0)
        return True

    def take_jobs(self) -> list[Job]:
        """Return and clear the jobs to run in the background."""
        jobs, self._jobs = self._jobs, []
        return jobs

    # --- finished jobs ---------------------------------------------------------------------------------------------

    def snapshot_loaded(self, snapshot: tuple[int, int, Sliceable] | None) -> None:
        """Finish ``LoadSnapshot`` with index, term and data of the snapshot."""
        self._outgoing.loaded(snapshot)
        self._outbox += self._outgoing.take_pieces()

    def snapshot_unreadable(self) -> None:
        """Finish a failed ``LoadSnapshot``. The next request of a follower gets a new snapshot of the applied state."""
        self._outgoing.loaded(None)
        self._schedule.is_damaged = True

    def snapshot_saved(self, size_bytes: int) -> None:
        """Finish ``SaveSnapshot``."""
        self._schedule.saved(size_bytes)
        self._restore_unless_saving()

    def snapshot_not_saved(self, now: float) -> None:
        """Finish a failed ``SaveSnapshot``. The previous snapshot remains valid; a new one is taken after a delay."""
        self._schedule.not_saved(now)
        self._restore_unless_saving()

    def snapshot_delayed(self, cause: str) -> None:
        """Record that ``RestoreSnapshot`` waits for disk space."""
        self.disk_full = self._no_room_for_snapshot = cause

    def snapshot_installed(self, job: RestoreSnapshot, now: float) -> None:
        """Finish ``RestoreSnapshot``. Raise ValueError if the snapshot cannot be read and the node must stop."""
        job.data.clear()
        self._restore()
        self._no_room_for_snapshot, self.disk_full = "", self._log.full or ""
        assert self.last_applied == job.index, "the snapshot must end with the entry that the job names"
        assert self.applied_configuration is not None, "a snapshot from a leader must contain a configuration"
        payload = self.applied_configuration[1].encode()
        self._step(SnapshotInstalled(job.index, job.term, payload), now)
        results = self.sessions.results(self.node_id, self._incarnation)
        for sequence in self._writes.open_sequences():
            if sequence in results:
                self._writes.applied(sequence, results[sequence])
        self._call_if_due()

    def era_begun(self, job: BeginEra, size_bytes: int, now: float) -> None:
        """Finish ``BeginEra``. The state is already that of the snapshot."""
        self.last_applied = job.index
        self._know_configuration(job.index, job.configuration)
        self._schedule.restored(size_bytes)
        self._no_room_for_snapshot, self.disk_full = "", self._log.full or ""
        self._step(SnapshotInstalled(job.index, job.term, job.configuration.encode()), now)
        self._call_if_due()

    # --- effects ---------------------------------------------------------------------------------------------------

    def _carry_out_for_snapshots(self, effect: Effect, now: float) -> None:
        match effect:
            case SnapshotWanted(index):
                if self.last_applied >= index:
                    self._try_snapshot(now)
            case EntriesUnreadable(index, cause):
                if self.last_applied >= index:
                    self._try_snapshot(now, cause)
            case SendSnapshot() if self._schedule.is_damaged:
                self._try_snapshot(now)  # the leader asks again
            case SendSnapshot():
                if self._outgoing.request_piece(effect, self._log.snapshot_index):
                    self._jobs.append(LoadSnapshot())
                self._outbox += self._outgoing.take_pieces()
            case KeepSnapshotPiece(offset, data):
                self._incoming.keep(offset, data)
            case InstallKeptSnapshot(index, term):
                self._to_restore = RestoreSnapshot(index, term, self._incoming.take())
                self._restore_unless_saving()
            case TookOver(term, supporter_ids):
                self._to_restore = self._prepare_era(term, supporter_ids, now)
                self._restore_unless_saving()

    def _try_snapshot(self, now: float, damage: str = "") -> None:
        if now >= self._schedule.retry_at and self._may_take_snapshot():
            self._take_snapshot(damage)

    def _may_take_snapshot(self) -> bool:
        return not (self._schedule.is_saving or self.machine.state.is_installing or self.is_repairing)

    def _take_snapshot(self, damage: str = "", dropped_index: int = 0) -> None:
        frozen = self.freeze()
        self._schedule.begin()
        compact_index = frozen.index if damage else self._schedule.compact_index(self._log, frozen.index, dropped_index)
        self._jobs.append(SaveSnapshot(frozen.index, frozen.term, compact_index, frozen.encode, damage))

    def _prepare_era(self, term: int, supporter_ids: tuple[str, ...], now: float) -> BeginEra:
        log, before = self._log, self.machine.state.configuration
        assert before is not None, "only a member campaigns"
        takeover = eras.Takeover(
            site=before.site_of(self.node_id),
            last_index=log.last_index,
            last_term=log.last_term,
            certain_index=self.machine.state.commit_index,
            stamp_ms=self.last_stamp_ms,
            supporter_ids=supporter_ids,
            former_ids=tuple(sorted(self.machine.far)),
        )
        self.apply_rest(now)
        self._state_machine.begin_era(eras.era_of(term))
        index, configuration = eras.find_first_index(takeover, term), before.taken_over(takeover)
        head = msgspec.structs.replace(
            self._describe(), index=index, configuration_index=index, configuration=configuration
        )
        return BeginEra(index, term, configuration, partial(snapshots.encode, head, self._state_machine.freeze()))

    def _restore_unless_saving(self) -> None:
        # The log rejects a snapshot older than its latest one, so the snapshot being saved must be finished first.
        if self._to_restore is not None and not self._schedule.is_saving:
            self._jobs.append(self._to_restore)
            self._to_restore = None

    def _drop_outgoing_snapshot_if_unused(self) -> None:
        """Free the memory of the outgoing snapshot once no follower needs it."""
        leading = self.machine.leading
        if leading is None or all(
            progress.pace is not ProgressState.SNAPSHOT for progress in leading.progress.values()
        ):
            self._outgoing.drop()
