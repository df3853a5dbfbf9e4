"""The record of a change: who made it, why, its state, and its items. Contents are in the history, not here."""

from typing import Final

import msgspec

from nacos_core.common.names import Key
from nacos_core.features.changes.store.reasons import StoredReason
from nacos_core.results.changes import Kind, State

OPEN_STATES: Final = ("draft", "open", "scheduled", "running", "paused", "waiting")

_RECORD_BYTES: Final = 300
_ITEM_BYTES: Final = 150
_RANGE_BYTES: Final = 20
_PHRASE_BYTES: Final = 300


class ConfigItem(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """A publication or a removal in an apply."""

    key: Key
    operation: str
    """I, U or D, as in the history."""
    event_id: int
    revision: str
    """After the change."""


class ValueItem(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """A change of a named value. The value has the texts."""

    namespace: str
    name: str
    operation: str
    base: int
    """The revision that it has replaced."""


class InstanceItems(msgspec.Struct, frozen=True, array_like=True):
    """The changed instances of one service."""

    service: Key
    edits: bytes
    """A list of ``InstanceEdit``, or a ``ShareEdit``, in msgpack."""
    is_complete: bool = True
    """False: the change has named more instances than a record holds."""


class Record(msgspec.Struct, frozen=True, array_like=True):
    """A change. One that consists of a single event of the history has no record: that event says everything."""

    names: tuple[str, ...]
    """The ids by which its parts know it, such as ``request-3`` and ``apply-7``. 0.3.0 has only these."""
    kind: Kind = "apply"
    time_ms: int = 0
    user: str | None = None
    message: str = ""
    number: int = 0
    """From the same counter as the ids of events. 0: it was recorded before ``Rules.numbers_changes``."""
    last_id: int = 0
    """That counter after its latest part."""
    state: State = "done"
    reviewer: str = ""
    reason: StoredReason = ""
    """The comment of the reviewer, or why the rollout has its state."""
    is_override: bool = False
    undoes: str = ""
    """Any id of the change that it has taken back."""
    ranges: tuple[tuple[int, int], ...] = ()
    """The first and the last id of its events, the oldest first. Other changes have the events between two ranges."""
    configs: tuple[ConfigItem, ...] = ()
    """Those of an apply or a rollout. Otherwise its events name its configurations."""
    values: tuple[ValueItem, ...] = ()
    filled: tuple[Key, ...] = ()
    """The other templates that its values were filled into."""
    instances: InstanceItems | None = None

    @property
    def id(self) -> str:
        """The id that people see."""
        return f"change-{self.number}" if self.number else self.released_id

    @property
    def released_id(self) -> str:
        """The id that 0.3.0 would give it."""
        for prefix in ("rollout", "request", "bulk", "apply", "instance"):
            if number := self._find_number(prefix):
                return f"{prefix}-{number}"
        return f"event-{self.ranges[0][0]}"

    @property
    def is_open(self) -> bool:
        """Whether it waits for a review or for its time, or is still rolled out."""
        return self.state in OPEN_STATES

    @property
    def order(self) -> tuple[int, int]:
        """Its place among the changes by their effect, whatever the clocks have done."""
        return self.last_id if self.number else 0, self.apply_number

    @property
    def bytes_count(self) -> int:
        """An estimate of its size that takes constant time."""
        items_bytes = _ITEM_BYTES * (len(self.configs) + len(self.values) + len(self.filled))
        reason_bytes = len(self.reason) if isinstance(self.reason, str) else _PHRASE_BYTES * len(self.reason.phrases)
        other_bytes = len(self.message) + reason_bytes + (len(self.instances.edits) if self.instances else 0)
        return _RECORD_BYTES + items_bytes + _RANGE_BYTES * len(self.ranges) + other_bytes

    @property
    def key(self) -> str:
        """The id of its first part, which never changes."""
        return self.names[0]

    @property
    def first_kind(self) -> str:
        """The kind of that part, such as ``request``."""
        return self.key.partition("-")[0]

    @property
    def first_number(self) -> int:
        """The number of that part."""
        return self._find_number(self.first_kind)

    @property
    def request_number(self) -> int:
        """The number of its request; 0 if it has none."""
        return self._find_number("request")

    @property
    def rollout_number(self) -> int:
        """The number of its rollout; 0 if it has none."""
        return self._find_number("rollout")

    @property
    def apply_number(self) -> int:
        """The number of its apply; 0 if it has none."""
        return self._find_number("apply")

    @property
    def bulk_number(self) -> int:
        """The number of its import, clone or removal of many; 0 if it has none."""
        return self._find_number("bulk")

    @property
    def instance_number(self) -> int:
        """The number of its change of instances; 0 if it has none."""
        return self._find_number("instance")

    def _find_number(self, prefix: str) -> int:
        return next((int(each.partition("-")[2]) for each in self.names if each.startswith(f"{prefix}-")), 0)
