"""Nearest first: in a cluster with two sites, clients get only the instances of their own site while enough serve.

The minimums are stored apart from the metadata of services, which is deleted soon after the last instance has left.
"""

from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core.common.names import Key
from nacos_core.features.changes.store.records import InstanceItems
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.old_data.rules import rules_of
from nacos_core.replication.commands import Command, Growth, Parts, RawOutcome, ResourceKey, encode

if TYPE_CHECKING:
    from nacos_core._core import Hub
    from nacos_core.replication.state_machine import StateMachine


class SavedMinimums(msgspec.Struct):
    """The pieces of a snapshot."""

    nearest_minimums: list[tuple[Key, int]] = []


class Minimums:
    """The replicated minimums. The key of a namespace has no group and no name. Each change is passed to the core."""

    saved_type = SavedMinimums

    def __init__(self, hub: Hub) -> None:
        self._hub = hub
        self.current: dict[Key, int] = {}

    def set(self, key: Key, minimum: int | None) -> None:
        """Set a minimum, or remove it."""
        others = [each for each in self.current.items() if each[0] != key]
        self.restore(SavedMinimums(others if minimum is None else sorted([*others, (key, minimum)])))

    def save(self) -> SavedMinimums:
        """Return the state for a snapshot."""
        return SavedMinimums(list(self.current.items()))

    def restore(self, saved: SavedMinimums) -> None:
        """Replace the state by that of a snapshot."""
        self.current = dict(saved.nearest_minimums)
        self._hub.naming.set_nearest(saved.nearest_minimums)


class SetNearest(Command, frozen=True, tag="nearest.set"):
    """Set the minimum of a service or a namespace. 0 lists all sites, and None removes the minimum."""

    key: Key
    minimum: int | None
    user: str | None = None

    def parts(self, state: StateMachine) -> Parts:
        return (ResourceKey("service", *self.key),)

    def growth(self, state: StateMachine) -> Growth:
        return Growth() if self.key in state[Minimums].current else super().growth(state)

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        if rules_of(state).lists_minimums and state[Minimums].current.get(self.key) != self.minimum:
            store, (namespace, group, name) = state[ChangeStore], self.key
            store.describe("instance", self.user, f"nearest first: {self.describe()[1]}")
            store.note(instances=InstanceItems((namespace, group or "*", name or "*"), encode([])))
            store.take_number("instance")
        state[Minimums].set(self.key, self.minimum)
        return None

    def describe(self) -> tuple[str, str]:
        resource = "{}:{}:naming/{}".format(*(part or "*" for part in self.key))
        return resource, "removed" if self.minimum is None else f"minimum={self.minimum}"


COMMANDS: Final = (SetNearest,)
