"""gRPC requests for locks (docs/protocol/grpc.md section 6). The response also has the fencing token."""

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING

import msgspec

from nacos_core.errors import NacosCoreError, OutcomeUnknown
from nacos_core.features.locks import rules
from nacos_core.features.locks.acquisitions import NOT_KNOWN, Acquisitions
from nacos_core.features.locks.commands import AcquireLock, ReleaseLock
from nacos_core.features.locks.state import NOT_ACQUIRED, Locks
from nacos_core.server.authorization import check_not_read_only, is_administrator
from nacos_core.server.grpc_endpoint import GrpcCall, GrpcParameters, grpc_endpoint
from nacos_core.server.grpc_responses import OVER_THRESHOLD

if TYPE_CHECKING:
    from nacos_core.replication.proposals import Result


class Lock(msgspec.Struct, rename="camel", gc=False):
    """The lock that a request is about."""

    key: str | None = None
    lock_type: str | None = None
    expired_time: int | None = None


class LockOperation(GrpcParameters):
    lock_instance: Lock | None = None
    lock_operation_enum: str | None = None


# Nacos has no resource for locks: they belong to no namespace.
@grpc_endpoint("LockOperationRequest", "LockOperationResponse", access="identity", refused_code=OVER_THRESHOLD)
def operate_lock(call: GrpcCall, asked: LockOperation) -> None:
    """Acquire or release a lock. A lock of another user counts as not held by the caller, so the result is false."""
    check_not_read_only(call.context, call.request)
    command = _build_command(call, asked)
    acquisitions, connection = call.context.own(Acquisitions), call.request.connection
    key = call.request.user, command.key
    if isinstance(command, AcquireLock):
        _acquire(call, command, acquisitions.begin(connection, key))
    else:
        acquisitions.find(connection, key, partial(_release, call, command))


def _acquire(call: GrpcCall, command: AcquireLock, remember: Callable[[int | None], None]) -> None:
    def finish(result: "Result") -> None:
        if isinstance(result, NacosCoreError):
            remember(NOT_KNOWN if isinstance(result, OutcomeUnknown) else None)
            call.fail(result)
        else:
            remember(result if isinstance(result, int) and result != NOT_ACQUIRED else None)
            call.answer(**_show(result))

    call.context.propose(command, finish)


def _release(call: GrpcCall, command: ReleaseLock, token: int | None) -> None:
    """Release the connection's own acquisition. One that never had any releases for others, as after reconnecting."""
    user = call.request.user
    if token == NOT_KNOWN:
        call.answer(result=False)
    elif token is not None:
        call.propose(ReleaseLock(command.key, token), _show)
    elif user is None or is_administrator(call.context, call.request):
        call.propose(command, _show)
    else:
        _release_own(call, command, user)


def _release_own(call: GrpcCall, command: ReleaseLock, user: str) -> None:
    """Release a lock if the user acquired it. The fencing token protects the next owner if it expires meanwhile."""
    context = call.context

    def release(error: NacosCoreError | None) -> None:
        if error is not None:
            call.fail(error)
            return
        lock = context.state[Locks].holder(command.key, context.wall_clock())
        if lock is None or not rules.belongs_to(lock.owner, user):
            call.answer(result=False)
        else:
            call.propose(ReleaseLock(command.key, lock.token), _show)

    context.confirm(release)


def _build_command(call: GrpcCall, asked: LockOperation) -> AcquireLock | ReleaseLock:
    lock = asked.lock_instance or Lock()
    match asked.lock_operation_enum:
        case "ACQUIRE":
            return rules.acquisition(lock.key, lock.lock_type, lock.expired_time, _owner(call))
        case "RELEASE":
            return rules.release(lock.key, lock.lock_type)
        case other:
            raise rules.LockRefused(f"lockOperationEnum {other!r} is not known: ACQUIRE and RELEASE are")


def _owner(call: GrpcCall) -> str:
    return rules.owner_name(call.request.user or "", call.request.client_ip)


def _show(result: "Result") -> dict[str, object]:
    match result:
        case bool():
            return {"result": result}
        case int() if result != NOT_ACQUIRED:
            return {"result": True, "fencingToken": result}
        case _:
            return {"result": False}
