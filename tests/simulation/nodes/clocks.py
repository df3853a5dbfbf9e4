"""Complete nodes with wrong clocks. A lease, a scheduled change and the history show whether they do harm."""

from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, suppress
from typing import Final

import trio

from nacos_core._core import HISTORY_KEEP_COUNT
from nacos_core.errors import NacosCoreError
from nacos_core.features.changes.review.commands.authoring import SaveRequest
from nacos_core.features.changes.review.commands.decisions import ApproveRequest
from nacos_core.features.cluster.clocks.rules import SETTLE_MS, TROUBLE_MS_MIN
from nacos_core.features.config.commands import PublishConfig
from nacos_core.node import Node
from nacos_core.replication.commands import Command, encode
from simulation.invariants import Violation
from simulation.node import EPOCH_MS
from simulation.nodes.cluster import NodesCluster
from simulation.nodes.machine import Machine
from simulation.nodes.runner import Runner
from simulation.timeline import Trace

HOUR_MS: Final = 3_600_000
YEAR_MS: Final = 365 * 24 * HOUR_MS
OFFSETS_MS: Final = (45_000, -45_000, 2 * HOUR_MS, -2 * HOUR_MS, YEAR_MS, -YEAR_MS)
FAULTS: Final = ("new leader", "restarted leader", "short jump", "long jump", "start")
PATIENCE_SECONDS: Final = 15.0
FOLLOW_SECONDS: Final = SETTLE_MS / 1000 + 10
"""Time after a jump of all clocks in which the log follows them."""
LEASE_SECONDS: Final = 40.0
EVENTS_COUNT: Final = HISTORY_KEEP_COUNT + 2
_SCHEDULED: Final = ("public", "DEFAULT_GROUP", "scheduled")


