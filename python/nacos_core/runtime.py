"""External dependencies of a node: storage, network, clocks, randomness, worker threads."""

import os
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any, Protocol, TypeVar, TypeVarTuple

import msgspec
import trio

from nacos_core.system.clock import WallClock, process_cpu_seconds, system_wall_clock

if TYPE_CHECKING:
    from nacos_core.naming.health_targets import Address
    from nacos_core.peers.network import Network
    from nacos_core.raft.replica import StateMachine
    from nacos_core.system.storage import Storage

Arguments = TypeVarTuple("Arguments")
Result = TypeVar("Result")

RandomBytes = Callable[[int], bytes]
"""Returns the given number of unpredictable bytes."""
Dial = Callable[["Address", int], Awaitable[trio.abc.Stream]]
"""Connects to an address and a port; raises ``OSError``."""
OpenProcess = Callable[..., Awaitable[trio.Process]]
"""Starts a program like ``trio.lowlevel.open_process``; raises ``OSError``."""


class ThreadRunner(Protocol):
    """Runs slow functions in another thread."""

    async def __call__(
        self,
        call: Callable[[*Arguments], Result],
        /,
        *arguments: *Arguments,
        abandon_on_cancel: bool = False,
    ) -> Result:
        """Run ``call`` and wait for its result.

        Cancellation takes effect only after it has finished, unless it may be abandoned.
        """


class SerialRunner:
    """A ``ThreadRunner`` that runs one function at a time."""

    def __init__(self, run_in_thread: ThreadRunner) -> None:
        self._run_in_thread = run_in_thread
        self._turn = trio.Lock()

    async def __call__(
        self,
        call: Callable[[*Arguments], Result],
        /,
        *arguments: *Arguments,
        abandon_on_cancel: bool = False,
    ) -> Result:
        """See ``ThreadRunner``. Earlier calls are finished first."""
        async with self._turn:
            return await self._run_in_thread(call, *arguments, abandon_on_cancel=abandon_on_cancel)


class Traffic(Protocol):
    """Sees every request of a client before the node answers it: ``nacos_core.testing.traffic.Traffic``."""

    def attach(self, context: Any, handlers: Any, nursery: Any, process_events: Callable[[], None]) -> None:
        """Handle the events of the core about requests.

        The types are in the signature of the implementation. Here they would make modules import each other.
        """


class Runtime(msgspec.Struct, frozen=True, kw_only=True):
    """External dependencies of a node.

    The defaults use a folder, TCP, the system clocks, ``os.urandom`` and worker threads.
    """

    storage: "Storage | None" = None
    """None: the folder from the settings."""
    network: "Network | None" = None
    """Connects this node with its peers; None: TCP."""
    wall_clock: WallClock = system_wall_clock
    steady_seconds: Callable[[], float] = trio.current_time
    """A monotonic clock, unaffected by changes of the wall clock."""
    random_bytes: RandomBytes = os.urandom
    run_in_thread: ThreadRunner = trio.to_thread.run_sync
    dial: Dial | None = None
    """Connects to targets of health checks; None: TCP."""
    cpu_seconds: Callable[[], float] = process_cpu_seconds
    """CPU time used so far. It distinguishes a process that was paused from one that was busy."""
    open_process: OpenProcess = trio.lowlevel.open_process
    traffic: Traffic | None = None
    """Only for tests. None: the core answers most requests without Python."""
    is_strict: bool = False
    """End the node on unexpected errors instead of logging them, so that simulations detect them."""
    shown: "Callable[[StateMachine], StateMachine]" = lambda state_machine: state_machine
    """May wrap the state machine to observe the applied commands."""


def check_runs_on_trio(name: str) -> None:
    """Raise RuntimeError with a remedy if the caller's event loop is not trio's."""
    if not trio.lowlevel.in_trio_run():
        raise RuntimeError(
            f"{name} runs on trio, and the caller does not: start the program with trio.run(...), or open the node in "
            'another thread with anyio.from_thread.start_blocking_portal("trio")'
        )
