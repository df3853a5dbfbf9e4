"""Clients of benches/scale.py: one for requests, and one that sends heartbeats every millisecond in its own process."""

import http.client
import json
import select
import socket
import subprocess
import sys
import time
from typing import Any, Self
from urllib.parse import urlencode

from nacos_core.client.grpc_engine import GrpcEngine
from nacos_core.client.grpc_messages import Message

HEARTBEAT_INTERVAL_SECONDS = 0.001
GRPC_SILENCE_SECONDS = 10.0
"""Maximum idle time of a connection. After a longer time, the node checks it, and this client does not respond to that.
"""
BEAT = {"serviceName": "heartbeats", "ip": "10.255.0.1", "port": 80}


class Http:
    """An HTTP connection."""

    def __init__(self, port: int) -> None:
        self._connection = http.client.HTTPConnection("127.0.0.1", port, timeout=600)

    def ask(
        self, method: str, path: str, query: dict[str, Any] | None = None, body: bytes = b"", kind: str = ""
    ) -> bytes:
        """Send a request and return the body of the response. Raise RuntimeError if the status is not 200."""
        headers = {"Content-Type": kind} if kind else {}
        target = f"{path}?{urlencode(query)}" if query else path
        self._connection.request(method, target, body or None, headers)
        response = self._connection.getresponse()
        content = response.read()
        if response.status != 200:
            raise RuntimeError(f"{method} {path}: {response.status} {content[:300]!r}")
        return content

    def get(self, path: str, **query: Any) -> bytes:
        return self.ask("GET", path, query)

    def close(self) -> None:
        self._connection.close()


class Grpc:
    """A gRPC connection. It is renewed after long pauses."""

    def __init__(self, port: int) -> None:
        self._port = port
        self._connect()

    def _connect(self) -> None:
        self._socket = socket.create_connection(("127.0.0.1", self._port + 1000))
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._engine = GrpcEngine(f"127.0.0.1:{self._port + 1000}")
        self._last_request_at = time.monotonic()
        self.ask("ServerCheckRequest")
        stream = self._engine.open_stream()
        assert stream is not None
        setup = {"clientVersion": "bench", "labels": {"source": "sdk"}, "tenant": ""}
        self._engine.send(stream, "ConnectionSetupRequest", {}, json.dumps(setup).encode())

    def close(self) -> None:
        self._socket.close()

    def ask(self, kind: str, **fields: Any) -> dict[str, Any]:
        if time.monotonic() - self._last_request_at > GRPC_SILENCE_SECONDS:
            self.close()
            self._connect()
        self._last_request_at = time.monotonic()
        call = self._engine.call(kind, {}, json.dumps({"requestId": "1", **fields}).encode())
        self._socket.sendall(self._engine.take_output())
        while True:
            received = self._socket.recv(1 << 18)
            if not received:
                raise RuntimeError("the node closed the connection")
            for event in self._engine.feed(received):
                if isinstance(event, Message) and event.call == call:
                    return dict(json.loads(event.body))


def send_heartbeats_until_stopped(port: int) -> list[float]:
    """Send heartbeats until there is input on stdin. Return the duration of each one in milliseconds."""
    http, grpc, taken_ms = Http(port), Grpc(port), []
    is_stopped = False
    while not is_stopped:
        is_stopped = bool(select.select([sys.stdin], [], [], HEARTBEAT_INTERVAL_SECONDS)[0])
        started_at = time.perf_counter()
        http.ask("PUT", "/nacos/v1/ns/instance/beat", BEAT)
        taken_ms.append((time.perf_counter() - started_at) * 1000)
        started_at = time.perf_counter()
        grpc.ask("HealthCheckRequest")
        taken_ms.append((time.perf_counter() - started_at) * 1000)
    return taken_ms


class HeartbeatClient:
    """Sends heartbeats while the context is active. Afterwards, `taken_ms` has the duration of each one."""

    def __init__(self, port: int) -> None:
        self._port = port
        self.taken_ms: list[float] = []

    def __enter__(self) -> Self:
        command = [sys.executable, __file__, str(self._port)]
        self._process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        assert self._process.stdout is not None
        self._process.stdout.readline()
        return self

    def __exit__(self, *_error: object) -> None:
        output, _ = self._process.communicate("\n")
        self.taken_ms = list(json.loads(output))


if __name__ == "__main__":
    Http(int(sys.argv[1])).ask("POST", "/nacos/v1/ns/instance", BEAT)
    print("started", flush=True)
    print(json.dumps(send_heartbeats_until_stopped(int(sys.argv[1]))))
