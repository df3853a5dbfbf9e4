"""Full disk: a node refuses changes of stored data and keeps serving everything else."""

import random
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, suppress
from typing import Any

import pytest
import trio
import trio.testing

from nacos_core.consensus.raft.replica import Replica
from nacos_core.errors import DiskFull, NacosCoreError
from nacos_core.node import Node, run_node
from nacos_core.node.runtime import Runtime
from nacos_core.settings import Settings
from simulation.cluster import Cluster
from simulation.disks import Disk, DiskProfile
from simulation.invariants import Invariants
from simulation.links import LinkProfile
from simulation.node import Host, NodeProfile
from simulation.nodes.storage import SimulatedStorage
from simulation.state import Applied, Operation, encode
from simulation.timeline import Timeline


@asynccontextmanager
async def a_node(disk: Disk) -> AsyncIterator[Node]:
    storage = SimulatedStorage("node", disk, lambda error: None)

    async def poll_sync() -> None:
        while True:
            await trio.sleep(0.01)
            assert storage.sync is not None
            storage.sync.look()

    async with trio.open_nursery() as nursery:
        storage.open_log, opened = lambda: opened, storage.open_log()  # type: ignore[method-assign]
        nursery.start_soon(poll_sync)
        async with run_node(Settings(port=None), runtime=Runtime(storage=storage, is_strict=True)) as node:
            yield node
        nursery.cancel_scope.cancel()


async def test_node_with_full_disk_refuses_writes_until_there_is_space(autojump_clock: trio.testing.MockClock) -> None:
    disk = Disk(random.Random(1), DiskProfile())
    async with a_node(disk) as node:
        await node.config.publish("a", "1")
        disk.fill()
        with trio.fail_after(60):
            while not node.raft.disk_full:
                with suppress(Exception):
                    await node.config.publish("a", "x" * 5000)
        started_at = trio.current_time()
        with pytest.raises(DiskFull, match="nothing was written"):
            await node.config.publish("b", "1")
        assert trio.current_time() - started_at < 0.1
        await node.naming.register("orders", "10.0.0.1", 80)
        assert len(node.naming.list("orders").hosts) == 1
        assert node.config.get("a") is not None

        disk.mend()
        await trio.sleep(1)
        await node.config.publish("b", "2")
        assert node.config.get("b").content == b"2"  # type: ignore[union-attr]


class Simulated:
    """A cluster of three nodes with disks that can be filled."""

    def __init__(self) -> None:
        self.timeline = Timeline(1)
        self.cluster = Cluster(self.timeline, LinkProfile(), NodeProfile(), 3, Invariants())
        self.cluster.start()
        self.count = 0

    @property
    def hosts(self) -> list[Host]:
        return list(self.cluster.hosts.values())

    @property
    def leaders(self) -> list[Host]:
        return [host for host in self.hosts if replica(host).is_leader]

    def write(self, host: Host, seconds: float = 3.0) -> Applied | NacosCoreError:
        """Write 500 bytes and return the outcome."""
        self.count += 1
        outcomes: list[Any] = []
        command = encode(Operation("write", self.count, "x" * 500, self.count))
        replica(host).propose(command, outcomes.append, self.timeline.now)
        assert host.process is not None
        host.process.process_events()
        self.until(lambda: bool(outcomes), seconds)
        return outcomes[0]

    def until(self, is_so: Callable[[], bool], seconds: float = 20.0) -> None:
        ends_at = self.timeline.now + seconds
        while not is_so():
            assert self.timeline.now < ends_at, "it did not happen in time"
            self.timeline.run_until(self.timeline.now + 0.01)


def replica(host: Host) -> Replica:
    assert host.process is not None, "a full disk must not end a process"
    return host.process.replica


def is_error(outcome: object) -> bool:
    return isinstance(outcome, NacosCoreError)


def test_leader_with_full_disk_transfers_its_leadership() -> None:
    world = Simulated()
    world.until(lambda: len(world.leaders) == 1)
    (old,) = world.leaders
    old.disk.fill()
    world.until(lambda: is_error(world.write(old)) or bool(replica(old).disk_full))
    world.until(lambda: [host is old for host in world.leaders] == [False])
    assert not any(is_error(world.write(host)) for host in world.hosts if host is not old)

    def is_confirmed_or_refused(outcome: object) -> bool:
        # It confirms writes that it can apply. It refuses them once it needs a snapshot, which does not fit on its
        # disk.
        return not is_error(outcome) or isinstance(outcome, DiskFull)

    world.until(lambda: is_confirmed_or_refused(world.write(old)))
    old.disk.mend()
    world.until(lambda: not replica(old).disk_full)
    world.until(lambda: len({host.process.log.synced_index for host in world.hosts if host.process}) == 1)


def test_cluster_with_full_disks_refuses_writes() -> None:
    world = Simulated()
    world.until(lambda: len(world.leaders) == 1)
    (leader,) = world.leaders
    for host in world.hosts:
        host.disk.fill()
    world.until(lambda: bool(replica(leader).disk_full) or is_error(world.write(leader)))
    world.until(lambda: isinstance(world.write(leader), DiskFull))
    world.until(lambda: isinstance(world.write(leader, seconds=0.2), DiskFull))
    for host in world.hosts:
        host.disk.mend()
    world.until(lambda: any(not is_error(world.write(host)) for host in world.leaders))
    assert all(replica(host).disk_full == "" for host in world.hosts)
