"""A node in a thread of the test, whose time only the test moves.

It is the node for tests of behaviour. Unlike a server of `nacos_core.testing`, it takes all options, has a data folder,
and answers through the same paths of the core as in production.
"""

import logging
from collections.abc import AsyncIterator, Coroutine, Iterator, Mapping
from contextlib import asynccontextmanager, contextmanager
from contextvars import ContextVar
from pathlib import Path
from typing import TYPE_CHECKING, Any, Self

import msgspec

from nacos_core import settings
from nacos_core.node import Node, run_node
from nacos_core.node.background import Background
from nacos_core.node.runtime import Runtime
from nacos_core.system.logs import OneLine
from nacos_core.testing.clock import MovableClock, pause, wait_until_idle
from support.command_lines import parse_flags
from support.node_process import NO_HEALTH_CHECKS
from support.ports import free_ports

if TYPE_CHECKING:
    from support.wire.client import GrpcConnection

PUSH_DELAY_S = 1.0
"""Longer than the server collects changes, and shorter than its wait for an acknowledgement."""
_STEPS_COUNT_MAX = 8
"""Some timeouts only start when others end."""
_log_lines: ContextVar[list[str]] = ContextVar("log_lines")


class _Log(logging.Handler):
    """Gives each record to the node whose task or worker thread has written it."""

    def emit(self, record: logging.LogRecord) -> None:
        _log_lines.get([]).append(OneLine("%(levelname)s %(name)s: %(message)s\n").format(record))


_logger = logging.getLogger("nacos_core")
_logger.addHandler(_Log())


def keep_log(lines: list[str]) -> None:
    """Add the log of the current task, and of the tasks that it starts, to `lines`."""
    _log_lines.set(lines)


@contextmanager
def _log_level(level: str | None) -> Iterator[None]:
    before = _logger.level
    if level is not None:
        _logger.setLevel(level.upper())
    try:
        yield
    finally:
        if level is not None:
            _logger.setLevel(before)


class NodeThread:
    """Context manager with the arguments of `NodeProcess`. Port, data and time stay the same after restarts.

    Args:
        admin_password: turns authentication on.
        merges_changes: as in production, a further change of a service is pushed only after some time.
        has_real_time: its clock runs, for a program that waits for the node or compares their clocks.
        runtime: its storage, its threads and the like.
    """

    host = "127.0.0.1"
    trust = None

    def __init__(
        self,
        folder: Path,
        *arguments: str,
        environment: Mapping[str, str] | None = None,
        admin_password: str | None = None,
        merges_changes: bool = False,
        has_real_time: bool = False,
        runtime: Runtime | None = None,
    ) -> None:
        self.folder = folder
        self.arguments = list(arguments)
        self.environment = dict(environment or {})
        if admin_password is not None:
            self.environment |= {"NACOS_CORE_AUTH": "on", "NACOS_CORE_ADMIN_PASSWORD": admin_password}
        self.port = free_ports(1)[0]
        self.headers: dict[str, str] = {}
        self.clock = MovableClock(is_stopped=not has_real_time)
        self.clock.on_skip = lambda by_ms: self.node.hub.connections.postpone_timeouts(by_ms)
        self._merges_changes = merges_changes
        self._runtime = runtime or Runtime()
        self._log_lines: list[str] = []
        self._background: Background[Node] | None = None

    @property
    def data(self) -> Path:
        return self.folder / "data"

    @property
    def address(self) -> str:
        return f"{self.host}:{self.port}"

    @property
    def url(self) -> str:
        return f"http://{self.address}"

    @property
    def grpc_port(self) -> int:
        return self.port + 1000

    @property
    def errors(self) -> str:
        """Return the log since the first start: warnings and errors, unless the node has `--log-level`."""
        return "".join(self._log_lines)

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *_exception: object) -> None:
        self.stop()

    def start(self) -> None:
        self._background = Background(self._open, clock=self.clock)

    def stop(self) -> None:
        if self._background is not None:
            self._background.stop()

    def advance(self, *, seconds: float, steps_count_max: int = _STEPS_COUNT_MAX) -> None:
        """Let time pass, and wait for the writes that this causes. Connections of clients stay open."""
        self.run(self._advance(seconds, min(max(int(seconds), 1), steps_count_max)))

    def run(self, work: Coroutine[Any, Any, Any]) -> Any:
        """Run a coroutine in the event loop of the node, and return its result."""
        assert self._background is not None, "not started"
        return self._background.wait_for(work)

    def deliver_pushes(self, connection: GrpcConnection) -> None:
        """Let the connection receive all pushes that earlier requests cause."""
        connection.call("HealthCheckRequest", {})  # acknowledges the pushes that are under way
        self.advance(seconds=PUSH_DELAY_S)
        connection.call("HealthCheckRequest", {})  # the response follows the pushes

    @asynccontextmanager
    async def _open(self) -> AsyncIterator[Node]:
        keep_log(self._log_lines)
        # Further threads of the core would count real time.
        own = ["--threads", "1", "--port", str(self.port), "--data", str(self.data)]
        flags = parse_flags([*own, *self.arguments])
        runtime = self.clock.drive(self._runtime)
        if self._merges_changes:
            runtime = msgspec.structs.replace(runtime, merges_changes=True)
        with _log_level(flags.get("log_level")):
            async with run_node(
                settings.load(flags, NO_HEALTH_CHECKS | self.environment), runtime=runtime
            ) as self.node:
                yield self.node

    async def _advance(self, seconds: float, steps: int) -> None:
        for _ in range(steps):
            await self.clock.pass_time(seconds / steps, 1)
            await finish_writes(self.node)


async def finish_writes(node: Node) -> None:
    """Wait for the disk of a single node, which takes real time."""
    while node.raft.last_applied < node.raft.last_log_index:
        await pause(0.001)
        await wait_until_idle()
