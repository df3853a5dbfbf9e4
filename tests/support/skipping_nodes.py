"""Single nodes with real folders, whose time a test skips and whose wall clock it sets."""

import os
import time
from collections.abc import Callable
from contextlib import asynccontextmanager
from functools import partial, wraps
from inspect import signature
from pathlib import Path
from typing import Any

import msgspec
import trio

from nacos_core.consensus.raft import snapshots
from nacos_core.features.backup.restoration import restore
from nacos_core.features.changes.review.commands.authoring import SaveRequest
from nacos_core.features.changes.review.commands.decisions import ApproveRequest
from nacos_core.features.config.commands import PublishConfig
from nacos_core.node import Node, run_node
from nacos_core.node.runtime import Runtime
from nacos_core.replication.commands import encode
from nacos_core.settings import Settings
from nacos_core.testing.clock import MovableClock, pause
from support.node_thread import finish_writes
from support.patience import PATIENCE_S

HOUR_MS = 3_600_000
DAY_MS = 24 * HOUR_MS


class Machine:
    """The clocks of a machine. Its wall clock is `offset_ms` ahead."""

    def __init__(self) -> None:
        self.clock = MovableClock(is_stopped=True)
        self.offset_ms = 0
        self._node: Node | None = None

    @asynccontextmanager
    async def run(self, data: Path | None, **settings: Any):
        runtime = Runtime(wall_clock=lambda: self.clock.wall_ms() + self.offset_ms)
        async with run_node(Settings(**{"port": None, "data": data} | settings), runtime=runtime) as self._node:
            yield self._node
        self._node = None

    async def skip(self, seconds: float, steps: int = 20) -> None:
        for _ in range(steps):
            await self.clock.pass_time(seconds / steps, 1)
            if self._node is not None:
                await finish_writes(self._node)

    async def skip_until(self, is_so: Callable[[], object], step_s: float = 0.5) -> None:
        end = time.monotonic() + PATIENCE_S
        while not is_so():
            assert time.monotonic() < end, "it has not happened"
            await self.skip(step_s, 1)
            await pause(0.005)  # for the disk and for threads


def on_machine(tell):
    """Run an async function with a `Machine` as its first argument as a test."""

    @wraps(tell)
    def test(**arguments) -> None:
        machine = Machine()
        trio.run(partial(tell, machine, **arguments), clock=machine.clock)

    test.__signature__ = signature(tell).replace(parameters=list(signature(tell).parameters.values())[1:])
    del test.__wrapped__
    return test


async def schedule(node: Node, data_id: str, at_ms: int) -> None:
    """Let two users schedule the first publication of a configuration."""
    change = encode(PublishConfig("public", "DEFAULT_GROUP", data_id, b"new", "text"))
    id = await node._proposer.apply(SaveRequest(0, "ann", "later", at_ms, False, [change]))
    assert await node._proposer.apply(ApproveRequest(id, "bob", 1, "")) == "scheduled"


def copy(node: Node, folder: Path, *, is_copy: bool = True, ahead_ms: int = 0) -> None:
    """Restore the present state of a node into a folder."""
    snapshot = snapshots.decode(bytes(node.raft.freeze().encode()))
    snapshot = msgspec.structs.replace(snapshot, last_stamp_ms=snapshot.last_stamp_ms + ahead_ms)
    restore(snapshot, folder, os.urandom, is_copy=is_copy)


def kinds(node: Node) -> list[str]:
    return [each.kind for each in node.standing.troubles()]
