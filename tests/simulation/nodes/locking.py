"""Clients that acquire locks at any node, and release them in time, late, or never."""

from functools import partial
from random import Random
from typing import Final

import trio

from simulation.history import Call, History
from simulation.invariants import Violation
from simulation.nodes.client_pool import ClientPool, PoolSettings
from simulation.nodes.ledger import Ledger
from simulation.nodes.lock_owners import ClaimsCheck, Owner
from simulation.nodes.machine import Process

HOLDERS_SHARE: Final = 0.5
"""Number of lock clients per client of configurations."""
OWNERS_COUNT: Final = 3
"""Clients of a lock with owners: enough for a holder and a queue."""
REENTRANT_SHARE: Final = 0.7
LOCK_KEYS: Final = ("lock0", "lock1")
HELD_MS: Final = (200, 1000, 4000)
DEATHS_SHARE: Final = 0.25
"""Probability that a lock owner never releases its lock."""
LATENESS: Final = 1.5
"""Maximum working time of an owner, as a multiple of the requested lock duration."""
WORK_SECONDS_MAX: Final = 3.0


class LockClients(ClientPool):
    """All clients that use locks."""

    def __init__(self, settings: PoolSettings) -> None:
        super().__init__(settings)
        self._asked_ms: set[int] = set()
        self._served_count = 0
        self._lives_count = 0
        self._is_reentrant = self._timeline.rng("lock type").random() < REENTRANT_SHARE

    async def run(self) -> None:
        """Run until ``is_open`` is cleared."""
        async with trio.open_nursery() as nursery:
            for client in range(int(HOLDERS_SHARE * self._profile.clients_count)):
                hold = partial(self._hold, 100 + client)
                nursery.start_soon(self._run_client, f"lock client {client}", hold)
            for client in range(OWNERS_COUNT):
                nursery.start_soon(self._run_client, f"lock owner {client}", self._own)

    async def acquire(self, process: Process, key: str, held_ms: int, client: int = -1) -> Call:
        """Try to acquire a lock once. ``result`` is the token."""
        call = self._calls.new(client, "acquire", key)
        while held_ms in self._asked_ms:
            held_ms += 1  # makes the request unique in the log
        self._asked_ms.add(held_ms)
        call.held_ms = held_ms
        self._calls.history.calls.append(call)

        async def acquire() -> int:
            return await process.node.locks.acquire(key, expires_after_ms=held_ms) or 0

        await self._calls.make(process, call, acquire)
        return call

    async def release(self, process: Process, key: str, client: int = -1) -> bool:
        """Release a lock of any owner. Return whether this certainly succeeded."""
        call = self._calls.new(client, "release", key)
        self._calls.history.calls.append(call)

        async def release() -> int:
            return int(await process.node.locks.release(key))

        return await self._calls.make(process, call, release)

    async def serve(self, process: Process, name: str) -> bool:
        """Acquire an unused lock, release it, acquire it again, and let it expire. Return whether all succeeded."""
        self._served_count += 1
        key, held_ms = (
            f"{name} {self._served_count}",
            HELD_MS[0],
        )  # after an unknown outcome, the previous lock may still be held
        is_done = (
            (await self.acquire(process, key, held_ms)).result > 0
            and await self.release(process, key)
            and (await self.acquire(process, key, held_ms)).result > 0
        )
        await trio.sleep(held_ms / 1000)
        return is_done

    async def abandon_claim(self, process: Process) -> bool:
        """Acquire the lock with owners or join its queue, and close the connection. Return whether that succeeded."""
        return await self._new_owner(process, self._timeline.rng(f"last owner {self._lives_count}")).abandon()

    async def _own(self, process: Process, rng: Random) -> None:
        await self._new_owner(process, rng).live()

    def _new_owner(self, process: Process, rng: Random) -> Owner:
        self._lives_count += 1
        others = [each for each in self._processes() if each is not process]
        return Owner(f"owner{self._lives_count}", process, others, rng, is_reentrant=self._is_reentrant)

    async def _hold(self, client: int, process: Process, rng: Random) -> None:
        key, held_ms = rng.choice(LOCK_KEYS), rng.choice(HELD_MS)
        call = await self.acquire(process, key, held_ms, client)
        if not call.result or rng.random() < DEATHS_SHARE:
            return
        await trio.sleep(min(WORK_SECONDS_MAX, rng.random() * LATENESS * held_ms / 1000))
        at = self._choose_process(rng)
        if at is not None and self.is_open:
            await self.release(at, key, client)


def check_locks(history: History, ledger: Ledger) -> None:
    """Check the results of lock requests against the log. Later owners must have higher tokens.

    Raises:
        Violation: a result contradicts the log.
    """
    claims = ClaimsCheck()
    for record in ledger.records:
        claims.follow(record)
    calls = [call for call in history.calls if call.kind == "acquire"]
    for call in calls:
        _check_result(call, ledger)
    granted = [call for call in calls if call.returned_at is not None and call.result]
    for call in granted:
        known_token = max((one.result for one in granted if one.key == call.key and _is_before(one, call)), default=0)
        if call.result <= known_token:
            raise Violation(
                "Tokens Rise",
                f"client {call.client} got token {call.result} for {call.key} when {known_token} was known",
            )


def _check_result(call: Call, ledger: Ledger) -> None:
    """Check that the log explains the response to a request for a lock."""
    index = ledger.acquisitions.get((call.key, call.held_ms), 0)
    line = ledger.find(index)
    if call.is_refused and line is not None:
        raise Violation(
            "Refused Is Not Done", f"{call.key} was refused to client {call.client}, but it is entry {index}"
        )
    if call.returned_at is None:
        return
    if line is None or line.expected != call.result:
        raise Violation(
            "Acknowledged Stays",
            f"client {call.client} got token {call.result} for {call.key}; the log has {line}",
        )


def _is_before(one: Call, other: Call) -> bool:
    return one.returned_at is not None and one.returned_at < other.called_at
