"""Time what users wait for, each as a multiple of a floor from the same run. It takes about two minutes, on Linux."""

import argparse
import http.server
import socket
import threading
import time
import urllib.request
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple
from urllib.parse import urlencode

import yaml

import nacos_core
from cluster_nodes import Node
from compare_report import table
from waits_tools import (
    FORMATS,
    Action,
    accept_all,
    command,
    delay_requests,
    make_content,
    program,
    read_family_seconds,
    run_node,
    store_all,
    time_processor,
)

FILES_COUNT = 1000
ROUND_TRIP_SECONDS = 0.03
CHECKED_COUNT = 4000
CHECKED_SECONDS = 8


class Row(NamedTuple):
    title: str
    ms: float
    floor: str
    floor_ms: float


def measure_starts(node: Node) -> Iterator[Row]:
    server = node.address.http
    command(server, "config", "set", "motto", "hello")(0)
    floor = "import of click and msgspec", time_processor(program("import click, msgspec"), 7)
    for words in (("config", "get", "motto"), ("status",)):
        yield Row(f"`{' '.join(words[:2])}`", time_processor(command(server, *words), 7), *floor)
    floor = "import of trio and msgspec", time_processor(program("import trio, msgspec"), 5)
    embedding = program("import nacos_core\nwith nacos_core.open_node(): pass")
    yield Row("`open_node` in a new process", time_processor(embedding, 5), *floor)


def measure_keys(node: Node, format: str, size_bytes: int) -> Iterator[Row]:
    name, as_yaml = f"keys.{format}", make_content("yaml", size_bytes)
    floor = "libyaml parses as much", time_processor(lambda _: yaml.load(as_yaml, yaml.CSafeLoader), 30)
    with nacos_core.connect(node.address.http, request_timeout_seconds=60) as client:
        client.config.publish(name, make_content(format, size_bytes), type=format)
        actions: dict[str, tuple[Action, int]] = {
            "`keys.set`": (lambda number: client.keys.set(name, {"release": number + 1}), 29),
            "`keys.history`, 30 versions": (lambda _: client.keys.history(name, "release"), 3),
            "`config.live`": (lambda _: client.config.live(name, dict).close(), 20),
        }
        for title, (action, count) in actions.items():
            yield Row(title, time_processor(action, count, node), *floor)


