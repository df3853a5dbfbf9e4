"""Proposals of commands to the log, and their outcomes."""

from collections.abc import Callable, Sequence
from typing import Final, Protocol, TypeAlias

import msgspec
import trio

from nacos_core.errors import NacosCoreError
from nacos_core.replication.commands import Command, Outcome

Result: TypeAlias = Outcome | NacosCoreError
"""The outcome of a command, or the error if it was not applied."""


class Unapplied(msgspec.Struct):
    """The answer to a request whose writes were only checked, or stored for a review. Its handler returns it."""


type Complete = Callable[[Result], None]
type Propose = Callable[[Command, Complete], None]
type Confirm = Callable[[Callable[[NacosCoreError | None], None]], None]


class Consensus(Protocol):
    """The driver of the log."""

    def propose(self, entry: bytes, complete: Complete) -> None:
        """Queue an encoded command. ``complete`` receives its outcome or an error."""

    def propose_all(self, entries: Sequence[bytes], completes: Sequence[Complete]) -> None:
        """Queue several small commands."""

    def read(self, confirmed: Callable[[NacosCoreError | None], None]) -> None:
        """Queue a linearizable read."""

    def flush(self) -> None:
        """Send the queued commands."""


class Proposer:
    """Proposes commands and waits for their results. ``Writes.proposer`` creates it."""

    def __init__(self, raft: Consensus, propose: Propose) -> None:
        self._raft = raft
        self.propose: Final = propose

    async def apply(self, command: Command) -> Outcome:
        """Wait until the command is durable and applied. Cancellation ends the wait, but not the command.

        Raises:
            CommandRefused: the command was applied and refused. Nothing has changed.
            NotReady, Overloaded: the command was not written.
            OutcomeUnknown: the node stopped before the result was known.
        """
        done = trio.Event()
        results: list[Outcome | NacosCoreError] = []

        def complete(result: Result) -> None:
            results.append(result)
            done.set()

        self.propose(command, complete)
        self._raft.flush()
        await done.wait()
        result = results[0]
        if isinstance(result, NacosCoreError):
            raise result
        return result

    async def confirm(self) -> None:
        """Wait until this node has applied everything that was committed before this call.

        Raises:
            NotReady: no leader could confirm it.
        """
        done = trio.Event()
        results: list[NacosCoreError | None] = []

        def confirmed(error: NacosCoreError | None) -> None:
            results.append(error)
            done.set()

        self._raft.read(confirmed)
        self._raft.flush()
        await done.wait()
        if results[0] is not None:
            raise results[0]
