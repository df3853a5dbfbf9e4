"""Check that the cluster recovers, serves requests and has equal data after the faults have ended."""

from collections.abc import Awaitable, Callable
from functools import partial
from typing import Final

import trio

from nacos_core.features.locks.state import Locks
from nacos_core.limits import LOCK_EXPIRY_SECONDS
from nacos_core.simulation.healing import EQUAL_SECONDS, LEADER_SECONDS, SERVE_SECONDS, STEP_SECONDS
from nacos_core.simulation.history import History
from nacos_core.simulation.invariants import Violation
from nacos_core.simulation.nodes.clients import SERVICE, NodesClients, check_history, value_of
from nacos_core.simulation.nodes.cluster import NodesCluster
from nacos_core.simulation.nodes.grays import GRAY_KEY, GrayClients
from nacos_core.simulation.nodes.ledger import Ledger
from nacos_core.simulation.nodes.locking import LockClients, check_locks
from nacos_core.simulation.nodes.machine import Process
from nacos_core.simulation.nodes.quotas import QuotaClients
from nacos_core.simulation.nodes.reference_model import PUBLIC

REPAIR_SECONDS: Final = 20.0
DISCONNECT_SECONDS: Final = 40.0
"""A node needs up to 28 s to notice a connection that has ended in silence."""
HEALED_KEY: Final = "healed"
EXPIRY_SECONDS: Final = LOCK_EXPIRY_SECONDS + 1.0


class NodesHealing:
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
        self._cluster = cluster
        self._ledger = ledger
        self._history = history
        self._clients = clients
        self._lockers = lockers
        self._grays = grays
        self._quotas = quotas

    async def check(self) -> None:
        """Raise Violation if the cluster does not recover."""
        await self._wait("one leader that all members follow", LEADER_SECONDS, self._cluster.has_one_leader)
        await self._wait("all lost nodes replaced and all membership changes made", REPAIR_SECONDS, self._is_repaired)
        await self._wait("one leader that all members follow", LEADER_SECONDS, self._cluster.has_one_leader)
        self._clients.is_open = self._lockers.is_open = self._grays.is_open = self._quotas.is_open = False
        for node_id in [process.node_id for process in self._cluster.members()]:
            await self._try(f"a write at {node_id}", partial(self._call, self._clients.write, node_id, HEALED_KEY))
            await self._try(f"a read at {node_id}", partial(self._call, self._clients.read, node_id, HEALED_KEY))
            await self._try(f"a lock at {node_id}", partial(self._call, self._lockers.serve, node_id, HEALED_KEY))
            await self._try(
                f"a configuration for each client at {node_id}", partial(self._call, self._read_all, node_id, GRAY_KEY)
            )
        await self._wait("no locks of closed connections", DISCONNECT_SECONDS, self._is_nothing_claimed)
        await self._wait("no expired locks", EXPIRY_SECONDS, self._is_nothing_overdue)
        await self._wait("all members with all entries", EQUAL_SECONDS, self._are_equal)
        self._check_stores()

    async def _wait(self, condition: str, seconds: float, is_so: Callable[[], bool]) -> None:
        end = trio.current_time() + seconds
        while not is_so():
            if trio.current_time() >= end:
                raise Violation(
                    "Heals", f"not reached within {seconds:g} s after the faults: {condition}: {self._describe()}"
                )
            await trio.sleep(STEP_SECONDS)

    async def _try(self, operation: str, attempt: Callable[[], Awaitable[bool]]) -> None:
        end = trio.current_time() + SERVE_SECONDS
        while not await attempt():
            if trio.current_time() >= end:
                raise Violation("Heals", f"{operation} did not succeed within {SERVE_SECONDS:g} s: {self._describe()}")
            await trio.sleep(STEP_SECONDS)

    async def _call(self, call: Callable[[Process, str], Awaitable[bool]], node_id: str, key: str) -> bool:
        """Call the current process of a node. A node that was asked to stop may still restart after the faults."""
        process = self._cluster.hosts[node_id].process
        return process is not None and await call(process, key)

    async def _read_all(self, process: Process, key: str) -> bool:
        return await self._grays.read_all(process)

    def _is_repaired(self) -> bool:
        configuration = self._cluster.configuration()
        if configuration is None or self._cluster.tasks:
            return False
        return all(
            member.part != "joining"
            and member.node_id not in self._cluster.lost_ids
            and (host := self._cluster.hosts.get(member.node_id)) is not None
            and host.address == member.address
            for member in configuration.members
        )

    def _are_equal(self) -> bool:
        leader, members = self._cluster.leader(), self._cluster.members()
        return (
            leader is not None
            and bool(members)
            and all(
                process.node.is_ready and process.replica.last_applied == leader.log.last_index for process in members
            )
        )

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

    def _describe(self) -> str:
        to_do = ", ".join(task.description for task in self._cluster.tasks) or "nothing"
        return f"{self._cluster.describe()}; to do: {to_do}"
