"""Delivery to one target, in order and with retries.

The leader works through the replicated queue and the history of configurations, and records its progress in the log
afterwards. So the next leader repeats some events, but misses none. Every member also sends the events that it could
not put into the log. Each of these three sources has a task, so that a failing message holds back no other source.
"""

import logging
import math
from collections import Counter
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Final

import trio
from msgspec.structs import replace

from nacos_core._core import HistoryEvent
from nacos_core.errors import NacosCoreError
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.values.state import Values
from nacos_core.features.webhooks import changes, formats
from nacos_core.features.webhooks.answers import NotDelivered
from nacos_core.features.webhooks.commands import Advance
from nacos_core.features.webhooks.event_queue import Batch, EventQueue
from nacos_core.features.webhooks.events import Event
from nacos_core.features.webhooks.formats import CHAT_LINES_COUNT
from nacos_core.features.webhooks.state import QUEUE_COUNT_MAX, Progress, Target, Webhooks, is_ahead
from nacos_core.features.webhooks.tasks.differences import Differences
from nacos_core.features.webhooks.tasks.receivers import Receiver
from nacos_core.features.webhooks.tasks.sender import Sender
from nacos_core.server.feature import Host

RETRY_SECONDS: Final = (1.0, 2.0, 5.0, 10.0, 20.0, 30.0, 60.0)
"""Pauses after consecutive failures. The last one repeats."""
OBJECTION_SECONDS: Final = 3600.0
"""A receiver may object to one request for this long. Then its events are dropped, so that later ones get through."""
FILTERED_CHANGES_COUNT_MAX: Final = 1_000_000
"""Changes in all namespaces that a target for some namespaces or groups may be behind. They take no memory here."""
_CHAT_PAUSE_SECONDS: Final = 3.1
"""DingTalk and WeCom take 20 messages per minute."""
_ALARM_SECONDS: Final = 2.0
"""A new alarm shortens the pause before a retry to this time."""
_DROPS_SECONDS: Final = 60.0
"""Pause between two warnings of dropped events, because a full queue drops some with every request."""
_POLL_SECONDS: Final = 0.2
_RECORD_SECONDS: Final = 1.0
_SCAN_COUNT: Final = 200
_UNLOGGED_COUNT_MAX: Final = 100

_logger = logging.getLogger(__name__)


@dataclass(eq=False, slots=True)
class _Message:
    """The events of one request, and the state of its attempts."""

    id: str
    """A repeated request keeps it."""
    events: Sequence[Event]
    failures_count: int = 0
    accepted_count: float = math.inf
    """Requests that the receiver had accepted at its last failure. Times could not order two in one tick."""
    objected_at: float = math.inf
    """When the receiver has first objected to this message."""
    is_given_up: bool = False


