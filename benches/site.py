"""`make site-bench`: play a whole site against this server and r-nacos, and measure how many clients a node carries.

Without options: 4,000 clients on both servers, then 10,000 and 18,000 clients on one node and on three.
With --clients or --largest, there is a single run. Together they play that load at another size.
With --beside PYTHON, another version plays each run too, and a table shows the ratios of both.
With --standby, half of the clients use a standby site 40 ms away, and a table shows the traffic on the link (as root).
Other options are passed to `nacos-load site`, for example `--gzip off` or `--slow-every 20`.
"""

import argparse
import math
import os
import resource
import shutil
import signal
import sys
import time
from dataclasses import replace
from pathlib import Path

import compare
import site_report
from compare_servers import (
    RNACOS_VERSION,
    find_load,
    find_rnacos,
    machine_facts,
    raise_open_files_limit,
)
from site_runs import CAPACITY_CLIENTS, COMPARED_CLIENTS, LARGEST_CLIENTS, LARGEST_OPTIONS, Run, measure

SPARE_FILES_COUNT = 1_000
"""Open files of a node that are not left for clients. Clients also do not spread quite evenly."""


def main() -> int:
    raise_open_files_limit()
    arguments, options = parse_arguments()
    signal.signal(signal.SIGTERM, lambda _number, _frame: sys.exit(143))  # so that the servers are stopped
    generator = find_load(arguments.load, compare.CHECKOUT)
    runs = [replace(run, options=(*run.options, *options)) for run in chosen_runs(arguments)]
    facts = machine_facts(compare.CHECKOUT)
    started_at = time.monotonic()
    results = [measure(run, generator) for run in runs]
    facts["Took"] = f"{(time.monotonic() - started_at) / 60:.1f} minutes"
    tables = site_report.tables(results)
    if isinstance(arguments.beside, str):
        tables += [site_report.ratios(ours, other) for ours, other in zip(results[::2], results[1::2], strict=True)]
    if arguments.standby:
        tables += ["### Traffic on the link\n", *map(site_report.link_traffic, results)]
    if arguments.clients or options:
        print(*tables, sep="\n")
    elif arguments.largest:
        title = f'{LARGEST_CLIENTS:,} clients on three nodes (`make site-bench ARGS="--largest"`)'
        compare.print_section(title, facts, largest_method(runs), *tables)
    else:
        title = "A whole site (`make site-bench`)"
        compare.print_section(title, facts, site_report.METHOD, *tables)
    own = [result for run, result in zip(runs, results, strict=True) if not run.rnacos and run.python == sys.executable]
    return 0 if all(result.is_clean for result in own) else 1


def parse_arguments() -> tuple[argparse.Namespace, list[str]]:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter, allow_abbrev=False
    )
    parser.add_argument("--load", help="the nacos-load program (target/release/nacos-load)")
    parser.add_argument("--rnacos", help="the rnacos program (RNACOS, PATH, or the one that `make compare` installed)")
    parser.add_argument("--largest", action="store_true", help="50,000 clients with 10 instances each on three nodes")
    parser.add_argument("--clients", type=int, help="a single run with this number of clients")
    parser.add_argument("--nodes", type=int, help="nodes of that run (1; with --largest, 3 or as many as it needs)")
    parser.add_argument("--kill", action="store_true", help="kill the leader at the end of that run")
    parser.add_argument("--standby", action="store_true", help="add a standby site with as many nodes to that run")
    parser.add_argument(
        "--beside",
        nargs="?",
        const=True,
        metavar="PYTHON",
        help="repeat the run on r-nacos, or with a Python interpreter that has another version of nacos_core",
    )
    parser.add_argument("--name", default="the release", help="name of that version (%(default)s)")
    arguments, options = parser.parse_known_args()
    if arguments.clients is None and (arguments.nodes is not None or arguments.kill):
        parser.error("--nodes and --kill need --clients")
    if arguments.standby and (arguments.clients is None or arguments.beside):
        parser.error("--standby needs --clients, and does not go with --beside")
    if arguments.beside and not (arguments.clients or arguments.largest):
        parser.error("--beside needs --clients or --largest")
    if arguments.nodes is None:
        arguments.nodes = needed_nodes_count(arguments.clients or LARGEST_CLIENTS) if arguments.largest else 1
    if arguments.nodes < 1:
        parser.error(f"--nodes must be at least 1, got {arguments.nodes}")
    if arguments.kill and arguments.nodes < 3:
        parser.error("--kill needs --nodes 3 or more")
    if arguments.beside is True and arguments.nodes != 1:
        parser.error("--beside without PYTHON needs --nodes 1")
    if isinstance(arguments.beside, str) and not shutil.which(arguments.beside):
        parser.error(f"--beside: {arguments.beside} is not a program")
    return arguments, options


