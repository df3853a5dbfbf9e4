"""A running node reads its files again, and replaces damaged ones while its memory still has the data."""

import logging
from collections.abc import Callable
from functools import partial
from typing import Final

import trio

from nacos_core._core import LogCorrupt, LogError, LogFailed
from nacos_core.errors import FolderDamaged, NacosCoreError
from nacos_core.server.feature import Host
from nacos_core.system.damage import REMEMBERED_MS, drop_copy, load_damage_times, note_damage
from nacos_core.system.identity import IDENTITY_FILE, read_identity
from nacos_core.system.troubles import Trouble

_logger = logging.getLogger(__name__)

STEP_BYTES: Final = 1024 * 1024
STEP_SECONDS: Final = 0.25
PAUSE_SECONDS_MIN: Final = 60.0
PAUSE_FACTOR: Final = 9
"""The pause between two passes is this many times as long as a pass."""
DISK_UNRELIABLE: Final = Trouble(
    "disk_unreliable",
    "the disk of this node has damaged its data more than once within a week. The node has repaired the data, but may "
    "not always be able to: replace the disk",
)
FOLDER_UNMENDED: Final = Trouble(
    "folder_unmended",
    "this node cannot check or repair its data folder, so its next start may fail: take a backup now, and find the "
    "cause in its log",
)


class Scrubber:
    """Checks and mends the folder of a node. ``store_identity`` writes the node's identity from memory."""

    def __init__(self, host: Host, store_identity: Callable[[], None]) -> None:
        self._host = host
        self._log = host.raft.log
        self._store_identity = store_identity
        self._times = load_damage_times(host.storage)
        self._unmended = self._log.damage
        """Damage that is still on the disk. It counts once, however many attempts it needs."""
        self._is_counted = False
        self._has_failed = False

    def troubles(self) -> list[Trouble]:
        """Return the troubles of a pass that has failed, and of a disk that damages data again and again."""
        found = {FOLDER_UNMENDED: self._has_failed, DISK_UNRELIABLE: self._count_recent_damage() > 1}
        return [trouble for trouble, is_present in found.items() if is_present]

    async def run(self) -> None:
        """Make one pass after the other, until cancelled."""
        pause_seconds = 0.0 if self._unmended else PAUSE_SECONDS_MIN
        while True:
            await trio.sleep(pause_seconds)
            steps_count = 0
            try:
                steps_count = 0 if self._unmended else await self._check_log()
                if self._unmended:
                    await self._mend_log(self._unmended)
                await self._check_identity()
                drop = partial(drop_copy, self._host.storage.place, is_expired=not self._count_recent_damage())
                await self._host.run_in_thread(drop, abandon_on_cancel=True)
            except LogFailed:
                raise
            except (OSError, LogError, NacosCoreError) as error:
                _logger.warning("cannot check or mend the data folder now: %s", error)
                self._has_failed = True
            else:
                self._has_failed = False
            pause_seconds = max(PAUSE_SECONDS_MIN, PAUSE_FACTOR * steps_count * STEP_SECONDS)

    async def _check_log(self) -> int:
        """Read segments and snapshot up to the first damage. Return the number of steps."""
        steps_count = 1
        try:
            while not await self._host.run_in_thread(self._log.scrub, STEP_BYTES, abandon_on_cancel=True):
                steps_count += 1
                await trio.sleep(STEP_SECONDS)
        except LogCorrupt as error:
            self._unmended = str(error)
        return steps_count

    async def _mend_log(self, damage: str) -> None:
        """Replace the snapshot and all segments by a snapshot of the applied state."""
        log, raft = self._log, self._host.raft
        if not self._is_counted:
            await self._report(damage)
            self._is_counted = True
        log.end_segment()
        through = log.last_index
        await raft.wait_applied(lambda: raft.applied_index >= min(through, log.last_index))
        await raft.snapshot(dropped_index=through)
        self._unmended, self._is_counted = None, False
        _logger.info("a snapshot has replaced the damaged files: index=%d", log.snapshot_index)

    async def _check_identity(self) -> None:
        storage = self._host.storage
        try:
            if await self._host.run_in_thread(read_identity, storage, abandon_on_cancel=True) is not None:
                return
            damage = f"{storage.place / IDENTITY_FILE} is missing"
        except FolderDamaged as error:
            damage = str(error)
        self._store_identity()
        await self._report(damage)

    async def _report(self, damage: str) -> None:
        _logger.error("%s. Nothing is lost, and the node writes the data again; check the disk", damage)
        self._times = await self._host.run_in_thread(note_damage, self._host.storage, self._host.wall_clock())

    def _count_recent_damage(self) -> int:
        return sum(abs(self._host.wall_clock() - each) < REMEMBERED_MS for each in self._times)
