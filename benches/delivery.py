"""Time five publications in a row, from the first one until the callbacks of a real application have all five.

`make delivery-bench` runs it. A case is one application in one round.
"""

import argparse
import http.client
import statistics
import tempfile
import time
from contextlib import ExitStack, closing
from math import ceil, inf
from pathlib import Path
from urllib.parse import urlencode

from chaos.delivery.applications import FILES, Application, content_of, wait_current
from chaos.delivery.clients import KINDS
from chaos.delivery.judge import PROMISED_S
from compare import CHECKOUT, progress, running_and_consistent
from compare_servers import Server, find_rnacos, rnacos, this_server
from support.patience import PATIENCE_S

NEWEST = ("java", "go", "python", "node", "rust", "nacos-core")
COPIES = 10
PAUSE_S = 0.3
"""Between rounds. The clients for Java and Go read a configuration at most five times per second."""


def publish(server: Server, files: tuple[str, ...], version: object) -> dict[str, str]:
    contents = {each: content_of(each, version) for each in files}
    with closing(http.client.HTTPConnection(server.address.http, timeout=PATIENCE_S)) as connection:
        for file, content in contents.items():
            query = urlencode({"dataId": file, "group": "DEFAULT_GROUP", "content": content})
            connection.request("POST", f"/nacos/v1/cs/configs?{query}")
            assert connection.getresponse().read() == b"true"
    return contents


def measure(server: Server, kind: str, cases_count: int, seconds: float, folder: Path) -> list[float]:
    """Return the sorted seconds of the cases. A miss is infinite."""
    command, cases = KINDS[kind].build(), []
    with running_and_consistent(server), ExitStack() as stack:
        publish(server, FILES, "none")
        applications = [Application(kind, command, server.address.http, 0, folder / str(at)) for at in range(COPIES)]
        for each in applications:
            each.launch({})
            stack.callback(each.stop)
        for each in applications:
            each.listen()
        for file in FILES:
            if wait_current(applications, publish(server, (file,), "first"), time.monotonic() + PATIENCE_S):
                raise SystemExit(f"{kind} does not listen at {server.name}")
            time.sleep(PAUSE_S)
        until = time.monotonic() + seconds
        while len(cases) < cases_count and (began := time.monotonic()) < until:
            stale = wait_current(applications, publish(server, FILES, len(cases)), began + PROMISED_S)
            cases += [inf if each in stale else each.records.delay_s(FILES, began) for each in applications]
            time.sleep(PAUSE_S)
    return sorted(cases)


def describe(cases: list[float]) -> str:
    ranks = statistics.median(cases), cases[ceil(len(cases) * 0.99) - 1]
    times = ("miss" if each == inf else f"{each * 1000:,.0f} ms" for each in ranks)
    return " | ".join([*times, f"{cases.count(inf):,} of {len(cases):,}"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--clients", nargs="+", choices=KINDS, default=NEWEST)
    parser.add_argument("--cases", type=int, default=1000, help="for each client and server (1000)")
    parser.add_argument("--other", metavar="PYTHON", help="interpreter with the previous release")
    parser.add_argument("--rnacos", help="the rnacos program (RNACOS, PATH, or installed with cargo)")
    parser.add_argument(
        "--seconds", type=float, default=30, help="limit for the other servers, whose misses take long (30)"
    )
    asked = parser.parse_args()
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        servers = [this_server(folder), rnacos(find_rnacos(asked.rnacos, CHECKOUT), folder)]
        if asked.other:
            servers.insert(1, this_server(folder, python=asked.other))
            servers[1].name = "previous release"
        print("| Client | Server | Median | p99 | Misses |\n|---|---|--:|--:|--:|")
        for kind in asked.clients:
            for server in servers:
                progress(f"{kind} at {server.name}")
                seconds = inf if server is servers[0] else asked.seconds
                cases = measure(server, kind, asked.cases, seconds, folder / kind / server.name)
                print(f"| {kind} | {server.name} | {describe(cases)} |", flush=True)


if __name__ == "__main__":
    main()
