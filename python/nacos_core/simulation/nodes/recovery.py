"""Wait for the recovery of a cluster of complete nodes after its faults have ended."""

from collections.abc import Awaitable, Callable
from typing import Final

import trio

from nacos_core.simulation.healing import EQUAL_SECONDS, LEADER_SECONDS, SERVE_SECONDS, STEP_SECONDS
from nacos_core.simulation.invariants import Violation
from nacos_core.simulation.nodes.cluster import NodesCluster

REPAIR_SECONDS: Final = 20.0


class Recovery:
    """Conditions that must become true within their time limits."""

    def __init__(self, cluster: NodesCluster) -> None:
        self._cluster = cluster

    async def wait_for_members(self) -> None:
        """Wait until all members run and follow one leader."""
        await self.wait("one leader that all members follow", LEADER_SECONDS, self._cluster.has_one_leader)
        await self.wait("all lost nodes replaced and all membership changes made", REPAIR_SECONDS, self._is_repaired)
        await self.wait("one leader that all members follow", LEADER_SECONDS, self._cluster.has_one_leader)

    async def wait_for_entries(self) -> None:
        """Wait until all members have applied the whole log."""
        await self.wait("all members with all entries", EQUAL_SECONDS, self._are_equal)

    async def wait(self, condition: str, seconds: float, is_so: Callable[[], bool], rule: str = "Heals") -> None:
        """Wait until ``is_so`` returns True. Raise a Violation of ``rule`` after ``seconds``."""
        end = trio.current_time() + seconds
        while not is_so():
            if trio.current_time() >= end:
                text = f"not reached within {seconds:g} s after the faults: {condition}"
                raise Violation(rule, f"{text}: {self._describe()}")
            await trio.sleep(STEP_SECONDS)

    async def repeat(self, operation: str, attempt: Callable[[], Awaitable[bool]]) -> None:
        """Repeat ``attempt`` until it returns True."""
        end = trio.current_time() + SERVE_SECONDS
        while not await attempt():
            if trio.current_time() >= end:
                raise Violation("Heals", f"{operation} did not succeed within {SERVE_SECONDS:g} s: {self._describe()}")
            await trio.sleep(STEP_SECONDS)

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

    def _describe(self) -> str:
        to_do = ", ".join(task.description for task in self._cluster.tasks) or "nothing"
        return f"{self._cluster.describe()}; to do: {to_do}"
