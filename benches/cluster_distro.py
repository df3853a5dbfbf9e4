"""Measures ephemeral instances on three nodes: push latency between nodes, and the restart time of a node."""

import contextlib
import json
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from cluster_nodes import Cluster, Node, rnacos_cluster, this_cluster, wait_for
from cluster_report import Row

CONSISTENCY_PATH = "/nacos/v3/admin/core/distro/consistency"
SERVICES = 1_000
FAN_OUT = 5_000
GRPC_INSTANCES = 90_000
GRPC_CONNECTIONS = 100
BEATING_ADDRESSES = 10_000
REGISTER_CONNECTIONS = 64
STEADY_SECONDS = 30.0
WITHIN_SECONDS = 120.0


@dataclass(frozen=True)
class Tools:
    """Everything that the measurements need."""

    generator: Path
    rnacos: Path
    folder: Path
    seconds: float
    rounds: int
    started: Callable[[Callable[[Path], Cluster], Path], Cluster]
    progress: Callable[[str], None]

    def command(self, operation: str, node: Node, **options: object) -> list[str]:
        command = [str(self.generator), operation, "--http", node.address.http, "--grpc", node.address.grpc]
        for name, value in options.items():
            command += [f"--{name.replace('_', '-')}", str(value)]
        return command

    def run(self, operation: str, node: Node, **options: object) -> dict[str, Any]:
        """Run the load generator and return its report. Raise RuntimeError if it reports an error."""
        command = self.command(operation, node, **options)
        done = subprocess.run(command, capture_output=True, text=True, timeout=WITHIN_SECONDS, check=False)
        if not done.stdout.strip():
            raise RuntimeError(f"{operation} on {node.address.http} failed: {done.stderr}")
        report: dict[str, Any] = json.loads(done.stdout)
        if report["errors"]:
            raise RuntimeError(f"{operation} on {node.address.http}: {report['error_samples']}")
        return report


def distro_rows(tools: Tools) -> list[Row]:
    rows: list[Row] = []
    with tools.started(this_cluster, tools.folder / "distro-push") as cluster:
        rows += push_rows(tools, cluster)
    with tools.started(this_cluster, tools.folder / "distro-fleet") as cluster:
        rows += fleet_rows(tools, cluster)
    return rows + register_rows(tools)


def push_rows(tools: Tools, cluster: Cluster) -> list[Row]:
    """Measure changes on one node that are pushed by another, and one change that is pushed to many subscribers of one
    node.
    """
    first, second, _ = cluster.nodes
    run = tools.run(
        "grpc-push-across", first, watch=second.address.grpc, count=SERVICES, connections=20, seconds=4 * tools.seconds
    )
    note = f"{SERVICES:,} services with one change per second and one subscriber each, {run['pushes']:,} pushes"
    what = "from a change on one node until another node has pushed it"
    latency = run["latency_us"]
    rows = [
        Row("distro", f"{what}, p50", latency["p50"] / 1000, "ms", 50, note=note),
        Row("distro", f"{what}, p99", latency["p99"] / 1000, "ms", 300),
    ]
    tools.progress(f"push across nodes: {latency}")
    run = tools.run("grpc-push", first, connections=FAN_OUT, seconds=tools.seconds)
    what = f"from a change until all {FAN_OUT:,} gRPC subscribers of one node have received it"
    note = f"the slowest of {run['pushes'] // FAN_OUT} rounds"
    return [*rows, Row("distro", what, run["latency_us"]["max"] / 1000, "ms", 500, note=note)]


@contextlib.contextmanager
def fleet(tools: Tools, cluster: Cluster) -> Iterator[int]:
    """Run publishers on all nodes. Yield the number of their instances."""
    share = len(cluster.nodes)
    with contextlib.ExitStack() as stack:
        instances_count = 0
        for number, node in enumerate(cluster.nodes):
            command = tools.command(
                "fleet",
                node,
                name=number,
                count=GRPC_INSTANCES // share,
                connections=GRPC_CONNECTIONS // share + (number < GRPC_CONNECTIONS % share),
                beats=BEATING_ADDRESSES // share + (number < BEATING_ADDRESSES % share),
                seconds=600,
            )
            process = stack.enter_context(
                subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
            )
            stack.callback(process.kill)
            assert process.stdout is not None, "stdout is a pipe"
            instances_count += json.loads(process.stdout.readline())["held"]
        yield instances_count


