"""The processors that this process may use."""

import os

from nacos_core.system.control_groups import find_processor_limits


def usable_processors() -> int:
    """Return the number of processors that this process may use, at least 1. A container or a unit may have a quota."""
    count = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    return min([count, *find_processor_limits()])
