"""`make compare`: run the same loads on this server and on another one, and compute their ratios.

Both servers run all the time and are not pinned to processors. The load generator uses one thread. The runs of each
load alternate between the two servers, so that other load on the machine affects both. Memory and start-up time are
measured on fresh processes.
"""

import argparse
import contextlib
import json
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from pathlib import Path

import compare_report as report
from compare_report import Figure, LoadRow, PushRow, Run
from compare_servers import (
    Address,
    Facts,
    Server,
    find_load,
    find_rnacos,
    machine_facts,
    open_node_ms,
    raise_open_files_limit,
    returns_written_data,
    rnacos,
    this_server,
)

CHECKOUT = Path(__file__).resolve().parent.parent
SETTLE_SECONDS = 12.0  # after its start, r-nacos needs several seconds until reads return written data
RUN_TIMEOUT_SECONDS = 220
CONNECTIONS_HELD = 2_000
INSTANCES_HELD = 50_000
WRITES_PER_SECOND, WRITING_SECONDS = 3_000, 100
"""A rate that both servers keep. The loads run at full speed, so there the faster server stores more."""


@dataclass(frozen=True)
class Load:
    """A row of the results: the arguments of the load generator, and the ratio that this server must reach."""

    title: str
    arguments: tuple[str, ...]
    at_least: float | None = None
    durable: bool = False


def load(title: str, arguments: str, at_least: float | None = None, *, durable: bool = False) -> Load:
    return Load(title, tuple(arguments.split()), at_least, durable)


SUBSCRIBE = load("gRPC subscribe, 1 in flight", "grpc-subscribe")
"""Runs last, because r-nacos may end the connections of the next load."""
LOADS = (
    load("HTTP instance list, 1 instance", "http-list", 2.0),
    load("HTTP instance list, 100 instances", "http-list --instances 100", 3.0),
    load("HTTP config get, 1 KB", "http-config-get", 2.0),
    load("HTTP 1.x heartbeat of a registered instance", "http-beat", 1.5),
    load("HTTP register, ephemeral", "http-register", 1.0),
    load("HTTP config publish, 1 KB", "http-config-publish", 1.5, durable=True),
    load("HTTP config listen, answered at once", "http-config-listen"),
    load("gRPC config query, 1 in flight", "grpc-config-get", 3.0),
    load("gRPC config query, 32 in flight", "grpc-config-get --in-flight 32", 3.0),
    load("gRPC service query, 1 instance, 1 in flight", "grpc-query", 3.0),
    load("gRPC service query, 1 instance, 32 in flight", "grpc-query --in-flight 32", 3.0),
    load("gRPC service query, 100 instances, 1 in flight", "grpc-query --instances 100"),
    load("gRPC service query, 100 instances, 32 in flight", "grpc-query --instances 100 --in-flight 32"),
    load("gRPC register, ephemeral, 1 in flight", "grpc-register", 2.0),
    load("gRPC register, ephemeral, 32 in flight", "grpc-register --in-flight 32", 2.0),
    load("gRPC config publish, 1 KB, 1 in flight", "grpc-config-publish", 1.5, durable=True),
    load("gRPC config publish, 1 KB, 32 in flight", "grpc-config-publish --in-flight 32", 1.5, durable=True),
    load("gRPC config listen, 1 in flight", "grpc-config-listen"),
    load("gRPC config listen, 32 in flight", "grpc-config-listen --in-flight 32"),
    SUBSCRIBE,
    load("gRPC health check, 1 in flight", "grpc-beat"),
    load("gRPC health check, 32 in flight", "grpc-beat --in-flight 32"),
)
OPEN_LOADS = (
    load("HTTP instance list, 10,000 per second", "http-list --rate 10000"),
    load("gRPC service query, 10,000 per second", "grpc-query --rate 10000"),
)
PUSHES = (
    load("from an instance registration until each of 64 subscribers is notified", "grpc-push --pause-seconds 0.6"),
    load("the same 50 ms after the previous change, while servers merge changes", "grpc-push"),
    load("from a config publish until each of 64 listeners is notified", "grpc-config-push"),
    load("from a config publish until each of 64 HTTP long polls is answered", "http-config-push"),
)


