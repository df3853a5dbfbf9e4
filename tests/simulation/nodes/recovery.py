"""Wait for the recovery of a cluster of complete nodes after its faults have ended."""

from collections.abc import Awaitable, Callable
from typing import Final

import trio

from simulation.conditions import SERVE_SECONDS, STEP_SECONDS, Conditions
from simulation.nodes.cluster import NodesCluster

REPAIR_SECONDS: Final = 20.0


class Recovery(Conditions[NodesCluster]):
    """Conditions that must become true within their time limits."""

    def __init__(self, cluster: NodesCluster) -> None:
        super().__init__(cluster, REPAIR_SECONDS)

    async def wait_for_members(self) -> None:
        """Wait until all members run and follow one leader."""
        for condition in self._members_recover():
            await self.wait(*condition)

    async def wait_for_entries(self) -> None:
        """Wait until all members have applied the whole log."""
        await self.wait(*self._entries_spread())

    async def wait(self, condition: str, seconds: float, is_so: Callable[[], bool], rule: str = "Heals") -> None:
        """Wait until ``is_so`` returns True. Raise a Violation of ``rule`` after ``seconds``."""
        end = trio.current_time() + seconds
        while not is_so():
            if trio.current_time() >= end:
                raise self._not_reached(condition, seconds, rule)
            await trio.sleep(STEP_SECONDS)

    async def repeat(self, operation: str, attempt: Callable[[], Awaitable[bool]]) -> None:
        """Repeat ``attempt`` until it returns True."""
        end = trio.current_time() + SERVE_SECONDS
        while not await attempt():
            if trio.current_time() >= end:
                raise self._not_served(operation)
            await trio.sleep(STEP_SECONDS)

    def _is_repaired(self) -> bool:
        configuration, hosts = self._cluster.configuration(), self._cluster.hosts
        if configuration is None or not super()._is_repaired():
            return False
        members = configuration.members
        return all(each.node_id in hosts and hosts[each.node_id].address == each.address for each in members)

    def _are_equal(self) -> bool:
        members = self._cluster.members()
        return bool(members) and all(process.node.is_serving for process in members) and super()._are_equal()

    def _describe(self) -> str:
        to_do = ", ".join(task.description for task in self._cluster.tasks) or "nothing"
        return f"{self._cluster.describe()}; to do: {to_do}"
