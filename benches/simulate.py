"""Measure elections in the simulation, and the speed of the simulation. Write the results into benches/RESULTS.md.

python benches/simulate.py [--run FILE ...]

Each FILE has the output of a long run of `python -m nacos_core simulate --seeds COUNT`, with the command in its first
line:

echo "simulate --seed 1 --seeds 10000" > a.txt; python -m nacos_core simulate --seed 1 --seeds 10000 >> a.txt
"""

from __future__ import annotations

import argparse
import platform
import statistics
import sys
import time
from pathlib import Path

import msgspec

sys.path.insert(0, str(Path(__file__).parent.parent))

from benches.compare_report import with_section

from nacos_core.consensus.raft.state import Timing
from nacos_core.simulation import Simulation
from nacos_core.simulation.clients import ClientProfile
from nacos_core.simulation.faults import FaultProfile
from nacos_core.simulation.links import LinkProfile
from nacos_core.simulation.node import NodeProfile, Process
from nacos_core.simulation.nodes import NodesSimulation
from nacos_core.simulation.state import Operation
from nacos_core.simulation.world import Profile

RESULTS = Path(__file__).parent / "RESULTS.md"
ELECTION_MS_AT_MOST = 300.0
SPEED_AT_LEAST = 100.0
NODES_SPEED_AT_LEAST = 10.0
QUIET = Profile(
    links=LinkProfile(0.005, 0.010),
    node=NodeProfile(timing=Timing(heartbeat_seconds=0.075), snapshot_log_bytes=1 << 30),
    clients=ClientProfile(clients_count=0),
    faults=FaultProfile(kinds=()),
)


class Crashes:
    """A cluster whose leader crashes repeatedly."""

    def __init__(self, seed: int) -> None:
        self._simulation = Simulation(seed, profile=QUIET)
        self._cluster = self._simulation.cluster
        self._timeline = self._simulation.timeline
        self._rng = self._timeline.rng("crashes")
        self._number = 0
        self._cluster.start()
        self._timeline.run_until(2.0)

    def crash_once(self) -> float:
        """Crash the leader. Return the milliseconds until a new leader has committed its no-op."""
        leader = self._cluster.leader()
        assert leader is not None
        self._make_logs_differ(leader)
        crashed_at = self._timeline.now
        leader.host.crash(is_power_cut=False)
        while not any(self._leads(process) for process in self._cluster.processes()):
            self._timeline.run_until(self._timeline.now + 0.0005)
        milliseconds = (self._timeline.now - crashed_at) * 1000
        self._cluster.restart(leader.host)
        self._timeline.run_until(self._timeline.now + 1.0)
        return milliseconds

    def _make_logs_differ(self, leader: Process) -> None:
        """Send some entries to only some of the followers, and then one heartbeat to all of them."""
        timeline, links = self._timeline, self._cluster.links
        heartbeat_at = leader.replica.machine.deadline
        timeline.run_until(heartbeat_at - 0.06)
        others = [node_id for node_id in self._cluster.hosts if node_id != leader.node_id]
        missed = self._rng.sample(others, 2)
        for node_id in missed:
            links.cut(leader.node_id, node_id)
        for _ in range(5):
            leader.run(self._propose)
            timeline.run_until(timeline.now + 0.008)
        timeline.run_until(heartbeat_at - 0.0001)
        links.mend_all()
        timeline.run_until(heartbeat_at)

    def _propose(self, process: Process) -> None:
        self._number += 1
        command = msgspec.msgpack.encode(Operation("write", self._number, "key", self._number))
        process.replica.propose(command, lambda outcome: None, self._timeline.now)

    @staticmethod
    def _leads(process: Process) -> bool:
        leading = process.replica.machine.leading
        return leading is not None and process.replica.commit_index >= leading.term_start_index


def crashes(count: int) -> list[float]:
    clusters = [Crashes(seed) for seed in range(1, 6)]
    return [clusters[number % len(clusters)].crash_once() for number in range(count)]


