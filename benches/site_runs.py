"""One run of a whole site: new servers, and the load generator."""

import contextlib
import json
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

import compare
from cluster_nodes import this_cluster
from compare_servers import rnacos, this_server
from site_report import Result

COMPARED_CLIENTS = 4_000
CAPACITY_CLIENTS = (10_000, 18_000)
LARGEST_CLIENTS = 50_000
LARGEST_OPTIONS = ("--instances", "10", "--large-instances", "0", "--storm-seconds", "30", "--churn-seconds", "30")


@dataclass(frozen=True)
class Run:
    """The servers and the load of one run. Each run starts new servers."""

    clients_count: int
    nodes_count: int = 1
    options: tuple[str, ...] = ()
    kills_leader: bool = False
    rnacos: Path | None = None
    """The r-nacos program, if it runs instead of this server."""
    python: str = sys.executable
    """The interpreter whose version of nacos_core runs."""
    name: str = "nacos-core"
    has_standby: bool = False
    """There is a second site with as many nodes."""


@dataclass(frozen=True)
class Servers:
    name: str
    members: list[tuple[str, int | None]]
    """The HTTP address and the process id of each member, with the leader first."""
    link_bytes: Callable[[], tuple[int, int]] = lambda: (0, 0)
    """Returns the traffic so far, to the standby and from it."""


@contextlib.contextmanager
def running(run: Run, folder: Path) -> Iterator[Servers]:
    if run.has_standby:
        from two_sites import SiteCluster  # with the helpers of the tests, which the other runs do not need

        with SiteCluster(folder, site_count=run.nodes_count) as sites:
            sites.start()
            sites.wait_in_order("a")
            members = sorted(sites.nodes, key=lambda node: node is not sites.leader())
            yield Servers(run.name, [(node.address, node.process.pid) for node in members], sites.link_bytes)
        return
    if run.nodes_count > 1:
        with this_cluster(folder, members_count=run.nodes_count, python=run.python) as cluster:
            cluster.start()
            leader = cluster.leader()
            nodes = sorted(cluster.nodes, key=lambda node: node is not leader)
            yield Servers(run.name, [(node.address.http, node.pid) for node in nodes])
        return
    server = rnacos(run.rnacos, folder) if run.rnacos else this_server(folder, python=run.python)
    with compare.running_and_consistent(server):
        time.sleep(compare.SETTLE_SECONDS if run.rnacos else 0)
        yield Servers(server.name if run.rnacos else run.name, [(server.address.http, server.pid)])


def measure(run: Run, generator: Path) -> Result:
    """Play the load and show each phase when it ends. The generator limits the duration of each phase."""
    with tempfile.TemporaryDirectory(prefix="nacos-site-") as folder, running(run, Path(folder)) as servers:
        name, members, earlier_bytes = servers.name, servers.members, servers.link_bytes()
        command = [str(generator), "site", "--clients", str(run.clients_count), *run.options]
        command += ["--http", ",".join(address for address, _pid in members)]
        command += ["--pid", ",".join(str(pid) for _address, pid in members)]
        command += ["--kill", "0"] if run.kills_leader else []
        compare.progress(f"{name}: {' '.join(command[1:])}")
        phases = {}
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
            assert process.stdout is not None
            try:
                for line in process.stdout:
                    compare.progress(line.rstrip())
                    phase = json.loads(line)
                    link_bytes = servers.link_bytes()
                    phase["link_mb"] = [(now - then) / 1e6 for now, then in zip(link_bytes, earlier_bytes, strict=True)]
                    phases[phase["phase"]], earlier_bytes = phase, link_bytes
            except BaseException:
                process.kill()
                raise
    if process.returncode == 2:  # the generator has reported an invalid option
        raise SystemExit(2)
    return Result(name, run.clients_count, len(members), phases, is_clean=process.returncode == 0)
