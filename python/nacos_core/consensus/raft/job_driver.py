"""Runs the slow jobs of a replica in threads: reading, saving and installing snapshots."""

import logging
from collections.abc import Awaitable, Callable

import trio

from nacos_core import limits
from nacos_core._core import Log, LogError, LogFailed, LogFull
from nacos_core.consensus.raft import snapshots
from nacos_core.consensus.raft.eras import Divergence
from nacos_core.consensus.raft.jobs import BeginEra, Job, LoadSnapshot, RestoreSnapshot, SaveSnapshot
from nacos_core.consensus.raft.replica import Replica
from nacos_core.errors import ApplyFailed, DiskFull, NotReady
from nacos_core.replication.stream import Stream
from nacos_core.system.services import ThreadRunner

_logger = logging.getLogger("nacos_core.consensus.raft.driver")  # operators set levels by this name

type KeepChanges = Callable[[Divergence], Awaitable[None]]
"""Saves the changes that only this member has. Log and state stay as they are until it returns."""


class JobDriver:
    """Runs jobs, and reports their ends to the replica.

    Args:
        on_installed: called when a snapshot of the leader has replaced the state.
    """

    def __init__(
        self,
        *,
        replica: Replica,
        log: Log,
        run_in_thread: ThreadRunner,
        on_installed: Callable[[], None],
    ) -> None:
        self.keepers: list[KeepChanges] = []
        """They run before a snapshot of a later era replaces changes that it may lack."""
        self._replica = replica
        self._log = log
        self._run_in_thread = run_in_thread
        self._on_installed = on_installed
        self._save_ended = trio.Event()
        self._save_failure: NotReady | None = None

    async def run(self, job: Job) -> None:
        """Run one job."""
        match job:
            case SaveSnapshot():
                await self._save(job)
            case LoadSnapshot():
                await self._load()
            case RestoreSnapshot():
                await self._restore(job)
            case BeginEra():
                await self._begin_era(job)

    async def wait_while_saving(self) -> None:
        """Wait until no snapshot is being saved."""
        while self._replica.is_saving:
            await self._save_ended.wait()

    async def wait_saved(self) -> None:
        """Wait for the end of the next ``SaveSnapshot``. Raise NotReady if it has failed."""
        await self._save_ended.wait()
        if self._save_failure is not None:
            raise self._save_failure

    def report_disk(self) -> None:
        """Log that the disk has become full, or has room again."""
        if self._replica.disk_full:
            _logger.error(
                "the disk is full, so this server refuses to change configurations and all other stored data; "
                "ephemeral instances are not affected. Free some space: %s",
                self._replica.disk_full,
            )
        else:
            _logger.warning("the disk has free space again: this server accepts changes again")

    async def _load(self) -> None:
        try:
            self._replica.snapshot_loaded(await self._run_in_thread(self._log.open_snapshot))
        except LogFailed:
            raise
        except LogError as error:
            _logger.error("the stored snapshot is written again from memory; check the disk. The cause: %s", error)
            self._replica.snapshot_unreadable()

    async def _save(self, job: SaveSnapshot) -> None:
        replica, log, run_in_thread = self._replica, self._log, self._run_in_thread
        if job.damage:
            _logger.error("a snapshot replaces damaged entries of the log; check the disk. The cause: %s", job.damage)
        self._save_failure = NotReady("the snapshot could not be stored, see the log of this server")
        try:
            data = await run_in_thread(job.encode)
            await run_in_thread(log.save_snapshot, job.index, job.term, data)
            await run_in_thread(log.compact, job.compact_index)
        except LogFull as error:
            self._save_failure = DiskFull(f"the disk is too full for the snapshot: {error}")
            _logger.warning("%s", self._save_failure)
        else:
            self._save_failure = None
            replica.snapshot_saved(len(data))
            _logger.debug("snapshot saved: bytes=%d index=%d", len(data), job.index)
        finally:
            if self._save_failure is not None:
                replica.snapshot_not_saved(trio.current_time())
            self._save_ended.set()
            self._save_ended = trio.Event()

    async def _restore(self, job: RestoreSnapshot) -> None:
        try:
            # Check the snapshot before it replaces a readable log: the leader may run a newer version.
            head, _ = await self._run_in_thread(snapshots.read, Stream.of(job.data))
        except ValueError as error:
            _logger.error(
                "cannot read the snapshot of the leader: %s. This node still serves its existing data, but no longer "
                "follows the cluster: upgrade it",
                error,
            )
            return
        if (divergence := self._replica.find_divergence(head.configuration)) is not None:
            self._replica.apply_rest(trio.current_time())
            for keep in self.keepers:
                await keep(divergence)
        await self._replace_log(job.index, job.term, lambda: Stream.of(job.data))
        size_bytes = len(job.data)
        try:
            self._replica.snapshot_installed(job, trio.current_time())
        except (ValueError, LogError) as error:
            raise ApplyFailed(f"cannot apply the snapshot of the leader: {error}") from error
        _logger.info("installed a snapshot of the leader: bytes=%d index=%d", size_bytes, job.index)
        self._on_installed()

    async def _begin_era(self, job: BeginEra) -> None:
        size_bytes = await self._replace_log(job.index, job.term, job.encode)
        self._replica.era_begun(job, size_bytes, trio.current_time())
        _logger.warning("this site is the primary after a forced promotion: term=%d index=%d", job.term, job.index)
        self._on_installed()

    async def _replace_log(self, index: int, term: int, encode: Callable[[], Stream]) -> int:
        """Save a snapshot after which the log continues, as soon as the disk has room. Return its size in bytes."""
        while True:
            try:
                data = await self._run_in_thread(encode)
                await self._run_in_thread(self._log.save_snapshot, index, term, data)
            except LogFull as error:
                was_full = self._replica.disk_full
                self._replica.snapshot_delayed(str(error))
                if not was_full:
                    self.report_disk()
                await trio.sleep(limits.DISK_FULL_RETRY_SECONDS)
            else:
                return len(data)
