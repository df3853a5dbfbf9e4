"""Durable writes beside etcd, with one and with three members. Both sync a write on a majority before they answer."""

import contextlib
import os
import shutil
import statistics
import subprocess
import sys
import urllib.request
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

from cluster_nodes import START_SECONDS, Cluster, Load, Node, free_addresses, this_cluster, wait_for
from cluster_report import Row
from compare_servers import reported_version

ETCD_VERSION = "3.7.4"
RATIOS_MIN = {1: {1: None, 16: 1.5, 256: 2.0}, 3: {1: None, 16: 1.3, 256: 2.0}}
"""Our writes per second divided by those of etcd, by the numbers of members and of writers."""
_MODULE = "go.etcd.io/etcd/server/v3"


def find_etcd(given: str | None, checkout: Path) -> Path:
    """Return the path of etcd: the given one, ETCD, or a copy that Go builds once in the checkout."""
    if named := given or os.environ.get("ETCD"):
        if not Path(named).exists():
            raise SystemExit(f"etcd not found at {named}")
        return Path(named).resolve()
    root = checkout / "target" / f"etcd-{ETCD_VERSION}"
    if not (root / "etcd").exists():
        if shutil.which("go") is None:
            raise SystemExit("building etcd needs Go: install it, or name the program with --etcd")
        print(f"building etcd {ETCD_VERSION} in {root} (takes some minutes, only once)", file=sys.stderr, flush=True)
        root.mkdir(parents=True, exist_ok=True)
        (root / "go.mod").write_text(f"module peer\n\nrequire {_MODULE} v{ETCD_VERSION}\n")
        subprocess.run(["go", "build", "-mod=mod", "-o", "etcd", _MODULE], cwd=root, check=True)
    return root / "etcd"


def etcd_rows(program: Path, folder: Path, rounds: int, load: Callable[[Node, str, int], Load]) -> list[Row]:
    """Write 1 KB to the leader over gRPC. The servers alternate, and each run has a new cluster."""
    rows = []
    for members_count, ratios_min in RATIOS_MIN.items():
        ours: dict[int, list[Load]] = {writers_count: [] for writers_count in ratios_min}
        theirs: dict[int, list[Load]] = {writers_count: [] for writers_count in ratios_min}
        for number in range(rounds):
            place = folder / f"etcd-{members_count}-{number}"
            with _our_leader(place, members_count) as leader:
                for writers_count, runs in ours.items():
                    runs.append(load(leader, "grpc-config-publish", writers_count))
            with _their_leader(program, place, members_count) as leader:
                for writers_count, runs in theirs.items():
                    runs.append(load(leader, "etcd-put", writers_count))
            shutil.rmtree(place)
        for writers_count, ratio_min in ratios_min.items():
            what = f"members: {members_count}, writers: {writers_count}; ratio to etcd {reported_version(program)}"
            rows.append(_compare(what, ours[writers_count], theirs[writers_count], ratio_min))
    return rows


def _compare(what: str, ours: Sequence[Load], theirs: Sequence[Load], ratio_min: float | None) -> Row:
    if any(run.errors_count for run in (*ours, *theirs)):
        raise RuntimeError(f"{what}: writes have failed")
    ratios = sorted(our.per_second / their.per_second for our, their in zip(ours, theirs, strict=True))
    rates = [statistics.median(run.per_second for run in runs) for runs in (ours, theirs)]
    medians = [statistics.median(run.p50_ms for run in runs) for runs in (ours, theirs)]
    note = f"{rates[0]:,.0f} and {rates[1]:,.0f} /s, p50 {medians[0]:.2f} and {medians[1]:.2f} ms; "
    note += f"ratios {ratios[0]:.2f} to {ratios[-1]:.2f}"
    return Row("etcd", what, statistics.median(ratios), "", ratio_min, is_at_least=True, note=note)


@contextlib.contextmanager
def _our_leader(folder: Path, members_count: int) -> Iterator[Node]:
    with this_cluster(folder, members_count=members_count) as cluster:
        cluster.start()
        yield cluster.leader() if members_count > 1 else cluster.nodes[0]


@contextlib.contextmanager
def _their_leader(program: Path, folder: Path, members_count: int) -> Iterator[Node]:
    addresses = free_addresses(members_count)
    listed = ",".join(f"m{each.http_port}=http://{each.grpc}" for each in addresses)  # that port is for peers here
    nodes = []
    for address in addresses:
        place, client, peer = folder / f"etcd-{address.http_port}", f"http://{address.http}", f"http://{address.grpc}"
        command = [str(program), "--name", f"m{address.http_port}", "--data-dir", str(place / "data")]
        command += ["--listen-client-urls", client, "--advertise-client-urls", client]
        command += ["--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", listed]
        nodes.append(Node(address, place, command))
    with Cluster("etcd", nodes, _find_leader) as cluster:
        for node in nodes:
            node.launch()
        wait_for(lambda: all(map(_is_ready, nodes)), START_SECONDS, "etcd is not ready", cluster.recent_output)
        yield cluster.leader()


def _find_leader(_asked: Node, nodes: Sequence[Node]) -> tuple[Node | None, int]:
    return next((node for node in nodes if "\netcd_server_is_leader 1" in _read(node, "/metrics")), None), 0


def _is_ready(node: Node) -> bool:
    return '"health":"true"' in _read(node, "/health")


def _read(node: Node, path: str) -> str:
    try:
        with urllib.request.urlopen(f"http://{node.address.http}{path}", timeout=5) as answer:
            return str(answer.read().decode())
    except OSError:
        return ""
