"""Sends changes to subscribers, listeners, long polls, UDP clients and watchers inside the process."""

from collections import deque
from collections.abc import Callable
from math import inf
from typing import Final, Protocol

import trio

from nacos_core import limits
from nacos_core._core import (
    Asker,
    ConnectionReady,
    FuzzyWatched,
    Hub,
    LongPoll,
    OutdatedPoll,
    PushAcknowledged,
    UdpSubscribed,
)
from nacos_core.common.names import Key
from nacos_core.replication.state_machine import StateMachine
from nacos_core.server.push import fuzzy, retries
from nacos_core.server.push.fuzzy_driver import FuzzyPushes
from nacos_core.server.push.long_poll import LongPolls, WaitingRequest
from nacos_core.server.push.metrics import PushCounts, PushMetrics
from nacos_core.server.push.reminders import Reminders
from nacos_core.server.push.schedule import SERVICES_AT_ONCE_COUNT, PushSchedule
from nacos_core.server.push.tracker import PushTracker
from nacos_core.server.push.udp_pacing import UdpPacing
from nacos_core.server.push.udp_port import UdpPort
from nacos_core.server.push.udp_subscribers import Address, Subscriber, UdpSubscribers
from nacos_core.system.clock import WallClock

type Watcher = Callable[[], None]


_RETRY_SCAN_SECONDS: Final = 0.25
"""Shortest time between two scans for missing acknowledgements."""
_LOOKS_PER_PATIENCE_COUNT: Final = 4
"""How often to look for first pushes that have waited long enough."""
_DENIED_COUNT_MAX: Final = 1000
"""Remembered notifications that 1.x clients lacked a permission for. These clients also ask again within 30 s."""


def _tracker[AnyKey](rule: retries.Retries) -> PushTracker[AnyKey]:
    return PushTracker(
        ack_timeout_seconds=rule.timeout_ms / 1000, retry_seconds=rule.pause_seconds, tries_max=rule.tries_max
    )


class PushObserver(Protocol):
    """Sees the notifications of listeners over gRPC."""

    def push_sent(self, key: Key, connection: int, request_id: int) -> None:
        """Handle a sent notification."""

    def push_acknowledged(self, connection: int, request_id: int, *, succeeded: bool) -> None:
        """Handle the response to any push."""


