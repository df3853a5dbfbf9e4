"""A mix of reads and writes for `make threads`: time spent waiting for locks, and estimates for larger machines."""

import re
import statistics
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from typing import NamedTuple

import compare
import compare_report as report
from compare_servers import Server, get

READS = {"http-list": 0.80, "http-beat": 0.15}
MIX = READS | {"grpc-register": 0.025, "grpc-config-publish": 0.025}
"""Share of each operation among all requests."""
RATES = (2_000, 5_000, 10_000, 20_000)
ROUNDS_COUNT = 5
SETTLE_SECONDS = 1.5
WAIT_SECONDS = 3.0
CORES = (4, 8, 16)
WAITING = """### Waiting for locks

80 % instance lists, 15 % heartbeats, 2.5 % registrations, 2.5 % publications, from four generators. The share is the
mean of the threads for clients and the main thread. It grows when the machine has no free processor, because the
system then interrupts threads that hold a lock.
"""
METHOD = """
### Larger machines, estimated

Nothing below was measured on more than this machine's cores. The Universal Scalability Law gives the rate of N cores
as N / (1 + σ (N − 1) + κ N (N − 1)) times that of one.

- σ is the serial share of the processor time, from the measured costs per request of one thread. Registrations
  and publications count as completely serial, because they need the exclusive lock or Python.
- κ is the cost of shared memory, from the additional processor time of gRPC queries with several threads. Only these
  loads keep all threads busy; with the others, threads also pay for sleeping and waking. The lower estimate uses the
  third quartile of the runs, the upper one the median, and κ is at least 0. Two cores tell little about κ.
"""


class MixRun(NamedTuple):
    """One run of the mix."""

    waiting_percent: float
    answered_per_second: float
    server_cores: float
    generator_cores: float


def wait_table(server: Server, options: compare.Options, threads_count: int) -> str:
    """Run the mix at several rates, in turn. Return the share of time that threads waited for locks."""
    options = replace(options, seconds=SETTLE_SECONDS + WAIT_SECONDS, connections_count=16)
    rounds = [[run_mix(server, options, rate, threads_count) for rate in RATES] for _ in range(ROUNDS_COUNT)]
    rows = []
    for rate, runs in zip(RATES, zip(*rounds, strict=True), strict=True):
        median = MixRun(*map(statistics.median, zip(*runs, strict=True)))
        percents = [run.waiting_percent for run in runs]
        rows.append(
            [
                f"{rate:,}",
                report.rate(median.answered_per_second),
                f"{median.server_cores:.2f} / {median.generator_cores:.2f}",
                f"{median.waiting_percent:.1f} ({min(percents):.1f}–{max(percents):.1f})",
                *report.at_most_cells(median.waiting_percent, 5),
            ]
        )
    head = ["Sent /s", "answered /s", "cores of server / generators"]
    head += [f"waiting, % of the time, median of {ROUNDS_COUNT} (range)", "at most", ""]
    return f"{WAITING}\n{report.table(head, rows)}"


def run_mix(server: Server, options: compare.Options, rate: int, threads_count: int) -> MixRun:
    with ThreadPoolExecutor(len(MIX)) as pool:
        loads = [(name, "--rate", str(rate * share)) for name, share in MIX.items()]
        started = [pool.submit(compare.one_run, server, options, each) for each in loads]
        time.sleep(SETTLE_SECONDS)
        before, began_at = waited_seconds(server), time.monotonic()
        time.sleep(WAIT_SECONDS)
        percent = 100 * (waited_seconds(server) - before) / (time.monotonic() - began_at) / (threads_count + 1)
    runs = [each.result() for each in started]
    if error := report.first_error(runs):
        raise RuntimeError(error)
    return MixRun(
        percent,
        sum(run.requests_per_second for run in runs),
        report.median([run.server_cores or 0.0 for run in runs]),
        sum(run.generator_busy for run in runs),
    )


def waited_seconds(server: Server) -> float:
    metrics = get(server.address, "/nacos/actuator/prometheus").decode()
    return float(re.findall(r"^nacos_core_thread_wait_seconds_total (\S+)", metrics, re.MULTILINE)[0])


def estimates(rows: dict[tuple[str, ...], report.LoadRow], threads_count: int) -> str:
    """Return the estimated gain of more cores. ``rows`` compare several threads with one, by arguments of the load."""
    _, median, upper = statistics.quantiles(
        replace(row, this=[several], other=[one]).cost_ratio.median
        for row in (rows["grpc-query", "--in-flight", "32"], rows["grpc-config-get", "--in-flight", "32"])
        for several, one in zip(row.this, row.other, strict=True)
    )
    sharing = [max(ratio - 1, 0) / (threads_count * (threads_count - 1)) for ratio in (upper, median)]
    cells = []
    for title, mix in (("instance lists and heartbeats", READS), ("the mix above", MIX)):
        costs = {
            name: share / report.median([run.requests_per_cpu_second or 0.0 for run in rows[name,].other])
            for name, share in mix.items()
        }
        serial = sum(cost for name, cost in costs.items() if name not in READS) / sum(costs.values())
        gains = [" to ".join(f"{gain(count, serial, each):.1f}" for each in sharing) for count in CORES]
        cells.append([title, f"{serial:.2f}", " to ".join(f"{each:.3f}" for each in sharing), *gains])
    return METHOD + "\n" + report.table(["Load", "σ", "κ", *(f"{count} cores, estimated" for count in CORES)], cells)


def gain(cores_count: int, serial: float, sharing: float) -> float:
    return cores_count / (1 + serial * (cores_count - 1) + sharing * cores_count * (cores_count - 1))
