"""A node: what a program can do with it, and how it starts and stops. ``parts.py`` assembles it."""

import logging
import os
from collections.abc import Callable
from contextlib import ExitStack, nullcontext
from functools import partial
from pathlib import Path
from typing import Final

import trio

from nacos_core import _core, limits
from nacos_core._core import LogFull
from nacos_core.common.addresses import join_address
from nacos_core.common.own_servers import EMBEDDED_NODES, OwnServers
from nacos_core.consensus.membership.driver import ClusterDriver
from nacos_core.consensus.raft.configuration import Configuration
from nacos_core.consensus.raft.replica import Replica
from nacos_core.errors import StoreDamaged
from nacos_core.node import healing, operations
from nacos_core.node.clients import WithClient, describe_own
from nacos_core.node.data_counts import summarize_data
from nacos_core.node.embedded import ConfigService, LockService, Naming
from nacos_core.node.founding import check_incarnation
from nacos_core.node.parts import NodeParts
from nacos_core.node.runtime import Runtime
from nacos_core.node.scrubbing import Scrubber
from nacos_core.node.stopping import drain, hand_over_leadership, withdraw_own_clients
from nacos_core.node.visits import Visited, awaited
from nacos_core.replication.state_machine import StateMachine
from nacos_core.results.cluster import EncryptionStatus
from nacos_core.server.connections.budgets import log_excesses
from nacos_core.server.connections.detection import run_detection
from nacos_core.server.connections.pump import run_pump
from nacos_core.server.push.driver import Pushes
from nacos_core.server.readiness.advice import name_promotion
from nacos_core.server.readiness.driver import MemberHealth
from nacos_core.settings import Settings
from nacos_core.system.storage import Folder

CLOSE_SECONDS: Final = 0.8
"""Keeps the total time of a clean stop below 1 s."""


_logger = logging.getLogger("nacos_core")


