"""Transparent huge pages for the memory of glibc's allocator, on Linux.

A huge page takes one fault and one entry of the processor's address cache in place of 512. The kernel gives it only for
a range that is writable as a whole and, in the setting ``madvise``, marked.
"""

import ctypes
import mmap
import sys
from collections.abc import Iterator
from typing import Final

if sys.platform != "linux":  # type checkers then skip the rest
    raise ImportError("this module needs Linux")

_PAGE_BYTES: Final = 2 << 20
_THREAD_HEAP_BYTES: Final = 64 << 20
"""glibc reserves the heap of a thread with this size and alignment, and makes it writable page by page."""
_GUARD_BYTES_MAX: Final = 64 << 10
"""Of the inaccessible range before the stack of a thread."""
_M_TOP_PAD: Final = -2
_STEP_BYTES: Final = 16 << 20


def prefer_huge_pages(maps: str) -> None:
    """Mark the heaps and large blocks in the text of ``/proc/self/maps``, and let the main heap grow in large steps."""
    libc = ctypes.CDLL(None)
    if not hasattr(libc, "gnu_get_libc_version"):
        return
    libc.mallopt(_M_TOP_PAD, _STEP_BYTES)
    for start, end, is_reserved in find_heaps(maps):
        # Errors are harmless: another thread may have freed a block, or the kernel has no huge pages.
        place = ctypes.c_void_p(start), ctypes.c_size_t(end - start)
        if is_reserved:
            libc.mprotect(*place, mmap.PROT_READ | mmap.PROT_WRITE)
        libc.madvise(*place, mmap.MADV_HUGEPAGE)


def find_heaps(maps: str) -> Iterator[tuple[int, int, bool]]:
    """Yield start and end of each range, and whether it is the heap of a thread with a part that is only reserved."""
    last_start, last_end, last_rights = 0, 0, ""
    for line in maps.splitlines():
        addresses, rights, _offset, _device, _inode, *name = line.split()
        if name not in ([], ["[heap]"]):
            continue
        start, end = (int(each, 16) for each in addresses.split("-"))
        rights_before = last_rights if last_end == start else ""
        is_stack = rights_before == "---p" and last_end - last_start <= _GUARD_BYTES_MAX
        if rights == "rw-p" and end - start >= _PAGE_BYTES and not is_stack:
            yield start, end, False
        elif (rights_before, rights) == ("rw-p", "---p") and _ends_thread_heap(last_start, end):
            yield last_start, end, True
        last_start, last_end, last_rights = start, end, rights


def _ends_thread_heap(start: int, end: int) -> bool:
    return start % _THREAD_HEAP_BYTES == 0 and end - start == _THREAD_HEAP_BYTES
