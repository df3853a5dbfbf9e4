"""Compare what `config.set` and `config.publish` cost their program. It takes some seconds; run `make build` first."""

import itertools
import os
import statistics
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

import nacos_core
from compare_servers import this_server

WRITES_COUNT = 20
ROUNDS_COUNT = 9
SETTINGS = "".join(f"key{number}: value\n" for number in range(80))
VERSIONS = itertools.count()


def read_processor_seconds() -> float:
    """Count this process and its ended children. The node still runs, so it is not among them."""
    times = os.times()
    return time.process_time() + times.children_user + times.children_system


def measure(write: Callable[[str, str], object]) -> tuple[float, float]:
    """Return the processor time and the duration of one write, in ms."""
    used, began = read_processor_seconds(), time.perf_counter()
    for _ in range(WRITES_COUNT):
        write("app.yaml", f"{SETTINGS}version: {next(VERSIONS)}\n")
    return (read_processor_seconds() - used) * 1000 / WRITES_COUNT, (time.perf_counter() - began) * 1000 / WRITES_COUNT


def compare(address: str) -> None:
    with nacos_core.connect(address) as client:
        rounds = [(*measure(client.config.publish), *measure(client.config.set)) for _ in range(ROUNDS_COUNT)]
    medians = [statistics.median(each) for each in zip(*rounds, strict=True)]
    print("| Write of 1 KB of YAML | `publish` | `set` | Ratio |\n|---|--:|--:|--:|")
    for name, plain, full in zip(("processor time of the client", "duration"), medians[:2], medians[2:], strict=True):
        print(f"| {name} | {plain:.2f} ms | {full:.2f} ms | {full / plain:.1f} |")


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        server = this_server(Path(folder))
        with server.running():
            compare(server.address.http)


if __name__ == "__main__":
    main()
