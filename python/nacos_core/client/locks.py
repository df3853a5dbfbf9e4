"""Locks and leaders for programs (docs/reference/locks.md)."""

import logging
import math
from collections.abc import AsyncIterator, Callable, Coroutine
from contextlib import AbstractAsyncContextManager, asynccontextmanager, suppress
from contextvars import ContextVar
from functools import partial
from typing import Any, Final, get_args

import anyio
import msgspec
from anyio.abc import TaskGroup

from nacos_core.client.callbacks import call_back
from nacos_core.client.errors import ClientClosed, LockLost
from nacos_core.client.lock_claims import LEADER_LEASE_SECONDS, Claim, HeldLock, LockType
from nacos_core.client.outages import lengthen_pause
from nacos_core.client.session import Session
from nacos_core.errors import NacosCoreError, SettingsError

_LEASE_SECONDS_MAX: Final = 1800
"""Servers shorten longer leases without notice."""
_LEASE_SECONDS: Final = 30.0
_START_SECONDS: Final = 5.0
"""At the end of a block, ``on_change(False)`` waits this long for ``on_change(True)``, which it must not overtake."""

_calling_back: Final = ContextVar[object]("calling_back", default=None)
"""The ``LockClient`` whose ``on_change`` runs here."""

_logger = logging.getLogger(__name__)


class _Notification(msgspec.Struct, rename="camel"):
    owner: str = ""


class Leader:
    """A candidate inside the block of ``lead``. Any thread may use it."""

    key: str

    def __init__(self, key: str) -> None:
        self.key = key
        self._lock: HeldLock | None = None
        self._stop_seconds = 0.0
        """The time that was left at the loss of the last term, before the next leader may start."""

    def __repr__(self) -> str:
        return f"<nacos_core.Leader key={self.key!r} is_leader={self.is_leader}>"

    @property
    def is_leader(self) -> bool:
        """Return whether this process surely leads now."""
        return (lock := self._lock) is not None and lock._is_sure()

    @property
    def token(self) -> int | None:
        """Return the fencing token of this term. None: it does not lead, or the server is Nacos."""
        return None if (lock := self._lock) is None else lock.token


class _Campaign:
    """The terms of one candidate. It is a task of the client, so it always releases its lock."""

    def __init__(self, leader: Leader, announce: Callable[[bool], Coroutine[Any, Any, None]], in_thread: bool) -> None:
        self.scope, self.has_begun, self.is_done = anyio.CancelScope(), anyio.Event(), anyio.Event()
        self.refusal: NacosCoreError | None = None
        """Why the first request was refused."""
        self._leader, self._announce, self._in_thread = leader, announce, in_thread
        self._stopping = anyio.CancelScope()

    def resign(self) -> None:
        """End the campaign. A leader keeps its lock until ``on_change`` has returned, or for the time of one lease."""
        self._stopping.deadline = min(self._stopping.deadline, anyio.current_time() + LEADER_LEASE_SECONDS)
        self.scope.cancel()

    async def run(self, enter: Callable[[], AbstractAsyncContextManager[Claim]]) -> None:
        """Stand in the queue again after each loss."""
        pause_seconds = 0.0
        try:
            with self.scope, suppress(ClientClosed):
                while self.refusal is None:
                    async with enter() as claim:
                        has_led = await self._serve(claim)
                    pause_seconds = 0.0 if has_led else lengthen_pause(pause_seconds)
                    await anyio.sleep(pause_seconds)
        finally:
            self.has_begun.set()
            self.is_done.set()

    async def _serve(self, claim: Claim) -> bool:
        """Wait for the lock, and lead until it is in doubt. Return False if it was refused."""
        await claim.has_answer.wait()
        if not claim.is_settled.is_set():
            self.has_begun.set()
            await claim.is_settled.wait()
        if claim.error is not None:
            if not self.has_begun.is_set():
                self.refusal = claim.error
            _logger.warning("cannot stand for leader of %s: %s", self._leader.key, claim.error)
            return False
        if not self.scope.cancel_called:
            await self._lead(claim)
        return True

    async def _lead(self, claim: Claim) -> None:
        """Announce the start of a term, and its end for whatever reason."""

        async def start() -> None:
            try:
                with starting:
                    await self._announce(True)
            finally:
                has_started.set()

        starting, has_started = anyio.CancelScope(shield=self._in_thread), anyio.Event()  # a thread cannot be cancelled
        leader, self._stopping, start_seconds = self._leader, anyio.CancelScope(shield=True), _START_SECONDS
        leader._lock = claim.lock
        self.has_begun.set()
        async with anyio.create_task_group() as tasks:
            tasks.start_soon(start)
            try:
                leader._stop_seconds = await claim.wait_for_doubt()
                start_seconds = 0.0  # a slow callback must not hide the loss
                _logger.warning("no longer the leader of %s", leader.key)
            finally:
                leader._lock = None
                with self._stopping:
                    with anyio.move_on_after(start_seconds):
                        await has_started.wait()
                    await self._announce(False)
                    await has_started.wait()
                if self._stopping.cancelled_caught:
                    _logger.warning("on_change of the leader of %s has not returned: releasing the lock", leader.key)
                starting.cancel()


