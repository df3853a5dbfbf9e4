"""The processors that this process may use."""

import math
import os
from pathlib import Path


def usable_processors() -> int:
    """Return the number of processors that this process may use, at least 1. Containers may have a lower limit."""
    count = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    return max(1, min(count, _container_limit(Path("/sys/fs/cgroup")) or count))


def _container_limit(root: Path) -> int | None:
    """Return the limit of the control group that a container sees as the root, for versions 1 and 2."""
    try:
        if (root / "cpu.max").exists():
            quota, period = (root / "cpu.max").read_text().split()
        else:
            quota, period = ((root / "cpu" / f"cpu.cfs_{name}_us").read_text().strip() for name in ("quota", "period"))
    except (OSError, ValueError):
        return None
    return math.ceil(int(quota) / int(period)) if quota.isdigit() and int(quota) > 0 else None
