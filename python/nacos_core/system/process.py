"""Resources that this process and its machine use, for metrics."""

import os
import shutil
from pathlib import Path
from typing import Final

import msgspec

from nacos_core.system.clock import elapsed_seconds, process_age_ms, process_cpu_seconds, system_wall_clock
from nacos_core.system.platforms import PLATFORM

_INTERVAL_SECONDS: Final = 1.0
"""Shorter intervals would make the share of the processors jump."""


class ProcessUse(msgspec.Struct, frozen=True):
    """Resources of this process."""

    cpu_seconds: float
    resident_bytes: int
    virtual_bytes: int | None
    """This and the next fields are None if the system does not tell."""
    open_files: int | None
    open_files_max: int | None
    started_seconds: float | None
    """Seconds since 1970."""


def process_use() -> ProcessUse:
    """Return the resources that this process uses now."""
    memory = PLATFORM.memory_use()
    return ProcessUse(
        cpu_seconds=process_cpu_seconds(),
        resident_bytes=memory.resident_bytes,
        virtual_bytes=memory.virtual_bytes,
        open_files=PLATFORM.open_files_count(),
        open_files_max=PLATFORM.open_files_max(),
        started_seconds=_started_seconds(),
    )


def disk_use(folder: Path) -> tuple[int, int] | None:
    """Return the free and all bytes of the disk that holds a folder, or None if it cannot be read."""
    try:
        found = shutil.disk_usage(folder)
    except OSError:
        return None
    return found.free, found.total


class Processors:
    """Use of all processors of the machine."""

    def __init__(self) -> None:
        self._before = PLATFORM.processor_ticks()
        self._read_at = elapsed_seconds()
        self._share: float | None = None

    def share(self) -> float:
        """Return the share of processor time in use since the last call, from 0 to 1."""
        now = elapsed_seconds()
        if self._share is None or now - self._read_at >= _INTERVAL_SECONDS:
            busy, total = PLATFORM.processor_ticks()
            before_busy, before_total = self._before
            if total > before_total:
                self._share = min(1.0, max(0.0, (busy - before_busy) / (total - before_total)))
                self._before, self._read_at = (busy, total), now
        if self._share is not None:
            return self._share
        return min(1.0, PLATFORM.load_average() / (os.cpu_count() or 1))  # an estimate for systems without ticks


def _started_seconds() -> float | None:
    return round((system_wall_clock() - process_age_ms()) / 1000, 1)
