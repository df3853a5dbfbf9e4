"""``python -m simulation``: run one or many seeds and print which of them failed."""

import sys
from collections.abc import Sequence
from typing import Any, Final, NamedTuple

import click

from nacos_core.system.clock import elapsed_seconds
from simulation.changes import ChangesSimulation
from simulation.distro import DistroReport, DistroSimulation
from simulation.nodes import NodesSimulation
from simulation.promises import EPISODES, PromisesSimulation
from simulation.sites import SitesSimulation
from simulation.timeline import Trace
from simulation.world import Report, Simulation

PROGRESS_SEEDS = 10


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

_LEVELS: Final = click.Choice([*LEVELS, PROMISES])
_LEVEL_HELP: Final = (
    "raft: the Raft implementation only (default); full: complete nodes; changes: complete nodes with reviews, "
    "rollouts, applies and webhooks; distro: the replication of ephemeral instances only; promises: complete nodes "
    "and real clients during one long fault; sites: two data centres with promotions"
)
_EPISODE_HELP: Final = f"the fault at level promises (default: one after another): {', '.join(EPISODES)}"


class _Options(NamedTuple):
    level: str
    nodes: int
    seed: int
    minutes: float
    episode: str | None
    trace: bool
    history: str | None


@click.command()
@click.help_option("-h", "--help")
@click.option("--seed", metavar="S", default=1, help="seed that determines the whole run (1)")
@click.option("--seeds", metavar="COUNT", type=int, help="run this number of seeds, starting with --seed")
@click.option("--nodes", metavar="COUNT", type=int, help="initial number of members (3; levels raft and full: 5)")
@click.option("--minutes", metavar="MINUTES", default=0.5, help="simulated time with faults (0.5)")
@click.option("--level", metavar="LEVEL", type=_LEVELS, default="raft", help=_LEVEL_HELP)
@click.option("--episode", metavar="NAME", type=click.Choice(list(EPISODES)), help=_EPISODE_HELP)
@click.option("--trace", is_flag=True, help="print all events (default: the last events before a failure)")
@click.option("--history", metavar="FILE", help="write the calls of all clients to FILE, one JSON object per line")
def main(level: str, nodes: int | None, seeds: int | None, **options: Any) -> None:
    """Simulate a cluster with links, disks, clients and faults."""
    if nodes is None:
        nodes = 5 if level in ("raft", "full") else 3
    args = _Options(level, nodes, **options)
    if args.history and level not in ("raft", "full"):
        raise click.UsageError(f"--history is not available at level {level}")
    if args.episode and level != PROMISES:
        raise click.UsageError("--episode needs --level promises")
    if level == PROMISES and (nodes < 3 or nodes % 2 == 0):
        raise click.UsageError(f"level promises needs an odd number of at least 3 nodes, got {nodes}")
    sys.exit(_run_one(args) if seeds is None else _run_many(args, seeds))


def _create_simulation(
    args: _Options, seed: int, trace: Trace | None = None
) -> Simulation | NodesSimulation | ChangesSimulation | DistroSimulation | SitesSimulation | PromisesSimulation:
    if args.level == PROMISES:
        return PromisesSimulation(seed, nodes_count=args.nodes, episode=args.episode, trace=trace)
    kind = LEVELS[args.level]
    return kind(seed, nodes_count=args.nodes, seconds=args.minutes * 60, trace=trace)


def _run_one(args: _Options) -> int:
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


def _run_many(args: _Options, count: int) -> int:
    reports: list[Report | DistroReport] = []
    started_at = elapsed_seconds()
    failures = 0
    for seed in range(args.seed, args.seed + count):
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
            print(f"seed {seed}: {report.failure}\n  python -m simulation {replay}", flush=True)
        if len(reports) % PROGRESS_SEEDS == 0:
            print(f"\r{len(reports)} of {count} seeds, {failures} failed ", end="", file=sys.stderr, flush=True)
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


if __name__ == "__main__":
    main()
