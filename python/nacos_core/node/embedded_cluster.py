"""A complete cluster in one trio program, for tests and experiments: sockets on loopback, and temporary folders."""

import random
import socket
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import ExitStack, asynccontextmanager, contextmanager, suppress
from itertools import islice
from typing import Final, Protocol, TypeAlias

import trio

from nacos_core import limits
from nacos_core.common.addresses import join_address
from nacos_core.common.own_servers import OwnServers
from nacos_core.errors import SettingsError, StartError
from nacos_core.node.clients import WithClient, describe_own
from nacos_core.node.node import Node
from nacos_core.node.running import run_node
from nacos_core.node.runtime import Runtime
from nacos_core.node.visits import Visited, awaited
from nacos_core.settings import Settings
from nacos_core.system.listeners import bind, open_listener
from nacos_core.system.supervision import only_error

RESERVATION_OFFSET: Final = 3
"""A socket on this further port tells the other clusters of the machine that the ports of a node are taken."""
_PORT_OFFSETS: Final = (0, limits.GRPC_PORT_OFFSET, limits.PEER_PORT_OFFSET, RESERVATION_OFFSET)


class _AnyNode(Protocol):
    @property
    def settings(self) -> Settings: ...


Member: TypeAlias = int | _AnyNode
"""A node of a cluster, blocking or not, or its number."""


class EmbeddedCluster(Visited, WithClient):
    """Running nodes, numbered from 0. Create it with ``open_cluster``."""

    def __init__(
        self,
        settings: list[Settings],
        nursery: trio.Nursery,
        runtime_of: Callable[[int], Runtime] = lambda number: Runtime(),
    ) -> None:
        super().__init__()
        self._settings = settings
        self._nursery = nursery
        self._runtime_of = runtime_of
        self._running: dict[int, tuple[Node, trio.CancelScope, trio.Event]] = {}

    def __repr__(self) -> str:
        return f"<nacos_core.EmbeddedCluster running={[node.address for node in self.nodes]}>"

    def _describe(self) -> OwnServers:
        generated = next(filter(None, (node.generated_password for node in self.nodes)), None)
        return describe_own(self._settings[0], (each.port for each in self._settings), generated)

    def __getitem__(self, number: Member) -> Node:
        """Return a running node. Raise KeyError if it is not running."""
        if (number := self.number_of(number)) not in self._running:
            raise KeyError(f"node {number} is not running")
        return self._running[number][0]

    @property
    def nodes(self) -> list[Node]:
        """Return all running nodes in the order of their numbers."""
        return [self._running[number][0] for number in self.numbers]

    @property
    def numbers(self) -> list[int]:
        """Return the numbers of all running nodes."""
        return sorted(self._running)

    @property
    def addresses(self) -> list[str]:
        """Return the address of each node as ``host:port``, whether it is running or not."""
        return [join_address(settings.host, str(settings.port)) for settings in self._settings]

    @awaited
    async def leader(self, timeout_seconds: float = 10) -> Node:
        """Wait for a leader that a majority follows, and return it.

        Raises:
            trio.TooSlowError: there was no such leader in time.
        """
        with trio.fail_after(timeout_seconds):
            while True:
                if (leader := self.find_leader()) is not None:
                    return leader
                await trio.sleep(0.01)

    def find_leader(self) -> Node | None:
        """Return the leader that a majority follows, or None."""
        leaders = [node for node in self.nodes if node.raft.is_leader]
        # An old leader may not know yet that there is a newer term.
        leader = max(leaders, key=lambda node: node.raft.machine.current_term, default=None)
        if leader is None:
            return None
        following = sum(node.raft.leader_id == leader.identity.node_id for node in self.nodes)
        return leader if following > len(self._settings) // 2 else None

    def number_of(self, node: Member) -> int:
        """Return the number of a node, also of a killed one. Raise KeyError if this cluster has no such node."""
        port = None if isinstance(node, int) else getattr(getattr(node, "settings", None), "port", None)
        for number, settings in enumerate(self._settings):
            if node == number or (port is not None and port == settings.port):
                return number
        raise KeyError(f"{node!r} is no node of this cluster: give a node, or a number below {len(self._settings)}")

    @awaited
    async def kill(self, number: Member) -> None:
        """Stop a node as if its process had been killed: it hands nothing over and notifies no other node."""
        node, scope, ended = self._running.pop(self.number_of(self[number]))
        node.abandon()
        scope.cancel()
        await ended.wait()

    @awaited
    async def restart(self, number: Member) -> Node:
        """Restart a node with its data. If it is running, kill it first. ``start_all`` waits until it serves."""
        if self.number_of(number) in self._running:
            await self.kill(number)
        return await self.start(number)

    @awaited
    async def start_all(self) -> None:
        """Start the nodes that do not run, then wait until there is a leader and every node serves clients.

        Raises:
            trio.TooSlowError: the cluster was not ready in time.
        """
        for number in range(len(self._settings)):
            if number not in self._running:
                await self.start(number)
        await self.leader()
        with trio.fail_after(10):
            while not all(node.is_serving for node in self.nodes):  # noqa: ASYNC110 - nodes have no common event
                await trio.sleep(0.01)

    @awaited
    async def start(self, number: Member) -> Node:
        """Start a node and return it when its ports are bound.

        Raises:
            StartError: the node cannot start. The others keep running.
        """
        number = self.number_of(number)
        started: list[Node] = []
        failures: list[StartError | SettingsError] = []
        bound = trio.Event()

        def announce(node: Node) -> None:
            started.append(node)
            bound.set()

        scope, ended = trio.CancelScope(), trio.Event()

        async def run() -> None:
            with scope:
                try:
                    async with run_node(self._settings[number], announce=announce, runtime=self._runtime_of(number)):
                        await trio.sleep_forever()
                except (StartError, SettingsError) as error:
                    if bound.is_set():
                        raise
                    failures.append(error)
                    bound.set()
                finally:
                    ended.set()

        self._nursery.start_soon(run)
        await bound.wait()
        if failures:
            raise failures[0]
        self._running[number] = (started[0], scope, ended)
        return started[0]


