"""`make sites-bench`: the cost and the lag of a standby site behind a round trip of 40 ms. Needs root."""

import argparse
import http.client
import json
import statistics
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack, closing
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1] / "tests"))

import compare
from cluster_nodes import publish_over
from compare_report import table
from compare_servers import find_load, machine_facts
from support.cluster_process import ClusterProcess
from support.site_namespaces import SiteCluster, read_sites

RATIO_MAX = 1.2
WRITES_COUNT = 200
CONTENT = "x" * 1000
REST_SECONDS = 0.2
"""Lets the standby of one cluster finish its work before the turn of the next."""
SAMPLE_SECONDS = 0.1
LINK, LOOPBACK, NO_STANDBY = "a round trip of 40 ms", "both sites on loopback", "no standby, on loopback"
METHOD = f"""
Each site has three members. One writer publishes 1 KB over HTTP at the leader. The clusters take turns with
{WRITES_COUNT} writes each. A ratio is the median of the rounds, with its range. The members with the link have a
network namespace each, and a process delays the frames between the sites. All share the processors and the disk.
"""


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--load", help="the nacos-load program (target/release/nacos-load)")
    parser.add_argument("--rounds", type=int, default=15, help="turns of each cluster (%(default)s)")
    parser.add_argument("--seconds", type=float, default=5, help="duration of each load (%(default)s)")
    arguments = parser.parse_args()
    generator, facts = find_load(arguments.load, compare.CHECKOUT), machine_facts(compare.CHECKOUT)
    ratio, tables = measure_tables(generator, arguments.rounds, arguments.seconds)
    compare.print_section("Two sites (`make sites-bench`)", facts, METHOD, *tables)
    return 0 if ratio <= RATIO_MAX else 1


def measure_tables(generator: Path, rounds_count: int, seconds: float) -> tuple[float, tuple[str, str]]:
    """Return the time of a write with the link divided by that on loopback, and the tables of writes and of lags."""
    with tempfile.TemporaryDirectory(prefix="nacos-sites-") as name, SiteCluster(Path(name)) as linked:
        linked.start()
        linked.wait_in_order("a")
        with on_loopback(Path(name), 3) as near, on_loopback(Path(name), 0) as alone:
            near.start()
            alone.start()
            medians_ms = time_writes({LINK: linked, LOOPBACK: near, NO_STANDBY: alone}, rounds_count)
        lags = [measure_lag(linked, generator, count, seconds) for count in (1, 16, 256)]
    ratios = {
        name: [one / other for one, other in zip(found, medians_ms[LOOPBACK], strict=True)]
        for name, found in medians_ms.items()
    }
    rows = [
        [
            name,
            f"{statistics.median(medians_ms[name]):.2f}",
            f"{statistics.median(found):.2f} ({min(found):.2f}–{max(found):.2f})",
        ]
        for name, found in ratios.items()
    ]
    head = ["Writers", "writes per second", "lag in entries: median", "highest", "in ms: median", "highest"]
    tables = table(["Cluster", "median ms of a write", "ratio"], rows), table([*head, "MB/s on the link"], lags)
    return statistics.median(ratios[LINK]), tables


def on_loopback(folder: Path, standby_count: int) -> ClusterProcess:
    cluster = ClusterProcess(folder / f"loopback-{standby_count}", count=3 + standby_count)
    primary = [node.address for node in cluster.nodes[:3]]
    for node in cluster.nodes:
        node.use(sys.executable, may_fork=False)
        node.arguments = ["--site", "b", "--standby", "--join", primary[0]]
        if node.address in primary:
            node.arguments = ["--site", "a", "--cluster", ",".join(primary)]
    return cluster


def time_writes(clusters: dict[str, ClusterProcess], rounds_count: int) -> dict[str, list[float]]:
    """Return the median milliseconds of a write in each round, by cluster."""
    medians_ms: dict[str, list[float]] = {name: [] for name in clusters}
    with ExitStack() as stack:
        leaders = {name: cluster.leader() for name, cluster in clusters.items()}
        connections = {
            name: stack.enter_context(closing(http.client.HTTPConnection(leader.host, leader.port, timeout=10)))
            for name, leader in leaders.items()
        }
        for _ in range(rounds_count):
            for name, connection in connections.items():
                time.sleep(REST_SECONDS)
                medians_ms[name].append(statistics.median(time_write(connection) for _ in range(WRITES_COUNT)))
    return medians_ms


def time_write(connection: http.client.HTTPConnection) -> float:
    began = time.perf_counter()
    if (status := publish_over(connection, "single", f"{began}{CONTENT}")) != 200:
        raise RuntimeError(f"a write at {connection.host}:{connection.port} has failed: {status}")
    return (time.perf_counter() - began) * 1000


def measure_lag(cluster: SiteCluster, generator: Path, writers_count: int, seconds: float) -> list[str]:
    """Return a row about the slowest member of the standby, as the leader reports it during the load."""
    leader, entries, ages_ms = cluster.leader(), list[int](), list[float]()
    command = [str(generator), "http-config-publish", "--http", leader.address]
    command += ["--connections", str(writers_count), "--seconds", str(seconds)]
    began, before_bytes = time.monotonic(), sum(cluster.link_bytes())
    with subprocess.Popen(command, stdout=subprocess.PIPE) as load:
        while load.poll() is None:
            time.sleep(SAMPLE_SECONDS)
            lags = read_sites(leader)["lags"]
            entries.append(max(each["entries"] for each in lags))
            ages_ms.append(max(each["seconds"] for each in lags) * 1000)
        run = json.loads(load.communicate()[0])
    if run["errors"]:
        raise RuntimeError(f"{run['errors']} writes have failed: {run['error_samples']}")
    rate_mb = (sum(cluster.link_bytes()) - before_bytes) / (time.monotonic() - began) / 1e6
    cluster.wait_in_order("a")
    figures = [run["requests_per_second"], statistics.median(entries), max(entries)]
    figures += [statistics.median(ages_ms), max(ages_ms)]
    return [str(writers_count), *(f"{each:,.0f}" for each in figures), f"{rate_mb:.1f}"]


if __name__ == "__main__":
    sys.exit(main())
