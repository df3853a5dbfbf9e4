"""Finds and wakes official clients with listeners that the node does not know (docs/reference/differences.md).

No member knows their configurations. But a client listens again to each one that it is notified of, and ignores all
other notifications. So it gets notifications for its namespace, as far as its connection may read that.
A silent connection has shown no login, and may read nothing. Its client is asked to reconnect instead.
"""

from bisect import bisect_right
from collections import OrderedDict
from collections.abc import Callable, Iterator
from functools import cache
from itertools import takewhile
from math import inf
from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core.common.names import Key
from nacos_core.server.push import recent_changes
from nacos_core.server.push.arrivals import RECENT_SECONDS, REPAIR_SECONDS_MAX, Arrival, recognize
from nacos_core.server.push.cancellations import Cancellations
from nacos_core.server.push.leaving import BETTER_MEMBER, ask_to_reconnect

if TYPE_CHECKING:
    from nacos_core._core import ConnectionReady, Hub

LISTEN_SECONDS: Final = 1.5
"""A sound client has listened again this long after its setup."""
FIRST_LISTEN_SECONDS: Final = 6.5
"""The same for a new Go process, which reads at once but listens after 5 s."""
SILENT_SECONDS: Final = 6.5
"""A client is asked to reconnect after this silence. Asking one that is only slow could cause the race."""
DECOY: Final = ("NACOS_CORE", "nacos-core.probe")
"""Group and data id of a configuration that no client uses."""
_RESET_PAUSE_SECONDS: Final = 300.0
_SWEEP_SECONDS: Final = 5.0
_AWAITED_COUNT_MAX: Final = 10_000
_TURN_KEYS_COUNT_MAX: Final = 20
"""Keys of one connection, after which the next namespace has its turn."""
_CHECKED_KEYS_PER_SENT_COUNT: Final = 20
"""A key that is not sent uses none of the budget. This only bounds the time of a scan."""