class LockClient:
    """The locks of a namespace."""

    def __init__(self, session: Session, tasks: TaskGroup, namespace: str) -> None:
        self._session = session
        self._tasks = tasks
        self._namespace = namespace
        self._claims: dict[str, Claim] = {}
        self._campaigns: set[_Campaign] = set()
        self._calls_in_thread = False

    def __repr__(self) -> str:
        return "<nacos_core.client.LockClient>"

    @asynccontextmanager
    async def hold(
        self,
        key: str,
        *,
        wait_seconds: float | None = None,
        lease_seconds: float = _LEASE_SECONDS,
        type: LockType = "NACOS_LOCK",
        shared: bool = False,
    ) -> AsyncIterator[HeldLock]:
        """Wait for a lock, and hold it inside the block. The client renews it. A second ``hold`` waits for the first.

        Args:
            wait_seconds: longest wait; 0: a single attempt; None: no limit, also while no server responds.
            lease_seconds: the lock ends this long after its last renewal; 1 to 1800. Nacos before 3.3 cannot renew.
            type: type and key together name a lock. Use REENTRANT to share one with ``getReentrantLock`` in Java.
            shared: take the lock that Java clients and ``public`` know by this key, instead of that of the namespace.

        Raises:
            LockTimeout: another holder kept the lock for ``wait_seconds``. The message names it.
            LockLost: at the end of the block, if the lock has ended before, or if ``is_held`` was false.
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
        seconds = math.inf if wait_seconds is None else wait_seconds
        async with self._claim(key, type, lease_seconds, seconds, shared=shared) as claim:
            await claim.is_settled.wait()
            if claim.error is None:
                yield claim.lock
                was_doubted = claim.lock._was_doubted
        if claim.error is not None:
            raise claim.error
        if was_doubted:
            raise LockLost(f"the lock {key} was not surely held when the block asked, so its job may be incomplete")

    @asynccontextmanager
    async def lead(self, key: str, *, on_change: Callable[[bool], object] | None = None) -> AsyncIterator[Leader]:
        """Stand for leader inside the block, which does not wait for its turn. The leader holds the lock ``key``.

        It leads until its block ends, or for 15 s after its last renewal. Then it joins the end of the queue.

        Args:
            on_change: gets True at the start of a term, and False at its end: at a loss, and when the block ends or the
                client closes. Stop the leader's work there, within 5 s. The lock is released when it returns.

        Raises:
            ServerRefused: the server refused the first request, or has no locks.
        """

        def notify(is_leader: bool) -> object:
            _calling_back.set(self)
            return None if on_change is None else on_change(is_leader)

        async def announce(is_leader: bool) -> None:
            try:
                if on_change is not None:
                    await call_back(notify, is_leader, in_thread=self._calls_in_thread)
            except Exception:
                _logger.exception("on_change of the leader of %s has failed", key)

        self._check(key)
        leader = Leader(key)
        campaign = _Campaign(leader, announce, self._calls_in_thread)
        enter = partial(self._claim, key, "NACOS_LOCK", LEADER_LEASE_SECONDS, math.inf, is_leader=True)
        self._tasks.start_soon(campaign.run, enter)
        self._campaigns.add(campaign)
        try:
            await campaign.has_begun.wait()
            if campaign.refusal is not None:
                raise campaign.refusal
            yield leader
        finally:
            await self._resign([campaign])

    async def _resign(self, campaigns: list[_Campaign]) -> None:
        for each in campaigns:
            each.resign()
        with anyio.CancelScope(shield=True):
            for each in campaigns:
                await each.is_done.wait()
                self._campaigns.discard(each)

    async def _resign_all(self) -> None:
        """End the terms of blocks that are still open, while their callbacks can use the client."""
        await self._resign(list(self._campaigns))

    def _extend_closing(self, timeout_seconds: float | None) -> float | None:
        """Return how long a thread waits for the client to close. ``on_change`` would wait for itself."""
        if _calling_back.get() is self:
            return 0.0
        return timeout_seconds + LEADER_LEASE_SECONDS if timeout_seconds and self._campaigns else timeout_seconds

    def _check(self, key: str) -> None:
        if not isinstance(key, str) or not key.strip():
            raise SettingsError(f"the key of a lock must be a text that is not blank, got {key!r}")
        if self._tasks.cancel_scope.cancel_called:
            raise ClientClosed("this client is closed")

    @asynccontextmanager
    async def _claim(
        self,
        key: str,
        type: LockType,
        lease_seconds: float,
        wait_seconds: float,
        *,
        shared: bool = False,
        is_leader: bool = False,
    ) -> AsyncIterator[Claim]:
        self._check(key)
        claim = Claim(self._session, None if shared else self._namespace, key, type, lease_seconds, is_leader)
        self._claims[claim.owner] = claim
        self._tasks.start_soon(claim.run, wait_seconds)
        try:
            yield claim
        finally:
            del self._claims[claim.owner]
            claim.give_up()
            with anyio.CancelScope(shield=True):  # each request has a timeout
                await claim.is_done.wait()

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
