"""A change as people see it: its record, with its items and the working state of its review or its rollout."""

from collections.abc import Callable, Iterable
from typing import Final, get_args

import msgspec

from nacos_core.common.names import Key
from nacos_core.features.changes.review.edits import Edit
from nacos_core.features.changes.review.state import Request
from nacos_core.features.changes.rollouts.state import Rollout
from nacos_core.features.changes.store.records import Record
from nacos_core.features.naming.instance_log import InstanceEdit
from nacos_core.features.naming.shares import ShareEdit
from nacos_core.results.changes import ItemType, Kind

KINDS: Final[tuple[Kind, ...]] = get_args(Kind)


class Item(msgspec.Struct, frozen=True):
    """A configuration, a value, an instance or a resource of the AI registry in a change."""

    type: ItemType
    key: Key
    """A value has no group. An instance has the key of its service."""
    operation: str
    """I, U or D, as in the history."""
    release: str = ""
    event_id: int = 0
    """0: it has no event, or that has expired."""
    edit: Edit | None = None
    """Its edit in a request."""
    instance: InstanceEdit | None = None
    share: ShareEdit | None = None


class Change(msgspec.Struct, eq=False):
    """A change. Its items can be many, so they are found when they are needed."""

    record: Record
    find_items: Callable[[], Iterable[Item]]
    filled: Iterable[Key] = ()
    """The other templates that its values were or would be filled into."""
    request: Request | None = None
    rollout: Rollout | None = None
    undoes: Record | None = None
    """None also if that change is no longer kept."""
    undone_by: Record | None = None

    @property
    def id(self) -> str:
        """The id that people see."""
        return self.record.id

    @property
    def kind(self) -> Kind:
        """The kind. One that was rolled out or reviewed is named after that."""
        record = self.record
        return "rollout" if record.rollout_number else "request" if record.request_number else record.kind


def rank_of(record: Record) -> tuple[int, ...]:
    """Return the place of a change in the list, which begins with the highest. No two changes have the same."""
    own_number = record.number or int(record.released_id.partition("-")[2])
    return int(record.is_open), record.time_ms, record.last_id, KINDS.index(record.kind), own_number


def operation_of(before: object, after: object) -> str:
    """Return I, U or D for two versions, of which None does not exist."""
    return "I" if before is None else "D" if after is None else "U"
