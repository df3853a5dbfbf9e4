"""External dependencies of a node: storage, network, clocks, randomness, worker threads."""

import os
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any, Protocol

import msgspec
import trio

from nacos_core.consensus.raft.interfaces import StateMachine
from nacos_core.errors import NacosCoreError
from nacos_core.node.features import FEATURES
from nacos_core.replication.proposals import Confirm
from nacos_core.server.feature import Feature
from nacos_core.server.steps import Step
from nacos_core.system import damage
from nacos_core.system.clock import WallClock, process_cpu_seconds, system_uptime, system_wall_clock
from nacos_core.system.services import OpenProcess, RandomBytes, ThreadRunner
from nacos_core.system.storage import Storage
from nacos_core.system.uptime import Uptime

if TYPE_CHECKING:
    from nacos_core.consensus.peers.network import Network


class Traffic(Protocol):
    """Sees every request of a client before the node answers it: ``nacos_core.testing.traffic.Traffic``."""

    def attach(self, context: Any, handlers: Any, nursery: Any, process_events: Callable[[], None]) -> list[Step]:
        """Handle the events of the core about requests, and return the steps that play faults of writes.

        The types are in the signature of the implementation. Here they would make modules import each other.
        """

    def confirm(self, confirm: Confirm, confirmed: Callable[[NacosCoreError | None], None]) -> None:
        """Pass a linearizable read to ``confirm``, unless a fault refuses it."""


class Runtime(msgspec.Struct, frozen=True, kw_only=True):
    """External dependencies of a node.

    The defaults use a folder, TCP, the system clocks, ``os.urandom`` and worker threads.
    """

    storage: Storage | None = None
    """None: the folder from the settings."""
    set_aside: Callable[[Storage], None] = damage.set_aside
    """Removes the log from the storage of a member that heals itself."""
    network: Network | None = None
    """Connects this node with its peers; None: TCP."""
    wall_clock: WallClock = system_wall_clock
    steady_seconds: Callable[[], float] = trio.current_time
    """A monotonic clock, unaffected by changes of the wall clock."""
    skipped_seconds: Callable[[], float] | None = None
    """The part of that clock's time that a test has skipped. It is no pause of the process. None: no test can skip."""
    pause: Callable[[float], Awaitable[None]] = trio.sleep
    """Waits some seconds for a client to read. It must also end while a test has stopped the clocks."""
    merges_changes: bool = True
    """False: subscribers and members get each change of a service at once, as a stopped clock ends no merge time."""
    random_bytes: RandomBytes = os.urandom
    run_in_thread: ThreadRunner = trio.to_thread.run_sync
    cpu_seconds: Callable[[], float] = process_cpu_seconds
    """CPU time used so far. It distinguishes a process that was paused from one that was busy."""
    shares_interpreter: bool = False
    """Another program runs in this process, and may delay the node."""
    open_process: OpenProcess = trio.lowlevel.open_process
    traffic: Traffic | None = None
    """Only for tests. None: the core answers most requests without Python."""
    features: tuple[Feature, ...] = FEATURES
    is_strict: bool = False
    """End the node on unexpected errors instead of logging them, so that simulations detect them."""
    shown: Callable[[StateMachine], StateMachine] = lambda state_machine: state_machine
    """May wrap the state machine to observe the applied commands."""

    def find_steady_seconds(self) -> Callable[[], float]:
        """Return ``steady_seconds``. The method of trio's clock takes fewer calls than ``trio.current_time``."""
        is_trios = self.steady_seconds is trio.current_time
        return trio.lowlevel.current_clock().current_time if is_trios else self.steady_seconds

    def find_uptime(self) -> Uptime:
        """Return the clock that shows whether the wall clock was set. That of the system also counts across starts."""
        if self.wall_clock is system_wall_clock:
            return system_uptime()
        return Uptime(lambda: int(self.steady_seconds() * 1000))


def check_runs_on_trio(name: str) -> None:
    """Raise RuntimeError with a remedy if the caller's event loop is not trio's."""
    if not trio.lowlevel.in_trio_run():
        raise RuntimeError(
            f"{name} runs on trio, and the caller does not: call open_node in the event loop that uses the node"
        )
