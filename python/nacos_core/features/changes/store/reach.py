"""The times of deleted records, so that answers can say how far back they reach."""

from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core.common.names import Key
from nacos_core.old_data.rules import rules_at
from nacos_core.replication.versions import VersionState

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

LOSSES_COUNT_MAX: Final = 200
"""Objects and users whose losses are kept apart. Earlier losses count for all."""

type Loss = tuple[Key, str, int]
"""Object, user, and the time of the latest deleted record. Unknown parts of the key are empty."""


class SavedReach(msgspec.Struct):
    """The pieces of a snapshot."""

    history_losses: list[Loss] = []
    history_lost_ms: int = 0


class Reach:
    """The latest losses. It also tells the core when its history begins to last."""

    saved_type = SavedReach

    def __init__(self, state: StateMachine) -> None:
        self._configs, self._versions = state.hub.configs, state[VersionState]
        self._losses: dict[tuple[Key, str], int] = {}
        self._lost_ms = 0
        self._versions.when_changed(self._follow_version)

    @property
    def is_lasting(self) -> bool:
        """Whether the fixed limits of 0.4.0 have ended."""
        return rules_at(self._versions.used).history_lasts

    def find_latest(self, concerns: Callable[[Key, str], bool]) -> int:
        """Return the time of the latest deleted record of some objects and users; 0 if there is none."""
        return max([self._lost_ms, *(time_ms for place, time_ms in self._losses.items() if concerns(*place))])

    def note(self, losses: Iterable[Loss]) -> None:
        """Remember deleted records."""
        for key, user, time_ms in losses:
            self._losses[key, user] = max(time_ms, self._losses.get((key, user), 0))
        for place in sorted(self._losses, key=lambda each: (self._losses[each], each))[:-LOSSES_COUNT_MAX]:
            self._lost_ms = max(self._lost_ms, self._losses.pop(place))

    def note_upgrade(self, now_ms: int) -> None:
        """Remember that the fixed limits may have deleted any earlier record."""
        self._lost_ms = self._lost_ms or now_ms

    def save(self) -> SavedReach:
        """See ``snapshot.Stored``."""
        return SavedReach(sorted((*place, time_ms) for place, time_ms in self._losses.items()), self._lost_ms)

    def restore(self, saved: SavedReach) -> None:
        """See ``snapshot.Stored``."""
        self._losses = {(key, user): time_ms for key, user, time_ms in saved.history_losses}
        self._lost_ms = saved.history_lost_ms

    def _follow_version(self) -> None:
        if self.is_lasting:
            self._configs.make_history_last()
