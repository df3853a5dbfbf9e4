"""One simulation: a cluster, its clients, its faults and the report."""

from dataclasses import dataclass, field
from random import Random
from typing import Final

from simulation.clients import ClientProfile, Clients
from simulation.cluster import Cluster
from simulation.disks import DiskProfile
from simulation.faults import FaultProfile, Faults
from simulation.healing import Healing
from simulation.history import History
from simulation.invariants import Invariants
from simulation.links import LinkProfile
from simulation.node import NodeProfile
from simulation.result import RunResult
from simulation.timeline import Timeline, Trace

CALLS_PER_SECOND_MIN: Final = 100 / 30
"""A run makes at least 100 calls in 30 simulated seconds."""


@dataclass(frozen=True, slots=True)
class Profile:
    """Configuration of a simulated cluster and its faults."""

    links: LinkProfile = field(default_factory=LinkProfile)
    node: NodeProfile = field(default_factory=NodeProfile)
    clients: ClientProfile = field(default_factory=ClientProfile)
    faults: FaultProfile = field(default_factory=FaultProfile)

    @staticmethod
    def from_rng(rng: Random) -> Profile:
        """Choose random links (near or far, good or bad), disks (fast or slow) and snapshot intervals."""
        near = rng.choice([0.0002, 0.001, 0.005])
        links = LinkProfile(
            delay_min_seconds=near,
            delay_max_seconds=near * rng.choice([2, 5, 10]),
            loss=rng.choice([0.0, 0.0, 0.01, 0.05]),
            duplication=rng.choice([0.0, 0.0, 0.02]),
            is_ordered=rng.random() < 0.5,
        )
        disk = DiskProfile(0.0002, rng.choice([0.001, 0.005, 0.02]))
        node = NodeProfile(
            disk=disk,
            snapshot_log_bytes=rng.choice([1024, 4096, 1 << 20]),
            trailing_entries_count=rng.choice([0, 5, 50]),
        )
        return Profile(links=links, node=node)


@dataclass(slots=True)
class Report(RunResult):
    """Result of a seed, with the numbers of responses and elections."""

    answered_count: int = 0
    unknown_count: int = 0
    elections_count: int = 0
    history: History = field(default_factory=History)


class Simulation:
    """A cluster that runs for ``seconds`` with faults, and then without faults until it has recovered.

    Args:
        profile: None: chosen by the seed.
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
        self.seed = seed
        self.seconds = seconds
        self.trace = trace
        self.timeline = Timeline(seed, trace)
        self.profile = profile or Profile.from_rng(self.timeline.rng("profile"))
        self.invariants = Invariants()
        self.cluster = Cluster(self.timeline, self.profile.links, self.profile.node, nodes_count, self.invariants)
        self.clients = Clients(self.timeline, self.profile.clients, self.cluster.processes, self.invariants.on_refused)
        self.faults = Faults(self.cluster, self.profile.faults)

    def run(self) -> Report:
        """Run the simulation until its end or the first violation."""
        report = Report(self.seed, history=self.clients.history, faults=self.faults.counts)
        with report.record_result(self.timeline, self.trace):
            self.cluster.start()
            self.timeline.run_until(self.seconds)
            # If faults left the clients little to do, continue until they have made enough calls.
            while (
                self.clients.calls_count < self.seconds * CALLS_PER_SECOND_MIN and self.timeline.now < 2 * self.seconds
            ):
                self.timeline.run_until(self.timeline.now + 1)
            self.timeline.run_until(self.faults.stop())
            Healing(self.cluster, self.clients).check()
        report.messages_count = self.cluster.links.sent_count
        report.calls_count = self.clients.calls_count
        report.answered_count = self.clients.answered_count
        report.unknown_count = self.clients.unknown_count
        report.elections_count = self.invariants.elections_count
        return report
