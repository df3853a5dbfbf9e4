"""`make client-bench`: measure Python clients as applications see them: start, requests, large pushes and memory."""

import argparse
import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import compare
import compare_report as report
import nacos_core
from client_program import DATA_ID, PUSHES_COUNT, READS_COUNT, SERVICE
from compare_servers import machine_facts, this_server
from nacos_core.client import Instance

PROGRAM = Path(__file__).with_name("client_program.py")
INSTANCES_COUNT = 2000
PAUSE_SECONDS = 0.15
"""The node merges changes within 0.1 s. After this pause it sends the next push at once."""
ROWS = {
    "start_ms": "Start until the first configuration, ms",
    "start_cpu_ms": "… processor time, ms",
    "start_mib": "… resident memory, MiB",
    "read_ms": "Read of a configuration of 1 KB, ms",
    "read_cpu_ms": "… processor time, ms",
    "push_ms": f"Change until the application has {INSTANCES_COUNT:,} instances, ms",
    "push_cpu_ms": "… processor time, ms",
    "push_mib": "… resident memory afterwards, MiB",
}

Figures = dict[str, float]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--beside", metavar="PYTHON", help="Python interpreter with another version of nacos_core")
    parser.add_argument("--name", default="the release", help="name of that version (%(default)s)")
    parser.add_argument("--sdk", metavar="PYTHON", help="Python interpreter with nacos-sdk-python")
    parser.add_argument("--rounds", type=int, default=5, help="processes of each client (%(default)s)")
    arguments = parser.parse_args()
    clients = {"nacos-core": (sys.executable, "core")}
    if arguments.beside:
        clients[arguments.name] = (arguments.beside, "core")
    if arguments.sdk:
        clients[f"nacos-sdk-python {find_sdk_version(arguments.sdk)}"] = (arguments.sdk, "sdk")
    facts = machine_facts(compare.CHECKOUT)
    table = measure_table(clients, arguments.rounds)
    note = (
        "The clients alternate, on asyncio. Every read reaches the node. The start includes the interpreter and the"
        f" imports. Each process reads {READS_COUNT} times in a row and gets {PUSHES_COUNT} pushes."
    )
    compare.print_section(
        'Python clients (`make client-bench ARGS="--beside PYTHON --sdk PYTHON"`)', facts, table, note
    )
    return 0


def find_sdk_version(python: str) -> str:
    program = "from importlib.metadata import version; print(version('nacos-sdk-python'))"
    return subprocess.check_output([python, "-c", program], text=True).strip()


def measure_table(clients: dict[str, tuple[str, str]], rounds_count: int) -> str:
    runs = measure_all(clients, rounds_count)
    rows = [[title, *(cell([run[key] for run in runs[name]]) for name in clients)] for key, title in ROWS.items()]
    return report.table([f"Median of {rounds_count} processes (range)", *clients], rows)


def measure_all(clients: dict[str, tuple[str, str]], rounds_count: int) -> dict[str, list[Figures]]:
    runs: dict[str, list[Figures]] = {name: [] for name in clients}
    with tempfile.TemporaryDirectory(prefix="nacos-client-") as folder:
        server = this_server(Path(folder))
        with (
            server.running(),
            nacos_core.connect(server.address.http) as provider,
            nacos_core.connect(server.address.http) as changer,
        ):
            provider.config.publish(DATA_ID, "x" * 1024)
            provider.naming.register_batch(SERVICE, [make_instance(number) for number in range(1, INSTANCES_COUNT)])
            for number in range(rounds_count + 1):
                for name, (python, kind) in clients.items():
                    figures = measure([python, str(PROGRAM), kind, server.address.http, folder], changer, folder)
                    if number > 0:  # the first round compiles the modules
                        runs[name].append(figures)
    return runs


def make_instance(number: int) -> Instance:
    metadata = {"preserved.register.source": "SPRING_CLOUD", "version": "1.0"}
    return Instance(ip=f"10.0.{number // 256}.{number % 256}", port=8080, metadata=metadata)


def measure(command: list[str], changer: nacos_core.BlockingClient, folder: str) -> Figures:
    """Run one client, and change one instance whenever the client waits for a push."""

    def change(number: int) -> None:
        changer.naming.register(SERVICE, "10.1.0.1", 8080, metadata={"change": str(number)})

    def read_report() -> Figures:
        assert process.stdout is not None
        if not (line := process.stdout.readline()):
            raise RuntimeError(f"{command[0]} has ended early, with exit code {process.wait()}")
        return dict(json.loads(line))

    change(0)
    environment = os.environ | {"PYTHONPYCACHEPREFIX": f"{folder}/compiled", "PYTHONDONTWRITEBYTECODE": ""}
    spawned_at = time.monotonic()
    with subprocess.Popen(command, stdout=subprocess.PIPE, env=environment) as process:
        try:
            started, has_read, subscribed = read_report(), read_report(), read_report()
            delays = []
            for number in range(1, PUSHES_COUNT + 1):
                time.sleep(PAUSE_SECONDS)
                changed_at = time.monotonic()
                change(number)
                pushed = read_report()
                if (pushed["change"], pushed["count"]) != (number, INSTANCES_COUNT):
                    raise RuntimeError(f"{command[0]} has other instances than the server: {pushed}")
                delays.append(pushed["at"] - changed_at)
        finally:
            process.kill()
    return {
        "start_ms": (started["at"] - spawned_at) * 1000,
        "start_cpu_ms": started["cpu"] * 1000,
        "start_mib": started["mib"],
        "read_ms": (has_read["at"] - started["at"]) * 1000 / READS_COUNT,
        "read_cpu_ms": (has_read["cpu"] - started["cpu"]) * 1000 / READS_COUNT,
        "push_ms": statistics.median(delays) * 1000,
        "push_cpu_ms": (pushed["cpu"] - subscribed["cpu"]) * 1000 / PUSHES_COUNT,
        "push_mib": pushed["mib"],
    }


def cell(values: list[float]) -> str:
    median = statistics.median(values)
    digits = 0 if median >= 100 else 1 if median >= 2 else 2
    return f"{median:,.{digits}f} ({min(values):,.{digits}f}–{max(values):,.{digits}f})"


if __name__ == "__main__":
    sys.exit(main())
