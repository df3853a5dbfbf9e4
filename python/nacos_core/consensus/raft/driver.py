"""Raft on trio: runs a replica with its log, timer, peers and slow jobs."""

import logging
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from math import inf
from typing import Final

import msgspec
import trio

from nacos_core._core import Log, LogError
from nacos_core.consensus.raft import snapshots
from nacos_core.consensus.raft.catch_up_driver import POLL_SECONDS, wait_for_leader
from nacos_core.consensus.raft.configuration import Configuration, MemberChange
from nacos_core.consensus.raft.election_timeouts import TIMEOUT_SECONDS_MAX
from nacos_core.consensus.raft.job_driver import JobDriver, KeepChanges
from nacos_core.consensus.raft.jobs import Job
from nacos_core.consensus.raft.messages import (
    Forward,
    ForwardRefused,
    Heartbeat,
    HeartbeatResponse,
    InstallSnapshot,
    ReplicaMessage,
)
from nacos_core.consensus.raft.outcomes import Outcomes
from nacos_core.consensus.raft.replay_watch import ReplayWatch
from nacos_core.consensus.raft.replica import Replica
from nacos_core.consensus.raft.visibility import Visibility
from nacos_core.consensus.troubles import DISK_HANGS, OLD_FOLDER, OTHER_HISTORY, OUTDATED
from nacos_core.errors import (
    ApplyFailed,
    CommandRefused,
    MembershipRefused,
    MemberWasPaused,
    MemoryFull,
    NacosCoreError,
    NotReady,
)
from nacos_core.replication.commands import Outcome
from nacos_core.replication.proposals import Complete
from nacos_core.replication.stream import Stream
from nacos_core.system.memory import LoadWatch
from nacos_core.system.services import ThreadRunner
from nacos_core.system.stalls import NO_LEADER, Stalls
from nacos_core.system.storage import LogSync
from nacos_core.system.supervision import Supervisor
from nacos_core.system.troubles import Trouble

COMMAND_BYTES_MAX: Final = 30 * 1024 * 1024
"""A message between members has at most 32 MiB, and may carry 1 MiB of other entries, too."""
LARGE_COMMAND_BYTES: Final = 1024 * 1024
"""On a busy machine, a larger command can keep the leader from sending heartbeats for an election timeout."""
VISIBILITY_WAIT_SECONDS: Final = 1.0
"""How long responses and notifications wait for a member that does not apply the log. Then they ignore it."""


_logger = logging.getLogger(__name__)

COMMIT_IDLE_SECONDS: Final = 0.1
"""The commit index is stored with the next entry, or after this time. A restart without a leader applies up to it."""
_WITH_VISIBILITY: Final = (Heartbeat, HeartbeatResponse)


type Admit = Callable[[msgspec.Raw, Callable[[NacosCoreError | None], None]], None]