def cluster_settings(
    count: int,
    *,
    election_timeout_ms: int,
    heartbeat_ms: int = 50,
    auth: bool = False,
    admin_password: str | None = None,
    health_checks: bool = False,
) -> list[Settings]:
    """Return settings for the nodes of a new cluster on free ports, without data folders."""
    ports = _free_ports(count)
    listed = ",".join(f"127.0.0.1:{port}" for port in ports)
    return [
        Settings(
            port=port,
            data=None,
            cluster=listed,
            election_timeout_ms=election_timeout_ms,
            heartbeat_ms=heartbeat_ms,
            auth=auth,
            admin_password=admin_password,
            health_check_networks="" if health_checks else "none",
        )
        for port in ports
    ]


@asynccontextmanager
async def run_cluster(
    settings: list[Settings], runtime_of: Callable[[int], Runtime] = lambda number: Runtime()
) -> AsyncIterator[EmbeddedCluster]:
    """Run a cluster inside the block. The block must start its nodes. Each start calls ``runtime_of``."""
    failure: Exception | None = None
    try:
        with _reserving([each.port for each in settings if each.port]):
            async with trio.open_nursery() as nursery:
                try:
                    yield EmbeddedCluster(settings, nursery, runtime_of)
                except Exception as error:
                    failure = error  # raised below, outside the exception group of the nursery
                nursery.cancel_scope.cancel()
    except BaseExceptionGroup as group:
        raise only_error(group) from None
    if failure is not None:
        raise failure


@contextmanager
def _reserving(ports: list[int]) -> Iterator[None]:
    """Keep other clusters away from these nodes inside the block, also while a node is down."""
    with ExitStack() as reservations:
        for port in ports:
            with suppress(OSError):  # a taken port keeps them away, too
                bind(reservations.enter_context(socket.socket()), "127.0.0.1", port + RESERVATION_OFFSET)
        yield


def _free_ports(count: int) -> list[int]:
    """Return HTTP ports whose other ports are free as well, and which no running cluster has reserved."""
    candidates = random.Random().sample(limits.CLUSTER_PORTS, len(limits.CLUSTER_PORTS))
    free = (port for port in candidates if all(_is_free(port + offset) for offset in _PORT_OFFSETS))
    ports = list(islice(free, count))
    if len(ports) < count:
        raise StartError(f"found no free ports for {count} nodes")
    return ports


def _is_free(port: int) -> bool:
    try:
        open_listener((socket.AF_INET, "127.0.0.1"), port, 1).close()
    except OSError:
        return False
    return True
