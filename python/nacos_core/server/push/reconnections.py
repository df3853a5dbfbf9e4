"""Finds and wakes official clients with listeners that the node does not know (docs/reference/compatibility.md).

No member knows their configurations. But a client listens again to each one that it is notified of, and ignores all
other notifications. So it gets notifications for its namespace, as far as its connection may read that.
A silent connection has shown no login, and may read nothing. Its client is asked to reconnect instead.
"""

from collections import OrderedDict
from collections.abc import Callable, Iterator
from functools import cache
from itertools import takewhile
from math import inf
from typing import TYPE_CHECKING, Final, Literal, NamedTuple

import msgspec

from nacos_core.common.names import Key, namespace_of
from nacos_core.server.push.leaving import BETTER_MEMBER, ask_to_reconnect

if TYPE_CHECKING:
    from nacos_core._core import ConnectionReady, Hub

WAKING_KEYS_COUNT_MAX: Final = 1000
"""Configurations of a namespace, and latest changes of the node, with which a client is woken."""
LISTEN_SECONDS: Final = 1.5
"""A sound client has listened again this long after its setup."""
FIRST_LISTEN_SECONDS: Final = 6.5
"""The same for a new Go process, which reads at once but listens after 5 s."""
SILENT_SECONDS: Final = 6.5
"""A client is asked to reconnect after this silence. Asking one that is only slow could cause the race."""
RECENT_SECONDS: Final = 30.0
"""A client may have missed, or still been loading, the changes of this time before its new connection."""
_RESET_PAUSE_SECONDS: Final = 300.0
_AWAITED_COUNT_MAX: Final = 10_000
GO_CLIENT: Final = "Nacos-Go-Client"
_OLD_GO_CLIENTS: Final = tuple(f"{GO_CLIENT}:v2.{minor}." for minor in range(3))
_PYTHON_CLIENT: Final = "Nacos-Python-Client:v"


class Habit(NamedTuple):
    """How some official clients treat a new connection."""

    versions: tuple[str, ...]
    module: Literal["config", "naming"]
    repair_seconds: float
    """Their own timer repairs them within this time."""
    always_forgets: bool
    """False: they forget their listeners only in a race."""
    is_always_woken: bool = False
    """They can lose some listeners without a sign: Go those that are added at its start, and Python those whose change
    it is loading while it reconnects."""


_HABITS: Final = (
    Habit(_OLD_GO_CLIENTS, "config", 310, always_forgets=True, is_always_woken=True),
    Habit(("Nacos-Rust-Client",), "config", 65, always_forgets=True),
    Habit((GO_CLIENT, _PYTHON_CLIENT), "config", 310, always_forgets=False, is_always_woken=True),
    Habit(("Nacos-Java-Client",), "config", 310, always_forgets=False),
    Habit((_PYTHON_CLIENT,), "naming", 35, always_forgets=True),
)


class Arrival(msgspec.Struct):
    """A young connection of such a client."""

    connection: int
    client_id: str
    tenant: str
    origin: tuple[str, ...]
    """What stays the same when its client reconnects. Several processes can share it."""
    is_go: bool
    habit: Habit
    since: float
    sent_change: int = 0
    """Number of the last change that it was woken with."""
    sent_key: Key = ("", "", "")
    """The last configuration of its namespace that it was woken with."""
    needs_namespace: bool = False
    """Whether it has yet to be woken with the rest of them."""
    is_beyond_limit: bool = False
    may_be_reset: bool = False
    """Whether another connection could bring its listeners back, and it was not asked for one."""
    seems_sound: bool = False
    """It shows no sign of a fault, and is woken only because of ``Habit.is_always_woken``."""

    @property
    def namespace(self) -> str:
        """The only namespace that its client uses."""
        return namespace_of(self.tenant)


class _Change(NamedTuple):
    number: int
    at: float


