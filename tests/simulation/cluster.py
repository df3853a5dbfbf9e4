"""The nodes of a simulated cluster, and its operator, who adds, replaces and removes them."""

from functools import partial
from typing import TYPE_CHECKING, Final

from nacos_core._core import LogError
from nacos_core.consensus.raft.configuration import (
    AddMember,
    Configuration,
    EnrolMember,
    Member,
    MemberChange,
    MoveMember,
    PromoteMember,
    RemoveMember,
)
from simulation.invariants import Invariants
from simulation.links import LinkProfile, Links
from simulation.members import Members
from simulation.node import Host, NodeProfile, Process
from simulation.timeline import Timeline

if TYPE_CHECKING:
    from nacos_core.consensus.raft.messages import ReplicaMessage

OPERATOR_SECONDS: Final = 0.25
"""Interval at which the operator continues pending membership changes."""
RETIREMENT_SECONDS: Final = 3.0
"""Time until a removed node is switched off."""


class Cluster(Members[Process]):
    """Hosts by node id, in the order of their creation."""

    def __init__(
        self, timeline: Timeline, links: LinkProfile, node: NodeProfile, nodes_count: int, invariants: Invariants
    ) -> None:
        self.hosts: dict[str, Host] = {}
        self.lost_ids: set[str] = set()
        self.invariants = invariants
        self.timeline = timeline
        self.links: Links[ReplicaMessage] = Links(timeline, links, self._deliver)
        self.tasks: list[MemberChange] = []
        """Membership changes that the operator still has to make, in order."""
        self._profile = node
        self._slots_count = 0
        self._generations: dict[str, int] = {}
        self._moves_count = 0
        self._first_members = [self._new_member("voter") for _ in range(nodes_count)]

    def start(self) -> None:
        """Start the first members."""
        configuration = Configuration.make("simulated", self._first_members)
        for member in self._first_members:
            self._new_host(member.node_id).start(configuration)
        self.timeline.after(OPERATOR_SECONDS, self._operate)

    # --- queries ---------------------------------------------------------------------------------------------------

    def may_lose(self, node_id: str) -> bool:
        """Return whether the node may lose its disk or be removed.

        This is allowed if, in every node's current configuration, a majority still has its disks afterwards. Nodes that
        will soon get a vote count as voters. Nodes that will soon be removed do not.
        """
        if node_id in self.lost_ids:
            return False
        leaving = {task.node_id for task in self.tasks if isinstance(task, RemoveMember)} - self.lost_ids
        lost = self.lost_ids | {node_id}
        in_force = self.invariants.configurations_in_force(list(self.hosts))
        lost_count = len(lost & {node_id for configuration in in_force for node_id in configuration.node_ids})
        staying_counts = [sum(voter not in leaving for voter in some.voters) for some in in_force]
        return bool(in_force) and all(lost_count <= (count - 1) // 2 for count in staying_counts)

    # --- changes of hosts ------------------------------------------------------------------------------------------

    def restart(self, host: Host) -> None:
        """Start a host that is not running. Replace it if its disk is damaged."""
        if host.process is not None or host.is_damaged or host.node_id not in self.hosts:
            return
        try:
            host.start()
            self.lost_ids.discard(host.node_id)
        except LogError as error:
            if host.node_id not in self.lost_ids:
                raise
            self.timeline.note(host.node_id, f"does not start: {error}")
            self.replace(host)

    def restart_later(self, host: Host, delay_seconds: float) -> None:
        """Restart a host after a delay."""
        self.timeline.after(delay_seconds, self.restart, host)

    def replace(self, host: Host) -> None:
        """Replace a node with a lost disk by an empty one, which has a new id and must join."""
        host.is_damaged = True
        self.lost_ids.add(host.node_id)
        self.hosts.pop(host.node_id, None)
        slot = host.node_id.partition(".")[0]
        member = self._member_at(slot, "joining")
        self._new_host(member.node_id).start()
        self.tasks += [AddMember(member), RemoveMember(host.node_id)]

    def grow(self, *, is_learner: bool) -> None:
        """Add a node, which gets a vote sooner or later."""
        member = self._new_member("learner" if is_learner else "joining")
        self._new_host(member.node_id).start()
        self.tasks.append(AddMember(member))
        if is_learner:
            self.tasks.append(EnrolMember(member.node_id))

    def shrink(self, node_id: str) -> None:
        """Remove a node."""
        self.tasks.append(RemoveMember(node_id))

    def move(self, node_id: str) -> None:
        """Give a node another address."""
        self._moves_count += 1
        self.tasks.append(MoveMember(node_id, f"moved{self._moves_count}:8848", 9849))

    # --- internals -------------------------------------------------------------------------------------------------

    def _new_member(self, part: str) -> Member:
        self._slots_count += 1
        return self._member_at(f"n{self._slots_count}", part)

    def _member_at(self, slot: str, part: str) -> Member:
        generation = self._generations[slot] = self._generations.get(slot, 0) + 1
        node_id = slot if generation == 1 else f"{slot}.{generation}"
        return Member(node_id, f"{slot}:8848", 9849, part)  # type: ignore[arg-type]

    def _new_host(self, node_id: str) -> Host:
        host = self.hosts[node_id] = Host(self.timeline, self.links, self.invariants, self._profile, node_id)
        host.failed = partial(self.restart_later, delay_seconds=1.0)
        return host

    def _deliver(self, sender_id: str, receiver_id: str, data: bytes) -> None:
        host = self.hosts.get(receiver_id)
        if host is not None and host.process is not None:
            host.process.receive(sender_id, data)

    def _operate(self) -> None:
        self.timeline.after(OPERATOR_SECONDS, self._operate)
        leader, configuration = self.leader(), self.configuration()
        if not self.tasks or leader is None or configuration is None:
            return
        task = self.tasks[0]
        if _is_done(task, configuration):
            self.tasks.pop(0)
            if isinstance(task, RemoveMember):
                self.timeline.after(RETIREMENT_SECONDS, self._retire, task.node_id)
            return
        leader.run(lambda process: process.replica.change(task, lambda result: None, self.timeline.now))

    def _retire(self, node_id: str) -> None:
        host = self.hosts.pop(node_id, None)
        if host is not None:
            host.crash(is_power_cut=False)


def _is_done(task: MemberChange, configuration: Configuration) -> bool:
    match task:
        case AddMember(member):
            return configuration.find(member.node_id) is not None
        case EnrolMember(node_id) | PromoteMember(node_id):
            found = configuration.find(node_id)
            return found is None or found.part != "learner"
        case RemoveMember(node_id):
            return configuration.find(node_id) is None
        case MoveMember(node_id, address, _):
            found = configuration.find(node_id)
            return found is None or found.address == address
        case _:
            raise TypeError(f"the operator of this level never requests {task}")