def open_files_limit() -> int:
    return resource.getrlimit(resource.RLIMIT_NOFILE)[0]


def needed_nodes_count(clients_count: int) -> int:
    """Return the size of the smallest cluster that can open a socket for each client."""
    return max(3, math.ceil(clients_count / max(1, open_files_limit() - SPARE_FILES_COUNT)))


def chosen_runs(arguments: argparse.Namespace) -> list[Run]:
    """Return the runs. With --beside, each is followed by that of the other server."""
    if arguments.clients is not None:
        runs = [Run(arguments.clients, arguments.nodes, LARGEST_OPTIONS if arguments.largest else (), arguments.kill)]
        runs = [replace(runs[0], has_standby=arguments.standby)]
    elif arguments.largest:
        runs = largest_runs(open_files_limit())
    else:
        return default_runs(arguments)
    if arguments.beside is True:
        return [runs[0], replace(runs[0], rnacos=find_rnacos(arguments.rnacos, compare.CHECKOUT))]
    if arguments.beside:
        python = str(Path(shutil.which(arguments.beside) or "").absolute())  # nodes run in their own folders
        return [each for run in runs for each in (run, replace(run, python=python, name=arguments.name))]
    return runs


def default_runs(arguments: argparse.Namespace) -> list[Run]:
    runs = [Run(COMPARED_CLIENTS)]
    is_installed = (compare.CHECKOUT / "target" / f"rnacos-{RNACOS_VERSION}" / "bin" / "rnacos").exists()
    if arguments.rnacos or os.environ.get("RNACOS") or shutil.which("rnacos") or is_installed:
        runs.append(Run(COMPARED_CLIENTS, rnacos=find_rnacos(arguments.rnacos, compare.CHECKOUT)))
    else:
        compare.progress("r-nacos is left out: set RNACOS, or run `make compare` once, which installs it")
    return runs + [Run(count, nodes, kills_leader=nodes > 1) for nodes in (1, 3) for count in CAPACITY_CLIENTS]


def largest_runs(files_count_max: int) -> list[Run]:
    """Return the largest run. If two nodes cannot open a socket for each client, a smaller run gets the kill."""
    run = Run(LARGEST_CLIENTS, 3, LARGEST_OPTIONS, kills_leader=True)
    fitting_count = 2 * (files_count_max - SPARE_FILES_COUNT)
    if fitting_count >= LARGEST_CLIENTS:
        return [run]
    return [replace(run, kills_leader=False), replace(run, clients_count=fitting_count)]


def largest_method(runs: list[Run]) -> str:
    method = (
        f"The load of `make site-bench` with `{' '.join(LARGEST_OPTIONS)}`: each client registers its own service of 10"
        " instances as a batch and subscribes to 10 others. In the churn, 15 % of the clients replace their batch every"
        " 10 s."
    )
    if runs[0].kills_leader:
        return method
    return (
        f"{method} The limit of open files on this machine is too low for {LARGEST_CLIENTS:,} clients on two nodes, so"
        f" the leader is killed in a second run with {runs[-1].clients_count:,} clients."
    )


if __name__ == "__main__":
    sys.exit(main())
