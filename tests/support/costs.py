"""A pytest plugin: `--costs FILE` records the processor time of each test, with that of the processes it starts.

Other work on the machine changes these times much less than it changes durations. A shared fixture counts for the
first test that uses it. The times come from /proc, so the option needs Linux.
"""

import os
import time
from collections import defaultdict
from collections.abc import Generator
from contextlib import suppress
from pathlib import Path

import pytest


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--costs", type=Path, metavar="FILE", help="write processor seconds, duration and name of each test"
    )


def pytest_configure(config: pytest.Config) -> None:
    is_worker = hasattr(config, "workerinput")
    if (path := config.getoption("costs")) and not is_worker:
        path.write_text("")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item: pytest.Item) -> Generator[None, object, object]:
    if not (path := item.config.getoption("costs")):
        return (yield)
    used, started = count_processor_seconds(), time.monotonic()
    result = yield
    used = max(0, count_processor_seconds() - used)  # a process that loses its parent takes its time along
    with (item.config.invocation_params.dir / path).open("a") as file:
        file.write(f"{used:.3f}\t{time.monotonic() - started:.3f}\t{item.nodeid}\n")
    return result


def count_processor_seconds() -> float:
    """Return the time of this process and of its descendants, both running and ended."""
    ticks: dict[int, int] = {}
    children: defaultdict[int, list[int]] = defaultdict(list)
    for process in map(int, filter(str.isdigit, os.listdir("/proc"))):
        with suppress(OSError), open(f"/proc/{process}/stat", "rb", buffering=0) as file:  # it may just have ended
            fields = file.read().rpartition(b")")[2].split()
            children[int(fields[1])].append(process)
            ticks[process] = sum(map(int, fields[11:15]))  # user and system time: its own, and that of ended children
    family = [os.getpid()]
    for process in family:
        family += children[process]
    return sum(ticks[process] for process in family) / os.sysconf("SC_CLK_TCK")
