"""Pending writes of this node: kept until they are applied here, and sent again when the leader changes.

A write is reported as failed only if it certainly was not and will not be applied.
"""

from collections.abc import Callable, Sequence
from itertools import compress, repeat
from math import inf
from operator import attrgetter
from typing import Final

import msgspec

from nacos_core.consensus.raft.sessions import Outcome
from nacos_core.errors import DiskFull, MemoryFull, NacosCoreError, NotReady, OutcomeUnknown, Overloaded

PROPOSALS_BYTES_MAX: Final = 256 * 1024 * 1024
"""Total size of commands that are proposed but not applied. Above it writes are refused, to limit the memory."""
WRITE_WAIT_SECONDS: Final = 2.5
"""Timeout for a write. Clients of the protocol give up after 3 s."""
WRITE_RETRY_SECONDS: Final = 0.5
"""Delay before a write is sent to the leader again if there is no response."""
LARGE_BYTES: Final = 256 * 1024
"""Size of the pending writes from which a retry waits longer."""
SLOW_LINK_BYTES_PER_SECOND: Final = 50_000
"""While a long message is under way, pending writes get the extra time that their size needs at this rate."""

type Complete = Callable[[Outcome | NacosCoreError], None]
"""Called with the outcome of a write, or with an error."""


class Observed(msgspec.Struct, frozen=True):
    """A ``Complete`` whose caller also wants to see the state right after its own entry."""

    complete: Complete
    on_applied: Callable[[], None]
    """Must not raise. It is not called if the entry reaches this node inside a snapshot."""

    def __call__(self, result: Outcome | NacosCoreError) -> None:
        """Complete the write."""
        self.complete(result)


class PendingWrite(msgspec.Struct):
    """A write of this node that is not applied yet."""

    command: msgspec.Raw
    complete: Complete
    expires_at: float
    sent_count: int = 0
    retry_at: float = 0.0


type Deliver = Callable[[Sequence[PendingWrite], Sequence[Outcome | NacosCoreError]], None]
"""Completes writes, now or later. Their results are either all outcomes or all errors."""

_command_of: Final = attrgetter("command")


def deliver_at_once(writes: Sequence[PendingWrite], results: Sequence[Outcome | NacosCoreError]) -> None:
    """Pass each result to its write."""
    for write, result in zip(writes, results, strict=True):
        write.complete(result)


