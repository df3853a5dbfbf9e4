"""One machine: a persistent disk, and the complete nodes that run on it."""

from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, suppress
from contextvars import ContextVar
from functools import partial
from typing import Any, Final, Protocol

import msgspec
import trio

from nacos_core._core import Log, LogCorrupt, LogError, LogFailed, LogFull
from nacos_core.consensus.peers.addresses import PeerAddress
from nacos_core.consensus.peers.network import Connection
from nacos_core.consensus.raft.interfaces import StateMachine
from nacos_core.consensus.raft.replica import Replica
from nacos_core.errors import NacosCoreError
from nacos_core.node import Node, run_node
from nacos_core.node.runtime import Runtime
from nacos_core.settings import Settings
from nacos_core.system.identity import IDENTITY_FILE, Identity
from simulation.disks import Disk
from simulation.node import EPOCH_MS, JOB_SECONDS_MAX, NodeProfile
from simulation.nodes.network import SimulatedNetwork, Wiring
from simulation.nodes.recorder import StateMachineRecorder
from simulation.nodes.scheduling import Pause, current_pause
from simulation.nodes.storage import SimulatedStorage

CLIENT_PORT: Final = 8848
GRPC_PORT: Final = 9848
SECRET: Final = b"the secret of a simulated cluster"

current_process: Final[ContextVar[Process | None]] = ContextVar("current_process", default=None)
"""The process that the current task belongs to."""


class Owner(Protocol):
    """The owner of a machine, which is notified of its events."""

    def on_started(self, process: Process) -> None:
        """Handle the start of a node before it takes part in the cluster."""

    def on_ready(self, process: Process, nursery: trio.Nursery) -> None:
        """Handle a node that now serves. The tasks in ``nursery`` end with it."""

    def on_stopped(self, process: Process) -> None:
        """Handle the end of a node. Its log is still readable."""

    def on_failed(self, machine: Machine, error: Exception) -> None:
        """Handle a node that ended because of an error."""

    def on_left(self, machine: Machine) -> None:
        """Handle a node that ended as requested."""


