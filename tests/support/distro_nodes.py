"""Complete nodes in simulated time, with links that tests can cut and mend."""

import random
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING

import trio

from simulation.links import LinkProfile
from simulation.node import NodeProfile
from simulation.nodes.machine import Machine, Process
from simulation.nodes.network import Wiring
from simulation.nodes.scheduling import TrioTimeline, run

if TYPE_CHECKING:
    from nacos_core.node import Node

NAMES = ("n1", "n2", "n3")
QUIET = {"heartbeat_ms": 200}
"""Heartbeats take most of the processor time of an idle cluster, and these links lose none."""


class Nodes:
    """Three nodes. This object is also the owner of their machines."""

    def __init__(self, nursery: trio.Nursery, timeline: TrioTimeline, settings: dict[str, str] | None = None) -> None:
        self._profile = NodeProfile(settings=QUIET | (settings or {}))
        self.wiring = Wiring(timeline, LinkProfile(), lambda *sent: None)
        self._nursery = nursery
        self.machines = {name: self._make_machine(name, name) for name in NAMES}

    def _make_machine(self, name: str, node_id: str, join: str | None = None) -> Machine:
        return Machine(
            node_id=node_id,
            host_name=name,
            wiring=self.wiring,
            nursery=self._nursery,
            profile=self._profile,
            owner=self,
            cluster=None if join else ",".join(f"{each}:8848" for each in NAMES),
            join=join,
        )

    def __getitem__(self, name: str) -> Node:
        process = self.machines[name].process
        assert process is not None, f"{name} is not running"
        return process.node

    def listed(self, name: str, service: str = "orders") -> list[str]:
        return sorted(host.ip for host in self[name].naming.list(service).hosts)

    async def start(self, *names: str) -> None:
        """Start nodes and wait until they are ready."""
        for name in names:
            self.machines[name].start()
        while not all(self._is_ready(name) for name in names):  # noqa: ASYNC110
            await trio.sleep(0.01)

    def kill(self, name: str) -> None:
        self.machines[name].crash(is_power_cut=False)

    def replace(self, name: str) -> None:
        """Start an empty node at the address of a stopped one."""
        self.machines[name] = self._make_machine(name, f"new-{name}")
        self.machines[name].start()

    async def add_standby(self, *names: str) -> None:
        """Start the nodes of the site "b". The first three need the option ``site``."""
        for name in names:
            self.machines[name] = self._make_machine(name, name, join=f"{NAMES[0]}:8848")
            self.machines[name].settings = {"site": "b", "standby": True}
        await self.start(*names)

    def isolate(self, name: str) -> None:
        for other in NAMES:
            if other != name:
                self.separate(name, other)

    def separate(self, one: str, other: str) -> None:
        self.wiring.cut(one, other)
        self.wiring.cut(other, one)

    def heal(self) -> None:
        for one in self.machines:
            for other in self.machines:
                self.wiring.mend(one, other)

    def _is_ready(self, name: str) -> bool:
        process = self.machines[name].process
        return process is not None and process.node.is_serving

    # --- methods of ``Owner``

    def on_started(self, process: Process) -> None:
        pass

    def on_ready(self, process: Process, nursery: trio.Nursery) -> None:
        pass

    def on_stopped(self, process: Process) -> None:
        pass

    def on_failed(self, machine: Machine, error: Exception) -> None:
        raise AssertionError(f"{machine.node_id} failed") from error

    def on_left(self, machine: Machine) -> None:
        pass


class _Disks(trio.abc.Instrument):
    """Starts the syncs of the simulated logs, which have no thread. Without them no leader is elected."""

    nodes: Nodes | None = None

    def after_task_step(self, task: trio.lowlevel.Task) -> None:
        if self.nodes:
            for machine in self.nodes.machines.values():
                if machine.process is not None:
                    machine.process.wake_sync()


def play(story: Callable[[Nodes], Awaitable[None]], settings: dict[str, str] | None = None, seed: int = 1) -> None:
    """Start three nodes and run ``story`` with them. It must not be called from a trio task."""
    timeline, disks = TrioTimeline(seed), _Disks()

    async def main() -> None:
        async with trio.open_nursery() as nursery:
            nursery.start_soon(timeline.run)
            nodes = disks.nodes = Nodes(nursery, timeline, settings)
            await nodes.start(*NAMES)
            await story(nodes)
            disks.nodes = None
            for machine in nodes.machines.values():
                if machine.process is not None:
                    machine.process.node.abandon()
            nursery.cancel_scope.cancel()

    run(main, random.Random(seed), disks)