class PendingWrites:
    """The pending writes of this node, in order of their sequence numbers.

    The methods for several writes loop with ``map``, which runs no Python code for each write. For a lone write, making
    these iterators costs more than the method for one.
    """

    def __init__(self, deliver: Deliver = deliver_at_once) -> None:
        self._deliver = deliver
        self.open: dict[int, PendingWrite] = {}
        """The pending writes; read-only for others."""
        self.unsent: dict[int, None] = {}
        """Those that ``take_unsent`` returns next; read-only for others."""
        self.last_observed = 0
        """The sequence number of the latest write with an ``Observed``."""
        self._next_sequence = 1
        self._waiting_bytes = 0
        self._extended_until = -inf
        self._extension_seconds = 0.0

    @property
    def has_had_any(self) -> bool:
        """Whether a write was queued since the start."""
        return self._next_sequence > 1

    def add(self, command: bytes, complete: Complete, now: float) -> None:
        """Queue a write until it is sent."""
        write = PendingWrite(msgspec.Raw(command), complete, now + WRITE_WAIT_SECONDS)
        if self._waiting_bytes + len(command) > PROPOSALS_BYTES_MAX:
            self._refuse_for_room([write])
            return
        self._waiting_bytes += len(command)
        self.open[self._next_sequence] = write
        self.unsent[self._next_sequence] = None
        if type(complete) is Observed:
            self.last_observed = self._next_sequence
        self._next_sequence += 1

    def add_all(self, commands: Sequence[bytes], completes: Sequence[Complete], now: float) -> None:
        """Queue all these writes, or refuse them all."""
        if len(commands) == 1:
            self.add(commands[0], completes[0], now)
            return
        writes = map(PendingWrite, map(msgspec.Raw, commands), completes, repeat(now + WRITE_WAIT_SECONDS))
        waiting_bytes = self._waiting_bytes + sum(map(len, commands))
        if waiting_bytes > PROPOSALS_BYTES_MAX:
            self._refuse_for_room(list(writes))
            return
        self._waiting_bytes = waiting_bytes
        sequences = range(self._next_sequence, self._next_sequence + len(commands))
        self._next_sequence = sequences.stop
        self.open.update(zip(sequences, writes, strict=True))
        self.unsent |= dict.fromkeys(sequences)

    def _refuse_for_room(self, writes: Sequence[PendingWrite]) -> None:
        self._deliver(writes, [Overloaded("too much is waiting to be written, try again later")] * len(writes))

    @property
    def oldest_open(self) -> int:
        """The lowest sequence number of a pending write."""
        return next(iter(self.open), self._next_sequence)

    def take_unsent(self, now: float, *, may_be_lost: bool = True) -> list[tuple[int, msgspec.Raw]]:
        """Return the writes to send and mark them as sent. ``expire`` retries them if they ``may_be_lost``.

        Expired writes are left out: after a pause of the process, a new leader may be known before ``expire`` runs.
        """
        # The leader needs a moment to report that a large write is arriving (see ``extend``).
        pause_seconds = WRITE_RETRY_SECONDS * (3 if self._waiting_bytes > LARGE_BYTES else 1)
        retry_at = now + pause_seconds if may_be_lost else inf
        unsent, self.unsent = self.unsent, {}
        taken = []
        for sequence in unsent:
            write = self.open.get(sequence)
            if write is not None and (now < write.expires_at or now < self._extended(write.expires_at)):
                write.sent_count += 1
                write.retry_at = retry_at
                taken.append((sequence, write.command))
        return taken

    def send_all_again(self) -> None:
        """Queue all pending writes again, because it is unknown which have arrived.

        A write that arrives twice is applied once.
        """
        self.unsent = dict.fromkeys(self.open)

    def refuse_unsent(self, error: NacosCoreError) -> None:
        """Refuse the writes that were never sent to a leader."""
        for sequence in list(self.unsent):
            write = self.open.get(sequence)
            if write is not None and write.sent_count == 0:
                del self.unsent[sequence]
                self.applied(sequence, error)

    def handle_refusal(self, sequence: int, *, is_overloaded: bool, is_full: bool = False) -> None:
        """Handle a refusal: the receiver did not append the write."""
        write = self.open.get(sequence)
        if write is None:
            return
        if is_full and write.sent_count == 1:
            self.applied(sequence, DiskFull("the disk of the leader is full: nothing was written; free some space"))
        elif is_overloaded and write.sent_count == 1:
            self.applied(sequence, Overloaded("too much is waiting to be written, try again later"))
        elif not is_overloaded:
            write.sent_count -= 1

    def handle_shortage(self, sequence: int, reason: str) -> None:
        """Handle a refusal for lack of memory. The write fails once all its copies were refused."""
        if (write := self.open.get(sequence)) is not None:
            write.sent_count -= 1
            if not write.sent_count:
                self.applied(sequence, MemoryFull(reason))

    def notify_observer(self, sequence: int) -> None:
        """Report that the entry of a write is the last one that was applied."""
        write = self.open.get(sequence)
        if write is not None and type(write.complete) is Observed:
            write.complete.on_applied()

    def applied(self, sequence: int, outcome: Outcome | NacosCoreError) -> None:
        """Complete a write; do nothing if it is no longer pending."""
        write = self.open.pop(sequence, None)
        if write is not None:
            self._waiting_bytes -= len(write.command)
            self._deliver((write,), (outcome,))

    def applied_all(self, sequences: Sequence[int], outcomes: Sequence[Outcome]) -> None:
        """Complete those of these writes that are still pending."""
        if len(sequences) == 1:
            self.applied(sequences[0], outcomes[0])
            return
        found = list(map(self.open.pop, sequences, repeat(None)))
        if writes := list(filter(None, found)):
            self._waiting_bytes -= sum(map(len, map(_command_of, writes)))
            self._deliver(writes, list(compress(outcomes, found)))

    def open_sequences(self) -> list[int]:
        """Return the sequence numbers of all pending writes."""
        return list(self.open)

    def extend(self, now: float) -> None:
        """Give large writes more time, because a long message is under way. A retry would only queue behind it."""
        if now >= self._extended_until:
            self._extension_seconds = 0.0
        self._extended_until = now + WRITE_WAIT_SECONDS
        self._extension_seconds = max(self._extension_seconds, self._waiting_bytes / SLOW_LINK_BYTES_PER_SECOND)

    def expire(self, now: float) -> None:
        """Fail expired writes and retry those that may have been lost."""
        for sequence, write in list(self.open.items()):
            if now >= self._extended(write.expires_at):
                self.unsent.pop(sequence, None)
                self.applied(sequence, _gave_up(write, "the write was not confirmed in time"))
            elif now >= self._extended(write.retry_at):
                self.unsent[sequence] = None

    def fail_all(self, reason: str) -> None:
        """Fail all pending writes because the node stops."""
        for sequence, write in list(self.open.items()):
            self.applied(sequence, _gave_up(write, reason))
        self.unsent = {}

    @property
    def deadline(self) -> float:
        """When ``expire`` is due; seconds."""
        if not self.open:
            return inf
        sequence, oldest = next(iter(self.open.items()))
        due_at = oldest.expires_at if sequence in self.unsent else min(oldest.expires_at, oldest.retry_at)
        return self._extended(due_at) if self._extension_seconds else due_at

    def _extended(self, due_at: float) -> float:
        return max(due_at, min(due_at + self._extension_seconds, self._extended_until))


def _gave_up(write: PendingWrite, reason: str) -> NacosCoreError:
    if write.sent_count == 0:
        return NotReady("no leader accepts writes at the moment, try again later")
    return OutcomeUnknown(f"outcome unknown: {reason}")