class Node(NodeParts, Visited, WithClient):
    """A running node. Create it with ``open_node``."""

    def __init__(self, settings: Settings, resources: ExitStack, nursery: trio.Nursery, runtime: Runtime) -> None:
        Visited.__init__(self)
        NodeParts.__init__(self, settings, resources, nursery, runtime)
        self._process_id = os.getpid()
        self._is_stopping = False
        self._is_abandoned = False
        self._is_drained = False
        self.generated_password: str | None = None
        """Password of the administrator, if this start generated it. It is not stored anywhere else."""
        self.naming = Naming(self._host)
        self.config = ConfigService(self._host)
        self.locks = LockService(self._host)
        if runtime.shares_interpreter and self.http_port is not None:
            EMBEDDED_NODES[self._process_id, self.http_port] = self.identity.node_id
            resources.callback(EMBEDDED_NODES.pop, (self._process_id, self.http_port), None)

    def __repr__(self) -> str:
        place = "without sockets" if self.http_port is None else self.address
        return f"<nacos_core.Node {place} is_serving={self.is_serving}>"

    @property
    def host(self) -> str:
        """Return the first host from the settings."""
        return self.settings.hosts[0]

    @property
    def data(self) -> Path:
        """Return the data folder."""
        return self._storage.place

    @property
    def http_port(self) -> int | None:
        """Return the HTTP port, or None without sockets."""
        return None if self._listeners is None else self._listeners.http_port

    @property
    def grpc_port(self) -> int | None:
        """Return the gRPC port, or None without sockets."""
        return None if self._listeners is None else self._listeners.http_port + limits.GRPC_PORT_OFFSET

    @property
    def dns_port(self) -> int | None:
        """Return the port for DNS queries, or None if DNS is off."""
        return operations.find_dns_port(self._context)

    @property
    def raft(self) -> Replica:
        """Return the Raft state of this node, for inspection."""
        return self._raft.replica

    @property
    def hub(self) -> _core.Hub:
        """Return the connections and stores of this node, for tests."""
        return self._hub

    @property
    def state_machine(self) -> StateMachine:
        """Return the replicated state of this node, for tests."""
        return self._state_machine

    @property
    def pushes(self) -> Pushes:
        """Return the notifications of this node's clients, for tests."""
        return self._pushes

    def process_events(self) -> None:
        """Notify clients of changes that were made directly in ``hub`` or ``state_machine``."""
        self._process_events()

    def abandon(self) -> None:
        """Prepare to end as if the process had been killed: send nothing from now on."""
        self._is_abandoned = True
        self._raft.mute()
        self._distro.mute()
        self._hooks.abandon()

    @property
    def cluster(self) -> ClusterDriver | None:
        """Return the cluster membership of this node, or None for a single node without a port for peers."""
        return self._cluster

    @property
    def address(self) -> str:
        """Return the address for clients: ``host:port``."""
        return join_address(self.host, str(self.http_port))

    @property
    def standing(self) -> MemberHealth:
        """Return whether this node is current, and its troubles, for inspection."""
        return self._standing

    @property
    def is_serving(self) -> bool:
        """Return whether this node has applied all committed entries and loaded all instances of the cluster."""
        return self._standing.is_serving and self._hub.damage is None

    @awaited
    async def encryption_status(self) -> EncryptionStatus:
        """Return the keys of this node, and whether plain text or an old key is left in its files."""
        return await operations.find_encryption_status(self._context)

    @awaited
    async def finish_upgrade(self) -> None:
        """Allow the changes that need this version in a folder of an older one. This ends the way back.

        Raises:
            CommandRefused: a member is older.
        """
        await operations.finish_upgrade(self._context)

    @awaited
    async def drain(self) -> None:
        """Begin the stop now, as the end of the block does. The node cannot serve clients afterwards.

        Withdraw the program's own instances, and pass the leadership and all other clients to other members, if there
        are any. This takes at most 10 s.
        """
        if os.getpid() != self._process_id or self._is_abandoned:
            return
        if is_embedded := self._runtime.shares_interpreter:
            self.naming.close()
            withdraw_own_clients(self._host)
        if not self._is_drained:
            self._is_drained = await drain(self._host, self._reactor, self._listeners, is_embedded=is_embedded)

    async def serve_stream(
        self, stream: trio.abc.Stream, *, grpc: bool = False, remote_ip: str = "127.0.0.1", remote_port: int = 0
    ) -> None:
        """Serve one client over any stream until either side closes it."""
        await self._streams.serve(stream, grpc=grpc, remote_ip=remote_ip, remote_port=remote_port)

    def _describe(self) -> OwnServers:
        return describe_own(self.settings, [self.http_port], self.generated_password)

    async def _start(self, announce: Callable[[Node], None]) -> None:
        announce(self)
        self._remember_cluster()
        self._start_consensus()
        self._start_client_tasks()
        await self._catch_up()
        self._start_maintenance()
        for feature in self._runtime.features:
            if feature.start is not None:
                await feature.start(self._host)
        self.generated_password = operations.find_generated_password(self._context)
        await self._standing.settle()
        self._standing.open()
        self._process_events()
        for feature in self._runtime.features:
            if feature.on_ready is not None:
                feature.on_ready(self._context)

    def _start_consensus(self) -> None:
        self._nursery.start_soon(self._run_raft)
        if self._cluster is not None and self._peer_listener is not None:
            self._cluster.attach(self._raft, self._process_events, partial(summarize_data, self._context))
            self._cluster.when_replaced(self._yield_to, self.identity.replaced_by)
            if self.identity.replaced_by:
                self._yield_to(self.identity.replaced_by)
            self._nursery.start_soon(self._cluster.run, self._peer_listener)
        else:
            self._distro.stand_alone(self._wall_clock())
        self._nursery.start_soon(self._distro.run)

    def _start_client_tasks(self) -> None:
        """Start before the node has caught up: it must answer probes, and tell clients why it refuses them."""
        start = self._host.keep_running
        start("standing", self._standing.run)
        send_pushes = self._flush if self._runtime.traffic is None else self._process_events  # they are events then
        start("pushes", partial(self._pushes.run, send_pushes))
        if self._reactor is not None and self._udp_port is not None:
            start("clients", self._pump)
            start("datagrams", self._udp_port.run)
            start("samples", self._samples.run)
        if self._certificates is not None:
            start("certificates", self._certificates.run)

    async def _catch_up(self) -> None:
        """Wait until this node has the stored data, the instances and its vote."""
        # A member needs the changed keys: it hides them from listeners until the other members have them.
        with self._state_machine.without_listeners() if self._cluster is None else nullcontext():
            await self._raft.catch_up()
        check_incarnation(self._storage, self.identity, self._raft.replica)
        if not self._distro.is_serving:
            await self._distro.wait_serving()
            if self._cluster is not None and self._distro.sees_majority:
                await self._raft.catch_up()  # the leader may have been silent the first time
        if self._cluster is not None:
            await self._cluster.wait_for_vote()

    def _start_maintenance(self) -> None:
        start = self._host.keep_running
        if isinstance(self._storage, Folder):
            start("reserve", self._storage.renew_reserve)
            if self._storage.is_lasting:
                scrubber = Scrubber(self._host, self._remember)
                self._standing.sources.append(scrubber.troubles)
                start("scrub", scrubber.run)
        start("budgets", partial(log_excesses, self._hub))
        start(
            "detection",
            partial(
                run_detection,
                hub=self._hub,
                wall_clock=self._wall_clock,
                process_events=self._process_events,
                on_scan=self._pushes.check_listeners,
                on_silent=self._hooks.on_silent,
            ),
        )

    async def _wait_for_majority(self, damage: healing.Damage) -> tuple[Configuration, tuple[str, ...]]:
        """Stand in for a damaged member, in place of ``_start``. Return its cluster and peers once it may heal."""
        assert self._cluster is not None, "only a member heals"
        assert self._peer_listener is not None, "only a member heals"
        self._peer_listener.close()  # for the others, this member is down
        cluster = self._cluster
        self._standing.sources.append(lambda: [name_promotion(healing.FOLDER_DAMAGED, cluster.found_standby_site)])
        self._cluster.attach(self._raft, self._process_events)
        if self._reactor is not None:
            self._host.keep_running("clients", self._pump)
        return await self._cluster.wait_for_majority(damage.node_id, damage.cluster_id)

    async def _run_raft(self) -> None:
        if self._cluster is not None:
            await self._cluster.wait_admitted()
        await self._raft.run()

    async def _hand_over(self) -> None:
        """Hand over the leadership and leave the cluster.

        The others keep the registrations of this node until its clients have connected to them, but get no updates. So
        clients must not register here any more, and subscribers get no more pushes: their lists would only shrink.
        """
        if os.getpid() != self._process_id:
            return  # in a fork of the process that runs the node
        if not self._is_abandoned:
            await hand_over_leadership(self._raft)
        self._leave()
        if self._cluster is not None:
            await self._cluster.drain()

    def _leave(self) -> None:
        """Refuse clients, and save their registrations. Has an effect only once, and none after ``abandon``."""
        if self._is_stopping:
            return
        self._is_stopping = True
        self._standing.close()
        if self._is_abandoned:
            return
        if self._cluster is None:
            self.naming.close()
        self._distro.leave()
        self._distro.close()

    async def _stop(self) -> None:
        """Close all streams, then sync the log.

        Raises:
            LogFailed: the last writes may not be durable.
            StoreDamaged: the node ends as after a crash, because nothing of its stores may be saved or sent.
        """
        if os.getpid() != self._process_id:
            return  # in a fork of the process that runs the node
        if (damage := self._hub.damage) is not None:
            self.abandon()
            if self._reactor is not None:
                self._reactor.close(0)
            self._stop_writes()
            raise StoreDamaged(damage)
        self._leave()  # if the block was cancelled, nothing was handed over
        if self._reactor is not None:
            self._reactor.stop_listening()
        self._stop_writes()
        self._flush()
        if self._reactor is not None:
            self._reactor.close(self._wall_clock())
        if self._is_abandoned:
            return
        # The next start then knows the committed entries even without a leader.
        self._log.mark_commit()
        with trio.move_on_after(CLOSE_SECONDS):
            try:
                await self._runtime.run_in_thread(self._log.sync, abandon_on_cancel=True)
            except LogFull as error:
                _logger.warning("unconfirmed writes are lost: %s", error)
            except RuntimeError as error:  # no memory for a thread, which must not hide the reason for the stop
                _logger.warning("the last sync of the log has not run, so unconfirmed writes may be lost: %s", error)

    def _stop_writes(self) -> None:
        self._raft.stop()
        self._writes.stop()

    async def _pump(self) -> None:
        assert self._reactor is not None, "there are sockets"
        await run_pump(
            reactor=self._reactor,
            wall_clock=self._wall_clock,
            dispatch=self._dispatch,
            process_events=self._process_events,
            supervisor=self._supervisor,
            merges_changes=self._runtime.merges_changes,
        )
