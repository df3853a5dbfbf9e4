"""One simulation of complete nodes under random faults: a cluster, its clients, its faults and the report."""

from dataclasses import replace

import trio

from simulation.clients import ClientProfile
from simulation.invariants import Violation
from simulation.nodes.calls import Calls
from simulation.nodes.client_pool import PoolSettings
from simulation.nodes.clients import NodesClients
from simulation.nodes.cluster import NodesCluster
from simulation.nodes.faults import NodesFaults
from simulation.nodes.grays import GrayClients
from simulation.nodes.healing import HEALED_KEY, NodesHealing
from simulation.nodes.ledger import Ledger
from simulation.nodes.locking import LOCK_KEYS, LockClients
from simulation.nodes.machine import Process
from simulation.nodes.quotas import QuotaClients
from simulation.nodes.runner import Runner
from simulation.timeline import Trace
from simulation.world import Profile

CLIENTS_COUNT = 6
"""Clients wait while there is no leader. With this number, every seed still has at least 100 calls."""


class NodesSimulation(Runner):
    """A cluster of complete nodes that runs for ``seconds`` with faults, and then until it has recovered.

    Args:
        profile: None: chosen by the seed. Duplication and order of links are ignored, because streams prevent both.
        trace: receives a line per event; None is faster.
    """

    def __init__(
        self,
        seed: int,
        *,
        nodes_count: int = 5,
        seconds: float = 30.0,
        profile: Profile | None = None,
        trace: Trace | None = None,
    ) -> None:
        super().__init__(seed, nodes_count, trace)
        self.seconds = seconds
        self.profile = profile or replace(self.profile, clients=ClientProfile(CLIENTS_COUNT))
        self.ledger = Ledger(self.invariants)

    async def _play(self, cluster: NodesCluster, nursery: trio.Nursery) -> None:
        report, calls = self._report, Calls(self.timeline)
        settings = PoolSettings(self.timeline, self.profile.clients, calls, cluster.running)
        clients = self._clients = NodesClients(settings)
        grays = GrayClients(settings, self.ledger)
        quotas = QuotaClients(settings)
        lockers = LockClients(settings)
        faults = NodesFaults(cluster, self.profile.faults)
        report.history, report.faults = calls.history, faults.counts
        for pool in (clients, lockers, grays, quotas):
            nursery.start_soon(pool.run)
        try:
            await trio.sleep(self.seconds)
            await trio.sleep_until(faults.stop())
            await NodesHealing(
                cluster, self.ledger, calls.history, clients=clients, lockers=lockers, grays=grays, quotas=quotas
            ).check()
        finally:
            report.calls_count = calls.count
            report.answered_count = calls.answered_count
            report.unknown_count = calls.unknown_count

    def _on_ready(self, process: Process, nursery: trio.Nursery) -> None:
        for key in [*self._clients.keys, HEALED_KEY]:
            nursery.start_soon(self._clients.listen, process, key)

    def _on_stepped(self, process: Process) -> None:
        self.ledger.on_stepped(process, LOCK_KEYS)
        if process.replica.is_repairing:
            raise Violation("No False Alarms", f"{process.node_id} replaces its data, although it is correct")