def speed(kind: type[Simulation] | type[NodesSimulation], seeds_count: int, seconds: float) -> tuple[float, float]:
    """Return the simulated seconds per second of wall-clock time and per second of processor time."""
    started_at, started_cpu = time.perf_counter(), time.process_time()
    reports = [kind(seed, seconds=seconds).run() for seed in range(1, seeds_count + 1)]
    elapsed, elapsed_cpu = time.perf_counter() - started_at, time.process_time() - started_cpu
    failed = [report for report in reports if report.failure]
    if failed:
        raise SystemExit(f"seed {failed[0].seed}: {failed[0].failure}")
    simulated = sum(report.simulated_seconds for report in reports)
    return simulated / elapsed, simulated / elapsed_cpu


def speed_row(level: str, speed: tuple[float, float], seeds: str, at_least: float) -> str:
    per_second, per_cpu_second = speed
    return row(
        f"level {level}: simulated seconds per second of one core, {seeds}, with faults, clients and all invariant "
        "checks (in wall-clock time)",
        f"{per_cpu_second:.0f} ({per_second:.0f})",
        f"at least {at_least:.0f}",
        per_cpu_second >= at_least,
    )


def runs(files: list[Path]) -> list[str]:
    """Return the output of long runs as Markdown."""
    lines: list[str] = []
    for file in files:
        command, counts, *_, outcome = file.read_text().splitlines()
        if not command.startswith("simulate ") or not outcome.endswith((" seed failed", " seeds failed")):
            raise SystemExit(f"{file}: not the complete output of `simulate` below its command")
        lines.append(f"- `python -m nacos_core {command}`: {counts}: {outcome}")
    return ["", "Long runs, with their own output:", "", *lines] if lines else []


def row(title: str, figure: str, bar: str, is_reached: bool) -> str:
    return f"| {title} | {figure} | {bar} | {'reached' if is_reached else 'MISSED'} |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--crashes", type=int, default=1000, metavar="COUNT")
    parser.add_argument(
        "--seeds", type=int, default=20, metavar="COUNT", help="seeds for the speed measurement, 60 s each"
    )
    parser.add_argument(
        "--nodes-seeds",
        type=int,
        default=8,
        metavar="COUNT",
        help="seeds for the simulation of complete nodes, 30 s each",
    )
    parser.add_argument("--run", type=Path, action="append", default=[], metavar="FILE", help="output of a long run")
    parser.add_argument("--no-write", action="store_true", help="print only")
    arguments = parser.parse_args()
    times = sorted(crashes(arguments.crashes))
    median, late = statistics.median(times), times[int(len(times) * 0.99)]
    lines = [
        "## The simulation (`python benches/simulate.py`)",
        "",
        f"CPython {platform.python_version()} on {platform.machine()}. 5 nodes, unless stated otherwise.",
        "",
        "| Measurement | result | target |  |",
        "|---|---|---|---|",
        row(
            f"{len(times):,} leader crashes (timeout 150–300 ms, heartbeat 75 ms, one-way delay 5–10 ms, logs of "
            "differing length, just after a heartbeat to all) until a new leader's no-op is committed: median; p99",
            f"{median:.0f} ms; {late:.0f} ms",
            f"under {ELECTION_MS_AT_MOST:.0f} ms",
            median < ELECTION_MS_AT_MOST,
        ),
        speed_row("raft", speed(Simulation, arguments.seeds, 60.0), f"{arguments.seeds} seeds of 60 s", SPEED_AT_LEAST),
        speed_row(
            "full (complete nodes)",
            speed(NodesSimulation, arguments.nodes_seeds, 30.0),
            f"{arguments.nodes_seeds} seeds of 30 s",
            NODES_SPEED_AT_LEAST,
        ),
        *runs(arguments.run),
    ]
    print("\n".join(lines))
    if not arguments.no_write:
        RESULTS.write_text(with_section(RESULTS.read_text(), "simulate", "\n".join(lines)))


if __name__ == "__main__":
    main()
