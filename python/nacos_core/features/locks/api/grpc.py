"""gRPC requests for locks (protocol/grpc.md section 6). The response also has the fencing token."""

from collections.abc import Callable
from functools import partial
from typing import Annotated, Final

import msgspec

from nacos_core.common.lock_keys import LEADER_PREFIX, split_key
from nacos_core.common.names import DEFAULT_NAMESPACE
from nacos_core.errors import NacosCoreError, OutcomeUnknown
from nacos_core.features.locks import model, rules
from nacos_core.features.locks.acquisitions import NOT_KNOWN, Acquisitions
from nacos_core.features.locks.commands import (
    AcquireLock,
    CancelWait,
    ClaimLock,
    ReleaseLock,
    RenewLock,
    UnclaimLock,
    keeps_leaders,
)
from nacos_core.features.locks.model import MUTEX, Claimant, ClaimedLock, LockResult, Name, owner_name
from nacos_core.features.locks.state import NOT_ACQUIRED, Locks
from nacos_core.features.locks.tasks import Claimants, Outages, is_outage
from nacos_core.replication.proposals import Result
from nacos_core.server.authorization import (
    check_application_in,
    check_not_read_only,
    check_writer,
    is_administrator,
    may_enter,
)
from nacos_core.server.grpc_endpoint import GrpcCall, GrpcParameters, grpc_endpoint
from nacos_core.server.grpc_responses import ERROR_RESPONSE, OVER_THRESHOLD, UNREGISTERED, fail

_REASONS: Final = {
    "taken": "Lock is held by another owner",
    "own": "Lock is not re-entrant and already held by this owner",
    "absent": "Lock does not exist or already expired",
}
_NOT_OWN: Final = "Unlock failed: not held by this owner"


class Lock(msgspec.Struct, rename="camel", gc=False):
    """The lock that a request is about."""

    key: str | None = None
    lock_type: str | None = None
    expired_time: int | None = None
    owner: str | None = None
    wait_time: int | None = None
    """Clients since 3.3 always send it, older ones never."""
    waiter_retry: bool | None = None
    fencing_token: Annotated[int, msgspec.Meta(ge=0, le=2**63 - 1)] | None = None
    """Not in Nacos: renew or release only this acquisition."""
    namespace: str | None = None
    """Not in Nacos: that of a client which means a bare key as one of ``public``."""


class LockOperation(GrpcParameters):
    lock_instance: Lock | None = None
    lock_operation_enum: str | None = None


