"""The expected effects of the log, compared with each node whenever it applies entries.

This check has its own implementation of duplicate detection and of the commands (``requests``,
``reference_model``). It shares no code with the nodes.
"""

from bisect import bisect_right
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NoReturn

import msgspec

from nacos_core.consensus.raft import entries
from nacos_core.consensus.raft.configuration import CONFIGURATION_BYTE, Configuration
from nacos_core.features.config.commands import PublishConfig
from nacos_core.features.config.gray_commands import PromoteGray, PublishGray
from nacos_core.features.locks.commands import AcquireLock, ExpireLocks, ReleaseLock
from nacos_core.node.features import decode_command
from nacos_core.replication.commands import Command, RawOutcome
from simulation.invariants import Invariants, Violation
from simulation.nodes.recorder import RESTORED, Applied
from simulation.nodes.reference_model import REFUSED, UNPREDICTED, Expected, State, apply
from simulation.nodes.requests import Requests

if TYPE_CHECKING:
    from simulation.nodes.machine import Process


@dataclass(slots=True)
class Record:
    """An entry that takes effect."""

    index: int
    stamped_ms: int
    command: Command
    expected: Expected
    """The expected outcome. If it cannot be predicted, the outcome at the first node."""
    before: State
    after: State


@dataclass
class Ledger:
    """All entries that take effect, in order, up to the highest applied index."""

    invariants: Invariants
    state: State = field(default_factory=State)
    """State after all entries."""
    publishes: dict[int, int] = field(default_factory=dict)
    """Index of each requested write by value, whether it succeeded or not."""
    positions: dict[int, int] = field(default_factory=dict)
    """Index of each successful write by value."""
    acquisitions: dict[tuple[str, int], int] = field(default_factory=dict)
    """Index of each lock request by key and duration. Each request has a different duration."""

    def __post_init__(self) -> None:
        self._lines: list[Record] = []
        self._indexes: list[int] = []
        self._read_index = 0
        self._stamped_ms = 0
        self._requests = Requests()

    @property
    def records(self) -> Sequence[Record]:
        """Return the entries that take effect."""
        return self._lines

    def find(self, index: int) -> Record | None:
        """Return the record of an entry; None if it has no effect."""
        at = bisect_right(self._indexes, index) - 1
        return self._lines[at] if at >= 0 and self._indexes[at] == index else None

    def state_at(self, index: int) -> State:
        """Return the state after this entry."""
        at = bisect_right(self._indexes, index) - 1
        return self._lines[at].after if at >= 0 else State()

    # --- checks of nodes-------------------------------------------------------------------------------------------

    def on_stepped(self, process: Process, lock_keys: Sequence[str]) -> None:
        """Check the entries that a node applied in its last step."""
        recorder, last_applied = process.recorder, process.replica.last_applied
        if last_applied == recorder.position and not recorder.notes:
            return
        self._read(last_applied, {each.index: each.outcome for each in recorder.notes if each is not RESTORED})
        position, notes = recorder.position, recorder.notes
        recorder.position, recorder.notes = last_applied, []
        for note in notes:
            if note is RESTORED:
                position = process.log.snapshot_index
                continue
            self._check_next(process, position, note.index)
            self._check_applied(process, note)
            position = note.index
        self._check_next(process, position, last_applied + 1)
        self._check_holders(process, lock_keys)

    def _check_next(self, process: Process, position: int, index: int) -> None:
        """Check that a node has skipped no entry that takes effect."""
        at = bisect_right(self._indexes, position)
        if at < len(self._indexes) and self._indexes[at] < index:
            skipped = self._lines[at]
            raise Violation(
                "Nothing Is Left Out",
                f"{process.node_id} skipped entry {skipped.index}, {skipped.command}",
            )

    def _check_applied(self, process: Process, applied: Applied) -> None:
        line = self.find(applied.index)
        if line is None:
            raise Violation(
                "Applied Once",
                f"{process.node_id} applies entry {applied.index}, which was already applied or given up",
            )
        if applied.stamped_ms != line.stamped_ms:
            raise Violation(
                "State Machine Safety",
                f"{process.node_id} applies entry {applied.index} at {applied.stamped_ms}, not {line.stamped_ms}",
            )
        outcome: Expected = applied.outcome
        if line.expected is UNPREDICTED:
            line.expected = outcome
        if isinstance(outcome, list) and line.expected is REFUSED:
            return
        if outcome != line.expected:
            _raise_violation(process.node_id, line, applied.outcome)

    def _check_holders(self, process: Process, lock_keys: Sequence[str]) -> None:
        locks, now_ms = self.state_at(process.recorder.position).locks, process.node.log_clock.read_stamp()
        for key in lock_keys:
            held, lock = locks.get(key), process.node.locks.holder(key)
            token = held.token if held is not None and now_ms < held.until_ms else 0
            if (lock.token if lock is not None else 0) != token:
                raise Violation(
                    "Locks Are As The Log Says",
                    f"{process.node_id} has {lock} for {key} after entry {process.recorder.position}, expected {held}",
                )

    # --- reading the log -------------------------------------------------------------------------------------------

    def _read(self, index: int, outcomes: Mapping[int, RawOutcome]) -> None:
        for at in range(self._read_index + 1, index + 1):
            payload = self.invariants.committed_payload(at)
            if payload and payload[0] == CONFIGURATION_BYTE:
                self._requests.members_are(Configuration.decode(payload))
            elif payload:
                self._read_entry(at, entries.decode(payload), outcomes.get(at))
            self._read_index = at

    def _read_entry(self, index: int, entry: entries.Entry, first_outcome: RawOutcome) -> None:
        if not self._requests.counts(entry):
            return
        self._stamped_ms = max(self._stamped_ms, entry.stamped_ms)
        command, before = decode_command(_unwrap(entry.command)), self.state
        self._check_asked(index, command)
        expected: Expected = first_outcome
        # The model has no revisions. Here only a promotion reads some that can change, and all nodes must agree on it.
        if not (isinstance(command, PromoteGray) and isinstance(expected, list) and expected[0] == "outdated"):
            self.state, expected = apply(before, index, self._stamped_ms, command)
        if isinstance(command, PublishConfig) and expected is not REFUSED:
            self.positions[int(command.content)] = index
        self._lines.append(Record(index, self._stamped_ms, command, expected=expected, before=before, after=self.state))
        self._indexes.append(index)

    def _check_asked(self, index: int, command: Command) -> None:
        """Check that no request takes effect twice. All requests have different values."""
        match command:
            case PublishConfig() | PublishGray():
                other = self.publishes.setdefault(int(command.content), index)
            case AcquireLock(key, held_ms):
                other = self.acquisitions.setdefault((key, held_ms), index)
            case _:
                return
        if other != index:
            raise Violation("Asked For Once", f"{command} takes effect as entry {other} and as entry {index}")


