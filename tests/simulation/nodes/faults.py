"""Faults of complete nodes."""

from simulation.faults import FaultProfile, Faults
from simulation.interfaces import Host
from simulation.nodes.cluster import NodesCluster


class NodesFaults(Faults):
    """The faults of replicas, and those that only complete nodes can have."""

    def __init__(self, cluster: NodesCluster, profile: FaultProfile) -> None:
        super().__init__(cluster, profile)
        self._nodes = cluster
        if profile.kinds is None or "clean stop" in profile.kinds:
            self._kinds["clean stop"] = (6, self._stop)
        if profile.kinds is None or "returned node" in profile.kinds:
            self._kinds["returned node"] = (3, self._add_again)

    def _add_again(self, host: Host) -> bool:
        # The same conditions as in ``_shrink``. The node keeps its data, so no disk is lost.
        configuration = self._nodes.configuration()
        if self._nodes.tasks or configuration is None or len(configuration.voters) <= 3:
            return False
        if configuration.find(host.node_id) is None or not self._nodes.may_lose(host.node_id):
            return False
        self._nodes.add_again(host.node_id)
        return True

    def _stop(self, host: Host) -> bool:
        machine = self._nodes.hosts[host.node_id]
        machine.stop()
        return machine.process is not None

    def _move(self, host: Host) -> bool:
        # The member list of a node contains its own address. A cluster forms only if all lists are equal. Moving a
        # machine earlier would require a restart of all nodes with another list.
        return self._nodes.has_begun and super()._move(host)

    def _transfer(self, host: Host) -> bool:
        return self._nodes.hand_over(self._rng.choice(["", *self._nodes.hosts]))
