"""Counts the instances that a service has lost, and tells them from those that were stopped or replaced."""

from collections import defaultdict, deque
from collections.abc import Iterable
from typing import Final

from nacos_core.results.naming import Event

PLANNED_REASONS: Final = ("registered", "deregistered", "operator", "drained")
REPLACEMENT_MS: Final = 600_000
"""A deployment starts an instance at most this long before or after it stops another."""
FLAPPING_MS: Final = 600_000
FLAPPING_COUNT: Final = 3
"""An instance flaps if it has failed this often within ``FLAPPING_MS``."""
_TOGETHER_MS: Final = 2000
"""Instances that arrive within this time have started together, so neither replaces the other."""
_ENDED_FAULTS: Final = {"arrived": "left", "healthy": "unhealthy", "enabled": "disabled"}

type _Place = tuple[str, int, str]


def apply_event(faults: set[str], event: Event) -> set[str]:
    """Return the kinds of the events that keep an instance from serving, after a further event."""
    if event.kind == "arrived" or (event.reason == "ready" and "unhealthy" in faults):
        return set()
    return faults - {_ENDED_FAULTS[event.kind]} if event.kind in _ENDED_FAULTS else faults | {event.kind}


class Losses:
    """Follows the events of one service, the oldest first."""

    def __init__(self) -> None:
        self.lost_count = 0
        """Instances that have failed, and whose place nothing has taken."""
        self.failures: list[Event] = []
        """Unplanned departures of serving instances."""
        self.has_failed_last = False
        """The latest instance that stopped serving has failed."""
        self._faults: dict[_Place, set[str]] = {}
        """Why each known instance does not serve."""
        self._arrived_ms: dict[_Place, int] = {}
        self._spares: dict[_Place, int] = {}
        """Arrivals that have raised the capacity, with their times. Each may replace one older instance."""
        self._vacancies: dict[_Place, int] = {}
        """Planned departures that nothing has replaced yet."""

    def add(self, events: Iterable[Event]) -> None:
        """Take further events."""
        for event in events:
            place = event.ip, event.port, event.cluster
            if event.reason == "not-ready":  # no loss while the process runs, and its end counts as usual
                continue
            ended = None if event.reason == "ready" else _ENDED_FAULTS.get(event.kind)
            before = self._faults.get(place, {ended} if ended else set())
            after = self._faults[place] = apply_event(before, event)
            if before and not after:
                self._note_start(place, event.time)
            elif after and not before:
                self._note_end(place, event)

    def find_flapping_end(self, after_ms: int) -> int:
        """Return until when an instance counts as flapping because of its failures after a time; 0 if none does."""
        times = defaultdict[tuple[str, str], deque[int]](lambda: deque(maxlen=FLAPPING_COUNT))
        for each in self.failures:
            if each.time > after_ms:
                times[each.address, each.cluster].append(each.time)
        return max((each[0] + FLAPPING_MS for each in times.values() if len(each) == FLAPPING_COUNT), default=0)

    def _note_start(self, place: _Place, now_ms: int) -> None:
        self._arrived_ms[place] = now_ms
        if self._vacancies.pop(place, None) is not None:  # a restart or a refresh
            return
        if self.lost_count:
            self.lost_count -= 1
        elif not _take_newest(self._vacancies, now_ms - REPLACEMENT_MS):
            self._spares[place] = now_ms

    def _note_end(self, place: _Place, event: Event) -> None:
        arrived_ms = self._arrived_ms.pop(place, 0)
        self._spares.pop(place, None)
        self.has_failed_last = event.reason not in PLANNED_REASONS
        # Many programs end without a deregistration. A much younger instance shows that this one was replaced.
        earliest_ms = max(event.time - REPLACEMENT_MS, (arrived_ms + event.time) // 2, arrived_ms + _TOGETHER_MS)
        is_replaced = _take_newest(self._spares, earliest_ms)
        if self.has_failed_last:
            self.failures.append(event)
            self.lost_count += not is_replaced
        elif not is_replaced:
            self._vacancies[place] = event.time


def _take_newest(times: dict[_Place, int], earliest_ms: int) -> bool:
    """Remove the last entry unless it is too old, and return whether there was one."""
    if not times or next(reversed(times.values())) < earliest_ms:
        return False
    times.popitem()
    return True
