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
import msgspec

from nacos_core.client.connection import Connection
from nacos_core.client.errors import ClientClosed, LockLost, LockTimeout, ServerRefused, Unreachable
from nacos_core.client.session import NO_HANDLER, GrpcResponse, Session
from nacos_core.common.lock_keys import LEADER_PREFIX, qualify_key
from nacos_core.errors import NacosCoreError, OutcomeUnknown
from nacos_core.system.clock import uptime_seconds

LockType: TypeAlias = Literal["NACOS_LOCK", "REENTRANT", "NON_REENTRANT"]

_QUEUE_SECONDS: Final = 15.0
"""A place in the queue ends after this time. In Nacos, that of a lost connection blocks the queue until then."""
_ASK_SECONDS: Final = 3.0
"""A waiter asks again after this time, in case a notification or its place was lost."""
_RETRY_SECONDS: Final = 0.3
"""Pause after a failure, and between the attempts at a server without a queue."""
_RENEWAL_SECONDS_MAX: Final = 5.0
_SURE_SECONDS: Final = 15.0
"""A server may free the lock of a silent client after this time, however long its lease is."""
_STOP_SECONDS: Final = 5.0
"""Time for a leader to end its work after it has stepped down."""
_MARGIN_SECONDS: Final = 0.5
LEADER_LEASE_SECONDS: Final = _SURE_SECONDS + _STOP_SECONDS + 2 * _MARGIN_SECONDS
"""A leader notices the end of its term a moment late, and a kill takes a moment. The next leader waits for both."""
_RECONNECTION_SECONDS: Final = 3.0
"""If its lock ends with its connection, a leader waits this long for a renewal over a new one before it steps down."""
_LOOK_SECONDS: Final = 0.1
_PROCESS: Final = re.compile(r"(.+ pid \d+) [0-9a-f]{32}")
"""The owner that this client names. Other candidates see it, in a timeout and in the console."""
_OVERLOADED: Final = (300, 503)

_logger = logging.getLogger(__name__)


class _Place(msgspec.Struct):
    waiting: bool = False


class _Response(GrpcResponse, rename="camel"):
    result: bool = False
    fencing_token: int | None = None
    """Absent with Nacos, which frees a lock with its connection only for the lock client of Java."""
    outlives_connection: bool = False
    lock_result: _Place = msgspec.field(default_factory=_Place)
    """Absent before Nacos 3.3, which has no queue."""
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
        self._sure_until = -math.inf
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
        return uptime_seconds() < self._sure_until and os.getpid() == self._process_id


