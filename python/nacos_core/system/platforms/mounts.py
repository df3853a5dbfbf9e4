"""The mounts of Linux, also those of visible containers. See proc_pid_mountinfo(5)."""

import os
import re
from pathlib import Path
from typing import NamedTuple


class _Mount(NamedTuple):
    device: str
    root: str
    """The mounted path within the file system of that device."""
    place: str


def is_root_of_mount(file: Path) -> bool:
    """Return whether any process has a mount of exactly this resolved path."""
    above = [each for each in _parse(_read_table("self")) if file.is_relative_to(each.place)]
    if not above:
        return False
    own = max(reversed(above), key=lambda each: len(each.place))  # a later mount hides an earlier one
    source = own.device, str(own.root / file.relative_to(own.place))
    tables = {_read_table(name) for name in os.listdir("/proc") if name.isdecimal()}
    return any((each.device, each.root) == source for table in tables for each in _parse(table))


def _read_table(process: str) -> bytes:
    try:
        return Path("/proc", process, "mountinfo").read_bytes()
    except OSError:  # the process has ended, or is hidden
        return b""


def _parse(table: bytes) -> list[_Mount]:
    return [_Mount(*map(_unescape, line.split(b" ")[2:5])) for line in table.split(b"\n") if line]


def _unescape(field: bytes) -> str:
    return os.fsdecode(re.sub(rb"\\([0-7]{3})", lambda found: bytes([int(found[1], 8)]), field))
