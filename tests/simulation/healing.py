"""Check that the cluster recovers and serves requests after the faults have ended."""

from collections.abc import Callable
from typing import Final

from simulation.clients import Clients, ReadCall, WriteCall
from simulation.cluster import Cluster
from simulation.conditions import SERVE_SECONDS, STEP_SECONDS, Conditions
from simulation.invariants import Violation
from simulation.node import Process

REPAIR_SECONDS: Final = 15.0


class Healing(Conditions[Cluster]):
    """A sequence of conditions. Each must become true within its time limit."""

    def __init__(self, cluster: Cluster, clients: Clients) -> None:
        super().__init__(cluster, REPAIR_SECONDS)
        self._clients = clients

    def check(self) -> None:
        """Raise Violation if the cluster does not recover."""
        for condition in self._members_recover():
            self._wait(*condition)
        self._clients.is_open = False
        self._serve()
        self._wait(*self._entries_spread())
        self._check_states()

    def _wait(self, condition: str, seconds: float, is_so: Callable[[], bool]) -> None:
        timeline = self._cluster.timeline
        end = timeline.now + seconds
        while not is_so():
            if timeline.now >= end:
                raise self._not_reached(condition, seconds)
            timeline.run_until(timeline.now + STEP_SECONDS)

    def _serve(self) -> None:
        """Write and read linearizably at every member."""
        for process in self._cluster.members():
            self._try_until_done(f"a write at {process.node_id}", self._writer(process))
            self._try_until_done(f"a read at {process.node_id}", self._reader(process))

    def _writer(self, process: Process) -> Callable[[], WriteCall]:
        return lambda: self._clients.write(process, "healed", lambda: None)

    def _reader(self, process: Process) -> Callable[[], ReadCall]:
        return lambda: self._clients.read(process, "healed", lambda: None)

    def _try_until_done(self, operation: str, begin: Callable[[], WriteCall | ReadCall]) -> None:
        timeline = self._cluster.timeline
        end = timeline.now + SERVE_SECONDS
        call = begin()
        while not call.is_done:
            if timeline.now >= end:
                raise self._not_served(operation)
            timeline.run_until(timeline.now + STEP_SECONDS / 10)
            if call.is_answered and not call.is_done:
                call = begin()

    def _are_equal(self) -> bool:
        return self._cluster.has_one_leader() and super()._are_equal()

    def _check_states(self) -> None:
        """Check that all members have the same state, with every acknowledged write."""
        members = self._cluster.members()
        first = members[0].registers
        for process in members:
            registers = process.registers
            if (registers.values, registers.position, registers.digest) != (first.values, first.position, first.digest):
                raise Violation("Heals", f"{process.node_id} and {members[0].node_id} hold different states")
            if registers.position < self._clients.known_position:
                raise Violation("Heals", f"{process.node_id} has lost acknowledged operations")
