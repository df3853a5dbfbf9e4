"""A cluster inside a test: several nodes in one thread, which tests can kill, restart and separate."""

import errno
import os
import socket
from collections.abc import AsyncIterator, Collection, Iterator, Mapping
from contextlib import asynccontextmanager, contextmanager, suppress
from math import ceil
from typing import Final
from weakref import WeakKeyDictionary

import trio

from nacos_core import limits
from nacos_core.consensus.peers.addresses import PeerAddress
from nacos_core.consensus.peers.network import Connection, TcpNetwork
from nacos_core.consensus.peers.tcp_stream import TcpStream
from nacos_core.consensus.raft.configuration import Configuration, Member
from nacos_core.errors import StartError
from nacos_core.features.accounts.state import Accounts
from nacos_core.node.background import Background
from nacos_core.node.clients import WithBlockingClient
from nacos_core.node.embedded_cluster import EmbeddedCluster, cluster_settings, run_cluster
from nacos_core.node.runtime import Runtime
from nacos_core.replication.versions import VERSION
from nacos_core.settings import Settings
from nacos_core.system.identity import NODE_ID_BYTES
from nacos_core.testing.clock import MovableClock
from nacos_core.testing.memory import MemoryStorage
from nacos_core.testing.server import PASSWORD, ServerNode
from nacos_core.testing.traffic import Traffic

_ELECTION_TIMEOUT_MS: Final = 1000
"""Longer than the default, so that nodes on a busy machine keep their leader. Most of this time is skipped."""
_SKIPPED_SECONDS: Final = 10.0
"""Maximum time to skip until the cluster has reacted to a change."""
_PATIENCE_SECONDS: Final = 10.0
"""Maximum duration of this wait."""
_STEP_SECONDS: Final = 0.1
"""Time that members may spend without messages of each other."""

_STARTS_COUNT: Final = 3
"""Attempts to start on free ports, because another program may take one of them first."""


class Links:
    """The connections between the members.

    Args:
        numbers: numbers of the members by their port for peers.
    """

    def __init__(self, numbers: Mapping[int, int]) -> None:
        self._numbers = numbers
        self._groups: list[frozenset[int]] = []
        self._open: WeakKeyDictionary[TcpStream, tuple[int, int]] = WeakKeyDictionary()

    def separate(self, groups: list[frozenset[int]]) -> None:
        """Close all connections between members of different groups, and refuse new ones. Without groups, allow all."""
        self._groups = groups
        for stream, ends in list(self._open.items()):
            if not self.are_connected(*ends):
                with suppress(OSError):  # already closed
                    stream.socket.shutdown(socket.SHUT_RDWR)

    def are_connected(self, one: int, other: int) -> bool:
        """Return whether two members can reach each other. Members without a group are connected."""
        return all((one in group) == (other in group) for group in self._groups)

    async def dial(self, number: int, address: PeerAddress) -> Connection:
        """Connect a member with another one. Raise OSError if they are separated."""
        ends = number, self._numbers[address.port]
        if self.are_connected(*ends):
            connection = await TcpNetwork().dial(address)
            if self.are_connected(*ends):
                assert isinstance(connection.stream, TcpStream), "a separation must be able to close the socket"
                self._open[connection.stream] = ends
                return connection
            await trio.aclose_forcefully(connection.stream)
        raise OSError(errno.EHOSTUNREACH, "separated by the test")


class MemberNetwork(TcpNetwork):
    """The network of one member."""

    def __init__(self, links: Links, number: int) -> None:
        self._links = links
        self._number = number

    async def dial(self, address: PeerAddress) -> Connection:
        """See ``Network.dial``."""
        return await self._links.dial(self._number, address)