class RaftDriver:
    """Driver of one replica.

    Args:
        send: passes messages, each with its receiver, to the transport; they may be lost.
        process_events: calls ``process_events`` of this driver, and then notifies clients of the changes.
        synced: called after each sync, before the messages that waited for it are sent.
        contradicted: called when this member finds that it has committed entries which the leader lacks.
        send_responses: writes the waiting responses to their clients. With it, writes are completed as soon as they are
            applied, and the remaining work overlaps with the responses. None in a cluster, where they must be visible.
        run_in_thread: runs slow functions.
        supervisor: handles unexpected errors.
        stalls: receives the times of timers, syncs and writes, to explain delays.
        is_connected: returns whether there is a connection to a member.
        admit_forwarded: at the leader, gets each forwarded write. It calls back with None or a refusal, in their order.
        has_listeners: returns whether clients of this node wait to hear of the changes that it has just applied.
    """

    def __init__(
        self,
        *,
        replica: Replica,
        log: Log,
        sync: LogSync,
        send: Callable[[list[tuple[str, ReplicaMessage]]], None],
        process_events: Callable[[], None],
        synced: Callable[[], None],
        contradicted: Callable[[], None],
        send_responses: Callable[[], None] | None,
        run_in_thread: ThreadRunner,
        supervisor: Supervisor,
        stalls: Stalls | None = None,
        is_connected: Callable[[str], bool] = lambda node_id: False,
        admit_forwarded: Admit,
        has_listeners: Callable[[], bool],
    ) -> None:
        self._admit_forwarded = admit_forwarded
        self.replica = replica
        self._log = log
        self._sync = sync
        self._send = send
        self._process_events = process_events
        self._synced = synced
        self._contradicted = contradicted
        self._withdrawal = OTHER_HISTORY if replica.machine.state.has_other_history else None
        """Why this member takes no part in its cluster any more."""
        self._stalls = stalls
        self._has_listeners = has_listeners
        self.applying_seconds = 0.0
        self._now = trio.lowlevel.current_clock().current_time  # a third of the cost of trio.current_time
        self._supervisor = supervisor
        self._is_stopped = False
        self._sleeps_until = inf
        self._timer_changed = trio.Event()
        self._work = trio.Event()
        self._applied: trio.Event | None = None
        """None while no task waits in ``wait_applied``."""
        self._jobs = JobDriver(
            replica=replica,
            log=log,
            run_in_thread=run_in_thread,
            on_installed=self._note_installed,
        )
        self._nursery: trio.Nursery | None = None
        self._is_applying = True
        """Also true before ``run``: entries that are already committed wait until then."""
        self._visibility = Visibility(VISIBILITY_WAIT_SECONDS, is_connected)
        self.outcomes = Outcomes(replica, self._now, stalls, supervisor, send_responses)
        self._invisible = self.outcomes.invisible
        self._processed_visible_index = 0
        """The visible index at the last ``process_events``."""
        self._has_leader = True
        self._leadership: tuple[str, object, tuple[str, ...]] | None = None
        """The leader's id, this node's own leadership and its peers, as ``_visibility`` knows them."""
        self._replay: ReplayWatch | None = ReplayWatch(replica, self._log)
        """Watches the memory until this node has caught up."""
        self._has_lost_entries = False
        self._stores_commit_at = inf

    # --- requests of clients ---------------------------------------------------------------------------------------

    def propose(self, encoded: bytes, complete: Complete) -> None:
        """Queue an entry until ``flush``. ``complete`` receives its outcome or an error. Only ``Writes`` calls this."""
        if self._is_stopped:
            _call(complete, NotReady("the node is stopping"))
            return
        if len(encoded) > COMMAND_BYTES_MAX:
            _call(complete, CommandRefused(f"this change has {len(encoded)} bytes; the limit is {COMMAND_BYTES_MAX}"))
            return
        if len(encoded) > LARGE_COMMAND_BYTES and self.replica.is_leader:
            self._announce_pause()
        self.replica.propose(encoded, complete, self._now())

    def _announce_pause(self) -> None:
        """Ask the followers for patience at once. Queued messages leave only after the work on a large command."""
        machine, heartbeat = self.replica.machine, Heartbeat(self._log.term, 0, 0, is_busy=True)
        machine.expect_pause(self._now())
        self._update_leader()
        if machine.state.hard_state_ticket <= self.replica.synced_ticket:  # otherwise a crash could lose the term
            self._send([(to, self._visibility.stamp(heartbeat, to)) for to in machine.peers])

    def propose_all(self, entries: Sequence[bytes], completes: Sequence[Complete]) -> None:
        """Queue several small entries, like ``propose``."""
        if self._is_stopped:
            for encoded, complete in zip(entries, completes, strict=True):
                self.propose(encoded, complete)
        else:
            self.replica.propose_all(entries, completes, self._now())

    def read(self, confirmed: Callable[[NacosCoreError | None], None]) -> None:
        """Queue a linearizable read until ``flush``. Read the stores when ``confirmed`` is called with None."""
        if self._is_stopped:
            confirmed(NotReady("the node is stopping"))
        else:
            self.replica.read(self._supervisor.guard("reads", confirmed), self._now())

    async def change(self, change: MemberChange) -> Configuration:
        """Change the membership; only at the leader. If this is cancelled, the outcome is unknown.

        Raises:
            MembershipRefused: the change was refused.
            NotReady: the node is stopping.
        """
        await self.call_roll()
        results: list[Configuration | NacosCoreError] = []
        self.replica.change(change, results.append, self._now())
        self._after_step()
        await trio.lowlevel.checkpoint()
        (result,) = results
        if isinstance(result, NacosCoreError):
            raise result
        return result

    async def hand_over(self, target_id: str) -> None:
        """Transfer the leadership to a voter ("": the best one), and wait until this node no longer leads.

        Raises:
            MembershipRefused: the member cannot lead, or has not taken over.
            NotReady: this node does not lead.
        """
        await self.call_roll()
        leading = self.replica.machine.leading
        if leading is None:
            raise NotReady("this node does not lead any more, try again")
        if target_id == self.replica.node_id:
            return
        if refusal := leading.why_no_transfer(target_id, self._now()):
            raise MembershipRefused(refusal)
        self.transfer(target_id)
        while self.replica.machine.leading is leading:
            if not leading.is_handing_over:
                raise MembershipRefused("the member has not taken over in time, so the leader continues: try again")
            await trio.sleep(POLL_SECONDS)

    async def call_roll(self) -> None:
        """Wait until each follower has answered a new heartbeat or is regarded as silent: it may have just failed."""
        leading = self.replica.machine.leading
        if leading is None:
            return
        round_number = leading.round + 1
        with trio.move_on_after(TIMEOUT_SECONDS_MAX + self.replica.machine.timing.election_timeout_max_seconds):
            while self.replica.is_leader and leading.awaits_response(round_number, self._now()):  # noqa: ASYNC110
                await trio.sleep(POLL_SECONDS)

    def take_over(self, term: int, electorate: tuple[str, ...]) -> None:
        """Campaign for the first term of an era among these members."""
        self.replica.take_over(term, electorate, self._now())
        self._after_step()

    def before_yielding(self, keep: KeepChanges) -> None:
        """Run ``keep`` before the data of a later era replaces changes that only this member may have."""
        self._jobs.keepers.append(keep)

    def withdraw(self, reason: Trouble) -> None:
        """Take no part in the cluster any more, and report this trouble."""
        self._withdrawal = reason
        self.replica.withdraw(self._now())
        self._after_step()

    def repair(self) -> bool:
        """Replace the applied state by a snapshot of the leader; see ``Replica.repair``."""
        is_possible = self.replica.repair(self._now())
        self._after_step()
        return is_possible

    def cancel_repair(self) -> None:
        """Continue with the present state."""
        self.replica.cancel_repair(self._now())
        self._wake_waiters()
        self._after_step()

    def troubles(self) -> list[Trouble]:
        """Return the troubles that only Raft knows."""
        found = {
            self._withdrawal or OTHER_HISTORY: self._withdrawal is not None,
            OUTDATED: self.replica.machine.is_outdated,
            OLD_FOLDER: self.replica.has_lost_entries,
            DISK_HANGS: self._stalls is not None and self._stalls.is_sync_hanging,
        }
        return [trouble for trouble, is_present in found.items() if is_present]

    def flush(self) -> None:
        """Complete writes that are visible, append or forward new ones, and request the index for new reads."""
        self._advance()
        if not self._is_applying and self.replica.has_work:
            self._process_events()

    def process_events(self) -> None:
        """Flush, and apply a part of the committed entries. The caller then notifies clients of the changes."""
        replica = self.replica
        replica.has_news = False
        # A follower sends only after it has applied, so that one write has its acknowledgement and its applied index.
        # A single node has nothing to send.
        is_due = not self._is_applying and replica.has_work
        if not is_due or (replica.machine.leading is not None and replica.machine.peers):
            self._advance()
            is_due = not self._is_applying and replica.has_work
        if is_due:
            self._apply()
        self._processed_visible_index = self._visibility.index

    # --- events ----------------------------------------------------------------------------------------------------

    def receive(self, sender_id: str, message: ReplicaMessage) -> None:
        """Handle a message of a peer. Call ``process_messages`` after the last available one.

        Raises:
            ValueError, LogError: the message is invalid.
        """
        if type(message) is Forward and self.replica.is_leader:
            if len(message.command) > LARGE_COMMAND_BYTES:
                self._announce_pause()
            self._admit_forwarded(message.command, partial(self._take_forwarded, sender_id, message))
            return
        if type(message) is Heartbeat and message.is_busy:
            self.replica.machine.expect_pause(self._now())
        if type(message) is InstallSnapshot and not message.offset and not message.is_last:
            with suppress(ValueError):  # the whole snapshot is checked later
                LoadWatch().require(snapshots.read_head(Stream.of(message.data))[1])
        self.replica.receive(sender_id, message, self._now())
        if self.replica.machine.state.has_other_history:
            self._report_other_history(sender_id)
        elif isinstance(message, _WITH_VISIBILITY) and message.term == self._log.term:
            self._update_leader()
            self._visibility.received(sender_id, message)
            if message.round and self._has_lost_entries != self.replica.has_lost_entries:
                self._report_old_folder()

    def _take_forwarded(self, sender_id: str, message: Forward, refusal: NacosCoreError | None) -> None:
        if self._is_stopped:
            return
        if refusal is None:
            self.replica.receive(sender_id, message, self._now())
        elif isinstance(refusal, MemberWasPaused):  # its origin sends it again, unless that has given up
            self._send([(sender_id, ForwardRefused(message.incarnation, message.sequence, False))])
        else:
            shortage = str(refusal) if isinstance(refusal, MemoryFull) else ""
            self._send([(sender_id, ForwardRefused(message.incarnation, message.sequence, True, shortage=shortage))])

    def receiving(self, sender_id: str) -> None:
        """Handle a part of a long message of a peer. Call ``process_events`` of the node afterwards."""
        self.replica.receiving(sender_id, self._now())

    @property
    def log(self) -> Log:
        """The log of this node."""
        return self._log

    @property
    def applied_index(self) -> int:
        """The index up to which this node has applied the log."""
        return self.replica.last_applied

    @property
    def visible_index(self) -> int:
        """The index up to which all live members have applied the log.

        Clients may be notified of changes up to here.
        """
        return self._visibility.index

    @property
    def stalls_count(self) -> int:
        """Number of reported stalls since the start; 0 for a single node."""
        return 0 if self._stalls is None else self._stalls.count

    def peer_lost(self, node_id: str) -> None:
        """Handle a lost connection to a peer."""
        self.replica.peer_lost(node_id, self._now())
        self._visibility.peer_lost(node_id)
        self._after_step()

    def process_messages(self) -> None:
        """Process the effects of all messages received so far. Most of them change nothing for clients."""
        replica = self.replica
        if replica.has_news or self._visibility.index != self._processed_visible_index or replica.has_to_flush:
            self._process_events()
        else:
            self._after_step()

    @property
    def applied_term(self) -> int | None:
        """The current term, if it has a leader and this node has applied all entries of earlier terms."""
        term = self.replica.machine.current_term
        return term if self.replica.leader_id and self._log.term_at(self.replica.last_applied) == term else None

    def bootstrap(self, configuration: Configuration) -> None:
        """Set the first configuration of the cluster."""
        self.replica.bootstrap(configuration, self._now())
        self._wake_waiters()
        self._after_step()

    def transfer(self, target_id: str) -> None:
        """Begin to transfer the leadership, if this node leads and the member can take over."""
        self.replica.transfer(target_id, self._now())
        self._after_step()

    async def snapshot(self, dropped_index: int | None = None) -> None:
        """Take a snapshot of the applied state and wait until it is durable; see ``Replica.take_snapshot``.

        Raises:
            NotReady: a snapshot is being installed, or this one could not be stored.
        """
        await self._jobs.wait_while_saving()
        if self.replica.take_snapshot(dropped_index):
            self._after_step()
            await self._jobs.wait_saved()

    async def run(self) -> None:
        """Run until cancelled.

        Raises:
            LogFailed: a sync failed. Entries may be lost, so the node must stop.
            ApplyFailed: a log entry could not be applied.
        """
        async with trio.open_nursery() as nursery:
            self._nursery = nursery
            self._is_applying = False
            self.replica.start(self._now())
            self._wake_waiters()
            self._after_step()
            for task in (self._follow_log, self._keep_time, self._apply_backlog):
                nursery.start_soon(self._supervisor.keep_running, "raft", task)

    async def wait_applied(self, is_enough: Callable[[], bool]) -> None:
        """Wait until ``is_enough`` returns True.

        It is called whenever entries were applied or a cluster was created.
        """
        while not is_enough():
            if self._applied is None:
                self._applied = trio.Event()
            await self._applied.wait()

    async def catch_up(self) -> None:
        """Wait until this node has applied its own log, and everything that the leader has committed.

        Without a leader the wait is short, so that a minority serves what it has. A node that knows that it is behind
        waits as long as it hears the leader.
        """
        await self.wait_applied(lambda: self._nursery is not None and self.replica.is_caught_up())
        if not self.replica.machine.is_alone:
            await wait_for_leader(self.replica, self._read_at_once)
        self._replay = None

    def _read_at_once(self, confirmed: Callable[[NacosCoreError | None], None]) -> None:
        self.read(confirmed)
        self.flush()

    def mute(self) -> None:
        """Stop sending messages to peers."""
        self._send = lambda messages: None

    def stop(self) -> None:
        """Stop applying entries, and complete all pending writes with their outcome or an error."""
        self._is_stopped = True
        self.outcomes.complete(self.replica.last_applied)
        self.replica.stop("the node stopped before the write was confirmed")

    async def _follow_log(self) -> None:
        while True:
            await self._sync.wait()
            self._note_sync()

    def _note_sync(self) -> None:
        now = self._now()
        was_full = self.replica.disk_full
        self.replica.poll_log(now)
        if bool(was_full) != bool(self.replica.disk_full):
            self._jobs.report_disk()
        self._synced()
        if self._stalls is not None:
            self._stalls.record_sync(self.replica.synced_ticket, self._log.ticket, now, self._log.writing_seconds)
        self._after_step()

    async def _keep_time(self) -> None:
        while True:
            self._timer_changed = trio.Event()
            self._sleeps_until = self._find_deadline()
            if self._stalls is not None:
                self._stalls.record_sleep(self._now())
            with trio.move_on_at(self._sleeps_until):
                await self._timer_changed.wait()
                continue
            now = self._now()
            if self._stalls is not None:
                self._stalls.record_wakeup(self._sleeps_until, now)
            self.replica.tick(now)
            self._visibility.expire(now)
            if self._stalls is not None and now >= self._stalls.checks_sync_at:
                self._check_sync(self._stalls, now)
            if now >= self._stores_commit_at:
                self._stores_commit_at = inf
                self._log.mark_commit()
            self._process_events()

    async def _apply_backlog(self) -> None:
        """Apply long backlogs in several steps, so that other tasks can run in between."""
        while True:
            await self._work.wait()
            self._work = trio.Event()
            self._process_events()
            await trio.lowlevel.checkpoint()

    def _apply(self) -> None:
        # Apply in the current task: waking another task would delay every write.
        replica = self.replica
        before = replica.last_applied
        self._is_applying = True
        self.outcomes.applying_since = since = self._now()
        if self._replay is not None:
            self._replay.check_before()
        try:
            replica.apply_some(since)
        except LogError, ApplyFailed:
            raise
        except Exception as error:
            raise ApplyFailed(f"cannot apply the log entries after index {before}: {error!r}") from error
        if self._replay is not None:
            self._replay.check_after()
        for job in replica.take_jobs():
            assert self._nursery is not None, "entries are applied only while run is active"
            self._nursery.start_soon(self._supervisor.run, "snapshots", self._run_job, job)
        if replica.last_applied != before:
            now = self._now()
            self.applying_seconds += now - since
            self._note_applied(now)
            if not replica.machine.is_alone:  # a single voter commits its whole log when it starts
                self._stores_commit_at = now + COMMIT_IDLE_SECONDS
        self._advance()
        self._is_applying = False
        if replica.has_work:
            self._work.set()

    def _note_applied(self, now: float) -> None:
        self._update_leader()
        is_awaited = self.replica.machine.leading is not None or bool(self._invisible) or self._has_listeners()
        self._visibility.applied(self.replica.last_applied, now, is_awaited=is_awaited)
        self._wake_waiters()

    def _wake_waiters(self) -> None:
        if self._applied is not None:
            self._applied.set()
            self._applied = None

    async def _run_job(self, job: Job) -> None:
        await self._jobs.run(job)
        self._after_step()

    def _note_installed(self) -> None:
        if self._replay is not None:  # otherwise the snapshot would count as entries that were just applied
            self._replay = ReplayWatch(self.replica, self._log)
        self._note_applied(self._now())
        self._process_events()

    def _check_sync(self, stalls: Stalls, now: float) -> None:
        """Hand over if the disk hangs while a majority stores entries without this leader."""
        stalls.check_sync(now, is_disk_full=bool(self.replica.disk_full))
        if stalls.is_sync_hanging and self.replica.commit_index > self._log.synced_index:
            self.replica.transfer("", now)

    def _report_other_history(self, leader_id: str) -> None:
        if self._withdrawal is None:
            self._withdrawal = OTHER_HISTORY
            _logger.error("%s: committed=%d leader=%s", OTHER_HISTORY.text, self.replica.commit_index, leader_id)
            self._contradicted()

    def _report_old_folder(self) -> None:
        self._has_lost_entries = self.replica.has_lost_entries
        if self._has_lost_entries:
            _logger.error(
                "%s. Until then it votes only for members that have the entries which it lost", OLD_FOLDER.text
            )
        else:
            _logger.info("this member has the entries again that its data folder had lost")

    def _after_step(self) -> None:
        """Send queued messages, update the timer, and apply committed entries.

        Call this after every step of the replica.
        """
        if not self._is_applying and self.replica.has_work:
            self._process_events()
        else:
            self._send_and_set_timer()

    def _advance(self) -> None:
        """Complete the visible writes, and pass on the new ones."""
        if self._invisible and self._invisible[0][0] <= self._visibility.index:
            self.outcomes.complete(self._visibility.index)
        if self.replica.has_to_flush:
            self.replica.flush(self._now())
        self._send_and_set_timer()

    def _send_and_set_timer(self) -> None:
        replica, visibility = self.replica, self._visibility
        self._update_leader()
        messages = replica.take_outbox()
        if messages:
            messages = [(to, visibility.stamp(message, to)) for to, message in messages]
        if replica.machine.state.hard_state_ticket <= replica.synced_ticket:  # otherwise a crash could lose the term
            messages += visibility.take_messages(self._log.term)
        if messages:
            self._send(messages)
        if self._stalls is not None and self._log.ticket > replica.synced_ticket:
            self._stalls.record_write(self._log.ticket, self._now())
        if self._find_deadline() < self._sleeps_until:
            self._timer_changed.set()

    def _find_deadline(self) -> float:
        checks_sync_at = inf if self._stalls is None else self._stalls.checks_sync_at
        return min(self.replica.deadline, self._visibility.deadline, self._stores_commit_at, checks_sync_at)

    def _update_leader(self) -> None:
        machine = self.replica.machine
        leader_id = machine.state.leader_id
        leadership = leader_id, machine.leading, machine.peers
        if leadership == self._leadership:
            return
        self._leadership = leadership
        if machine.leading is not None:
            self._visibility.lead(machine.peers, machine.far)
        else:
            self._visibility.follow(leader_id)
        if self._stalls is not None and self._has_leader != bool(leader_id):
            self._has_leader = not self._has_leader
            change = self._stalls.end_delay if self._has_leader else self._stalls.begin_delay
            change(NO_LEADER, self._now())


def _call(complete: Complete, result: Outcome | NacosCoreError) -> None:
    try:
        complete(result)
    except Exception:
        _logger.exception("the callback of a write failed")
