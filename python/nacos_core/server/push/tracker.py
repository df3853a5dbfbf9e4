"""Tracks acknowledgements of the pushes of fuzzy watches, and schedules retries. The core tracks all other pushes."""

from collections.abc import Callable

import msgspec

from nacos_core.system.deadlines import Deadlines


class _Awaited[Key](msgspec.Struct, eq=False):
    connection: int
    key: Key
    tries: int
    request_id: int | None
    """None: the push failed and waits for its retry."""


class Due[Key](msgspec.Struct, frozen=True):
    """Result of ``PushTracker.take_due``."""

    retries: list[tuple[int, Key]]
    given_up: list[int]
    """Connections whose last attempt was not acknowledged."""


class PushTracker[Key]:
    """Pushes that wait for an acknowledgement or a retry. Each connection has at most one push per key.

    Args:
        ack_timeout_seconds: time that clients have to acknowledge.
        retry_seconds: returns the delay after the n-th failed attempt.
        tries_max: number of attempts before the connection is given up. None: no limit.
    """

    def __init__(
        self,
        *,
        ack_timeout_seconds: float,
        retry_seconds: Callable[[int], float],
        tries_max: int | None,
    ) -> None:
        self._ack_timeout_seconds = ack_timeout_seconds
        self._retry_seconds = retry_seconds
        self._tries_max = tries_max
        self._by_connection: dict[int, dict[Key, _Awaited[Key]]] = {}
        self._by_request: dict[tuple[int, int], _Awaited[Key]] = {}
        self._deadlines: Deadlines[_Awaited[Key]] = Deadlines()

    def __len__(self) -> int:
        return len(self._by_request)

    def record_sent(self, connection: int, request_id: int, key: Key, now: float, *, is_retry: bool = False) -> None:
        """Record a push that was sent."""
        awaited_by_key = self._by_connection.setdefault(connection, {})
        before = awaited_by_key.get(key)
        tries = before.tries + 1 if is_retry and before is not None else 1
        if before is not None:
            self._cancel(before)
        awaited = _Awaited(connection, key, tries, request_id)
        awaited_by_key[key] = awaited
        self._by_request[connection, request_id] = awaited
        self._deadlines.set(awaited, now + self._ack_timeout_seconds)

    def record_response(self, connection: int, request_id: int, succeeded: bool, now: float) -> Key | None:
        """Record the response of a client. Return the key of the push, or None if this tracker did not send it."""
        awaited = self._by_request.pop((connection, request_id), None)
        if awaited is None:
            return None
        if succeeded:
            self._forget(awaited)
        else:
            self._fail(awaited, now)
        return awaited.key

    def take_due(self, now: float) -> Due[Key]:
        """Return pushes to retry and connections to give up. Report each retry with ``record_sent`` or ``drop``."""
        retries: list[tuple[int, Key]] = []
        given_up: list[int] = []
        for awaited in self._deadlines.take_due(now):
            if awaited.request_id is not None:
                self._fail(awaited, now)
            elif self._is_last_try(awaited):
                given_up.append(awaited.connection)
                self.drop_connection(awaited.connection)
            else:
                retries.append((awaited.connection, awaited.key))
        return Due(retries, given_up)

    def drop(self, connection: int, key: Key) -> None:
        """Stop tracking a push, because the client unsubscribed or disconnected."""
        awaited = self._by_connection.get(connection, {}).get(key)
        if awaited is not None:
            self._forget(awaited)

    def drop_connection(self, connection: int) -> None:
        """Stop tracking all pushes to a closed connection."""
        for awaited in self._by_connection.pop(connection, {}).values():
            self._cancel(awaited)

    def next_deadline(self) -> float:
        """Return the earliest time at which ``take_due`` may return something; infinite if there is none."""
        return self._deadlines.earliest()

    def _fail(self, awaited: _Awaited[Key], now: float) -> None:
        self._cancel(awaited)
        awaited.request_id = None
        self._deadlines.set(awaited, now if self._is_last_try(awaited) else now + self._retry_seconds(awaited.tries))

    def _is_last_try(self, awaited: _Awaited[Key]) -> bool:
        return self._tries_max is not None and awaited.tries >= self._tries_max

    def _forget(self, awaited: _Awaited[Key]) -> None:
        self._cancel(awaited)
        awaited_by_key = self._by_connection.get(awaited.connection)
        if awaited_by_key is not None and awaited_by_key.get(awaited.key) is awaited:
            del awaited_by_key[awaited.key]
            if not awaited_by_key:
                del self._by_connection[awaited.connection]

    def _cancel(self, awaited: _Awaited[Key]) -> None:
        if awaited.request_id is not None:
            self._by_request.pop((awaited.connection, awaited.request_id), None)
        self._deadlines.discard(awaited)