class _Operation:
    """One request. A ``NACOS_LOCK`` may have no owner, so the acquisitions of its connection stand for one."""

    def __init__(self, call: GrpcCall, lock: Lock) -> None:
        self._call, self._context, self._lock = call, call.context, lock
        self._name: Name = rules.name_of(lock.key, lock.lock_type)
        self._kind, self._key = self._name
        self._acquisitions = call.context.own(Acquisitions)
        self._outages = call.context.own(Outages)
        self._propose = partial(self._outages.guard, partial(call.context.writes.propose_as, "client"))
        self._user = None if call.request.asker.is_open else call.request.user
        """The user, if it may touch only its own acquisitions."""
        self._acquired = call.request.connection, (self._user, self._key)
        self._is_of_old_client = self._kind == MUTEX and lock.wait_time is None
        self._is_of_leader = self._kind == MUTEX and (lock.owner or "").startswith(LEADER_PREFIX)

    def acquire(self) -> None:
        """Acquire the lock or wait for it. Clients before 3.3 get one that outlives their connection."""
        lock, request = self._lock, self._call.request
        held_ms, wait_ms = rules.lease_ms(lock.expired_time), rules.wait_ms(lock.wait_time)
        command: AcquireLock | ClaimLock
        if self._is_of_old_client:
            command = rules.acquisition(self._key, MUTEX, held_ms, owner_name(request.user or "", request.client_ip))
        else:
            command = ClaimLock(
                self._name,
                claimant=self._claimant(),
                held_ms=held_ms,
                wait_ms=wait_ms,
                is_retry=bool(lock.waiter_retry),
                request_id=self._request_id(),
            )
        if self._kind != MUTEX:
            self._propose(command, self._answer)
            return
        remember = self._acquisitions.begin(*self._acquired)

        def finish(result: Result) -> None:
            if isinstance(result, NacosCoreError):
                remember(NOT_KNOWN if isinstance(result, OutcomeUnknown) else None)
            else:
                remember(_verdict_of(result).token or None)
            self._answer(result)

        self._propose(command, finish)

    def release(self) -> None:
        """Undo one acquisition."""
        if self._kind == MUTEX:
            self._find_token(self._release_mutex)
            return
        claimant = self._claimant()

        def finish(result: Result) -> None:
            if is_outage(result):
                self._outages.hand_back(self._name, claimant)
            self._answer(result, _NOT_OWN)

        self._propose(UnclaimLock(self._name, claimant, self._lock.fencing_token or 0, self._request_id()), finish)

    def renew(self) -> None:
        """Set the end of the lease anew."""
        claimant, held_ms = self._claimant(), rules.lease_ms(self._lock.expired_time)

        def finish(result: Result) -> None:
            if is_outage(result) and not self._context.standing.is_serving:
                # After this response, clients repeat the request at another member.
                fail(self._context, self._call.request, ERROR_RESPONSE, UNREGISTERED, str(result))
                return
            # Our own client names its token and tries again. Nobody renews a NACOS_LOCK in the background.
            is_automatic = self._kind != MUTEX and not self._lock.fencing_token
            if (
                is_outage(result)
                and is_automatic
                and self._context.own(Claimants).is_open(self._call.request.connection)
            ):
                self._outages.take_over(self._name, claimant)
            self._answer(result)

        def renew(token: int | None) -> None:
            self._outages.hand_back(self._name, claimant)
            self._propose(RenewLock(self._name, claimant, held_ms, token or 0), finish)

        if self._kind == MUTEX:
            self._find_token(renew)
        else:
            renew(self._lock.fencing_token)

    def cancel_wait(self) -> None:
        """Leave the queue."""
        self._propose(CancelWait(self._name, self._claimant()), self._answer)

    def _find_token(self, found: Callable[[int | None], None]) -> None:
        """Find the acquisition of a ``NACOS_LOCK`` that is meant: the named one, or the last one of the connection."""
        if token := self._lock.fencing_token:
            self._check_user(token, found)
        else:
            self._acquisitions.find(*self._acquired, found)

    def _release_mutex(self, token: int | None) -> None:
        """Release one acquisition. A connection that never had one, as after reconnecting, releases any of its user."""
        if token == NOT_KNOWN:
            self._answer(False)
        elif token and self._is_of_leader:  # any other release would wait for the leader to stop
            self._propose(UnclaimLock(self._name, self._claimant(), token), self._answer)
        elif token is not None or self._user is None or is_administrator(self._context, self._call.request):
            self._call.propose(ReleaseLock(self._key, token or 0), self._show)
        else:
            self._check_user(0, self._release_mutex)

    def _check_user(self, token: int, found: Callable[[int], None]) -> None:
        """Call back with ``token``, or for 0 with the holder's; with ``NOT_KNOWN`` if it is not this user's."""
        user = self._user
        if user is None:
            found(token)
            return

        def check(error: NacosCoreError | None) -> None:
            lock = self._context.state[Locks].holder(self._key, 0)  # the command decides whether it has expired
            if error is not None:
                self._call.fail(error)
            elif lock is not None and token in (0, lock.token) and rules.belongs_to(lock.owner, user):
                found(lock.token)
            else:
                found(NOT_KNOWN)

        self._context.confirm(check)

    def _claimant(self) -> Claimant:
        request = self._call.request
        link = self._context.own(Claimants).link(request.connection)
        user, held = request.user or "", self._holder()
        # A holder keeps its lock while the members change their mode of authentication.
        if (
            isinstance(held, ClaimedLock)
            and self._lock.owner
            and held.claimant.name == self._lock.owner
            and "" in (user, held.claimant.user)
        ):
            user = held.claimant.user
        return rules.claimant_of(self._name, self._lock.owner, user, request.client_ip, link)

    def _holder(self) -> model.Lock | None:
        return self._context.state[Locks].holder(self._key, 0, self._kind)

    def _request_id(self) -> str:
        return rules.request_id(self._call.request_id)

    def _answer(self, result: Result, taken: str = _REASONS["taken"]) -> None:
        if isinstance(result, NacosCoreError):
            self._call.fail(result)
        else:
            self._call.answer(**self._show(result, taken))

    def _show(self, result: Result, taken: str = _REASONS["taken"]) -> dict[str, object]:
        verdict = _verdict_of(result)
        fields: dict[str, object] = {"result": verdict.status == "done"}
        if verdict.token:
            fields["fencingToken"] = verdict.token
            if self._is_of_leader and keeps_leaders(self._context.state):
                fields["outlivesConnection"] = True
        if verdict.status in ("taken", "waiting") and (held := self._holder()):
            fields |= {"holder": held.owner, "holderId": held.claimant.name if isinstance(held, ClaimedLock) else ""}
        if not self._is_of_old_client:
            reason = _NOT_OWN if result is False else (_REASONS | {"taken": taken}).get(verdict.status)
            fields["lockResult"] = {
                "success": verdict.status == "done",
                "reentrantCount": verdict.count,
                "waitPosition": verdict.position,
                "waiting": verdict.status == "waiting",
            } | ({} if reason is None else {"errorMessage": reason})
        return fields


_OPERATIONS: Final = {
    "ACQUIRE": _Operation.acquire,
    "RELEASE": _Operation.release,
    "RENEW": _Operation.renew,
    "CANCEL_WAIT": _Operation.cancel_wait,
}


def _check_right(call: GrpcCall, lock: Lock) -> None:
    """Ask for any permission in the namespace of a lock.

    Java clients name none, whatever their own is. Their bare key is one of ``public``, so the users of other
    namespaces need more than the permission to read.
    """
    context, request = call.context, call.request
    check_not_read_only(context, request)
    if (namespace := split_key(lock.key or "")[0] or lock.namespace) is not None:
        check_application_in(context, request, namespace)
    elif not may_enter(context, request, DEFAULT_NAMESPACE):
        check_writer(context, request)


@grpc_endpoint("LockOperationRequest", "LockOperationResponse", access="identity", refused_code=OVER_THRESHOLD)
def operate_lock(call: GrpcCall, asked: LockOperation) -> None:
    """Acquire, renew or release a lock, or stop waiting for it. A lock of another user is never the caller's."""
    _check_right(call, lock := asked.lock_instance or Lock())
    operation = _OPERATIONS.get(asked.lock_operation_enum or "")
    if operation is None:
        known = ", ".join(_OPERATIONS)
        raise rules.LockRefused(f"lockOperationEnum {asked.lock_operation_enum!r} is not known: {known} are")
    operation(_Operation(call, lock))


def _verdict_of(outcome: object) -> LockResult:
    """Read the outcome of any command for locks."""
    match outcome:
        case bool():
            return LockResult("done" if outcome else "taken")
        case int():
            return LockResult("taken") if outcome == NOT_ACQUIRED else LockResult("done", outcome, 1)
        case _:
            return LockResult.decode(outcome)