@dataclass(frozen=True)
class Options:
    """The parsed command line."""

    generator: Path
    rounds_count: int
    seconds: float
    connections_count: int = 64
    only: tuple[str, ...] = ("",)
    """A load runs if its title contains one of these texts."""
    settle_seconds: float = 0.0
    warm_up_seconds: float = 0.5


def main() -> int:
    arguments = parse_arguments()
    raise_open_files_limit()
    signal.signal(signal.SIGTERM, lambda _number, _frame: sys.exit(143))  # so that the servers are stopped
    options = Options(
        generator=find_load(arguments.load, CHECKOUT),
        rounds_count=arguments.rounds,
        seconds=arguments.seconds,
        connections_count=arguments.connections,
        only=(arguments.only,),
        settle_seconds=arguments.settle_seconds,
    )
    started_at = time.monotonic()
    with tempfile.TemporaryDirectory(prefix="nacos-compare-") as folder:
        servers = pair_of_servers(arguments, Path(folder))
        facts = machine_facts(CHECKOUT)
        figures = [] if arguments.no_memory else start_and_memory(servers, options)
        loads, open_loads, pushes, after = all_loads(servers, options)
    figures += after
    took = time.monotonic() - started_at
    section = report.section(names(servers), facts, settings(options, took), loads, open_loads, pushes, figures)
    print(section)
    if arguments.raw:
        raw = {"loads": loads, "open_loads": open_loads, "pushes": pushes, "figures": figures}
        Path(arguments.raw).parent.mkdir(parents=True, exist_ok=True)
        Path(arguments.raw).write_text(report.raw_json(raw), encoding="utf-8")
    rows: list[LoadRow | PushRow] = [*loads, *open_loads, *pushes]
    invalid = [row.title for row in rows if row.error]
    for title in invalid:
        print(f"invalid: {title}", file=sys.stderr)
    return 1 if invalid else 0


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--load", help="the nacos-load program (target/release/nacos-load)")
    parser.add_argument(
        "--rnacos", help="the rnacos program (RNACOS, PATH, or installed with cargo into target/rnacos)"
    )
    parser.add_argument("--this", metavar="HOST:PORT", help="use this running server instead of starting nacos-core")
    parser.add_argument("--this-pid", type=int, help="its process id, to measure processor time and memory")
    parser.add_argument("--other", metavar="HOST:PORT", help="use this running server instead of r-nacos")
    parser.add_argument("--other-pid", type=int, help="its process id, to measure processor time and memory")
    parser.add_argument("--other-name", default="other", help="its name in the results")
    parser.add_argument("--rounds", type=int, default=3, help="runs of each load on each server (3)")
    parser.add_argument("--seconds", type=float, default=2.5, help="measured seconds per run (2.5)")
    parser.add_argument("--connections", type=int, default=64, help="number of connections (64)")
    parser.add_argument(
        "--settle-seconds", type=float, default=SETTLE_SECONDS, help="pause after the start of a server (12)"
    )
    parser.add_argument("--only", default="", help="only loads whose title contains this text")
    parser.add_argument("--no-memory", action="store_true", help="skip start-up time and memory")
    parser.add_argument(
        "--raw",
        default=str(CHECKOUT / "target" / "compare.json"),
        help="file for the raw results as JSON; '' writes none",
    )
    return parser.parse_args()


def pair_of_servers(arguments: argparse.Namespace, folder: Path) -> tuple[Server, Server]:
    """Return this server and the other one, both not started."""
    if arguments.this:
        this = Server("nacos-core", given=Address.parse(arguments.this), given_pid=arguments.this_pid)
    else:
        this = this_server(folder)
    if arguments.other:
        other = Server(arguments.other_name, given=Address.parse(arguments.other), given_pid=arguments.other_pid)
    else:
        other = rnacos(find_rnacos(arguments.rnacos, CHECKOUT), folder)
    return this, other


def names(servers: tuple[Server, Server]) -> tuple[str, str]:
    return servers[0].name, servers[1].name


def settings(options: Options, took_seconds: float) -> Facts:
    return {
        "Loads": f"{options.connections_count} connections over loopback, {options.seconds:g} s per run after 0.5 s of"
        f" warm-up, {options.rounds_count} runs each, alternating; generator one thread, servers unpinned",
        "Took": f"{took_seconds / 60:.1f} minutes",
    }


