"""`make restart-bench`: measure the start of a node, empty and after `kill -9` with many configurations."""

import argparse
import contextlib
import json
import os
import signal
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import compare
import compare_report as report
from compare_servers import Address, Server, get, machine_facts, this_server

ROUNDS_COUNT = 9
CONNECTIONS_COUNT = 250
SEARCH = "/nacos/v1/cs/configs?search=blur&dataId=&group=&pageNo=1&pageSize=1"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--count", type=int, default=250_000, help="configurations of 1 KB (%(default)s)")
    parser.add_argument("--beside", metavar="PYTHON", help="Python interpreter with another version of nacos_core")
    parser.add_argument("--name", default="the release", help="name of that version (%(default)s)")
    arguments = parser.parse_args()
    count = arguments.count
    facts = machine_facts(compare.CHECKOUT)
    with tempfile.TemporaryDirectory(prefix="nacos-restart-") as folder:
        imports, empty, beside = [], [], []
        for _ in range(ROUNDS_COUNT):
            imports.append(import_seconds())
            empty.append(start_and_kill(this_server(Path(folder)), 0))
            if arguments.beside:
                beside.append(start_and_kill(this_server(Path(folder), python=arguments.beside), 0))
        server = this_server(Path(folder), "--data", f"{folder}/kept")
        with server.running():
            publish_configs(server.address, count)
            kill(server)
        full = [start_and_kill(server, count) for _ in range(ROUNDS_COUNT)]
    rows = [
        cells("Python with `import trio` alone", imports),
        cells("an empty node", empty),
        *([cells(f"an empty node of {arguments.name}", beside)] if beside else []),
        cells(f"after `kill -9` with {count:,} configurations of 1 KB, files in the page cache", full),
    ]
    head = ["Start until ready", f"seconds, median of {ROUNDS_COUNT} (range)"]
    title = 'Start and restart (`make restart-bench ARGS="--beside PYTHON"`)'
    note = "The empty starts alternate. No node can start faster than the first row, because it runs on trio."
    compare.print_section(title, facts, report.table(head, rows), note)
    return 0


def import_seconds() -> float:
    began_at = time.monotonic()
    subprocess.run([sys.executable, "-c", "import os, trio; os._exit(0)"], check=True)
    return time.monotonic() - began_at


def start_and_kill(server: Server, count: int) -> float:
    """Return the seconds until the server is ready. It must have ``count`` configurations then."""
    with server.running():
        if (found := json.loads(get(server.address, SEARCH))["totalCount"]) != count:
            raise RuntimeError(f"the server has {found} of {count} configurations")
        kill(server)
    return server.ready_seconds


def kill(server: Server) -> None:
    assert server.pid is not None
    os.kill(server.pid, signal.SIGKILL)


def publish_configs(address: Address, count: int) -> None:
    """Publish different configurations of 1 KB over many connections."""
    head = "POST /nacos/v1/cs/configs HTTP/1.1\r\nHost: n\r\nContent-Type: application/x-www-form-urlencoded\r\n"
    with contextlib.ExitStack() as stack:
        place = (address.host, address.http_port)
        connections = [stack.enter_context(socket.create_connection(place, 60)) for _ in range(CONNECTIONS_COUNT)]
        for first in range(0, count, CONNECTIONS_COUNT):
            used = connections[: count - first]
            for number, connection in enumerate(used, first):
                form = f"dataId=c{number:06}&group=G{number % 10}&content={f'key{number:07}' * 100}"
                connection.sendall(f"{head}Content-Length: {len(form)}\r\n\r\n{form}".encode())
            for connection in used:
                if not (response := connection.recv(4096)).endswith(b"true"):
                    raise RuntimeError(f"a publication failed: {response!r}")


def cells(title: str, seconds: list[float]) -> list[str]:
    median = report.median(seconds)
    return [title, f"{median:.2f} ({min(seconds):.2f}–{max(seconds):.2f})"]


if __name__ == "__main__":
    sys.exit(main())
