"""Keeps this node's part of the history of instances: its file, its lines in the log, its answers to other members."""

import logging
import os
from collections.abc import Iterator
from typing import Final

import msgspec
import trio

from nacos_core.common.names import Key
from nacos_core.features.naming import history, topics
from nacos_core.limits import INSTANCE_EVENTS_COUNT_MAX
from nacos_core.server.feature import Host
from nacos_core.system.journal import Journal

HISTORY_FILE: Final = "instance-history.log"
HISTORY_SAVE_SECONDS: Final = 1.0
"""A killed node loses the events of this time."""
LOGGED_DEPARTURES_COUNT_MAX: Final = 60
"""Lines in the log per minute. Further departures are counted."""
SIGHTINGS_SECONDS: Final = 600.0
"""The pause between two rounds that note the subscriptions of all clients, in case the node is killed."""
_SIGHTED_CLIENTS_COUNT: Final = 50
"""Clients per second in such a round."""
_MINUTE_SECONDS: Final = 60.0

_POLLING_IPS_COUNT_MAX: Final = 20
_EVENTS_BYTES: Final = 512 * 1024
"""An answer of this size takes no further service."""

_logger = logging.getLogger(__name__)


class HistoryKeeper(Journal):
    """Loads the history when it is created, so before the log is applied."""

    file_name = HISTORY_FILE
    subject = "history of instances"
    loss = "a restart loses its newer part"

    def __init__(self, host: Host) -> None:
        super().__init__(storage=host.storage, run_in_thread=host.run_in_thread)
        self._host = host
        self._history = host.hub.history
        self._process_id = os.getpid()
        self._is_abandoned = False
        self._logged_count = 0
        self._unlogged_count = 0
        if not self.read(self._history.load):
            log = host.raft.replica.log
            is_new = not log.snapshot_index and log.last_index <= 1  # a founder has written its configuration
            (self._history.begin if is_new else self._history.note_loss)(host.wall_clock())
        self._answer_members()

    def list_content(self) -> Iterator[bytes]:
        """See ``Journal.list_content``."""
        yield self._history.save()

    async def gather(self) -> None:
        """Pass new events to the file and the log, until cancelled."""
        minute_ends_at = round_begins_at = trio.current_time() + _MINUTE_SECONDS
        place: int | None = 0
        while True:
            await trio.sleep(HISTORY_SAVE_SECONDS)
            now = trio.current_time()
            if now >= round_begins_at:
                place = self._history.note_sightings(place or 0, _SIGHTED_CLIENTS_COUNT, self._host.wall_clock())
                round_begins_at = now + (SIGHTINGS_SECONDS if place is None else 0)
            self._history.settle_departures(self._host.wall_clock())
            self._take_new()
            if now >= minute_ends_at:
                minute_ends_at = now + _MINUTE_SECONDS
                self._log_rest()

    def abandon(self) -> None:
        """See ``Journal.abandon``."""
        self._is_abandoned = True
        super().abandon()

    def close(self) -> None:
        """Save the rest after the node has closed its connections, which has added their subscriptions."""
        if not self._is_abandoned and os.getpid() == self._process_id:
            self._take_new()
            self._log_rest()
            super().close()

    def _take_new(self) -> None:
        if (new := self._history.take_unsaved(LOGGED_DEPARTURES_COUNT_MAX - self._logged_count)) is None:
            return
        self.save(new[0])
        part = msgspec.json.decode(new[1], type=history.Part)
        self._logged_count += len(part.events)
        self._unlogged_count += part.total_count - len(part.events)
        # A new member applies old entries of the log.
        recent_ms = self._host.wall_clock() - _MINUTE_SECONDS * 1000
        for event in reversed(history.merge({"": part})):
            if event.time >= recent_ms:
                verb = "left" if event.kind == "left" else f"is {event.kind}"
                fields = f"service={'/'.join(event.service)} instance={event.address}"
                _logger.info("an instance %s: %s: %s", verb, event.explain(), fields)

    def _log_rest(self) -> None:
        if self._unlogged_count:
            _logger.info("more instances have gone, see `naming history`: count=%d", self._unlogged_count)
        self._logged_count = self._unlogged_count = 0

    def _answer_members(self) -> None:
        own, answer = self._history, self._host.context.cluster_query.answer
        answer(topics.EVENTS, lambda question: msgspec.Raw(own.events(*msgspec.structs.astuple(question))))
        answer(topics.DEPARTURES, self._list_departures)
        answer(topics.ACTIVITIES, lambda since_ms: msgspec.Raw(own.activities(since_ms)))
        answer(topics.EVENTS_OF_SERVICES, self._list_events)
        answer(topics.SERVICES_AT, self._host.hub.naming.services_at)
        answer(topics.NEIGHBOURS, self._find_neighbours)
        answer(topics.SERVICE_CONFIGS, self._find_configs)
        answer(topics.SUBSCRIBED_SERVICES, lambda services: list(filter(own.has_subscribers, services)))
        answer(topics.SUBSCRIBER_SERVICES, own.registering_subscribers)

    def _list_departures(self, asked: history.DeparturesQuestion) -> msgspec.Raw:
        found = self._history.departures(asked.since_ms, history.DEPARTURES_COUNT_MAX, only_idle=asked.only_idle)
        return msgspec.Raw(found)

    def _list_events(self, services: list[Key]) -> msgspec.Raw:
        parts, bytes_count = [], 0
        for each in services:
            parts.append(msgspec.Raw(self._history.events(each, None, None, 0, INSTANCE_EVENTS_COUNT_MAX)))
            bytes_count += len(parts[-1])
            if bytes_count > _EVENTS_BYTES:
                break
        return msgspec.Raw(msgspec.json.encode(parts))

    def _find_neighbours(self, service: Key) -> topics.NeighboursAnswer:
        """Return the answer of the core, and the addresses of the subscribers that are notified by UDP."""
        by_udp = [each.address for each in self._host.context.pushes.udp_subscribers(service)]
        found = msgspec.json.decode(self._history.neighbours(service, self._host.wall_clock()), type=topics.Neighbours)
        found.udp_ports = [port for _, port in by_udp]
        return topics.NeighboursAnswer(found, [ip for ip, _ in by_udp])

    def _find_configs(self, question: topics.ConfigsQuestion) -> list[Key]:
        service, ips = question
        polls = self._host.context.pushes.long_polls
        polled = [row[:3] for ip in sorted(ips)[:_POLLING_IPS_COUNT_MAX] for row in polls.find_keys(ip)]
        return [*self._history.configs_of_service(service, set(ips)), *polled]
