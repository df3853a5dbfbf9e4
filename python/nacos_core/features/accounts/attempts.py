"""Limits for guessing passwords, and a cache of passwords that were checked."""

import hashlib
import hmac
from collections import deque
from typing import Final, NamedTuple

from nacos_core import limits
from nacos_core.features.accounts.identity import Password
from nacos_core.features.accounts.limits import ACCOUNT_NAME_CHARACTERS_MAX

LOGIN_FAILURES_MAX: Final = 10
"""Different wrong passwords for one user from one address within the window. Further ones have to wait."""
LOGIN_FAILURES_OF_ADDRESS_MAX: Final = 100
"""The same for all users. It is higher, because many clients may share an address and some have an old password."""
LOGIN_FAILURE_WINDOW_SECONDS: Final = 60.0
LOGIN_TURN_SECONDS: Final = 3.0
"""Interval at which an address above a limit may try another password."""
LOGIN_TURNS_COUNT_MAX: Final = 4
"""Passwords of one address that can wait at the same time. Each is checked within this number of intervals."""
LOGIN_TURN_KEPT_SECONDS: Final = 10.0
"""How long the turn of a client is reserved if it does not come back."""
LOGIN_ADDRESSES_COUNT_MAX: Final = 10_000
BACKLOG_COUNT_MAX: Final = 10_000
BACKLOG_OF_ADDRESS_COUNT_MAX: Final = 2000
"""Different passwords that wait for their check. Further ones are refused."""


class FailedLogins:
    """Counts wrong passwords by address in windows of fixed length. The caller reports each wrong password once.

    A correct password clears only the failures of the same user. Otherwise an attacker with one password could guess
    those of other users without limit.
    """

    def __init__(self) -> None:
        self._windows: dict[str, tuple[float, list[str]]] = {}
        """End of the window, and the user of each wrong password."""

    def wait_seconds(self, address: str, user: str, now: float) -> float:
        """Return the time until this address may try another password for a user; 0 if it may try now."""
        ends_at, users = self._windows.get(address, (0.0, []))
        is_over = users.count(user) >= LOGIN_FAILURES_MAX or len(users) >= LOGIN_FAILURES_OF_ADDRESS_MAX
        return ends_at - now if now < ends_at and is_over else 0.0

    def failed(self, address: str, user: str, now: float) -> None:
        """Count a wrong password."""
        ends_at, users = self._windows.pop(address, (0.0, []))
        if ends_at <= now:
            ends_at, users = now + LOGIN_FAILURE_WINDOW_SECONDS, []
        if len(self._windows) >= LOGIN_ADDRESSES_COUNT_MAX:
            del self._windows[next(iter(self._windows))]
        # No account has a longer name.
        self._windows[address] = (ends_at, [*users, user[:ACCOUNT_NAME_CHARACTERS_MAX]])

    def succeeded(self, address: str, user: str) -> None:
        """Clear the failures of this user from this address."""
        if address in self._windows:
            ends_at, users = self._windows[address]
            self._windows[address] = (ends_at, [each for each in users if each != user])


class LoginQueue:
    """Rate limit for addresses with too many failures: one more password every few seconds.

    Each new password gets a place in the queue. A correct one is therefore accepted after a bounded time, even if
    others behind the same address go on guessing.
    """

    def __init__(self) -> None:
        self._addresses: dict[str, tuple[float, dict[bytes, float]]] = {}
        """By address: time of the next free turn, and the assigned turns by digest of the login."""

    def wait_seconds(self, address: str, login: bytes, now: float) -> float:
        """Return the time until the turn of a login. 0 means that the caller must check the login now."""
        next_at, turns = self._addresses.pop(address, (now, {}))
        turns = {each: at for each, at in turns.items() if now < at + LOGIN_TURN_KEPT_SECONDS}
        if login not in turns and len(turns) < LOGIN_TURNS_COUNT_MAX:
            turns[login] = max(now, next_at)
            next_at = turns[login] + LOGIN_TURN_SECONDS
        wait_seconds = turns[login] - now if login in turns else LOGIN_TURN_SECONDS
        if wait_seconds <= 0:
            del turns[login]
        if len(self._addresses) >= LOGIN_ADDRESSES_COUNT_MAX:
            del self._addresses[next(iter(self._addresses))]
        self._addresses[address] = (next_at, turns)
        return max(0.0, wait_seconds)


class Attempt(NamedTuple):
    """A password that waits for its check."""

    login: Password
    address: str
    has_turn: bool
    """Its address is above a limit, and ``LoginQueue`` has let it pass."""


class LoginBacklog:
    """Logins that wait because others are checked. Addresses take turns, so that none can hold up the others."""

    def __init__(self) -> None:
        self._by_address: dict[str, deque[Attempt]] = {}
        self._count = 0

    def add(self, attempt: Attempt) -> bool:
        """Let a login wait. Return False if there is no room."""
        own_count = len(self._by_address.get(attempt.address, ()))
        if self._count >= BACKLOG_COUNT_MAX or own_count >= BACKLOG_OF_ADDRESS_COUNT_MAX:
            return False
        self._by_address.setdefault(attempt.address, deque()).append(attempt)
        self._count += 1
        return True

    def take(self) -> Attempt | None:
        """Remove and return the next login, if one waits."""
        if not self._count:
            return None
        waiting = self._by_address.pop(next(iter(self._by_address)))
        attempt = waiting.popleft()
        if waiting:
            self._by_address[attempt.address] = waiting
        self._count -= 1
        return attempt


class CheckedPasswords:
    """Remembers which logins were correct or wrong. It stores keyed digests, never passwords.

    The digest covers the fingerprint of the stored password. A new password of the user therefore
    invalidates all entries. Wrong logins have a table of their own, so that guessing does not evict correct ones.
    """

    def __init__(self, key: bytes) -> None:
        self._key = key
        self._right: dict[bytes, None] = {}
        self._wrong: dict[bytes, None] = {}
        """Both in the order of their last use."""

    def remember(self, login: Password, fingerprint: str, *, is_right: bool) -> None:
        """Store the result of a check. A full table evicts the login that was not used for the longest time."""
        known = self._right if is_right else self._wrong
        if len(known) >= limits.PASSWORD_CACHE_COUNT_MAX:
            del known[next(iter(known))]
        known[self.digest(login, fingerprint)] = None

    def recall(self, login: Password, fingerprint: str) -> bool | None:
        """Return whether the password is correct, or None if it was not checked yet."""
        digest = self.digest(login, fingerprint)
        for known, is_right in ((self._right, True), (self._wrong, False)):
            if digest in known:
                del known[digest]
                known[digest] = None
                return is_right
        return None

    def digest(self, login: Password, fingerprint: str) -> bytes:
        """Return the keyed digest of a login."""
        text = f"{fingerprint}:{len(login.user)}:{login.user}{login.password}".encode("utf-8", "surrogatepass")
        return hmac.digest(self._key, text, hashlib.sha256)