class RunningCluster:
    """A cluster and everything that tests control about it. The methods run in its event loop."""

    nodes: EmbeddedCluster

    def __init__(self, settings: list[Settings], *, stopped_clock: bool = False) -> None:
        self.addresses = [f"{each.host}:{each.port}" for each in settings]
        self.clock = MovableClock(is_stopped=stopped_clock)
        self.clock.on_skip = self._postpone_timeouts
        self.traffic = [Traffic() for _ in settings]
        self._settings = settings
        self._storages = [MemoryStorage() for _ in settings]
        self._ports = [each.port or 0 for each in settings]
        self._links = Links({port + limits.PEER_PORT_OFFSET: number for number, port in enumerate(self._ports)})
        members = [
            Member(os.urandom(NODE_ID_BYTES).hex(), address, port + limits.PEER_PORT_OFFSET)
            for address, port in zip(self.addresses, self._ports, strict=True)
        ]
        configuration = Configuration.make(os.urandom(8).hex(), members, VERSION)
        for storage, member in zip(self._storages, members, strict=True):
            storage.found_cluster(member.node_id, configuration)

    @asynccontextmanager
    async def open(self) -> AsyncIterator[RunningCluster]:
        """Run the cluster inside the block. At its start, all members serve clients."""
        async with run_cluster(self._settings, self._runtime_of) as self.nodes:
            for number in range(len(self._settings)):
                await self.nodes.start(number)
            await self.settle()
            yield self

    async def leader(self) -> int:
        """Return the number of the leader. Raise TimeoutError if there is none."""
        await self.settle()
        leader = self.nodes.find_leader()
        if leader is None:
            raise TimeoutError("there is no leader, because no majority of the members is running and connected")
        return self.nodes.number_of(leader)

    async def kill(self, number: int) -> None:
        """Stop a member, which keeps its data."""
        if number in self.nodes.numbers:
            self._storages[number].save_log()
            await self.nodes.kill(number)

    async def restart(self, number: int) -> None:
        """Start a member with its data, and wait until it serves clients."""
        await self.kill(number)
        await self.nodes.start(number)
        await self.settle()

    async def partition(self, groups: list[frozenset[int]]) -> None:
        """See ``Links.separate``. Wait until the members have noticed it."""
        self._links.separate(groups)
        await self.settle()

    async def settle(self) -> None:
        """Wait until each majority of connected members has a leader and the same data, and all others have no leader.

        Raises:
            TimeoutError: that takes too long.
        """
        if not await self.clock.skip_pauses(
            self._is_settled, skipped_seconds=_SKIPPED_SECONDS, real_seconds=_PATIENCE_SECONDS
        ):
            raise TimeoutError(f"the members did not agree on a leader within {_PATIENCE_SECONDS:g} s")

    async def reveal_changes(self) -> None:
        """Settle, and wait until each member tells its listeners of all changes that it has applied."""
        await self.settle()
        if not await self.clock.skip_pauses(
            lambda: not any(node.pushes.holds_changes_back for node in self.nodes.nodes),
            skipped_seconds=_SKIPPED_SECONDS,
            real_seconds=_PATIENCE_SECONDS,
        ):
            raise TimeoutError(f"the members did not apply all changes within {_PATIENCE_SECONDS:g} s")

    def _is_settled(self) -> bool:
        return all(self._is_member_settled(number) for number in self.nodes.numbers)

    def _is_member_settled(self, number: int) -> bool:
        node = self.nodes[number]
        connected = [self.nodes[other] for other in self.nodes.numbers if self._links.are_connected(number, other)]
        if 2 * len(connected) <= len(self._settings):
            return not node.raft.leader_id
        leaders = [other.raft for other in connected if other.raft.is_leader]
        return (
            node.is_serving
            and (not self._settings[number].auth or node.state_machine[Accounts].administrator is not None)
            and [leader.leader_id for leader in leaders] == [node.raft.leader_id]
            and node.raft.last_applied >= leaders[0].last_applied
        )

    def _postpone_timeouts(self, milliseconds: int) -> None:
        for node in self.nodes.nodes:
            node.hub.connections.postpone_timeouts(milliseconds)

    def _runtime_of(self, number: int) -> Runtime:
        network = MemberNetwork(self._links, number)
        return self.clock.drive(Runtime(storage=self._storages[number], network=network, traffic=self.traffic[number]))


