"""Finds the old records that open and recent changes need, so that the leader deletes none of them."""

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Final

from nacos_core.common.names import Key
from nacos_core.features.changes.review.planned import list_awaited_changes
from nacos_core.features.changes.review.state import PENDING, Reviews
from nacos_core.features.changes.rollouts.state import Rollouts
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.config.commands import RollbackConfig

if TYPE_CHECKING:
    from nacos_core._core import HistoryEvent
    from nacos_core.replication.state_machine import StateMachine

_READ_COUNT: Final = 100


class Needs:
    """The needs at one moment. Those of gray releases are added for the configurations that a caller names.

    Args:
        since_ms: the start of the retention time.
    """

    def __init__(self, state: StateMachine, since_ms: int) -> None:
        self._configs, self._since_ms = state.hub.configs, since_ms
        self._scanned: set[Key] = set()
        self.event_ids = set(_list_open_events(state))
        self.change_numbers = set(_list_earlier_changes(state))

    def add_releases(self, keys: Iterable[Key]) -> Iterator[None]:
        """Add the events from which an undo takes the former rule of a gray release. Yield after each small step.

        An event has only the rule after its change, so the undo needs the event before it.
        """
        for key in keys:
            if key not in self._scanned:
                self._scanned.add(key)
                yield from self._scan(key)

    def _scan(self, key: Key) -> Iterator[None]:
        latest_ids: dict[str, int] = {}
        successors: dict[str, HistoryEvent] = {}
        skip_count = 0
        while events := self._configs.history(*key, skip_count, _READ_COUNT)[1]:
            for event in events:
                if event.gray is not None:
                    name = event.gray[0]
                    if self._is_needed(event, successors.get(name), latest_ids.setdefault(name, event.id)):
                        self.event_ids.add(event.id)
                    successors[name] = event
            skip_count += len(events)
            yield

    def _is_needed(self, event: HistoryEvent, successor: HistoryEvent | None, latest_id: int) -> bool:
        if successor is None:  # the next change of a running release will need it
            return event.operation != "D"
        if successor.operation != "U" or successor.stamped_ms < self._since_ms:
            return False
        # Not all recent ones: a program that changes a release all the time would fill the memory.
        return successor.id == latest_id or event.stamped_ms < self._since_ms


def _list_open_events(state: StateMachine) -> Iterator[int]:
    """Yield the events that pending rollbacks restore, and those of active rollouts."""
    reviews = state[Reviews]
    for request in reviews:
        if request.stage in PENDING and request.edits[0].action == "rollback":
            yield from (each.event_id for each in reviews.decode(request) if isinstance(each, RollbackConfig))
    for rollout in state[Rollouts].active.values():
        if (record := state[ChangeStore].find(rollout.name)) is not None:
            yield from (id for first, last in record.ranges for id in range(first, last + 1))


def _list_earlier_changes(state: StateMachine) -> Iterator[int]:
    """Yield the changes of values on which pending requests build."""
    for request in state[Reviews]:
        if request.stage in PENDING:
            for edit in request.edits:
                yield from list_awaited_changes(edit)
