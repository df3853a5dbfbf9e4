"""Clients that write and read registers at any node and record a history of the responses.

The simulation knows which operations were applied, and in which order, so it checks each response immediately. The
judge in tests/simulation checks the same histories again without this knowledge.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from random import Random
from typing import TYPE_CHECKING, Final

from nacos_core.errors import NacosCoreError, OutcomeUnknown
from simulation import state
from simulation.history import Call, History
from simulation.invariants import Violation
from simulation.node import Process
from simulation.state import Operation
from simulation.timeline import Timeline

if TYPE_CHECKING:
    from nacos_core.consensus.raft.sessions import Outcome

PATIENCE_SECONDS: Final = 4.0
"""Longer than the timeout of a node: without a response after this time, the node has failed."""


@dataclass(frozen=True, slots=True)
class ClientProfile:
    """Number of clients, and their average pause between a response and the next call."""

    clients_count: int = 4
    keys_count: int = 3
    pause_seconds: float = 0.4
    writes_share: float = 0.6
    """Share of writes among all calls, compare-and-swap included. Some of the reads are local reads."""


class Clients:
    """All clients of a cluster.

    Args:
        processes: returns the running processes in a defined order.
        on_refused: callback for each operation that a node refused.
    """

    def __init__(
        self,
        timeline: Timeline,
        profile: ClientProfile,
        processes: Callable[[], Sequence[Process]],
        on_refused: Callable[[int], None],
    ) -> None:
        self.history = History()
        self.on_refused = on_refused
        self.known_position = 0
        """The highest position that any client has seen. Later responses must not be older."""
        self.answered_count = 0
        self.refused_count = 0
        self.unknown_count = 0
        self.is_open = True
        """False: clients make no new calls."""
        self._timeline = timeline
        self._profile = profile
        self._processes = processes
        self._next_number = 0
        for client in range(profile.clients_count):
            rng = timeline.rng(f"client {client}")
            self._pause(client, rng)

    @property
    def calls_count(self) -> int:
        """Return the number of completed calls."""
        return self.answered_count + self.refused_count + self.unknown_count

    def next_number(self) -> int:
        """Return a number that no earlier operation has."""
        self._next_number += 1
        return self._next_number

    def _pause(self, client: int, rng: Random) -> None:
        self._timeline.after(rng.expovariate(1 / self._profile.pause_seconds), self._call, client, rng)

    def _call(self, client: int, rng: Random) -> None:
        if not self.is_open:
            return
        processes = self._processes()
        if not processes:
            self._pause(client, rng)
            return
        process = processes[rng.randrange(len(processes))]
        key = f"key{rng.randrange(self._profile.keys_count)}"
        kind = rng.random()
        finished = partial(self._pause, client, rng)
        writes_share = self._profile.writes_share
        if kind < writes_share * 0.75:
            operation = Operation("write", self.next_number(), key, self._next_number)
        elif kind < writes_share:
            expected = process.registers.values.get(key, 0)
            operation = Operation("swap", self.next_number(), key, self._next_number, expected)
        else:
            ReadCall(self, process, key, client, finished, is_local=kind > 0.9).begin()
            return
        WriteCall(self, process, operation, client, finished).begin()

    def write(self, process: Process, key: str, finished: Callable[[], None]) -> WriteCall:
        """Write once, on behalf of no particular client."""
        number = self.next_number()
        writing = WriteCall(self, process, Operation("write", number, key, number), -1, finished)
        writing.begin()
        return writing

    def read(self, process: Process, key: str, finished: Callable[[], None]) -> ReadCall:
        """Read linearizably once, on behalf of no particular client."""
        reading = ReadCall(self, process, key, -1, finished, is_local=False)
        reading.begin()
        return reading


class _ClientCall:
    """A pending call. It ends with a response or after the node has failed."""

    def __init__(self, clients: Clients, process: Process, call: Call, finished: Callable[[], None]) -> None:
        self.is_answered = False
        self.is_done = False
        """The call succeeded."""
        self._clients = clients
        self._process = process
        self._record = call
        self._finished = finished
        self._timeline = process.host.timeline
        self._known_position = clients.known_position
        """The position that was known at the beginning of the call. The response must not be older."""

    def _begin(self, call: Callable[[Process], None]) -> None:
        self._process.run(call)
        if not self.is_answered:
            self._timeline.after(PATIENCE_SECONDS, self._time_out)

    def _time_out(self) -> None:
        if not self.is_answered:
            self._finish(is_known=False)

    def _finish(self, *, is_known: bool) -> None:
        self.is_answered = True
        clients = self._clients
        if self._timeline.is_traced:
            record = self._record
            result = record.result if is_known else "unknown"
            self._timeline.note(f"client{record.client}", f"{record.kind} {record.key} {record.value}: {result}")
        if is_known:
            self._record.returned_at = self._timeline.now
            clients.answered_count += 1
        else:
            clients.unknown_count += 1
        self._timeline.at(self._timeline.now, self._finished)

    def _refused(self, error: NacosCoreError) -> None:
        """Complete the call without an effect."""
        self.is_answered = True
        self._clients.refused_count += 1
        if self._timeline.is_traced:
            record = self._record
            self._timeline.note(f"client{record.client}", f"{record.kind} {record.key} {record.value}: {error}")
        self._timeline.at(self._timeline.now, self._finished)

    def _check_position(self, position: int) -> None:
        """Check linearizability (thesis, 6.3): no response is older than a state that was known when the call began."""
        if position < self._known_position:
            record = self._record
            raise Violation(
                "Linearizability",
                f"client {record.client} got position {position} from {self._process.node_id} for a {record.kind} "
                f"called at {record.called_at:.6f}, when {self._known_position} was known",
            )
        self._clients.known_position = max(self._clients.known_position, position)


class WriteCall(_ClientCall):
    """A write or a compare-and-swap."""

    def __init__(
        self, clients: Clients, process: Process, operation: Operation, client: int, finished: Callable[[], None]
    ) -> None:
        call = Call(
            client,
            operation.kind,
            operation.key,
            called_at=process.host.timeline.now,
            value=operation.value,
            expected=operation.expected,
        )
        super().__init__(clients, process, call, finished)
        self.position = 0
        self._operation = operation
        clients.history.calls.append(call)

    def begin(self) -> None:
        """Pass the operation to the node."""
        command = state.encode(self._operation)
        timeline = self._timeline
        self._begin(lambda process: process.replica.propose(command, self._complete, timeline.now))

    def _complete(self, outcome: Outcome | NacosCoreError) -> None:
        if self.is_answered or not self._process.is_alive:
            return
        if isinstance(outcome, OutcomeUnknown):
            self._finish(is_known=False)
        elif isinstance(outcome, NacosCoreError):
            self._record.is_refused = True
            self._clients.on_refused(self._operation.number)
            self._refused(outcome)
        else:
            self.position, has_written = outcome
            self._check_position(self.position)
            self._record.result = int(has_written)
            self.is_done = True
            self._finish(is_known=True)


class ReadCall(_ClientCall):
    """A read: linearizable, or of the local state of a node."""

    def __init__(
        self,
        clients: Clients,
        process: Process,
        key: str,
        client: int,
        finished: Callable[[], None],
        *,
        is_local: bool,
    ) -> None:
        super().__init__(clients, process, Call(client, "read", key, process.host.timeline.now), finished)
        self._is_local = is_local

    def begin(self) -> None:
        """Send the read to the node."""
        if self._is_local:
            self._record.result = self._process.registers.values.get(self._record.key, 0)
            self._finish(is_known=True)
        else:
            timeline = self._timeline
            self._begin(lambda process: process.replica.read(self._confirmed, timeline.now))

    def _confirmed(self, error: NacosCoreError | None) -> None:
        if self.is_answered or not self._process.is_alive:
            return
        if error is not None:
            self._refused(error)
            return
        registers = self._process.registers
        self._check_position(registers.position)
        self._record.result = registers.values.get(self._record.key, 0)
        self._clients.history.calls.append(self._record)
        self.is_done = True
        self._finish(is_known=True)
