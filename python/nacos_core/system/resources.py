"""Resource limits of the process: file descriptors and memory."""

import errno
import logging
import os
from typing import Final

from nacos_core import _core
from nacos_core.system.platforms import PLATFORM

DESCRIPTORS_RESERVED_COUNT: Final = 512
"""File descriptors reserved for the log, members, health checks and DNS. Clients cannot use them."""
CLIENTS_FEW_COUNT: Final = 4096
"""A node logs a warning at its start if it can accept fewer connections than this."""
UNFINISHED_REQUESTS_BYTES_MAX: Final = _core.INPUT_BYTES_MAX


_logger = logging.getLogger(__name__)

_DESCRIPTORS_MAX: Final = 1024 * 1024
"""Assumed if the system has no limit."""
SHORTAGE: Final = "this host has run out of file descriptors, ports or buffers"
_SHORTAGES: Final = {errno.EMFILE, errno.ENFILE, errno.ENOBUFS, errno.ENOMEM, errno.EADDRNOTAVAIL}


def is_shortage(error: BaseException | None) -> bool:
    """Return whether an operation failed because this host lacks resources, and not because of the peer."""
    while error is not None:
        if isinstance(error, OSError) and error.errno in _SHORTAGES:
            return True
        error = error.__cause__ or error.__context__
    return False


def raise_descriptor_limit(wanted_count: int = _DESCRIPTORS_MAX) -> None:
    """Raise the limit of open files to ``wanted_count``, or to the maximum allowed for this process.

    The usual soft limit of 1024 protects programs that call ``select``, which a node does not. Only the command line
    program goes beyond it, because the limit applies to the whole process and its subprocesses.
    """
    try:
        PLATFORM.raise_open_files_max(wanted_count)
    except (OSError, ValueError) as error:  # some systems allow less than they report
        _logger.warning("cannot raise the limit of open files: limit=%s reason=%s", PLATFORM.open_files_max(), error)


def client_connections_max() -> int:
    """Return the maximum number of clients that leaves enough descriptors for log, members and health checks."""
    soft = PLATFORM.open_files_max()
    free = _DESCRIPTORS_MAX if soft is None else soft - (PLATFORM.open_files_count() or 0)
    count = max(free - DESCRIPTORS_RESERVED_COUNT, free // 2, 1)
    if count < CLIENTS_FEW_COUNT:
        _logger.warning(
            "this process may open only %d files, so it accepts at most %d client connections: raise the limit "
            "(ulimit -n, or LimitNOFILE= of systemd)",
            soft,
            count,
        )
    return count


def unfinished_requests_bytes_max() -> int:
    """Return the maximum memory for incomplete requests: a quarter of this process's memory limit."""
    return min(UNFINISHED_REQUESTS_BYTES_MAX, memory_bytes_max() // 4)


def memory_bytes_max() -> int:
    """Return the memory that this process may use: the lowest of all its limits."""
    return min(PLATFORM.memory_limits())


def warn_of_reservation_limit() -> None:
    """Warn if ``ulimit`` sets the memory. No allowance would hold: the reserved part grows with the threads."""
    if (limit_bytes := memory_bytes_max()) in PLATFORM.reservation_limits():
        _logger.warning(
            "ulimit -d or -v limits this process to %d MiB and also counts unused stacks of threads, so the node may "
            "end before it refuses writes: limit its memory with a container or MemoryMax= of systemd instead",
            limit_bytes // 2**20,
        )


def memory_use() -> tuple[int, int]:
    """Return use and limit in bytes, of the limit that leaves the least room. Each counts the use in its own way."""
    return min(PLATFORM.memory_budgets(), key=lambda each: each[1] - each[0])


def system_load() -> dict[str, float]:
    """Return the share of the processors in use, the load average, and the used share of this process's memory limit.

    Unknown values are 0.
    """
    load = PLATFORM.load_average()
    memory = resident_bytes() / memory_bytes_max()
    return {"cpu": min(1.0, load / (os.cpu_count() or 1)), "load": load, "mem": memory}


def resident_bytes() -> int:
    """Return the memory that this process uses now; its maximum so far if the system does not tell."""
    return PLATFORM.memory_use().resident_bytes
