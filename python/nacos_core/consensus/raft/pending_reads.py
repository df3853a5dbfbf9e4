"""Linearizable reads that wait at this node: requested from the leader in batches, and retried until they expire."""

from collections.abc import Callable
from math import inf
from typing import Final

import msgspec

from nacos_core.errors import NacosCoreError, NotReady

READ_WAIT_SECONDS: Final = 2.5
READ_RETRY_SECONDS: Final = 0.1


type ReadCallback = Callable[[NacosCoreError | None], None]
"""Called with None when the read may be served from the applied state, or with the error."""


class _Read(msgspec.Struct):
    complete: ReadCallback
    expires_at: float
    retry_at: float = 0.0
    index: int | None = None
    """Index that must be applied first; None: not known yet."""


class PendingReads:
    """The waiting reads of this node.

    ``incarnation`` increases with each start of the node, so that late responses to an earlier start are ignored.
    """

    def __init__(self, incarnation: int) -> None:
        self._next_id = incarnation << 32
        self.open: dict[int, _Read] = {}
        """The pending reads; read-only for others."""
        self.unsent: dict[int, None] = {}
        """Those that ``take_unsent`` returns next; read-only for others."""

    def add(self, complete: ReadCallback, now: float) -> None:
        """Add a new read."""
        self._next_id += 1
        self.open[self._next_id] = _Read(complete, now + READ_WAIT_SECONDS)
        self.unsent[self._next_id] = None

    def take_unsent(self, now: float) -> list[int]:
        """Return the ids of the reads whose index must be requested now."""
        unsent, self.unsent = self.unsent, {}
        read_ids = [read_id for read_id in unsent if read_id in self.open]
        for read_id in read_ids:
            self.open[read_id].retry_at = now + READ_RETRY_SECONDS
        return read_ids

    def set_index(self, read_id: int, index: int | None) -> None:
        """Set the index that a read must wait for; None: the leader could not confirm it, and ``expire`` retries it."""
        read = self.open.get(read_id)
        if read is not None and read.index is None:
            read.index = index

    def has_ready_reads(self, index: int) -> bool:
        """Return whether ``applied`` would complete a read."""
        return any(read.index is not None and read.index <= index for read in self.open.values())

    def applied(self, index: int) -> None:
        """Complete the reads that waited for ``index`` or less."""
        for read_id, read in list(self.open.items()):
            if read.index is not None and read.index <= index:
                del self.open[read_id]
                read.complete(None)

    def expire(self, now: float) -> None:
        """Fail expired reads, and retry those without a response."""
        for read_id, read in list(self.open.items()):
            if now >= read.expires_at:
                del self.open[read_id]
                read.complete(NotReady("no leader could confirm the read, try again later"))
            elif read.index is None and now >= read.retry_at:
                self.unsent[read_id] = None

    def fail_all(self, reason: str) -> None:
        """Fail all reads because the node stops."""
        waiting, self.open = self.open, {}
        for read in waiting.values():
            read.complete(NotReady(reason))

    @property
    def deadline(self) -> float:
        """When ``expire`` is due; seconds."""
        if not self.open:
            return inf
        read_id, oldest = next(iter(self.open.items()))
        if read_id in self.unsent or oldest.index is not None:
            return oldest.expires_at
        return min(oldest.expires_at, oldest.retry_at)