@contextlib.contextmanager
def running_and_consistent(server: Server) -> Iterator[None]:
    """Run a server that returns written data. The figures of one that does not would mean nothing."""
    for attempt in range(server.start_attempts_count):
        if attempt:
            progress(f"{server.name} does not return acknowledged data: restarting it")
        with server.running():
            if not server.is_ours_to_start or returns_written_data(server.address):
                yield
                return
    raise RuntimeError(f"{server.name} does not return acknowledged data")


@contextlib.contextmanager
def running(servers: tuple[Server, Server], settle_seconds: float) -> Iterator[None]:
    """Run both servers with empty data. Wait until they are ready and idle."""
    with contextlib.ExitStack() as stack:
        for server in servers:
            stack.enter_context(running_and_consistent(server))
        if any(server.is_ours_to_start for server in servers):
            time.sleep(settle_seconds)
        yield


def start_and_memory(servers: tuple[Server, Server], options: Options) -> list[Figure]:
    """Measure the start-up time and the memory: idle, per idle connection and per instance."""
    figures = [ready_figure(servers, options)]
    if servers[0].is_ours_to_start:
        milliseconds = sorted(open_node_ms() for _ in range(options.rounds_count))
        figures.append(Figure("in-process `open_node` until ready", "ms", 50.0, report.median(milliseconds), None))
    progress("memory: idle, idle connections")
    with running(servers, options.settle_seconds):
        idle = [server.rss_bytes() for server in servers]
        each = [hold(server, options, "grpc-hold-connections", CONNECTIONS_HELD) for server in servers]
    figures.append(Figure("memory, idle", "MiB", None, *report.scaled(idle, 1 << 20)))
    title = f"memory per idle gRPC connection ({CONNECTIONS_HELD:,})"
    figures.append(Figure(title, "KiB", 25.0, *report.scaled(each, 1 << 10)))
    progress("memory: instances")
    with running(servers, options.settle_seconds):
        each = [hold(server, options, "grpc-hold-instances", INSTANCES_HELD) for server in servers]
    title = f"memory per ephemeral instance with two metadata entries ({INSTANCES_HELD:,})"
    figures.append(Figure(title, "KiB", 1.0, *report.scaled(each, 1 << 10)))
    return [*figures, equal_writes_figure(servers, options)]


def equal_writes_figure(servers: tuple[Server, Server], options: Options) -> Figure:
    """Measure the memory after both servers have taken the same publications."""
    progress("memory: equal writes")
    steady, found = replace(options, seconds=WRITING_SECONDS, warm_up_seconds=0), []
    with running(servers, options.settle_seconds):
        for server in servers:
            run = one_run(server, steady, ("http-config-publish", "--rate", str(WRITES_PER_SECOND)))
            is_equal = run.rate_reached and not run.errors_count
            if not is_equal:
                progress(f"{server.name} has not taken all publications: {run.error or 'it fell behind'}")
            time.sleep(2)
            found.append(server.rss_bytes() if is_equal else None)
    title = f"memory after {WRITES_PER_SECOND * WRITING_SECONDS:,} publications of 1 KB"
    return Figure(title, "MiB", None, *report.scaled(found, 1 << 20))


def ready_figure(servers: tuple[Server, Server], options: Options) -> Figure:
    progress("start until ready")
    seconds: list[list[float]] = [[], []]
    for _ in range(options.rounds_count):
        for server, found in zip(servers, seconds, strict=True):
            if server.is_ours_to_start:
                with server.running():
                    found.append(server.ready_seconds)
    medians = [report.median(found) if found else None for found in seconds]
    return Figure("process start until ready", "s", None, medians[0], medians[1])


def hold(server: Server, options: Options, operation: str, count: int) -> float | None:
    if server.pid is None:
        return None
    run = one_run(server, options, (operation, "--count", str(count)))
    if run.errors_count:
        progress(f"{operation} on {server.name} failed: {run.error}")
        return None
    return run.bytes_each


