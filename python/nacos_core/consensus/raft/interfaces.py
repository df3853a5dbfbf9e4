"""The parts that the owner of a replica provides."""

from collections.abc import Sequence
from typing import Protocol

import msgspec

from nacos_core.consensus.raft import snapshots
from nacos_core.consensus.raft.configuration import Configuration
from nacos_core.consensus.raft.effects import RoleChanged
from nacos_core.consensus.raft.sessions import Outcome
from nacos_core.replication.stream import Stream


class StateMachine(Protocol):
    """The replicated state machine.

    It must be deterministic: no clock, no randomness, and no exception for an invalid command.
    """

    def apply(self, batch: Sequence[tuple[int, int, bytes | msgspec.Raw]]) -> list[Outcome]:
        """Apply commands and return their outcomes, which msgpack must be able to encode.

        Each command comes with its log index and its timestamp in wall-clock milliseconds, which never decreases.
        """

    def begin_era(self, era: int) -> None:
        """Change the state for a new era. Only its first leader does that; the others get the result as a snapshot."""

    def freeze(self) -> snapshots.Frozen:
        """Return the current state, unaffected by later changes."""

    def restore(self, data: Stream) -> None:
        """Replace the state by the result of ``Frozen.stream``. Raise ValueError if it is invalid."""


class Listener:
    """Callbacks of a replica. This base class ignores them."""

    def role_changed(self, effect: RoleChanged) -> None:
        """Handle a new role of this node, or another leader."""

    def configuration_changed(self, index: int, configuration: Configuration) -> None:
        """Handle a new configuration, committed or not."""

    def removed(self) -> None:
        """Handle the removal of this node from the cluster."""
