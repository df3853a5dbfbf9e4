"""Queries about running processes, leader and members, for all clusters of Raft replicas."""

from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Protocol

from nacos_core.consensus.raft.configuration import Configuration
from simulation import interfaces

if TYPE_CHECKING:
    from nacos_core.consensus.raft.replica import Replica
    from simulation.invariants import Invariants


class Host[P](Protocol):
    """A host of a process."""

    @property
    def process(self) -> P | None:
        """Return the running process; None if there is none."""


class Members[P: interfaces.Process]:
    """A cluster as seen from outside."""

    hosts: Mapping[str, Host[P]]
    """Hosts by node id, in a defined order."""
    lost_ids: set[str]
    """Nodes with lost disks."""
    invariants: Invariants

    def processes(self) -> Sequence[P]:
        """Return the running processes, in the order of their hosts."""
        return [process for host in self.hosts.values() if (process := host.process) is not None]

    def leader(self) -> P | None:
        """Return the leader of the highest term; None if there is none."""
        leaders = [process for process in self.processes() if process.replica.is_leader]
        return max(leaders, key=lambda process: process.replica.machine.current_term, default=None)

    def configuration(self) -> Configuration | None:
        """Return the leader's configuration if it is committed."""
        leader = self.leader()
        if leader is None:
            return None
        state = leader.replica.machine.state
        return state.configuration if state.commit_index >= state.configuration_index else None

    def members(self) -> Sequence[P]:
        """Return the running processes that are members."""
        configuration = self.configuration()
        node_ids = () if configuration is None else configuration.node_ids
        return [process for process in self.processes() if process.node_id in node_ids]

    def has_one_leader(self) -> bool:
        """Return whether all members with intact disks are running and follow the same leader in its term."""
        leader, configuration = self.leader(), self.configuration()
        if leader is None or configuration is None:
            return False
        members = self.members()
        return len(members) == len(set(configuration.node_ids) - self.lost_ids) and all(
            process.replica.leader_id == leader.node_id
            and process.replica.machine.current_term == leader.replica.machine.current_term
            for process in members
        )

    def may_roll_back(self, node_id: str, last_index: int, term: int) -> bool:
        """Return whether a stopped node may forget its log, which ends at ``last_index``, and its votes.

        No algorithm survives the loss of a promise on which a majority still depends. So all other members must follow
        one leader in ``term`` or a later one, and must have stored these entries themselves.
        """
        leader, configuration, others = self.leader(), self.configuration(), self.members()
        if leader is None or configuration is None or len(others) != len(configuration.members) - 1:
            return False
        return all(
            process.node_id != node_id
            and process.replica.leader_id == leader.node_id
            and process.replica.machine.current_term == leader.replica.machine.current_term >= term
            and min(process.log.synced_index, process.replica.commit_index) >= last_index
            for process in others
        )

    def roll_back(self, node_id: str, restore: Callable[[], None]) -> None:
        """Put an earlier copy of its folder back."""
        restore()
        self.invariants.on_rolled_back(node_id)

    def describe(self) -> str:
        """Return a one-line summary of each process."""
        return "; ".join(
            _describe(process.node_id, process.replica, process.log.last_index) for process in self.processes()
        )


def _describe(node_id: str, replica: Replica, last_index: int) -> str:
    return (
        f"{node_id} {replica.machine.state.role.value} of {replica.leader_id or 'no leader'} in term "
        f"{replica.machine.current_term}, committed {replica.commit_index} of {last_index}, "
        f"applied {replica.last_applied}"
    )
