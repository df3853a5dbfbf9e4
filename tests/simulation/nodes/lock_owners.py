"""Clients that use locks with owners over connections, as the Java client does, and the check of their results."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, nullcontext, suppress
from dataclasses import dataclass, field
from random import Random
from typing import Final

import trio

from nacos_core.client.servers import ServerAddress
from nacos_core.client.session import GrpcResponse
from nacos_core.errors import NacosCoreError
from nacos_core.features.locks.commands import (
    CancelWait,
    ClaimLock,
    DisconnectLocks,
    ProlongLocks,
    RenewLock,
    UnclaimLock,
)
from nacos_core.features.locks.model import NON_REENTRANT, REENTRANT, Link, LockResult
from nacos_core.features.locks.state import LINKS_COUNT_MAX, PROLONG_MS_MIN, TURN_MS
from simulation.clients import PATIENCE_SECONDS
from simulation.invariants import Violation
from simulation.nodes.applications import simulated_session
from simulation.nodes.ledger import Record
from simulation.nodes.machine import CLIENT_PORT, GRPC_PORT, Process

CLAIMED_KEY: Final = "claimed"
LEASES_MS: Final = (300, 2000, 2000, 2000, 600_000)
WAITS_MS: Final = (-1, 500, 3000, 3000)
ABANDONED_WAIT_MS: Final = 60_000
WORK_SECONDS_MAX: Final = 0.5
SHARE: Final = 0.25
"""Probability of each of these: an owner repeats a request, enters its lock again, or ends without a word."""


class _Answer(GrpcResponse):
    result: bool = False


class Owner:
    """One life of a client: it connects, waits for the lock, works, and closes its connection."""

    def __init__(self, name: str, first: Process, others: list[Process], rng: Random, *, is_reentrant: bool) -> None:
        self._name, self._rng = name, rng
        self._kind = REENTRANT if is_reentrant else NON_REENTRANT
        self._requests_count = 0
        self._notified = trio.Event()
        self._session = simulated_session(first.host.wiring, name)(
            servers=[ServerAddress(each.host.host_name, CLIENT_PORT, GRPC_PORT) for each in (first, *others)],
            namespace="public",
            login=None,
            request_timeout_seconds=PATIENCE_SECONDS,
            rng=rng,
            on_push=lambda type, body: self._notified.set(),
            on_move=lambda target: nullcontext(),
        )

    async def live(self) -> None:
        """Run until the work is done or a request has failed."""
        async with self._connected():
            await self._work()

    async def abandon(self) -> bool:
        """Ask for the longest lease and a long wait, and leave without a word. Return whether the node answered."""
        async with self._connected():
            await self._ask("ACQUIRE", expiredTime=max(LEASES_MS), waitTime=ABANDONED_WAIT_MS)
            return True
        return False

    @asynccontextmanager
    async def _connected(self) -> AsyncIterator[None]:
        """Keep a connection during the block. A failed request ends the block."""
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._session.run)
            with suppress(NacosCoreError):
                yield
            nursery.cancel_scope.cancel()

    async def _work(self) -> None:
        rng = self._rng
        lease_ms, wait_ms = rng.choice(LEASES_MS), rng.choice(WAITS_MS)
        deadline, is_retry = trio.current_time() + wait_ms / 1000, False
        while not await self._ask("ACQUIRE", expiredTime=lease_ms, waitTime=wait_ms, waiterRetry=is_retry):
            if trio.current_time() >= deadline:
                if rng.random() >= SHARE:
                    await self._ask("CANCEL_WAIT")
                return
            with trio.move_on_at(deadline):
                await self._notified.wait()
            self._notified, is_retry = trio.Event(), True
        count = 1 + (rng.random() < SHARE and await self._ask("ACQUIRE", expiredTime=lease_ms))
        for operation in ("RENEW", *["RELEASE"] * count):
            await trio.sleep(rng.random() * WORK_SECONDS_MAX)
            if rng.random() < SHARE:
                return
            await self._ask(operation, expiredTime=lease_ms)

    async def _ask(self, operation: str, **fields: object) -> bool:
        self._requests_count += 1
        lock = {"key": CLAIMED_KEY, "lockType": self._kind, "owner": self._name} | fields
        request = {"lockInstance": lock, "lockOperationEnum": operation, "requestId": str(self._requests_count)}
        for _ in range(1 + (self._rng.random() < SHARE)):
            answer = await self._session.request("LockOperationRequest", request, _Answer)
        return answer.result


@dataclass
class _Place:
    """A waiter. The log does not show when it has lost its place and joined again, so two indexes enclose its rank."""

    earliest: int
    latest: int
    until_ms: int
    link: Link | None


@dataclass
class ClaimsCheck:
    """Follows the outcomes in the log for one lock. It shares no code with the nodes."""

    owner: str = ""
    links: list[Link | None] = field(default_factory=list)
    token: int = 0
    count: int = 0
    last_request: str = ""
    until_ms: int = 0
    """When the lock becomes free, or has become free."""
    places: dict[str, _Place] = field(default_factory=dict)

    def follow(self, record: Record) -> None:
        """Raise Violation if the outcome of the next entry breaks a rule."""
        command, now_ms = record.command, record.stamped_ms
        if now_ms >= self.until_ms + TURN_MS:  # their turn may have passed
            for place in self.places.values():
                place.until_ms = 0
        if isinstance(command, ProlongLocks):
            self._follow_prolongation(command, record)
        elif isinstance(command, DisconnectLocks):
            self.places = {name: place for name, place in self.places.items() if place.link not in command.links}
            rest = [link for link in self.links if link not in command.links]
            if self.links and not rest:
                self.until_ms = min(self.until_ms, now_ms + command.grace_ms)
            self.links = rest
        elif isinstance(command, CancelWait):
            self.places.pop(command.claimant.name, None)
        elif isinstance(command, ClaimLock | RenewLock | UnclaimLock):
            verdict = LockResult.decode(record.expected)
            if now_ms < self.until_ms and self.owner == command.claimant.name:
                rule = self._follow_holder(command, verdict, now_ms)
            else:
                rule = self._follow_other(command, verdict, record.index, now_ms)
            if rule:
                raise Violation(rule, f"entry {record.index} at {now_ms}, {command}, has {verdict}; expected {self}")

    def _follow_prolongation(self, command: ProlongLocks, record: Record) -> None:
        """Follow the outcome: a lock whose lease has run out may be held again, but none that was released."""
        now_ms = record.stamped_ms
        is_ending = now_ms < self.until_ms < now_ms + command.grace_ms - PROLONG_MS_MIN
        if (is_ending and not record.expected) or (record.expected and not self.count):
            raise Violation("Outages Are Made Up For", f"entry {record.index} has {record.expected}; expected {self}")
        if record.expected:
            self.until_ms = now_ms + command.grace_ms

    def _follow_holder(self, command: ClaimLock | RenewLock | UnclaimLock, verdict: LockResult, now_ms: int) -> str:
        if isinstance(command, RenewLock):
            self.until_ms = now_ms + command.held_ms
        else:
            is_new, self.last_request = command.request_id != self.last_request, command.request_id
            if isinstance(command, UnclaimLock):
                self.count -= is_new
                self.until_ms = self.until_ms if self.count else now_ms
            elif is_new and command.name[0] == NON_REENTRANT:
                self.last_request = ""
                return "Mutual Exclusion" if verdict.status == "done" else ""
            else:
                self.count += is_new
                self.until_ms = max(self.until_ms, now_ms + command.held_ms)
        link = command.claimant.link
        self.links = [*(each for each in self.links if each != link), link][-LINKS_COUNT_MAX:]
        if (verdict.status, verdict.count) != ("done", self.count):
            return "Counts Are Right"
        return "" if isinstance(command, UnclaimLock) or verdict.token == self.token else "Tokens Are Indexes"

    def _follow_other(
        self, command: ClaimLock | RenewLock | UnclaimLock, verdict: LockResult, index: int, now_ms: int
    ) -> str:
        is_done, claimant = verdict.status == "done", command.claimant
        if not isinstance(command, ClaimLock) or (is_done and now_ms < self.until_ms):
            return "Mutual Exclusion" if is_done else ""
        own = self.places.get(claimant.name) or _Place(index, index, 0, None)
        if not is_done:
            if now_ms >= self.until_ms and self.places.keys() <= {claimant.name}:
                return "Free Locks Are Given"
            if command.wait_ms:
                latest = own.latest if now_ms < own.until_ms else index
                self.places[claimant.name] = _Place(own.earliest, latest, now_ms + command.wait_ms, claimant.link)
            return ""
        if any(each.latest < own.earliest and now_ms < each.until_ms for each in self.places.values()):
            return "Fair Queue"
        if verdict.token <= self.token:
            return "Tokens Rise"
        self.places.pop(claimant.name, None)
        self.owner, self.links, self.last_request = claimant.name, [claimant.link], command.request_id
        self.token, self.count, self.until_ms = verdict.token, 1, now_ms + command.held_ms
        return "" if verdict.token == index else "Tokens Are Indexes"