class Machine:
    """A machine with its disk. The disk stores ``node_id``; an empty disk gets a new id.

    Args:
        host_name: name that peers use to connect.
        cluster, join: as in ``Settings``.
    """

    def __init__(
        self,
        *,
        node_id: str,
        host_name: str,
        wiring: Wiring,
        nursery: trio.Nursery,
        profile: NodeProfile,
        owner: Owner,
        cluster: str | None,
        join: str | None = None,
    ) -> None:
        self.node_id = node_id
        self.host_name = host_name
        self.process: Process | None = None
        self.is_damaged = False
        """The disk is lost, and the machine never starts again."""
        self.heals_itself = False
        """False: a damaged node exits, and the operator replaces it."""
        self.has_set_aside = False
        self.is_starting = False
        self.wall_offset_ms = 0
        self.incarnation = 0
        self.cluster = cluster
        self.settings: dict[str, Any] = {}
        """Its own options for the next start, beyond those of the profile."""
        self.wiring = wiring
        self.timeline = wiring.timeline
        self.rng = self.timeline.rng(f"node {node_id}")
        self._join = join
        self._nursery = nursery
        self._owner = owner
        self._profile = profile
        self._storage = SimulatedStorage(node_id, Disk(self.timeline.rng(f"disk {node_id}"), profile.disk), self.fail)
        self._storage.replace(IDENTITY_FILE, msgspec.json.encode(Identity(node_id, 0)))
        wiring.hosts[host_name] = node_id

    @property
    def disk(self) -> Disk:
        """Return the disk, which survives the process."""
        return self._storage.disk

    @property
    def address(self) -> str:
        """Return the address as used in member lists."""
        return f"{self.host_name}:{CLIENT_PORT}"

    def wall_ms(self) -> int:
        """Return the time of its wall clock."""
        return EPOCH_MS + int(trio.current_time() * 1000) + self.wall_offset_ms

    def start(self) -> None:
        """Start a process. It is usable as soon as ``process`` is set."""
        assert self.process is None, "only one process may use a disk"
        self.is_starting = True
        self.wiring.unpowered.discard(self.node_id)
        self.disk.mend()  # the last process may have ended before its disk fault took effect
        self._nursery.start_soon(self._run)

    def crash(self, *, is_power_cut: bool) -> None:
        """End the process at once, without any notification."""
        process, self.process = self.process, None
        if process is None:
            return
        self.timeline.note(self.node_id, "loses power" if is_power_cut else "is killed")
        self._owner.on_stopped(process)
        process.is_alive = False
        if is_power_cut and process.is_syncing:
            # A power cut during a sync writes a part of its data.
            self.disk.stop_within(4)
            with suppress(LogFailed):
                process.log.complete_sync()
        self.disk.crash(is_power_cut=is_power_cut)
        self.wiring.die(self.node_id, is_power_cut=is_power_cut)
        if is_power_cut:
            self.wiring.unpowered.add(self.node_id)
        process.abandon()
        process.scope.cancel()

    def copy_folder(self) -> Callable[[], None]:
        """Copy the data folder of the running node. Return a function that puts the copy back after a stop."""
        copied = self._storage.copy()

        def restore() -> None:
            self._storage = copied

        return restore

    def stop(self) -> None:
        """Stop the node gracefully, as SIGTERM does: it passes on its leadership and its clients first."""
        if self.process is not None:
            self.timeline.note(self.node_id, "stops gracefully")
            self.process.leaving.set()

    def fail(self, error: Exception) -> None:
        """Handle a disk error that ends the node. It is called immediately, while the log is still readable."""
        if self.process is not None or self.is_starting:
            self.is_starting = False
            self._owner.on_failed(self, error)

    async def _run(self) -> None:
        scope, pause = (
            trio.CancelScope(),
            Pause(self.timeline.rng(f"pauses {self.node_id} {self.incarnation}")),
        )
        current_pause.set(pause)
        failure: Exception | None = None
        process: Process | None = None
        recorder: StateMachineRecorder | None = None

        def show(state_machine: StateMachine) -> StateMachineRecorder:
            nonlocal recorder
            recorder = StateMachineRecorder(state_machine)
            return recorder

        def announce(node: Node) -> None:
            nonlocal process
            assert recorder is not None, "the node wraps its state machine first"
            log, sync = self._storage.log, self._storage.sync
            assert log is not None, "the node opens its log first"
            assert sync is not None, "the node opens its log first"
            process = self.process = Process(host=self, node=node, log=log, scope=scope, recorder=recorder, pause=pause)
            process.wake_sync = sync.look
            process.check_syncing = lambda: sync.is_syncing
            current_process.set(process)
            self.is_starting = False
            self.incarnation = node.identity.incarnation
            for number in (CLIENT_PORT, GRPC_PORT):
                port = SimulatedNetwork(self.wiring, self.node_id).listen(PeerAddress(self.host_name, number))
                clients.start_soon(port.serve, partial(_serve_client, node, number))
            self._owner.on_started(process)

        with scope:
            try:
                async with (
                    _cancelled_at_exit() as clients,
                    run_node(self._settings(), announce=announce, runtime=self._runtime(show)),
                    trio.open_nursery() as nursery,
                ):
                    assert process is not None, "the node announces itself before it is ready"
                    process.nursery = nursery
                    self._owner.on_ready(process, nursery)
                    try:
                        await process.leaving.wait()
                        await process.node.drain()
                    finally:
                        process.nursery = None
                    nursery.cancel_scope.cancel()
            except (NacosCoreError, LogError, BaseExceptionGroup) as error:
                failure = _foreseen(error)
            finally:
                current_process.set(None)
        if failure is not None and (process is None or process.is_alive):
            self.fail(failure)
        elif process is not None and process.leaving.is_set() and self.process is None:
            self._owner.on_left(self)

    def _settings(self) -> Settings:
        return Settings(
            host=self.host_name,
            port=None,
            advertise=self.address,
            cluster=self.cluster,
            join=self._join,
            self_heal=self.heals_itself,
            config_quota=self._profile.has_quotas,
            snapshot_log_bytes=self._profile.snapshot_log_bytes,
            trailing_entries_count=self._profile.trailing_entries_count,
            **{"cluster_secret": SECRET, "health_check_networks": "none", **self._profile.settings, **self.settings},
        )

    def _runtime(self, show: Callable[[StateMachine], StateMachine]) -> Runtime:
        return Runtime(
            storage=self._storage,
            set_aside=self._set_aside,
            network=SimulatedNetwork(self.wiring, self.node_id),
            wall_clock=self.wall_ms,
            random_bytes=self.rng.randbytes,
            run_in_thread=self._run_in_thread,
            cpu_seconds=lambda: 0.0,
            is_strict=True,
            shown=show,
        )

    def _set_aside(self, storage: object) -> None:
        """End the start. A machine has one node id, so the owner continues with an empty one."""
        self.has_set_aside = True
        raise OSError("an empty machine takes over")

    async def _run_in_thread[*Arguments, Result](
        self, call: Callable[[*Arguments], Result], /, *arguments: *Arguments, abandon_on_cancel: bool = False
    ) -> Result:
        try:
            await trio.sleep(self.rng.random() * JOB_SECONDS_MAX)
        except trio.Cancelled:
            if abandon_on_cancel and self._is_sync(call):  # a stalled node gives up the last sync of its stop
                self._leave()
            raise
        try:
            result = call(*arguments)
        except LogFull, LogCorrupt:
            raise  # the node goes on
        except LogError as error:
            self.fail(error)
            raise
        if abandon_on_cancel and self._is_sync(call):
            # This is the last sync of a clean stop; after it the log is closed.
            self._leave()
        return result

    def _is_sync(self, call: object) -> bool:
        return self._storage.log is not None and call == self._storage.log.sync

    def _leave(self) -> None:
        process, self.process = self.process, None
        if process is not None:
            self._owner.on_stopped(process)
            process.is_alive = False
            self.wiring.die(self.node_id, is_power_cut=False)


