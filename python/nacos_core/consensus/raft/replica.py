"""A complete Raft server: machine, log, state machine, and pending writes and reads.

Like the machine it does no input or output. Its driver passes in time and messages, runs its jobs, and sends the
messages in its outbox. The trio driver and the simulation run the same rules this way.
"""

from collections.abc import Callable, Sequence
from typing import Final

import msgspec

from nacos_core._core import Log
from nacos_core.consensus.raft import entries, snapshots
from nacos_core.consensus.raft.applied_log import APPLY_BYTES
from nacos_core.consensus.raft.configuration import Configuration, MemberChange
from nacos_core.consensus.raft.effects import (
    ChangeResult,
    Committed,
    ConfigurationChanged,
    Effect,
    ProposalRefused,
    ReadIndexResult,
    Removed,
    RoleChanged,
    Send,
    Transferring,
)
from nacos_core.consensus.raft.entries import Entry
from nacos_core.consensus.raft.events import (
    Bootstrapped,
    ChangeRequested,
    Event,
    LogSynced,
    PeerLost,
    Proposed,
    ReadRequested,
    Received,
    Receiving,
    RepairRequested,
    Started,
    TakeoverRequested,
    Tick,
    TransferRequested,
    Withdrawn,
)
from nacos_core.consensus.raft.interfaces import Listener, StateMachine
from nacos_core.consensus.raft.machine import BOOTSTRAP_INDEX, Machine
from nacos_core.consensus.raft.messages import Forward, ForwardRefused, NotMember, ReplicaMessage
from nacos_core.consensus.raft.pending_reads import PendingReads, ReadCallback
from nacos_core.consensus.raft.pending_writes import Complete, Deliver, PendingWrites, deliver_at_once
from nacos_core.consensus.raft.policy import Policy
from nacos_core.consensus.raft.snapshot_keeper import SnapshotKeeper
from nacos_core.consensus.raft.state import RandomFloat, Timing
from nacos_core.errors import DiskFull, MembershipRefused, NacosCoreError, NotReady

APPLY_ENTRIES_COUNT: Final = 2048
"""Entries applied before other tasks run."""
DISK_FULL_PATIENCE_SECONDS: Final = 0.5
"""How long a leader with a full disk holds writes for a possible new leader. Then it refuses them."""
HELD_MESSAGES_COUNT_MAX: Final = 1000
"""Messages to members that wait for free disk space. Further ones are dropped."""
UNCOMMITTED_ENTRIES_MAX: Final = 100_000
"""Entries without a confirmation from a majority. Above this limit a leader refuses further ones."""


ChangeComplete = Callable[[Configuration | NacosCoreError], None]


