"""Locks over gRPC: wait in the queue, renew the lease, release (docs/reference/locks.md)."""

import logging
import math
import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from typing import Final, Literal, TypeAlias, get_args
from uuid import uuid4

import anyio
import msgspec
from anyio.abc import TaskGroup

from nacos_core.client.errors import ClientClosed, LockLost, LockTimeout, ServerRefused, Unreachable
from nacos_core.client.session import NO_HANDLER, GrpcResponse, Session
from nacos_core.errors import NacosCoreError, OutcomeUnknown, SettingsError
from nacos_core.system.clock import monotonic_seconds

LockType: TypeAlias = Literal["NACOS_LOCK", "REENTRANT", "NON_REENTRANT"]

_LEASE_SECONDS_MAX: Final = 1800
"""Servers shorten longer leases without notice."""
_QUEUE_SECONDS: Final = 60.0
_ASK_SECONDS: Final = 3.0
"""A waiter asks again after this time, in case a notification or its place was lost."""
_RETRY_SECONDS: Final = 0.3
"""Pause after a failure, and between the attempts at a server without a queue."""
_RENEWAL_SECONDS_MAX: Final = 10.0
_SURE_SECONDS: Final = 15.0
"""A server may free the lock of a silent client after this time, however long its lease is."""
_OVERLOADED: Final = (300, 503)

_logger = logging.getLogger(__name__)


class _Response(GrpcResponse, rename="camel"):
    result: bool = False
    fencing_token: int | None = None
    lock_result: dict[str, object] | None = None
    """Absent before Nacos 3.3. These servers have no queue, and their locks do not end with the connection."""


class _Notification(msgspec.Struct, rename="camel"):
    owner: str = ""


class HeldLock:
    """A lock inside the block of ``hold``. Any thread may use it."""

    key: str
    token: int | None
    """The fencing token, which is higher than all earlier ones. None: the server is Nacos, which has none."""

    def __init__(self, key: str, session: Session) -> None:
        self.key = key
        self.token = None
        self._session = session
        self._process_id = os.getpid()
        self._until = self._confirmed_at = -math.inf
        self._connection_number: int | None = None
        """The connection whose end frees the lock."""

    def __repr__(self) -> str:
        return f"<nacos_core.HeldLock key={self.key!r} token={self.token} is_held={self.is_held}>"

    @property
    def is_held(self) -> bool:
        """Return whether this process surely has the lock.

        After a reconnection, or 15 s without a renewal as in a paused process, it is false until the next renewal.
        The same holds if the lease ends during an outage of the servers.
        """
        now, number = monotonic_seconds(), self._connection_number
        is_kept = number is None or (
            number == self._session.connection_number and now < self._confirmed_at + _SURE_SECONDS
        )
        return is_kept and now < self._until and os.getpid() == self._process_id


