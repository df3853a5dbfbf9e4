"""A node with much data for benches/scale.py. It also measures the longest slice of each task.

Configurations are put directly into the store, because only later requests are measured. Services are registered over
HTTP. Each line on stdin is a command, which is answered with a line of JSON on stdout.
"""

import json
import random
import socket
import subprocess
import sys
import time
from pathlib import Path
from typing import Any, Self

import trio

NEVER_MS = 10**9
"""Heartbeat timeout of the instances. Most of them get no heartbeats, but they must not expire during the measurement.
"""
CONFIG_BYTES = 1000
GROUPS_COUNT = 10
INSTANCES_PER_SERVICE = 10
PIPELINED_COUNT = 500
WORDS = ("timeout", "retries", "endpoint", "region", "replicas", "password", "database", "feature", "enabled")


class TaskSlices(trio.abc.Instrument):
    """Measures the longest slice of each task in milliseconds of processor time, which excludes other threads."""

    def __init__(self) -> None:
        self._started_at = 0.0
        self.longest_ms: dict[str, float] = {}

    def before_task_step(self, task: trio.lowlevel.Task) -> None:
        self._started_at = time.thread_time()

    def after_task_step(self, task: trio.lowlevel.Task) -> None:
        took_ms = (time.thread_time() - self._started_at) * 1000
        if took_ms > self.longest_ms.get(task.name, 0.0):
            self.longest_ms[task.name] = took_ms


def content_of(number: int, rng: random.Random) -> bytes:
    """Return 1000 bytes of YAML. One of 5000 configurations contains the needle."""
    lines = [f"number: {number}", f"needle: {'there' if number % 5000 == 0 else 'no'}"]
    while sum(map(len, lines)) + len(lines) < CONFIG_BYTES:
        name, value = rng.choice(WORDS), rng.choice(WORDS)
        lines.append(f"{name}-{rng.randrange(100)}: {value} {rng.randrange(10**6)}")
    return "\n".join(lines).encode()[:CONFIG_BYTES]


def key_of(number: int) -> tuple[str, str, str]:
    return "public", f"G{number % GROUPS_COUNT}", f"c{number:06}.yaml"


def fill_configs(hub: Any, count: int) -> None:
    """Put configurations directly into the store."""
    rng = random.Random(7)
    for number in range(count):
        hub.configs.put(
            *key_of(number),
            content_of(number, rng),
            type="yaml" if number % 3 else "text",
            application=f"app-{number % 100}",
            tags=f"t{number % 50},all",
            now_ms=int(time.time() * 1000),
        )


def address_of(number: int) -> str:
    return f"10.{number >> 16 & 255}.{number >> 8 & 255}.{number & 255}"


def register_services(port: int, count: int) -> None:
    """Register services over one HTTP connection. Each instance has its own address."""
    timeouts = json.dumps({"preserved.heart.beat.timeout": NEVER_MS, "preserved.ip.delete.timeout": NEVER_MS})
    metadata = timeouts.replace('"', "%22").replace(" ", "").replace("{", "%7B").replace("}", "%7D")
    requests = [
        f"POST /nacos/v1/ns/instance?serviceName=s{number // INSTANCES_PER_SERVICE:05}&ip={address_of(number)}&port=80"
        f"&metadata={metadata} HTTP/1.1\r\nHost: n\r\nContent-Length: 0\r\n\r\n"
        for number in range(count * INSTANCES_PER_SERVICE)
    ]
    with socket.create_connection(("127.0.0.1", port)) as connection:
        for first in range(0, len(requests), PIPELINED_COUNT):
            batch = requests[first : first + PIPELINED_COUNT]
            connection.sendall("".join(batch).encode())
            responses = b""
            while responses.count(b"HTTP/1.1 200") < len(batch):
                received = connection.recv(1 << 20)
                assert received, responses[-200:]
                responses += received


def memory_bytes(name: str = "VmRSS") -> int:
    for line in Path("/proc/self/status").read_text().splitlines():
        if line.startswith(f"{name}:"):
            return int(line.split()[1]) * 1024
    raise RuntimeError(f"/proc/self/status has no {name}")


def reset_peak() -> None:
    Path("/proc/self/clear_refs").write_text("5")


async def serve() -> None:
    from nacos_core import limits, open_node
    from nacos_core.system.memory import freeze_gc, return_large_buffers

    # Use the same settings as the command line.
    return_large_buffers()
    sys.setswitchinterval(limits.SWITCH_SECONDS)
    slices = TaskSlices()
    trio.lowlevel.add_instrument(slices)
    async with open_node() as node:
        freeze_gc()
        reply({"port": node.http_port})
        stdin = trio.wrap_file(sys.stdin)
        async for line in stdin:
            command, _, count = line.strip().partition(" ")
            match command:
                case "configs":
                    fill_configs(node._hub, int(count))
                    reply({})
                case "memory":
                    reply({"now": memory_bytes(), "peak": memory_bytes("VmHWM")})
                case "reset":
                    reset_peak()
                    slices.longest_ms.clear()
                    reply({})
                case "slices":
                    reply(slices.longest_ms)
                case _:
                    raise ValueError(line)


def reply(value: object) -> None:
    print(json.dumps(value), flush=True)


class FullNode:
    """The process of the node, and its commands."""

    def __enter__(self) -> Self:
        command = [sys.executable, __file__]
        self._process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.port = int(self._read()["port"])
        return self

    def __exit__(self, *_error: object) -> None:
        self._process.kill()
        self._process.communicate()

    def ask(self, line: str) -> dict[str, Any]:
        assert self._process.stdin is not None
        self._process.stdin.write(f"{line}\n")
        self._process.stdin.flush()
        return self._read()

    def _read(self) -> dict[str, Any]:
        assert self._process.stdout is not None
        line = self._process.stdout.readline()
        if not line:
            raise RuntimeError("the node has ended")
        return dict(json.loads(line))


if __name__ == "__main__":
    trio.run(serve)
