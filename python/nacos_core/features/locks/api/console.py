"""The distributed locks that are held, and their release by the administrator."""

from typing import Final

import msgspec

from nacos_core.features.locks import rules
from nacos_core.features.locks.state import Locks
from nacos_core.server.call import Call, Deferred
from nacos_core.server.endpoint import DELETE, GET, endpoint
from nacos_core.server.parameters import ALWAYS, Parameters, text

LOCKS_SHOWN_COUNT_MAX: Final = 1000


_PATH = "/nacos/v3/console/core/lock"


class HeldLock(msgspec.Struct, rename="camel"):
    """A lock that is held."""

    key: str
    owner: str
    """User and address of the client that acquired it; empty if unknown."""
    since: int
    """Milliseconds since 1970; 0 if unknown."""
    expires: int
    token: int
    """Its fencing token."""


class FoundLocks(msgspec.Struct, rename="camel"):
    """The first locks by key."""

    total_count: int
    locks: list[HeldLock]


class FindLocks(Parameters):
    part: str = text("key", "Part of the key.", strip=True)


@endpoint(GET(f"{_PATH}/list"), access="reader", response=FoundLocks)
async def list_locks(call: Call, asked: FindLocks) -> FoundLocks:
    """Return the locks that are held now, up to 1000 of them."""
    context, now_ms = call.context, call.context.wall_clock()
    found = []

    def add(key: str) -> None:
        if asked.part in key and (lock := context.state[Locks].holder(key, now_ms)) is not None:
            found.append(lock)

    await context.background.for_each([each.key for each in context.state[Locks]], add)
    found.sort(key=lambda each: each.key)
    shown = [
        HeldLock(each.key, each.owner, each.since_ms, each.expires_ms, each.token)
        for each in found[:LOCKS_SHOWN_COUNT_MAX]
    ]
    return FoundLocks(len(found), shown)


class OneLock(Parameters):
    key: str = text("key", "Key of the lock.", required=ALWAYS)


@endpoint(DELETE(_PATH), access="administrator", response=bool)
def release_lock(call: Call, asked: OneLock) -> Deferred:
    """Release a lock, no matter who acquired it. Return false if it was free."""
    return call.propose(rules.release(asked.key, rules.MUTEX), bool)
