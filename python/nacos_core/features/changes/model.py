"""A change as people see it: one action, with everything that it has changed."""

from collections.abc import Callable, Iterable
from typing import Final, Literal, TypeAlias, get_args

import msgspec

from nacos_core.common.names import Key
from nacos_core.features.config.bulk_writes import BulkWrite
from nacos_core.features.config.change_sets import Applied
from nacos_core.features.naming.instance_log import InstanceEdit, InstanceRecord
from nacos_core.features.review.edits import Edit
from nacos_core.features.review.state import Request
from nacos_core.features.rollouts.state import Rollout

Kind: TypeAlias = Literal[
    "config", "gray", "apply", "value", "request", "rollout", "import", "clone", "removal", "instance"
]
State: TypeAlias = Literal[
    "done",
    "draft",
    "open",
    "scheduled",
    "rejected",
    "withdrawn",
    "running",
    "paused",
    "waiting",
    "taken-back",
    "aborted",
]
ItemType: TypeAlias = Literal["config", "value", "instance", "resource"]

KINDS: Final[tuple[Kind, ...]] = get_args(Kind)
_OPEN: Final = ("draft", "open", "scheduled", "running", "paused", "waiting")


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


class Change(msgspec.Struct, eq=False):
    """A change. Its items can be many, so they are found when they are needed."""

    id: str
    kind: Kind
    number: int
    """The id of its request, rollout, apply, record or first event."""
    time_ms: int
    user: str | None
    message: str
    find_items: Callable[[], Iterable[Item]]
    last_event_id: int = 0
    """Orders the changes of one millisecond, as far as it is known."""
    state: State = "done"
    reviewer: str = ""
    reason: str = ""
    percent: int | None = None
    undoes: str | None = None
    undone_by: str | None = None
    request: Request | None = None
    rollout: Rollout | None = None
    applied: Applied | None = None
    bulk_write: BulkWrite | None = None
    instances: InstanceRecord | None = None

    @property
    def is_open(self) -> bool:
        """Whether it waits for a review, or is still rolled out."""
        return self.state in _OPEN

    @property
    def rank(self) -> tuple[int, ...]:
        """Its place in the list, which begins with the highest. No two changes have the same."""
        return int(self.is_open), self.time_ms, self.last_event_id, KINDS.index(self.kind), self.number


def operation_of(before: object, after: object) -> str:
    """Return I, U or D for two versions, of which None does not exist."""
    return "I" if before is None else "D" if after is None else "U"
