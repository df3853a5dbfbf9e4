"""A cluster with one network namespace per node, so that tests can disconnect nodes.

The nodes of a test are connected to one switch. A second link to each node, which is never cut, connects it with the
test. A cut link drops all data silently, like a failed network: no connection is closed. The test
itself runs in another namespace, so the network of the machine does not change.
"""

import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Self
from unittest import mock

import pytest

from support.cluster_process import ClusterProcess
from support.node_process import NodeProcess
from support.offline.sitecustomize import NETWORKS
from support.own_network import own_network
from support.tools import need

PORT = 8848
SECRET = "a secret of sixteen characters"


def require_namespaces() -> None:
    """Skip the test unless it may create network namespaces, switches and links."""
    if sys.platform != "linux" or os.geteuid() != 0:
        pytest.skip("needs root on Linux, for network namespaces")
    need("ip")
    name = f"nacos-try-{os.getpid()}"
    try:
        with own_network():
            _ip("netns", "add", name)
            _ip("netns", "delete", name)
            _ip("link", "add", "switch", "type", "bridge")
            _ip("link", "add", "one", "type", "veth", "peer", "name", "two")
    except (OSError, subprocess.CalledProcessError) as error:
        pytest.skip(f"needs a system that permits network namespaces: {getattr(error, 'stderr', '') or error}")


class NamespaceCluster(ClusterProcess):
    """A cluster whose nodes have separate networks, like machines."""

    def __init__(self, folder: Path, *arguments: str, count: int = 3, interpreter: str = sys.executable) -> None:
        self.interpreter = interpreter
        self.folder = folder
        self.arguments = arguments
        self.count = count
        self.members = ",".join(f"{self.inner_host(number)}:{PORT}" for number in range(count))
        self.nodes = [self._new_node(number) for number in range(count)]

    def __enter__(self) -> Self:
        with ExitStack() as stack:
            stack.enter_context(own_network())
            stack.enter_context(mock.patch.dict(os.environ, {NETWORKS: "10.98.0.0/24"}))
            stack.callback(self._tear_down)
            self._tear_down()  # a killed run may have had the same process id
            self._build()
            self._network = stack.pop_all()
        return self

    def __exit__(self, *exception: object) -> None:
        with self._network:
            super().__exit__(*exception)

    @staticmethod
    def inner_host(number: int) -> str:
        """Return the address of a node for the other nodes."""
        return f"10.99.0.{number + 1}"

    @staticmethod
    def _outer_host(number: int, end: int) -> str:
        """Return an address of the link between the test (`end` 1) and a node (`end` 2)."""
        return f"10.98.0.{4 * number + end}"

    def advertised(self, node: NodeProcess) -> str:
        """Return the address of a node in the member list. Clients reach it over the link that is never cut."""
        return f"{self.inner_host(self.nodes.index(node))}:{PORT}"

    def cut(self, *nodes: NodeProcess) -> None:
        """Disconnect these nodes from all others and from each other."""
        for node in nodes:
            _ip("-n", self._switch, "link", "set", self._port(node), "nomaster")

    def cut_together(self, *nodes: NodeProcess) -> None:
        """Move these nodes to a separate switch: they reach each other, but no other node."""
        for node in nodes:
            _ip("-n", self._switch, "link", "set", self._port(node), "master", "other")

    def heal(self) -> None:
        for node in self.nodes:
            _ip("-n", self._switch, "link", "set", self._port(node), "master", "switch")

    @contextmanager
    def losing(self, sender: NodeProcess, receiver: NodeProcess) -> Iterator[None]:
        """Lose the packets in one direction during the block: they go to a hardware address that no node has."""
        neighbours = ("-n", self._name(self.nodes.index(sender)), "neighbour")
        entry = (self.inner_host(self.nodes.index(receiver)), "dev", "inner")
        _ip(*neighbours, "replace", *entry, "lladdr", "02:00:00:00:00:00", "nud", "permanent")
        try:
            yield
        finally:
            _ip(*neighbours, "delete", *entry)

    @contextmanager
    def slowed(self, rate: str) -> Iterator[None]:
        """Limit the data that each node sends to the others during the block, for example to `50mbit`."""
        with ExitStack() as stack:
            for number in range(self.count):
                queue, root = ("netns", "exec", self._name(number), "tc", "qdisc"), ("dev", "inner", "root")
                _ip(*queue, "add", *root, "tbf", "rate", rate, "burst", "64kb", "latency", "50ms")
                stack.callback(_ip, *queue, "delete", *root)
            yield

    def _port(self, node: NodeProcess) -> str:
        return f"port-{self.nodes.index(node)}"

    def _membership(self, number: int) -> tuple[str, ...]:
        return "--cluster", self.members

    def _new_node(self, number: int) -> NodeProcess:
        node = NodeProcess(
            self.folder / f"node-{number}",
            *self._membership(number),
            "--host",
            "0.0.0.0",
            "--insecure",
            "--advertise",
            f"{self.inner_host(number)}:{PORT}",
            *self.arguments,
            environment={"NACOS_CORE_CLUSTER_SECRET": SECRET, NETWORKS: "10.98.0.0/24,10.99.0.0/24"},
            command=("ip", "netns", "exec", self._name(number), self.interpreter, "-m", "nacos_core"),
        )
        node.port, node.host = PORT, self._outer_host(number, 2)
        return node

    def _build(self) -> None:
        _ip("link", "set", "lo", "up")
        _ip("netns", "add", self._switch)
        for switch in ("switch", "other"):
            _ip("-n", self._switch, "link", "add", switch, "type", "bridge")
            _ip("-n", self._switch, "link", "set", switch, "up")
        for number in range(self.count):
            name, port = self._name(number), f"port-{number}"
            _ip("netns", "add", name)
            _ip("-n", name, "link", "set", "lo", "up")
            _ip("-n", self._switch, "link", "add", port, "type", "veth", "peer", "name", "inner", "netns", name)
            _ip("-n", self._switch, "link", "set", port, "master", "switch", "up")
            _ip("-n", name, "address", "add", f"{self.inner_host(number)}/24", "dev", "inner")
            _ip("-n", name, "link", "set", "inner", "up")
            _ip("link", "add", self._outer(number), "type", "veth", "peer", "name", "outer", "netns", name)
            _ip("address", "add", f"{self._outer_host(number, 1)}/30", "dev", self._outer(number))
            _ip("link", "set", self._outer(number), "up")
            _ip("-n", name, "address", "add", f"{self._outer_host(number, 2)}/30", "dev", "outer")
            _ip("-n", name, "link", "set", "outer", "up")
            _ip("-n", name, "route", "add", "10.98.0.0/24", "via", self._outer_host(number, 1))
            _ip("route", "add", self.inner_host(number), "via", self._outer_host(number, 2))

    def _tear_down(self) -> None:
        for name in (self._switch, *(self._name(number) for number in range(self.count))):
            subprocess.run(["ip", "netns", "delete", name], check=False, capture_output=True)

    @property
    def _switch(self) -> str:
        return f"nacos-{os.getpid()}-switch"

    def _name(self, number: int) -> str:
        return f"nacos-{os.getpid()}-{number}"

    def _outer(self, number: int) -> str:
        return f"node-{number}"


def _ip(*arguments: str) -> None:
    subprocess.run(["ip", *arguments], check=True, capture_output=True, text=True)
