"""The part of a configuration's history in which changes of keys are searched, and how far back that reaches."""

from collections.abc import Iterator
from typing import TYPE_CHECKING, Final, NamedTuple

from nacos_core.common.names import Key
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.config.versions import to_stored
from nacos_core.formats.keys.messages import Stored
from nacos_core.results.keys import KeyChange, KeyEvent, KeyReach

if TYPE_CHECKING:
    from nacos_core._core import ConfigView, HistoryEvent
    from nacos_core.replication.state_machine import StateMachine

EVENTS_COUNT_MAX: Final = 500
"""Events of a configuration that one answer reads, those of gray releases included."""
VERSIONS_BYTES_MAX: Final = 2 * 1024 * 1024
"""One answer reads no further event once its versions have this size."""
_NOT_KEPT: Final = "the history no longer has all earlier changes"


class _Step(NamedTuple):
    """An event of the formal version."""

    change_id: str
    time_ms: int
    user: str
    message: str
    old: int | None
    new: int | None
    """Positions in ``Past.versions``."""
    is_gap_below: bool = False
    """Events between it and the next older one are missing."""


class Past:
    """The latest versions of a configuration, and the steps between them."""

    def __init__(self, state: StateMachine, key: Key, present: ConfigView | None, now_ms: int) -> None:
        self._state, self._key, self._now_ms = state, key, now_ms
        self.versions: list[Stored] = []
        self.steps: list[_Step] = []
        """Newest first."""
        self._oldest = self._add_version(present)
        """The version before the last step that was read."""
        self._last_id = state.hub.configs.last_event_id + 1
        self._bytes_count = 0
        self._is_gap_above = self._is_cut = False

    def read(self) -> Iterator[None]:
        """Read the history, one event in each step of this generator. Later events are left out."""
        for skip_count in range(EVENTS_COUNT_MAX + 1):
            events = self._state.hub.configs.history(*self._key, skip_count, 1)[1]
            if not events:
                return
            if skip_count == EVENTS_COUNT_MAX or self._bytes_count >= VERSIONS_BYTES_MAX:
                self._is_cut = True
                return
            if events[0].gray is None and events[0].id < self._last_id:  # a new event moves the others down
                self._add_event(events[0])
            yield

    def _add_event(self, event: HistoryEvent) -> None:
        expected = None if self._oldest is None else self.versions[self._oldest]
        new = self._oldest
        if expected != (event.updated and to_stored(event.updated)):
            new = self._add_version(event.updated)
            self._note_gap()
        self._oldest = self._add_version(None if event.operation == "I" else event.config)
        self._last_id = event.id
        self._bytes_count += len(event.config.content)
        change_id = self._state[ChangeStore].find_id(f"change-{event.id}")
        self.steps.append(_Step(change_id, event.stamped_ms, event.source_user or "", event.message, self._oldest, new))

    def _add_version(self, version: ConfigView | None) -> int | None:
        if version is None:
            return None
        self.versions.append(to_stored(version))
        return len(self.versions) - 1

    def _note_gap(self) -> None:
        if self.steps:
            self.steps[-1] = self.steps[-1]._replace(is_gap_below=True)
        else:
            self._is_gap_above = True

    def describe(self, number: int, change: KeyChange) -> KeyEvent:
        """Return the change of a key in the step with this number."""
        step = self.steps[number]
        return KeyEvent(step.change_id, step.time_ms, step.user, step.message, change.before, change.after)

    def find_reach(self, changes: list[list[KeyChange] | None]) -> tuple[int, KeyReach]:
        """Return the number of the latest steps among which no change is missing, and the same for people."""
        if self._is_gap_above:
            return 0, KeyReach(self._now_ms, False, _NOT_KEPT)
        for number, step in enumerate(self.steps):
            if changes[number] is None:
                why = f"the version before or after {step.change_id} cannot be read by key"
                return number, KeyReach(step.time_ms, False, why)
            if step.is_gap_below:
                return number + 1, KeyReach(step.time_ms, False, _NOT_KEPT)
        since_ms = self.steps[-1].time_ms if self.steps else self._now_ms
        if self._is_cut:
            limit = f"{EVENTS_COUNT_MAX} events and {VERSIONS_BYTES_MAX >> 20} MiB of versions"
            return len(self.steps), KeyReach(since_ms, False, f"one answer reads at most {limit}")
        if self.steps and self._oldest is None:
            return len(self.steps), KeyReach(since_ms, True, "the configuration was created then")
        return len(self.steps), KeyReach(since_ms, False, _NOT_KEPT)
