"""The machines of a simulated cluster, and its operator, who adds, replaces, moves and removes them."""

import traceback
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Final

import trio

from nacos_core._core import LogError
from nacos_core.consensus.peers.addresses import parse_member
from nacos_core.consensus.raft.configuration import AddMember, Configuration, Member, RemoveMember
from nacos_core.errors import NacosCoreError
from simulation.invariants import Invariants, Violation
from simulation.members import Members
from simulation.node import NodeProfile
from simulation.nodes.machine import Machine, Process, current_process
from simulation.nodes.network import Wiring
from simulation.nodes.scheduling import TrioTimeline

OPERATOR_SECONDS: Final = 0.25
"""Interval at which the operator continues pending tasks."""
RETIREMENT_SECONDS: Final = 3.0
"""Time until a removed node is switched off."""
REPAIR_SECONDS: Final = 1.0
"""Time until a machine restarts after a failed sync."""


@dataclass(frozen=True, slots=True)
class Task:
    """A change that the operator requests until it has taken effect."""

    description: str
    is_done: Callable[[Configuration], bool]
    do: Callable[[Process], Awaitable[object]]
    after: Callable[[], None] = lambda: None


class NodesCluster(Members[Process]):
    """Machines by node id, in the order of their creation."""

    def __init__(
        self,
        *,
        timeline: TrioTimeline,
        wiring: Wiring,
        profile: NodeProfile,
        nodes_count: int,
        invariants: Invariants,
        nursery: trio.Nursery,
        on_ready: Callable[[Process, trio.Nursery], None],
    ) -> None:
        self.hosts: dict[str, Machine] = {}
        self.lost_ids: set[str] = set()
        self.timeline = timeline
        self.links = wiring
        self.tasks: list[Task] = []
        """Pending tasks of the operator, in order."""
        self.failures: list[str] = []
        """Each stop of a node that was neither requested nor a crash, with its reason."""
        self.invariants = invariants
        self.on_disk_lost: Callable[[Machine], None] = self.replace
        """Handles a machine that does not start with its damaged disk."""
        self._profile = profile
        self._nursery = nursery
        self._on_ready = on_ready
        self._rng = timeline.rng("operator")
        self._slots_count = nodes_count
        self._generations: dict[str, int] = {}
        self._moves_count = 0
        names = [f"n{number}" for number in range(1, nodes_count + 1)]
        listed = ",".join(f"{name}:8848" for name in names)
        for name in names:
            self.new_machine(name, name, cluster=listed).start()
        nursery.start_soon(self._operate)

    # --- queries ---------------------------------------------------------------------------------------------------

    @property
    def has_begun(self) -> bool:
        """Return whether a majority has the first configuration."""
        return self.invariants.first_era.commit_index > 0

    def running(self) -> list[Process]:
        """Return the processes that are not paused."""
        return [process for process in self.processes() if not process.pause.is_active]

    def may_lose(self, node_id: str) -> bool:
        """Return whether the node may lose its disk or be removed.

        This is allowed if, in every node's current configuration, a majority still has its disks afterwards. Nodes that
        will soon get a vote count as voters. No node may be lost before the cluster has started, because the first node
        would then start another cluster.
        """
        if not self.has_begun:
            return False
        lost = self.lost_ids | {node_id}
        in_force = self.invariants.configurations_in_force(list(self.hosts))
        lost_count = len(lost & {node_id for configuration in in_force for node_id in configuration.node_ids})
        return bool(in_force) and all(lost_count <= (len(some.voters) - 1) // 2 for some in in_force)

    # --- changes of machines ---------------------------------------------------------------------------------------

    def on_started(self, process: Process) -> None:
        """Implement ``Owner.on_started``."""
        log, host = process.log, process.host
        self.timeline.note(
            host.node_id, f"starts, incarnation {host.incarnation}, term {log.term}, last entry {log.last_index}"
        )
        self.invariants.on_started(process)
        if process.node_id in self.lost_ids:
            self.lost_ids.discard(process.node_id)

    def on_ready(self, process: Process, nursery: trio.Nursery) -> None:
        """Implement ``Owner.on_ready``."""
        self._on_ready(process, nursery)

    def on_stopped(self, process: Process) -> None:
        """Implement ``Owner.on_stopped``."""
        self.invariants.on_stopped(process)

    def on_failed(self, machine: Machine, error: Exception) -> None:
        """Implement ``Owner.on_failed``: replace a lost disk, and restart after a failed write."""
        self.timeline.note(machine.node_id, f"stops: {error}")
        if not machine.has_set_aside:
            self.failures.append(f"{machine.node_id} has stopped: {error}")
        if machine.process is not None:
            machine.crash(is_power_cut=True)
            self.restart_later(machine, REPAIR_SECONDS)
        elif machine.node_id in self.lost_ids:
            self.on_disk_lost(machine)
        else:
            details = "".join(traceback.format_exception(error))
            raise Violation("Starts Again", f"{machine.node_id} does not start: {error}\n{details}")

    def on_left(self, machine: Machine) -> None:
        """Implement ``Owner.on_left``."""
        self.timeline.note(machine.node_id, "has stopped")
        self.restart_later(machine, REPAIR_SECONDS * self._rng.random())

    def restart(self, host: Machine) -> None:
        """Start a machine that is not running and not damaged."""
        if host.process is None and not host.is_starting and not host.is_damaged and host.node_id in self.hosts:
            host.start()

    def restart_later(self, host: Machine, delay_seconds: float) -> None:
        """Restart a machine after a delay."""
        self.timeline.after(delay_seconds, self.restart, host)

    def new_machine(self, slot: str, host_name: str, *, cluster: str | None, join: str | None = None) -> Machine:
        """Add an empty machine, which does not run yet. Its node id begins with ``slot``."""
        generation = self._generations[slot] = self._generations.get(slot, 0) + 1
        node_id = slot if generation == 1 else f"{slot}.{generation}"
        machine = self.hosts[node_id] = Machine(
            node_id=node_id,
            host_name=host_name,
            wiring=self.links,
            nursery=self._nursery,
            profile=self._profile,
            owner=self,
            cluster=cluster,
            join=join,
        )
        return machine

    def wipe(self, host: Machine) -> Machine:
        """Start an empty machine in place of ``host``. It has the same host name, but gets a new node id."""
        host.crash(is_power_cut=False)
        host.is_damaged = True
        self.lost_ids.add(host.node_id)
        del self.hosts[host.node_id]
        slot = host.node_id.partition(".")[0]
        machine = self.new_machine(slot, host.host_name, cluster=self._list_for(host))
        machine.start()
        return machine

    def replace(self, host: Machine) -> None:
        """Replace a machine with a lost disk by an empty one, and give that one a vote."""
        if host.node_id not in self.hosts:
            return
        machine = self.wipe(host)
        self._enrol(machine)
        # A node that joins at the address of a lost one replaces it. But the lost one may have been about to move.
        self.remove(host.node_id)

    def grow(self, *, is_learner: bool) -> None:
        """Add a node, which gets a vote once it has caught up. ``is_learner``: by a list, not by ``--join``."""
        self._slots_count += 1
        name = f"n{self._slots_count}"
        members = self.configuration()
        contacts = [
            host.address for host in self.hosts.values() if members is None or members.find(host.node_id) is not None
        ]
        if is_learner:
            machine = self.new_machine(name, name, cluster=self._list_with(f"{name}:8848"))
        else:
            machine = self.new_machine(name, name, cluster=None, join=self._rng.choice(contacts))
        machine.start()
        self._enrol(machine)

    def remove(self, node_id: str, after: Callable[[], None] = lambda: None) -> None:
        """Request the removal of a member until it is committed, and then call ``after``."""

        async def remove(process: Process) -> None:
            assert process.node.cluster is not None, "it has peers"
            await process.node.cluster.change_members(RemoveMember(node_id))

        self.tasks.append(Task(f"remove {node_id}", lambda members: members.find(node_id) is None, remove, after))

    def shrink(self, node_id: str) -> None:
        """Remove a node."""

        def retire() -> None:
            self.timeline.after(RETIREMENT_SECONDS, self._retire, node_id)

        self.remove(node_id, retire)

    def add_again(self, node_id: str) -> None:
        """Remove a running member, and add it again with all its data."""
        host = self.hosts[node_id]

        async def add(process: Process) -> None:
            assert process.node.cluster is not None, "it has peers"
            address = parse_member(host.address).peer_address
            await process.node.cluster.change_members(AddMember(Member(node_id, host.address, address.port, "joining")))

        def is_over(members: Configuration) -> bool:
            return members.find(node_id) is not None or node_id in self.lost_ids

        self.remove(node_id)
        self.tasks.append(Task(f"add {node_id} again", is_over, add))

    def move(self, node_id: str) -> None:
        """Restart a machine under another host name."""
        host = self.hosts[node_id]
        if host.is_starting or host.is_damaged:
            return
        host.crash(is_power_cut=False)
        old = host.address
        self.rename(host)
        if host.cluster is not None:
            host.cluster = host.cluster.replace(old, host.address)
        self.restart_later(host, 0.2)

    def rename(self, host: Machine) -> None:
        """Give a stopped machine a new host name. The old name stops working."""
        self._moves_count += 1
        self.links.hosts.pop(host.host_name, None)
        host.host_name = f"moved{self._moves_count}"
        self.links.hosts[host.host_name] = host.node_id

    def hand_over(self, target_id: str) -> bool:
        """Request a leadership transfer."""
        leader = self.leader()
        if leader is None or leader.pause.is_active:
            return False
        cluster = leader.node.cluster
        assert cluster is not None, "it has peers"
        self._nursery.start_soon(self._run_command, leader, lambda process: cluster.hand_over(target_id))
        return True

    # --- internals -------------------------------------------------------------------------------------------------

    def _list_for(self, lost: Machine) -> str:
        """Return the member list of a lost machine. If all members on it are gone or have moved, return a new list."""
        listed = (lost.cluster or "").split(",")
        is_of_use = any(host.address in listed for host in self.hosts.values())
        return lost.cluster if lost.cluster and is_of_use else self._list_with(lost.address)

    def _list_with(self, address: str) -> str:
        return ",".join(sorted({address, *(host.address for host in self.hosts.values())}))

    def _enrol(self, machine: Machine) -> None:
        def is_done(members: Configuration) -> bool:
            found = members.find(machine.node_id)
            return found is not None and found.part == "voter"

        async def add(process: Process) -> None:
            assert process.node.cluster is not None, "it has peers"
            configuration = process.replica.machine.state.configuration
            if configuration is not None and configuration.find(machine.node_id) is not None:
                await process.node.cluster.add(machine.address)

        def is_over(members: Configuration) -> bool:
            # If this machine is lost as well, only its replacement matters.
            return machine.is_damaged or is_done(members)

        self.tasks.append(Task(f"enrol {machine.node_id}", is_over, add))

    async def _operate(self) -> None:
        while True:
            await trio.sleep(OPERATOR_SECONDS)
            configuration, processes = self.configuration(), self.running()
            if not self.tasks or configuration is None or not processes:
                continue
            task = self.tasks[0]
            if task.is_done(configuration):
                self.tasks.pop(0)
                task.after()
            else:
                await self._run_command(self._rng.choice(processes), task.do)

    async def _run_command(self, process: Process, do: Callable[[Process], Awaitable[object]]) -> None:
        """Run a command of the operator at one node. Errors are ignored, because the operator tries again."""
        current_process.set(process)
        try:
            with trio.move_on_after(2.0):
                await do(process)
        except (NacosCoreError, LogError) as error:  # the node may have stopped meanwhile
            self.timeline.note("operator", f"{process.node_id} refused: {error}")
        finally:
            current_process.set(None)

    def _retire(self, node_id: str) -> None:
        host = self.hosts.pop(node_id, None)
        if host is not None:
            host.crash(is_power_cut=False)
        # A node that was removed before it learned of its cluster is empty, and asked to join while it was running. The
        # operator did not switch it off before the removal, so it must be removed again.
        if any(some.find(node_id) is not None for some in self.invariants.configurations_in_force(list(self.hosts))):
            self.remove(node_id)
