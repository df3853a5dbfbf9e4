"""Ends a start with a message if the entries after the snapshot would exhaust the memory."""

from bisect import bisect_left
from typing import TYPE_CHECKING

from nacos_core.system.memory import LoadWatch

if TYPE_CHECKING:
    from nacos_core._core import Log
    from nacos_core.consensus.raft.replica import Replica


class ReplayWatch:
    """Watches a replica that has just loaded its snapshot. Both checks raise DataTooLarge."""

    def __init__(self, replica: Replica, log: Log) -> None:
        self._replica, self._log = replica, log
        self._watch = LoadWatch()
        self._restored_bytes = replica.applied_bytes

    def check_before(self) -> None:
        """Check the room for the first entries: the start itself has taken memory since the snapshot was checked."""
        if self._replica.applied_bytes == self._restored_bytes:
            self._watch = LoadWatch(self._restored_bytes)
            self._watch.require(self._count_left_bytes(), copies_count=0)  # they may only replace data

    def check_after(self) -> None:
        """Check the room after some entries were applied."""
        done_bytes = self._replica.applied_bytes - self._restored_bytes
        if self._watch.is_short(done_bytes):
            raise self._watch.explain(done_bytes, done_bytes + self._count_left_bytes())

    def _count_left_bytes(self) -> int:
        log, applied = self._log, self._replica.last_applied
        return bisect_left(range(2**48), True, key=lambda size: log.index_leaving(log.last_index, size) <= applied)
