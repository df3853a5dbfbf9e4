"""The limits that the control groups of Linux set for this process, in a container or a unit of systemd."""

import math
from collections.abc import Iterator
from pathlib import Path
from typing import Final

_MEMBERSHIP: Final = Path("/proc/self/cgroup")
_ROOT: Final = Path("/sys/fs/cgroup")
_MEMORY_FILES: Final = ("memory.max", "memory.high", "memory.limit_in_bytes")
"""Above ``memory.high``, the kernel slows a process down until it is of no use. The last file is that of version 1."""


def find_memory_limits(membership: Path = _MEMBERSHIP, root: Path = _ROOT) -> Iterator[int]:
    """Yield each limit in bytes."""
    for folder in _list_folders("memory", membership, root):
        for name in _MEMORY_FILES:
            yield from _read_numbers(folder / name)


def find_processor_limits(membership: Path = _MEMBERSHIP, root: Path = _ROOT) -> Iterator[int]:
    """Yield each limit as a number of processors, rounded up."""
    for folder in _list_folders("cpu", membership, root):
        names = ("cpu.max", "cpu.cfs_quota_us", "cpu.cfs_period_us")  # version 2 has both numbers in one file
        match [number for name in names for number in _read_numbers(folder / name)]:
            case [quota, period] if quota and period:
                yield math.ceil(quota / period)


def _list_folders(controller: str, membership: Path, root: Path) -> Iterator[Path]:
    """Yield the folders of this process's groups and their parents, for versions 1 and 2."""
    for line in _read(membership).splitlines():
        controllers, _, group = line.partition(":")[2].partition(":")
        if not controllers or controller in controllers.split(","):
            top = root / controller if controllers else root
            # In a container the path often has the host's name for the group, which itself is mounted as the root.
            place = Path(group.lstrip("/"))
            yield from (top / each for each in (place, *place.parents))


def _read_numbers(file: Path) -> list[int]:
    """Return the numbers in a file, without ``max`` and ``-1``, which mean no limit."""
    return [int(each) for each in _read(file).split() if each.isdigit()]


def _read(file: Path) -> str:
    try:
        return file.read_text(errors="surrogateescape")
    except OSError:
        return ""
