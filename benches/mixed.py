"""Three members with 100,000 configurations, 100,000 instances and 10,000 listeners, as in the scenario of Batata.

It takes about four minutes, on Linux.
"""

import contextlib
import re
import signal
import socket
import sys
import tempfile
import time
import urllib.request
from pathlib import Path

from cluster import started
from cluster_distro import Tools, fleet, wait_equal
from cluster_nodes import Cluster, Node, this_cluster
from compare import CHECKOUT, progress
from compare_report import table
from compare_servers import find_load, raise_open_files_limit
from waits import register_persistent
from waits_tools import accept_all, make_content, store_all

CONFIGS_COUNT = 100_000
LISTENERS_COUNT = 10_000
WRITERS_COUNT = 16
CHECKED_COUNT = 20_000
"""Each is checked every two seconds at best, so they ask for 10,000 checks per second."""
CHECKED_SECONDS = 10


def read_memory_mib(node: Node, field: str) -> str:
    (kib,) = re.findall(rf"{field}:\s+(\d+)", Path(f"/proc/{node.pid}/status").read_text())
    return f"{int(kib) // 1024}"


def count_checks(cluster: Cluster) -> float:
    def read(node: Node) -> float:
        with urllib.request.urlopen(f"http://{node.address.http}/metrics", timeout=30) as answer:
            return float(re.findall(r"^nacos_core_health_checks_total\S* (\S+)", answer.read().decode(), re.M)[0])

    return sum(map(read, cluster.nodes))


def measure_table(generator: Path, folder: Path) -> str:
    tools = Tools(generator, Path(), folder, seconds=5, rounds=1, started=started, progress=progress)
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(started(this_cluster, folder))
        content = make_content("yaml", 1000, has_secrets=False)
        contents = {f"{it}.txt": f"id: {it}\n{content}" for it in range(CONFIGS_COUNT)}
        store_all(cluster.leader(), "many", contents, "text")  # an import of YAML would parse each one
        progress("the configurations are stored")
        wait_equal(cluster, stack.enter_context(fleet(tools, cluster)))
        progress("the instances are registered")
        writes = tools.run("grpc-config-publish", cluster.leader(), connections=WRITERS_COUNT, seconds=tools.seconds)
        pushes = tools.run("grpc-config-push", cluster.leader(), connections=LISTENERS_COUNT, seconds=tools.seconds)
        memory = [", ".join(read_memory_mib(node, field) for node in cluster.nodes) for field in ("VmRSS", "VmHWM")]
        register_persistent(cluster.leader(), stack.enter_context(accept_all(socket.socket.close)), CHECKED_COUNT)
        time.sleep(CHECKED_SECONDS)  # the first checks are spread over this time
        checks_count, began = count_checks(cluster), time.monotonic()
        time.sleep(CHECKED_SECONDS)
        checks_per_second = (count_checks(cluster) - checks_count) / (time.monotonic() - began)
    rows = [
        ["Memory of each member", f"{memory[0]} MiB"],
        ["Peak memory of each member", f"{memory[1]} MiB"],
        [f"p99 of a publication, {WRITERS_COUNT} writers", f"{writes['latency_us']['p99'] / 1000:.1f} ms"],
        [f"p99 of a push to {LISTENERS_COUNT:,} listeners", f"{pushes['latency_us']['p99'] / 1000:.0f} ms"],
        [f"Health checks per second, with {CHECKED_COUNT:,} persistent instances more", f"{checks_per_second:,.0f}"],
    ]
    return table(["Measurement", "nacos-core"], rows)


if __name__ == "__main__":
    raise_open_files_limit()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # so that the nodes are stopped
    with tempfile.TemporaryDirectory() as temporary:
        print(measure_table(find_load(None, CHECKOUT), Path(temporary)))