class Claim:
    """One acquisition from its first request to its release. It is a task of the client, so it always cleans up."""

    def __init__(
        self, session: Session, namespace: str | None, key: str, type: LockType, lease_seconds: float, is_leader: bool
    ) -> None:
        self.lock = HeldLock(key)
        self.owner = f"{LEADER_PREFIX * is_leader}{socket.gethostname()[:64]} pid {os.getpid()} {uuid4().hex}"
        self.error: NacosCoreError | None = ClientClosed("this client is closed")
        self.has_answer, self.is_settled, self.is_done = anyio.Event(), anyio.Event(), anyio.Event()
        self._session = session
        self._lease_seconds, self._is_leader = lease_seconds, is_leader
        self._lease_end = -math.inf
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
            self.error, self.lock._sure_until = error, -math.inf
            if self._is_leader and self.lock.token is not None:
                await self._hand_over()
        finally:
            self.lock._sure_until = -math.inf
            self.is_settled.set()
            self.has_answer.set()
            self.is_done.set()

    async def wait_for_doubt(self) -> float:
        """Wait until a leader must step down. Return the seconds in which it must stop: none after a long sleep."""
        sure_at = uptime_seconds()
        while self.lock._is_fresh() and uptime_seconds() < sure_at + _RECONNECTION_SECONDS:
            with anyio.move_on_after(_LOOK_SECONDS):
                await self.is_done.wait()
            if self.lock._is_sure():
                sure_at = uptime_seconds()
        return max(0.0, min(_STOP_SECONDS, self._rest_seconds() - _MARGIN_SECONDS))

    async def _acquire(self, wait_seconds: float) -> None:
        """Ask until the lock is granted.

        Nacos has two kinds of requests. One with ``waiterRetry`` takes the lock, but only from the first place, and it
        neither gets nor extends a place. Any other one does that, and takes no lock for which a client waits.
        """
        until, queued_at, request_id = uptime_seconds() + wait_seconds, None, uuid4().hex
        is_retry = False
        while True:
            sent_at = uptime_seconds()
            rest_ms = math.ceil(min(max(until - sent_at, 0), _QUEUE_SECONDS) * 1000)
            failure: NacosCoreError
            pause_seconds = _RETRY_SECONDS
            try:
                response = await self._extend("ACQUIRE", request_id, waitTime=rest_ms, waiterRetry=is_retry)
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
                holder, is_waiting = response.describe_holder(), response.lock_result.waiting
                failure = LockTimeout(f"the lock {self.lock.key} is not free within {wait_seconds:g} s{holder}")
                request_id = uuid4().hex
                if not is_retry:
                    queued_at = sent_at if is_waiting else None
                elif not is_waiting or queued_at is None or sent_at > queued_at + _QUEUE_SECONDS / 3:
                    is_retry = False
                    continue
                is_retry, pause_seconds = is_waiting, _ASK_SECONDS if is_waiting else pause_seconds
            self.has_answer.set()
            await self._pause(min(pause_seconds, until - uptime_seconds()))
            if not self._is_wanted or uptime_seconds() >= until:
                if queued_at is not None:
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
            pause_seconds = usual_seconds
            try:
                if not (await self._extend("RENEW", "")).result:
                    raise self._lose("the server has freed it")
            except (Unreachable, OutcomeUnknown, ServerRefused) as error:  # Nacos before 3.3 refuses every renewal
                _logger.info("cannot renew the lock %s: %s", self.lock.key, error)
                pause_seconds = max(_RETRY_SECONDS, min(self._lease_seconds / 30, _RENEWAL_SECONDS_MAX / 2))

    def _rest_seconds(self) -> float:
        return self._lease_end - uptime_seconds()

    async def _release(self) -> None:
        self.lock._sure_until = -math.inf
        try:  # only once: on Nacos, a copy would free the lock of the next holder
            if not (await self._send("RELEASE", uuid4().hex, is_repeatable=False)).result:
                raise self._lose("the server has freed it")
        except (Unreachable, OutcomeUnknown, ServerRefused) as error:
            _logger.warning("cannot release the lock %s, so it ends with its lease: %s", self.lock.key, error)

    async def _hand_over(self) -> None:
        """Tell the server when a deposed leader has stopped. Otherwise the next one waits for the end of the lease."""
        while self._is_wanted:
            await self._pause(math.inf)
        with suppress(NacosCoreError):
            await self._send("RELEASE", uuid4().hex)

    def _lose(self, reason: str) -> LockLost:
        _logger.warning("lost the lock %s: %s", self.lock.key, reason)
        return LockLost(f"the lock {self.lock.key} was lost before the end of its block: {reason}")

    async def _extend(self, operation: str, request_id: str, **more: object) -> _Response:
        """Send a request that starts the lease anew. The lease counts from before the request."""
        sent_at, connection = uptime_seconds(), self._session.connection
        response = await self._send(operation, request_id, is_repeatable=True, **more)
        if response.result:
            lock = self.lock
            lock.token, self._lease_end = response.fencing_token or lock.token, sent_at + self._lease_seconds
            is_bound = response.fencing_token is not None and not response.outlives_connection
            lock._connection = (self._session.connection or lock._connection or connection) if is_bound else None
            sure_seconds = _SURE_SECONDS if is_bound or self._is_leader else math.inf
            lock._sure_until = min(self._lease_end, sent_at + sure_seconds)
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
