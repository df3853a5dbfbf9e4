"""One node: a persistent disk and the processes that use it. It replaces the trio driver of a real node."""

from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, Final, Protocol

from nacos_core import limits
from nacos_core._core import Log, LogError, LogFailed, LogFull
from nacos_core.consensus.raft.configuration import Configuration
from nacos_core.consensus.raft.jobs import Job, LoadSnapshot, RestoreSnapshot, SaveSnapshot
from nacos_core.consensus.raft.machine import bootstrap
from nacos_core.consensus.raft.messages import ReplicaMessage
from nacos_core.consensus.raft.replica import Replica
from nacos_core.consensus.raft.state import Timing
from simulation.disks import Disk, DiskProfile
from simulation.links import Links, decode
from simulation.state import Registers
from simulation.timeline import Timeline

EPOCH_MS: Final = 1_700_000_000_000
"""Wall-clock time at the start of the simulation."""
JOB_SECONDS_MAX: Final = 0.02
APPLY_PAUSE_SHARE: Final = 0.1
"""Probability that other events come before committed entries are applied."""
APPLY_PAUSE_SECONDS_MAX: Final = 0.005

ROOM_SECONDS: Final = 0.25
"""Retry interval of a log on a full disk."""
WAKE_SECONDS: Final = 0.0001
"""Maximum time until a stalled process notices missed events."""


@dataclass(frozen=True, slots=True)
class NodeProfile:
    """Configuration of the nodes of a cluster."""

    timing: Timing = field(default_factory=Timing)
    disk: DiskProfile = field(default_factory=DiskProfile)
    snapshot_log_bytes: int = 4096
    trailing_entries_count: int = 20
    has_quotas: bool = True
    """Complete nodes limit the number and size of configurations."""
    settings: Mapping[str, Any] = field(default_factory=dict)
    """Further ``Settings`` of complete nodes."""


class Checker(Protocol):
    """Checker of invariants. It raises ``Violation``."""

    def on_started(self, process: Process) -> None:
        """Handle the start of a process that has read its log."""

    def on_sending(self, process: Process, to: str, message: ReplicaMessage) -> None:
        """Handle a message that is sent now."""

    def on_applied(self, process: Process, position: int, digest: int, number: int) -> None:
        """Handle an applied operation, or a restored snapshot (``number`` is 0)."""

    def on_stepped(self, process: Process) -> None:
        """Handle the end of a step of the process."""

    def on_stopped(self, process: Process) -> None:
        """Handle the end of the process. Its log is still readable."""


class Host:
    """A machine with its disk. The disk stores ``node_id``; an empty disk gets a new id."""

    def __init__(
        self, timeline: Timeline, links: Links[ReplicaMessage], checker: Checker, profile: NodeProfile, node_id: str
    ) -> None:
        self.node_id = node_id
        self.process: Process | None = None
        self.is_damaged = False
        """The disk is lost, and the host never starts again."""
        self.wall_offset_ms = 0
        self.incarnation = 0
        self.failed: Callable[[Host], None] = lambda host: None
        """Callback after the process has stopped because of its disk."""
        self.timeline = timeline
        self.links = links
        self.checker = checker
        self.profile = profile
        self.rng = timeline.rng(f"node {node_id}")
        self.disk = Disk(timeline.rng(f"disk {node_id}"), profile.disk)

    def start(self, configuration: Configuration | None = None) -> Process:
        """Start a process. ``configuration`` is the first configuration for an empty log.

        Raises:
            LogError: the disk is damaged.
        """
        assert self.process is None, "only one process may use a disk"
        log = self.disk.open_log()
        if configuration is not None:
            bootstrap(log, configuration)
            log.sync()
        self.incarnation += 1
        self.process = Process(self, log)
        self.timeline.note(
            self.node_id, f"starts, incarnation {self.incarnation}, term {log.term}, last entry {log.last_index}"
        )
        self.checker.on_started(self.process)
        self.process.start()
        return self.process

    def crash(self, *, is_power_cut: bool) -> None:
        """End the process at once, without any notification."""
        process, self.process = self.process, None
        if process is None:
            return
        self.timeline.note(self.node_id, "loses power" if is_power_cut else "is killed")
        process.is_alive = False
        self.checker.on_stopped(process)
        if is_power_cut and process.is_syncing:
            # A power cut during a sync writes a part of its data.
            self.disk.stop_within(4)
            with suppress(LogFailed):
                process.log.complete_sync()
        self.disk.crash(is_power_cut=is_power_cut)

    def copy_folder(self) -> Callable[[], None]:
        """Copy the data folder of the running node. Return a function that puts the copy back after a stop."""
        assert self.process is not None, "the log must be open"
        copied = self.disk.copy(self.process.log)

        def restore() -> None:
            self.disk = copied  # the incarnation of a real node rises with its wall clock

        return restore