def _unwrap(encoded: bytes | msgspec.Raw) -> bytes | msgspec.Raw:
    """Return the command in an entry. The first ones of a new version are wrapped, and so are checked ones."""
    tag, *fields = msgspec.msgpack.decode(encoded, type=list[msgspec.Raw])
    match msgspec.msgpack.decode(tag):
        case "cluster.use":
            return _unwrap(fields[-1])
        case "change.guarded" | "write.checked":
            return _unwrap(fields[0])
        case _:
            return encoded


def _raise_violation(node_id: str, line: Record, outcome: RawOutcome) -> NoReturn:
    """Raise Violation with the rule that a wrong outcome breaks."""
    text = f"{node_id} returned {outcome!r} for entry {line.index}, {line.command}; expected {line.expected!r}"
    match line.command:
        case AcquireLock() if line.expected == 0:
            rule = "Mutual Exclusion"
        case AcquireLock() if outcome == 0:
            rule = "Free Locks Are Given"
        case AcquireLock():
            rule = "Tokens Are Indexes"
        case ReleaseLock():
            rule = "Releases Free"
        case ExpireLocks():
            rule = "Only What Is Over Expires"
        case _:
            rule = "State Machine Safety"
    raise Violation(rule, f"{text}, stamped {line.stamped_ms}, after {line.before}")
