"""Settings of the process for memory management."""

import ctypes
import gc
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

_M_MMAP_THRESHOLD: Final = -3
LARGE_BUFFER_BYTES: Final = 1024 * 1024


def return_large_buffers() -> bool:
    """Make glibc return buffers above 1 MiB to the system when they are freed. Return False if that is not supported.

    Only for processes dedicated to a node. By default the threshold in glibc grows with every large buffer that is
    freed (mallopt(3), M_MMAP_THRESHOLD). Each snapshot would then leave holes of tens of MB in the heap.
    """
    mallopt = getattr(ctypes.CDLL(None), "mallopt", None)
    return mallopt is not None and mallopt(_M_MMAP_THRESHOLD, LARGE_BUFFER_BYTES) == 1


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
