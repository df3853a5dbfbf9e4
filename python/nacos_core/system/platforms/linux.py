"""Linux. Without ``/proc``, the answers are those of any Unix."""

import errno
import os
import resource
import signal
import sys
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Final

from nacos_core.system.platforms.control_groups import find_memory_limits, find_processor_limits
from nacos_core.system.platforms.interface import MemoryUse
from nacos_core.system.platforms.mounts import is_root_of_mount
from nacos_core.system.platforms.unix import Unix, find_soft_limit

if sys.platform != "linux":  # type checkers then skip the rest
    raise ImportError("this module needs Linux")

_M_MMAP_THRESHOLD: Final = -3
_PR_SET_PDEATHSIG: Final = 1
_ACCESS_ATTRIBUTES: Final = ("system.posix_acl_access", "system.nfs4_acl", "security.selinux")


class Linux(Unix):
    """See ``Platform`` for all methods, and proc(5) for the files."""

    @contextmanager
    def share_secret(self, secret: bytes) -> Iterator[str]:
        import tempfile

        with tempfile.TemporaryFile(buffering=0) as file:  # it has no name, so it also ends with a kill
            file.write(secret)
            yield f"/proc/{os.getpid()}/fd/{file.fileno()}"

    def allocate(self, descriptor: int, bytes_count: int) -> None:
        os.posix_fallocate(descriptor, 0, bytes_count)

    def _copy_access_lists(self, old: Path, new: int) -> None:
        for name in _ACCESS_ATTRIBUTES:
            wanted = _read_attribute(old, name)
            if wanted == _read_attribute(new, name):
                continue
            if wanted is None:
                os.removexattr(new, name)  # inherited from the folder
            else:
                os.setxattr(new, name, wanted)

    def is_mounted_alone(self, file: Path) -> bool:
        return is_root_of_mount(file)

    def read_given_environment(self) -> dict[str, str]:
        found = dict(os.environ)
        with suppress(OSError):  # in the locale C, Python sets LC_CTYPE (PEP 538)
            given = os.fsdecode(Path("/proc/self/environ").read_bytes()).split("\0")
            found.pop("LC_CTYPE", None)
            found.update(each.partition("=")[::2] for each in given if each.startswith("LC_CTYPE="))
        return found

    def _prepare_tie_to_parent(self) -> Callable[[], object]:
        import ctypes

        return partial(ctypes.CDLL(None).prctl, _PR_SET_PDEATHSIG, ctypes.c_ulong(signal.SIGKILL))

    def uptime_ns(self) -> int:
        return time.clock_gettime_ns(time.CLOCK_BOOTTIME)

    def boot_id(self) -> str:
        return _read("/proc/sys/kernel/random/boot_id").strip()

    def process_age_seconds(self) -> float | None:
        # Field 22 is the start in clock ticks since boot. The fields after the name's ")" begin with the third.
        fields = _read("/proc/self/stat").rpartition(")")[2].split()
        return self.uptime_ns() / 1e9 - int(fields[19]) / os.sysconf("SC_CLK_TCK") if fields else None

    def memory_use(self) -> MemoryUse:
        sizes = _read_memory_sizes()
        return MemoryUse(resident_bytes=sizes[1], virtual_bytes=sizes[0]) if sizes else super().memory_use()

    def memory_limits(self) -> Iterable[int]:
        return [*super().memory_limits(), *find_memory_limits()]

    def memory_budgets(self) -> Iterable[tuple[int, int]]:
        if not (sizes := _read_memory_sizes()):
            return super().memory_budgets()
        budgets = [(sizes[1] - sizes[2], min(self.memory_limits()))]
        for kind, used_bytes in ((resource.RLIMIT_AS, sizes[0]), (resource.RLIMIT_DATA, sizes[5])):
            if (limit := find_soft_limit(kind)) is not None:
                budgets.append((used_bytes, limit))
        return budgets

    def return_buffers_above(self, bytes_count: int) -> bool:
        import ctypes

        mallopt = getattr(ctypes.CDLL(None), "mallopt", None)  # only glibc has it
        return mallopt is not None and mallopt(_M_MMAP_THRESHOLD, bytes_count) == 1

    def processors_count(self) -> int:
        return min([len(os.sched_getaffinity(0)), *find_processor_limits()])

    def processor_ticks(self) -> tuple[int, int]:
        # User, nice, system, idle, iowait, irq, softirq, steal. The rest is part of user and nice.
        ticks = [int(each) for each in _read("/proc/stat").partition("\n")[0].split()[1:9]]
        return sum(ticks) - sum(ticks[3:5]), sum(ticks)

    def is_thread_listed(self, native_id: int) -> bool:
        return os.path.exists(f"/proc/self/task/{native_id}")


def _read_memory_sizes() -> list[int]:
    """Return the bytes of the address space, in memory, of those in files, two others, of data and stacks."""
    return [int(each) * os.sysconf("SC_PAGE_SIZE") for each in _read("/proc/self/statm").split()]


def _read_attribute(file: Path | int, name: str) -> bytes | None:
    try:
        return os.getxattr(file, name)
    except OSError as error:
        if error.errno not in (errno.ENODATA, errno.ENOTSUP):
            raise
        return None


def _read(file: str) -> str:
    try:
        return Path(file).read_text(errors="replace")
    except OSError:
        return ""
