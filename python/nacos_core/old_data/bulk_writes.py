"""The command with which 0.3.0 has joined earlier events into one change."""

from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.replication.commands import Command, Parts, RawOutcome
from nacos_core.replication.state_machine import StateMachine
from nacos_core.results.changes import BulkKind


class NoteBulkWrite(Command, frozen=True, tag="config.bulk"):
    """Record earlier events as one change."""

    need = "nothing"

    kind: BulkKind
    user: str | None
    message: str
    ranges: list[tuple[int, int]]
    """The newest first."""

    def parts(self, state: StateMachine) -> Parts:
        return ()

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        store = state[ChangeStore]
        store.describe(self.kind, self.user, self.message)
        store.note(ranges=tuple(reversed(self.ranges)))
        return store.take_number("bulk")
