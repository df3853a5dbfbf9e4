"""The sections of RESULTS.md. Each function measures with another benchmark, and returns short tables."""

import json
import os
import subprocess
import sys
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import client
import cluster
import cluster_report
import commands
import compare
import deployed
import mixed
import site_report
import site_runs
import two_sites
import waits
from compare_report import LoadRow, amount, median, push_table, rate, table
from compare_servers import rnacos, this_server
from site_report import number
from site_runs import CAPACITY_CLIENTS, COMPARED_CLIENTS, LARGEST_CLIENTS, LARGEST_OPTIONS, Run

Tables = dict[str, str]
"""Texts by the name of their place in RESULTS.md.in."""

SHOWN_LOADS = (
    "HTTP instance list, 1 instance",
    "HTTP instance list, 100 instances",
    "HTTP config get",
    "HTTP 1.x heartbeat",
    "HTTP register",
    "HTTP config publish",
    "gRPC config query",
    "gRPC service query, 100 instances, 1 in flight",
    "gRPC register, ephemeral, 1 in flight",
    "gRPC config publish, 1 KB, 1 in flight",
    "until each of 64",
)


@dataclass(frozen=True)
class Programs:
    """The load generator, and the programs to compare with."""

    generator: Path
    rnacos: Path
    etcd: Path
    sdk_python: str
    previous_python: str


def play(run: Run, programs: Programs) -> site_report.Result:
    """Play a site. Its errors appear in the tables, but a run that broke off has no figures."""
    result = site_runs.measure(run, programs.generator)
    if ("after the kill" if run.kills_leader else "churn") not in result.phases:
        raise RuntimeError(f"{result.title}: the run broke off")
    return result


def measure_site(programs: Programs, _folder: Path) -> Tables:
    options = ("--limit-seconds", "180")  # on a slow machine, r-nacos needs more than a minute for the storm
    pair = [play(Run(COMPARED_CLIENTS, 1, options, rnacos=program), programs) for program in (None, programs.rnacos)]
    panels = [("All clients start: until all lists are right", "s", "storm", "seconds"), *site_report.PANELS]
    rows = [
        [title, *(f"{number(each.value(phase, key))} {unit}" for each in pair)] for title, unit, phase, key in panels
    ]
    rows.append(["Peak memory", *(f"{number(each.peak_mib)} MiB" for each in pair)])
    rows.append(["Errors", *(f"{sum(phase['errors'] for phase in each.phases.values()):,}" for each in pair)])
    head = [f"{COMPARED_CLIENTS:,} clients, one node", *(each.server for each in pair)]
    return {"site": table(head, rows), "chart": site_report.chart(pair)}


def measure_capacity(programs: Programs, _folder: Path) -> Tables:
    runs = [*map(Run, CAPACITY_CLIENTS), Run(max(CAPACITY_CLIENTS), nodes_count=3, kills_leader=True)]
    results = [play(run, programs) for run in runs]
    seconds = number(results[-1].value("member killed", "seconds"))
    kill = f"At the end, the leader of the three nodes is killed. Its clients have moved after {seconds} s."
    return {"capacity": f"{site_report.capacity_table(results)}\n{kill}"}


def measure_largest(programs: Programs, _folder: Path) -> Tables:
    rows = []
    for name, phase in play(Run(LARGEST_CLIENTS, 3, LARGEST_OPTIONS), programs).phases.items():
        figures = phase["seconds"], phase["server_cpu_seconds"], phase["delay_p99_ms"], max(phase["peak_mib"])
        rows.append([name, *map(number, figures), f"{phase['errors']:,}"])
    head = ["Phase", "seconds", "processor seconds of all nodes", "p99 delay ms", "peak MiB of a node", "errors"]
    return {"largest": table(head, rows)}


def measure_requests(programs: Programs, folder: Path) -> Tables:
    servers = this_server(folder), rnacos(programs.rnacos, folder)
    options = compare.Options(
        programs.generator, rounds_count=3, seconds=1, only=SHOWN_LOADS, settle_seconds=compare.SETTLE_SECONDS
    )
    figures = compare.start_and_memory(servers, options)
    loads, _, pushes, _ = compare.all_loads(servers, options)
    names = compare.names(servers)
    memory = [[each.title, amount(each.this, each.unit), amount(each.other, each.unit)] for each in figures]
    return {
        "requests": table(["Requests per second", *names, "Ratio"], [request_cells(row) for row in loads]),
        "pushes": push_table(names, pushes),
        "memory": table(["Start and memory", *names], memory),
    }


def request_cells(row: LoadRow) -> list[str]:
    if row.error:
        return [row.title, "–", "–", f"INVALID: {row.error}"]
    rates = [rate(median([run.requests_per_second for run in runs])) for runs in (row.this, row.other)]
    return [row.title, *rates, str(row.rate_ratio)]


