"""One simulation of reviews, rollouts, applies and webhooks: a cluster, its users, its faults and the report."""

from dataclasses import replace
from typing import Final
from unittest import mock

import trio

from nacos_core.features.accounts import passwords
from nacos_core.features.accounts.state import Accounts
from simulation.changes.applies import Applies
from simulation.changes.journal import AGREE, Journal, check_digests
from simulation.changes.reviews import Reviews
from simulation.changes.rollouts import ADDRESSES, Rollouts
from simulation.changes.sockets import SimulatedSockets
from simulation.changes.users import PASSWORD, User
from simulation.changes.webhooks import RECEIVER_IP, Receiver
from simulation.conditions import SERVE_SECONDS
from simulation.invariants import Violation
from simulation.nodes.calls import Calls
from simulation.nodes.cluster import NodesCluster
from simulation.nodes.faults import NodesFaults
from simulation.nodes.machine import Process
from simulation.nodes.recovery import Recovery
from simulation.nodes.runner import Runner
from simulation.timeline import Trace
from simulation.world import Profile, Report

SETTINGS: Final = {"auth": "console", "admin_password": PASSWORD, "webhook_networks": RECEIVER_IP}
"""People log in, and applications need not."""


class ChangesSimulation(Runner):
    """A cluster of complete nodes whose users work for ``seconds`` with faults. The last checks follow its recovery.

    Args:
        profile: None: chosen by the seed. Its clients are ignored.
        trace: receives a line per event; None is faster.
    """

    def __init__(
        self,
        seed: int,
        *,
        nodes_count: int = 3,
        seconds: float = 30.0,
        profile: Profile | None = None,
        trace: Trace | None = None,
    ) -> None:
        super().__init__(seed, nodes_count, trace)
        profile = profile or self.profile
        self.profile = replace(profile, node=replace(profile.node, settings=SETTINGS))
        self.seconds = seconds
        self.journal = Journal()

    def run(self) -> Report:
        """See ``Runner.run``. Passwords get cheap hashes, because the real ones would take most of the time."""
        with mock.patch.object(passwords, "MEMORY_KIB", 64):
            return super().run()

    async def _play(self, cluster: NodesCluster, nursery: trio.Nursery) -> None:
        trio.socket.set_custom_socket_factory(SimulatedSockets())
        report, calls = self._report, Calls(self.timeline)
        try:
            await self._prepare(cluster, calls, nursery)
            faults, is_over = NodesFaults(cluster, self.profile.faults), trio.Event()
            report.faults = faults.counts
            async with trio.open_nursery() as users:
                for part in (self.reviews, self.applies, self.rollouts):
                    users.start_soon(part.run, is_over)
                await trio.sleep(self.seconds)
                is_over.set()
                self.receiver.is_reliable = True
                await trio.sleep_until(faults.stop())
                await Recovery(cluster).wait_for_members()
            await self._check(cluster)
        finally:
            report.calls_count = calls.count
            report.answered_count = calls.answered_count
            report.unknown_count = calls.unknown_count

    async def _prepare(self, cluster: NodesCluster, calls: Calls, nursery: trio.Nursery) -> None:
        administrator = User("nacos", cluster, calls)
        writers = [User(name, cluster, calls) for name in ("ann", "bob", "eve", "pipeline1", "pipeline2", "operator")]
        author, reviewers, pipelines, operator = writers[0], writers[1:3], writers[3:5], writers[5]
        self.reviews = Reviews(self.journal, administrator, author, reviewers)
        self.applies = Applies(self.journal, pipelines)
        self.rollouts = Rollouts(self.journal, cluster, operator)
        self.receiver = Receiver(self.journal, cluster)
        nursery.start_soon(self.receiver.serve)
        recovery = Recovery(cluster)
        await recovery.wait_for_members()
        await recovery.wait("an administrator", SERVE_SECONDS, lambda: _has_administrator(cluster))
        await administrator.log_in()
        await administrator.add_writers(writers)
        await self.receiver.prepare(administrator)
        await self.reviews.prepare()
        await self.applies.prepare()
        await self.rollouts.publish()
        for ip in ADDRESSES:
            nursery.start_soon(self.rollouts.applications.run, ip)

    async def _check(self, cluster: NodesCluster) -> None:
        recovery = Recovery(cluster)
        await recovery.wait_for_entries()
        check_digests(cluster.members())
        await self.rollouts.check()
        await self.reviews.check()
        self.applies.check()
        await self.receiver.check(self.reviews.closed, self.rollouts.ended)
        await recovery.wait_for_entries()
        check_digests(cluster.members())

    def _on_stepped(self, process: Process) -> None:
        if process.replica.is_repairing:
            raise Violation(AGREE, f"{process.node_id} has found that it differs from the other members")
        if not process.recorder.notes:
            return
        for change in self.journal.read(process):
            self.reviews.on_change(change)
            self.rollouts.on_change(change)
        self.applies.check_member(process)


def _has_administrator(cluster: NodesCluster) -> bool:
    return all(each.node.state_machine[Accounts].administrator is not None for each in cluster.members())
