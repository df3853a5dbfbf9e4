"""The versions that applies of folders have made or found, so that the next one sees drift (reference/git.md).

The history cannot tell this: it expires, and has no event if a folder has adopted a change of the server.
"""

from collections.abc import Iterable
from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core.common.names import Key
from nacos_core.domain.config.applies import VALUE_GROUP
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.config.change_sets import ApplyChanges, ApplyWithValues, revision_of
from nacos_core.features.values.state import Values, reference_of
from nacos_core.replication.commands import Command, Growth, NotApplied, Parts, RawOutcome, ResourceKey

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

MARKS_COUNT_MAX: Final = 100_000
"""Beyond it, the oldest mark is forgotten. All members must use the same limit."""


class Mark(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The version of a configuration or value on which the server and a folder last agreed."""

    revision: str
    """Empty: it did not exist."""
    last_id: int
    """The last event of the history at that time; for a value, the last apply."""
    user: str | None
    """The author of that apply. None if the folders of several users have had this version."""


class SavedMarks(msgspec.Struct):
    """The pieces of a snapshot."""

    folder_marks: list[tuple[Key, Mark]] = []


class FolderMarks:
    """The marks of all folders, the oldest first."""

    saved_type = SavedMarks

    def __init__(self) -> None:
        self.marks: dict[Key, Mark] = {}

    def put(self, key: Key, mark: Mark) -> None:
        """Store a mark as the newest one."""
        self.marks.pop(key, None)
        self.marks[key] = mark
        if len(self.marks) > MARKS_COUNT_MAX:
            del self.marks[next(iter(self.marks))]

    def save(self) -> SavedMarks:
        """See ``snapshot.Stored``."""
        return SavedMarks(list(self.marks.items()))

    def restore(self, saved: SavedMarks) -> None:
        """See ``snapshot.Stored``."""
        self.marks = dict(saved.folder_marks)


def find_revision(state: StateMachine, key: Key) -> str:
    """Return the present revision of a configuration or value; empty if it does not exist."""
    if key[1] != VALUE_GROUP:
        return revision_of(state.hub.configs.get(*key))
    value = state[Values].get(reference_of(key[0], key[2]))
    return "" if value is None else str(value.current.revision)


def _mark(state: StateMachine, keys: Iterable[Key], user: str | None) -> None:
    """Mark the present versions."""
    marks = state[FolderMarks]
    for key in keys:
        earlier, revision = marks.marks.get(key), find_revision(state, key)
        is_shared = earlier is not None and earlier.revision == revision and earlier.user != user
        last_id = state[ChangeStore].last_number("apply") if key[1] == VALUE_GROUP else state.hub.configs.last_event_id
        marks.put(key, Mark(revision, last_id, None if is_shared else user))


class ApplyFolder(ApplyWithValues, frozen=True, tag="config.apply.folder"):
    """An apply whose changes come from a folder. It marks them when it takes effect, so also after a review."""

    shown_tag = "config.apply"

    def parts(self, state: StateMachine) -> Parts:
        return *super().parts(state), ResourceKey("folder")

    def growth(self, state: StateMachine) -> Growth:
        return super().growth(state) if self.values else ApplyChanges.growth(self, state)

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        outcome = super().apply(state, index, now_ms)
        if not isinstance(outcome, NotApplied):
            _mark(state, (each.key for each in self.edits()), self.source_user)
            _mark(state, ((each.namespace, VALUE_GROUP, each.name) for each in self.values), self.source_user)
        return outcome


class ConfirmFolder(Command, frozen=True, tag="config.confirm"):
    """Mark versions that a folder has as well. Those that have changed meanwhile are skipped."""

    revisions: list[tuple[Key, str]]
    source_user: str | None = None

    def parts(self, state: StateMachine) -> Parts:
        return (ResourceKey("folder"),)

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        _mark(
            state, [key for key, revision in self.revisions if find_revision(state, key) == revision], self.source_user
        )
        return None
