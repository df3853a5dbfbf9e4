"""Validation of lock requests, and conversion to commands (protocol/grpc.md section 6)."""

from typing import Final

from nacos_core.common.lock_keys import split_key
from nacos_core.errors import InvalidParameter
from nacos_core.features.locks.commands import AcquireLock, ReleaseLock
from nacos_core.features.locks.model import KINDS, Claimant, Link, Name
from nacos_core.features.locks.model import MUTEX as MUTEX  # callers name the type by it

LOCK_MS_DEFAULT: Final = 30_000
LOCK_MS_MAX: Final = 1_800_000
LOCK_WAIT_MS_MAX: Final = 86_400_000
LOCK_KEY_CHARACTERS_MAX: Final = 256
LOCK_OWNER_CHARACTERS_MAX: Final = 128
"""Also the limit for the id of a request."""


class LockRefused(InvalidParameter):
    """An invalid key, type, owner or time."""


def acquisition(key: str | None, lock_type: str | None, expires_after_ms: int | None, owner: str = "") -> AcquireLock:
    """Return the command that acquires a ``NACOS_LOCK`` without a claimant. All versions know it.

    Raises:
        LockRefused: a parameter is invalid.
    """
    kind, checked = name_of(key, lock_type)
    if kind != MUTEX:
        raise LockRefused(f"a lock of the type {kind} needs an owner")
    return AcquireLock(checked, lease_ms(expires_after_ms), owner[:LOCK_OWNER_CHARACTERS_MAX])


def release(key: str | None, lock_type: str | None, token: int = 0) -> ReleaseLock:
    """Return the command that releases a lock. Without a token it does so regardless of the owner.

    Raises:
        LockRefused: a parameter is invalid.
    """
    kind, checked = name_of(key, lock_type)
    return ReleaseLock(checked, token, kind)


def name_of(key: str | None, lock_type: str | None) -> Name:
    """Return the name of a lock, or raise LockRefused."""
    if lock_type is None or lock_type not in KINDS:
        raise LockRefused(f"lockType {lock_type!r} is not known: {', '.join(KINDS)} are")
    if key is None or not (own := split_key(key)[1]).strip():
        raise LockRefused("the key of the lock is missing")
    _limited("the key of the lock", own, LOCK_KEY_CHARACTERS_MAX)
    return lock_type, key


def claimant_of(name: Name, owner: str | None, user: str, address: str, link: Link) -> Claimant:
    """Return the sender of a request, or raise LockRefused."""
    if not owner and name[0] != MUTEX:
        raise LockRefused(f"a lock of the type {name[0]} needs an owner")
    return Claimant(_limited("the owner of the lock", owner), user, address[:LOCK_OWNER_CHARACTERS_MAX], link)


def lease_ms(expires_after_ms: int | None) -> int:
    """Return the time for which a lock is held, or raise LockRefused.

    A negative or missing time means the default; the maximum limits longer ones.
    """
    if expires_after_ms == 0:
        raise LockRefused(
            f"expiredTime 0 holds a lock for no time: give at least 1 ms, or -1 for the default of {LOCK_MS_DEFAULT} ms"
        )
    return LOCK_MS_DEFAULT if expires_after_ms is None or expires_after_ms < 0 else min(expires_after_ms, LOCK_MS_MAX)


def wait_ms(asked_ms: int | None) -> int:
    """Return the time for which a client stays in the queue; 0 for a single attempt."""
    return min(max(asked_ms or 0, 0), LOCK_WAIT_MS_MAX)


def request_id(asked: str | None) -> str:
    """Return the id by which copies of a request are recognized, or raise LockRefused."""
    return _limited("the requestId", asked)


def belongs_to(owner: str, user: str) -> bool:
    """Return whether a user may release the lock of an owner. Members of the first release store no owner.

    Names of users have no brackets after a space, so the address, which the client chooses, cannot imitate one.
    """
    return not owner or owner.startswith(f"{user} (")


def _limited(subject: str, text: str | None, characters_max: int = LOCK_OWNER_CHARACTERS_MAX) -> str:
    if text is not None and len(text) > characters_max:
        raise LockRefused(f"{subject} has {len(text)} characters, at most {characters_max} are allowed")
    return text or ""
