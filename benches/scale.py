"""`make scale`: measure a node with 100,000 configurations of 1 KB and 10,000 services with 100,000 instances.

The requests are all that list, search, page, export or import data. The results are their durations, the latency of
heartbeats at the same time, the longest slice of long requests, and memory. Configurations are put directly into the
store, services are registered over HTTP.
"""

import argparse
import os
import pty
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack, closing
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import compare_report as report
from compare_servers import machine_facts
from scale_clients import Grpc, HeartbeatClient, Http
from scale_node import GROUPS_COUNT, INSTANCES_PER_SERVICE, FullNode, register_services
from scale_requests import bulk_requests, paged_requests, unpaged_requests

CHECKOUT = Path(__file__).resolve().parent.parent
ANSWER_MS_AT_MOST = 50.0
TURN_MS_AT_MOST = 2.0
BEAT_MS_AT_MOST = 5.0
CONFIG_BYTES_AT_MOST = 3 * 1024
MEASURED_SECONDS_AT_LEAST = 0.3
"""Minimum duration of a measurement, so that it includes some heartbeats. Shorter requests are repeated."""
BACKGROUND = "Background.start"
"""The name of the tasks that run long requests."""


@dataclass(frozen=True)
class Row:
    """The results of one kind of request, in milliseconds. ``is_page`` means that the response time has a target."""

    what: str
    taken_ms: Sequence[float]
    beats_ms: Sequence[float]
    turn_ms: float | None
    is_page: bool = True
    note: str = ""

    def verdicts(self) -> list[str]:
        """Return the missed targets."""
        missed = []
        if self.is_page and at(self.taken_ms, 0.99) > ANSWER_MS_AT_MOST:
            missed.append("answer")
        if at(self.beats_ms, 0.99) > BEAT_MS_AT_MOST:
            missed.append("heartbeat")
        if self.turn_ms is not None and self.turn_ms > TURN_MS_AT_MOST:
            missed.append("slice")
        return missed

    def cells(self) -> list[str]:
        missed = self.verdicts()
        turn = "–" if self.turn_ms is None else f"{self.turn_ms:.2f}"
        verdict = f"MISSED: {', '.join(missed)}" if missed else "reached"
        return [
            self.what,
            str(len(self.taken_ms)),
            triple(self.taken_ms),
            triple(self.beats_ms),
            turn,
            verdict,
            self.note,
        ]


def at(values: Sequence[float], part: float) -> float:
    """Return the value that the given share of all values does not exceed."""
    ordered = sorted(values)
    return ordered[min(len(ordered) - 1, int(len(ordered) * part))]


def triple(values: Sequence[float]) -> str:
    return f"{at(values, 0.5):.1f} / {at(values, 0.99):.1f} / {max(values):.1f}"


def measure(node: FullNode, what: str, ask: Callable[[], object], rounds_count: int, *, is_page: bool = True) -> Row:
    """Send at least `rounds_count` requests one after the other while another client sends heartbeats."""
    node.ask("reset")
    taken_ms: list[float] = []
    note = ""
    with HeartbeatClient(node.port) as heartbeats:
        until = time.monotonic() + MEASURED_SECONDS_AT_LEAST
        while len(taken_ms) < rounds_count or time.monotonic() < until:
            started_at = time.perf_counter()
            result = ask()
            taken_ms.append((time.perf_counter() - started_at) * 1000)
            note = result if isinstance(result, str) else ""
    longest = [took_ms for name, took_ms in node.ask("slices").items() if BACKGROUND in name]
    row = Row(what, taken_ms, heartbeats.taken_ms, max(longest, default=None), is_page, note)
    print(" | ".join(row.cells()), flush=True)
    return row


def run_command(node: FullNode, folder: Path) -> str:
    """Run `config export` in a terminal. Return the size of the file and how often the progress bar was updated."""
    file = folder / "all.zip"
    terminal, child_terminal = pty.openpty()
    output: list[bytes] = []

    def read_output() -> None:
        while True:
            try:
                output.append(os.read(terminal, 4096))
            except OSError:  # the other end is closed
                return

    reader = threading.Thread(target=read_output)
    reader.start()
    command = [sys.executable, "-m", "nacos_core", "config", "export", str(file), "--timeout", "600"]
    subprocess.run(
        [*command, "--server", f"http://127.0.0.1:{node.port}"],
        stderr=child_terminal,
        stdout=subprocess.DEVNULL,
        check=True,
    )
    os.close(child_terminal)
    reader.join()
    os.close(terminal)
    updates_count = b"".join(output).count(b"export") - 1
    return f"{file.stat().st_size / 1e6:.1f} MB, the progress bar was updated {updates_count} times"


