"""Backups of the replicated state: on request, and on schedule into a folder (docs/reference/backup.md)."""

import logging
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from contextlib import asynccontextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Final

import msgspec
import trio

from nacos_core._core import __version__
from nacos_core.common.wording import Parameter
from nacos_core.consensus.raft.replica import Replica
from nacos_core.domain.backups import Description
from nacos_core.errors import NacosCoreError, NotReady, SettingsError
from nacos_core.features.backup import folder
from nacos_core.features.backup.file_format import pack
from nacos_core.replication.proposals import Proposer
from nacos_core.server.streaming import Parts
from nacos_core.settings import Settings
from nacos_core.system.clock import WallClock
from nacos_core.system.data_keys import Keyring, StoredKeys
from nacos_core.system.services import ThreadRunner

BACKUPS_OPEN_COUNT_MAX: Final = 2
"""Backups that are sent to clients at the same time. Each is in memory, compressed."""
BACKUP_CHECK_SECONDS: Final = 10.0
"""Longest interval at which a node checks whether it leads and a scheduled backup is due."""
BACKUP_RETRY_SECONDS: Final = 60.0
"""Delay after a failed backup, or the interval of the backups if that is shorter."""


_logger = logging.getLogger(__name__)


class Schedule(msgspec.Struct, frozen=True):
    """Settings of scheduled backups."""

    every: timedelta
    keep_count: int
    folder: Path