class _Claim:
    """One acquisition from its first request to its release. It is a task of the client, so it always cleans up."""

    def __init__(self, session: Session, key: str, type: LockType, lease_seconds: float) -> None:
        self.lock = HeldLock(key, session)
        self.owner = uuid4().hex
        self.error: NacosCoreError | None = ClientClosed("this client is closed")
        self.is_settled, self.is_done = anyio.Event(), anyio.Event()
        self._session = session
        self._lease_seconds = lease_seconds
        self._fields = {"key": key, "lockType": type, "owner": self.owner, "expiredTime": int(lease_seconds * 1000)}
        self._is_wanted = True
        self._woken = anyio.Event()

    def wake(self) -> None:
        """End the current pause."""
        self._woken.set()

    def give_up(self) -> None:
        """Release the lock, or leave the queue."""
        self._is_wanted = False
        self.wake()

    async def run(self, wait_seconds: float) -> None:
        """Acquire, keep and release the lock. ``error`` tells why one of these has failed."""
        try:
            await self._acquire(wait_seconds)
            self.error = None
            self.is_settled.set()
            await self._keep()
            await self._release()
        except NacosCoreError as error:
            self.error = error
        finally:
            self.lock._until = -math.inf
            self.is_settled.set()
            self.is_done.set()

    async def _acquire(self, wait_seconds: float) -> None:
        until, is_queued, request_id = monotonic_seconds() + wait_seconds, False, uuid4().hex
        while True:
            rest_ms = math.ceil(min(max(until - monotonic_seconds(), 0), _QUEUE_SECONDS) * 1000)
            failure: NacosCoreError = LockTimeout(f"the lock {self.lock.key} is not free within {wait_seconds:g} s")
            pause_seconds = _RETRY_SECONDS
            try:
                response = await self._extend("ACQUIRE", request_id, waitTime=rest_ms, waiterRetry=is_queued)
            except (Unreachable, OutcomeUnknown) as error:
                failure = error  # the next attempt is a copy of this one
            except ServerRefused as error:
                if error.code == NO_HANDLER:
                    raise ServerRefused("this server has no locks: they need Nacos 3.0", error.code) from None
                if error.code not in _OVERLOADED:
                    raise
                failure = error
            else:
                if response.result:
                    return
                request_id, is_queued = uuid4().hex, bool(rest_ms and response.lock_result)
                pause_seconds = _ASK_SECONDS if is_queued else pause_seconds
            await self._pause(min(pause_seconds, until - monotonic_seconds()))
            if not self._is_wanted or monotonic_seconds() >= until:
                if is_queued:
                    with suppress(NacosCoreError):  # the place also ends by itself
                        await self._send("CANCEL_WAIT", "")
                raise failure

    async def _keep(self) -> None:
        pause_seconds = usual_seconds = min(self._lease_seconds / 3, _RENEWAL_SECONDS_MAX)
        while True:
            # With a token, the server can confirm even after the lease that nobody else has had the lock.
            can_resume = self.lock.token is not None
            await self._pause(pause_seconds if can_resume else min(pause_seconds, self._rest_seconds()))
            if self._rest_seconds() <= 0 and not (can_resume and self._is_wanted):
                raise self._lose("its lease has ended without a renewal")
            if not self._is_wanted:
                return
            pause_seconds, sent_at = usual_seconds, monotonic_seconds()
            try:
                if not (await self._extend("RENEW", "")).result:
                    raise self._lose("the server has freed it")
            except (Unreachable, OutcomeUnknown, ServerRefused) as error:  # Nacos before 3.3 refuses every renewal
                _logger.info("cannot renew the lock %s: %s", self.lock.key, error)
                pause_seconds = max(_RETRY_SECONDS, min(self._lease_seconds / 30, _RENEWAL_SECONDS_MAX / 2))
                if isinstance(error, ServerRefused) and self._fields["lockType"] == "NACOS_LOCK":
                    self.lock._confirmed_at = sent_at  # this type keeps its lease while its connection is open

    def _rest_seconds(self) -> float:
        return self.lock._until - monotonic_seconds()

    async def _release(self) -> None:
        self.lock._until = -math.inf
        try:  # only once: on Nacos, a copy would free the lock of the next holder
            if not (await self._send("RELEASE", uuid4().hex, is_repeatable=False)).result:
                raise self._lose("the server has freed it")
        except (Unreachable, OutcomeUnknown, ServerRefused) as error:
            _logger.warning("cannot release the lock %s, so it ends with its lease: %s", self.lock.key, error)

    def _lose(self, reason: str) -> LockLost:
        _logger.warning("lost the lock %s: %s", self.lock.key, reason)
        return LockLost(f"the lock {self.lock.key} was lost before the end of its block: {reason}")

    async def _extend(self, operation: str, request_id: str, **more: object) -> _Response:
        """Send a request that starts the lease anew. The lease counts from before the request."""
        sent_at, number = monotonic_seconds(), self._session.connection_number
        response = await self._send(operation, request_id, is_repeatable=True, **more)
        if response.result:
            lock = self.lock
            lock.token, lock._until = response.fencing_token or lock.token, sent_at + self._lease_seconds
            lock._confirmed_at = sent_at
            lock._connection_number = None if response.lock_result is None else self._session.connection_number
            if number != self._session.connection_number:
                self.wake()  # it may be the answer to a copy, whose lease began earlier
        return response

    async def _send(self, operation: str, request_id: str, *, is_repeatable: bool = True, **more: object) -> _Response:
        lock = self._fields | {"waitTime": -1, **more} | ({"fencingToken": self.lock.token} if self.lock.token else {})
        fields = {"module": "lock", "requestId": request_id, "lockOperationEnum": operation, "lockInstance": lock}
        return await self._session.request(
            "LockOperationRequest", fields, _Response, is_repeatable=is_repeatable, is_urgent=operation == "RENEW"
        )

    async def _pause(self, seconds: float) -> None:
        if self._is_wanted:
            with anyio.move_on_after(seconds):
                await self._woken.wait()
            self._woken = anyio.Event()


