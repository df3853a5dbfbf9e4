"""Check whether a cluster keeps its leader on a busy machine. Print how often the term increased while other processes
used all processors.

`--beside PYTHON` runs a cluster of another version at the same time. The exit code is 1 if the term of the first
cluster increased.
"""

from __future__ import annotations

import argparse
import contextlib
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import cluster_nodes
from cluster_nodes import this_cluster

BUSY = "import os; os.nice(10)\nwhile True: pass"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=120.0, help="duration (%(default)s)")
    parser.add_argument(
        "--busy", type=int, default=8, help="number of busy processes, with nice level 10 (%(default)s)"
    )
    parser.add_argument("--beside", metavar="PYTHON", help="Python interpreter with another version of nacos_core")
    arguments = parser.parse_args()
    cluster_nodes.START_SECONDS = 120.0  # other processes may be busy already
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="nacos-busy-")))
        clusters = []
        for name, python in (("this-version", sys.executable), ("beside-it", arguments.beside)):
            if python is not None:
                cluster = stack.enter_context(this_cluster(folder, name=name))
                for node in cluster.nodes:
                    node.command[0] = python
                cluster.start()
                clusters.append(cluster)
        before = [cluster.term() for cluster in clusters]
        for _ in range(arguments.busy):
            busy = subprocess.Popen([sys.executable, "-c", BUSY])
            stack.callback(busy.wait)
            stack.callback(busy.kill)
        time.sleep(arguments.seconds)
        after = [cluster.term() for cluster in clusters]
        load = os.getloadavg()[0]
        for cluster, first, last in zip(clusters, before, after, strict=True):
            stalls = sum(node.log.count("stall: the timer") for node in cluster.nodes)
            print(
                f"{cluster.name}: term {first} before, {last} after {arguments.seconds:.0f} s with {arguments.busy} "
                f"busy processes; {stalls} stalls; load average {load:.1f}"
            )
    return 0 if before[0] == after[0] else 1


if __name__ == "__main__":
    sys.exit(main())
