"""Contents, nodes and clocks for the benchmarks of what users wait for."""

import contextlib
import json
import os
import random
import resource
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path

import yaml

import nacos_core
from cluster_nodes import Node, this_cluster
from commands import build_environment
from nacos_core.client.any_server.configs import pack
from nacos_core.client.any_server.model import Config

FORMATS = ("yaml", "properties", "json")
PASSWORD = "waits-Password-1"
_PARTS = ("billing", "catalog", "checkout", "ledger", "loyalty", "pricing", "routing", "shipping")
_ARCHIVE_COUNT = 2000
"""A larger archive is no single change, and is written slowly, one by one."""

type Action = Callable[[int], object]
"""Gets the number of its call."""


def make_content(format: str, size_bytes: int, seed: int = 0, *, has_secrets: bool = True) -> str:
    """Return settings of about this size. The first key is ``release``, with the value 0."""
    chance, sections = random.Random(seed), dict[str, dict[str, object]]()
    for number in range(max(1, size_bytes // 165)):
        part = chance.choice(_PARTS)
        sections[f"{part}{number}"] = {
            "endpoint": f"https://{part}-{chance.randrange(40)}.internal.example/api/v{chance.randrange(4)}",
            "timeout-ms": chance.randrange(9000),
            "retries": chance.randrange(6),
            "zone": chance.choice(("north", "south", "west")),
            "is-cached": chance.random() < 0.5,
        } | ({"api-token": chance.randbytes(12).hex()} if has_secrets and number % 6 == 0 else {})
    if format == "properties":
        lines = (f"{name}.{key}={value}\n" for name, section in sections.items() for key, value in section.items())
        return "release=0\n" + "".join(lines)
    document = {"release": 0, **sections}
    return json.dumps(document, indent=1) if format == "json" else yaml.safe_dump(document, sort_keys=False)


@contextlib.contextmanager
def run_node(*options: str) -> Iterator[Node]:
    with tempfile.TemporaryDirectory() as folder, this_cluster(Path(folder), members_count=1) as cluster:
        (node,) = cluster.nodes
        node.command += options
        node.environment |= {"PYTHONDONTWRITEBYTECODE": "", "NACOS_CORE_ADMIN_PASSWORD": PASSWORD}
        node.launch()
        cluster.wait_ready(node)
        yield node


def store_all(node: Node, namespace: str, contents: Mapping[str, str], type: str = "yaml") -> None:
    """Create a namespace with these configurations."""
    configs = [Config("DEFAULT_GROUP", name, text, type) for name, text in contents.items()]
    with nacos_core.connect(node.address.http, request_timeout_seconds=120) as client:
        client.namespaces.create(namespace)
    for start in range(0, len(configs), _ARCHIVE_COUNT):
        (archive := node.folder / "archive.zip").write_bytes(pack(configs[start : start + _ARCHIVE_COUNT]))
        command(node.address.http, "config", "import", archive, "-n", namespace, "--force", "--timeout", "2m")(0)


def command(server: str, *words: object) -> Action:
    """Return an action that runs a command. ``{}`` in a word stands for the number of the call."""

    def run(number: int) -> None:
        line = ["-m", "nacos_core", *(str(each).replace("{}", str(number)) for each in words), "--server", server]
        done = subprocess.run([sys.executable, *line], env=build_environment(), capture_output=True, text=True)
        if done.returncode and (words[0] != "status" or done.stderr):  # a trouble of the machine is no failure
            raise SystemExit(f"{' '.join(line)} has failed: {done.stderr}")

    return run


def program(source: str) -> Action:
    return lambda _: subprocess.run([sys.executable, "-c", source], env=build_environment(), check=True)


def read_family_seconds(process_id: int) -> float:
    """Return the processor time of a process with its children, also the ended ones."""
    folder = Path(f"/proc/{process_id}")
    try:
        ended_ticks = sum(map(int, (folder / "stat").read_text().rpartition(")")[2].split()[13:15]))
        own_seconds = time.clock_gettime(~process_id << 3 | 2)  # as `clock_getcpuclockid`: a tick would be 10 ms
        children = " ".join(each.read_text() for each in folder.glob("task/*/children")).split()
    except OSError:  # it has just ended
        return 0
    return (
        own_seconds + ended_ticks / os.sysconf("SC_CLK_TCK") + sum(read_family_seconds(int(each)) for each in children)
    )


def time_processor(action: Action, count: int, node: Node | None = None, *, settle_seconds: float = 0) -> float:
    """Return the milliseconds that this process, its commands and the node need for a call. The first one is free."""

    def read_seconds() -> float:
        time.sleep(settle_seconds)  # for the work that follows an answer
        ended = resource.getrusage(resource.RUSAGE_CHILDREN)
        return time.process_time() + ended.ru_utime + ended.ru_stime + (read_family_seconds(node.pid) if node else 0)

    action(0)
    before = read_seconds()
    for number in range(count):
        action(number + 1)
    return (read_seconds() - before) * 1000 / count


@contextlib.contextmanager
def accept_all(serve: Callable[[socket.socket], object]) -> Iterator[int]:
    """Listen on loopback, and yield the port. One thread passes each connection to ``serve``."""

    def accept() -> None:
        with contextlib.suppress(OSError):
            while True:
                serve(listener.accept()[0])

    with socket.create_server(("127.0.0.1", 0), backlog=4096) as listener:
        threading.Thread(target=accept, daemon=True).start()
        yield listener.getsockname()[1]
        listener.shutdown(socket.SHUT_RDWR)


def delay_requests(node: Node, seconds: float) -> contextlib.AbstractContextManager[int]:
    """Yield a port that leads to the HTTP port of a node, and delays each request."""

    def carry(source: socket.socket, target: socket.socket, pause_seconds: float) -> None:
        with contextlib.suppress(OSError), source:
            while data := source.recv(1 << 22):
                time.sleep(pause_seconds)
                target.sendall(data)
            target.shutdown(socket.SHUT_WR)

    def serve(client: socket.socket) -> None:
        server = socket.create_connection((node.address.host, node.address.http_port))
        for ends in ((client, server, seconds), (server, client, 0)):
            ends[0].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            threading.Thread(target=carry, args=ends, daemon=True).start()

    return accept_all(serve)
