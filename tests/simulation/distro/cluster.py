"""The nodes of a simulated cluster, and their reachability."""

from collections.abc import Sequence
from math import inf

from nacos_core.consensus.distro.events import MembersListed
from simulation.distro.facts import Facts
from simulation.distro.invariants import Invariants
from simulation.distro.network import Network
from simulation.distro.node import Host, NodeProfile, Process
from simulation.distro.reach import Reach
from simulation.links import LinkProfile
from simulation.timeline import Timeline

LEAVE_SECONDS = 0.2
"""Time between the last message of a stopping node and the end of its connections."""
CLOSE_SECONDS = 0.2
"""Time between the end of the connections and the end of the process, so that messages in transit arrive."""


class Cluster:
    """Hosts by node id. All of them are voters, except one that was removed."""

    def __init__(
        self,
        timeline: Timeline,
        links: LinkProfile,
        node: NodeProfile,
        nodes_count: int,
        facts: Facts,
        services: tuple[str, ...],
    ) -> None:
        self.timeline = timeline
        self.hosts: dict[str, Host] = {}
        self.network = Network(timeline, links, self.hosts)
        self.facts = facts
        self.operations_count = 0
        """Number of client actions."""
        self.pushes_count = 0
        self.has_jumped = False
        """At least one wall clock was changed."""
        self.services = services
        self._repairs_count = 0
        self.unreachable: dict[str, float] = {}
        """Nodes that clients cannot reach, with the end of this fault."""
        self.ended_at = 0.0
        """When the last process ended. Data that only this process had may be lost."""
        self.disturbed_at = 0.0
        """Time of the last start or end of a fault."""
        self.lossy_until = -inf
        """End of the last fault that loses or delays messages on a link that seems to work."""
        self.members = tuple(f"n{number}" for number in range(1, nodes_count + 1))
        self.reach = Reach(self)
        self.checker = Invariants(self, facts)
        for name in self.members:
            self.hosts[name] = Host(timeline, self.network, self.checker, node, name)

    def start(self) -> None:
        """Start all nodes at about the same time."""
        rng = self.timeline.rng("start")
        for host in self.hosts.values():
            self.timeline.after(rng.random() * 0.3, self.restart, host)
        self.network.start()
        self.timeline.after(1.0, self.checker.check_all)

    def processes(self) -> Sequence[Process]:
        """Return the running processes."""
        return [host.process for host in self.hosts.values() if host.process is not None]

    def is_reachable(self, process: Process) -> bool:
        """Return whether clients can reach the process."""
        return not process.is_removed and self.unreachable.get(process.node_id, 0.0) <= self.timeline.now

    def good_since(self) -> float:
        """Return the time since which all nodes have been running and connected; infinite if they are not."""
        processes = self.processes()
        if len(processes) < len(self.hosts):
            return inf
        pairs = ((one, other) for one in processes for other in processes if one is not other)
        return max((self.network.good_since(*pair) for pair in pairs), default=processes[0].running_since)

    @property
    def repairs_count(self) -> int:
        """Return how often nodes found a difference from an owner's records and repaired it."""
        return self._repairs_count + sum(map(_repairs, self.processes()))

    # --- changes of hosts ------------------------------------------------------------------------------------------

    def restart(self, host: Host) -> None:
        """Start a host that is not running. One that was removed joins again."""
        if host.process is None:
            self.disturbed_at = self.timeline.now
            if host.node_id not in self.members:
                self._set_members(tuple(self.hosts))
            host.start(self.members)

    def remove(self, process: Process) -> None:
        """Remove a running member. It sends its clients away and takes no new ones."""
        process.is_removed = True
        self._set_members(tuple(name for name in self.members if name != process.node_id))
        process.run(process.redirect_clients)

    def replace_removed(self) -> None:
        """End a removed process, and let its host join again."""
        for process in self.processes():
            if process.is_removed:
                self.crash(process.host)
                self.restart(process.host)

    def _set_members(self, members: tuple[str, ...]) -> None:
        self.members = members
        for process in self.processes():
            process.run(self._list_members, process)

    def _list_members(self, process: Process) -> None:
        # The list of this moment: a list that has waited during a stall could arrive after a newer one.
        process.handle_event(MembersListed(self.members, self.members))

    def restart_later(self, host: Host, delay_seconds: float) -> None:
        """Restart a host after a delay."""
        self.timeline.after(delay_seconds, self.restart, host)

    def crash(self, host: Host) -> None:
        """End the process at once."""
        self.disturbed_at = self.timeline.now
        reached = [each for each in self.processes() if host.process and self._is_good(each, host.process)]
        process = host.end()
        if process is not None:
            self.ended_at = self.timeline.now
            self._repairs_count += _repairs(process)
            self.facts.process_ended(process, reached)

    def leave(self, host: Host) -> None:
        """Stop the process gracefully."""
        process = host.process
        if process is not None:
            process.leave()
            self.timeline.after(LEAVE_SECONDS, self._left, host, process)

    def _left(self, host: Host, process: Process) -> None:
        if host.process is process:
            process.close_clients()
            self.timeline.after(CLOSE_SECONDS, self._gone, host, process)

    def _gone(self, host: Host, process: Process) -> None:
        if host.process is process:
            self.crash(host)

    def _is_good(self, one: Process, other: Process) -> bool:
        return one is not other and self.network.good_since(one, other) < inf


def _repairs(process: Process) -> int:
    others = process.machine.members.others
    return sum(process.machine.repairs.checked(other.node_id).repairs for other in others)
