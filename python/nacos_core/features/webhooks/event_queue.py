"""The events that wait for one target, and the order of their attempts.

Events leave in their order, except that alarms pass a message that keeps failing. The replicated progress is one
position, so only the memory of this member knows which alarms have passed. The next leader repeats them.
"""

from collections.abc import Iterable

from nacos_core.features.webhooks.events import Event
from nacos_core.features.webhooks.formats import CHAT_LINES_COUNT

type Batch = dict[int, Event]
"""The events of one request, by their numbers."""


class EventQueue:
    """The waiting events of a target."""

    def __init__(self, *, is_chat: bool) -> None:
        self.last_number = 0
        """The newest event that was added or skipped."""
        self._is_chat = is_chat
        self._waiting: Batch = {}
        """It begins with an event that is not delivered yet."""
        self._passed: set[int] = set()
        """Alarms that were delivered before their turn."""
        self._tried_number = 0
        """The newest alarm that has tried to pass."""
        self._retried_number = 0
        """The alarm that has tried again last. Failing alarms take turns, so that none holds back the others."""

    @property
    def done_number(self) -> int:
        """The number up to which all events are dealt with."""
        return next(iter(self._waiting), self.last_number + 1) - 1

    def add(self, number: int, event: Event) -> None:
        """Append an event."""
        self._waiting[number], self.last_number = event, number

    def first(self) -> Batch:
        """Return the events whose turn it is."""
        return self._gather(number for number in self._waiting if number not in self._passed)

    def has_new_alarm(self, failing: Batch) -> bool:
        """Return whether an alarm behind these events has had no attempt yet."""
        return bool(self._find_alarms(max(*failing, self._tried_number)))

    def take_passing(self, failing: Batch) -> Batch:
        """Return the next alarms that may pass these events: new ones first, then the others in turn."""
        last_number = max(failing)
        if batch := self._find_alarms(max(last_number, self._tried_number)):
            self._tried_number = max(batch)
        elif batch := self._find_alarms(max(last_number, self._retried_number)) or self._find_alarms(last_number):
            self._retried_number = max(batch)
        return batch

    def settle(self, batch: Batch, *, has_arrived: bool) -> None:
        """Remove events. An alarm that has passed an older one on its subject is sent again after that one arrives."""
        if has_arrived:
            subjects, first_number = {_subject_of(each) for each in batch.values()}, min(batch)
            later = (each for each in self._passed if each > first_number)
            self._passed -= {each for each in later if _subject_of(self._waiting[each]) in subjects}
        self._passed |= batch.keys() & self._waiting.keys()
        self.drop_before(0)

    def drop_before(self, number: int) -> int:
        """Remove the events before this number. Return how many of them were not delivered."""
        count = 0
        while self._waiting and ((first := self.done_number + 1) < number or first in self._passed):
            count += first not in self._passed
            self._passed.discard(first)
            del self._waiting[first]
        return count

    def _find_alarms(self, after_number: int) -> Batch:
        later = (number for number in self._waiting if number > after_number and number not in self._passed)
        return self._gather(number for number in later if _is_alarm(self._waiting[number]))

    def _gather(self, numbers: Iterable[int]) -> Batch:
        """Return the first of these events that fit one request. Alarms never share it with the texts of users."""
        batch: Batch = {}
        for number in numbers:
            event = self._waiting[number]
            is_full = len(batch) >= CHAT_LINES_COUNT and not event.type.startswith("service.")  # those are counted
            first = next(iter(batch.values()), event)
            if (batch and not self._is_chat) or is_full or _is_alarm(event) != _is_alarm(first):
                break
            batch[number] = event
        return batch


def _is_alarm(event: Event) -> bool:
    return event.type.startswith(("service.", "cluster.", "rollout."))


def _subject_of(event: Event) -> tuple[object, ...]:
    """Return the service, member or rollout whose state an alarm tells."""
    names = ("groupName", "serviceName", "member", "id")
    return event.type.partition(".")[0], event.namespace, *map(event.details.get, names)
