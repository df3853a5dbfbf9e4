"""Replicated state of the distributed locks and their queues.

All times come from the timestamps of commands. A lock is free from its expiry time on, even if its record still exists.
So mutual exclusion does not depend on any local clock, nor on when expired locks are deleted. Only ``prolong`` makes
such a record count again.

A free lock is not handed over, because its first waiter may be gone. That waiter gets a turn in which it asks again.
"""

import heapq
from collections.abc import Callable, Iterable, Iterator
from typing import Final

import msgspec
from msgspec.structs import replace

from nacos_core.errors import CommandRefused
from nacos_core.features.locks.model import (
    MUTEX,
    NON_REENTRANT,
    REENTRANT,
    Claimant,
    ClaimedLock,
    Link,
    LockResult,
    Name,
    Waiter,
    owner_name,
)
from nacos_core.features.locks.model import Lock as Lock  # programs import it from here

# All nodes must use the same limits and times, because they affect the log.
LOCKS_COUNT_MAX: Final = 100_000
"""Locks held at the same time."""
WAITERS_COUNT_MAX: Final = 100_000
QUEUE_COUNT_MAX: Final = 1000
"""Waiters for one lock."""
TURN_MS: Final = 10_000
"""Time in which the first waiter must take a free lock. Then it loses its place."""
LINKS_COUNT_MAX: Final = 4
"""Connections of one holder that keep its lock."""
PROLONG_MS_MIN: Final = 1000
"""A lease is not prolonged by less, so that the copies of a command cost little."""
LOCKS_RELEASED_COUNT: Final = 1000
"""Number of outdated expiry entries, left by released locks, above which they are removed."""


NOT_ACQUIRED = 0
"""Returned instead of a token. Log indexes begin at 1, so 0 is never a token."""
_FROM_QUEUE: Final = "from the queue"
"""The ``last_request`` of a lock that a waiter has taken by a request without an id."""


class TooManyLocks(CommandRefused):
    """The maximum number of locks is held, or the maximum number of clients waits."""


class SavedLocks(msgspec.Struct):
    """The pieces of a snapshot."""

    locks: list[Lock] = []
    claimed_locks: list[ClaimedLock] = []
    lock_waiters: list[Waiter] = []


