"""Commands of the log for locks."""

from typing import TYPE_CHECKING, Final

from nacos_core.domain.releases import LEADERS_KEEP_THEIR_LEASE
from nacos_core.features.locks.model import MUTEX, Claimant, Link, Name
from nacos_core.features.locks.state import Locks
from nacos_core.replication.commands import Command, Parts, RawOutcome, ResourceKey, digest_of
from nacos_core.replication.versions import VersionState

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine


def keeps_leaders(state: StateMachine) -> bool:
    """Return whether the lock of a leader ends only with its lease, or when the leader releases it."""
    return state[VersionState].used >= LEADERS_KEEP_THEIR_LEASE


class _OfLocks(Command, frozen=True):
    """A change of locks. Even one that names a lock may delete expired others to make room."""

    def parts(self, state: StateMachine) -> Parts:
        return (ResourceKey("lock"),)


class AcquireLock(_OfLocks, frozen=True, tag="lock.acquire"):
    """Acquire a lock for ``held_ms`` if it is free. The outcome is its fencing token, or 0."""

    need = "reserve"

    key: str
    held_ms: int
    owner: str = ""
    """Who acquires it, for operators."""

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        return state[Locks].acquire(self.key, index, now_ms, self.held_ms, self.owner)


class ReleaseLock(_OfLocks, frozen=True, tag="lock.release"):
    """Release a lock. The outcome tells whether it was held."""

    need = "nothing"

    key: str
    token: int = 0
    """Release it only if this is its fencing token; 0: regardless of its owner. The first release ignores it."""
    kind: str = MUTEX

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        return state[Locks].release(self.key, now_ms, self.token, self.kind, keeps_leaders=keeps_leaders(state))

    def describe(self) -> tuple[str, str] | None:
        """Record only the releases of administrators, which have no token."""
        return None if self.token else (f"lock {self.key}", "" if self.kind == MUTEX else self.kind)

    def digest(self, state: StateMachine, now_ms: int) -> str | None:
        """A token is a condition of its own, which a renewal of the lock does not change."""
        return None if self.token else digest_of(state[Locks].holder(self.key, now_ms, self.kind))


class ExpireLocks(_OfLocks, frozen=True, tag="lock.expire"):
    """Delete up to ``count_max`` expired locks and waiters."""

    need = "nothing"

    count_max: int

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        return state[Locks].expire(now_ms, self.count_max)


class ClaimantCommand(_OfLocks, frozen=True):
    """A request of a claimant. The outcome is an encoded ``LockResult``. ``Locks`` explains the fields."""

    name: Name
    claimant: Claimant


class ClaimLock(ClaimantCommand, frozen=True, tag="lock.claim"):
    """Acquire a lock, enter it again, or wait for it."""

    need = "reserve"

    held_ms: int
    wait_ms: int = 0
    is_retry: bool = False
    request_id: str = ""

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        verdict = state[Locks].claim(
            self.name,
            self.claimant,
            index,
            now_ms,
            held_ms=self.held_ms,
            wait_ms=self.wait_ms,
            is_retry=self.is_retry,
            request_id=self.request_id,
        )
        return verdict.encode()


class RenewLock(ClaimantCommand, frozen=True, tag="lock.renew"):
    """Let a lock expire ``held_ms`` from now."""

    need = "nothing"

    held_ms: int
    token: int = 0

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        return state[Locks].renew(self.name, self.claimant, now_ms, self.held_ms, self.token).encode()


class UnclaimLock(ClaimantCommand, frozen=True, tag="lock.unclaim"):
    """Undo one acquisition."""

    need = "nothing"

    token: int = 0
    request_id: str = ""

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        return state[Locks].unclaim(self.name, self.claimant, now_ms, self.token, self.request_id).encode()


class CancelWait(ClaimantCommand, frozen=True, tag="lock.cancel"):
    """Leave the queue of a lock."""

    need = "nothing"

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        return state[Locks].cancel(self.name, self.claimant, now_ms).encode()


class DisconnectLocks(_OfLocks, frozen=True, tag="lock.disconnect"):
    """End up to ``count_max`` locks and waits of connections that have ended. The outcome is their number."""

    need = "nothing"
    links: tuple[Link, ...]
    grace_ms: int
    count_max: int

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        return state[Locks].disconnect(
            self.links, now_ms, self.grace_ms, self.count_max, keeps_leaders=keeps_leaders(state)
        )


class ProlongLocks(_OfLocks, frozen=True, tag="lock.prolong"):
    """Give claimants ``grace_ms`` to renew their locks, after a time in which they could not."""

    need = "nothing"
    grace_ms: int

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        return state[Locks].prolong(now_ms + self.grace_ms)


COMMANDS: Final = (
    *(AcquireLock, ReleaseLock, ExpireLocks),
    *(ClaimLock, RenewLock, UnclaimLock, CancelWait, DisconnectLocks, ProlongLocks),
)
