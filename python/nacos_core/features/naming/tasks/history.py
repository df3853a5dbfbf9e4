"""Keeps this node's part of the history of instances: its file, its lines in the log, its answers to other members."""

import logging
import os
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Final, TypeVar

import msgspec
import trio

from nacos_core.common.names import Key
from nacos_core.consensus.membership.observations import Row
from nacos_core.features.naming import history
from nacos_core.system.journal import Journal

if TYPE_CHECKING:
    from nacos_core.server.feature import Host

T = TypeVar("T")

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

ACTIVITIES: Final = "service-activities"
EVENTS_OF_SERVICES: Final = "service-events"
SERVICES_AT: Final = "services-at"
NEIGHBOURS: Final = "neighbours"
SERVICE_CONFIGS: Final = "service-configs"
SUBSCRIBED_SERVICES: Final = "subscribed-services"
SUBSCRIBER_SERVICES: Final = "subscriber-services"
"""Topics of queries between members."""
_POLLING_IPS_COUNT_MAX: Final = 20
_EVENTS_BYTES: Final = 512 * 1024
"""An answer of this size takes no further service."""

_logger = logging.getLogger(__name__)


class HistoryKeeper(Journal):
    """Loads the history when it is created, so before the log is applied."""

    file_name = HISTORY_FILE
    subject = "history of instances"
    loss = "a restart loses its newer part"

    def __init__(self, host: "Host") -> None:
        super().__init__(storage=host.storage, run_in_thread=host.run_in_thread)
        self._host = host
        self._history = host.hub.history
        self._process_id = os.getpid()
        self._is_abandoned = False
        self._logged_count = 0
        self._unlogged_count = 0
        if not self.read(self._history.load):
            self._history.begin(host.wall_clock())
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
        own = self._history
        self._answer(history.EVENTS, history.EventsQuestion, lambda of: own.events(*msgspec.structs.astuple(of)))
        self._answer(
            history.DEPARTURES,
            history.DeparturesQuestion,
            lambda of: own.departures(of.since_ms, history.DEPARTURES_COUNT_MAX, only_idle=of.only_idle),
        )
        self._answer(ACTIVITIES, int, own.activities)
        self._answer(EVENTS_OF_SERVICES, list[Key], self._list_events)
        self._answer(SERVICES_AT, tuple[str, int], self._host.hub.naming.services_at)
        self._answer(NEIGHBOURS, tuple[str, str, str], self._find_neighbours)
        self._answer(SERVICE_CONFIGS, tuple[Key, set[str]], lambda of: self._find_configs(*of))
        self._answer(SUBSCRIBED_SERVICES, list[Key], lambda keys: [each for each in keys if own.has_subscribers(each)])
        self._answer(SUBSCRIBER_SERVICES, tuple[str, str, str], own.registering_subscribers)

    def _answer(self, topic: str, kind: type[T], find: Callable[[T], object]) -> None:
        """Answer a topic of ``ask_parts``. ``find`` returns JSON, or a value for it."""

        async def answer(question: str) -> list[Row]:
            found = find(msgspec.json.decode(question, type=kind))
            return [(found if isinstance(found, str) else msgspec.json.encode(found).decode(),)]

        self._host.context.cluster_query.answer(topic, answer)

    def _list_events(self, services: list[Key]) -> list[msgspec.Raw]:
        parts, bytes_count = [], 0
        for each in services:
            parts.append(msgspec.Raw(self._history.events(each, None, None, 0, history.EVENTS_COUNT_MAX)))
            if (bytes_count := bytes_count + len(parts[-1])) > _EVENTS_BYTES:
                break
        return parts

    def _find_neighbours(self, service: Key) -> tuple[dict[str, object], list[str]]:
        """Return the answer of the core, and the addresses of the subscribers that are notified by UDP."""
        by_udp = [each.address for each in self._host.context.pushes.udp_subscribers(service)]
        found = msgspec.json.decode(self._history.neighbours(service, self._host.wall_clock()))
        return found | {"udpPorts": [port for _, port in by_udp]}, [ip for ip, _ in by_udp]

    def _find_configs(self, service: Key, ips: set[str]) -> list[Row]:
        polls = self._host.context.pushes.long_polls
        polled = [row[:3] for ip in sorted(ips)[:_POLLING_IPS_COUNT_MAX] for row in polls.find_keys(ip)]
        return [*self._history.configs_of_service(service, ips), *polled]
