"""Measure how long the change of a value delays other clients, beside an apply of the same configurations.

A node has 2,000 templates that refer to one secret, and as many plain configurations with the same finished contents.
Rounds alternate: one changes the secret, the next applies the same change to the plain ones. Meanwhile a client asks
for a missing configuration again and again. Python answers that, so its longest wait shows how long the node was busy.
"""

import argparse
import json
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from typing import Any
from urllib.parse import urlencode

from compare_servers import free_port
from scale_clients import Http

ADMIN = "/nacos/v3/admin/cs"
FORM = "application/x-www-form-urlencoded"
START_SECONDS_MAX = 30


def build_content(number: int, password: str) -> str:
    """Return about 1 KB of YAML."""
    settings = "".join(f"  setting-{each}: some text of service {number}\n" for each in range(24))
    return f"service:\n{settings}datasource:\n  username: shop\n  password: {password}\n"


@contextmanager
def run_node() -> Iterator[int]:
    """Yield the port of a new node."""
    port = free_port()
    with tempfile.TemporaryDirectory() as folder:
        command = [sys.executable, "-m", "nacos_core", "--host", "127.0.0.1", "--port", str(port), "--data", folder]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
            try:
                wait_ready(port)
                yield port
            finally:
                process.kill()


def wait_ready(port: int) -> None:
    deadline = time.monotonic() + START_SECONDS_MAX
    while time.monotonic() < deadline:
        with suppress(OSError, RuntimeError), closing(Http(port)) as http:
            http.get("/health/ready")
            return
        time.sleep(0.05)
    sys.exit("the node did not start")


def prepare_apply(http: Http, group: str, count: int, password: str, attributes: dict[str, str]) -> Callable[[], Any]:
    """Return a function that publishes all configurations of a group in one apply."""

    def describe(number: int) -> dict[str, Any]:
        key, revision = {"groupName": group, "dataId": f"{number}.yaml"}, ""
        with suppress(RuntimeError):  # it does not exist yet
            revision = json.loads(http.get("/nacos/v3/console/cs/config/version", **key))["data"]["revision"]
        return key | {"revision": revision, "content": build_content(number, password), "attributes": attributes}

    body = json.dumps({"publish": [describe(number) for number in range(count)]}).encode()
    return lambda: http.ask("POST", f"{ADMIN}/apply", body=body, kind="application/json")


def prepare_rotation(http: Http, password: str) -> Callable[[], Any]:
    """Return a function that changes the secret."""
    body = urlencode({"name": "db.password", "value": password, "secret": "true"}).encode()
    return lambda: http.ask("POST", f"{ADMIN}/value", body=body, kind=FORM)


def measure(port: int, change: Callable[[], Any]) -> tuple[float, float]:
    """Return the duration of a change and the longest wait of another client, in milliseconds."""
    waits, is_done = [], threading.Event()

    def ask_again() -> None:
        with closing(Http(port)) as other:
            while not is_done.wait(0.001):
                asked_at = time.perf_counter()
                other.get("/nacos/v3/client/cs/config", groupName="G", dataId="missing")
                waits.append(time.perf_counter() - asked_at)

    client = threading.Thread(target=ask_again)
    client.start()
    started_at = time.perf_counter()
    try:
        change()
        duration = time.perf_counter() - started_at
    finally:
        is_done.set()
        client.join()
    return duration * 1000, max(waits) * 1000


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--count", type=int, default=2000, help="configurations that use the value")
    parser.add_argument("--rounds", type=int, default=7)
    options = parser.parse_args()
    results: dict[str, list[tuple[float, float]]] = {"change of the value": [], "apply": []}
    with run_node() as port, closing(Http(port)) as http:
        prepare_rotation(http, "first")()
        prepare_apply(http, "templates", options.count, "${{ db.password }}", {"values": "true"})()
        prepare_apply(http, "plain", options.count, "first", {})()
        for number in range(options.rounds):
            password = f"password-{number}"
            results["change of the value"].append(measure(port, prepare_rotation(http, password)))
            results["apply"].append(measure(port, prepare_apply(http, "plain", options.count, password, {})))
            contents = {http.get("/nacos/v1/cs/configs", group=it, dataId="0.yaml") for it in ("plain", "templates")}
            if contents != {build_content(0, password).encode()}:
                sys.exit("clients do not get the same content after both changes")
    for name, rounds in results.items():
        durations, waits = zip(*rounds, strict=True)
        print(
            f"{name}: takes {statistics.median(durations):.0f} ms; longest wait of another client: "
            f"median {statistics.median(waits):.0f} ms ({min(waits):.0f} to {max(waits):.0f})"
        )


if __name__ == "__main__":
    main()
