"""A cluster of real processes. Each has its own folder, and listens on loopback or on ``hosts``."""

import http.client
import re
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Self

from support.node_process import NodeProcess
from support.patience import PATIENCE_S, pause_after
from support.ports import free_ports
from support.wire import phrases
from support.wire.client import HttpAnswer, call_http

ANSWER_WITHIN_S = 20.0
"""Timeout for a node that is stopped or isolated."""
READINESS = "/nacos/v3/admin/core/state/readiness"
_LEADS = re.compile(r"(this node leads in term |new leader: .*term=)(\d+)")


class ClusterProcess:
    """Nodes 0, 1, 2 ... of one member list. They are started by ``start``."""

    def __init__(self, folder: Path, *arguments: str, count: int = 3) -> None:
        self.folder = folder
        self.arguments = arguments
        ports = free_ports(count)
        self.members = ",".join(f"127.0.0.1:{port}" for port in ports)
        self.nodes = [self.make_node(port, "--cluster", self.members) for port in ports]

    def make_node(self, port: int, *arguments: str) -> NodeProcess:
        """Create another node that is not in the member list."""
        node = NodeProcess(self.folder / f"node-{port}", *arguments, *self.arguments)
        node.port = port
        return node

    def advertised(self, node: NodeProcess) -> str:
        """Return the address of a node in the member list."""
        return node.address

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_exception: object) -> None:
        for node in self.nodes:
            node.stop()

    def start(self) -> None:
        """Start all nodes, and wait until they are ready and there is a leader."""
        for node in self.nodes:
            node.launch()
        for node in self.nodes:
            wait_ready(node)
        self.leader()

    def leader(self, but_not: Sequence[NodeProcess] = (), within_s: float = PATIENCE_S) -> NodeProcess:
        """Wait for a leader and return it. The latest leader according to the logs of the running nodes counts."""
        found: list[NodeProcess] = []

        def leads() -> bool:
            terms = {node: _newest_term(node) for node in self.nodes if is_running(node)}
            newest = max((term for term, _ in terms.values()), default=0)
            found[:] = [node for node, (term, is_leader) in terms.items() if is_leader and term == newest]
            return len(found) == 1 and found[0] not in but_not

        wait_until(leads, within_s, lambda: f"no leader; {[_newest_term(node) for node in self.nodes]}")
        return found[0]

    def followers(self) -> list[NodeProcess]:
        leader = self.leader()
        return [node for node in self.nodes if node is not leader]

    def wait_same(self, data_ids: Sequence[str], within_s: float = PATIENCE_S) -> list[str | None]:
        """Wait until all running nodes have the same configurations, and return these."""
        held: list[list[str | None]] = []

        def are_same() -> bool:
            held[:] = [[read(node, data_id) for data_id in data_ids] for node in self.nodes if is_running(node)]
            return all(each == held[0] for each in held)

        wait_until(are_same, within_s, lambda: f"the nodes differ: {held}")
        return held[0]


def follows(node: NodeProcess) -> bool:
    """Return whether another node was the leader when this node last logged one."""
    term, is_leader = _newest_term(node)
    return term > 0 and not is_leader


def is_running(node: NodeProcess) -> bool:
    return node.has_process and node.process.poll() is None


def wait_ready(node: NodeProcess, within_s: float = PATIENCE_S) -> None:
    wait_until(
        lambda: is_ready(node) or node.process.poll() is not None, within_s, lambda: f"{node.address}: {node.errors}"
    )
    assert node.process.poll() is None, node.errors


def is_ready(node: NodeProcess) -> bool:
    answer = ask(node, "GET", READINESS)
    return answer is not None and answer.status == 200


def ask(
    node: NodeProcess, method: str, path: str, within_s: float = ANSWER_WITHIN_S, **named: str
) -> HttpAnswer | None:
    """Send a request. Return None if there is no response."""
    try:
        form, query = (named, None) if method == "POST" else (None, named)
        return call_http(node.port, method, path, query, form, node.headers, node.host, within_s, node.trust)
    except OSError, http.client.HTTPException:
        return None


def read(node: NodeProcess, data_id: str) -> str | None:
    answer = ask(node, "GET", phrases.V1_CONFIG, dataId=data_id, group=phrases.GROUP)
    assert answer is not None, f"{node.address} does not answer"
    assert answer.status in (200, 404), answer
    return answer.text if answer.status == 200 else None


def publish(
    node: NodeProcess, data_id: str, content: str, within_s: float = ANSWER_WITHIN_S, **more: str
) -> HttpAnswer | None:
    named = {"dataId": data_id, "group": phrases.GROUP, "content": content}
    return ask(node, "POST", phrases.V1_CONFIG, within_s, **named, **more)


def is_published(answer: HttpAnswer | None) -> bool:
    return answer is not None and answer.status == 200 and answer.text == "true"


def wait_published(node: NodeProcess, data_id: str, content: str, within_s: float = PATIENCE_S) -> float:
    """Publish repeatedly until it is acknowledged. Return the duration in seconds."""
    began = time.monotonic()
    answers: list[HttpAnswer | None] = []

    def succeeds() -> bool:
        answers.append(publish(node, data_id, content))
        return is_published(answers[-1])

    wait_until(succeeds, within_s, lambda: f"{node.address} accepts no writes: {answers[-1]}")
    return time.monotonic() - began


def wait_until(is_so: Callable[[], bool], within_s: float, complaint: Callable[[], str]) -> None:
    began = time.monotonic()
    while not is_so():
        assert time.monotonic() < began + within_s, complaint()
        pause_after(began)


def wait_without_leader(node: NodeProcess) -> None:
    """Wait until the node notices that it has no leader. That takes longer on a busy machine."""

    def has_none() -> bool:
        answer = ask(node, "GET", "/nacos/v3/admin/core/raft/state")
        return answer is not None and not answer.json["data"]["leaderId"]

    wait_until(has_none, PATIENCE_S, lambda: "the node still knows a leader")


def wait_for_log(node: NodeProcess, text: str, within_s: float = PATIENCE_S) -> None:
    """Wait until the node has written this text to standard error."""
    wait_until(lambda: text in node.errors, within_s, lambda: f"{text!r} is not in the log: {node.errors}")


def _newest_term(node: NodeProcess) -> tuple[int, bool]:
    found = _LEADS.findall(node.errors)
    return (int(found[-1][1]), found[-1][0].startswith("this node")) if found else (0, False)
