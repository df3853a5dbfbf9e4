"""Tracks acknowledgements of the pushes of fuzzy watches, and schedules retries. The core tracks all other pushes."""

import heapq
from collections.abc import Callable
from typing import Generic, TypeVar

import msgspec

Key = TypeVar("Key")


class _Awaited(msgspec.Struct, Generic[Key], eq=False):
    connection: int
    key: Key
    tries: int
    request_id: int | None
    """None: the push failed and waits for its retry."""
    ends_at: float


class Due(msgspec.Struct, Generic[Key], frozen=True):
    """Result of ``PushTracker.take_due``."""

    retries: list[tuple[int, Key]]
    given_up: list[int]
    """Connections whose last attempt was not acknowledged."""


class PushTracker(Generic[Key]):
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
        self._deadlines: list[tuple[float, int, _Awaited[Key]]] = []
        self._sequence = 0

    def __len__(self) -> int:
        return len(self._by_request)

    def record_sent(self, connection: int, request_id: int, key: Key, now: float, *, is_retry: bool = False) -> None:
        """Record a push that was sent."""
        awaited_by_key = self._by_connection.setdefault(connection, {})
        before = awaited_by_key.get(key)
        tries = before.tries + 1 if is_retry and before is not None else 1
        if before is not None:
            self._cancel(before)
        awaited = _Awaited(connection, key, tries, request_id, now + self._ack_timeout_seconds)
        awaited_by_key[key] = awaited
        self._by_request[connection, request_id] = awaited
        self._wait(awaited)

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
        while self._deadlines and self._deadlines[0][0] <= now:
            ends_at, _, awaited = heapq.heappop(self._deadlines)
            if awaited.ends_at != ends_at:
                continue
            if awaited.request_id is not None:
                self._fail(awaited, now)
            elif self._is_last_try(awaited):
                given_up.append(awaited.connection)
                self.drop_connection(awaited.connection)
            else:
                awaited.ends_at = float("inf")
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
        while self._deadlines and self._deadlines[0][2].ends_at != self._deadlines[0][0]:
            heapq.heappop(self._deadlines)
        return self._deadlines[0][0] if self._deadlines else float("inf")

    def _fail(self, awaited: "_Awaited[Key]", now: float) -> None:
        self._cancel(awaited)
        awaited.request_id = None
        awaited.ends_at = now if self._is_last_try(awaited) else now + self._retry_seconds(awaited.tries)
        self._wait(awaited)

    def _is_last_try(self, awaited: "_Awaited[Key]") -> bool:
        return self._tries_max is not None and awaited.tries >= self._tries_max

    def _wait(self, awaited: "_Awaited[Key]") -> None:
        self._sequence += 1
        heapq.heappush(self._deadlines, (awaited.ends_at, self._sequence, awaited))

    def _forget(self, awaited: "_Awaited[Key]") -> None:
        self._cancel(awaited)
        awaited_by_key = self._by_connection.get(awaited.connection)
        if awaited_by_key is not None and awaited_by_key.get(awaited.key) is awaited:
            del awaited_by_key[awaited.key]
            if not awaited_by_key:
                del self._by_connection[awaited.connection]

    def _cancel(self, awaited: "_Awaited[Key]") -> None:
        if awaited.request_id is not None:
            self._by_request.pop((awaited.connection, awaited.request_id), None)
        awaited.ends_at = float("inf")