class Reconnections:
    """The connections of a node whose clients may have listeners or subscriptions that the node does not know."""

    def __init__(self, hub: Hub) -> None:
        self._hub = hub
        self._unjudged: dict[int, Arrival] = {}
        self._doubtful: OrderedDict[int, Arrival] = OrderedDict()
        """In the order of their next turns."""
        self._changes: OrderedDict[Key, tuple[int, float]] = OrderedDict()
        """Number and time of the latest changes, the oldest first."""
        self._changes_count = 0
        self._forgotten = _Change(0, -inf)
        """The newest change that had to make room."""
        self._awaited: OrderedDict[tuple[int, int], Key] = OrderedDict()
        """Notifications to Go clients, by connection and request id."""
        self._resets: OrderedDict[tuple[str, ...], float] = OrderedDict()
        """When an origin was first asked to reconnect, the oldest first."""

    def note_connection(self, event: ConnectionReady, now: float) -> bool:
        """Handle a new connection. Return whether ``wake`` has to judge it."""
        version, module = event.client_version, event.labels.get("module")
        habit = next((each for each in _HABITS if module == each.module and version.startswith(each.versions)), None)
        if habit is not None:
            origin = (event.client_ip, version, event.namespace, event.labels.get("AppName", ""))
            arrival = Arrival(
                event.connection,
                event.connection_id,
                event.namespace,
                origin,
                version.startswith(GO_CLIENT),
                habit,
                now,
            )
            # A client without listeners is silent after each reset, so it would be asked for ever.
            follows_reset = now < self._resets.get(origin, -inf) + _RESET_PAUSE_SECONDS
            arrival.may_be_reset = not (habit.always_forgets or follows_reset)
            self._unjudged[event.connection] = arrival
        return habit is not None

    def drop_connection(self, connection: int) -> None:
        """Forget a connection."""
        self._unjudged.pop(connection, None)
        self._doubtful.pop(connection, None)

    def note_changes(self, keys: list[Key], now: float) -> bool:
        """Remember changed configurations. Return whether ``wake`` may have to pass them on."""
        changes = self._changes
        for key in keys:
            self._changes_count += 1
            changes[key] = (self._changes_count, now)
            changes.move_to_end(key)
        while len(changes) > WAKING_KEYS_COUNT_MAX:
            self._forgotten = _Change(*changes.popitem(last=False)[1])
        return bool(self._doubtful)

    def record_response(self, connection: int, request_id: int) -> bool:
        """Handle an acknowledgement. Return whether it has revealed a listener.

        Go acknowledges only its own configurations, and may then drop the notification. As a listener, it is reminded.
        """
        key, arrival = self._awaited.pop((connection, request_id), None), self._doubtful.get(connection)
        if key is None or arrival is None:
            return False
        self._hub.connections.adopt_listener(connection, *key, arrival.tenant)
        return True

    def wake(self, now: float, now_ms: int, budget_count: int) -> bool:
        """Judge new connections, and wake doubtful ones within a budget of keys. Return whether work is left."""
        for arrival in list(takewhile(lambda each: now >= each.since + LISTEN_SECONDS, self._unjudged.values())):
            self._judge(arrival, now)
        if not self._doubtful:
            self._awaited.clear()
            return bool(self._unjudged)
        list_keys = cache(lambda namespace: self._hub.connections.config_keys(namespace, WAKING_KEYS_COUNT_MAX + 1))
        awaits_reset = False
        for arrival in list(self._doubtful.values()):
            if now >= arrival.since + arrival.habit.repair_seconds:
                self.drop_connection(arrival.connection)
            elif arrival.may_be_reset and not self._can_wake(arrival):
                if budget_count > 0 and now >= arrival.since + SILENT_SECONDS:
                    self._reset(arrival, now, now_ms)
                    budget_count -= 1
                awaits_reset |= arrival.may_be_reset
            elif budget_count > 0 and self._has_news_for(arrival) and self._can_wake(arrival):
                self._doubtful.move_to_end(arrival.connection)
                budget_count -= max(1, self._wake(arrival, budget_count, list_keys))
        return budget_count <= 0 or awaits_reset or bool(self._unjudged)

    def find_unwoken(self) -> Iterator[Arrival]:
        """Yield the connections whose clients may be missing changes, and that this node has not woken."""
        naming = self._hub.naming
        for each in self._doubtful.values():
            if each.habit.module == "naming":
                if not (naming.client_subscribed(each.client_id) or naming.client_published(each.client_id)):
                    yield each
            elif not each.seems_sound and (each.needs_namespace or each.is_beyond_limit or not self._can_wake(each)):
                yield each

    def _judge(self, arrival: Arrival, now: float) -> None:
        """Decide whether a connection is doubtful. A new process connects because it has a request."""
        forgets_listeners = arrival.habit.always_forgets and arrival.habit.module == "config"
        if not self._hub.connections.has_asked(arrival.connection):
            is_doubtful = True
        elif listened := self._list_listened(arrival):
            is_doubtful = not self._proves_complete(listened, arrival)
        elif forgets_listeners and now < arrival.since + FIRST_LISTEN_SECONDS:
            return
        else:
            is_doubtful = forgets_listeners
        del self._unjudged[arrival.connection]
        if is_doubtful or arrival.habit.is_always_woken:
            arrival.needs_namespace, arrival.seems_sound = is_doubtful and forgets_listeners, not is_doubtful
            self._doubtful[arrival.connection] = arrival

    def _list_listened(self, arrival: Arrival) -> set[Key]:
        return {row[:3] for row in self._hub.naming.client_listened(arrival.client_id) or ()}

    def _proves_complete(self, listened: set[Key], arrival: Arrival) -> bool:
        """Return whether these are all listeners. After a race, a client has only those whose change it was loading."""
        changes, began = self._changes, arrival.since - RECENT_SECONDS
        return any(key not in changes or changes[key][1] < began for key in listened)

    def _has_news_for(self, arrival: Arrival) -> bool:
        return arrival.needs_namespace or arrival.sent_change < self._changes_count

    def _can_wake(self, arrival: Arrival) -> bool:
        """Return whether the rights of a connection for configurations are known. Only requests carry a login."""
        connections = self._hub.connections
        return arrival.habit.module == "config" and (
            connections.has_asked(arrival.connection)
            or connections.may_read_config(arrival.connection, arrival.namespace, "*", "*")
        )

    def _reset(self, arrival: Arrival, now: float, now_ms: int) -> None:
        """Ask a client for a new connection, on which it sends all its listeners."""
        resets = self._resets
        while resets and now >= next(iter(resets.values())) + _RESET_PAUSE_SECONDS:
            resets.popitem(last=False)
        resets.setdefault(arrival.origin, now)
        arrival.may_be_reset = False
        ask_to_reconnect(self._hub, [(arrival.connection, arrival.client_id)], BETTER_MEMBER, now_ms)

    def _wake(self, arrival: Arrival, count_max: int, list_keys: Callable[[str], list[Key]]) -> int:
        """Notify a connection of its next keys, and return their number."""
        listened = self._list_listened(arrival)
        if not arrival.habit.always_forgets and self._proves_complete(listened, arrival):
            arrival.seems_sound = True
        if arrival.seems_sound and not arrival.habit.is_always_woken:
            self.drop_connection(arrival.connection)
            return 0
        keys = self._take_changes(arrival, count_max)
        if arrival.needs_namespace:
            keys += _take_rest(arrival, list_keys(arrival.namespace), count_max - len(keys))
        for key in dict.fromkeys(keys):
            if key[0] == arrival.namespace and key not in listened:
                self._notify(arrival, key)
        return len(keys)

    def _take_changes(self, arrival: Arrival, count_max: int) -> list[Key]:
        def is_missed(number: int, at: float) -> bool:
            return number > arrival.sent_change and at >= arrival.since - RECENT_SECONDS

        arrival.is_beyond_limit |= is_missed(*self._forgotten)
        missed = list(takewhile(lambda key: is_missed(*self._changes[key]), reversed(self._changes)))
        oldest = missed[::-1][:count_max]
        arrival.sent_change = self._changes[oldest[-1]][0] if oldest else self._changes_count
        return oldest

    def _notify(self, arrival: Arrival, key: Key) -> None:
        connections = self._hub.connections
        if not connections.may_read_config(arrival.connection, *key):
            return
        fields = msgspec.json.encode({"dataId": key[2], "group": key[1], "tenant": arrival.tenant})
        request_id = connections.push(arrival.connection, "ConfigChangeNotifyRequest", "config", fields)
        if request_id is not None and arrival.is_go:
            self._awaited[arrival.connection, request_id] = key
            if len(self._awaited) > _AWAITED_COUNT_MAX:
                self._awaited.popitem(last=False)


def _take_rest(arrival: Arrival, keys: list[Key], count_max: int) -> list[Key]:
    """Return the next of the sorted keys of a namespace."""
    arrival.is_beyond_limit |= len(keys) > WAKING_KEYS_COUNT_MAX
    rest = [key for key in keys[:WAKING_KEYS_COUNT_MAX] if key > arrival.sent_key]
    arrival.needs_namespace = len(rest) > count_max
    if taken := rest[:count_max]:
        arrival.sent_key = taken[-1]
    return taken
