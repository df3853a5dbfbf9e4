"""Declaration of features. Each folder below ``features/`` has one in its ``feature.py`` (contributing.md)."""

from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from types import ModuleType
from typing import TYPE_CHECKING, Any

import msgspec

if TYPE_CHECKING:
    from contextlib import ExitStack

    import trio

    from nacos_core._core import Hub
    from nacos_core.consensus.membership.driver import ClusterDriver
    from nacos_core.consensus.raft.driver import RaftDriver
    from nacos_core.replication.commands import Command
    from nacos_core.replication.proposals import Proposer
    from nacos_core.replication.state_machine import StateMachine
    from nacos_core.server.connections.certificates import Certificates
    from nacos_core.server.context import Auditor, Context, Guard, Tracer
    from nacos_core.server.metrics import Family
    from nacos_core.server.push.long_poll import WaitingRequest
    from nacos_core.server.samples import Samples
    from nacos_core.server.steps import Step
    from nacos_core.settings import Settings
    from nacos_core.system.clock import WallClock
    from nacos_core.system.services import OpenProcess, RandomBytes, ThreadRunner
    from nacos_core.system.stalls import Stalls
    from nacos_core.system.storage import Storage
    from nacos_core.system.supervision import Starter, Supervisor


class Feature(msgspec.Struct, frozen=True, kw_only=True, eq=False):
    """The parts that a feature adds to a node."""

    state: Sequence[Callable[[StateMachine], object]] = ()
    """Create its parts of the replicated state."""
    commands: Sequence[type[Command]] = ()
    endpoints: Sequence[ModuleType] = ()
    """Modules with HTTP and gRPC endpoints. The methods of a path are shown in this order."""
    abilities: Mapping[str, bool] = {}
    """Additions to the table that clients get when they connect."""
    is_served: Callable[[Settings], bool] = lambda settings: True
    """Returns whether a node has its endpoints and abilities. Every node stores its state."""
    authenticator: Callable[[Basis], Guard | None] | None = None
    auditor: Callable[[Basis], Auditor] | None = None
    tracer: Callable[[Basis], Tracer | None] | None = None
    """These three create parts of the server, before any feature opens. One feature at most declares each."""
    open: Callable[[Host], None] | None = None
    """Creates its objects, while the node is assembled."""
    steps: Callable[[Host], Iterable[Step]] | None = None
    """Returns its steps on the way to the log (``writes.STAGES``), once all features are open."""
    start: Callable[[Host], Awaitable[None]] | None = None
    """Starts its tasks once the log is applied. The node is ready when all features have returned."""
    on_ready: Callable[[Context], None] | None = None
    """Runs once, when the node has begun to serve and has processed the changes of its log."""
    abandon: Callable[[Context], None] | None = None
    """Prepares to end as if the process had been killed."""
    allows_pushes: Callable[[StateMachine], Callable[[], bool]] | None = None
    """Creates the test whether changes of services are pushed. One feature at most declares it."""
    find_staying: Callable[[Context], Iterable[int]] | None = None
    """Returns connections that would lose something by a move to another member."""
    on_redirect: Callable[[Context, int], None] | None = None
    """Gets each connection whose client is sent to another member."""
    on_silent: Callable[[Context, list[int]], None] | None = None
    """Gets the connections that are about to be closed because their clients do not respond."""
    on_broken_poll: Callable[[Context, WaitingRequest], None] | None = None
    """Gets each long poll whose client has closed its connection."""
    metrics: Callable[[Context], Iterable[Family]] | None = None


class Basis(msgspec.Struct, kw_only=True):
    """The parts of a node that exist before the server and its ``Context``."""

    features: Sequence[Feature]
    settings: Settings
    hub: Hub
    state: StateMachine
    wall_clock: WallClock
    raft: RaftDriver
    proposer: Proposer
    """Makes the writes of the node itself: those with the origin ``node``."""
    cluster: ClusterDriver | None
    """None: the node stands alone."""
    storage: Storage
    certificates: Certificates | None
    samples: Samples
    stalls: Stalls
    process_events: Callable[[], None]
    """Sends responses and notifications. Tasks call it after they have changed something."""
    resources: ExitStack
    """Closed after the node has stopped."""
    nursery: trio.Nursery
    supervisor: Supervisor
    random_bytes: RandomBytes
    run_in_thread: ThreadRunner
    open_process: OpenProcess
    objects: dict[type, object]
    """See ``Context.objects``."""

    def keep[T](self, own: T) -> T:
        """Keep an object for the handlers of a feature (``Context.own``), and return it."""
        self.objects[type(own)] = own
        return own

    def tasks(self, name: str, *, restarts: bool = False) -> Starter:
        """Return a nursery whose tasks cannot end the node. Their failures are counted under ``name``."""
        return self.supervisor.tasks(self.nursery, name, restarts=restarts)

    def keep_running(self, name: str, work: Callable[[], Awaitable[None]]) -> None:
        """Run a task until the node stops, and start it again after a failure."""
        self.tasks(name, restarts=True).start_soon(work)


class Host(Basis, kw_only=True):
    """The node as features see it when they open and start."""

    context: Context
    handlers: dict[type, Callable[[Any], None]]
    """Handlers of the events of the core, by type."""

    def handle[T](self, event_type: type[T], handler: Callable[[T], None]) -> None:
        """Pass the core's events of this type to a handler, after any that they already have."""
        before = self.handlers.get(event_type)

        def both(event: T) -> None:
            assert before is not None, "it is only used then"
            before(event)
            handler(event)

        self.handlers[event_type] = handler if before is None else both