class Delivery:
    """The delivery to one target."""

    def __init__(self, host: Host, target: Target, differences: Differences, receiver: Receiver) -> None:
        self.target = target
        self._differences = differences
        self._host = host
        self._webhooks = host.context.state[Webhooks]
        self._gets_differences = target.name in self._webhooks.with_differences
        self._progress = self._webhooks.progress[target.name]
        self._is_chat = target.format != "standard"
        self._unlogged = EventQueue(is_chat=self._is_chat)
        """Events of this member that the log could not take."""
        self._sender = Sender(host.context, target)
        self._receiver, self._accepted_count = receiver, 0
        self._errors: dict[str, str] = {}
        """Why the first message of a source fails."""
        self._drops: Counter[str] = Counter()
        """The dropped events that no warning has named yet, by reason."""
        self._has_drops = trio.Event()

    def is_for(self, target: Target | None) -> bool:
        """Return whether the target is still the same. Otherwise a message that waits here must be built anew."""
        return target == self.target and self._gets_differences == (target.name in self._webhooks.with_differences)

    def add_unlogged(self, event: Event) -> None:
        """Send an event that is not in the log."""
        number = self._unlogged.last_number + 1
        self._unlogged.add(number, event)
        self._drop(self._unlogged.drop_before(number + 1 - _UNLOGGED_COUNT_MAX), "the queue was full")

    async def run(self) -> None:
        """Deliver until cancelled."""
        async with self._sender, trio.open_nursery() as nursery:
            nursery.start_soon(self._send_queue, f"u{self._host.random_bytes(8).hex()}_", self._unlogged, lambda: None)
            nursery.start_soon(self._report_drops)
            while True:
                if not self._is_leading:
                    self._progress = self._recorded
                if self._is_leading:
                    await self._lead()
                await trio.sleep(_POLL_SECONDS)

    @property
    def _recorded(self) -> Progress:
        return self._webhooks.progress.get(self.target.name, self._progress)

    @property
    def _is_leading(self) -> bool:
        """Whether this member is the leader, and no former leader has got further."""
        return self._host.raft.replica.is_leader and is_ahead(self._progress, self._recorded)

    async def _lead(self) -> None:
        queue = EventQueue(is_chat=self._is_chat)
        queue.last_number = self._progress.event_number
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._send_queue, "e", queue, lambda: self._fill(queue))
            nursery.start_soon(self._send_changes)
            while self._is_leading:
                if self._progress == self._recorded:
                    await trio.sleep(_POLL_SECONDS)
                    continue
                with suppress(NacosCoreError):  # the next round tries again
                    await self._host.proposer.apply(Advance(self.target.name, self._progress))
                await trio.sleep(_RECORD_SECONDS)
            nursery.cancel_scope.cancel()
        self._errors.clear()

    def _fill(self, queue: EventQueue) -> None:
        """Add the new events of the replicated queue to the queue of this target, and note its progress."""
        webhooks = self._webhooks
        unseen_count = max(0, webhooks.first_number - 1 - queue.last_number)
        self._drop(queue.drop_before(webhooks.first_number) + unseen_count, "the queue was full")
        for number in range(queue.last_number + unseen_count + 1, webhooks.last_number + 1):
            event = webhooks.event(number)
            if webhooks.wants(self.target, event.type, event.namespace, event.group):
                queue.add(number, event)
        queue.last_number = max(queue.last_number, webhooks.last_number)
        self._progress = replace(self._progress, event_number=queue.done_number)

    async def _send_queue(self, source: str, queue: EventQueue, fill: Callable[[], None]) -> None:
        def make_message(batch: Batch) -> _Message:
            number = max(batch)  # numbers repeat after a restore
            return _Message(f"msg_{source}{number}_{batch[number].time_ms}", list(batch.values()))

        while True:
            await self._wait_for_receiver()  # first, so that a chat gets the events of the pause in one message
            fill()
            if not (batch := queue.first()):
                await trio.sleep(_POLL_SECONDS)
                continue
            message = make_message(batch)
            while queue.done_number < max(batch) and not await self._try(source, message):
                # Alarms pass only right after a repeated failure, so that the end of an outage keeps the order.
                while message.failures_count > 1 and (alarms := queue.take_passing(batch)):
                    if await self._send(make_message(alarms), may_shorten=True) is not None:
                        break
                    queue.settle(alarms, has_arrived=True)
                retry_at = trio.current_time() + _find_pause(message)
                while (left_seconds := retry_at - trio.current_time()) > 0:
                    await trio.sleep(min(left_seconds, _ALARM_SECONDS))
                    fill()
                    if queue.has_new_alarm(batch):
                        break
            queue.settle(batch, has_arrived=not message.is_given_up)
            self._errors.pop(source, None)
            fill()

    async def _send_changes(self) -> None:
        while self.target.takes("config.changed"):
            await self._wait_for_receiver()
            found, last_id = self._scan_changes()
            if found:
                has_difference = len(found) == 1 and self._gets_differences
                events: list[Event] = [
                    await self._differences.describe(each, has_difference=has_difference)
                    for each in found[:CHAT_LINES_COUNT]
                ]
                events += map(changes.describe, found[CHAT_LINES_COUNT:])
                message = _Message(f"msg_c{last_id}_{events[-1].time_ms}", events)
                while not await self._try("c", message):  # noqa: ASYNC110 - these are retries
                    await trio.sleep(_find_pause(message))
                self._progress = replace(self._progress, change_id=last_id)
            await trio.sleep(0 if last_id < self._host.hub.configs.last_event_id else _POLL_SECONDS)

    def _scan_changes(self) -> tuple[list[HistoryEvent], int]:
        """Return the changes for the next request, and the position in the history after them."""
        configs = self._host.hub.configs
        found: list[HistoryEvent] = []
        done_id, last_id = self._host.state[ChangeStore].find_next_ids(self._progress.change_id)
        is_filtered = self.target.namespaces or self.target.name in self._webhooks.groups
        count_max = FILTERED_CHANGES_COUNT_MAX if is_filtered else QUEUE_COUNT_MAX
        first_id = id = max(done_id, last_id - count_max)
        lost_count = id - done_id
        while id < min(last_id, first_id + _SCAN_COUNT) and (self._is_chat or not found):
            change = configs.history_event(id + 1)
            if change is None and self._host.state[ChangeStore].is_reserved(id + 1):
                id += 1
                continue
            if change is None and found:
                break
            id += 1
            if change is None:
                lost_count += 1
            elif self._wants_change(change):
                found.append(change)
        self._drop(lost_count, "they have left the history of configurations, or the queue was full")
        self._progress = replace(self._progress, change_id=found[0].id - 1 if found else id)
        return found, id

    def _wants_change(self, change: HistoryEvent) -> bool:
        is_wanted = self._webhooks.wants(self.target, "config.changed", change.namespace, change.group)
        return is_wanted and changes.is_announced(change)

    async def _try(self, source: str, message: _Message) -> bool:
        """Make one attempt with the first message of a source. Return whether it has arrived or is given up."""
        error = await self._send(message, may_shorten=message.failures_count > 0)
        if error is None:
            self._errors.pop(source, None)
            self._progress = replace(self._progress, error=next(iter(self._errors.values()), ""))
            return True
        if str(error) != self._errors.get(source):
            _logger.warning("cannot deliver to webhook %s, retrying: %s", self.target.name, error)
        self._errors[source] = str(error)
        self._progress = replace(self._progress, error=str(error))
        now = trio.current_time()
        has_taken_others = self._accepted_count > message.accepted_count
        if error.is_about_event or (has_taken_others and not error.is_busy):
            message.objected_at = min(message.objected_at, now)
            message.is_given_up = now - message.objected_at >= OBJECTION_SECONDS
        message.failures_count, message.accepted_count = message.failures_count + 1, self._accepted_count
        if message.is_given_up:
            self._drop(len(message.events), self._errors.pop(source))
        return message.is_given_up

    async def _send(self, message: _Message, *, may_shorten: bool) -> NotDelivered | None:
        """Send a message, or else a shortened form. Return None if one of them has arrived."""
        count = len(message.events)
        error = await self._post(message.id, message.events)
        if error is None:
            self._progress = replace(self._progress, delivered_count=self._progress.delivered_count + count)
        elif error.is_about_event and may_shorten:
            for events in formats.shorten(self.target, message.events):
                refusal = await self._post(message.id, events)
                if refusal is not None and not refusal.is_about_event:  # it may take this form later
                    return refusal
                if refusal is None:
                    self._drop(count, f"{error}; it has taken a shortened message instead")
                    return None
        return error

    async def _post(self, id: str, events: Sequence[Event]) -> NotDelivered | None:
        pause_seconds = _CHAT_PAUSE_SECONDS if self._is_chat else 0.0
        known = self._host.state[Values].secret_texts
        async with self._receiver.turn:
            await self._wait_for_receiver()
            self._receiver.begin_request(self.target.name)
            try:
                await self._sender.send(id, [formats.hide(each, known(each.namespace)) for each in events])
            except NotDelivered as error:
                self._receiver.pause(max(pause_seconds, error.pause_seconds))
                return error
            self._accepted_count += 1
            self._receiver.pause(pause_seconds)
            return None

    async def _wait_for_receiver(self) -> None:
        await self._receiver.wait(self.target.name)

    def _drop(self, count: int, reason: str) -> None:
        if count:
            self._drops[reason] += count
            self._has_drops.set()
            self._progress = replace(self._progress, dropped_count=self._progress.dropped_count + count)

    async def _report_drops(self) -> None:
        """Warn of the first dropped events at once, of further ones after a pause, and of the rest at the end."""
        try:
            while True:
                await self._has_drops.wait()
                self._warn_of_drops()
                await trio.sleep(_DROPS_SECONDS)
        finally:
            self._warn_of_drops()

    def _warn_of_drops(self) -> None:
        for reason, count in self._drops.items():
            _logger.warning("dropped %d events for webhook %s: %s", count, self.target.name, reason)
        self._drops, self._has_drops = Counter(), trio.Event()


def _find_pause(message: _Message) -> float:
    return RETRY_SECONDS[min(message.failures_count, len(RETRY_SECONDS)) - 1]
