"""Validation of lock requests, and conversion to commands (protocol/grpc.md section 6)."""

from typing import Final

from nacos_core.errors import InvalidParameter
from nacos_core.features.locks.commands import AcquireLock, ReleaseLock

LOCK_MS_DEFAULT: Final = 30_000
LOCK_MS_MAX: Final = 1_800_000
LOCK_KEY_CHARACTERS_MAX: Final = 256
LOCK_OWNER_CHARACTERS_MAX: Final = 128


MUTEX: Final = "NACOS_LOCK"
"""The only lock type. It is not re-entrant."""


class LockRefused(InvalidParameter):
    """An invalid key, type or time."""


def acquisition(key: str | None, lock_type: str | None, expires_after_ms: int | None, owner: str = "") -> AcquireLock:
    """Return the command that acquires a lock.

    A negative or missing time means the default; the maximum limits longer ones.

    Raises:
        LockRefused: a parameter is invalid.
    """
    checked = _check(key, lock_type)
    if expires_after_ms is None or expires_after_ms < 0:
        expires_after_ms = LOCK_MS_DEFAULT
    if expires_after_ms == 0:
        raise LockRefused(
            f"expiredTime 0 holds a lock for no time: give at least 1 ms, or -1 for the default of {LOCK_MS_DEFAULT} ms"
        )
    return AcquireLock(checked, min(expires_after_ms, LOCK_MS_MAX), owner[:LOCK_OWNER_CHARACTERS_MAX])


def owner_name(user: str, address: str) -> str:
    """Return the owner that is stored with a lock. ``user`` is empty without authentication."""
    return f"{user} ({address})" if user else address


def belongs_to(owner: str, user: str) -> bool:
    """Return whether a user may release the lock of an owner. Members of the first release store no owner.

    Names of users have no brackets after a space, so the address, which the client chooses, cannot imitate one.
    """
    return not owner or owner.startswith(f"{user} (")


def release(key: str | None, lock_type: str | None, token: int = 0) -> ReleaseLock:
    """Return the command that releases a lock. Without a token it does so regardless of the owner.

    Raises:
        LockRefused: a parameter is invalid.
    """
    return ReleaseLock(_check(key, lock_type), token)


def _check(key: str | None, lock_type: str | None) -> str:
    if lock_type != MUTEX:
        raise LockRefused(f"lockType {lock_type!r} is not known: only {MUTEX} is")
    if key is None or not key.strip():
        raise LockRefused("the key of the lock is missing")
    if len(key) > LOCK_KEY_CHARACTERS_MAX:
        raise LockRefused(
            f"the key of the lock has {len(key)} characters, at most {LOCK_KEY_CHARACTERS_MAX} are allowed"
        )
    return key
