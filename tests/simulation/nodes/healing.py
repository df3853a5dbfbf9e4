"""Check that the cluster recovers, serves requests and has equal data after the faults have ended."""

from collections.abc import Awaitable, Callable
from functools import partial
from typing import Final

from nacos_core.features.locks.state import Locks
from nacos_core.limits import LOCK_EXPIRY_SECONDS
from simulation.history import History
from simulation.invariants import Violation
from simulation.nodes.clients import SERVICE, NodesClients, check_history, value_of
from simulation.nodes.cluster import NodesCluster
from simulation.nodes.grays import GRAY_KEY, GrayClients
from simulation.nodes.ledger import Ledger
from simulation.nodes.locking import LockClients, check_locks
from simulation.nodes.machine import Process
from simulation.nodes.quotas import QuotaClients
from simulation.nodes.recovery import Recovery
from simulation.nodes.reference_model import PUBLIC

DISCONNECT_SECONDS: Final = 40.0
"""A node needs up to 28 s to notice a connection that has ended in silence."""
RELEASE_SECONDS: Final = 3.0
"""Time until the claims of a connection end that its client has closed."""
CLAIMS_END: Final = "Claims End With Connections"
HEALED_KEY: Final = "healed"
EXPIRY_SECONDS: Final = LOCK_EXPIRY_SECONDS + 1.0


class NodesHealing(Recovery):
    """A sequence of conditions. Each must become true within its time limit."""

    def __init__(
        self,
        cluster: NodesCluster,
        ledger: Ledger,
        history: History,
        clients: NodesClients,
        lockers: LockClients,
        grays: GrayClients,
        quotas: QuotaClients,
    ) -> None:
        super().__init__(cluster)
        self._ledger = ledger
        self._history = history
        self._clients = clients
        self._lockers = lockers
        self._grays = grays
        self._quotas = quotas

    async def check(self) -> None:
        """Raise Violation if the cluster does not recover."""
        await self.wait_for_members()
        self._clients.is_open = self._lockers.is_open = self._grays.is_open = self._quotas.is_open = False
        for node_id in [process.node_id for process in self._cluster.members()]:
            await self.repeat(f"a write at {node_id}", partial(self._call, self._clients.write, node_id, HEALED_KEY))
            await self.repeat(f"a read at {node_id}", partial(self._call, self._clients.read, node_id, HEALED_KEY))
            await self.repeat(f"a lock at {node_id}", partial(self._call, self._lockers.serve, node_id, HEALED_KEY))
            await self.repeat(
                f"a configuration for each client at {node_id}", partial(self._call, self._read_all, node_id, GRAY_KEY)
            )
        await self.wait("no claims of lost connections", DISCONNECT_SECONDS, self._is_nothing_claimed, CLAIMS_END)
        # Restarts and short leases end most claims during the faults. These claims end only with their connections.
        for process in self._cluster.members():
            await self.repeat(f"a claim at {process.node_id}", partial(self._abandon_claim, process.node_id))
        await self.wait("no abandoned claims", RELEASE_SECONDS, self._is_nothing_claimed, CLAIMS_END)
        await self.wait("no expired locks", EXPIRY_SECONDS, self._is_nothing_overdue)
        await self.wait_for_entries()
        self._check_stores()

    async def _call(self, call: Callable[[Process, str], Awaitable[bool]], node_id: str, key: str) -> bool:
        """Call the current process of a node. A node that was asked to stop may still restart after the faults."""
        process = self._cluster.hosts[node_id].process
        return process is not None and await call(process, key)

    async def _abandon_claim(self, node_id: str) -> bool:
        process = self._cluster.hosts[node_id].process
        return process is not None and await self._lockers.abandon_claim(process)

    async def _read_all(self, process: Process, key: str) -> bool:
        return await self._grays.read_all(process)

    def _is_nothing_claimed(self) -> bool:
        leader = self._cluster.leader()
        return leader is not None and not leader.node.state_machine[Locks].links()

    def _is_nothing_overdue(self) -> bool:
        """Return whether all expired locks were removed. The leader removes them through the log."""
        leader = self._cluster.leader()
        return leader is not None and all(
            leader.node.log_clock.read_stamp() < held.until_ms
            for held in self._ledger.state_at(leader.replica.last_applied).locks.values()
        )

    def _check_stores(self) -> None:
        """Check that all members and their listeners have the state of the log, with every acknowledged write."""
        check_history(self._history, self._ledger)
        check_locks(self._history, self._ledger)
        values = self._ledger.state.values
        members = self._cluster.members()
        first = members[0]
        for process in members:
            self._quotas.check(self._ledger, process)
            if process.node.identity.cluster_id != first.node.identity.cluster_id:
                raise Violation("Heals", f"{process.node_id} lost its cluster id")
            notified = self._clients.notified.get((process.node_id, process.host.incarnation), {})
            for key in [*self._clients.keys, HEALED_KEY]:
                view, of_first = process.node.config.get(key), first.node.config.get(key)
                value = value_of(view)
                if value != values.get((PUBLIC, key), 0):
                    raise Violation(
                        "Heals", f"{process.node_id} has {value} for {key}, the log has {values.get((PUBLIC, key), 0)}"
                    )
                if view is not None and of_first is not None and view.md5 != of_first.md5:
                    raise Violation("Heals", f"{process.node_id} has a different md5 for {key}")
                if notified.get(key, 0) != value:
                    raise Violation(
                        "Listeners Hear",
                        f"{process.node_id} last notified {notified.get(key)} for {key}, but has {value}",
                    )
            if process.node.naming.list(SERVICE).hosts != first.node.naming.list(SERVICE).hosts:
                raise Violation("Heals", f"{process.node_id} and {first.node_id} have different instances")
