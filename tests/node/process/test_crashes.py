"""A node is killed (`kill -9`) repeatedly during writes. No acknowledged write is lost, and no removed data returns.

Each writer has its own keys and sends one request at a time. After a crash, a key therefore has either the last
acknowledged value or the value of the one unanswered request. The value that is then read counts as acknowledged in the
next round. The seed determines the choices of the writers and the times of the crashes: NACOS_TEST_SEED=... repeats a
run as far as the timing of the system allows.
"""

import http.client
import os
import random
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

import pytest

from support.cluster_process import wait_until
from support.patience import PATIENCE_S
from support.slow import slow_after
from support.sweeps import extent
from support.wire import phrases
from support.wire.client import HttpAnswer, ask_http

if TYPE_CHECKING:
    from support.node_process import NodeProcess, StartNode

WRITERS = 4
KEYS_PER_WRITER = 8
WRITES_PER_ROUND = (1, 300)
CONTENT_CHARACTERS = (100, 4_000, 200_000)
"""Small contents give many writes per sync. Large ones give torn writes, and a log that is long enough for snapshots.
"""


@dataclass
class Key:
    """The values that one key of a writer may have."""

    acknowledged: str | None = None
    unanswered: list[str | None] = field(default_factory=list)

    def allowed(self) -> list[str | None]:
        return [self.acknowledged, *self.unanswered]


class Writer:
    """A client that changes configurations and persistent instances, one request at a time."""

    def __init__(self, number: int, seed: int) -> None:
        self.number = number
        self.random = random.Random(f"{seed}/{number}")
        self.configs = [Key() for _ in range(KEYS_PER_WRITER)]
        self.instances = [Key() for _ in range(KEYS_PER_WRITER)]
        self.acknowledged_count = 0
        self.refused: HttpAnswer | None = None
        self._written_count = 0

    def data_id(self, key: int) -> str:
        return f"writer-{self.number}-key-{key}"

    @property
    def service(self) -> str:
        return f"writer-{self.number}"

    def write_until_crash(self, node: NodeProcess) -> None:
        connection = http.client.HTTPConnection("127.0.0.1", node.port, timeout=PATIENCE_S)
        try:
            while self.refused is None:
                self._write(connection)
        except OSError, http.client.HTTPException:
            pass
        finally:
            connection.close()

    def _write(self, connection: http.client.HTTPConnection) -> None:
        number = self.random.randrange(KEYS_PER_WRITER)
        is_config = self.random.random() < 0.7
        key = (self.configs if is_config else self.instances)[number]
        removes = self.random.random() < 0.3
        self._written_count += 1
        size = self.random.randint(1, self.random.choice(CONTENT_CHARACTERS))
        wanted = None if removes else f"{self._written_count}" + "." * size
        if not is_config and wanted is not None:
            wanted = wanted[:100]
        key.unanswered.append(wanted)
        answer = (
            self._send_config(connection, number, wanted)
            if is_config
            else self._send_instance(connection, number, wanted)
        )
        if answer.status != 200 or answer.text not in ("true", "ok"):
            self.refused = answer
            return
        key.acknowledged = wanted
        key.unanswered.clear()
        self.acknowledged_count += 1

    def _send_config(self, connection: http.client.HTTPConnection, key: int, wanted: str | None) -> HttpAnswer:
        named = {"dataId": self.data_id(key), "group": phrases.GROUP}
        if wanted is None:
            return ask_http(connection, "DELETE", phrases.V1_CONFIG, named)
        return ask_http(connection, "POST", phrases.V1_CONFIG, form=named | {"content": wanted})

    def _send_instance(self, connection: http.client.HTTPConnection, port: int, wanted: str | None) -> HttpAnswer:
        named = {"serviceName": self.service, "ip": "10.5.0.1", "port": str(port + 1), "ephemeral": "false"}
        if wanted is None:
            return ask_http(connection, "DELETE", phrases.V1_INSTANCE, named)
        return ask_http(connection, "POST", phrases.V1_INSTANCE, form=named | {"metadata": f"version={wanted}"})

    def compare(self, connection: http.client.HTTPConnection) -> list[str]:
        """Return differences from the allowed values. The values that were read become the expected ones."""
        found = []
        for number, key in enumerate(self.configs):
            named = {"dataId": self.data_id(number), "group": phrases.GROUP}
            answer = ask_http(connection, "GET", phrases.V1_CONFIG, named)
            assert answer.status in (200, 404), answer
            found += self.check_value(self.data_id(number), key, answer.text if answer.status == 200 else None)
        hosts = ask_http(connection, "GET", phrases.V1_LIST, {"serviceName": self.service}).json["hosts"]
        held = {host["port"]: host["metadata"]["version"] for host in hosts}
        for number, key in enumerate(self.instances):
            found += self.check_value(f"{self.service} port {number + 1}", key, held.get(number + 1))
        return found

    def check_value(self, name: str, key: Key, held: str | None) -> list[str]:
        allowed = key.allowed()
        key.acknowledged = held
        key.unanswered.clear()
        return (
            [] if held in allowed else [f"{name}: {_short(held)}, expected one of {[_short(one) for one in allowed]}"]
        )


