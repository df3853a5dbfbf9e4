"""A server inside a test: a complete node in a thread of its own, with its data in memory."""

from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager
from functools import partial
from itertools import count
from typing import Any, Final

from nacos_core.common.names import DEFAULT_NAMESPACE
from nacos_core.config_folders.reading import Seeds, Source
from nacos_core.node import Node, run_node
from nacos_core.node.background import Background
from nacos_core.node.blocking_parts import ServerConfig, ServerLocks, ServerNaming
from nacos_core.node.clients import WithBlockingClient
from nacos_core.node.runtime import Runtime
from nacos_core.settings import Settings
from nacos_core.testing.clock import MovableClock, wait_until_idle
from nacos_core.testing.faults import Faults
from nacos_core.testing.memory import MemoryStorage
from nacos_core.testing.planting import plant
from nacos_core.testing.requests import Request
from nacos_core.testing.sources import read_seeds
from nacos_core.testing.traffic import Traffic

PASSWORD: Final = "nacos"
"""Default password of the user nacos."""
_STEPS_COUNT: Final = 8
"""Number of steps in which ``advance`` skips time, because some timeouts only start when others end."""
_FAR_MS: Final = 10**12
"""More than any timeout."""


class RunningNode:
    """A node and everything that tests control about it. The methods run in its event loop."""

    def __init__(self, node: Node, clock: MovableClock, traffic: Traffic, seeds: Seeds) -> None:
        self.node = node
        self.clock = clock
        self.traffic = traffic
        self.seeds = seeds
        """Data to create at the next ``reset``."""
        self.namespace_numbers = count(1)
        self._first_state = node.state_machine.freeze().encode()
        self._planted: tuple[Seeds, bytes] | None = None
        """The latest seeds that were created in the first state, and the resulting state."""

    async def plant(self) -> None:
        """Create the seeds in the first state."""
        seeds = self.seeds
        await plant(self.node, seeds)
        self._planted = seeds, self.node.state_machine.freeze().encode()

    async def advance(self, seconds: float) -> None:
        """Let time pass without waiting.

        Raises:
            ValueError: the time is negative.
        """
        # At least 1 s in each step, because many timeouts are checked every second.
        steps = min(max(int(seconds), 1), _STEPS_COUNT)
        await wait_until_idle()  # requests that have arrived belong to the time before
        with self.traffic.holding_requests():  # a renewal between two steps would outlast the skipped time
            await self.clock.pass_time(seconds, steps)

    async def reset(self) -> None:
        """Restore the data with which the node started."""
        await wait_until_idle()  # for clients that have just disconnected
        self.traffic.faults.clear()
        node, far_ms = self.node, self.clock.wall_ms() + _FAR_MS
        node.naming.close()
        while node.hub.naming.expire(far_ms)[2]:
            pass
        # If possible in one step, so that no client finds a configuration of the seeds missing.
        planted = self._planted if self._planted is not None and self._planted[0] is self.seeds else None
        node.state_machine.restore(self._first_state if planted is None else planted[1])
        node.process_events()
        node.hub.naming.clean_empty_services(far_ms, 0)
        await (self.plant() if planted is None else plant(node, Seeds(services=self.seeds.services)))
        self.traffic.clear()


@asynccontextmanager
async def open_running_node(
    settings: Settings, seeds: Seeds, clock: MovableClock, traffic: Traffic | None = None
) -> AsyncIterator[RunningNode]:
    """Run a node inside the block, with its data in memory."""
    traffic = traffic or Traffic()
    runtime = clock.drive(Runtime(storage=MemoryStorage(), traffic=traffic))

    def announce(node: Node) -> None:
        clock.on_skip = lambda by_ms: node.hub.connections.postpone_timeouts(by_ms)

    async with run_node(settings, announce=announce, runtime=runtime) as node:
        running = RunningNode(node, clock, traffic, seeds)
        await running.plant()
        yield running


