"""Replicated state of the distributed locks.

All times come from the timestamps of commands. A lock is free from its expiry time on, even if its record still exists.
So the result does not depend on any local clock, nor on when expired locks are deleted.
"""

import heapq
from collections.abc import Iterator
from typing import Final

import msgspec

from nacos_core.errors import NacosCoreError

LOCKS_COUNT_MAX: Final = 100_000
"""Locks held at the same time. All nodes must use the same limit, because it affects the log."""
LOCKS_RELEASED_COUNT: Final = 1000
"""Number of outdated expiry entries, left by released locks, above which they are removed."""


NOT_ACQUIRED = 0
"""Returned instead of a token. Log indexes begin at 1, so 0 is never a token."""


class TooManyLocks(NacosCoreError, ValueError):
    """The maximum number of locks is held, and none has expired."""


class Lock(msgspec.Struct, frozen=True, array_like=True):
    """A lock that is held, or has expired and was not deleted yet."""

    key: str
    token: int
    """Index of the log entry that acquired it. Later owners get higher tokens (a fencing token)."""
    expires_ms: int
    owner: str = ""
    """User and address of the client that acquired it; empty if unknown."""
    since_ms: int = 0


class SavedLocks(msgspec.Struct):
    """The pieces of a snapshot."""

    locks: list[Lock] = []


class Locks:
    """All locks, by key."""

    saved_type = SavedLocks

    def __init__(self) -> None:
        self._by_key: dict[str, Lock] = {}
        self._by_expiry: list[tuple[int, int, str]] = []
        """A heap of expiry time, token and key. Released locks stay in it for a while."""

    def __len__(self) -> int:
        return len(self._by_key)

    def __iter__(self) -> Iterator[Lock]:
        """Iterate in order of acquisition."""
        return iter(self._by_key.values())

    def holder(self, key: str, now_ms: int) -> Lock | None:
        """Return the lock if it is held now, or None if it is free."""
        lock = self._by_key.get(key)
        return lock if lock is not None and now_ms < lock.expires_ms else None

    def has(self, key: str, token: int) -> bool:
        """Return whether this acquisition was neither released nor replaced, nor deleted after it expired."""
        lock = self._by_key.get(key)
        return lock is not None and lock.token == token

    def acquire(self, key: str, token: int, now_ms: int, held_ms: int, owner: str = "") -> int:
        """Acquire a lock and return its token, or ``NOT_ACQUIRED`` if it is held. Locks are not re-entrant.

        Raises:
            TooManyLocks: the maximum number of locks is held.
        """
        if self.holder(key, now_ms) is not None:
            return NOT_ACQUIRED
        self._by_key.pop(key, None)
        if len(self._by_key) >= LOCKS_COUNT_MAX and not self.expire(now_ms, 1):
            raise TooManyLocks(f"{LOCKS_COUNT_MAX} locks are held, and no more than that can be")
        self._hold(Lock(key, token, now_ms + held_ms, owner, now_ms))
        return token

    def release(self, key: str, now_ms: int, token: int = 0) -> bool:
        """Release a lock. Return False if it was free, or if ``token`` is neither 0 nor its fencing token."""
        lock = self.holder(key, now_ms)
        if lock is None or token in (0, lock.token):
            self._by_key.pop(key, None)
            return lock is not None
        return False

    def expire(self, now_ms: int, count_max: int) -> int:
        """Delete up to ``count_max`` expired locks, the earliest first, and return their number."""
        count = 0
        while count < count_max and (next_ms := self.next_expiry_ms()) is not None and next_ms <= now_ms:
            _, _, key = heapq.heappop(self._by_expiry)
            del self._by_key[key]
            count += 1
        return count

    def next_expiry_ms(self) -> int | None:
        """Return the earliest expiry time, which may be in the past; None if no lock is held."""
        while self._by_expiry and not self._is_current(self._by_expiry[0]):
            heapq.heappop(self._by_expiry)
        return self._by_expiry[0][0] if self._by_expiry else None

    def save(self) -> SavedLocks:
        """Return the state for a snapshot."""
        return SavedLocks(list(self))

    def restore(self, saved: SavedLocks) -> None:
        """Replace the state by that of a snapshot."""
        self._by_key, self._by_expiry = {}, []
        for lock in saved.locks:
            self._hold(lock)

    def _hold(self, lock: Lock) -> None:
        self._by_key[lock.key] = lock
        heapq.heappush(self._by_expiry, (lock.expires_ms, lock.token, lock.key))
        if len(self._by_expiry) > 2 * len(self._by_key) + LOCKS_RELEASED_COUNT:
            self._by_expiry = [each for each in self._by_expiry if self._is_current(each)]
            heapq.heapify(self._by_expiry)

    def _is_current(self, entry: tuple[int, int, str]) -> bool:
        return self.has(entry[2], entry[1])