def _short(content: str | None) -> str:
    return "absent" if content is None else f"write {content.split('.')[0]}"


@pytest.mark.thorough
@pytest.mark.parametrize("rounds_count", slow_after(1, [extent(3, 15), 50]))
def test_crashes_lose_no_writes_and_restore_no_removed_data(start_node: StartNode, rounds_count: int) -> None:
    seed = int(os.environ.get("NACOS_TEST_SEED") or random.SystemRandom().randrange(2**32))
    print(f"NACOS_TEST_SEED={seed}")
    choice = random.Random(seed)
    writers = [Writer(number, seed) for number in range(WRITERS)]
    node = start_node("--threads", "4", "--log-level", "warning")
    for round_number in range(rounds_count):
        load_until(node.kill, node, writers, choice.randint(*WRITES_PER_ROUND))
        assert [writer.refused for writer in writers] == [None] * len(writers)
        if choice.random() < 0.2:
            node.launch()
            time.sleep(choice.uniform(0, 0.4))  # the moment of a crash during the start; any is valid
            node.kill()
        node.start()
        found = compare(node, writers)
        assert found == [], f"round {round_number}, NACOS_TEST_SEED={seed}"
    total = sum(writer.acknowledged_count for writer in writers)
    print(f"{total} writes were acknowledged over {rounds_count} kills")


def test_comparison_detects_lost_and_restored_values() -> None:
    """Check the checker: it must accept every value that a crash may leave, and no other."""
    cases: list[tuple[str | None, list[str | None], str | None, bool]] = [
        ("2", [], "2", True),
        ("2", ["3"], "2", True),
        ("2", ["3"], "3", True),
        ("2", [None], None, True),
        (None, [], None, True),
        ("2", [], None, False),
        ("2", ["3"], None, False),
        ("2", [], "1", False),
        (None, [], "2", False),
        (None, ["3"], "2", False),
    ]
    for acknowledged, unanswered, held, is_right in cases:
        key = Key(acknowledged, list(unanswered))
        found = Writer(0, 0).check_value("key", key, held)
        assert (found == []) == is_right, (acknowledged, unanswered, held)
        assert key.allowed() == [held], "a value that was read becomes the expected one"


@pytest.mark.thorough
def test_shutdown_under_load_loses_no_acknowledged_write(start_node: StartNode) -> None:
    writers = [Writer(number, 0) for number in range(WRITERS)]
    node = start_node("--threads", "4", "--log-level", "warning")
    for _ in range(extent(1, 3)):
        ended: list[tuple[int, float]] = []
        load_until(lambda ended=ended: ended.append(node.end()), node, writers, 150)
        ((code, _),) = ended
        assert code == 0
        for writer in writers:
            assert writer.refused is None or writer.refused.status >= 500, (
                "only an unknown result may be reported as an error"
            )
            writer.refused = None
        node.start()
        assert compare(node, writers) == []


def load_until(stop_node: Callable[[], None], node: NodeProcess, writers: list[Writer], count: int) -> None:
    """Stop the node in the middle of writes, after `count` more were acknowledged."""
    wanted = count + sum(writer.acknowledged_count for writer in writers)
    threads = [threading.Thread(target=writer.write_until_crash, args=(node,)) for writer in writers]
    for thread in threads:
        thread.start()
    try:
        wait_until(
            lambda: sum(writer.acknowledged_count for writer in writers) >= wanted,
            PATIENCE_S,
            lambda: f"too few writes; refusals: {[writer.refused for writer in writers]}",
        )
    finally:
        stop_node()
    for thread in threads:
        thread.join(PATIENCE_S)


def compare(node: NodeProcess, writers: list[Writer]) -> list[str]:
    connection = http.client.HTTPConnection("127.0.0.1", node.port, timeout=PATIENCE_S)
    try:
        return [text for writer in writers for text in writer.compare(connection)]
    finally:
        connection.close()