class Process:
    """One incarnation of a node: a replica, and the tasks of its driver."""

    def __init__(self, host: Host, log: Log) -> None:
        self.host = host
        self.node_id = host.node_id
        self.log = log
        self.is_alive = True
        self.is_syncing = False
        self.stalled_until = 0.0
        """The process is stalled until this time. Events wait until then."""
        self.registers = Registers(self._applied)
        self._timeline = host.timeline
        self._timer_at = float("inf")
        self._is_to_apply = False
        self.replica = Replica(
            node_id=host.node_id,
            incarnation=host.incarnation,
            log=log,
            state_machine=self.registers,
            wall_clock=self._wall_clock,
            rng=host.rng.random,
            timing=host.profile.timing,
            snapshot_log_bytes=host.profile.snapshot_log_bytes,
            trailing_entries_count=host.profile.trailing_entries_count,
        )

    # --- events ----------------------------------------------------------------------------------------------------

    def start(self) -> None:
        """Start the replica."""
        self.replica.start(self._timeline.now)
        self.process_events()

    def receive(self, sender_id: str, data: bytes) -> None:
        """Handle a message."""
        if self._may_run(self.receive, sender_id, data):
            self.replica.receive(sender_id, decode(data), self._timeline.now)
            self.process_events()

    def peer_lost(self, node_id: str) -> None:
        """Handle the loss of the connection to a peer."""
        if self._may_run(self.peer_lost, node_id):
            self.replica.peer_lost(node_id, self._timeline.now)
            self.process_events()

    def run(self, call: Callable[[Process], None]) -> None:
        """Run ``call`` with this process, then process its events."""
        if self._may_run(self.run, call):
            call(self)
            self.process_events()

    def process_events(self) -> None:
        """Apply entries, run jobs, send messages, sync and set the timer, as the last step requires. Then check it."""
        replica, now = self.replica, self._timeline.now
        replica.flush(now)
        if replica.has_work and not self._is_to_apply:
            if self.host.rng.random() < APPLY_PAUSE_SHARE:
                self._is_to_apply = True
                self._timeline.after(self.host.rng.random() * APPLY_PAUSE_SECONDS_MAX, self._apply_later)
            else:
                self._apply()
        for job in replica.take_jobs():
            self._timeline.after(self.host.rng.random() * JOB_SECONDS_MAX, self._run_job, job)
        outbox = replica.take_outbox()
        if outbox:
            checker, links = self.host.checker, self.host.links
            for to, message in outbox:
                checker.on_sending(self, to, message)
                links.send(self.node_id, to, message)
        if not self.is_syncing and self.log.begin_sync():
            self.is_syncing = True
            self._timeline.after(self.host.disk.sync_seconds(), self._complete_sync)
        deadline = replica.deadline
        if deadline < self._timer_at:
            self._timer_at = deadline
            self._timeline.at(deadline, self._on_timer, deadline)
        self.host.checker.on_stepped(self)

    # --- internal events -------------------------------------------------------------------------------------------

    def _may_run(self, call: Callable[..., None], *arguments: Any) -> bool:
        if not self.is_alive:
            return False
        if self._timeline.now < self.stalled_until:
            self._timeline.at(self.stalled_until + self._order_seconds(call), call, *arguments)
            return False
        return True

    def _order_seconds(self, call: Callable[..., None]) -> float:
        # After a stall, events are handled in random order, except for messages, which keep the order of their sender.
        return WAKE_SECONDS / 2 if call == self.receive else self.host.rng.choice((0.0, WAKE_SECONDS))

    def _on_timer(self, time: float) -> None:
        if time != self._timer_at or not self._may_run(self._on_timer, time):
            return
        now = self._timeline.now
        self._timer_at = float("inf")
        if now >= self.replica.deadline:
            self.replica.tick(now)
            self.process_events()
        else:
            # The deadline was extended meanwhile, as each heartbeat does.
            self._timer_at = self.replica.deadline
            if self._timer_at < float("inf"):
                self._timeline.at(self._timer_at, self._on_timer, self._timer_at)

    def _complete_sync(self) -> None:
        # The disk continues during a stall, but the process learns the result only afterwards.
        if not self._may_run(self._complete_sync):
            return
        self.is_syncing = False
        try:
            self.log.complete_sync()
        except LogFailed as error:
            self._fail(error)
            return
        if self.log.full is not None:
            self.is_syncing = True
            self._timeline.after(ROOM_SECONDS, self._complete_sync)
        self.replica.poll_log(self._timeline.now)
        self.process_events()

    def _fail(self, error: Exception) -> None:
        self._timeline.note(self.node_id, f"stops: {error}")
        self.host.crash(is_power_cut=True)
        self.host.failed(self.host)

    def _apply_later(self) -> None:
        if self._may_run(self._apply_later):
            self._is_to_apply = False
            self._apply()
            self.process_events()

    def _apply(self) -> None:
        replica = self.replica
        while True:
            replica.apply_some(self._timeline.now)
            if not replica.has_to_apply:
                break

    def _run_job(self, job: Job) -> None:
        if not self._may_run(self._run_job, job):
            return
        replica, log = self.replica, self.log
        try:
            match job:
                case SaveSnapshot(index, term, compact_index, encode):
                    data = encode()
                    log.save_snapshot(index, term, data)
                    log.compact(compact_index)
                    replica.snapshot_saved(len(data))
                case LoadSnapshot():
                    replica.snapshot_loaded(log.open_snapshot())
                case RestoreSnapshot(index, term, data):
                    log.save_snapshot(index, term, data)
                    replica.snapshot_installed(job, self._timeline.now)
        except LogFull:
            if isinstance(job, SaveSnapshot):
                replica.snapshot_not_saved(self._timeline.now)
            else:
                self._timeline.after(limits.DISK_FULL_RETRY_SECONDS, self._run_job, job)
        except LogError as error:
            self._fail(error)
            return
        if self._timeline.is_traced:
            self._timeline.note(self.node_id, f"completed {type(job).__name__}, snapshot {log.snapshot_index}")
        self.process_events()

    def _applied(self, position: int, digest: int, number: int) -> None:
        self.host.checker.on_applied(self, position, digest, number)

    def _wall_clock(self) -> int:
        return EPOCH_MS + int(self._timeline.now * 1000) + self.host.wall_offset_ms