def cluster_options(programs: Programs, folder: Path) -> cluster.Options:
    return cluster.Options(
        generator=programs.generator,
        rnacos=programs.rnacos,
        etcd=str(programs.etcd),
        folder=folder,
        trials=20,
        rnacos_trials=3,
        seconds=1,
        rounds=3,
        minutes=0,
        entries=0,
    )


def measure_cluster(programs: Programs, folder: Path) -> Tables:
    options = cluster_options(programs, folder)
    rows = [*cluster.gap_rows(options), *cluster.write_rows(options)]
    cells = [[row.what, cluster_report.number(row.value, row.unit), row.other] for row in rows if row.other]
    return {"cluster": table(["Measurement", "nacos-core", "r-nacos"], cells)}


def measure_etcd(programs: Programs, folder: Path) -> Tables:
    rows = cluster.beside_etcd(cluster_options(programs, folder))
    cells = [[row.what.partition(";")[0], f"{row.value:.2f}", row.note] for row in rows]
    return {"etcd": table(["Load", "Ratio", "nacos-core and etcd"], cells)}


def measure_two_sites(programs: Programs, _folder: Path) -> Tables:
    _, (writes, lags) = two_sites.measure_tables(programs.generator, rounds_count=15, seconds=5)
    spread = play(Run(COMPARED_CLIENTS, nodes_count=3, has_standby=True), programs)
    errors = "" if spread.is_clean else "\nThis run had timeouts or wrong lists."
    return {"standby_writes": writes, "standby_lags": lags, "link": site_report.link_traffic(spread) + errors}


def measure_client(programs: Programs, _folder: Path) -> Tables:
    official = f"nacos-sdk-python {client.find_sdk_version(programs.sdk_python)}"
    clients = {"nacos-core": (sys.executable, "core"), official: (programs.sdk_python, "sdk")}
    return {"client": client.measure_table(clients, rounds_count=5)}


def measure_deployed(programs: Programs, folder: Path) -> Tables:
    other = deployed.measure_rnacos(programs.rnacos, folder)
    return {"deployed": f"{deployed.measure_table({'nacos-core': sys.executable})}\n{other}"}


def measure_commands(_programs: Programs, _folder: Path) -> Tables:
    return {"commands": commands.measure_table(rounds_count=11)}


def measure_waits(_programs: Programs, _folder: Path) -> Tables:
    return {"waits": waits.measure_table()}


def measure_mixed(programs: Programs, folder: Path) -> Tables:
    return {"mixed": mixed.measure_table(programs.generator, folder)}


def run_with_clients(script: str, *arguments: str) -> str:
    """Return the output of a benchmark that uses the client programs of the tests."""
    command, environment = [sys.executable, script, *arguments], os.environ | {"PYTHONPATH": "tests:tests/sdk"}
    return subprocess.check_output(command, cwd=compare.CHECKOUT, env=environment, text=True)


def measure_logins(_programs: Programs, _folder: Path) -> Tables:
    return {"logins": "\n".join(f"- {line}" for line in run_with_clients("benches/logins.py").splitlines())}


def measure_delivery(programs: Programs, _folder: Path) -> Tables:
    options = "--other", programs.previous_python, "--rnacos", str(programs.rnacos)
    return {"delivery": run_with_clients("benches/delivery.py", *options)}


def measure_core(_programs: Programs, folder: Path) -> Tables:
    raw = folder / "core.json"
    options = ["--benchmark-enable", "--benchmark-only", "--benchmark-quiet", f"--benchmark-json={raw}"]
    subprocess.run([sys.executable, "-m", "pytest", "benches", *options], cwd=compare.CHECKOUT, check=True)
    medians_us: dict[str, dict[str, float]] = {}
    for each in json.loads(raw.read_text())["benchmarks"]:
        if kind := each["params"].get("kind"):
            medians_us.setdefault(each["group"], {})[kind] = each["stats"]["median"] * 1e6
    rows = [
        [group, *map(number, (found["core"], found["plain"], found["plain"] / found["core"]))]
        for group, found in medians_us.items()
    ]
    return {"core": table(["Microseconds", "core", "plain Python", "Ratio"], rows)}


SECTIONS: dict[str, Callable[[Programs, Path], Tables]] = {
    "core": measure_core,
    "deployed": measure_deployed,
    "client": measure_client,
    "commands": measure_commands,
    "waits": measure_waits,
    "logins": measure_logins,
    "delivery": measure_delivery,
    "two sites": measure_two_sites,
    "etcd": measure_etcd,
    "cluster": measure_cluster,
    "requests": measure_requests,
    "site": measure_site,
    "capacity": measure_capacity,
    "largest": measure_largest,
    "mixed": measure_mixed,
}
