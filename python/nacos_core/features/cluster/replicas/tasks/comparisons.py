"""Comparisons of the replicated state between members, and the repair of a member that differs.

The leader names the last index of its log, which no member has passed yet. Each member freezes its state when it has
applied that entry, and computes the digests in a thread. The leader judges the reports (``verdicts``) and sends the
verdict to all. Nothing is written to the log, so an idle cluster is compared too.
"""

import logging
from collections.abc import Callable
from typing import TYPE_CHECKING, Final

import trio

from nacos_core._core import __version__
from nacos_core.consensus.peers.declarations import Notice, Question
from nacos_core.consensus.raft.driver import RaftDriver
from nacos_core.errors import NacosCoreError, NotReady, OutcomeUnknown
from nacos_core.features.cluster.replicas.verdicts import ComparisonResult, Report, judge
from nacos_core.replication.snapshot import Frozen
from nacos_core.replication.state_machine import StateMachine
from nacos_core.system.services import ThreadRunner
from nacos_core.system.troubles import Trouble

if TYPE_CHECKING:
    from nacos_core.consensus.membership.driver import ClusterDriver
    from nacos_core.consensus.peers.handshake import Identity

_logger = logging.getLogger(__name__)

INTERVAL_SECONDS: Final = 30.0
"""Time between two regular comparisons."""
REPORT_SECONDS: Final = 10.0
"""A member that has not reported after this time counts as absent."""
RETRY_SECONDS: Final = 2.0
"""A member that needs a comparison asks again after this time. It is also the shortest time between two."""
LEADERLESS_SECONDS: Final = 30.0
"""A member gives up a repair after this time without a leader: its log may be the only one that can win an election."""

_DIFFERS: Final = "the data of this member differs from that of the others: it serves again when it has fetched theirs"
_DISPUTED: Final = (
    "members have different data, and no majority shows which is right: start all members; if that does not help, "
    "see docs/reference/failures.md#if-it-is-undecided"
)
_FAILED: Final = "a change failed unexpectedly on this member, and no other member has confirmed its data: see its log"


class AskReport(Question[Report], frozen=True, tag="replicas.report"):
    """The leader's request for the digests of the state after the entry ``index``."""

    index: int


class Judged(Notice, frozen=True, tag="replicas.judged"):
    """The leader's verdict on the reports for ``index``."""

    index: int
    verdict: ComparisonResult


class WantComparison(Notice, frozen=True, tag="replicas.compare"):
    """A request to the leader to compare now."""


