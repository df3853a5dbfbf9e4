"""Commands of the log for locks."""

from typing import TYPE_CHECKING, Final

from nacos_core.features.locks.state import Locks
from nacos_core.replication.commands import Command, RawOutcome, digest_of

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine


class AcquireLock(Command, frozen=True, tag="lock.acquire"):
    """Acquire a lock for ``held_ms`` if it is free. The outcome is its fencing token, or 0."""

    key: str
    held_ms: int
    owner: str = ""
    """Who acquires it, for operators."""

    def apply(self, state: "StateMachine", index: int, now_ms: int) -> RawOutcome:
        return state[Locks].acquire(self.key, index, now_ms, self.held_ms, self.owner)


class ReleaseLock(Command, frozen=True, tag="lock.release"):
    """Release a lock. The outcome tells whether it was held."""

    key: str
    token: int = 0
    """Release it only if this is its fencing token; 0: regardless of its owner. The first release ignores it."""

    def apply(self, state: "StateMachine", index: int, now_ms: int) -> RawOutcome:
        return state[Locks].release(self.key, now_ms, self.token)

    def describe(self) -> tuple[str, str] | None:
        """Record only the releases of administrators, which have no token."""
        return None if self.token else (f"lock {self.key}", "")

    def digest(self, state: "StateMachine", now_ms: int) -> str | None:
        return digest_of(state[Locks].holder(self.key, now_ms))


class ExpireLocks(Command, frozen=True, tag="lock.expire"):
    """Delete up to ``count_max`` expired locks. The outcome is their number."""

    count_max: int

    def apply(self, state: "StateMachine", index: int, now_ms: int) -> RawOutcome:
        return state[Locks].expire(now_ms, self.count_max)


COMMANDS: Final = (
    AcquireLock,
    ReleaseLock,
    ExpireLocks,
)