class Process:
    """One incarnation of a node."""

    def __init__(
        self, host: Machine, node: Node, log: Log, scope: trio.CancelScope, recorder: StateMachineRecorder, pause: Pause
    ) -> None:
        self.host = host
        self.node = node
        self.node_id = host.node_id
        self.log = log
        self.scope = scope
        self.recorder = recorder
        self.pause = pause
        self.nursery: trio.Nursery | None = None
        """For tasks that end with the node. None while it does not serve."""
        self.is_alive = True
        self.leaving = trio.Event()
        self.wake_sync: Callable[[], None] = lambda: None
        self.check_syncing: Callable[[], bool] = lambda: False

    @property
    def replica(self) -> Replica:
        """Return the Raft replica of the node."""
        return self.node.raft

    @property
    def is_syncing(self) -> bool:
        """Return whether a sync is running."""
        return self.check_syncing()

    @property
    def stalled_until(self) -> float:
        """The process is paused until this time. Its machine still accepts connections and data."""
        return self.pause.ends_at

    @stalled_until.setter
    def stalled_until(self, time: float) -> None:
        self.pause.last_until(time)

    def abandon(self) -> None:
        """Prepare the end of the process: its tasks may finish, but they have no effect any more."""
        self.is_alive = False
        self.node.abandon()
        self.pause.abandon()

    def peer_lost(self, node_id: str) -> None:
        """Break the connections to a peer."""
        self.host.wiring.reset(self.node_id, node_id)


async def _serve_client(node: Node, port: int, connection: Connection) -> None:
    ip, _, remote_port = connection.remote.rpartition(":")
    await node.serve_stream(connection.stream, grpc=port == GRPC_PORT, remote_ip=ip, remote_port=int(remote_port))


@asynccontextmanager
async def _cancelled_at_exit() -> AsyncIterator[trio.Nursery]:
    async with trio.open_nursery() as nursery:
        yield nursery
        nursery.cancel_scope.cancel()


def _foreseen(error: BaseException) -> Exception:
    """Return the first expected error of a node with a failed disk. Raise any other error."""
    if isinstance(error, BaseExceptionGroup):
        foreseen = [_foreseen(each) for each in error.exceptions]
        return foreseen[0]
    if isinstance(error, NacosCoreError | LogError):
        return error
    raise error