class Backups:
    """Creates backups of this node's replicated state, one at a time."""

    def __init__(
        self,
        schedule: Schedule | None,
        *,
        replica: Replica,
        confirm: Callable[[], Awaitable[None]],
        wall_clock: WallClock,
        run_in_thread: ThreadRunner,
        keyring: Keyring | None = None,
    ) -> None:
        self.schedule = schedule
        """None: there are only backups on request."""
        self.saved_count = 0
        """Scheduled backups since the start."""
        self.failed_count = 0
        self._replica = replica
        self._confirm = confirm
        self._wall_clock = wall_clock
        self._run_in_thread = run_in_thread
        self._turn = trio.Lock()
        self._open_count = 0
        self._newest: datetime | None = None
        """The newest scheduled backup, or the time since when this node has waited for the first one."""
        self._keyring = keyring
        self._folder_turn = trio.Lock()
        """Held from the start of a scheduled backup, so that a scan of the folder cannot miss its key."""
        if keyring is not None and schedule is not None:
            keyring.holders.append(self)

    async def stored_keys(self) -> StoredKeys:
        """See ``Holder.stored_keys``."""
        assert self.schedule is not None, "only then this is a holder"
        async with self._folder_turn:
            return await self._run_abandonable(folder.stored_keys, self.schedule.folder, self._cluster_id)

    async def encrypt_again(self) -> None:
        """See ``Holder.encrypt_again``."""
        assert self.schedule is not None, "only then this is a holder"
        assert self._keyring is not None, "only then this is a holder"
        async with self._folder_turn:
            await self._run_abandonable(
                folder.encrypt_again, self.schedule.folder, self._cluster_id, self._keyring.keys
            )

    @asynccontextmanager
    async def open(self) -> AsyncIterator[Parts]:
        """Begin a backup of the present state. Its parts are made when they are read.

        Raises:
            NotReady: too many backups are open, or this member is receiving a snapshot.
        """
        if self._open_count >= BACKUPS_OPEN_COUNT_MAX:
            raise NotReady(f"{self._open_count} backups are being sent already, try again later")
        self._open_count += 1
        try:
            _, parts = await self._create()
            yield self._make_in_thread(parts)
        finally:
            self._open_count -= 1

    @property
    def age_seconds(self) -> float | None:
        """Return the age of the newest scheduled backup. None: this node does not make them at the moment.

        If there is none yet, return how long this node has been waiting for it.
        """
        if self.schedule is None or self._newest is None or not self._replica.is_leader:
            return None
        return max(0.0, (self._now() - self._newest).total_seconds())

    async def shares_folder(self) -> bool:
        """Return whether the folder of scheduled backups has some of another cluster, or cannot be read."""
        try:
            return self.schedule is not None and await self._run_abandonable(
                folder.has_others, self.schedule.folder, self._cluster_id
            )
        except OSError:
            return True

    async def run(self) -> None:
        """Save scheduled backups until cancelled. Only the leader does this; a single node always leads."""
        schedule = self.schedule
        if schedule is None:
            return
        due_at: float | None = None
        while True:
            if not self._replica.is_leader:
                due_at = self._newest = None
            elif due_at is None:
                due_at = trio.current_time() + await self._first_pause_seconds(schedule)
            elif trio.current_time() >= due_at:
                is_saved = await self._save(schedule)
                every_seconds = schedule.every.total_seconds()
                due_at += every_seconds if is_saved else min(every_seconds, BACKUP_RETRY_SECONDS)
                due_at = max(due_at, trio.current_time())  # a backup may take longer than the interval
            pause_seconds = BACKUP_CHECK_SECONDS if due_at is None else due_at - trio.current_time()
            await trio.sleep(min(max(0, pause_seconds), BACKUP_CHECK_SECONDS))

    async def _first_pause_seconds(self, schedule: Schedule) -> float:
        """Return the time until the first backup of a new leader: the folder may have one of an earlier leader."""
        self._newest = self._now()
        try:
            newest = await self._run_abandonable(folder.find_newest, schedule.folder, self._cluster_id, self._now())
        except OSError:
            return 0  # the backup will fail, too, and report this
        if newest is None:
            return 0
        self._newest = newest
        return min(max(timedelta(), newest + schedule.every - self._now()), schedule.every).total_seconds()

    async def _save(self, schedule: Schedule) -> bool:
        """Save a backup. Return False after a failure."""
        began = trio.current_time()
        try:
            async with self._folder_turn:
                description, parts = await self._create()
                arguments = schedule.folder, description.cluster_id, description.created, parts, schedule.keep_count
                path = await self._run_abandonable(folder.save, *arguments)
                size_bytes = (await self._run_abandonable(path.stat)).st_size
        except (OSError, MemoryError, NacosCoreError) as error:
            self.failed_count += 1
            _logger.error("cannot save a backup in %s: %s", schedule.folder, error or type(error).__name__)
            return False
        self.saved_count += 1
        self._newest = description.created
        seconds = trio.current_time() - began
        _logger.info("backup saved: file=%s bytes=%d seconds=%.1f", path, size_bytes, seconds)
        return True

    async def _run_abandonable[*Arguments, T](self, call: Callable[[*Arguments], T], *arguments: *Arguments) -> T:
        """Run a slow function in a thread. A stopping node does not wait for it, even if a network folder hangs."""
        return await self._run_in_thread(call, *arguments, abandon_on_cancel=True)

    async def _make_in_thread(self, parts: Iterator[bytes]) -> Parts:
        while (part := await self._run_abandonable(next, parts, None)) is not None:
            yield part

    async def _create(self) -> tuple[Description, Iterator[bytes]]:
        async with self._turn:
            try:
                await self._confirm()
                is_current = True
            except NacosCoreError:  # a backup is most important when a majority of the members is lost
                is_current = False
            if self._replica.machine.state.is_installing:
                raise NotReady("this member is receiving all data from the leader, try again later")
            frozen, created, cluster_id = self._replica.freeze(), self._now(), self._cluster_id
            state = await self._run_abandonable(frozen.encode)
            description = Description(
                version=__version__,
                created=created,
                cluster_id=cluster_id,
                index=frozen.index,
                term=frozen.term,
                is_current=is_current,
                state_bytes=len(state),
            )
            return description, pack(description, state, None if self._keyring is None else self._keyring.keys)

    @property
    def _cluster_id(self) -> str:
        configuration = self._replica.machine.state.configuration
        return "" if configuration is None else configuration.cluster_id

    def _now(self) -> datetime:
        return datetime.fromtimestamp(self._wall_clock() // 1000, UTC)


def make_backups(
    settings: Settings,
    replica: Replica,
    proposer: Proposer,
    wall_clock: WallClock,
    run_in_thread: ThreadRunner,
    keyring: Keyring | None = None,
) -> Backups:
    """Return the backups of a node.

    Raises:
        SettingsError: only one of interval and folder is set.
    """
    schedule = None
    if settings.backup_every is not None and settings.backup_folder is not None:
        schedule = Schedule(settings.backup_every, settings.backup_keep, settings.backup_folder)
    elif settings.backup_every is not None or settings.backup_folder is not None:
        raise SettingsError(t"scheduled backups need both {Parameter('backup_every')} and {Parameter('backup_folder')}")
    return Backups(
        schedule,
        replica=replica,
        confirm=proposer.confirm,
        wall_clock=wall_clock,
        run_in_thread=run_in_thread,
        keyring=keyring,
    )