def memory_rows(config_bytes: float, instance_bytes: float) -> list[list[str]]:
    verdict = "reached" if config_bytes <= CONFIG_BYTES_AT_MOST else "MISSED"
    return [
        ["memory per configuration of 1 KB", f"{config_bytes:,.0f} B", f"≤ {CONFIG_BYTES_AT_MOST:,} B", verdict],
        ["memory per instance with two metadata entries and its own address", f"{instance_bytes:,.0f} B", "–", ""],
    ]


def main() -> int:
    arguments = parse_arguments()
    facts = {**machine_facts(CHECKOUT)}
    started_at = time.monotonic()
    rows: list[Row] = []
    with FullNode() as node, tempfile.TemporaryDirectory() as folder, ExitStack() as opened:
        empty = node.ask("memory")["now"]
        node.ask(f"configs {arguments.configs}")
        with_configs = node.ask("memory")["now"]
        register_services(node.port, arguments.services)
        full = node.ask("memory")["now"]
        instances_count = arguments.services * INSTANCES_PER_SERVICE
        memory = memory_rows((with_configs - empty) / arguments.configs, (full - with_configs) / instances_count)
        rows.append(measure(node, "no requests for two seconds", partial(time.sleep, 2), 1, is_page=False))
        http, grpc = opened.enter_context(closing(Http(node.port))), opened.enter_context(closing(Grpc(node.port)))
        wanted = [word for word in arguments.only.split(",") if word]
        for what, ask in paged_requests(http, grpc, arguments.configs, arguments.services):
            if not wanted or any(word in what for word in wanted):
                rows.append(measure(node, what, ask, arguments.rounds))
        for what, ask in unpaged_requests(http):
            if not wanted or any(word in what for word in wanted):
                rows.append(measure(node, what, ask, arguments.long_rounds, is_page=False))
        long = [("export by the command line", partial(run_command, node, Path(folder)))]
        long += bulk_requests(http, GROUPS_COUNT)
        for what, ask in long:
            if not wanted or any(word in what for word in wanted):
                before = node.ask("memory")["now"]
                row = measure(node, what, ask, 1, is_page=False)
                grown = (node.ask("memory")["peak"] - before) / 2**20
                rows.append(
                    Row(
                        row.what,
                        row.taken_ms,
                        row.beats_ms,
                        row.turn_ms,
                        False,
                        f"{row.note}, {grown:+.0f} MiB peak memory",
                    )
                )
    facts["Took"] = f"{(time.monotonic() - started_at) / 60:.1f} minutes"
    facts["Load average after"] = f"{os.getloadavg()[0]:.2f}"
    text = section(facts, arguments, rows, memory)
    print(text)
    return 0


def section(
    facts: dict[str, str], arguments: argparse.Namespace, rows: Sequence[Row], memory: Sequence[Sequence[str]]
) -> str:
    head = [
        "Request",
        "rounds",
        "p50 / p99 / max ms",
        "heartbeats at the same time, p50 / p99 / max ms",
        "longest slice, ms",
        "",
        "",
    ]
    return "\n".join(
        [
            "## 100,000 configurations and 100,000 instances (`make scale`)\n",
            "\n".join(f"- {name}: {fact}" for name, fact in facts.items()),
            f"- {arguments.configs:,} configurations of 1000 bytes, put directly into the store; "
            f"{arguments.services:,} services with {INSTANCES_PER_SERVICE} instances each, registered over HTTP",
            f"- Targets (p99): requests that list, search or page are answered within {ANSWER_MS_AT_MOST:.0f} ms, "
            f"and heartbeats (HTTP and gRPC alternate, one per millisecond) within {BEAT_MS_AT_MOST:.0f} ms. No slice "
            f"of a long request takes more than {TURN_MS_AT_MOST:.0f} ms of processor time; – means that it has no "
            "slices\n",
            report.table(head, [row.cells() for row in rows]),
            report.table(["Memory", "measured", "target", ""], memory),
        ]
    )


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--configs", type=int, default=100_000)
    parser.add_argument("--services", type=int, default=10_000)
    parser.add_argument("--rounds", type=int, default=200, help="requests of each kind (200)")
    parser.add_argument("--long-rounds", type=int, default=5, help="requests for lists without pages (5)")
    parser.add_argument(
        "--only", default="", help="only requests whose names contain one of these words, separated by commas"
    )
    return parser.parse_args()


if __name__ == "__main__":
    raise SystemExit(main())
