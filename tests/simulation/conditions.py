"""Conditions that a cluster must meet after its faults have ended, whether it has replicas or complete nodes."""

from collections.abc import Callable
from typing import Final, NamedTuple

from simulation.interfaces import Cluster
from simulation.invariants import Violation

LEADER_SECONDS: Final = 5.0
SERVE_SECONDS: Final = 8.0
EQUAL_SECONDS: Final = 5.0
STEP_SECONDS: Final = 0.05


class Condition(NamedTuple):
    """Something that must become true within a time limit."""

    text: str
    seconds: float
    is_met: Callable[[], bool]


class Conditions[AnyCluster: Cluster]:
    """The conditions and their errors. A subclass waits for them with its own clock."""

    def __init__(self, cluster: AnyCluster, repair_seconds: float) -> None:
        self._cluster = cluster
        self._repair_seconds = repair_seconds

    def _members_recover(self) -> list[Condition]:
        leader = Condition("one leader that all members follow", LEADER_SECONDS, self._cluster.has_one_leader)
        text = "all lost nodes replaced and all membership changes made"
        return [leader, Condition(text, self._repair_seconds, self._is_repaired), leader]

    def _entries_spread(self) -> Condition:
        return Condition("all members with all entries", EQUAL_SECONDS, self._are_equal)

    def _is_repaired(self) -> bool:
        configuration = self._cluster.configuration()
        if configuration is None or self._cluster.tasks:
            return False
        members = configuration.members
        return all(member.node_id not in self._cluster.lost_ids and member.part != "joining" for member in members)

    def _are_equal(self) -> bool:
        leader, members = self._cluster.leader(), self._cluster.members()
        return leader is not None and all(each.replica.last_applied == leader.log.last_index for each in members)

    def _not_reached(self, condition: str, seconds: float, rule: str = "Heals") -> Violation:
        return Violation(rule, f"not reached within {seconds:g} s after the faults: {condition}: {self._describe()}")

    def _not_served(self, operation: str) -> Violation:
        return Violation("Heals", f"{operation} did not succeed within {SERVE_SECONDS:g} s: {self._describe()}")

    def _describe(self) -> str:
        return self._cluster.describe()
