"""One simulation: a cluster, its clients, its faults and the report."""

from dataclasses import dataclass, field
from random import Random

from simulation.distro.clients import SERVICES, ClientProfile, GrpcPublisher, HttpPublisher, Subscriber
from simulation.distro.cluster import Cluster
from simulation.distro.facts import Facts
from simulation.distro.faults import FaultProfile, Faults
from simulation.distro.healing import Healing
from simulation.distro.http_workers import HttpWorkers
from simulation.distro.node import NodeProfile
from simulation.distro.workers import Worker
from simulation.links import LinkProfile
from simulation.result import RunResult
from simulation.timeline import Timeline, Trace


@dataclass(frozen=True, slots=True)
class DistroProfile:
    """Configuration of a simulated cluster and its faults."""

    links: LinkProfile = field(default_factory=LinkProfile)
    node: NodeProfile = field(default_factory=NodeProfile)
    clients: ClientProfile = field(default_factory=ClientProfile)
    faults: FaultProfile = field(default_factory=FaultProfile)

    @staticmethod
    def from_rng(rng: Random) -> DistroProfile:
        """Choose random links (near or far, good or bad), clients, and fault intervals."""
        near = rng.choice([0.0002, 0.001, 0.02])
        links = LinkProfile(
            delay_min_seconds=near,
            delay_max_seconds=near * rng.choice([2, 5]),
            loss=rng.choice([0.0, 0.0, 0.0, 0.02]),
            duplication=rng.choice([0.0, 0.0, 0.02]),
            is_ordered=rng.random() < 0.7,
        )
        connections_count, addresses_count = rng.choice([3, 6, 10]), rng.choice([2, 5, 8])
        # Few clients pause less, so that every run has at least 50 calls.
        pause_seconds = min(rng.choice([1.0, 4.0, 12.0]), 1.25 * (connections_count + addresses_count))
        clients = ClientProfile(
            connections_count=connections_count,
            addresses_count=addresses_count,
            workers_count=5,
            pause_seconds=pause_seconds,
        )
        faults = FaultProfile(pause_seconds=rng.choice([1.5, 3.0, 6.0]), lasting_seconds=rng.choice([5.0, 20.0, 40.0]))
        return DistroProfile(links=links, clients=clients, faults=faults)


@dataclass(slots=True)
class DistroReport(RunResult):
    """Result of a seed, with the numbers of pushes and repairs."""

    pushes_count: int = 0
    repairs_count: int = 0
    converged_seconds: float = 0.0
    """Time from the end of the faults until all nodes permanently had equal digests and lists."""


class DistroSimulation:
    """A cluster that runs for ``seconds`` with faults, and then without faults until all nodes agree.

    Args:
        profile: None: chosen by the seed.
        trace: receives a line per event; None is faster.
    """

    def __init__(
        self,
        seed: int,
        *,
        nodes_count: int = 3,
        seconds: float = 60.0,
        profile: DistroProfile | None = None,
        trace: Trace | None = None,
    ) -> None:
        self.seed = seed
        self.seconds = seconds
        self.trace = trace
        self.timeline = timeline = Timeline(seed, trace)
        self.profile = profile = profile or DistroProfile.from_rng(timeline.rng("profile"))
        self.facts = facts = Facts(timeline)
        self.cluster = cluster = Cluster(
            timeline, profile.links, profile.node, nodes_count=nodes_count, facts=facts, services=SERVICES
        )
        settings = profile.clients
        self.publishers = [
            GrpcPublisher(cluster, facts, f"grpc{number}", settings, f"10.0.1.{number}")
            for number in range(1, settings.connections_count + 1)
        ]
        self.addresses = [
            HttpPublisher(cluster, facts, f"http{number}", settings, f"10.0.2.{number}")
            for number in range(1, settings.addresses_count + 1)
        ]
        self.subscribers = [
            Subscriber(cluster, facts, f"subscriber{number}", settings)
            for number in range(1, settings.subscribers_count + 1)
        ]
        workers = [
            Worker(cluster, facts, f"worker{number}", settings) for number in range(1, settings.workers_count + 1)
        ]
        pools = [
            HttpWorkers(cluster, facts, f"pool{number}", f"10.0.4.{number}")
            for number in range(1, settings.shared_addresses_count + 1)
        ]
        self.faults = Faults(cluster, profile.faults, seconds)
        self.healing = Healing(
            cluster, facts, [*self.publishers, *self.addresses, *workers, *pools], self.subscribers, SERVICES
        )

    def run(self) -> DistroReport:
        """Run the simulation until its end or the first violation."""
        report = DistroReport(self.seed, faults=self.faults.counts)
        with report.record_result(self.timeline, self.trace):
            self.cluster.start()
            self.timeline.run_until(self.seconds)
            self.faults.stop()
            self.healing.check()
        report.messages_count = self.cluster.network.links.sent_count
        report.calls_count = self.cluster.operations_count
        report.pushes_count = self.cluster.pushes_count
        report.repairs_count = self.cluster.repairs_count
        report.converged_seconds = self.healing.converged_seconds
        return report