class Locks:
    """All locks and their waiters. A token or a ticket is called a claim here; no two claims are equal.

    Attributes:
        on_turn: called when a waiter may take its lock.
        on_timeout: called when a waiter has lost its place.
        on_link: called when the first connection gets a claim.
    """

    saved_type = SavedLocks

    def __init__(self) -> None:
        self.on_turn: Callable[[Waiter], None] = lambda waiter: None
        self.on_timeout: Callable[[Waiter], None] = lambda waiter: None
        self.on_link: Callable[[], None] = lambda: None
        self._by_name: dict[Name, Lock] = {}
        self._waiters: dict[int, Waiter] = {}
        """By ticket."""
        self._queues: dict[Name, dict[object, int]] = {}
        """The tickets of each lock in their order, by the identity of the claimant."""
        self._turns: dict[Name, int] = {}
        """The first ticket of each lock that is free and has waiters."""
        self._by_link: dict[Link, dict[int, Name]] = {}
        """The claims of each connection."""
        self._by_expiry: list[tuple[int, int, Name]] = []
        """A heap of expiry time, claim and name. Outdated entries stay in it for a while."""

    def __len__(self) -> int:
        return len(self._by_name)

    def __iter__(self) -> Iterator[Lock]:
        return iter(self._by_name.values())

    def holder(self, key: str, now_ms: int, kind: str = MUTEX) -> Lock | None:
        """Return the lock if it is held now, or None if it is free."""
        lock = self._by_name.get((kind, key))
        return lock if lock is not None and now_ms < lock.expires_ms else None

    def has(self, key: str, token: int) -> bool:
        """Return whether this acquisition was neither released nor replaced, nor deleted after it expired."""
        lock = self._by_name.get((MUTEX, key))
        return lock is not None and lock.token == token

    def waiters(self, name: Name) -> list[Waiter]:
        """Return the queue of a lock."""
        return [self._waiters[ticket] for ticket in self._queues.get(name, {}).values()]

    def turns(self) -> list[Waiter]:
        """Return the waiters that may take their lock now."""
        return [self._waiters[ticket] for ticket in self._turns.values()]

    def links(self) -> Iterable[Link]:
        """Return the connections that hold a lock or wait for one."""
        return self._by_link.keys()

    # --- without a claimant

    def acquire(self, key: str, token: int, now_ms: int, held_ms: int, owner: str = "") -> int:
        """Acquire a ``NACOS_LOCK`` and return its token, or ``NOT_ACQUIRED`` if it is held or has waiters.

        Raises:
            TooManyLocks: the maximum number of locks is held.
        """
        name = MUTEX, key
        if self._settle(name, now_ms) is not None or name in self._queues:
            return NOT_ACQUIRED
        self._make_room(now_ms)
        self._hold(Lock(key, token, now_ms + held_ms, owner, now_ms))
        return token

    def release(self, key: str, now_ms: int, token: int = 0, kind: str = MUTEX, *, keeps_leaders: bool = False) -> bool:
        """Release a lock. Return False if it was free, or if ``token`` is neither 0 nor its fencing token.

        Args:
            keeps_leaders: only refuse the renewals of a leader. It then stops, and frees the lock with ``unclaim``.
        """
        lock = self._settle((kind, key), now_ms)
        if lock is None or token not in (0, lock.token):
            return False
        if keeps_leaders and isinstance(lock, ClaimedLock) and _is_of_leader(lock):
            self._hold(replace(lock, count=0, last_request=""))
        else:
            self._free(lock, now_ms)
        return True

    # --- requests of claimants

    def claim(
        self,
        name: Name,
        claimant: Claimant,
        index: int,
        now_ms: int,
        *,
        held_ms: int,
        wait_ms: int = 0,
        is_retry: bool = False,
        request_id: str = "",
    ) -> LockResult:
        """Acquire a lock or enter it again. Otherwise wait for ``wait_ms`` from now, without losing an earlier place.

        Args:
            is_retry: the claimant has asked before, so it does not mean to enter a lock again.
            request_id: equal only in copies of one request.

        Raises:
            TooManyLocks: the maximum number of locks is held, or of clients waits.
        """
        lock = self._settle(name, now_ms)
        request = f"+{request_id}" if request_id else _FROM_QUEUE if is_retry and wait_ms else ""
        if isinstance(lock, ClaimedLock) and lock.claimant.identity == claimant.identity:
            is_copy = _is_copy(lock, claimant, request, has_id=bool(request_id))
            if is_copy or lock.kind == REENTRANT:
                count = lock.count if is_copy else lock.count + 1
                expires_ms = max(lock.expires_ms, now_ms + held_ms)
                self._hold(replace(_join(lock, claimant), count=count, expires_ms=expires_ms, last_request=request))
                return LockResult("done", lock.token, count)
            if lock.kind == NON_REENTRANT:
                self._hold(replace(lock, last_request=""))  # its next retry is no copy
                return LockResult("own")
        ticket = self._queues.get(name, {}).get(claimant.identity)
        if lock is None and ticket == self._turns.get(name):
            self._make_room(now_ms)
            if ticket is not None:
                self._remove(self._waiters[ticket])
            claimed = ClaimedLock(
                key=name[1],
                token=index,
                expires_ms=now_ms + held_ms,
                owner=owner_name(claimant.user, claimant.address),
                since_ms=now_ms,
                kind=name[0],
                claimant=claimant,
                last_request=request,
            )
            self._hold(claimed)
            return LockResult("done", index, 1)
        if not wait_ms:
            return LockResult("taken")
        return self._wait(name, claimant, index, now_ms, wait_ms)

    def _wait(self, name: Name, claimant: Claimant, index: int, now_ms: int, wait_ms: int) -> LockResult:
        """Put a claimant into the queue of a lock. One that waits already keeps its place."""
        queue = self._queues.get(name, {})
        ticket = queue.get(claimant.identity)
        if ticket is not None:
            self._queue(replace(self._waiters[ticket], claimant=claimant, until_ms=now_ms + wait_ms))
            return LockResult("waiting", position=list(queue.values()).index(ticket))
        if len(queue) >= QUEUE_COUNT_MAX or len(self._waiters) >= WAITERS_COUNT_MAX:
            raise TooManyLocks(
                f"too many clients wait: at most {QUEUE_COUNT_MAX} for one lock, and {WAITERS_COUNT_MAX} in all"
            )
        self._queue(Waiter(name, claimant, index, now_ms, now_ms + wait_ms))
        return LockResult("waiting", position=len(self._queues[name]) - 1)

    def renew(self, name: Name, claimant: Claimant, now_ms: int, held_ms: int, token: int = 0) -> LockResult:
        """Let the lock of a claimant expire ``held_ms`` from now. The connection of this request keeps it, too."""
        lock = self._own(name, claimant, now_ms, token)
        if isinstance(lock, LockResult):
            return lock
        if not isinstance(lock, ClaimedLock):
            self._hold(replace(lock, expires_ms=now_ms + held_ms))
            return LockResult("done", lock.token, 1)
        if not lock.count:
            return LockResult("absent")
        self._hold(replace(_join(lock, claimant), expires_ms=now_ms + held_ms))
        return LockResult("done", lock.token, lock.count)

    def unclaim(self, name: Name, claimant: Claimant, now_ms: int, token: int = 0, request_id: str = "") -> LockResult:
        """Undo one acquisition of a claimant. The last one frees the lock."""
        lock = self._own(name, claimant, now_ms, token)
        if isinstance(lock, LockResult):
            return lock
        if isinstance(lock, ClaimedLock) and lock.count:
            request = request_id and f"-{request_id}"
            if count := lock.count - (not request or request != lock.last_request):
                self._hold(replace(_join(lock, claimant), count=count, last_request=request))
                return LockResult("done", count=count)
        self._free(lock, now_ms)
        return LockResult("done")

    def cancel(self, name: Name, claimant: Claimant, now_ms: int) -> LockResult:
        """Take a claimant out of a queue, if it is there."""
        if (ticket := self._queues.get(name, {}).get(claimant.identity)) is not None:
            self._remove(self._waiters[ticket])
        self._settle(name, now_ms)
        return LockResult("done")

    # --- time and connections

    def disconnect(
        self, links: Iterable[Link], now_ms: int, grace_ms: int, count_max: int, *, keeps_leaders: bool = False
    ) -> int:
        """End up to ``count_max`` claims of connections, and return their number.

        Args:
            grace_ms: time in which a holder can keep its lock by a request over another connection. If there is any,
                a ``NACOS_LOCK`` keeps its whole lease, because no client renews it by itself.
            keeps_leaders: the lock of a leader keeps its whole lease in any case.
        """
        ended = set(links)
        claims = heapq.nsmallest(count_max, {each for link in ended for each in self._by_link.get(link, {}).items()})
        for claim, name in claims:
            lock = self._by_name.get(name)
            if claim in self._waiters:
                self._remove(self._waiters[claim])
            elif isinstance(lock, ClaimedLock) and lock.token == claim:
                rest = [each for each in _links_of(lock) if each not in ended]
                keeps_lease = (grace_ms and lock.kind == MUTEX) or (keeps_leaders and _is_of_leader(lock))
                is_cut = not rest and not keeps_lease
                expires_ms = min(lock.expires_ms, now_ms + grace_ms) if is_cut else lock.expires_ms
                claimant = replace(lock.claimant, link=rest.pop() if rest else None)
                self._hold(replace(lock, claimant=claimant, earlier_links=tuple(rest), expires_ms=expires_ms))
            self._settle(name, now_ms)
        return len(claims)

    def find_ending(self, before_ms: int) -> Iterator[ClaimedLock]:
        """Yield the locks of claimants whose lease ends before a time, or has ended unnoticed."""
        return (each for each in self if each.expires_ms < before_ms and isinstance(each, ClaimedLock))

    def prolong(self, until_ms: int) -> int:
        """Let no lock of a claimant expire before a time, and return the number of changed ones.

        An expired lock that still has its record is held again: no client has taken it, or has seen it free.
        """
        ending = list(self.find_ending(until_ms - PROLONG_MS_MIN))
        for lock in ending:
            self._hold(replace(lock, expires_ms=until_ms))
        return len(ending)

    def expire(self, now_ms: int, count_max: int) -> int:
        """Delete up to ``count_max`` expired locks and waiters, the earliest first.

        Return the number of locks without a claimant among them, which is all that members of 0.1.0 know.
        """
        count = 0
        for _ in range(count_max):
            if (expired := self._expire_one(now_ms)) is None:
                break
            count += type(expired) is Lock
        return count

    def next_expiry_ms(self) -> int | None:
        """Return the earliest expiry time, which may be in the past; None if there is neither a lock nor a waiter."""
        while self._by_expiry and not self._is_current(self._by_expiry[0]):
            heapq.heappop(self._by_expiry)
        return self._by_expiry[0][0] if self._by_expiry else None

    def shift_time(self, by_ms: int, now_ms: int) -> None:
        """See ``log_time.Timed``. Leases and waits keep their remaining time."""
        for name, lock in self._by_name.items():
            since_ms = lock.since_ms and lock.since_ms + by_ms
            self._by_name[name] = replace(lock, since_ms=since_ms, expires_ms=lock.expires_ms + by_ms)
        for ticket, waiter in self._waiters.items():
            self._waiters[ticket] = replace(waiter, since_ms=waiter.since_ms + by_ms, until_ms=waiter.until_ms + by_ms)
        self._by_expiry = [(at_ms + by_ms, claim, name) for at_ms, claim, name in self._by_expiry]

    # --- snapshots

    def save(self) -> SavedLocks:
        """Return the state for a snapshot."""
        claimed = [each for each in self if isinstance(each, ClaimedLock)]
        return SavedLocks([each for each in self if type(each) is Lock], claimed, list(self._waiters.values()))

    def restore(self, saved: SavedLocks) -> None:
        """Replace the state by that of a snapshot."""
        for table in (self._by_name, self._waiters, self._queues, self._turns, self._by_link, self._by_expiry):
            table.clear()
        for lock in (*saved.locks, *saved.claimed_locks):
            self._hold(lock)
        for waiter in saved.lock_waiters:
            self._queue(waiter)
            if waiter.name not in self._by_name and waiter.name not in self._turns:
                self._turns[waiter.name] = waiter.ticket
                self.on_turn(waiter)

    def _own(self, name: Name, claimant: Claimant, now_ms: int, token: int) -> Lock | LockResult:
        """Return the lock if the claimant holds it, with ``token`` unless that is 0.

        For a ``NACOS_LOCK`` the token is enough, because the member has checked that it is the caller's.
        """
        lock = self._settle(name, now_ms)
        if lock is None:
            return LockResult("absent")
        is_own = isinstance(lock, ClaimedLock) and lock.claimant.identity == claimant.identity
        if token:
            is_own = token == lock.token and (is_own or name[0] == MUTEX)
        return lock if is_own else LockResult("taken")

    def _settle(self, name: Name, now_ms: int) -> Lock | None:
        """Return the lock if it is held. Otherwise delete its record, and give the first waiter its turn."""
        if (lock := self._by_name.get(name)) is not None:
            if now_ms < lock.expires_ms:
                return lock
            self._unlink(self._by_name.pop(name))
        while (queue := self._queues.get(name)) is not None:
            first = self._waiters[next(iter(queue.values()))]
            if now_ms >= first.until_ms:
                self._remove(first)
                self.on_timeout(first)
                continue
            if name not in self._turns:
                self._turns[name] = first.ticket
                self._queue(replace(first, until_ms=min(first.until_ms, now_ms + TURN_MS)))
                self.on_turn(first)
            break
        return None

    def _free(self, lock: Lock, now_ms: int) -> None:
        self._unlink(self._by_name.pop(lock.name))
        self._settle(lock.name, now_ms)

    def _make_room(self, now_ms: int) -> None:
        while len(self._by_name) >= LOCKS_COUNT_MAX:
            if self._expire_one(now_ms) is None:
                raise TooManyLocks(f"{LOCKS_COUNT_MAX} locks are held, and no more than that can be")

    def _expire_one(self, now_ms: int) -> Lock | Waiter | None:
        if (next_ms := self.next_expiry_ms()) is None or next_ms > now_ms:
            return None
        _, claim, name = heapq.heappop(self._by_expiry)
        expired = self._waiters.get(claim) or self._by_name[name]
        if isinstance(expired, Waiter):
            self._remove(expired)
            self.on_timeout(expired)
        self._settle(name, now_ms)
        return expired

    def _hold(self, lock: Lock) -> None:
        """Add a lock, or replace its record."""
        self._unlink(self._by_name.get(lock.name))
        self._by_name[lock.name] = lock
        self._index(lock.token, lock.name, lock.expires_ms, _links_of(lock))

    def _queue(self, waiter: Waiter) -> None:
        """Add a waiter at the end, or replace its record."""
        self._unlink(self._waiters.get(waiter.ticket))
        self._waiters[waiter.ticket] = waiter
        self._queues.setdefault(waiter.name, {})[waiter.claimant.identity] = waiter.ticket
        self._index(waiter.ticket, waiter.name, waiter.until_ms, _links_of(waiter))

    def _remove(self, waiter: Waiter) -> None:
        self._unlink(self._waiters.pop(waiter.ticket))
        queue = self._queues[waiter.name]
        del queue[waiter.claimant.identity]
        if not queue:
            del self._queues[waiter.name]
        if self._turns.get(waiter.name) == waiter.ticket:
            del self._turns[waiter.name]

    def _index(self, claim: int, name: Name, expires_ms: int, links: Iterable[Link]) -> None:
        for link in links:
            if not self._by_link:
                self.on_link()
            self._by_link.setdefault(link, {})[claim] = name
        heapq.heappush(self._by_expiry, (expires_ms, claim, name))
        if len(self._by_expiry) > 2 * (len(self._by_name) + len(self._waiters)) + LOCKS_RELEASED_COUNT:
            self._by_expiry = sorted({each for each in self._by_expiry if self._is_current(each)})

    def _unlink(self, record: Lock | Waiter | None) -> None:
        if record is None:
            return
        for link in _links_of(record):
            claims = self._by_link[link]
            del claims[record.ticket if isinstance(record, Waiter) else record.token]
            if not claims:
                del self._by_link[link]

    def _is_current(self, entry: tuple[int, int, Name]) -> bool:
        expires_ms, claim, name = entry
        if (waiter := self._waiters.get(claim)) is not None:
            return waiter.until_ms == expires_ms
        lock = self._by_name.get(name)
        return lock is not None and (lock.token, lock.expires_ms) == (claim, expires_ms)


def _links_of(record: Lock | Waiter) -> tuple[Link, ...]:
    if not isinstance(record, ClaimedLock | Waiter) or record.claimant.link is None:
        return ()
    return *(record.earlier_links if isinstance(record, ClaimedLock) else ()), record.claimant.link


def _is_of_leader(lock: ClaimedLock) -> bool:
    return lock.kind == MUTEX and lock.claimant.is_leader


def _is_copy(lock: ClaimedLock, claimant: Claimant, request: str, *, has_id: bool) -> bool:
    """Return whether the holder of a lock only repeats its last request."""
    if not request or request != lock.last_request:
        return False
    # Without an id, a client repeats a request only over a new connection. Its threads may share a name.
    return has_id or claimant.link != lock.claimant.link


def _join(lock: ClaimedLock, claimant: Claimant) -> ClaimedLock:
    """Return the lock with the connection of another request of its claimant."""
    earlier = tuple(each for each in _links_of(lock) if each != claimant.link)
    return replace(lock, claimant=claimant, earlier_links=earlier[1 - LINKS_COUNT_MAX :])
