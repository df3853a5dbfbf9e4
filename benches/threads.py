"""`make threads`: compare this server with one thread and with several.

Both run all the time, and the runs of each load alternate between them. The load generator needs a part of a processor,
so a machine with two shows less than the full gain of a second thread.
"""

import argparse
import sys
import tempfile
from pathlib import Path

import compare
import compare_report as report
from compare_servers import find_load, machine_facts, raise_open_files_limit, this_server
from threads_mix import estimates, wait_table

# Many short runs, because the speed of a shared machine changes within seconds.
ROUNDS_COUNT = 21
SECONDS = 0.5
WARM_UP_SECONDS = 0.15
SUBSCRIBERS_COUNT = 5_000
LOADS = (
    compare.load("gRPC service query, 32 in flight", "grpc-query --in-flight 32", 1.5),
    compare.load("gRPC config query, 32 in flight", "grpc-config-get --in-flight 32", 1.5),
    compare.load("gRPC register, 32 in flight", "grpc-register --in-flight 32"),
    compare.load("gRPC register, 1 in flight", "grpc-register"),
    compare.load("HTTP instance list", "http-list"),
    compare.load("HTTP heartbeat", "http-beat"),
    compare.load("gRPC config publish, 1 KB", "grpc-config-publish"),
)
PUSHES = (
    compare.load("until it is in the socket of each subscriber", "grpc-push-arrival --pause-seconds 0.3"),
    compare.load("until the generator's one thread has read and acknowledged it", "grpc-push --pause-seconds 0.3"),
)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--threads", type=int, default=2, help="threads of the second server (2)")
    parser.add_argument("--rounds", type=int, default=ROUNDS_COUNT, help="runs of each load (%(default)s)")
    parser.add_argument("--seconds", type=float, default=SECONDS, help="measured seconds per run (%(default)s)")
    arguments = parser.parse_args()
    raise_open_files_limit()
    generator = find_load(None, compare.CHECKOUT)
    options = compare.Options(generator, arguments.rounds, arguments.seconds, warm_up_seconds=WARM_UP_SECONDS)
    facts = machine_facts(compare.CHECKOUT)
    facts["Loads"] = f"64 connections over loopback, {arguments.rounds} runs each (pushes: 5), alternating"
    with tempfile.TemporaryDirectory(prefix="nacos-threads-") as folder:
        several, one = (this_server(Path(folder), "--threads", str(count)) for count in (arguments.threads, 1))
        with compare.running((several, one), 1):
            rows = {each.arguments: row for each in LOADS if (row := compare.load_row((several, one), options, each))}
        with compare.running((several, one), 1):
            waits = wait_table(several, compare.Options(generator, 5, 1.5), arguments.threads)
            many = compare.Options(generator, 5, 3.0, SUBSCRIBERS_COUNT)
            pushes = [report.p99_cells(row) for each in PUSHES if (row := compare.push_row((several, one), many, each))]
    name = f"{arguments.threads} threads"
    head = ["Load", f"{name} /s", "one thread /s", "ratio, median (range)", "at least", ""]
    head += ["server cores", "generator busy", "processor time per request, ratio"]
    push_head = [f"One change for {SUBSCRIBERS_COUNT:,} subscribers", f"p50 / p99 / p99.9 ms, {name}", "one thread"]
    compare.print_section(
        f"{name} and one, side by side (`make threads`)",
        facts,
        report.table(head, [cells(row) for row in rows.values()]),
        report.table([*push_head, "ratio of p99"], pushes),
        "The generator needs longer to read the pushes than the server to write them, so it limits the second row.",
        waits,
        estimates(rows, arguments.threads),
    )
    return 0


def cells(row: report.LoadRow) -> list[str]:
    def median_rate(runs: list[report.Run]) -> str:
        return report.rate(report.median([run.requests_per_second for run in runs]))

    def busy(runs: list[report.Run]) -> str:
        return f"{report.median([run.generator_busy for run in runs]):.2f}"

    return [
        row.title,
        median_rate(row.this),
        median_rate(row.other),
        str(row.rate_ratio),
        f"{row.at_least or '–'}",
        row.verdict,
        f"{report.cores(row.this)} / {report.cores(row.other)}",
        f"{busy(row.this)} / {busy(row.other)}",
        str(row.cost_ratio),
    ]


if __name__ == "__main__":
    sys.exit(main())