class Reconnections:
    """The connections of a node whose clients may have listeners or subscriptions that the node does not know."""

    def __init__(self, hub: Hub) -> None:
        self._hub = hub
        self.cancellations = Cancellations(hub)
        self._changes = recent_changes.RecentChanges()
        self._unjudged: dict[int, Arrival] = {}
        self._doubtful: dict[int, Arrival] = {}
        """Each of them that listens to configurations is also in one of the next three."""
        self._mute: dict[int, Arrival] = {}
        """They have shown no login."""
        self._idle: dict[str, dict[int, Arrival]] = {}
        """They have been woken with everything, by namespace."""
        self._waiting: OrderedDict[str, OrderedDict[int, Arrival]] = OrderedDict()
        """The others by namespace, both in the order of their next turns."""
        self._awaited: OrderedDict[tuple[int, int], Key] = OrderedDict()
        """Notifications to Go clients, by connection and request id."""
        self._resets: OrderedDict[tuple[str, ...], float] = OrderedDict()
        """When an origin was first asked to reconnect, the oldest first."""
        self._swept_at = -inf

    def note_connection(self, event: ConnectionReady, now: float) -> bool:
        """Handle a new connection. Return whether ``wake`` has to judge it."""
        if (arrival := recognize(event, now)) is None:
            return False
        # A client without listeners is silent after each reset, so it would be asked for ever.
        follows_reset = now < self._resets.get(arrival.origin, -inf) + _RESET_PAUSE_SECONDS
        arrival.may_be_reset = not (arrival.habit.always_forgets or follows_reset)
        self._unjudged[event.connection] = arrival
        if arrival.habit.can_cancel:
            self.cancellations.add(arrival)
        return True

    def drop_connection(self, connection: int, now: float) -> None:
        """Forget a connection."""
        self._unjudged.pop(connection, None)
        self.cancellations.drop(connection, now)
        if arrival := self._doubtful.get(connection):
            self._release(arrival)

    def note_changes(self, keys: list[Key], now: float) -> bool:
        """Remember changed configurations. Return whether ``wake`` has to pass them on."""
        self._changes.add(keys, now)
        if self._idle:
            for namespace in dict.fromkeys(key[0] for key in keys):
                if idle := self._idle.pop(namespace, None):
                    self._waiting.setdefault(namespace, OrderedDict()).update(idle)
        return bool(self._waiting)

    def record_response(self, connection: int, request_id: int, now: float) -> bool:
        """Handle an acknowledgement. Return whether it belongs to a notification that woke a Go client.

        Go 2 acknowledges only its own configurations, and may then drop the notification. As a listener, it is
        reminded. Go 3 acknowledges all, whatever version it reports. So only an acknowledgement counts that follows an
        ignored decoy.
        """
        self.cancellations.note_response(connection, now)
        key, arrival = self._awaited.pop((connection, request_id), None), self._doubtful.get(connection)
        if arrival is not None and request_id == arrival.decoy_id:
            arrival.acknowledges_all = True
            return True
        if key is None or arrival is None:
            return False
        if arrival.acknowledges_all:
            return True
        if arrival.decoy_id is None:
            arrival.decoy_id = self._push(arrival, *DECOY)
        if arrival.decoy_id is not None and request_id > arrival.decoy_id:
            self._hub.connections.adopt_listener(connection, *key, arrival.tenant)
        else:
            self._notify(arrival, [key])
        return True

    def wake(self, now: float, now_ms: int, budget_count: int) -> bool:
        """Judge new connections, and wake doubtful ones within a budget of messages. Return whether work is left."""
        for arrival in list(takewhile(lambda each: now >= each.since + LISTEN_SECONDS, self._unjudged.values())):
            self._judge(arrival, now)
        for arrival in self.cancellations.scan(now, now_ms):
            if arrival.connection in self._doubtful:
                arrival.needs_namespace = True
                self._enqueue(arrival)
        if now >= self._swept_at + _SWEEP_SECONDS:
            self._sweep(now)
        awaits_reset = False
        for arrival in list(self._mute.values()):
            if self._can_wake(arrival):
                self._enqueue(arrival)
            elif arrival.may_be_reset:
                if budget_count > 0 and now >= arrival.since + SILENT_SECONDS:
                    self._reset(arrival, now, now_ms)
                    budget_count -= 1
                awaits_reset |= arrival.may_be_reset
        self._take_turns(now, budget_count)
        return bool(self._waiting or awaits_reset or self._unjudged)

    def find_unwoken(self, now: float) -> Iterator[Arrival]:
        """Yield the connections that show a sign of a fault, and that this node has not woken."""
        naming = self._hub.naming
        for each in self._list_unrepaired(now):
            if each.habit.module == "naming":
                if not (naming.client_subscribed(each.client_id) or naming.client_published(each.client_id)):
                    yield each
            elif not each.seems_sound:
                is_incomplete = each.habit.always_forgets and (each.needs_namespace or each.is_beyond_limit)
                if is_incomplete or not (
                    self._can_wake(each) or self.cancellations.seems_abandoned(each.connection, now)
                ):
                    yield each

    def find_backlogs(self, now: float, before: float) -> Iterator[Arrival]:
        """Yield the connections that have not been woken with a change from before that time."""
        for each in self._list_unrepaired(now):
            if each.habit.module == "config" and each.since <= before:
                oldest = self._changes.of(each.namespace).list_after(each.sent_change, each.missed_since, 1)
                if each.is_beyond_limit or (oldest and oldest[0].at <= before):
                    yield each

    def _list_unrepaired(self, now: float) -> list[Arrival]:
        return [each for each in self._doubtful.values() if not each.is_repaired(now)]

    def _judge(self, arrival: Arrival, now: float) -> None:
        """Decide whether a connection is doubtful. A new process connects because it has a request."""
        forgets_listeners = arrival.habit.always_forgets and arrival.habit.module == "config"
        if not self._hub.connections.has_asked(arrival.connection):
            is_doubtful = True
        elif self._hub.connections.count_listened(arrival.connection):
            is_doubtful = not self._proves_complete(arrival)
        elif forgets_listeners and now < arrival.since + FIRST_LISTEN_SECONDS:
            return
        else:
            is_doubtful = forgets_listeners
        del self._unjudged[arrival.connection]
        self.cancellations.judge(arrival)
        if is_doubtful or arrival.habit.is_always_woken:
            arrival.needs_namespace, arrival.seems_sound = is_doubtful and forgets_listeners, not is_doubtful
            self._doubtful[arrival.connection] = arrival
            if arrival.habit.module == "config":
                self._enqueue(arrival)

    def _proves_complete(self, arrival: Arrival) -> bool:
        """Return whether new listeners show that it has sent all of them.

        After a race, a client has only those whose change it was loading.
        """
        count = self._hub.connections.count_listened(arrival.connection)
        if count == arrival.listened_count:
            return False
        arrival.listened_count, changes = count, self._changes.of(arrival.namespace)
        listened = self._hub.naming.client_listened(arrival.client_id) or ()
        return not all(changes.has_changed(row[:3], arrival.missed_since) for row in listened)

    def _can_wake(self, arrival: Arrival) -> bool:
        """Return whether the rights of a connection for configurations are known. Only requests carry a login."""
        connection, connections = arrival.connection, self._hub.connections
        return connections.has_asked(connection) or connections.may_read_config(connection, arrival.namespace, "*", "*")

    def _enqueue(self, arrival: Arrival) -> None:
        """Move a connection to the end of the group that it now belongs to."""
        self._dequeue(arrival)
        connection, namespace = arrival.connection, arrival.namespace
        if not self._can_wake(arrival):
            self._mute[connection] = arrival
        elif arrival.needs_namespace or arrival.sent_change < self._changes.of(namespace).latest.number:
            self._waiting.setdefault(namespace, OrderedDict())[connection] = arrival
        else:
            self._idle.setdefault(namespace, {})[connection] = arrival

    def _dequeue(self, arrival: Arrival) -> None:
        connection, namespace = arrival.connection, arrival.namespace
        self._mute.pop(connection, None)
        for groups in (self._idle, self._waiting):
            if (group := groups.get(namespace)) and group.pop(connection, None) and not group:
                del groups[namespace]

    def _release(self, arrival: Arrival) -> None:
        """Stop waking a connection."""
        del self._doubtful[arrival.connection]
        self._dequeue(arrival)

    def _sweep(self, now: float) -> None:
        self._swept_at = now
        for arrival in [each for each in self._doubtful.values() if each.is_repaired(now)]:
            self._release(arrival)
        if not self._doubtful:
            self._awaited.clear()
        self._changes.forget_before(now - REPAIR_SECONDS_MAX - RECENT_SECONDS)
        self.cancellations.forget_closed(now - FIRST_LISTEN_SECONDS)

    def _reset(self, arrival: Arrival, now: float, now_ms: int) -> None:
        """Ask a client for a new connection, on which it sends all its listeners."""
        resets = self._resets
        while resets and now >= next(iter(resets.values())) + _RESET_PAUSE_SECONDS:
            resets.popitem(last=False)
        resets.setdefault(arrival.origin, now)
        arrival.may_be_reset = False
        ask_to_reconnect(self._hub, [(arrival.connection, arrival.client_id)], BETTER_MEMBER, now_ms)

    def _take_turns(self, now: float, budget_count: int) -> None:
        """Wake the waiting connections. Namespaces take turns, so a backlog in one cannot hold up another."""
        limit = recent_changes.WAKING_KEYS_COUNT_MAX
        list_keys = cache(lambda namespace: self._hub.connections.config_keys(namespace, limit + 1))
        checks_count = budget_count * _CHECKED_KEYS_PER_SENT_COUNT
        while self._waiting and budget_count > 0 and checks_count > 0:
            namespace, group = next(iter(self._waiting.items()))
            self._waiting.move_to_end(namespace)
            arrival = next(iter(group.values()))
            if not (arrival.seems_sound or arrival.habit.always_forgets):
                arrival.seems_sound = self._proves_complete(arrival)
            if arrival.is_repaired(now) or (arrival.seems_sound and not arrival.habit.is_always_woken):
                self._release(arrival)
                continue
            keys = self._take_keys(arrival, min(budget_count, _TURN_KEYS_COUNT_MAX), list_keys)
            budget_count -= self._notify(arrival, keys)
            checks_count -= max(1, len(keys))
            self._enqueue(arrival)

    def _take_keys(self, arrival: Arrival, count_max: int, list_keys: Callable[[str], list[Key]]) -> list[Key]:
        """Return the next keys for a connection: changes first, then the rest of its namespace."""
        changes = self._changes.of(arrival.namespace)
        arrival.is_beyond_limit |= changes.has_forgotten_after(arrival.sent_change, arrival.missed_since)
        missed = changes.list_after(arrival.sent_change, arrival.missed_since, count_max)
        arrival.sent_change = (missed[-1] if missed else changes.latest).number
        keys = [each.key for each in missed]
        if arrival.habit.can_cancel and arrival.listened_count:
            arrival.needs_namespace = False  # it only had to show that it still listens
        if arrival.needs_namespace:
            keys += _take_rest(arrival, list_keys(arrival.namespace), count_max - len(keys))
        return list(dict.fromkeys(keys))

    def _notify(self, arrival: Arrival, keys: list[Key]) -> int:
        """Notify a connection of those keys that it may read and does not listen to. Return their number."""
        unlistened = self._hub.connections.select_unlistened(arrival.connection, keys)
        for key in unlistened:
            request_id = self._push(arrival, *key[1:])
            if request_id is not None and arrival.is_go and not arrival.acknowledges_all:
                self._awaited[arrival.connection, request_id] = key
                if len(self._awaited) > _AWAITED_COUNT_MAX:
                    self._awaited.popitem(last=False)
        return len(unlistened)

    def _push(self, arrival: Arrival, group: str, data_id: str) -> int | None:
        fields = msgspec.json.encode({"dataId": data_id, "group": group, "tenant": arrival.tenant})
        return self._hub.connections.push(arrival.connection, "ConfigChangeNotifyRequest", "config", fields)


def _take_rest(arrival: Arrival, keys: list[Key], count_max: int) -> list[Key]:
    """Return the next of the sorted keys of a namespace."""
    end = min(len(keys), recent_changes.WAKING_KEYS_COUNT_MAX)
    first = bisect_right(keys, arrival.sent_key, hi=end)
    arrival.is_beyond_limit |= len(keys) > end and arrival.habit.always_forgets
    arrival.needs_namespace = end - first > count_max
    if taken := keys[first : min(end, first + count_max)]:
        arrival.sent_key = taken[-1]
    return taken