class ServerNode(WithBlockingClient):
    """A running node for tests, which may be the only one. All threads may use it."""

    def __init__(
        self, background: Background[Any], node: Node, traffic: Traffic, namespace_id: str = DEFAULT_NAMESPACE
    ) -> None:
        super().__init__(node, namespace_id)
        self.namespace_id = namespace_id
        """Default namespace of ``config`` and ``naming``."""
        self.config = ServerConfig(background, node.config, namespace_id)
        self.naming = ServerNaming(background, node.naming, namespace_id)
        self.locks = ServerLocks(background, node.locks)
        self.address = node.address
        """Address for clients: ``host:port``."""
        self.port = node.http_port or 0
        """Port for HTTP."""
        self.grpc_port = node.grpc_port or 0
        """Port for gRPC."""
        self._background = background
        self._traffic = traffic

    def __repr__(self) -> str:
        faults = f" faults={active}" if (active := self.faults.active) else ""
        state = f"namespace_id={self.namespace_id!r} requests={len(self.requests)}{faults}"
        return f"<nacos_core.testing.{type(self).__name__} {self.address} {state}>"

    @property
    def url(self) -> str:
        """Return the address with its scheme: ``http://host:port``."""
        return f"http://{self.address}"

    @property
    def requests(self) -> list[Request]:
        """Return the latest requests of clients, oldest first."""
        return self._traffic.requests

    def wait_for(self, kind: str, *, timeout_seconds: float = 5.0, **fields: object) -> Request:
        """Return the first request of this kind and with these fields, or wait until it arrives.

        Args:
            kind: for example ``config.get``, ``naming.register``, or a pattern such as ``config.*``.
            fields: for example ``name="app.yaml"`` or ``client_ip="127.0.0.1"``.

        Raises:
            AssertionError: no such request arrived in time. The message lists those that did.
        """
        return self._traffic.wait_for(kind, timeout_seconds=timeout_seconds, **fields)

    @property
    def faults(self) -> Faults:
        """Return the faults, and the methods that add one."""
        return self._traffic.faults


class Server(ServerNode):
    """A server with one node. Create it with ``nacos_core.testing.server``."""

    def __init__(self, background: Background[RunningNode], namespace_id: str = DEFAULT_NAMESPACE) -> None:
        self._running = background.resource
        super().__init__(background, self._running.node, self._running.traffic, namespace_id)

    def namespace(self) -> str:
        """Return the id of a new namespace, for a test of its own."""
        return f"test-{next(self._running.namespace_numbers)}"

    def for_test(self) -> Server:
        """Return an object for the same server whose default namespace is new."""
        return Server(self._background, self.namespace())

    def advance(self, *, seconds: float) -> None:
        """Let time pass for the data of the server, without waiting.

        Beats, locks, tokens and other timeouts expire before this method returns. Connections of clients stay open,
        and their requests wait until the time has passed.
        """
        self._background.wait_for(self._running.advance(seconds))

    def wait_for_clients(self, *, timeout_seconds: float = 10.0) -> None:
        """Wait until the clients in this process have applied all changes that the server has at this moment.

        Their settings then have the new value or the error, their callbacks and their loops over watches have handled
        it, and their calls by service name use the new instances. The clients send requests for this.

        Raises:
            AssertionError: this process has no client of this server, or one has not finished in time.
            RuntimeError: the caller runs in the event loop of a client, and would block it.
        """
        from nacos_core.client import catching_up  # a server starts faster without the client

        __tracebackhide__ = True
        catching_up.wait_for_clients([self.address], timeout_seconds)

    def reset(self) -> None:
        """Restore the data with which the server started, remove all faults, and forget all requests.

        Clients stay connected, and the instances that they have registered over their connections stay, too.
        """
        self._background.wait_for(self._running.reset())


@contextmanager
def server(
    *,
    seeds: Source | None = None,
    port: int = 0,
    auth: bool = False,
    password: str = PASSWORD,
    stopped_clock: bool = False,
    health_checks: bool = False,
) -> Iterator[Server]:
    """Run a server for tests inside the block. It needs no event loop, keeps its data in memory, and leaves nothing.

    Args:
        seeds: configurations and services to start with, as a dict or a folder.
        port: HTTP port. The gRPC port is 1000 higher. 0 selects free ports.
        auth: require a login.
        password: password of the user ``nacos``.
        stopped_clock: only ``advance`` moves the time of the server, so nothing expires because a test is slow.
        health_checks: check persistent instances at loopback addresses. Otherwise they keep their registered health.

    Raises:
        SettingsError: an argument is invalid.
        StartError: the port is in use.
    """
    clock = MovableClock(is_stopped=stopped_clock)
    settings = Settings(
        port=port,
        data=None,
        auth=auth,
        admin_password=password if auth else None,
        health_check_networks="" if health_checks else "none",
    )
    background = Background(partial(open_running_node, settings, read_seeds(seeds or {}), clock), clock=clock)
    try:
        yield Server(background)
    finally:
        background.stop()