class ClocksSimulation(Runner):
    """Three nodes with one of ``FAULTS``.

    Args:
        offset_ms: the error of the wrong clocks. None: chosen by the seed.
    """

    def __init__(self, seed: int, fault: str, offset_ms: int | None = None, *, trace: Trace | None = None) -> None:
        super().__init__(seed, 3, trace)
        self._fault = fault
        self._offset_ms = offset_ms or OFFSETS_MS[(seed - 1) % len(OFFSETS_MS)]

    async def _play(self, cluster: NodesCluster, nursery: trio.Nursery) -> None:
        hosts = list(cluster.hosts.values())
        await self._expect("Heals", "the cluster forms", self._is_whole)
        for number in range(EVENTS_COUNT):
            await self._leader.config.publish("kept", str(number))
        # No node can tell a start with a clock that is ahead from a long downtime, so this time must lie beyond it.
        await self._schedule(max(0, self._offset_ms) + HOUR_MS if self._fault == "start" else HOUR_MS)
        match self._fault:
            case "start":
                await self._start_wrongly(hosts)
            case "short jump" | "long jump":
                await self._jump(hosts, is_long=self._fault == "long jump")
            case _:
                await self._elect_wrong_clock(next(each for each in hosts if self._node(each) is not self._leader))
        await self._expect("Time Recovers", "all members have the right time", self._is_on_time, FOLLOW_SECONDS)
        await self._leader.config.publish("later", "1")
        if (later := self._leader.config.get("later")) is None or not _is_now(later.last_modified_ms):
            raise Violation("Time Recovers", "a new change has the wrong date")
        if self._leader.config.get(_SCHEDULED[2]) is not None:
            raise Violation("Nothing Is Early", "the scheduled change was applied before its time")
        if len(self._leader.hub.configs.history(*_SCHEDULED[:2], "kept", 0, EVENTS_COUNT)[1]) != EVENTS_COUNT:
            raise Violation("Nothing Is Early", "young events have left the history")

    # --- faults

    async def _elect_wrong_clock(self, host: Machine) -> None:
        async with self._lease():
            host.wall_offset_ms = self._offset_ms
            if self._fault == "restarted leader":
                await self._restart([host])
            self._cluster.hand_over(host.node_id)
            await self._expect("Heals", "the member leads", lambda: self._node(host).raft.is_leader)
            await self._expect("Wrong Clocks Are Visible", "all members name the clock", self._is_named)
        if not _is_now(self._leader.log_clock()):
            raise Violation("Time Recovers", "the log has followed the clock of one member")
        host.wall_offset_ms = 0

    async def _jump(self, hosts: list[Machine], *, is_long: bool) -> None:
        async with self._lease(3 * FOLLOW_SECONDS if is_long else LEASE_SECONDS):
            _set_clocks(hosts, self._offset_ms)
            await self._expect("Wrong Clocks Are Visible", "all members name the clock", self._is_named)
            await trio.sleep(FOLLOW_SECONDS if is_long else 10)
            if not is_long and not _is_now(self._leader.log_clock()):
                raise Violation("Time Recovers", "the log has followed a short jump")
            if is_long and any(map(_has_trouble, self._nodes)):
                raise Violation("Time Recovers", "the log does not follow clocks that agree")
            _set_clocks(hosts, 0)

    async def _start_wrongly(self, hosts: list[Machine]) -> None:
        _set_clocks(hosts, self._offset_ms)
        for _ in range(2):
            await self._restart(hosts)
            await self._leader.config.publish("wrong", str(trio.current_time()))
            await trio.sleep(10)
        _set_clocks(hosts, 0)
        await self._restart(hosts)
        async with self._lease(5):
            pass

    async def _restart(self, hosts: list[Machine]) -> None:
        for host in hosts:
            host.crash(is_power_cut=False)
        await trio.sleep(1)
        for host in hosts:
            self._cluster.restart(host)
        await self._expect("Heals", "all members are ready", self._is_whole)

    # --- users

    @asynccontextmanager
    async def _lease(self, seconds: float = LEASE_SECONDS) -> AsyncIterator[None]:
        """Take a lock before the block. After it, another client must get the lock when the lease ends."""
        ends_at = trio.current_time() + seconds
        await self._leader.locks.acquire("job", expires_after_ms=round(seconds * 1000))
        yield
        while True:
            with suppress(NacosCoreError):
                if await self._leader.locks.acquire("job", expires_after_ms=1):
                    break
            if trio.current_time() > ends_at + 3:
                raise Violation("Leases Count Elapsed Time", "the lock outlasts its lease")
            await trio.sleep(1)
        if (left_seconds := ends_at - trio.current_time()) > 0:
            raise Violation("Leases Count Elapsed Time", f"a second client has the lock {left_seconds:.1f} s early")

    async def _schedule(self, after_ms: int) -> None:
        change = encode(PublishConfig(*_SCHEDULED, b"new", "text"))
        await self._apply(
            SaveRequest(
                id=0, user="ann", message="later", at_ms=_true_ms() + after_ms, is_draft=False, changes=[change]
            )
        )
        if (stage := await self._apply(ApproveRequest(1, "bob", 1, ""))) != "scheduled":
            raise Violation("Heals", f"the request is not scheduled: {stage}")

    async def _apply(self, command: Command) -> object:
        results: list[object] = []
        self._leader.raft.propose(encode(command), results.append, trio.current_time())
        self._leader.process_events()
        await self._expect("Heals", f"{command} is applied", lambda: bool(results))
        return results[0]

    # --- observations

    @property
    def _nodes(self) -> list[Node]:
        return [each.node for each in self._cluster.processes()]

    @property
    def _leader(self) -> Node:
        return next((each for each in self._nodes if each.raft.is_leader), self._nodes[0])

    def _node(self, host: Machine) -> Node:
        assert host.process is not None, "only this simulation stops its nodes"
        return host.process.node

    def _is_whole(self) -> bool:
        return sum(each.is_serving for each in self._nodes) == 3 and self._cluster.has_one_leader()

    def _is_named(self) -> bool:
        return all(map(_has_trouble, self._nodes))

    def _is_on_time(self) -> bool:
        return all(_is_now(each.log_clock()) and not _has_trouble(each) for each in self._nodes)

    async def _expect(self, rule: str, text: str, is_so: Callable[[], bool], seconds: float = PATIENCE_SECONDS) -> None:
        end = trio.current_time() + seconds
        while not is_so():
            if trio.current_time() >= end:
                raise Violation(rule, f"not reached within {seconds:g} s: {text}")
            await trio.sleep(0.05)


def _set_clocks(hosts: list[Machine], offset_ms: int) -> None:
    for host in hosts:
        host.wall_offset_ms = offset_ms


def _has_trouble(node: Node) -> bool:
    return any(each.kind == "clock_differs" for each in node.standing.troubles())


def _true_ms() -> int:
    return EPOCH_MS + int(trio.current_time() * 1000)


def _is_now(time_ms: int) -> bool:
    return abs(time_ms - _true_ms()) <= TROUBLE_MS_MIN