class Replica(SnapshotKeeper):
    """One Raft server. ``incarnation`` must increase with each start. Times are in seconds of one monotonic clock.

    ``snapshots.Schedule`` explains ``snapshot_log_bytes`` and ``trailing_entries_count``. ``watch_loading`` returns the
    function that gets the progress of reading a snapshot (``Stream.of``).

    Raises:
        LogError: the log or its snapshot is damaged.
        ValueError: the version of the snapshot is not supported.
    """

    def __init__(
        self,
        *,
        node_id: str,
        incarnation: int,
        log: Log,
        state_machine: StateMachine,
        wall_clock: Callable[[], int],
        rng: RandomFloat,
        timing: Timing | None = None,
        listener: Listener | None = None,
        policy: Policy | None = None,
        has_other_history: bool = False,
        snapshot_log_bytes: int | None = None,
        trailing_entries_count: int | None = None,
        watch_loading: Callable[[], Callable[[int, int], None]] = lambda: lambda done, length: None,
        deliver: Deliver = deliver_at_once,
    ) -> None:
        super().__init__(
            node_id=node_id,
            incarnation=incarnation,
            log=log,
            state_machine=state_machine,
            writes=PendingWrites(deliver),
            schedule=snapshots.Schedule(snapshot_log_bytes, trailing_entries_count),
            watch_loading=watch_loading,
        )
        self.wall_clock = wall_clock
        self._listener = listener or Listener()
        self._full_since = 0.0
        self.is_asking_leader = False
        """Set by the driver while this node starts and waits for a leader's commit index."""
        self.has_news = False
        """Set by every effect other than a message or a commit, and by a refused write. The driver resets it."""
        self.machine = Machine(
            node_id=node_id, log=log, rng=rng, timing=timing, snapshot=self.applied_configuration, policy=policy
        )
        if has_other_history:
            self.machine.withdraw()
        self._committed_before = log.committed_index
        self._reads = PendingReads(incarnation)
        self._changes: dict[int, ChangeComplete] = {}
        self._next_change_id = 0
        self._forwarded: list[Entry] = []
        self.synced_ticket = 0
        """The log's operations up to here are known to be durable."""
        self._held: list[Send] = []

    # --- state -----------------------------------------------------------------------------------------------------

    @property
    def log(self) -> Log:
        """The log, to read from."""
        return self._log

    @property
    def is_leader(self) -> bool:
        """Whether this node is the leader, as far as it knows."""
        return self.machine.leading is not None

    @property
    def leader_id(self) -> str:
        """The current leader; "" if unknown."""
        return self.machine.state.leader_id

    @property
    def commit_index(self) -> int:
        """The highest index known to be committed."""
        return self.machine.state.commit_index

    @property
    def last_log_index(self) -> int:
        """The index of the last entry in the log, committed or not."""
        return self._log.last_index

    @property
    def has_to_apply(self) -> bool:
        """Whether there are committed entries that are not applied yet."""
        state = self.machine.state
        return self.last_applied < state.commit_index and not (state.is_installing or state.wanted_snapshot_index)

    @property
    def leader_commit_index(self) -> int:
        """The highest index that a leader has reported as committed. This node may not have it yet."""
        return max(self.commit_index, self.machine.state.leader_commit_index)

    @property
    def has_lost_entries(self) -> bool:
        """Whether this node was started from an older copy of its log, and has not caught up yet."""
        return self.machine.has_lost_entries

    def find_used_incarnation(self) -> int:
        """Return the incarnation of an earlier start that is not below the present one; 0 if there is none."""
        known = self.sessions.find_incarnation(self.node_id)
        is_this_start = known == self._incarnation and self._writes.has_had_any
        return 0 if known < self._incarnation or is_this_start else known

    def catching_up_reason(self) -> str:
        """Return what a starting node waits for; "" once it has caught up."""
        if self.is_caught_up() and not self.is_asking_leader:
            return ""
        if self.machine.state.is_removed:
            return "this node was removed from its cluster: to join again, move its data folder aside and start it"
        if self.machine.state.configuration is None:
            return "this node does not belong to a cluster yet: start more than half of the members"
        if self.is_asking_leader and self.last_applied >= self.leader_commit_index:
            return "this node is asking the leader for changes that it has missed"
        cause = "; the disk is full: free some space" if self.disk_full else ""
        return f"the log is not applied yet: entry {self.last_applied} of {self.leader_commit_index}{cause}"

    def is_caught_up(self) -> bool:
        """Return whether this node has applied its own log. ``RaftDriver.catch_up`` also asks a leader.

        The node must have applied everything that was known to be committed before its start, and a node that joined
        must have applied its own addition. A single voter is caught up once it leads.
        """
        if self.machine.is_alone:
            leading = self.machine.leading
            return leading is not None and self.last_applied >= leading.term_start_index
        state = self.machine.state
        if state.configuration is None or state.configuration.find(self.node_id) is None:
            return False
        is_first = state.configuration_index <= BOOTSTRAP_INDEX
        return self.last_applied >= self._committed_before and (is_first or self.node_id in self._origin_ids)

    @property
    def has_work(self) -> bool:
        """Whether ``apply_some`` or ``take_jobs`` has something to do."""
        if self._jobs or self.has_to_apply:
            return True
        return bool(self._reads.open) and self._reads.has_ready_reads(self.last_applied) and not self.is_repairing

    @property
    def has_to_flush(self) -> bool:
        """Whether ``flush`` has something to do."""
        return bool(self._writes.unsent or self._reads.unsent or self._forwarded)

    @property
    def deadline(self) -> float:
        """When ``tick`` is due; seconds."""
        deadline = self.machine.state.deadline
        if self._writes.open:
            deadline = min(deadline, self._writes.deadline)
        return min(deadline, self._reads.deadline) if self._reads.open else deadline

    # --- requests of clients ---------------------------------------------------------------------------------------

    def propose(self, command: bytes, complete: Complete, now: float) -> None:
        """Queue a command until ``flush``. ``complete`` receives its outcome once it is applied here, or an error."""
        self._writes.add(command, complete, now)

    def propose_all(self, commands: Sequence[bytes], completes: Sequence[Complete], now: float) -> None:
        """Queue several commands, like ``propose``."""
        self._writes.add_all(commands, completes, now)

    def read(self, confirmed: ReadCallback, now: float) -> None:
        """Call ``confirmed`` once this node has applied everything that was committed at the time of this call."""
        self._reads.add(confirmed, now)

    def change(self, change: MemberChange, complete: ChangeComplete, now: float) -> None:
        """Change the membership; only at the leader.

        ``complete`` is called at once, when the new configuration is in force.
        """
        self._next_change_id += 1
        self._changes[self._next_change_id] = complete
        self._step(ChangeRequested(self._next_change_id, change), now)

    def transfer(self, target_id: str, now: float) -> None:
        """Transfer the leadership to ``target_id`` ("": the best voter); only at the leader."""
        self._step(TransferRequested(target_id), now)

    def take_over(self, term: int, electorate: tuple[str, ...], now: float) -> None:
        """Campaign for the first term of an era among these members."""
        self._step(TakeoverRequested(term, electorate), now)

    def withdraw(self, now: float) -> None:
        """Take no part in the cluster any more."""
        self._step(Withdrawn(), now)

    def repair(self, now: float) -> bool:
        """Replace the applied state, which is wrong, by a snapshot of the leader. Return False for the only voter.

        Until then this node applies nothing, takes no snapshot and does not lead. It still stores entries and votes.
        """
        configuration = self.machine.state.configuration
        if configuration is None or self.machine.is_alone:
            return False
        if not self.is_repairing:
            self._step(RepairRequested(max(self.last_applied, 1)), now)
        return True

    def cancel_repair(self, now: float) -> None:
        """Continue with the present state. A snapshot that has already arrived is still installed."""
        self._step(RepairRequested(0), now)

    def flush(self, now: float) -> None:
        """Append or forward all writes, and request all reads, that were queued since the last call."""
        if self.disk_full:
            self._refuse_while_full(now)
        elif self.machine.state.wanted_snapshot_index:
            self._writes.refuse_unsent(NotReady("this member is repairing its data, try another member"))
        if self._writes.unsent or self._forwarded:
            if self.machine.leading is not None:
                # During a leadership transfer the queue is kept: it is appended if the transfer fails, else sent to the
                # next leader.
                if not self.machine.leading.is_handing_over and not self.disk_full:
                    self._append(now)
            elif self.leader_id:
                self._forward(now)
        if self._reads.unsent and (read_ids := self._reads.take_unsent(now)):
            self._step(ReadRequested(read_ids), now)

    # --- events ----------------------------------------------------------------------------------------------------

    def start(self, now: float) -> None:
        """Start to take part in the cluster."""
        self._step(Started(), now)

    def bootstrap(self, configuration: Configuration, now: float) -> None:
        """Append the first configuration.

        Do nothing if the log already has entries or is about to receive a snapshot.
        """
        if self._log.last_index == 0 and not self.machine.state.is_installing:
            self._step(Bootstrapped(configuration), now)

    def tick(self, now: float) -> None:
        """Run the timers; call this when ``deadline`` has been reached."""
        self._writes.expire(now)
        self._reads.expire(now)
        if now >= self.machine.deadline:
            self._step(Tick(), now)
            self._drop_outgoing_snapshot_if_unused()
        self.flush(now)

    def receive(self, sender_id: str, message: ReplicaMessage, now: float) -> None:
        """Handle a message. Raise ValueError or LogError if it is invalid; see ``Machine.step``."""
        match message:
            case Forward():
                self._take_forwarded(sender_id, message)
            case ForwardRefused(incarnation, sequence, is_overloaded, is_full, shortage):
                self.has_news = True
                if incarnation == self._incarnation and shortage:
                    self._writes.handle_shortage(sequence, shortage)
                elif incarnation == self._incarnation:
                    self._writes.handle_refusal(sequence, is_overloaded=is_overloaded, is_full=is_full)
            case _:
                self._step(Received(sender_id, message), now)

    def receiving(self, sender_id: str, now: float) -> None:
        """Handle a part of a long message."""
        self._step(Receiving(sender_id), now)

    def peer_lost(self, node_id: str, now: float) -> None:
        """Handle a lost connection to a peer."""
        self._step(PeerLost(node_id), now)

    def poll_log(self, now: float) -> None:
        """Check which entries the log has synced. Raise LogFailed if the log has failed and the node must stop."""
        synced = self._log.poll()
        was_full, self.disk_full = self.disk_full, self._log.full or self._no_room_for_snapshot
        if self.disk_full and not was_full:
            self._full_since = now
        self.synced_ticket = synced.ticket
        self._step(LogSynced(synced.index, synced.ticket), now)
        if self._held:
            held, self._held = self._held, []
            for send in held:
                self._send(send)

    def apply_some(self, now: float) -> None:
        """Apply a limited number of committed entries, and complete the writes and reads that waited for them."""
        state = self.machine.state
        if self.has_to_apply:
            last_index = min(state.commit_index, self.last_applied + APPLY_ENTRIES_COUNT)
            if self._call is not None:
                last_index = min(last_index, self._call[0])
            for run in self._log.runs(self.last_applied + 1, last_index, APPLY_BYTES):
                self._apply(run, now)
                if state.wanted_snapshot_index:
                    break
            if self._call is not None:
                self._call_if_due()
        if self._reads.open and not self.is_repairing:
            self._reads.applied(self.last_applied)
        if self._schedule.is_due:
            self._try_snapshot(now)

    def take_outbox(self) -> list[tuple[str, ReplicaMessage]]:
        """Return and clear the messages to send, with their receivers."""
        outbox, self._outbox = self._outbox, []
        return outbox

    def stop(self, reason: str) -> None:
        """Fail all pending writes, reads and membership changes because the node stops."""
        self._writes.fail_all(reason)
        self._reads.fail_all(reason)
        changes, self._changes = self._changes, {}
        for complete in changes.values():
            complete(NotReady(reason))

    # --- writes ----------------------------------------------------------------------------------------------------

    def _append(self, now: float) -> None:
        stamped_ms = max(self.wall_clock(), self.last_stamp_ms)
        oldest_open = self._writes.oldest_open
        payloads = [
            entries.encode(Entry(self.node_id, self._incarnation, sequence, oldest_open, stamped_ms, command))
            for sequence, command in self._writes.take_unsent(now, may_be_lost=False)
        ]
        for entry in self._forwarded:
            payloads.append(entries.encode(msgspec.structs.replace(entry, stamped_ms=stamped_ms)))
        self._forwarded = []
        self._step(Proposed(payloads), now)

    def _forward(self, now: float) -> None:
        for entry in self._forwarded:
            self._outbox.append((entry.origin_id, ForwardRefused(entry.incarnation, entry.sequence, False)))
        self._forwarded = []
        oldest_open = self._writes.oldest_open
        for sequence, command in self._writes.take_unsent(now):
            self._outbox.append((self.leader_id, Forward(self._incarnation, sequence, oldest_open, command)))

    def _take_forwarded(self, sender_id: str, message: Forward) -> None:
        incarnation, sequence = message.incarnation, message.sequence
        backlog = self._log.last_index - self.commit_index + len(self._forwarded)
        if not self.is_leader or backlog > UNCOMMITTED_ENTRIES_MAX:
            self._outbox.append((sender_id, ForwardRefused(incarnation, sequence, self.is_leader)))
        else:
            self._forwarded.append(Entry(sender_id, incarnation, sequence, message.oldest_open, 0, message.command))

    def _refuse_while_full(self, now: float) -> None:
        """Refuse writes: this node could not confirm them, even if the others stored them.

        A leader first waits a moment, because another node may take over.
        """
        is_patient = now - self._full_since < DISK_FULL_PATIENCE_SECONDS
        if is_patient and self.is_leader and not self.machine.is_alone:
            return
        reason = self.disk_full.rpartition(": ")[2]
        self._writes.refuse_unsent(
            DiskFull(f"the disk of this server is full ({reason}): nothing was written; free some space")
        )
        for entry in self._forwarded:
            self._outbox.append((entry.origin_id, ForwardRefused(entry.incarnation, entry.sequence, True, True)))
        self._forwarded = []

    # --- effects ---------------------------------------------------------------------------------------------------

    def _step(self, event: Event, now: float) -> None:
        for effect in self.machine.step(event, now):
            if type(effect) is Send:
                self._send(effect)
            elif type(effect) is not Committed:  # see ``has_to_apply``
                self.has_news = True
                self._carry_out(effect, now)

    def _carry_out(self, effect: Effect, now: float) -> None:
        match effect:
            case ReadIndexResult(read_id, index):
                self._reads.set_index(read_id, index)
            case RoleChanged():
                if effect.leader_id:
                    self._writes.send_all_again()
                self._listener.role_changed(effect)
            case ProposalRefused():
                self._writes.send_all_again()
            case ConfigurationChanged(index, configuration):
                self._listener.configuration_changed(index, configuration)
            case ChangeResult(change_id, _, refusal):
                self._complete_change(change_id, refusal)
            case Transferring():
                self._writes.extend(now)
            case Removed():
                self._listener.removed()
            case _:
                self._carry_out_for_snapshots(effect, now)

    def _handle_own_removal(self, index: int, now: float) -> None:
        # A leader that removed itself has the entry in its own log, and no member tells it after a restart.
        if index <= self._committed_before:
            self._step(Received(self.node_id, NotMember(self.machine.current_term, index)), now)

    def _send(self, send: Send) -> None:
        if send.after_ticket <= self.synced_ticket:
            self._outbox.append((send.to, send.message))
        elif not self.disk_full or len(self._held) < HELD_MESSAGES_COUNT_MAX:  # Raft tolerates lost messages
            self._held.append(send)

    def _complete_change(self, change_id: int, refusal: str) -> None:
        complete = self._changes.pop(change_id)
        configuration = self.machine.state.configuration
        complete(MembershipRefused(refusal) if refusal or configuration is None else configuration)
