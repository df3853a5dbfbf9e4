"""The distributed locks that are held, and their release by the administrator."""

from typing import Final

import msgspec

from nacos_core.features.locks import rules
from nacos_core.features.locks.model import MUTEX, ClaimedLock, Lock, owner_name
from nacos_core.features.locks.state import Locks
from nacos_core.replication.proposals import Result
from nacos_core.server.call import Call, Deferred
from nacos_core.server.clients.details import find_application
from nacos_core.server.endpoint import DELETE, GET, endpoint
from nacos_core.server.forecasts import Outdated, is_forecast
from nacos_core.server.numbers import integer
from nacos_core.server.parameters import ALWAYS, Parameters, text

LOCKS_SHOWN_COUNT_MAX: Final = 1000
WAITERS_SHOWN_COUNT_MAX: Final = 10


_PATH = "/nacos/v3/console/core/lock"


class LockWaiter(msgspec.Struct, rename="camel"):
    """A client in the queue of a lock."""

    owner: str
    """User and address."""
    owner_id: str
    """The owner that the client has named, such as one of its threads; may be empty."""
    since: int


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
    type: str
    owner_id: str
    """The owner that the client has named, such as one of its threads; may be empty."""
    application: str
    """Empty unless its client is connected to this member."""
    count: int
    """Acquisitions that were not released yet."""
    waiter_count: int
    waiters: list[LockWaiter]
    """The first 10 of the queue."""


class FoundLocks(msgspec.Struct, rename="camel"):
    """The first locks by key."""

    total_count: int
    locks: list[HeldLock]


class FindLocks(Parameters):
    part: str = text("key", "Part of the key.", strip=True)


@endpoint(GET(f"{_PATH}/list"), access="reader", response=FoundLocks)
async def list_locks(call: Call, asked: FindLocks) -> FoundLocks:
    """Return the locks that are held now, up to 1000 of them."""
    context, now_ms = call.context, call.context.log_clock()
    locks = context.state[Locks]
    found: list[Lock] = []
    shown: list[HeldLock] = []
    own = context.cluster.node_id, context.cluster.incarnation
    client_ids = dict(context.hub.connections.clients())

    def add(lock: Lock) -> None:
        if asked.part in lock.key and now_ms < lock.expires_ms:
            found.append(lock)

    def show(lock: Lock) -> None:
        owner_id, count = (lock.claimant.name, lock.count) if isinstance(lock, ClaimedLock) else ("", 1)
        link = lock.claimant.link if isinstance(lock, ClaimedLock) else None
        client_id = client_ids.get(link.connection) if link and (link.node_id, link.incarnation) == own else None
        queue = locks.waiters(lock.name)
        waiters = [
            LockWaiter(owner_name(each.claimant.user, each.claimant.address), each.claimant.name, each.since_ms)
            for each in queue[:WAITERS_SHOWN_COUNT_MAX]
        ]
        held = HeldLock(
            key=lock.key,
            owner=lock.owner,
            since=lock.since_ms,
            expires=lock.expires_ms,
            token=lock.token,
            type=lock.name[0],
            owner_id=owner_id,
            application=find_application(context.hub, client_id) if client_id else "",
            count=count,
            waiter_count=len(queue),
            waiters=waiters,
        )
        shown.append(held)

    await context.background.for_each(list(locks), add)
    found.sort(key=lambda each: each.key)
    await context.background.for_each(found[:LOCKS_SHOWN_COUNT_MAX], show)
    return FoundLocks(len(found), shown)


class OneLock(Parameters):
    key: str = text("key", "Key of the lock.", required=ALWAYS)
    kind: str = text("type", "`NACOS_LOCK` (the default), `REENTRANT` or `NON_REENTRANT`.")
    token: int = integer("token", "Release it only if it is held with this fencing token.")


@endpoint(DELETE(_PATH), access="administrator", response=bool, statuses=(409,), has_forecast=True)
def release_lock(call: Call, asked: OneLock) -> Deferred:
    """Release a lock, no matter who acquired it. Return false if it was free."""
    command = rules.release(asked.key, asked.kind or MUTEX, asked.token)
    if not asked.token:
        return call.propose(command, bool)
    outdated = Outdated(f"the lock {asked.key} is no longer held with the token {asked.token}", "lock-moved")
    holder = call.context.state[Locks].holder(command.key, call.context.log_clock(), command.kind)
    if is_forecast(call.request) and (holder is None or holder.token != asked.token):
        raise outdated

    def show(was_held: Result) -> bool:
        if not was_held:
            raise outdated
        # A command with a token is not audited, because clients send those.
        call.note("lock.release", f"lock {command.key}", "" if command.kind == MUTEX else command.kind)
        return True

    return call.propose(command, show)
