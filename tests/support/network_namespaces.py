"""A cluster with one network namespace per node, so that tests can disconnect nodes.

The nodes of a test are connected to one switch. A second link to each node, which is never cut, connects it with the
test. A cut link drops all data silently, like a failed network: no connection is closed.
"""

from __future__ import annotations

import os
import subprocess
import sys
from typing import TYPE_CHECKING, Self

import pytest

from support.cluster_process import ClusterProcess
from support.node_process import NodeProcess
from support.offline.sitecustomize import NETWORKS

if TYPE_CHECKING:
    from pathlib import Path

PORT = 8848
SECRET = "a secret of sixteen characters"


def unsupported_reason() -> str:
    """Return the reason why this system supports no network namespaces; empty if it does."""
    if sys.platform != "linux":
        return "only Linux has network namespaces"
    if os.geteuid() != 0:
        return "network namespaces are only for root"
    name = f"nacos-try-{os.getpid()}"
    try:
        _ip("netns", "add", name)
        try:
            _ip("-n", name, "link", "add", "switch", "type", "bridge")
            _ip("-n", name, "link", "add", "one", "type", "veth", "peer", "name", "two")
        finally:
            _ip("netns", "delete", name)
    except (OSError, subprocess.CalledProcessError) as error:
        return f"this system permits no network namespaces: {getattr(error, 'stderr', '') or error}"
    return ""


def require_namespaces() -> None:
    """Skip the test if this system supports no network namespaces. In CI this is a failure."""
    reason = unsupported_reason()
    if reason:
        if os.environ.get("CI", "").lower() == "true" and os.geteuid() == 0:
            pytest.fail(reason)
        pytest.skip(f"separate networks are not tested: {reason}")


class NamespaceCluster(ClusterProcess):
    """A cluster whose nodes have separate networks, like machines."""

    def __init__(self, folder: Path, *arguments: str, count: int = 3) -> None:
        self.folder = folder
        self.arguments = arguments
        self.count = count
        self.members = ",".join(f"{self.inner_host(number)}:{PORT}" for number in range(count))
        self.nodes = [self._new_node(number) for number in range(count)]

    def __enter__(self) -> Self:
        os.environ[NETWORKS] = ",".join(f"{self._outer_host(number, 0)}/30" for number in range(self.count))
        try:
            self._build()
        except BaseException:
            self._tear_down()
            raise
        return self

    def __exit__(self, *exception: object) -> None:
        try:
            super().__exit__(*exception)
        finally:
            self._tear_down()

    @staticmethod
    def inner_host(number: int) -> str:
        """Return the address of a node for the other nodes."""
        return f"10.99.0.{number + 1}"

    @staticmethod
    def _outer_host(number: int, end: int) -> str:
        """Return an address that depends on this process, because a killed test run leaves its links behind."""
        pid = os.getpid()
        return f"10.{100 + pid // 256 % 128}.{pid % 256}.{4 * number + end}"

    def cut(self, *nodes: NodeProcess) -> None:
        """Disconnect these nodes from all others and from each other."""
        for node in nodes:
            _ip("-n", self._switch, "link", "set", self._port(node), "nomaster")

    def cut_together(self, *nodes: NodeProcess) -> None:
        """Move these nodes to a separate switch: they reach each other, but no other node."""
        for node in nodes:
            _ip("-n", self._switch, "link", "set", self._port(node), "master", "other")

    def cut_between(self, one: NodeProcess, other: NodeProcess) -> None:
        """Disconnect two nodes from each other. All other nodes still reach both."""
        for here, there in ((one, other), (other, one)):
            host = self.inner_host(self.nodes.index(there))
            _ip("-n", self._name(self.nodes.index(here)), "route", "add", "blackhole", f"{host}/32")

    def heal(self) -> None:
        for number, node in enumerate(self.nodes):
            _ip("-n", self._switch, "link", "set", self._port(node), "master", "switch")
            _ip("-n", self._name(number), "route", "flush", "type", "blackhole")

    def _port(self, node: NodeProcess) -> str:
        return f"port-{self.nodes.index(node)}"

    def _new_node(self, number: int) -> NodeProcess:
        node = NodeProcess(
            self.folder / f"node-{number}",
            "--cluster",
            self.members,
            "--host",
            "0.0.0.0",
            "--insecure",
            "--advertise",
            f"{self.inner_host(number)}:{PORT}",
            *self.arguments,
            environment={"NACOS_CORE_CLUSTER_SECRET": SECRET, NETWORKS: "10.99.0.0/24"},
            command=("ip", "netns", "exec", self._name(number), sys.executable, "-m", "nacos_core"),
        )
        node.port, node.host = PORT, self._outer_host(number, 2)
        return node

    def _build(self) -> None:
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

    def _tear_down(self) -> None:
        # The system removes links some time after the namespace of one end. Do not wait for that.
        for number in range(self.count):
            subprocess.run(["ip", "link", "delete", self._outer(number)], check=False, capture_output=True)
        for name in (self._switch, *(self._name(number) for number in range(self.count))):
            subprocess.run(["ip", "netns", "delete", name], check=False, capture_output=True)

    @property
    def _switch(self) -> str:
        return f"nacos-{os.getpid()}-switch"

    def _name(self, number: int) -> str:
        return f"nacos-{os.getpid()}-{number}"

    def _outer(self, number: int) -> str:
        return f"nc{os.getpid()}n{number}"


def _ip(*arguments: str) -> None:
    subprocess.run(["ip", *arguments], check=True, capture_output=True, text=True)
