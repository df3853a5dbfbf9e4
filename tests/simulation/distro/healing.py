"""Check that all nodes agree and have correct lists after the faults have ended."""

from collections.abc import Sequence
from typing import Final

from nacos_core import limits
from nacos_core._core import Hub
from simulation.distro.clients import Client, Subscriber
from simulation.distro.cluster import Cluster
from simulation.distro.facts import Facts, Key
from simulation.distro.invariants import GONE_ADDRESS_SECONDS
from simulation.distro.node import Listing, Process, Shown
from simulation.invariants import Violation

STEP_SECONDS: Final = 0.2
QUIET_SECONDS: Final = 25.0
"""Observation time at the end. Clients start no new actions."""
CONVERGED_SECONDS: Final = 3 * limits.DISTRO_VERIFY_SECONDS


class Healing:
    """The final checks of a run."""

    def __init__(
        self,
        cluster: Cluster,
        facts: Facts,
        publishers: Sequence[Client],
        subscribers: Sequence[Subscriber],
        services: tuple[str, ...],
    ) -> None:
        self.converged_seconds = 0.0
        self._cluster = cluster
        self._facts = facts
        self._publishers = publishers
        self._subscribers = subscribers
        self._services = services

    def check(self) -> None:
        """Raise Violation if the cluster does not recover."""
        for client in (*self._publishers, *self._subscribers):
            client.is_idle = True
        timeline = self._cluster.timeline
        begun = timeline.now
        reason = before = ""
        while timeline.now < begun + QUIET_SECONDS:
            timeline.run_until(timeline.now + STEP_SECONDS)
            difference = self._difference()
            # Ignore a difference that is seen only once: its change is still in transit.
            if difference and difference == before:
                self.converged_seconds = timeline.now - begun
                reason = difference
            before = difference
        if self.converged_seconds > CONVERGED_SECONDS:
            raise Violation("Converges", f"{self.converged_seconds:.1f} s after the faults: {reason}")
        timeline.run_until(begun + GONE_ADDRESS_SECONDS + 5.0)
        self._check_truth()

    def _difference(self) -> str:
        """Return a difference between two nodes, in the records of running nodes or in lists of live instances."""
        processes = self._cluster.processes()
        if not all(process.is_serving for process in processes):
            return "not all nodes serve"
        incarnations = {(process.node_id, process.incarnation) for process in processes}
        first = processes[0]
        for process in processes[1:]:
            for one, other in ((first, process), (process, first)):
                for owner in one.hub.distro.owners():
                    if (owner.node_id, owner.incarnation) in incarnations and owner.digest != self._digest(
                        other.hub, owner.node_id, owner.incarnation
                    ):
                        return f"{one.node_id} and {other.node_id} differ in {owner.node_id}/{owner.incarnation}"
            for service in self._services:
                if self._living(process, service) != self._living(first, service):
                    return f"{first.node_id} and {process.node_id} have different lists of {service}"
        return ""

    def _living(self, process: Process, service: str) -> Listing:
        listing = process.lists.get(service, {})
        living = {address: shown for address, shown in listing.items() if not self._facts.is_over((service, address))}
        # After a clock jump, an older registration of a dead node may hide the newer one until it is dropped.
        if self._cluster.has_jumped:
            return {address: Shown(0, shown.healthy) for address, shown in living.items()}
        return {address: self._skip_late_read((service, address), shown) for address, shown in living.items()}

    def _skip_late_read(self, key: Key, shown: Shown) -> Shown:
        """Return the registration that one of an ended node hides, because that node has read it after a pause.

        Each node drops the old one at the end of its own grace period, so they differ for a moment.
        """
        facts, live = self._facts, self._facts.live(key)
        if live is None or shown.version >= live.version or facts.accepted_at.get(shown.version, 0.0) <= live.since:
            return shown
        running = {(each.node_id, each.incarnation) for each in self._cluster.processes()}
        return shown if facts.owners[shown.version] in running else Shown(live.version, shown.healthy)

    @staticmethod
    def _digest(hub: Hub, node_id: str, incarnation: int) -> bytes:
        found = [
            each.digest for each in hub.distro.owners() if (each.node_id, each.incarnation) == (node_id, incarnation)
        ]
        return found[0] if found else bytes(16)

    def _check_truth(self) -> None:
        truth = self._facts.truth(self._services)
        for process in self._cluster.processes():
            self._cluster.checker.sharing.check_truth(process)
            for service in self._services:
                listing = process.lists.get(service, {})
                self._compare("Lists Are True", f"{process.node_id} lists", service, listing, truth[service])
                if not all(shown.healthy for shown in listing.values()):
                    raise Violation(
                        "Lists Are True", f"{process.node_id} lists unhealthy instances in {service}: {listing}"
                    )
        for subscriber in self._subscribers:
            for service in self._services:
                listing = subscriber.lists.get(service, {})
                self._compare("Subscribers Know", f"{subscriber.name} last received", service, listing, truth[service])

    def _compare(self, rule: str, subject: str, service: str, listing: Listing, truth: dict[str, int]) -> None:
        versions = {address: shown.version for address, shown in listing.items()}
        for address in versions:
            live = self._facts.live((service, address))
            is_doubtful = self._cluster.has_jumped or (live is not None and live.since < self._cluster.ended_at)
            if live is not None and live.is_address and is_doubtful:
                # The only node that knew this version may have ended since, and heartbeats do not contain it.
                versions[address] = truth[address]
        if versions != truth:
            raise Violation(rule, f"{subject} {versions} in {service}, correct is {truth}")
