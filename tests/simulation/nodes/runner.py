"""Run a cluster of complete nodes under the seeded scheduler, and check Raft's invariants after each step of a task."""

import logging
import zlib
from abc import abstractmethod
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

import trio

from nacos_core.consensus.peers.declarations import NoticeEnvelope, name_of, unpack
from nacos_core.consensus.peers.frames import FrameReader
from nacos_core.consensus.peers.protocol import PROTOCOL, Notify
from nacos_core.consensus.sites.guard import WithLineage
from nacos_core.errors import FrameError
from simulation.invariants import Invariants, Violation
from simulation.links import describe
from simulation.nodes.cluster import NodesCluster
from simulation.nodes.machine import CLIENT_PORT, GRPC_PORT, Process, current_process
from simulation.nodes.network import End, Wiring
from simulation.nodes.scheduling import TrioTimeline, run
from simulation.timeline import Trace
from simulation.world import Profile, Report

HANDSHAKE_SENDS: Final = 2
"""Number of sends of each side before the first frame."""

_FRAME_TYPE: Final = PROTOCOL.frame_type()


class Runner(trio.abc.Instrument):
    """Base of the simulations of complete nodes. A subclass adds clients and faults in ``_play``."""

    def __init__(self, seed: int, nodes_count: int, trace: Trace | None) -> None:
        self.seed = seed
        self.trace = trace
        self.timeline = TrioTimeline(seed, trace)
        self.profile = Profile.from_rng(self.timeline.rng("profile"))
        self.invariants = Invariants()
        self._nodes_count = nodes_count
        self._violation: Violation | None = None
        self._report = Report(seed)
        self._scope = trio.CancelScope()
        self._sends_counts: dict[End, int] = {}
        self._readers: dict[End, FrameReader] = {}

    def run(self) -> Report:
        """Run the simulation until its end or the first violation. It must not be called from a trio task."""
        report = self._report
        with report.record_result(self.timeline, self.trace):
            with _quiet():
                run(self._run_cluster, self.timeline.rng("scheduling"), self)
            if self._violation is not None:
                raise self._violation
        report.elections_count = self.invariants.elections_count
        return report

    def after_task_step(self, task: trio.lowlevel.Task) -> None:
        """Implement ``trio.abc.Instrument``: check the node that the task belongs to."""
        process = task.context.get(current_process)
        if process is None or not process.is_alive or self._violation is not None:
            return
        process.wake_sync()
        try:
            self.invariants.on_stepped(process)
            self._on_stepped(process)
        except Violation as violation:
            # trio only logs exceptions of instruments, so store the violation and cancel the run.
            self._violation = violation
            self._scope.cancel()

    @abstractmethod
    async def _play(self, cluster: NodesCluster, nursery: trio.Nursery) -> None:
        """Use the cluster, whose nodes are about to start. The tasks in ``nursery`` are cancelled afterwards."""

    def _on_ready(self, process: Process, nursery: trio.Nursery) -> None:
        """Handle a node that now serves. The tasks in ``nursery`` end with it."""

    def _on_stepped(self, process: Process) -> None:
        """Check a node after a step of one of its tasks."""

    async def _run_cluster(self) -> None:
        wiring = Wiring(self.timeline, self.profile.links, self._sent)
        with self._scope:
            async with trio.open_nursery() as nursery:
                nursery.start_soon(self.timeline.run)
                cluster = self._cluster = NodesCluster(
                    timeline=self.timeline,
                    wiring=wiring,
                    profile=self.profile.node,
                    nodes_count=self._nodes_count,
                    invariants=self.invariants,
                    nursery=nursery,
                    on_ready=self._on_ready,
                )
                try:
                    await self._play(cluster, nursery)
                finally:
                    self.timeline.now = trio.current_time()
                    self._report.messages_count = wiring.sent_count
                    for process in cluster.processes():
                        process.abandon()
                nursery.cancel_scope.cancel()

    def _sent(self, end: End, data: bytes) -> None:
        """Pass the messages between members to the invariants."""
        if end.port.address.port in (CLIENT_PORT, GRPC_PORT):
            return
        is_traced = self.timeline.is_traced
        if is_traced:
            self.timeline.note(end.owner, f"-> {end.peer} {len(data)}B {zlib.crc32(data):08x}")
        host = self._cluster.hosts.get(end.owner)
        sends_count = self._sends_counts[end] = self._sends_counts.get(end, 0) + 1
        if sends_count <= HANDSHAKE_SENDS or host is None or host.process is None:
            return
        if end not in self._readers:
            self._readers[end] = FrameReader(_FRAME_TYPE)
        try:
            frames = list(self._readers[end].feed(data))
        except FrameError:
            return  # the last message of a handshake that was refused
        for frame in frames:
            if type(frame) is Notify:
                message = frame.message
                if type(message) is NoticeEnvelope and message.name == name_of(WithLineage):
                    message = unpack(message.body, WithLineage).message
                if is_traced:
                    self.timeline.note(end.owner, f"-> {end.peer} {describe(message)}")
                self.invariants.on_sending(host.process, end.peer, message)


@contextmanager
def _quiet() -> Iterator[None]:
    """Silence the log of the nodes, which mostly reports crashed peers."""
    logger = logging.getLogger("nacos_core")
    before = logger.level
    logger.setLevel(logging.CRITICAL)
    try:
        yield
    finally:
        logger.setLevel(before)
