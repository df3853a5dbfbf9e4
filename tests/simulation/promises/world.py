"""One simulation of an episode: a cluster, its users, one long fault and the recovery."""

from dataclasses import replace

import trio

from simulation.invariants import Violation
from simulation.links import LinkProfile
from simulation.nodes.cluster import NodesCluster
from simulation.nodes.machine import Process
from simulation.nodes.runner import Runner
from simulation.promises.day import RECOVERY_SECONDS, Day
from simulation.promises.episodes import EPISODES
from simulation.timeline import Trace


class PromisesSimulation(Runner):
    """A cluster of complete nodes that goes through one episode. The seed chooses the details.

    Args:
        episode: a name in ``EPISODES``. None: consecutive seeds take them in turn.
        trace: receives a line per event; None is faster.
    """

    def __init__(
        self, seed: int, *, nodes_count: int = 3, episode: str | None = None, trace: Trace | None = None
    ) -> None:
        super().__init__(seed, nodes_count, trace)
        self.episode = episode or list(EPISODES)[seed % len(EPISODES)]
        # The episode is the only fault, so that each bound of a promise applies.
        links = LinkProfile(self.profile.links.delay_min_seconds, self.profile.links.delay_max_seconds)
        node = replace(EPISODES[self.episode].node or self.profile.node, has_quotas=False)
        self.profile = replace(self.profile, links=links, node=node)
        self._due: dict[Process, int] = {}
        """For each process: the entry that a leader had committed when the process started."""

    async def _play(self, cluster: NodesCluster, nursery: trio.Nursery) -> None:
        day = self._day = Day(cluster)
        try:
            await day.expect("Heals", "a leader of all members", RECOVERY_SECONDS, cluster.has_one_leader)
            for host in cluster.hosts.values():
                await day.expect_ready(host)
            await nursery.start(day.users.run)
            await day.expect_write(day.leader())
            await trio.sleep(1 + day.rng.random() * 2)
            self._report.faults[self.episode] = 1
            day.note(self.episode)
            await EPISODES[self.episode].play(day)
            await day.recover()
        finally:
            self._report.calls_count = day.users.calls_count

    def _on_stepped(self, process: Process) -> None:
        if process not in self._due:
            leader = self._cluster.leader()
            self._due[process] = 0 if leader is None else leader.replica.commit_index

    def _on_ready(self, process: Process, nursery: trio.Nursery) -> None:
        """Check that a member has caught up with the leader of its start. Episodes start no member behind a cut."""
        applied, due = process.replica.last_applied, self._due.get(process, 0)
        if applied < due and self._cluster.leader() is not None:
            raise Violation(
                "Ready Means Current", f"{process.node_id} is ready with entry {applied}; {due} was committed earlier"
            )
        nursery.start_soon(self._day.users.subscribe_at, process)
