"""The apply that takes back a change which was no apply."""

from typing import TYPE_CHECKING

import msgspec

from nacos_core.features.config.change_sets import Applies, ApplyChanges
from nacos_core.replication.commands import Command, RawOutcome

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine


class SavedUndos(msgspec.Struct):
    """The pieces of a snapshot."""

    undone_changes: dict[int, str] = {}


class Undos:
    """The id of the change that an apply has taken back, by the id of that apply."""

    saved_type = SavedUndos

    def __init__(self) -> None:
        self.changes: dict[int, str] = {}

    def save(self) -> SavedUndos:
        """See ``snapshot.Stored``."""
        return SavedUndos(dict(self.changes))

    def restore(self, saved: SavedUndos) -> None:
        """See ``snapshot.Stored``."""
        self.changes = dict(saved.undone_changes)


class UndoChange(ApplyChanges, frozen=True, tag="config.undo"):
    """An apply that records which change it takes back."""

    min_version = 3

    change_id: str = ""

    def for_older_members(self) -> Command:
        return ApplyChanges(*msgspec.structs.astuple(self)[:-1])

    def apply(self, state: "StateMachine", index: int, now_ms: int) -> RawOutcome:
        applies, undos = state[Applies], state[Undos]
        id = applies.next_id
        outcome = super().apply(state, index, now_ms)
        if applies.next_id > id:
            kept = {each: change for each, change in undos.changes.items() if each >= applies.records[0].id}
            undos.changes = kept | {id: self.change_id}
        return outcome

    def describe(self) -> tuple[str, str]:
        return super().describe()[0], f"{len(self.changes)} changed, takes back {self.change_id}: {self.message}"