class Cluster(WithBlockingClient):
    """A running cluster for tests, with members numbered from 0. Create it with ``nacos_core.testing.cluster``.

    ``cluster[0]`` is the first member, with the same attributes as a ``Server``.
    """

    def __init__(self, background: Background[RunningCluster]) -> None:
        super().__init__(background.resource.nodes)
        self._background = background
        self._running = background.resource

    def __repr__(self) -> str:
        running = ", ".join(f"{number}: {self.addresses[number]}" for number in self.running)
        return f"<nacos_core.testing.Cluster running={{{running}}}>"

    def __len__(self) -> int:
        return len(self.addresses)

    def __getitem__(self, number: int) -> ServerNode:
        """Return a running member. Raise LookupError if it is not running."""
        if number not in self.running:
            raise LookupError(f"member {number} is not running in {self}")
        return ServerNode(self._background, self._running.nodes[number], self._running.traffic[number])

    @property
    def addresses(self) -> list[str]:
        """Return the address of each member as ``host:port``, whether it is running or not."""
        return self._running.addresses

    @property
    def address(self) -> str:
        """Return all addresses, separated by commas, as most clients accept them."""
        return ",".join(self.addresses)

    @property
    def running(self) -> list[int]:
        """Return the numbers of the running members."""
        return self._running.nodes.numbers

    def leader(self) -> int:
        """Return the number of the leader. If it was lost, wait for the next one.

        Raises:
            TimeoutError: there is no majority.
        """
        return self._background.wait_for(self._running.leader())

    def kill(self, number: int) -> None:
        """End a member as if its process had died. It keeps its data, and notifies no other member."""
        self._background.wait_for(self._running.kill(number))

    def restart(self, number: int) -> None:
        """Start a member again with its data. A running one is killed first."""
        self._background.wait_for(self._running.restart(number))

    def lose_leader(self) -> int:
        """Kill the leader, wait until the others have elected the next one, and return the number of the lost one."""
        lost = self.leader()
        self.kill(lost)
        self.leader()
        return lost

    def partition(self, *groups: Collection[int]) -> None:
        """Separate groups of members, as in ``cluster.partition({0}, {1, 2})``.

        A leader without a majority steps down, and a majority elects another one, before this method returns. Clients
        can still reach all members.
        """
        self._background.wait_for(self._running.partition([frozenset(group) for group in groups]))

    def heal(self) -> None:
        """Connect all members again, and wait until they follow one leader."""
        self._background.wait_for(self._running.partition([]))

    def advance(self, *, seconds: float) -> None:
        """Let time pass for the data of the cluster, as ``Server.advance`` does. A minute takes about two seconds.

        The members answer requests meanwhile, so clients can renew their locks.
        """
        steps = max(ceil(seconds / _STEP_SECONDS), 1)
        self._background.wait_for(self._running.clock.pass_time(seconds, steps))

    def wait_for_clients(self, *, timeout_seconds: float = 10.0) -> None:
        """Wait until each client in this process has applied the data of its member, as ``Server.wait_for_clients``."""
        from nacos_core.client import catching_up  # a cluster starts faster without the client

        __tracebackhide__ = True
        self._background.wait_for(self._running.reveal_changes())
        catching_up.wait_for_clients(self.addresses, timeout_seconds)


@contextmanager
def cluster(
    count: int = 3,
    *,
    auth: bool = False,
    password: str = PASSWORD,
    stopped_clock: bool = False,
    health_checks: bool = False,
) -> Iterator[Cluster]:
    """Run a cluster for tests inside the block. Any thread may use it, and its data is in memory.

    Args:
        auth: require a login.
        password: password of the user ``nacos``.
        stopped_clock: only the methods of the cluster move its time: ``advance``, and those that wait for the members.
        health_checks: check persistent instances at loopback addresses. Otherwise they keep their registered health.

    Raises:
        StartError: there are no free ports.
    """
    for attempt in range(_STARTS_COUNT):
        settings = cluster_settings(
            count,
            election_timeout_ms=_ELECTION_TIMEOUT_MS,
            auth=auth,
            admin_password=password if auth else None,
            health_checks=health_checks,
        )
        running = RunningCluster(settings, stopped_clock=stopped_clock)
        try:
            background = Background(running.open, clock=running.clock)
            break
        except StartError:
            if attempt == _STARTS_COUNT - 1:
                raise
    try:
        yield Cluster(background)
    finally:
        background.stop()