def all_loads(
    servers: tuple[Server, Server], options: Options
) -> tuple[list[LoadRow], list[LoadRow], list[PushRow], list[Figure]]:
    """Run all loads on both servers and measure their memory afterwards.

    Configuration and naming use separate server processes: after naming loads, r-nacos sometimes acknowledges publishes
    but never returns them, which makes the measurement invalid.
    """
    loads: dict[str, LoadRow | None] = {}
    open_loads: dict[str, LoadRow | None] = {}
    pushes: dict[str, PushRow | None] = {}
    memory: list[list[float | None]] = []
    peak: list[list[float | None]] = []
    for is_config in (True, False):
        with running(servers, options.settle_seconds):
            first = [each for each in of_kind(LOADS, is_config) if each is not SUBSCRIBE]
            loads |= {each.title: load_row(servers, options, each) for each in first}
            open_loads |= {each.title: load_row(servers, options, each) for each in of_kind(OPEN_LOADS, is_config)}
            pushes |= {each.title: push_row(servers, options, each) for each in of_kind(PUSHES, is_config)}
            if not is_config:
                loads[SUBSCRIBE.title] = load_row(servers, options, SUBSCRIBE)
            time.sleep(2)
            memory.append([server.rss_bytes() for server in servers])
            peak.append([server.rss_peak_bytes() for server in servers])
    after = [
        Figure("memory after the load runs", "MiB", 120.0, *report.scaled(most(memory), 1 << 20)),
        Figure("peak memory", "MiB", None, *report.scaled(most(peak), 1 << 20)),
    ]
    return in_order(LOADS, loads), in_order(OPEN_LOADS, open_loads), in_order(PUSHES, pushes), after


def of_kind(loads: Iterable[Load], is_config: bool) -> list[Load]:
    """Return the configuration loads, or all other loads."""
    return [each for each in loads if ("config" in each.title) == is_config]


def most(of_groups: list[list[float | None]]) -> list[float | None]:
    """Return the maximum of all groups for each server."""
    return [max((each for each in values if each is not None), default=None) for values in zip(*of_groups, strict=True)]


def in_order[Row: (LoadRow, PushRow)](loads: Iterable[Load], rows: dict[str, Row | None]) -> list[Row]:
    """Return the existing rows in the order of the loads."""
    return [row for each in loads if (row := rows.get(each.title)) is not None]


def load_row(servers: tuple[Server, Server], options: Options, each: Load) -> LoadRow | None:
    if not any(text in each.title for text in options.only):
        return None
    runs = alternating(servers, options, each)
    row = LoadRow(each.title, each.at_least, each.durable, *runs)
    progress(f"{each.title}: {row.summary()}")
    return row


def push_row(servers: tuple[Server, Server], options: Options, each: Load) -> PushRow | None:
    if not any(text in each.title for text in options.only):
        return None
    runs = alternating(servers, options, each)
    row = PushRow(each.title, *runs)
    progress(f"{each.title}: {row.summary()}")
    return row


def alternating(servers: tuple[Server, Server], options: Options, each: Load) -> tuple[list[Run], list[Run]]:
    """Run a load several times on both servers, alternating between them."""
    runs: tuple[list[Run], list[Run]] = ([], [])
    for _ in range(options.rounds_count):
        for server, found in zip(servers, runs, strict=True):
            run = one_run(server, options, each.arguments)
            found.append(replace(run, error=f"{server.name}: {run.error}") if run.errors_count else run)
    return runs


def one_run(server: Server, options: Options, arguments: tuple[str, ...]) -> Run:
    """Return the result of one run. A run without output counts as an error."""
    http = f"{server.scheme}://{server.address.http}"
    command = [str(options.generator), *arguments, "--http", http, "--grpc", server.address.grpc]
    command += ["--seconds", str(options.seconds), "--connections", str(options.connections_count)]
    command += ["--warm-up-seconds", str(options.warm_up_seconds)]
    if server.pid is not None:
        command += ["--pid", str(server.pid)]
    try:
        done = subprocess.run(command, capture_output=True, text=True, timeout=RUN_TIMEOUT_SECONDS, check=False)
    except subprocess.TimeoutExpired:
        return Run.failed(f"not finished after {RUN_TIMEOUT_SECONDS} s")
    if not done.stdout.strip():
        return Run.failed(done.stderr.strip() or f"exit code {done.returncode}")
    run = Run.from_json(json.loads(done.stdout))
    if done.returncode and not run.errors_count:
        return replace(run, errors_count=1, error=f"exit code {done.returncode}")
    return run


def print_section(title: str, facts: Facts, *parts: str) -> None:
    """Print results with the facts of their run."""
    listed = "\n".join(f"- {name}: {value}" for name, value in facts.items())
    section = "\n\n".join(part.strip() for part in (f"## {title}", listed, *parts))
    print(section)


def progress(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


if __name__ == "__main__":
    sys.exit(main())