def fleet_rows(tools: Tools, cluster: Cluster) -> list[Row]:
    """Measure the traffic between idle nodes with 100,000 instances, and the restart time of a node."""
    first, second, third = cluster.nodes
    with fleet(tools, cluster) as instances_count:
        tools.progress(f"{instances_count:,} instances are registered")
        wait_equal(cluster, instances_count)
        before, started_at = sent_bytes(first), time.monotonic()
        time.sleep(STEADY_SECONDS)
        seconds = time.monotonic() - started_at
        rates = [(after - before.get(peer, 0)) / seconds / 1000 for peer, after in sent_bytes(first).items()]
        rows = [
            Row(
                "distro",
                "sync traffic to each peer while all nodes are equal",
                max(rates),
                "KB/s",
                2,
                note=f"{instances_count:,} instances, over {seconds:.0f} s, only Distro frames",
            )
        ]
    # The publishers of the third node are stopped, so it must load all its instances from the other nodes.
    with fleet(tools, Cluster(cluster.name, [first, second], cluster.leader_of)) as instances_count:
        wait_equal(cluster, instances_count)
        third.kill()
        started_at = time.monotonic()
        third.launch()
        cluster.wait_ready(third)
        took = time.monotonic() - started_at
        found = sum(owner["instances"] for owner in owners(third))
    note = f"{found:,} of {instances_count:,} instances when ready; measured from the start of its process"
    bound = 5 if found >= instances_count else 0
    return [*rows, Row("distro", "restart until a node is ready and has all instances", took, "s", bound, note=note)]


def register_rows(tools: Tools) -> list[Row]:
    """Measure registrations through all three nodes at once. Runs of this cluster and of r-nacos alternate."""
    rates: dict[str, list[float]] = {}
    with (
        tools.started(this_cluster, tools.folder / "distro-register") as ours,
        tools.started(partial(rnacos_cluster, tools.rnacos), tools.folder / "distro-register") as theirs,
    ):
        for _ in range(tools.rounds):
            for cluster in (ours, theirs):
                with ThreadPoolExecutor(len(cluster.nodes)) as pool:
                    run = partial(
                        tools.run, "grpc-register", connections=REGISTER_CONNECTIONS // 3, seconds=tools.seconds
                    )
                    runs = pool.map(run, cluster.nodes)
                    rates.setdefault(cluster.name, []).append(sum(each["requests_per_second"] for each in runs))
    ratios = sorted(our / their for our, their in zip(rates["nacos-core"], rates["r-nacos"], strict=True))
    ours_median, theirs_median = (statistics.median(rates[name]) for name in ("nacos-core", "r-nacos"))
    note = (
        f"{ours_median:,.0f} and {theirs_median:,.0f} /s; ratios {ratios[0]:.2f} to {ratios[-1]:.2f}, alternating runs"
    )
    what = "gRPC register through 3 nodes, ratio to r-nacos"
    return [Row("distro", what, statistics.median(ratios), "", 1.5, True, note=note)]


def owners(node: Node) -> list[dict[str, Any]]:
    answer = node.get(CONSISTENCY_PATH)
    return list(answer["data"]["holders"]) if answer else []


def is_equal(cluster: Cluster, instances: int) -> bool:
    """Return whether all nodes report the same digests and at least `instances` instances."""
    views = [
        {
            (each["nodeId"], each["boot"]): (each["digest"], each["instances"])
            for each in owners(node)
            if each["records"]
        }
        for node in cluster.nodes
    ]
    return all(view == views[0] for view in views) and sum(count for _, count in views[0].values()) >= instances


def wait_equal(cluster: Cluster, instances: int) -> None:
    def describe_owners() -> str:
        return "\n".join(json.dumps(owners(node)) for node in cluster.nodes)

    wait_for(
        lambda: is_equal(cluster, instances), WITHIN_SECONDS, "the nodes do not reach the same state", describe_owners
    )


def sent_bytes(node: Node) -> dict[str, int]:
    """Return how many bytes of Distro frames a node has sent to each peer."""
    answer = node.get(CONSISTENCY_PATH)
    return {each["nodeId"]: each["sentBytes"] for each in answer["data"]["members"]}
