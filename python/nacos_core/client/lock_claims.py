"""One acquisition of a lock over gRPC: wait in the queue, renew the lease, release."""

import logging
import math
import os
import re
import socket
from contextlib import suppress
from typing import Final, Literal, TypeAlias
from uuid import uuid4

import anyio

from nacos_core.client.connection import Connection
from nacos_core.client.errors import ClientClosed, LockLost, LockTimeout, ServerRefused, Unreachable
from nacos_core.client.session import NO_HANDLER, GrpcResponse, Session
from nacos_core.common.lock_keys import qualify_key
from nacos_core.errors import NacosCoreError, OutcomeUnknown
from nacos_core.system.clock import monotonic_seconds

LockType: TypeAlias = Literal["NACOS_LOCK", "REENTRANT", "NON_REENTRANT"]

_QUEUE_SECONDS: Final = 60.0
_ASK_SECONDS: Final = 3.0
"""A waiter asks again after this time, in case a notification or its place was lost."""
_RETRY_SECONDS: Final = 0.3
"""Pause after a failure, and between the attempts at a server without a queue."""
_RENEWAL_SECONDS_MAX: Final = 10.0
_SURE_SECONDS: Final = 15.0
"""A server may free the lock of a silent client after this time, however long its lease is."""
_RECONNECTION_SECONDS: Final = 3.0
"""A leader waits this long for a renewal over a new connection, which may need an election, before it steps down."""
_LOOK_SECONDS: Final = 0.1
_PROCESS: Final = re.compile(r"(.+ pid \d+) [0-9a-f]{32}")
"""The owner that this client names. Other candidates see it, in a timeout and in the console."""
_OVERLOADED: Final = (300, 503)

_logger = logging.getLogger(__name__)


class _Response(GrpcResponse, rename="camel"):
    result: bool = False
    fencing_token: int | None = None
    lock_result: dict[str, object] | None = None
    """Absent before Nacos 3.3. These servers have no queue, and their locks do not end with the connection."""
    holder: str = ""
    holder_id: str = ""

    def describe_holder(self) -> str:
        process = _PROCESS.fullmatch(self.holder_id)
        return (f": {self.holder} has it" + (f", on {process[1]}" if process else "")) if self.holder else ""


class HeldLock:
    """A lock inside the block of ``hold``. Any thread may use it."""

    key: str
    token: int | None
    """The fencing token, which is higher than all earlier ones. None: the server is Nacos, which has none."""

    def __init__(
        self,
        key: str,
    ) -> None:
        self.key = key
        self.token = None
        self._process_id = os.getpid()
        self._until = self._confirmed_at = -math.inf
        self._was_doubted = False
        self._connection: Connection | None = None
        """The connection whose end frees the lock."""

    def __repr__(self) -> str:
        return f"<nacos_core.HeldLock key={self.key!r} token={self.token} is_held={self._is_sure()}>"

    @property
    def is_held(self) -> bool:
        """Return whether this process surely has the lock.

        It is false after a broken connection, or 15 s without a renewal as in a paused process, until the next renewal.
        Once it was false, the block ends with ``LockLost``. An orderly restart of a member does not make it false.
        """
        is_sure = self._is_sure()
        self._was_doubted |= not is_sure
        return is_sure

    def _is_sure(self) -> bool:
        connection = self._connection  # a member that sends a client away keeps its locks for the next connection
        return self._is_fresh() and (connection is None or connection.is_usable or connection.was_sent_away)

    def _is_fresh(self) -> bool:
        now = monotonic_seconds()
        is_confirmed = self._connection is None or now < self._confirmed_at + _SURE_SECONDS
        return is_confirmed and now < self._until and os.getpid() == self._process_id


class Claim:
    """One acquisition from its first request to its release. It is a task of the client, so it always cleans up."""

    def __init__(self, session: Session, namespace: str | None, key: str, type: LockType, lease_seconds: float) -> None:
        self.lock = HeldLock(key)
        self.owner = f"{socket.gethostname()[:64]} pid {os.getpid()} {uuid4().hex}"
        self.error: NacosCoreError | None = ClientClosed("this client is closed")
        self.has_answer, self.is_settled, self.is_done = anyio.Event(), anyio.Event(), anyio.Event()
        self._session = session
        self._lease_seconds = lease_seconds
        self._fields = {"key": key, "lockType": type, "owner": self.owner, "expiredTime": int(lease_seconds * 1000)}
        if namespace is not None:
            self._fields |= {"key": qualify_key(namespace, key), "namespace": namespace}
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
            self.has_answer.set()
            await self._keep()
            await self._release()
        except NacosCoreError as error:
            self.error = error
        finally:
            self.lock._until = -math.inf
            self.is_settled.set()
            self.has_answer.set()
            self.is_done.set()

    async def wait_for_doubt(self) -> None:
        """Return when another client may have the lock."""
        sure_at = monotonic_seconds()
        while self.lock._is_fresh() and monotonic_seconds() < sure_at + _RECONNECTION_SECONDS:
            with anyio.move_on_after(_LOOK_SECONDS):
                await self.is_done.wait()
            if self.lock._is_sure():
                sure_at = monotonic_seconds()

    async def _acquire(self, wait_seconds: float) -> None:
        until, is_queued, request_id = monotonic_seconds() + wait_seconds, False, uuid4().hex
        while True:
            rest_ms = math.ceil(min(max(until - monotonic_seconds(), 0), _QUEUE_SECONDS) * 1000)
            failure: NacosCoreError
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
                holder = response.describe_holder()
                failure = LockTimeout(f"the lock {self.lock.key} is not free within {wait_seconds:g} s{holder}")
                request_id, is_queued = uuid4().hex, bool(rest_ms and response.lock_result)
                pause_seconds = _ASK_SECONDS if is_queued else pause_seconds
            self.has_answer.set()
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
        sent_at, connection = monotonic_seconds(), self._session.connection
        response = await self._send(operation, request_id, is_repeatable=True, **more)
        if response.result:
            lock = self.lock
            lock.token, lock._until = response.fencing_token or lock.token, sent_at + self._lease_seconds
            lock._confirmed_at = sent_at
            if response.lock_result is not None:
                lock._connection = self._session.connection or lock._connection or connection
            if connection is not self._session.connection:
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