class Comparisons:
    """The part of one member in all comparisons.

    Args:
        changed: called when the result of ``troubles`` may have changed.
    """

    def __init__(
        self,
        *,
        raft: RaftDriver,
        cluster: ClusterDriver,
        state_machine: StateMachine,
        run_in_thread: ThreadRunner,
        changed: Callable[[], None],
    ) -> None:
        self.compared_index = 0
        """The last index at which this member and all others that reported had the same data."""
        self.repairs_count = 0
        self._raft, self._replica = raft, raft.replica
        self._cluster = cluster
        self._state_machine = state_machine
        self._run_in_thread = run_in_thread
        self._changed = changed
        self._wake = trio.Event()
        self._is_asked = False
        """Another member wants a comparison."""
        self._is_unchecked = True
        """This member has made no report since its start or repair."""
        self._judged_index = 0
        self._differs = False
        self._is_repairing = False
        self._is_faulty = False
        """Its data has drifted or was judged wrong. Only a repair, or the agreement of all members, ends this."""
        self._agreed_restorations_count = state_machine.restorations_count
        self._disputed: tuple[str, ...] = ()
        self._last: tuple[int, int, Report] | None = None
        """The last report of this member, after its index and the number of restorations before it."""
        state_machine.when_failed(self._wake_up)
        cluster.answer(AskReport, self._handle_ask_report)
        cluster.listen(Judged, self._handle_judged)
        cluster.listen(WantComparison, self._handle_want_comparison)

    def troubles(self) -> list[Trouble]:
        """Return the troubles that concern the data of this member."""
        if self._differs:
            return [Trouble("state_differs", _DIFFERS, stops_serving=True)]
        if len(disputed := self._addresses(self._disputed)) > 1:
            return [Trouble("state_disputed", _DISPUTED, disputed)]
        return [Trouble("command_failed", _FAILED)] if self._failed_indexes() and self._others() else []

    async def run(self) -> None:
        """Compare as the leader, ask for comparisons as a follower, and watch over repairs, until cancelled."""
        due_at = trio.current_time() + INTERVAL_SECONDS
        while True:
            with trio.move_on_after(RETRY_SECONDS):
                await self._wake.wait()
            self._wake = trio.Event()
            replica = self._replica
            is_needed = self._is_unchecked or max(self._failed_indexes(), default=0) > self._judged_index
            if self._is_repairing:
                await self._await_repair()
            elif replica.is_leader and (is_needed or self._is_asked or trio.current_time() >= due_at):
                self._is_asked = False
                await self._compare()
                due_at = trio.current_time() + INTERVAL_SECONDS
                await self._rest()
            elif is_needed and not replica.is_leader and replica.leader_id and replica.is_caught_up():
                self._cluster.send(replica.leader_id, WantComparison())
                await self._rest()

    async def _rest(self) -> None:
        """Limit the rate of comparisons, even if many commands fail. Only a repair ends the pause."""
        with trio.move_on_after(RETRY_SECONDS):
            while not self._is_repairing:
                await self._wake.wait()
                self._wake = trio.Event()
        self._wake_up()

    def _wake_up(self) -> None:
        self._wake.set()

    # --- the leader ------------------------------------------------------------------------------------------------

    async def _compare(self) -> None:
        replica, cluster = self._replica, self._cluster
        others = [each for each in self._others() if cluster.version_of(each) is not None]
        if not others:
            return
        index, own_id = replica.last_log_index, replica.node_id
        reports: dict[str, Report] = {}

        async def collect(node_id: str) -> None:
            try:
                question = AskReport(index)
                report = await (
                    self._report(index) if node_id == own_id else cluster.ask(node_id, question, REPORT_SECONDS)
                )
            except OutcomeUnknown:
                _logger.warning("a member has sent no digests in time, so its data is not compared: node=%s", node_id)
            except NacosCoreError as error:
                _logger.debug("no digests: %s: node=%s index=%d", error, node_id, index)
            else:
                reports[node_id] = report

        async with trio.open_nursery() as nursery:
            for node_id in (own_id, *others):
                nursery.start_soon(collect, node_id)
        configuration = replica.machine.state.configuration
        if configuration is None or not replica.is_leader:
            return
        members = configuration.node_ids
        comparable = {key: each for key, each in reports.items() if each.program == __version__ and key in members}
        judged = Judged(index, judge(comparable, len(members), configuration.voters, own_id))
        for node_id in reports.keys() - {own_id}:
            cluster.send(node_id, judged)
        self._handle_judged(own_id, judged)

    def _handle_want_comparison(self, sender_id: str, notice: WantComparison) -> None:
        if self._replica.is_leader:
            self._is_asked = True
            self._wake_up()

    # --- every member ----------------------------------------------------------------------------------------------

    async def _handle_ask_report(self, peer: Identity, question: AskReport) -> Report:
        return await self._report(question.index)

    async def _report(self, index: int) -> Report:
        """Return the report for the state after the entry ``index``. Raise NotReady if it cannot be made in time."""
        replica, state_machine = self._replica, self._state_machine
        if replica.is_repairing or replica.last_applied > index:
            raise NotReady(f"this member does not have the state after entry {index}")
        frozen: list[tuple[Frozen, int, tuple[int, ...], int]] = []
        reached = trio.Event()

        def freeze() -> None:
            frozen.append(
                (state_machine.freeze(), state_machine.restorations_count, self._failed_indexes(), self._since_index)
            )
            reached.set()

        replica.call_at(index, freeze)
        with trio.move_on_after(REPORT_SECONDS):
            await reached.wait()
        if not frozen:
            raise NotReady(f"this member has not applied entry {index} in time")
        state, restorations_count, failed_indexes, since_index = frozen[0]
        digests = await self._run_in_thread(state.digests)
        if self._last is not None and self._last[:2] == (index, restorations_count):
            self._is_faulty |= self._last[2].digests != digests
        is_copy = restorations_count != self._agreed_restorations_count
        report = Report(
            program=__version__,
            digests=digests,
            failed_indexes=failed_indexes,
            since_index=since_index,
            is_faulty=self._is_faulty,
            is_copy=is_copy,
        )
        self._last = (index, restorations_count, report)
        self._is_unchecked = False  # also if the report comes too late: asking again would keep all members hashing
        return report

    def _handle_judged(self, sender_id: str, notice: Judged) -> None:
        if self._last is None or self._last[:2] != (notice.index, self._state_machine.restorations_count):
            return  # the verdict is about a state that this member no longer has
        own_id, verdict = self._replica.node_id, notice.verdict
        self._is_unchecked, self._judged_index = False, notice.index
        if own_id in verdict.right:
            if not verdict.wrong:  # otherwise earlier failures remain evidence, in case a member misses this verdict
                self.compared_index = notice.index
            if len(verdict.right) > len(self._others()):  # an absent member could have the only good copy
                self._is_faulty, self._agreed_restorations_count = False, self._last[1]
            self._differs, self._disputed = False, ()
        elif own_id in verdict.wrong:
            self._start_repair(notice.index, verdict)
        elif own_id in verdict.disputed:
            if verdict.disputed != self._disputed:
                _logger.error("%s: %s", _DISPUTED, self._log_fields(notice.index, verdict.parts, verdict.disputed))
            self._disputed = verdict.disputed
        self._changed()

    def _start_repair(self, index: int, verdict: ComparisonResult) -> None:
        _logger.error("%s: %s", _DIFFERS, self._log_fields(index, verdict.parts, verdict.right))
        self._differs, self._is_faulty, self._disputed = True, True, ()
        configuration = self._replica.machine.state.configuration
        if self._replica.is_leader and configuration is not None:
            self._raft.transfer(next((each for each in verdict.right if each in configuration.voters), ""))
        self._is_repairing = self._raft.repair()
        self._wake_up()

    async def _await_repair(self) -> None:
        replica = self._replica
        give_up_at = trio.current_time() + LEADERLESS_SECONDS
        while replica.is_repairing:
            if replica.leader_id:
                give_up_at = trio.current_time() + LEADERLESS_SECONDS
            elif trio.current_time() >= give_up_at:
                self._raft.cancel_repair()  # this member still does not serve: the next verdict decides again
                self._is_repairing, self._is_unchecked = False, True
                return
            with trio.move_on_after(RETRY_SECONDS):
                await self._raft.wait_applied(lambda: not replica.is_repairing)
        _logger.warning("this member has replaced its data by that of the leader: index=%d", replica.restored_index)
        self.repairs_count += 1
        self._differs = self._is_repairing = self._is_faulty = False
        self._is_unchecked = True
        self._changed()

    @property
    def _since_index(self) -> int:
        return max(self.compared_index, self._replica.restored_index)

    def _failed_indexes(self) -> tuple[int, ...]:
        return tuple(index for index in self._state_machine.failed_indexes if index > self._since_index)

    def _others(self) -> list[str]:
        configuration = self._replica.machine.state.configuration
        members = () if configuration is None else configuration.node_ids
        return [node_id for node_id in members if node_id != self._replica.node_id]

    def _addresses(self, node_ids: tuple[str, ...]) -> tuple[str, ...]:
        configuration = self._replica.machine.state.configuration
        members = () if configuration is None else configuration.members
        return tuple(sorted(member.address for member in members if member.node_id in node_ids))

    def _log_fields(self, index: int, parts: tuple[str, ...], node_ids: tuple[str, ...]) -> str:
        return f"index={index} parts={','.join(parts)} members={','.join(self._addresses(node_ids))}"
