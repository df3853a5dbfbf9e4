"""The storage of a simulated node: a log on the simulated disk, and small files."""

from collections.abc import Callable
from pathlib import Path

import trio

from nacos_core._core import Log, LogFailed
from nacos_core.system.storage import LogSync, MemoryFiles
from simulation.disks import Disk
from simulation.node import ROOM_SECONDS


class SimulatedSync:
    """Sync task of a log. It waits for written data, simulates the duration of the sync, and completes it.

    Args:
        failed: callback for a failed sync, before the node learns of it.
    """

    def __init__(self, log: Log, disk: Disk, failed: Callable[[LogFailed], None]) -> None:
        self.is_syncing = False
        self._log = log
        self._disk = disk
        self._failed = failed
        self._written = trio.Event()

    def look(self) -> None:
        """Wake the sync task if there is data to write. It is called after every step of the node."""
        if not self._written.is_set() and self._log.has_work:
            self._written.set()

    async def wait(self) -> None:
        """Implement ``LogSync.wait``. Raise LogFailed if the sync failed."""
        self.is_syncing = self._log.full is not None
        if self.is_syncing:  # the disk is full, and the log retries the same data
            await trio.sleep(ROOM_SECONDS)
        while not self.is_syncing and not self._log.begin_sync():
            self._written = trio.Event()
            await self._written.wait()
        self.is_syncing = True
        await trio.sleep(self._disk.sync_seconds())
        self.is_syncing = False
        try:
            self._log.complete_sync()
        except LogFailed as error:
            self._failed(error)
            raise


class SimulatedStorage(MemoryFiles):
    """Storage on one disk. A replaced disk gets a new storage."""

    def __init__(self, node_id: str, disk: Disk, failed: Callable[[LogFailed], None]) -> None:
        super().__init__()
        self.place = Path(node_id)
        """Implement ``Storage.place``."""
        self.log: Log | None = None
        """The log that was opened last."""
        self.sync: SimulatedSync | None = None
        self.disk = disk
        self._failed = failed

    def open_log(self, *, needs_witness: bool = False) -> tuple[Log, LogSync]:
        """Implement ``Storage.open_log``."""
        self.log = self.disk.open_log(needs_witness=needs_witness)
        self.sync = SimulatedSync(self.log, self.disk, self._failed)
        return self.log, self.sync

    def copy(self) -> SimulatedStorage:
        """Return a copy of the data folder. Its log must be open."""
        assert self.log is not None, "a node has used the folder"
        copied = SimulatedStorage(self.place.name, self.disk.copy(self.log), self._failed)
        copied._files = dict(self._files)
        return copied