class Pushes:
    """All pending notifications of a node, and the timer task that sends them.

    Args:
        is_serving: returns whether all instances are loaded. Until then, changes of services are not pushed.
        applied_index: returns the index up to which this node has applied the log.
        visible_index: returns the index up to which all live members have applied it. Listeners are notified of
            configuration changes up to this index.
        is_threaded_member: whether this is a member of a cluster in which other threads answer listeners.
        is_enabled: returns whether changes of services are pushed.
        on_broken_poll: gets each long poll whose client has closed its connection.
    """

    def __init__(
        self,
        *,
        hub: Hub,
        state_machine: StateMachine,
        wall_clock: WallClock,
        merge_seconds: float | None,
        udp_port: UdpPort | None,
        is_serving: Callable[[], bool],
        applied_index: Callable[[], int] = lambda: 0,
        visible_index: Callable[[], int] = lambda: 0,
        is_threaded_member: bool = False,
        is_enabled: Callable[[], bool] = lambda: True,
        on_broken_poll: Callable[[WaitingRequest], None] = lambda request: None,
    ) -> None:
        self._hub = hub
        self._state_machine = state_machine
        self._wall_clock = wall_clock
        self._schedule = PushSchedule(merge_seconds)
        self._new_subscribers_at = inf
        """When to send the first pushes of new subscribers. Their response has the list, but the Java client
        ignores it when it subscribes again after a reconnection."""
        self._retry_at = inf
        self._reminders = Reminders(hub)
        self.reconnections = self._reminders.reconnections
        self._metrics = {True: PushMetrics(), False: PushMetrics()}
        """Of services, and of configurations."""
        self._service_watches = FuzzyPushes(hub, fuzzy.SERVICES, _tracker(retries.SERVICES), _tracker(retries.SERVICES))
        self._config_watches = FuzzyPushes(hub, fuzzy.CONFIGS, _tracker(retries.CONFIGS), _tracker(retries.CONFIGS))
        self._long_polls = LongPolls(on_broken_poll)
        self._denied: deque[tuple[Asker, str, Key]] = deque(maxlen=_DENIED_COUNT_MAX)
        self._udp = UdpSubscribers()
        self._udp_pacing = UdpPacing()
        self._udp_port = udp_port
        self._is_serving = is_serving
        self._is_enabled = is_enabled
        self._applied_index = applied_index
        self._visible_index = visible_index
        self._changed_configs: deque[tuple[int, list[Key], list[Key]]] = deque()
        """Changes that listeners do not know yet: log index, keys of gray releases, and keys of formal versions."""
        self._is_withholding = False
        self._is_threaded_member = is_threaded_member
        if is_threaded_member:
            hub.configs.withhold_new_changes()
        self._observer: PushObserver | None = None
        self._watchers: dict[tuple[str, Key], dict[object, Watcher]] = {}
        self._timer = trio.CancelScope()
        """The current wait of ``run``. Moving its deadline costs less than waking the task."""
        self._has_new_deadlines = False
        """Whether the timer may have to wake earlier. Finding that out is too slow for every event."""

    # --- requests of clients and of the embedding program

    def add_long_poll(self, event: LongPoll) -> None:
        """Add a long poll of a 1.x client."""
        kept = self._long_polls.add(
            event.connection,
            event.call,
            event.keys,
            event.hang_ms,
            trio.current_time(),
            client_ip=event.client_ip,
            tag=event.tag,
            asker=event.asker,
        )
        self._has_new_deadlines = True
        if not kept:
            self._hub.connections.reply_long_poll(event.connection, event.call, [])

    def note_outdated_poll(self, event: OutdatedPoll) -> None:
        """Remember a poll that the core has answered at once."""
        self._long_polls.outdated.note(event.keys, event.client_ip, event.tag, trio.current_time())

    def add_udp_subscription(self, event: UdpSubscribed) -> None:
        """Add the UDP subscription of a 1.x client. A new one gets a push at once.

        After a push, these clients discard the response to their next query, even if that goes to another member.
        """
        key, now = (event.namespace, event.group, event.service), trio.current_time()
        new = self._udp.subscribe(key, (event.ip, event.port), event.clusters, now, event.agent, event.asker)
        if new is not None and self._is_enabled():
            self._push_over_udp(key, new, now)
            self._has_new_deadlines = True

    def udp_subscribers(self, key: Key) -> list[Subscriber]:
        """Return the UDP subscribers of a service."""
        return self._udp.of(key, trio.current_time())

    def udp_list_time(self, key: Key, subscriber: Subscriber) -> float:
        """Return the time of the newest list that a UDP subscriber is known to have."""
        return self._udp.list_time(key, subscriber)

    @property
    def is_enabled(self) -> bool:
        """Return whether changes of services are pushed."""
        return self._is_enabled()

    def now_ms(self) -> int:
        """Return the time by which the core dates messages."""
        return self._wall_clock()

    def push_again(self, key: Key) -> bool:
        """Push a service to all its subscribers, as if it had changed. Return False if pushes are off."""
        if not self._is_enabled():
            return False
        self._schedule.advance(now := trio.current_time())
        if self._schedule.record_change(key):
            self._push_services([key], now)
        self._has_new_deadlines = True
        return True

    @property
    def long_polls(self) -> LongPolls:
        """Return the waiting long polls, for queries about clients."""
        return self._long_polls

    @property
    def udp_subscriptions_count(self) -> int:
        """Return the number of UDP subscriptions."""
        return len(self._udp)

    @property
    def service_metrics(self) -> PushMetrics:
        """Return the counters for pushes of services over gRPC."""
        return self._count(of_services=True)[0]

    @property
    def config_metrics(self) -> PushMetrics:
        """Return the counters for pushes of configuration changes over gRPC."""
        return self._count(of_services=False)[0]

    @property
    def unacknowledged_services_count(self) -> int:
        """Return the number of pushes of services that clients have not acknowledged yet."""
        return self._count(of_services=True)[1]

    @property
    def unacknowledged_configs_count(self) -> int:
        """Return the number of pushes of configuration changes that clients have not acknowledged yet."""
        return self._count(of_services=False)[1]

    def _count(self, *, of_services: bool) -> tuple[PushMetrics, int]:
        """Take the counts of the core. Return the counters, and the number of missing acknowledgements."""
        metrics, rows = self._metrics[of_services], self._hub.connections.take_push_counts(of_services=of_services)
        for acknowledged_count, failed_count, waited_ms, waited_ms_max, _ in rows:
            metrics.add(PushCounts(acknowledged_count, failed_count, waited_ms / 1000, waited_ms_max / 1000))
        return metrics, sum(row[-1] for row in rows)

    def observe(self, observer: PushObserver) -> None:
        """Show the notifications about configurations to an observer. Each acknowledgement then passes Python."""
        self._observer = observer
        self._hub.connections.delegate_acknowledgements()

    def start_fuzzy_watch(self, event: FuzzyWatched) -> None:
        """Start to send a client the keys that match its pattern."""
        watches = self._service_watches if event.module == fuzzy.SERVICES.module else self._config_watches
        watches.start_list(event, trio.current_time())
        self._has_new_deadlines = True

    def hold_config_pushes(self, connection: int, seconds: float) -> None:
        """Tell a connection of changed configurations only after this time."""
        self._hub.connections.hold_config_pushes(connection, self._wall_clock() + round(seconds * 1000))
        self._retry_at = min(self._retry_at, trio.current_time() + seconds)
        self._wake_by(self._retry_at)

    def note_connection(self, event: ConnectionReady) -> None:
        """Watch whether the client of a new connection listens again."""
        if self.reconnections.note_connection(event, trio.current_time()):
            self._remind_soon()

    def check_listeners(self) -> None:
        """Find listeners that are behind without a change, such as new ones. The caller repeats this periodically."""
        if self._reminders.scan_at == inf:
            self._remind(trio.current_time(), self._wall_clock())
            self._wake_by(min(self._reminders.scan_at, self._retry_at))

    def _remind_soon(self) -> None:
        self._reminders.scan_soon(trio.current_time())
        self._wake_by(self._reminders.scan_at)

    def _remind(self, now: float, now_ms: int) -> None:
        if self._reminders.scan(now, now_ms):
            self._await_acknowledgements(retries.CONFIGS, now)

    def drop_connection(self, connection: int) -> None:
        """Stop all notifications to a closed connection."""
        self.reconnections.drop_connection(connection, trio.current_time())
        self._long_polls.drop_connection(connection)
        self._service_watches.drop_connection(connection)
        self._config_watches.drop_connection(connection)

    def record_response(self, event: PushAcknowledged) -> None:
        """Record a response that the core has passed on. Ignore responses to requests that this object did not send."""
        if self._observer is not None:
            self._observer.push_acknowledged(event.connection, event.request_id, succeeded=event.succeeded)
        answer, now = (event.connection, event.request_id, event.succeeded), trio.current_time()
        if self.reconnections.record_response(event.connection, event.request_id, now):
            self._remind_soon()
        elif not self._hub.connections.acknowledge_push(*answer, self._wall_clock()):
            _ = self._service_watches.record_response(*answer, now) or self._config_watches.record_response(
                *answer, now
            )
        self._has_new_deadlines = True
        if not event.succeeded:
            self._retry_at = min(self._retry_at, now + _RETRY_SCAN_SECONDS)

    def watch(self, kind: str, key: Key, token: object, watcher: Watcher) -> None:
        """Call ``watcher`` after every change of a ``service`` or ``config``, until ``unwatch``."""
        self._watchers.setdefault((kind, key), {})[token] = watcher

    def unwatch(self, kind: str, key: Key, token: object) -> None:
        """Remove a watcher."""
        watchers = self._watchers.get((kind, key), {})
        watchers.pop(token, None)
        if not watchers:
            self._watchers.pop((kind, key), None)

    # --- changes

    def process_events(self) -> None:
        """Process the changes since the last call, send the notifications that are due, and set the timer."""
        state = self._state_machine
        if state.has_changed_configs:
            self._hold_back(state.take_changed_grays(), state.take_changed_configs())
        if self._changed_configs:
            self._release(self._visible_index())
        # Do not push incomplete lists while instances are being loaded.
        if self._hub.naming.has_changes and self._is_serving():
            self._services_changed(trio.current_time())
        if self._has_new_deadlines:
            self._has_new_deadlines = False
            self._wake_by(self._next_deadline())

    def _wake_by(self, deadline: float) -> None:
        if deadline < self._timer.deadline:
            self._timer.deadline = deadline

    def has_listeners(self) -> bool:
        """Return whether a client may wait to hear of the changes that were applied since ``process_events``."""
        state = self._state_machine
        return state.has_changed_configs and bool(
            self._watchers or self._long_polls or self._hub.configs.select_listened(state.list_changed_keys())
        )

    @property
    def holds_changes_back(self) -> bool:
        """Return whether listeners may not hear of some applied change yet."""
        return bool(self._changed_configs)

    def _hold_back(self, grays: list[Key], contents: list[Key]) -> None:
        """Hide changes from listeners until all members have applied them, because they may read from any member."""
        index = self._applied_index()
        self._changed_configs.append((index, grays, contents))
        if index > self._visible_index():
            self._is_withholding = True
            self._hub.configs.withhold(grays + contents, index)
        if self._is_threaded_member:
            self._hub.configs.withhold_new_changes()

    def _release(self, visible_index: int) -> None:
        """Notify the listeners of the changes up to this index."""
        changed = self._changed_configs
        if changed[0][0] > visible_index:
            return
        if self._is_withholding:
            self._hub.configs.release(visible_index)
            self._is_withholding = changed[-1][0] > visible_index
        while changed and changed[0][0] <= visible_index:
            _, grays, contents = changed.popleft()
            self._notify(grays, contents)

    def _notify(self, grays: list[Key], contents: list[Key]) -> None:
        keys = grays + contents
        # A starting node applies its whole log, which is no news.
        if self._is_serving() and self.reconnections.note_changes(keys, trio.current_time()):
            self._remind_soon()
        if self._watchers:
            for key in contents:
                self._notify_watchers("config", key)
        if self._long_polls:
            for key in keys:
                self._answer_long_polls(key)
        if listened := self._hub.configs.select_listened(keys):
            now, now_ms, gray_keys = trio.current_time(), self._wall_clock(), set(grays)
            for key in listened:
                self._reminders.await_reports(key, now)
                self._notify_listeners(key, now, now_ms)
                if key not in gray_keys:
                    self._config_watches.notify_watchers(key, now)
            self._has_new_deadlines = True

    def remind_listeners(self, key: Key) -> None:
        """Notify the listeners again that have not reported their current version, ahead of their next reminder."""
        if not any(key in grays or key in contents for _, grays, contents in self._changed_configs):
            self._answer_long_polls(key)
            self._notify_listeners(key, trio.current_time(), self._wall_clock())
            self._has_new_deadlines = True

    def _services_changed(self, now: float) -> None:
        if not self._is_enabled():
            return  # the registry collects changes until pushes are enabled again
        self._schedule.advance(now)
        due: list[Key] = []
        # The core knows only the subscribers over gRPC.
        for key in self._hub.naming.take_changed(only_subscribed=not (self._watchers or self._udp)):
            self._notify_watchers("service", key)
            if not self._schedule.record_change(key):
                continue
            if len(due) < SERVICES_AT_ONCE_COUNT:
                due.append(key)
            else:
                self._schedule.postpone(key, now)
        self._push_services(due, now)
        for key in self._hub.naming.take_presence_changes():
            self._service_watches.notify_watchers(key, now)
            self._has_new_deadlines = True
        if self._new_subscribers_at == inf and self._hub.connections.has_new_subscribers():
            self._new_subscribers_at = now + self._schedule.merge_seconds
        self._wake_by(min(self._schedule.next_deadline(), self._new_subscribers_at, self._retry_at))

    def _notify_listeners(self, key: Key, now: float, now_ms: int) -> None:
        """Notify the gRPC clients for which the content has changed."""
        listed_count = 1 if self._observer is None else limits.TRACED_COUNT_MAX
        pushes = self._hub.connections.push_config_change(*key, now_ms, listed_count=listed_count)
        if pushes:
            self._await_acknowledgements(retries.CONFIGS, now)
        if self._observer is not None:
            for connection, request_id in pushes:
                self._observer.push_sent(key, connection, request_id)

    def _await_acknowledgements(self, rule: retries.Retries, now: float) -> None:
        self._retry_at = min(self._retry_at, now + rule.timeout_ms / 1000)

    def _answer_long_polls(self, key: Key) -> None:
        def has_changed(request: WaitingRequest, md5: str) -> bool:
            is_other = self._hub.configs.md5_for_client(*key, client_ip=request.client_ip, tag=request.tag) != md5
            return is_other and self._may_read(request.asker, "config", key)

        for request, listen_key in self._long_polls.take_changed(*key, has_changed):
            self._hub.connections.reply_long_poll(request.connection, request.call, [listen_key])

    def _push_services(self, keys: list[Key], now: float) -> None:
        if not keys:
            return
        pushed = self._hub.connections.push_services(keys, self._wall_clock())
        self._await_acknowledgements(retries.SERVICES, now)
        for key, (count, size_bytes) in zip(keys, pushed, strict=True):
            self._schedule.record_push(key, now, subscribers_count=count, size_bytes=size_bytes)
            for subscriber in self._udp.of(key, now):
                self._push_over_udp(key, subscriber, now)
                self._has_new_deadlines = True

    def _push_to_new_subscribers(self, now: float, now_ms: int) -> None:
        connections = self._hub.connections
        self._schedule.record_subscriptions(self._hub.naming.count_subscriptions())
        patience_seconds = self._schedule.find_patience(connections.count_new_subscribers())
        connections.push_to_new_subscribers(now_ms, patience_ms=round(patience_seconds * 1000))
        self._new_subscribers_at = now + patience_seconds / _LOOKS_PER_PATIENCE_COUNT if patience_seconds else inf
        self._await_acknowledgements(retries.SERVICES, now)

    def _push_over_udp(self, key: Key, subscriber: Subscriber, now: float) -> None:
        if self._udp_port is None or not self._may_read(subscriber.asker, "naming", key):
            return
        if (outdated := self._udp_pacing.hold((key, subscriber))) is not None:
            self._udp.record_ack(subscriber.address, outdated)  # the newer list replaces its retry
            return
        service = self._hub.naming.service_info(*key, subscriber.clusters, False, self._wall_clock(), version_1=True)
        stamp, datagram = self._udp_port.push(subscriber.address, service)
        if datagram:
            self._udp.record_sent(subscriber.address, stamp, datagram, now, (key, subscriber))
            self._udp_pacing.record_sent((key, subscriber), stamp, now)

    def record_udp_ack(self, address: Address, stamp: int) -> None:
        """Record that a 1.x client has acknowledged a datagram."""
        self._udp.record_receipt(address, stamp)
        self._udp.record_ack(address, stamp)
        if (subscription := self._udp_pacing.record_ack(address, stamp)) is not None:
            self._push_over_udp(*subscription, trio.current_time())
            self._timer.cancel()

    def _may_read(self, asker: Asker | None, kind: str, key: Key) -> bool:
        """Return whether a user may still read a key. The core checks this itself for gRPC connections."""
        if asker is None or self._hub.access.decide(asker, "r", kind, key) is None:
            return True
        self._denied.append((asker, kind, key))
        return False

    def take_allowed(self) -> list[tuple[str, Key]]:
        """Return kind and key of the notifications that lacked a permission, and have it now."""
        denied = dict.fromkeys(self._denied)
        self._denied.clear()
        allowed = [(kind, key) for asker, kind, key in denied if self._may_read(asker, kind, key)]
        return sorted({*allowed, *self._hub.access.take_allowed_pushes()}, reverse=True)  # services first: calls fail

    def repeat(self, kind: str, key: Key) -> None:
        """Notify all clients about a key again, also those that watch a pattern."""
        if kind == "naming":
            self.push_again(key)
        else:
            self._reminders.await_reports(key, trio.current_time())
            self.remind_listeners(key)
        (self._service_watches if kind == "naming" else self._config_watches).notify_watchers(key, trio.current_time())
        self._has_new_deadlines = True

    def _notify_watchers(self, kind: str, key: Key) -> None:
        if self._watchers:
            for watcher in list(self._watchers.get((kind, key), {}).values()):
                watcher()

    # --- time

    async def run(self, flush: Callable[[], None]) -> None:
        """Send notifications that become due, until cancelled. ``flush`` writes queued messages to the sockets."""
        while True:
            with trio.move_on_at(self._next_deadline()) as self._timer:
                await trio.sleep_forever()
            self._send_due(trio.current_time())
            flush()

    def expire_subscriptions(self) -> None:
        """Remove UDP subscriptions that were not renewed. The caller repeats this periodically."""
        self._udp.expire(trio.current_time())

    def _next_deadline(self) -> float:
        return min(
            self._schedule.next_deadline(),
            self._new_subscribers_at,
            self._retry_at,
            self._reminders.scan_at,
            self._long_polls.next_deadline(),
            self._udp.next_deadline(),
            self._udp_pacing.next_deadline(),
            self._service_watches.next_deadline(),
            self._config_watches.next_deadline(),
        )

    def _send_due(self, now: float) -> None:
        now_ms = self._wall_clock()
        self._push_services(self._schedule.take_due(now), now)
        if self._new_subscribers_at <= now:
            self._push_to_new_subscribers(now, now_ms)
        if self._retry_at <= now:
            next_ms = self._hub.connections.retry_pushes(now_ms, services=retries.SERVICES, configs=retries.CONFIGS)
            self._retry_at = inf if next_ms is None else now + max((next_ms - now_ms) / 1000, _RETRY_SCAN_SECONDS)
        if self._reminders.scan_at <= now:
            self._remind(now, now_ms)
        self._service_watches.send_due(now)
        self._config_watches.send_due(now)
        for request in self._long_polls.take_expired(now):
            self._hub.connections.reply_long_poll(request.connection, request.call, [])
        for key, subscriber in self._udp_pacing.take_due(now):
            self._push_over_udp(key, subscriber, now)
        if self._udp_port is not None:
            for address, datagram in self._udp.take_due(now):
                self._udp_port.send(address, datagram)
