"""Clients that write all the time, and remember what they were told."""

import hashlib
import itertools
import os
import random
import threading
import time
from abc import ABC, abstractmethod
from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Self

from h2.exceptions import ProtocolError

from simulation.history import Call, History
from support.cluster_process import ask, is_published, publish, wait_published, wait_until
from support.patience import PATIENCE_S
from support.wire import phrases
from support.wire.client import Closed, GrpcConnection, GrpcFailure

if TYPE_CHECKING:
    from support.node_process import NodeProcess

IS_LONG = os.environ.get("NACOS_TEST_DURABILITY") == "long"
ANSWER_WITHIN_S = 4.0
REST_S = 0.1
"""Pause after a failure."""
READS_AT_ONCE_COUNT = 32
_GRPC_FAILURES = (OSError, Closed, GrpcFailure, ProtocolError, AssertionError)


class Clients(ABC):
    """Threads that run inside a block."""

    def __init__(self, nodes: Sequence[NodeProcess], count: int) -> None:
        self.failures_count = 0
        self._nodes = nodes
        self._numbers = itertools.count(1)
        self._is_over = threading.Event()
        self._threads = [threading.Thread(target=self._run, args=(number,)) for number in range(count)]

    def __enter__(self) -> Self:
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *_exception: object) -> None:
        self._is_over.set()
        for thread in self._threads:
            thread.join()

    def _run(self, client: int) -> None:
        rng = random.Random(client)
        while not self._is_over.is_set():
            if not self._act(client, rng.choice(self._nodes), rng):
                self.failures_count += 1
                self._is_over.wait(REST_S)

    @abstractmethod
    def _act(self, client: int, node: NodeProcess, rng: random.Random) -> bool:
        """Send some requests. Return False after a failure."""


class Publishers(Clients):
    """Each write has a key of its own. Over gRPC, several are under way at once, so that they share a sync."""

    def __init__(self, nodes: Sequence[NodeProcess]) -> None:
        super().__init__(nodes, 4)
        self.acknowledged: list[int] = []

    def wait_for_more(self, count: int) -> None:
        wanted = len(self.acknowledged) + count
        wait_until(lambda: len(self.acknowledged) >= wanted, PATIENCE_S, lambda: "no write is acknowledged")

    def find_lost(self, node: NodeProcess) -> list[int]:
        """Return the acknowledged writes that a node lacks."""
        wait_published(node, "after-all-others", str(next(self._numbers)))
        with GrpcConnection(node.grpc_port) as connection:
            connection.set_up()
            numbers = list(self.acknowledged)
            batches = (numbers[at : at + READS_AT_ONCE_COUNT] for at in range(0, len(numbers), READS_AT_ONCE_COUNT))
            return [number for batch in batches for number in _find_missing(connection, batch)]

    def _act(self, client: int, node: NodeProcess, rng: random.Random) -> bool:
        if client % 2:
            number = next(self._numbers)
            is_done = is_published(publish(node, f"k{number}", _content(number), ANSWER_WITHIN_S))
            self.acknowledged += [number] if is_done else []
            return is_done
        with suppress(*_GRPC_FAILURES), GrpcConnection(node.grpc_port) as connection:
            connection.open_stream()
            connection.send("ConnectionSetupRequest", {"clientVersion": "test", "labels": {}})
            return all([self._publish_batch(connection) for _ in range(4)])  # noqa: C419 - all four are sent
        return False

    def _publish_batch(self, connection: GrpcConnection) -> bool:
        numbers = [next(self._numbers) for _ in range(8)]
        bodies = [phrases.config(f"k{number}", content=_content(number)) for number in numbers]
        calls = [connection.start("ConfigPublishRequest", body) for body in bodies]
        done = [n for n, call in zip(numbers, calls, strict=True) if _succeeds(connection, call)]
        self.acknowledged += done
        return bool(done)


class Registers(Clients):
    """Writes, compare-and-sets and linearizable reads of a few keys. The value 0 stands for no configuration."""

    def __init__(self, nodes: Sequence[NodeProcess], prefix: str = "r") -> None:
        super().__init__(nodes, 6)
        self._prefix = prefix
        self.history = History()
        self._seen: dict[str, int] = {}
        self._began = time.monotonic()

    def _act(self, client: int, node: NodeProcess, rng: random.Random) -> bool:
        # New keys keep the search of the checker short.
        key, kind = (
            f"{self._prefix}{len(self.history.calls) // 200}.{rng.randrange(3)}",
            rng.choice(["write", "swap", "read", "read"]),
        )
        expected = self._seen.get(key, 0)
        call = Call(client, "write" if kind == "swap" and not expected else kind, key, self._now(), expected=expected)
        if kind == "read":
            named = {"dataId": key, "group": phrases.GROUP, "linearizable": "true"}
            answer = ask(node, "GET", phrases.V1_CONFIG, ANSWER_WITHIN_S, **named)
            if answer is None or answer.status not in (200, 404):
                return False
            call.result = self._seen[key] = int(answer.text) if answer.status == 200 else 0
            call.returned_at = self._now()
        elif _accepts_connections(node):
            self._write(node, call)
        else:
            return False
        self.history.calls.append(call)
        time.sleep(rng.random() * 0.01)
        return call.returned_at is not None

    def _write(self, node: NodeProcess, call: Call) -> None:
        call.value = next(self._numbers)
        condition = {"casMd5": hashlib.md5(str(call.expected).encode()).hexdigest()} if call.kind == "swap" else {}
        answer = publish(node, call.key, str(call.value), ANSWER_WITHIN_S, **condition)
        if is_published(answer) or (answer is not None and (answer.status, answer.text) == (500, "false")):  # no match
            call.result, call.returned_at = int(is_published(answer)), self._now()
        call.is_refused = answer is not None and answer.status == 503

    def _now(self) -> float:
        return time.monotonic() - self._began


def _content(number: int) -> str:
    return f"<{number}>".ljust(number * 7919 % 3000, "x")


def _find_missing(connection: GrpcConnection, numbers: list[int]) -> list[int]:
    calls = {number: connection.start("ConfigQueryRequest", phrases.config(f"k{number}")) for number in numbers}
    return [number for number, call in calls.items() if connection.finish(call).body.get("content") != _content(number)]


def _succeeds(connection: GrpcConnection, call: int) -> bool:
    return connection.finish(call, ANSWER_WITHIN_S).body.get("resultCode") == 200


def _accepts_connections(node: NodeProcess) -> bool:
    """Each write without an answer may happen at any later time, which the checker must try."""
    return ask(node, "GET", "/health/ready", ANSWER_WITHIN_S) is not None
