"""The memory of the process: the share of stored data, loads that would exhaust it, and settings of its management."""

import gc
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from nacos_core.errors import DataTooLarge
from nacos_core.system.platforms import PLATFORM

MIB: Final = 1024 * 1024
STORED_SHARE: Final = 5
"""Stored data may take this part of the memory. A repair needs it twice; test_memory_limit.py measures the peaks."""
PROGRAM_BYTES: Final = 80 * MIB
"""The memory of a node without data."""
REST_SHARE: Final = 3
"""Stored data may take this part of the memory beside the program: a repair holds it twice, with its reserve."""
SMALLEST_SHARE: Final = 10
"""Stored data may always take this part, so that a single node with very little memory still accepts writes."""
_MARGIN_BYTES: Final = 32 * MIB
"""Memory that must stay free during a load, for the next large entry and for the first requests."""
_UNWATCHED_BYTES: Final = MIB

LARGE_BUFFER_BYTES: Final = 1024 * 1024


def find_stored_bytes_max(memory_bytes: int) -> int:
    """Return how much data a member with this memory may store."""
    beside_program_bytes = (memory_bytes - PROGRAM_BYTES) // REST_SHARE
    return max(memory_bytes // SMALLEST_SHARE, min(memory_bytes // STORED_SHARE, beside_program_bytes))


class LoadWatch:
    """Ends a load of stored data with a message before the system ends the process without one.

    Args:
        loaded_bytes: the data that is already in memory, which the message must include.
    """

    def __init__(self, loaded_bytes: int = 0) -> None:
        self._loaded_bytes = loaded_bytes
        self._first_used_bytes = _find_use()[0]
        self._checked_bytes = 0

    def require(self, bytes_count: int, copies_count: int = 1) -> None:
        """Raise DataTooLarge unless ``copies_count`` copies of data with ``bytes_count`` bytes fit."""
        used, limit = _find_use()
        if bytes_count > _UNWATCHED_BYTES and used + copies_count * bytes_count + _find_margin(limit) > limit:
            raise _refuse(used - self._loaded_bytes, self._loaded_bytes + bytes_count, limit)

    def check(self, done_bytes: int, whole_bytes: int) -> None:
        """Raise DataTooLarge if the memory runs short after ``done_bytes`` of a snapshot."""
        if self.is_short(done_bytes, is_indexed_later=True):
            raise self.explain(done_bytes, whole_bytes)

    def is_short(self, done_bytes: int, *, is_indexed_later: bool = False) -> bool:
        """Return whether the load must end after ``done_bytes``. The system is asked only now and then."""
        if done_bytes < self._checked_bytes + _UNWATCHED_BYTES:
            return False
        self._checked_bytes = done_bytes
        used, limit = _find_use()
        # Memory beyond the bytes that were read belongs to many small items, and so will the indexes.
        index_bytes = max(0, used - self._first_used_bytes - done_bytes) // 2 if is_indexed_later else 0
        return used + index_bytes + _find_margin(limit) > limit

    def explain(self, done_bytes: int, whole_bytes: int) -> DataTooLarge:
        """Return the error. It assumes that the rest needs as much memory per byte as the first ``done_bytes``."""
        used, limit = _find_use()
        data_bytes = max(whole_bytes, (used - self._first_used_bytes) * whole_bytes // done_bytes)
        return _refuse(self._first_used_bytes - self._loaded_bytes, self._loaded_bytes + data_bytes, limit)


def _find_use() -> tuple[int, int]:
    from nacos_core.system.resources import memory_use  # it loads the core, which the command line does only later

    return memory_use()


def _find_margin(limit_bytes: int) -> int:
    return min(_MARGIN_BYTES, limit_bytes // 8)


def _refuse(used_bytes: int, data_bytes: int, limit_bytes: int) -> DataTooLarge:
    start_bytes = max(used_bytes + 2 * data_bytes + _MARGIN_BYTES, limit_bytes + _MARGIN_BYTES)
    grown_bytes = data_bytes * 5 // 4
    full_bytes = max(start_bytes, grown_bytes * STORED_SHARE, PROGRAM_BYTES + grown_bytes * REST_SHARE)
    return DataTooLarge(
        f"the stored data needs about {data_bytes // MIB} MiB and does not fit into the memory limit of "
        f"{limit_bytes // MIB} MiB. No data was lost. Raise the limit to {start_bytes // MIB} MiB to read and remove "
        f"data, or to {full_bytes // MIB} MiB to add more"
    )


def return_large_buffers() -> bool:
    """Make glibc return buffers above 1 MiB to the system when they are freed. Return False if that is not supported.

    Only for processes dedicated to a node. By default the threshold in glibc grows with every large buffer that is
    freed (mallopt(3), M_MMAP_THRESHOLD). Each snapshot would then leave holes of tens of MB in the heap.
    """
    return PLATFORM.return_buffers_above(LARGE_BUFFER_BYTES)


@contextmanager
def pause_gc() -> Iterator[None]:
    """Collect no garbage inside the block. Imports create many objects, and nearly all of them stay."""
    gc.disable()
    try:
        yield
    finally:
        freeze_gc()
        gc.enable()


def freeze_gc() -> None:
    """Exclude all existing objects from cyclic garbage collection.

    Only for processes dedicated to a node, after its start. A full collection blocks all requests, for several
    milliseconds even if there are only modules to scan.
    """
    gc.freeze()
