"""Pushes changes to clients that watch a pattern, for one module (naming or config)."""

from typing import TYPE_CHECKING

import msgspec

from nacos_core.common.names import Key
from nacos_core.server.push.fuzzy import Fields, Sync, WatchMessages

if TYPE_CHECKING:
    from nacos_core._core import FuzzyWatched, Hub
    from nacos_core.server.push.tracker import PushTracker

_to_json = msgspec.json.Encoder().encode


class FuzzyPushes:
    """Lists and changes for these clients. Each message is sent again until it is acknowledged.

    Args:
        lists: tracks the lists, by pattern.
        changes: tracks the changes, by key.
    """

    def __init__(self, hub: Hub, messages: WatchMessages, lists: PushTracker[str], changes: PushTracker[Key]) -> None:
        self._hub = hub
        self._messages = messages
        self._lists = lists
        self._changes = changes
        self._syncs: dict[tuple[int, str], Sync] = {}

    def start_list(self, event: FuzzyWatched, now: float) -> None:
        """Start to send a list. It replaces a list of the same pattern that is not finished."""
        sync = Sync(self._messages, event.pattern, event.keys, is_initial=event.is_initial)
        self._syncs[event.connection, event.pattern] = sync
        self._send_list(event.connection, event.pattern, now, is_retry=False)

    def notify_watchers(self, key: Key, now: float) -> None:
        """Send a change to all clients that watch a matching pattern."""
        for connection in self._hub.connections.fuzzy_watchers(self._messages.module, *key):
            self._send_change(connection, key, now, is_retry=False)

    def record_response(self, connection: int, request_id: int, succeeded: bool, now: float) -> bool:
        """Record the response to a push. Return False if these trackers did not send it."""
        pattern = self._lists.record_response(connection, request_id, succeeded, now)
        if pattern is None:
            return self._changes.record_response(connection, request_id, succeeded, now) is not None
        if succeeded:
            self._syncs[connection, pattern].advance()
            self._send_list(connection, pattern, now, is_retry=False)
        return True

    def drop_connection(self, connection: int) -> None:
        """Stop all pushes to a closed connection."""
        self._lists.drop_connection(connection)
        self._changes.drop_connection(connection)
        for at in [at for at in self._syncs if at[0] == connection]:
            del self._syncs[at]

    def send_due(self, now: float) -> None:
        """Retry messages without acknowledgement, and close connections after too many attempts."""
        lists, changes = self._lists.take_due(now), self._changes.take_due(now)
        for connection, pattern in lists.retries:
            self._send_list(connection, pattern, now, is_retry=True)
        for connection, key in changes.retries:
            self._send_change(connection, key, now, is_retry=True)
        for connection in (*lists.given_up, *changes.given_up):
            self._hub.connections.close(connection)

    def next_deadline(self) -> float:
        """Return the earliest time at which ``send_due`` may have work; infinite if there is none."""
        return min(self._lists.next_deadline(), self._changes.next_deadline())

    def _send_list(self, connection: int, pattern: str, now: float, *, is_retry: bool) -> None:
        sync = self._syncs[connection, pattern]
        request_id: int | None = None
        if not sync.is_done and self._hub.connections.is_fuzzy_watching(self._messages.module, connection, pattern):
            request_id = self._push(connection, self._messages.sync_request, sync.message(self._is_present))
        if request_id is None:
            del self._syncs[connection, pattern]
            self._lists.drop(connection, pattern)
        else:
            self._lists.record_sent(connection, request_id, pattern, now, is_retry=is_retry)

    def _send_change(self, connection: int, key: Key, now: float, *, is_retry: bool) -> None:
        request_id: int | None = None
        if not is_retry or connection in self._hub.connections.fuzzy_watchers(self._messages.module, *key):
            fields = self._messages.change(key, self._is_present(key))
            request_id = self._push(connection, self._messages.change_request, fields)
        if request_id is None:
            self._changes.drop(connection, key)
        else:
            self._changes.record_sent(connection, request_id, key, now, is_retry=is_retry)

    def _is_present(self, key: Key) -> bool:
        return self._hub.connections.is_present(self._messages.module, *key)

    def _push(self, connection: int, request: str, fields: Fields) -> int | None:
        return self._hub.connections.push(connection, request, self._messages.module, _to_json(fields))
