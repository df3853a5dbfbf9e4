"""The commands that join several entries of the log to one change."""

from typing import TYPE_CHECKING, Any, get_args

from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.replication.commands import Command, Parts, RawOutcome, encode
from nacos_core.results.changes import BulkKind, Kind

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine


class PartOf(Command, frozen=True, tag="change.part"):
    """Apply a command as a part of a change. The first part with an effect begins the record."""

    change: Any
    """A command; after decoding, the list of its fields."""
    name: str
    """``event-N`` for a consequence of that event. Otherwise a name that the proposer has given to its action."""
    kind: Kind | None = None
    user: str | None = None
    message: str = ""
    undoes: str = ""

    def parts(self, state: StateMachine) -> Parts:
        return (self._decode(state),)

    def _decode(self, state: StateMachine) -> Command:
        return self.change if isinstance(self.change, Command) else state.decode_command(encode(self.change))

    def unwrap(self) -> Command:
        return self.change  # type: ignore[no-any-return]

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        store, last_id = state[ChangeStore], state.hub.configs.last_event_id
        outcome = state.apply_command(self._decode(state), index, now_ms)
        if state.hub.configs.last_event_id != last_id:
            store.join(self.name)
            if self.kind is not None and store.find(self.name) is None:
                store.describe(self.kind, self.user, self.message)
                store.note(undoes=self.undoes)
                if self.kind in get_args(BulkKind):
                    store.take_number("bulk")
        return outcome
