"""Finds official Python clients that have cancelled their own listening (docs/reference/differences.md).

On each later connection, such a client looks like one that never had listeners. Only its past tells them apart. So the
members remember the origins whose connections have listened, through restarts and for each other.

A sound client that connects twice can leave one connection open, and use only the other. The abandoned one still
responds to pushes, but never sends anything by itself. A connection in use sends a health check every 5 s.
"""

import hashlib
import heapq
from collections.abc import Callable, Iterator, Mapping
from math import inf
from operator import itemgetter
from typing import TYPE_CHECKING, Final

import msgspec

if TYPE_CHECKING:
    from nacos_core._core import Hub
    from nacos_core.server.push.arrivals import Arrival

type Times = dict[str, int]
"""When each origin last listened, in milliseconds, by its digest. 0: never."""

ORIGINS_COUNT_MAX: Final = 20_000
REMEMBERED_MS: Final = 7 * 86_400_000
"""After this time, the address may belong to another program."""
_RENEWAL_MS: Final = 86_400_000
_RENEWAL_SCAN_SECONDS: Final = 3600.0
_RESPONSE_SECONDS: Final = 1.0
"""Python may hear of a response this long after the core."""


class ListeningOrigins:
    """The origins that have listened. ``features/config/tasks/listening_origins.py`` saves and exchanges them."""

    def __init__(self) -> None:
        self.times: Times = {}
        self.is_saved = True
        self.on_news: Callable[[], None] = lambda: None
        """Called when there is something to save or to exchange."""
        self._to_exchange: set[str] = set()

    def note(self, origin: str, now_ms: int) -> None:
        """Record that a connection listens."""
        if now_ms >= self.times.get(origin, 0) + _RENEWAL_MS:
            self.merge({origin: now_ms})
            self.ask_about(origin)

    def ask_about(self, origin: str) -> None:
        """Exchange the time of an origin with the other members soon."""
        self._to_exchange.add(origin)
        self.on_news()

    def has_listened(self, origin: str, now_ms: int) -> bool:
        """Return whether a connection of this origin has listened lately."""
        return origin in self.times and now_ms < self.times[origin] + REMEMBERED_MS

    def merge(self, times: Mapping[str, int]) -> Times:
        """Take the later times, and return the resulting ones of these origins."""
        if later := {origin: time_ms for origin, time_ms in times.items() if time_ms > self.times.get(origin, 0)}:
            self.times |= later
            if len(self.times) > ORIGINS_COUNT_MAX:
                self.times = dict(heapq.nlargest(ORIGINS_COUNT_MAX * 9 // 10, self.times.items(), key=itemgetter(1)))
            self.is_saved = False
            self.on_news()
        return {origin: self.times.get(origin, 0) for origin in times}

    def take_to_exchange(self) -> Times:
        """Return the times that the other members should hear or correct."""
        origins, self._to_exchange = self._to_exchange, set()
        return {origin: self.times.get(origin, 0) for origin in origins}


class _Activity(msgspec.Struct, rename="camel"):
    last_updated_time: int


class _Unheard(msgspec.Struct):
    """A connection that has not listened yet."""

    arrival: Arrival
    origin: str
    is_suspect: bool = False
    """It belongs to a client that has reconnected, and not to a new process."""
    is_probed: bool = False
    responded_ms: int = 0
    """Messages up to this time prove no use."""
    used_at: float = inf
    """When it was first seen to send a message by itself."""


class Cancellations:
    """The connections of these clients to this node."""

    def __init__(self, hub: Hub) -> None:
        self._connections, self._naming = hub.connections, hub.naming
        self.origins = ListeningOrigins()
        self._unheard: dict[int, _Unheard] = {}
        self._listening: dict[int, str] = {}
        """The origin of each other connection."""
        self._closed_at: dict[str, float] = {}
        """When an origin last closed a connection."""
        self._renewed_at = -inf

    def add(self, arrival: Arrival) -> None:
        """Watch a new connection."""
        digest = hashlib.blake2b(msgspec.json.encode(arrival.origin), digest_size=8).hexdigest()
        self._unheard[arrival.connection] = _Unheard(arrival, digest)

    def drop(self, connection: int, now: float) -> None:
        """Forget a connection."""
        unheard = self._unheard.pop(connection, None)
        if origin := unheard.origin if unheard else self._listening.pop(connection, None):
            self._closed_at[origin] = now

    def judge(self, arrival: Arrival) -> None:
        """Decide whether a client has reconnected: it is silent, or it has closed the connection before this one."""
        if unheard := self._unheard.get(arrival.connection):
            has_replaced = self._closed_at.get(unheard.origin, -inf) >= arrival.since
            unheard.is_suspect = has_replaced or not self._connections.has_asked(arrival.connection)
            if unheard.is_suspect:
                unheard.responded_ms = self._find_last_message_ms(unheard)
                self.origins.ask_about(unheard.origin)

    def note_response(self, connection: int, now: float) -> None:
        """Handle the response to any push, which is no sign of use."""
        if (unheard := self._unheard.get(connection)) and now < unheard.used_at + _RESPONSE_SECONDS:
            unheard.responded_ms, unheard.used_at = self._find_last_message_ms(unheard), inf

    def seems_abandoned(self, connection: int, now: float) -> bool:
        """Return whether a suspect has only responded so far."""
        unheard = self._unheard.get(connection)
        if unheard is None or not unheard.is_suspect or unheard.used_at < inf:
            return False
        if self._connections.has_asked(connection) or self._find_last_message_ms(unheard) > unheard.responded_ms:
            unheard.used_at = now
        return unheard.used_at == inf

    def _find_last_message_ms(self, unheard: _Unheard) -> int:
        summary = self._naming.client_summary(unheard.arrival.client_id)
        return 0 if summary is None else msgspec.json.decode(summary, type=_Activity).last_updated_time

    def forget_closed(self, before: float) -> None:
        """Forget the connections that were closed before all unjudged ones began."""
        self._closed_at = {origin: at for origin, at in self._closed_at.items() if at >= before}

    def scan(self, now: float, now_ms: int) -> list[Arrival]:
        """Record the origins that listen. Return the new suspects that should listen, and do so if they are sound."""
        to_probe = []
        for connection, unheard in list(self._unheard.items()):
            if self._connections.count_listened(connection):
                self._listening[connection] = self._unheard.pop(connection).origin
                self.origins.note(unheard.origin, now_ms)
            elif unheard.is_suspect and self.origins.has_listened(unheard.origin, now_ms):
                self.seems_abandoned(connection, now)  # before a response hides its health check
                if not unheard.is_probed:
                    unheard.is_probed = True
                    to_probe.append(unheard.arrival)
        if now >= self._renewed_at + _RENEWAL_SCAN_SECONDS:
            self._renewed_at = now
            for origin in self._listening.values():
                self.origins.note(origin, now_ms)
        return to_probe

    def find_cancelled(self, now: float, before: float, now_ms: int) -> Iterator[Arrival]:
        """Yield the connections from before that time whose clients had listeners, and have not sent them."""
        for connection, unheard in self._unheard.items():
            is_overdue = unheard.is_suspect and unheard.arrival.since <= before
            should_listen = is_overdue and self.origins.has_listened(unheard.origin, now_ms)
            if should_listen and not (
                self._connections.count_listened(connection) or self.seems_abandoned(connection, now)
            ):
                yield unheard.arrival