class LockClient:
    """The locks of a cluster. They belong to no namespace."""

    def __init__(self, session: Session, tasks: TaskGroup) -> None:
        self._session = session
        self._tasks = tasks
        self._claims: dict[str, _Claim] = {}

    def __repr__(self) -> str:
        return "<nacos_core.client.LockClient>"

    @asynccontextmanager
    async def hold(
        self,
        key: str,
        *,
        wait_seconds: float | None = None,
        lease_seconds: float = 30.0,
        type: LockType = "NACOS_LOCK",
    ) -> AsyncIterator[HeldLock]:
        """Wait for a lock, and hold it inside the block. The client renews it. A second ``hold`` waits for the first.

        Args:
            wait_seconds: longest wait; 0: a single attempt; None: no limit, also while no server responds.
            lease_seconds: the lock ends this long after its last renewal; 1 to 1800. Nacos before 3.3 cannot renew.
            type: type and key together name a lock. Use REENTRANT to share one with ``getReentrantLock`` in Java.

        Raises:
            LockTimeout: another holder kept the lock for ``wait_seconds``.
            LockLost: at the end of the block, if the lock has ended before.
            Unreachable, OutcomeUnknown: no server responded within ``wait_seconds``.
            ServerRefused: the server refused the request, or has no locks.
            SettingsError: an argument is invalid.
        """
        if not 1 <= lease_seconds <= _LEASE_SECONDS_MAX:
            raise SettingsError(f"lease_seconds must be from 1 to {_LEASE_SECONDS_MAX}, got {lease_seconds!r}")
        if wait_seconds is not None and not wait_seconds >= 0:
            raise SettingsError(f"wait_seconds must be None or at least 0, got {wait_seconds!r}")
        if type not in get_args(LockType):
            raise SettingsError(f"type must be one of {', '.join(get_args(LockType))}, got {type!r}")
        if self._tasks.cancel_scope.cancel_called:
            raise ClientClosed("this client is closed")
        claim = _Claim(self._session, key, type, lease_seconds)
        self._claims[claim.owner] = claim
        self._tasks.start_soon(claim.run, math.inf if wait_seconds is None else wait_seconds)
        try:
            await claim.is_settled.wait()
            if claim.error is None:
                yield claim.lock
        finally:
            del self._claims[claim.owner]
            claim.give_up()
            with anyio.CancelScope(shield=True):  # each request has a timeout
                await claim.is_done.wait()
        if claim.error is not None:
            raise claim.error

    def notified(self, body: bytes) -> None:
        """Handle the notification that it is a waiter's turn."""
        if claim := self._claims.get(msgspec.json.decode(body, type=_Notification).owner):
            claim.wake()

    async def run(self) -> None:
        """Ask and renew at once after each new connection, forever: places and locks belong to a connection."""
        number = 0
        while True:
            number = await self._session.connected_after(number)
            for claim in self._claims.values():
                claim.wake()
