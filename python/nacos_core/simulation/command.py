"""``python -m nacos_core simulate``: run one or many seeds and print which of them failed."""

import argparse
import sys
from collections.abc import Sequence
from typing import Final

from nacos_core.simulation.changes import ChangesSimulation
from nacos_core.simulation.distro import DistroReport, DistroSimulation
from nacos_core.simulation.nodes import NodesSimulation
from nacos_core.simulation.promises import EPISODES, PromisesSimulation
from nacos_core.simulation.sites import SitesSimulation
from nacos_core.simulation.timeline import Trace
from nacos_core.simulation.world import Report, Simulation
from nacos_core.system.clock import elapsed_seconds

PROGRESS_SEEDS = 10


def build_parser() -> argparse.ArgumentParser:
    """Build the parser of the command."""
    parser = argparse.ArgumentParser(
        prog="nacos-core simulate", description="Simulate a cluster with links, disks, clients and faults."
    )
    parser.add_argument("--seed", type=int, default=1, metavar="S", help="seed that determines the whole run (1)")
    parser.add_argument("--seeds", type=int, metavar="COUNT", help="run this number of seeds, starting with --seed")
    parser.add_argument(
        "--nodes", type=int, metavar="COUNT", help="initial number of members (3; levels raft and full: 5)"
    )
    parser.add_argument("--minutes", type=float, default=0.5, help="simulated time with faults (0.5)")
    parser.add_argument(
        "--level",
        choices=[*LEVELS, PROMISES, *LEVEL_ALIASES],
        default="raft",
        metavar="LEVEL",
        help="raft: the Raft implementation only (default); full: complete nodes; changes: complete nodes with "
        "reviews, rollouts, applies and webhooks; distro: the replication of ephemeral instances only; promises: "
        "complete nodes and real clients during one long fault; sites: two data centres with promotions. "
        "a and b are the former names of raft and full",
    )
    parser.add_argument(
        "--episode",
        choices=EPISODES,
        metavar="NAME",
        help=f"the fault at level promises (default: one after another): {', '.join(EPISODES)}",
    )
    parser.add_argument(
        "--trace", action="store_true", help="print all events (default: the last events before a failure)"
    )
    parser.add_argument(
        "--history", metavar="FILE", help="write the calls of all clients to FILE, one JSON object per line"
    )
    return parser


def main(arguments: Sequence[str]) -> int:
    """Run the command. Return 0 if all seeds passed, 1 if one failed."""
    parser = build_parser()
    args = parser.parse_args(arguments)
    args.level = LEVEL_ALIASES.get(args.level, args.level)
    if args.nodes is None:
        args.nodes = 5 if args.level in ("raft", "full") else 3
    if args.history and args.level not in ("raft", "full"):
        parser.error(f"--history is not available at level {args.level}")
    if args.episode and args.level != PROMISES:
        parser.error("--episode needs --level promises")
    if args.level == PROMISES and (args.nodes < 3 or args.nodes % 2 == 0):
        parser.error(f"level promises needs an odd number of at least 3 nodes, got {args.nodes}")
    return _run_one(args) if args.seeds is None else _run_many(args)


Kind = (
    type[Simulation] | type[NodesSimulation] | type[ChangesSimulation] | type[DistroSimulation] | type[SitesSimulation]
)
LEVELS: Final[dict[str, Kind]] = {
    "raft": Simulation,
    "full": NodesSimulation,
    "changes": ChangesSimulation,
    "distro": DistroSimulation,
    "sites": SitesSimulation,
}
PROMISES: Final = "promises"
LEVEL_ALIASES: Final = {"a": "raft", "b": "full"}
"""Former names of the levels."""


def _create_simulation(
    args: argparse.Namespace, seed: int, trace: Trace | None = None
) -> Simulation | NodesSimulation | ChangesSimulation | DistroSimulation | SitesSimulation | PromisesSimulation:
    if args.level == PROMISES:
        return PromisesSimulation(seed, nodes_count=args.nodes, episode=args.episode, trace=trace)
    kind = LEVELS[args.level]
    return kind(seed, nodes_count=args.nodes, seconds=args.minutes * 60, trace=trace)


def _run_one(args: argparse.Namespace) -> int:
    trace = Trace(print if args.trace else None)
    report = _create_simulation(args, args.seed, trace).run()
    if args.history and isinstance(report, Report):
        with open(args.history, "w") as file:
            file.write(report.history.lines())
    if report.failure:
        if not args.trace:
            print("\n".join(trace.lines))
        print(f"\n{report.details}\nseed {args.seed} at {report.simulated_seconds:.6f} s: {report.failure}")
    faults = ", ".join(f"{count} {kind}" for kind, count in sorted(report.faults.items()))
    print(f"faults: {faults or 'none'}")
    print(f"trace {report.digest}")
    print(_summary([report]))
    return 1 if report.failure else 0


def _run_many(args: argparse.Namespace) -> int:
    reports: list[Report | DistroReport] = []
    started_at = elapsed_seconds()
    failures = 0
    for seed in range(args.seed, args.seed + args.seeds):
        simulation = _create_simulation(args, seed)
        report = simulation.run()
        reports.append(report)
        if isinstance(report, Report):
            report.history.calls.clear()
        if report.failure:
            failures += 1
            run = (
                f"--episode {simulation.episode}"
                if isinstance(simulation, PromisesSimulation)
                else f"--minutes {args.minutes:g}"
            )
            replay = f"--level {args.level} --seed {seed} --nodes {args.nodes} {run}"
            print(f"seed {seed}: {report.failure}\n  python -m nacos_core simulate {replay}", flush=True)
        if len(reports) % PROGRESS_SEEDS == 0:
            print(f"\r{len(reports)} of {args.seeds} seeds, {failures} failed ", end="", file=sys.stderr, flush=True)
    print(file=sys.stderr)
    seconds = elapsed_seconds() - started_at
    print(_summary(reports))
    print(f"{sum(report.simulated_seconds for report in reports) / seconds:.0f} simulated s per real s")
    print(f"{failures} seeds failed" if failures else "no seed failed")
    return 1 if failures else 0


def _summary(reports: Sequence[Report | DistroReport]) -> str:
    faults = [sum(report.faults.values()) for report in reports]
    calls = [report.calls_count for report in reports]
    common = (
        f"{len(reports)} seeds, {sum(report.simulated_seconds for report in reports):.0f} simulated s, "
        f"{sum(faults)} faults (at least {min(faults)} a seed), "
        f"{sum(calls)} client operations (at least {min(calls)} a seed), "
    )
    raft = [report for report in reports if isinstance(report, Report)]
    distro = [report for report in reports if isinstance(report, DistroReport)]
    special = (
        f"{sum(report.unknown_count for report in raft)} of unknown outcome, "
        f"{sum(report.elections_count for report in raft)} elections"
        if raft
        else f"{sum(report.pushes_count for report in distro)} pushes, "
        f"{sum(report.repairs_count for report in distro)} repairs, "
        f"equal again after {max(report.converged_seconds for report in distro):.1f} s at worst"
    )
    return f"{common}{special}, {sum(report.messages_count for report in reports)} messages"
