"""Nodes and clusters for programs without an event loop. They can do all that the asynchronous ones can."""

from pathlib import Path
from typing import Any

from nacos_core.common.blocking_methods import Part, blocking, calling
from nacos_core.node.background import Background
from nacos_core.node.blocking_parts import ServerConfig, ServerLocks, ServerNaming
from nacos_core.node.clients import WithBlockingClient
from nacos_core.node.embedded_cluster import EmbeddedCluster, Member
from nacos_core.node.node import Node
from nacos_core.settings import Settings


class BlockingNode(WithBlockingClient, Part[Node]):
    """A running node, for any thread. Create it with ``with open_node()``."""

    def __init__(self, node: Node) -> None:
        assert node._home is not None, "the node runs in a thread of its own"
        super().__init__(node)
        self._background, self._node = node._home, node
        self.address: str = node.address
        """``host:port``, for clients."""
        self.host: str = node.host
        """The first host from the settings."""
        self.http_port: int | None = node.http_port
        """None without sockets."""
        self.grpc_port: int | None = node.grpc_port
        """None without sockets."""
        self.data: Path = node.data
        """The data folder."""
        self.settings: Settings = node.settings
        self.generated_password: str | None = node.generated_password
        """That of the administrator, after a first start with authentication and without ``admin_password``."""
        self.config = ServerConfig(self._background, node.config)
        """The methods of ``node.config``, which block."""
        self.naming = ServerNaming(self._background, node.naming)
        """The methods of ``node.naming``, which block."""
        self.locks = ServerLocks(self._background, node.locks)
        """The methods of ``node.locks``, which block."""

    def __repr__(self) -> str:
        return repr(self._node).replace(Node.__name__, BlockingNode.__name__, 1)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, BlockingNode) and other._node is self._node

    def __hash__(self) -> int:
        return hash(self._node)

    @property
    def dns_port(self) -> int | None:
        """Return the port for DNS queries, or None if DNS is off."""
        return self._node.dns_port

    @property
    def is_serving(self) -> bool:
        """Return whether this node has applied all committed entries and loaded all instances of the cluster."""
        return self._node.is_serving

    encryption_status = blocking(Node.encryption_status)
    finish_upgrade = blocking(Node.finish_upgrade)
    drain = blocking(Node.drain)

    def _find(self) -> tuple[Background[Any], Node]:
        return self._background, self._node


class BlockingCluster(WithBlockingClient, Part[EmbeddedCluster]):
    """A running cluster, for any thread. Create it with ``with open_cluster()``. ``cluster[0]`` is its first node."""

    def __init__(self, background: Background[EmbeddedCluster]) -> None:
        self._background, self._cluster = background, background.resource
        super().__init__(self._cluster)
        self.addresses: list[str] = self._cluster.addresses
        """``host:port`` of each node, also of a killed one."""

    def __repr__(self) -> str:
        return f"<nacos_core.BlockingCluster running={[node.address for node in self.nodes]}>"

    def __getitem__(self, number: Member) -> BlockingNode:
        return BlockingNode(self._cluster[number])

    @property
    def nodes(self) -> list[BlockingNode]:
        """Return all running nodes in the order of their numbers."""
        return list(map(BlockingNode, self._cluster.nodes))

    @property
    def numbers(self) -> list[int]:
        """Return the numbers of all running nodes."""
        return self._cluster.numbers

    def leader(self, timeout_seconds: float = 10) -> int:
        """Wait for a leader, and return its number."""
        return self.number_of(self._background.wait_for(self._cluster.leader(timeout_seconds)))

    def find_leader(self) -> int | None:
        """Return the number of the leader that a majority follows, or None."""
        leader = self._find_leader()
        return None if leader is None else self.number_of(leader)

    def number_of(self, node: Member) -> int:
        """Return the number of a node, also of a killed one."""
        return self._cluster.number_of(node)

    kill = blocking(EmbeddedCluster.kill)

    def restart(self, number: Member) -> BlockingNode:
        """Restart a node with its data. If it is running, kill it first. ``start_all`` waits until it serves."""
        return BlockingNode(self._background.wait_for(self._cluster.restart(number)))

    def start(self, number: Member) -> BlockingNode:
        """Start a killed node, and return it when its ports are bound."""
        return BlockingNode(self._background.wait_for(self._cluster.start(number)))

    start_all = blocking(EmbeddedCluster.start_all)
    _find_leader = calling(EmbeddedCluster.find_leader)

    def _find(self) -> tuple[Background[Any], EmbeddedCluster]:
        return self._background, self._cluster
