"""Stores the ephemeral instances in a file, for a restart of a single node or of all members of a cluster.

The file contains batches of records, in the same format that members of a cluster exchange. A newer record replaces the
older one of the same publication. After a power failure or with a damaged file, some instances are missing until their
clients register again.

A member adds the time of each write, so that the members can tell which of their files is the newest.
"""

from collections.abc import Callable, Iterator
from typing import Final

from nacos_core._core import Hub
from nacos_core.system.clock import WallClock
from nacos_core.system.journal import Journal
from nacos_core.system.services import ThreadRunner
from nacos_core.system.storage import Storage

SAVED_INSTANCES_PAGE_BYTES: Final = 64 * 1024
SAVED_INSTANCES_GATHER_SECONDS: Final = 0.1
"""Changes within this time are written together."""

INSTANCES_FILE: Final = "instances.log"
_TIME: Final = b"saved at "
"""The start of a batch that has a time in milliseconds instead of records."""


class SavedInstances(Journal):
    """Instances file of one node.

    Args:
        member_clock: the wall clock of a member of a cluster; None for a single node.
    """

    file_name = INSTANCES_FILE
    subject = "instances"
    loss = "after a restart those are missing that have not come back yet"

    def __init__(
        self, *, storage: Storage, hub: Hub, run_in_thread: ThreadRunner, member_clock: WallClock | None = None
    ) -> None:
        # A single node gets its changes at this interval already.
        gather_seconds = 0.0 if member_clock is None else SAVED_INSTANCES_GATHER_SECONDS
        super().__init__(storage=storage, run_in_thread=run_in_thread, gather_seconds=gather_seconds)
        self._member_clock = member_clock
        self._hub = hub

    def load(self, now_ms: int) -> int:
        """Load the saved records into the hub and return their number. Log and ignore unreadable data."""
        counts: list[int] = []
        self._read_records(lambda batch: counts.append(self._hub.distro.apply(batch, now_ms).applied))
        return sum(counts)

    def find_saved_ms(self) -> int:
        """Return the time of the last write by a member; 0 if there was none."""
        return self._read_records(lambda batch: None)

    def _read_records(self, handle_records: Callable[[bytes], None]) -> int:
        """Pass each batch of records to a function, and return the last time in the file."""
        saved_ms = 0

        def handle(batch: bytes) -> None:
            nonlocal saved_ms
            if batch.startswith(_TIME):
                saved_ms = int(batch.removeprefix(_TIME))
            else:
                handle_records(batch)

        self.read(handle)
        return saved_ms

    def list_content(self) -> Iterator[bytes]:
        """See ``Journal.list_content``."""
        cursor, is_done = b"", False
        while not is_done:
            batch, cursor = self._hub.distro.load(cursor, SAVED_INSTANCES_PAGE_BYTES)
            is_done = not cursor
            yield batch

    def estimate_content_bytes(self) -> int:
        """See ``Journal.estimate_content_bytes``."""
        return self._hub.distro.records_bytes

    def list_endings(self) -> list[bytes]:
        """See ``Journal.list_endings``."""
        return [] if self._member_clock is None else [b"%b%d" % (_TIME, self._member_clock())]
