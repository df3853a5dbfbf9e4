"""macOS. Its own calls are at the end, so that tests on Linux can replace them."""

import ctypes
import errno
import fcntl
import os
import resource
import sys
from contextlib import suppress
from typing import Final

from nacos_core.system.platforms.interface import MemoryUse
from nacos_core.system.platforms.unix import Unix

if sys.platform == "win32":  # type checkers then skip the rest
    raise ImportError("this module needs Unix")

_F_FULLFSYNC: Final = 51
_PROC_PIDTASKINFO: Final = 4
_UNSUPPORTED: Final = (errno.ENOTSUP, errno.EOPNOTSUPP, errno.ENOTTY, errno.EINVAL)


class MacOS(Unix):
    """See ``Platform`` for all methods."""

    open_files_count_min = 1024
    """The default is 256. A higher limit could break a program that calls ``select``."""

    def sync_file(self, descriptor: int) -> None:
        try:
            flush_drive(descriptor)  # ``fsync`` leaves the data in the cache of the drive
        except OSError as error:
            if error.errno not in _UNSUPPORTED:  # as on a share of SMB
                raise
            os.fsync(descriptor)

    def memory_use(self) -> MemoryUse:
        return read_task_memory() or MemoryUse(resource.getrusage(resource.RUSAGE_SELF).ru_maxrss)

    def open_files_max(self) -> int | None:
        # The kernel accepts and reports a higher limit, but applies its own.
        limits = (super().open_files_max(), read_setting("kern.maxfilesperproc"))
        return min((each for each in limits if each is not None), default=None)

    def raise_open_files_max(self, wanted_count: int) -> None:
        super().raise_open_files_max(min(wanted_count, read_setting("kern.maxfilesperproc") or wanted_count))

    def listen_queue_max(self) -> tuple[int, str] | None:
        count = read_setting("kern.ipc.somaxconn")
        return None if count is None else (count, "sysctl kern.ipc.somaxconn")

    def _limit_address_space(self, bytes_count: int) -> None:
        # Each process starts with many GiB of addresses, and the kernel refuses a limit below them.
        if (virtual_bytes := self.memory_use().virtual_bytes) is not None:
            with suppress(OSError, ValueError):  # it has this limit only since macOS 12
                super()._limit_address_space(virtual_bytes + bytes_count)


def flush_drive(descriptor: int) -> None:
    """Sync a file, and make the drive write its cache."""
    fcntl.fcntl(descriptor, _F_FULLFSYNC)


def read_setting(name: str) -> int | None:
    """Return a number of sysctl(3), or None if it cannot be read."""
    value = ctypes.c_int()
    size = ctypes.c_size_t(ctypes.sizeof(value))
    read = ctypes.CDLL(None).sysctlbyname
    return (
        None if read(name.encode(), ctypes.byref(value), ctypes.byref(size), None, ctypes.c_size_t()) else value.value
    )


def read_task_memory() -> MemoryUse | None:
    """Return the first two fields of ``proc_taskinfo`` (sys/proc_info.h), or None if it cannot be read."""
    info = (ctypes.c_uint64 * 12)()
    size = ctypes.CDLL(None).proc_pidinfo(os.getpid(), _PROC_PIDTASKINFO, ctypes.c_uint64(), info, ctypes.sizeof(info))
    return MemoryUse(resident_bytes=info[1], virtual_bytes=info[0]) if size == ctypes.sizeof(info) else None
