"""Measure time and memory of `nacos-core migrate`: from a dump to a node, a second run, and from that node to another.

The exit code is 1 if a run takes longer than 3 minutes.
"""

import argparse
import json
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1] / "tests"))

from support.node_process import COMMAND, NodeProcess, clean_environment

SECONDS_MAX = 180.0
ROWS_COUNT = 1000
"""Rows of one statement, which is then about as long as one of mysqldump."""


def write_dump(path: Path, count: int) -> None:
    """Write `count` configurations of 1 KB in one namespace."""
    with path.open("w") as file:
        for first in range(0, count, ROWS_COUNT):
            rows = []
            for number in range(first, min(count, first + ROWS_COUNT)):
                content = "".join(f"service.setting.number{line:02}: {number:013}\\n" for line in range(25))
                rows.append(f"({number},'app-{number}.yaml','G{number % 20}','{content}','dev','yaml')")
            file.write("INSERT INTO `config_info` (id, data_id, group_id, content, tenant_id, type) VALUES ")
            file.write(",".join(rows) + ";\n")


def measure(name: str, source: str, target: NodeProcess, result: str, count: int) -> float:
    """Run the command, check that `count` configurations have the `result`, and print and return the duration."""
    arguments = [source, "--server", target.address, "--state", str(target.folder / "state"), "--json"]
    began, node_seconds = time.monotonic(), target.cpu_seconds()
    with subprocess.Popen([*COMMAND, "migrate", *arguments], stdout=subprocess.PIPE, env=clean_environment()) as run:
        assert run.stdout is not None
        report = json.load(run.stdout)["configurations"]
        usage = os.wait4(run.pid, 0)[2]
    seconds = time.monotonic() - began
    assert report[result] == count, report
    memory_mib = usage.ru_maxrss / (1 << 20 if sys.platform == "darwin" else 1 << 10)
    print(
        f"{name}: {count} configurations in {seconds:.0f} s, {memory_mib:.0f} MiB; processor time of the command "
        f"{usage.ru_utime + usage.ru_stime:.0f} s, of the target {target.cpu_seconds() - node_seconds:.0f} s",
        flush=True,
    )
    return seconds


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--count", type=int, default=100_000, help="number of configurations")
    count = parser.parse_args().count
    with (
        tempfile.TemporaryDirectory() as folder,
        NodeProcess(Path(folder, "first"), command=COMMAND) as first,
        NodeProcess(Path(folder, "second"), command=COMMAND) as second,
    ):
        dump = Path(folder, "dump.sql")
        write_dump(dump, count)
        durations = [
            measure("from a dump", str(dump), first, "new", count),
            measure("second run", str(dump), first, "equal", count),
            measure("from a node", f"http://{first.address}", second, "new", count),
        ]
    return int(max(durations) > SECONDS_MAX)


if __name__ == "__main__":
    sys.exit(main())