class Receiver(http.server.BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response_only(204)
        self.end_headers()


def time_publications(node: Node, format: str, content: str) -> float:
    def publish(number: int) -> None:
        form = {"dataId": f"checked.{format}", "group": "DEFAULT_GROUP", "type": format}
        body = urlencode(form | {"content": content.replace("0", str(number), 1)}).encode()
        urllib.request.urlopen(f"http://{node.address.http}/nacos/v1/cs/configs", body, timeout=60).close()

    return time_processor(publish, 150, node, settle_seconds=2)


def measure_checked_writes(bare: Node, format: str, size_bytes: int) -> Iterator[Row]:
    version = format, make_content(format, size_bytes, seed=1)
    with (
        http.server.HTTPServer(("127.0.0.1", 0), Receiver) as receiver,
        run_node("--config-validation", "error", "--webhook-networks", "127.0.0.1/32") as node,
    ):
        threading.Thread(target=receiver.serve_forever, daemon=True).start()
        url = f"http://127.0.0.1:{receiver.server_port}/"
        command(node.address.http, "webhook", "add", "receiver", url, "--events", "config.changed")(0)
        floor = "a node without both", time_publications(bare, *version)
        yield Row("publication with validation and a webhook", time_publications(node, *version), *floor)
        receiver.shutdown()


def time_duration(action: Action, number: int) -> float:
    began = time.perf_counter()
    action(number)
    return (time.perf_counter() - began) * 1000


def measure_folders(node: Node) -> Iterator[Row]:
    contents = {f"{it}.yaml": make_content("yaml", 1500, it, has_secrets=False) for it in range(FILES_COUNT)}
    store_all(node, "next", contents)
    store_all(node, "live", contents | {name: contents[name] + "extra: 1\n" for name in list(contents)[::100]})
    command(node.address.http, "config", "export", "--folder", node.folder / "checkout", "-n", "live")(0)
    export = "config", "export", node.folder / "{}.zip", "-n", "live"
    lines = {
        f"`config compare`, {FILES_COUNT:,} files": ("config", "compare", "--from", "next", "--to", "live"),
        f"`config plan`, {FILES_COUNT:,} files": ("config", "plan", node.folder / "checkout"),
    }
    floor = "export of an archive", time_processor(command(node.address.http, *export), 3, node)
    for title, words in lines.items():
        yield Row(title, time_processor(command(node.address.http, *words), 3, node), *floor)
    with delay_requests(node, ROUND_TRIP_SECONDS) as port:
        far = f"127.0.0.1:{port}"
        floor = "that export", time_duration(command(far, *export), 100)
        for title, words in lines.items():
            yield Row(
                f"{title}: duration with a round trip of {ROUND_TRIP_SECONDS * 1000:g} ms",
                time_duration(command(far, *words), 0),
                *floor,
            )


def measure_choice(node: Node) -> Iterator[Row]:
    with nacos_core.connect(node.address.http) as client:

        def time_choice(count: int) -> float:
            instances = [nacos_core.Instance(ip="127.0.0.1", port=port + 1) for port in range(count)]
            client.naming.register_batch(f"of-{count}", instances)
            return time_processor(lambda _: client.naming.select_one(f"of-{count}"), 2000)

        yield Row("`select_one`, 3,000 instances", time_choice(3000), "10 instances", time_choice(10))


def register_persistent(node: Node, port: int, count: int) -> None:
    """Give as many services an instance at this port of loopback."""
    with nacos_core.connect(node.address.http, request_timeout_seconds=60) as client, ThreadPoolExecutor(32) as pool:
        list(pool.map(lambda it: client.naming.register(f"db-{it}", "127.0.0.1", port, ephemeral=False), range(count)))


def measure_health_checks() -> Iterator[Row]:
    accepted_count = 0

    def count(connection: socket.socket) -> None:
        nonlocal accepted_count
        accepted_count += 1
        connection.close()

    with accept_all(count) as port, run_node() as node:
        began = time.thread_time()
        for _ in range(2000):
            socket.create_connection(("127.0.0.1", port)).close()
        floor = "connect and close", (time.thread_time() - began) / 2
        register_persistent(node, port, CHECKED_COUNT)
        time.sleep(CHECKED_SECONDS + 2)  # the first checks are spread over this time
        used_seconds, accepted_count = read_family_seconds(node.pid), 0
        time.sleep(CHECKED_SECONDS)
        check_ms = (read_family_seconds(node.pid) - used_seconds) * 1000 / accepted_count
        yield Row(f"health check, {CHECKED_COUNT:,} instances", check_ms, *floor)


def measure_table(format: str = "yaml", size_bytes: int = 20_000, *, only_contents: bool = False) -> str:
    with run_node() as node:
        rows = [*measure_keys(node, format, size_bytes), *measure_checked_writes(node, format, size_bytes)]
        if not only_contents:
            rows = [*measure_starts(node), *rows, *measure_folders(node), *measure_choice(node)]
    if not only_contents:
        rows += measure_health_checks()
    cells = [[it.title, f"{it.ms:,.{2 if it.ms < 10 else 0}f}", it.floor, f"{it.ms / it.floor_ms:.1f}"] for it in rows]
    return table(["Operation", "ms", "Floor", "Times the floor"], cells)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--format", choices=FORMATS, default="yaml", help="of the content with keys (yaml)")
    parser.add_argument("--kb", type=int, default=20, help="its size (20)")
    parser.add_argument("--only-contents", action="store_true", help="leave out the rows that do not depend on both")
    options = parser.parse_args()
    print(measure_table(options.format, options.kb * 1000, only_contents=options.only_contents))


if __name__ == "__main__":
    main()
