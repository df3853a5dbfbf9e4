"""The needs of a member at one moment, and the rule by which they have levelled off."""

import os
import re
import statistics
import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from chaos.memory import find_levels, read_own_mib
from chaos.soak.heap import read_allocated_mib
from nacos_core.features.cluster.memory.rules import CHATTER_BYTES_MAX
from support.cluster_process import ask, is_published, publish, read

if TYPE_CHECKING:
    from support.node_process import NodeProcess

MIB = 1024 * 1024
PROBES_COUNT = 5


class Sample(NamedTuple):
    minutes: float
    memory_mib: float
    stored_mib: float
    """The data with its history, as the member counts it. It grows by design, because history lasts for days."""
    other_memory_mib: float
    other_allocated_mib: float
    """The same without the free parts of the heap, which the fast load has left and which would hide a leak."""
    connections: float
    other_descriptors: float
    threads: int
    helpers: int
    helpers_mib: float
    log_mib: float
    audit_mib: float
    other_disk_mib: float
    """Without snapshots, which follow the stored data."""
    read_ms: float
    write_ms: float


RISES_MAX = {
    "other_memory_mib": 1,
    "other_allocated_mib": 1,
    "connections": 10,  # clients move between the members
    "other_descriptors": 0,
    "threads": 0,
    "helpers": 0,
    "helpers_mib": 1,
    "other_disk_mib": 1,
    "read_ms": 1,
    "write_ms": 2,
}
"""A need has a slope if it rises by more than this from each quarter of the run to the next."""
CEILINGS = {"log_mib": 170, "audit_mib": 128}
"""These files take longer than a run to reach the limits of the manual."""
REPLACEMENT_MIB_MAX = 1.5 * CHATTER_BYTES_MAX / MIB
"""As docs/reference/changes.md promises."""
REPLACEMENT_NOISE_MIB = 3


def measure(node: NodeProcess, minutes: float) -> Sample:
    process = Path(f"/proc/{node.process.pid}")
    metrics = ask(node, "GET", "/metrics").text
    stored_mib = (_read_gauge(metrics, "stored_bytes") + _read_gauge(metrics, "history_bytes")) / MIB
    memory_mib, allocated_mib = read_own_mib(node.process.pid), read_allocated_mib(node)
    helpers_mib = _list_helpers(process)
    log_mib, audit_mib, snapshots_mib, disk_mib = (
        _sum_mib(node.data.rglob(pattern)) for pattern in ("*.log", "audit*.jsonl", "*snapshot*", "*")
    )
    return Sample(
        minutes=minutes,
        memory_mib=memory_mib,
        stored_mib=stored_mib,
        other_memory_mib=memory_mib - stored_mib,
        other_allocated_mib=allocated_mib - stored_mib,
        connections=_read_gauge(metrics, "connections"),
        other_descriptors=count_other_descriptors(
            lambda: _read_gauge(ask(node, "GET", "/metrics").text, "connections"),
            lambda: len(os.listdir(process / "fd")),
        ),
        threads=len(os.listdir(process / "task")),
        helpers=len(helpers_mib),
        helpers_mib=sum(helpers_mib),
        log_mib=log_mib,
        audit_mib=audit_mib,
        other_disk_mib=disk_mib - log_mib - audit_mib - snapshots_mib,
        write_ms=_time_ms(lambda: is_published(publish(node, "probe", str(time.monotonic())))),
        read_ms=_time_ms(lambda: read(node, "probe")),
    )


def count_other_descriptors(count_connections: Callable[[], float], count_descriptors: Callable[[], int]) -> float:
    """Return the descriptors beside those of clients, as the median of several readings.

    The two counts are from different moments. A connection that closes between them makes a reading too low, and one
    such sample would set the level of its whole quarter.
    """
    readings = []
    for _ in range(PROBES_COUNT):
        connections = count_connections()
        readings.append(count_descriptors() - connections)
    return statistics.median(readings)


def judge_replacement(filled_mib: float, used_mib: Sequence[float]) -> str:
    """Return the fault of a member's memory while new history replaces old history; empty if it has none.

    `filled_mib` is the memory when the first versions had reached their limit.
    """
    _, third, fourth = find_levels(used_mib)
    if fourth - third > REPLACEMENT_NOISE_MIB:
        return f"memory still rises when the old history has been replaced: from {third:.1f} to {fourth:.1f} MiB"
    if fourth - filled_mib > REPLACEMENT_MIB_MAX:
        return (
            f"new history needs {fourth - filled_mib:.1f} MiB beside the old, more than {REPLACEMENT_MIB_MAX:.0f} MiB"
        )
    return ""


def find_growing(samples: Sequence[Sample]) -> list[str]:
    """Return the needs that have not levelled off. A table that doubles its capacity rises only once."""
    growing = [name for name, ceiling in CEILINGS.items() if max(_column(samples, name)) > ceiling]
    for name, rise_max in RISES_MAX.items():
        first, second, third = find_levels(_column(samples, name))
        if min(second - first, third - second) > rise_max:
            growing.append(name)
    return growing


def describe_levels(samples: Sequence[Sample]) -> str:
    lines = ["lowest values of the last three quarters:"]
    for name in Sample._fields[1:]:
        lines.append(f"  {name:<20}" + "".join(f"{level:8.1f}" for level in find_levels(_column(samples, name))))
    return "\n".join(lines)


def _column(samples: Sequence[Sample], name: str) -> list[float]:
    return [getattr(each, name) for each in samples]


def _read_gauge(metrics: str, name: str) -> float:
    values = re.findall(rf"^nacos_core_{name}\b.* (\S+)$", metrics, re.MULTILINE)
    assert values, f"there is no metric {name}"
    return sum(map(float, values))


def _list_helpers(process: Path) -> list[float]:
    """Return the memory of each child process in MiB. One that has ended and was not reaped counts with 0."""
    found = []
    for status in Path("/proc").glob("[0-9]*/status"):
        with suppress(FileNotFoundError, ProcessLookupError):
            if f"\nPPid:\t{process.name}\n" in status.read_text():
                found.append(read_own_mib(int(status.parent.name)))
    return found


def _sum_mib(files: Iterable[Path]) -> float:
    blocks_count = 0
    for file in files:
        with suppress(FileNotFoundError):  # the member has just replaced it
            blocks_count += file.stat().st_blocks
    return blocks_count * 512 / MIB


def _time_ms(request: Callable[[], object]) -> float:
    """Return the median time of a request, with its new connection."""
    seconds = []
    for _ in range(PROBES_COUNT):
        began = time.monotonic()
        assert request(), "the member that is never restarted has failed a request"
        seconds.append(time.monotonic() - began)
    return 1000 * statistics.median(seconds)
