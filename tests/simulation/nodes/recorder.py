"""Records of the calls to a node's state machine."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core.replication.commands import RawOutcome
from nacos_core.replication.stream import Stream

if TYPE_CHECKING:
    from nacos_core.consensus.raft.interfaces import StateMachine
    from nacos_core.consensus.raft.snapshots import Frozen

RESTORED: Final = None


@dataclass(frozen=True, slots=True)
class Applied:
    """An entry that a node has applied."""

    index: int
    stamped_ms: int
    outcome: RawOutcome


class StateMachineRecorder:
    """A node's state machine that also records its calls."""

    def __init__(self, state_machine: StateMachine) -> None:
        self.notes: list[Applied | None] = []
        """New records since the last check. ``RESTORED`` stands for a restored snapshot."""
        self.position = 0
        """Last applied index at the last check."""
        self._state_machine = state_machine

    def apply(self, batch: Sequence[tuple[int, int, bytes | msgspec.Raw]]) -> list[RawOutcome]:
        """Implement ``StateMachine.apply``."""
        outcomes: list[RawOutcome] = self._state_machine.apply(batch)
        self.notes += [
            Applied(index, stamped_ms, outcome) for (index, stamped_ms, _), outcome in zip(batch, outcomes, strict=True)
        ]
        return outcomes

    def begin_era(self, era: int) -> None:
        """Implement ``StateMachine.begin_era``."""
        self._state_machine.begin_era(era)

    def freeze(self) -> Frozen:
        """Implement ``StateMachine.freeze``."""
        return self._state_machine.freeze()

    def restore(self, data: Stream) -> None:
        """Implement ``StateMachine.restore``."""
        self._state_machine.restore(data)
        self.notes.append(RESTORED)
