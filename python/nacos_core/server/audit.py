"""Records changes by authenticated users in the audit log.

Handlers change data through ``Call.propose``, ``GrpcCall.propose`` and ``Writes``, which record each applied command.
Operations that need no command call ``note``.
"""

import hashlib
import re
from collections.abc import Callable, Iterable
from functools import partial
from typing import TYPE_CHECKING, Final, TypeAlias, TypeVar

import msgspec

from nacos_core.errors import NacosCoreError, OutcomeUnknown
from nacos_core.features.audit.entries import AuditEntry, Publication, describe, time_of
from nacos_core.features.config.rules import namespace_of
from nacos_core.features.naming.model import DEFAULT_GROUP
from nacos_core.replication import commands as c

if TYPE_CHECKING:
    from nacos_core._core import GrpcRequest, HttpRequest
    from nacos_core.replication.proposals import Complete, Result
    from nacos_core.server.context import Context

    Request: TypeAlias = HttpRequest | GrpcRequest

T = TypeVar("T")
Finish: TypeAlias = Callable[["Result"], None]

_PASSWORD: Final = re.compile(rb'"pwd":"(?:[^"\\]|\\.)*"')
"""Password of a health check in JSON. Readers of the audit log may not see it, and could test guesses with a digest."""
_OF_REGISTRATION: Final = ("enabled", "enable", "healthy", "weight")


def propose(context: "Context", request: "Request", command: c.Command, complete: "Complete") -> None:
    """Append a command to the log, and record it if an authenticated user sent the request."""
    if request.user is None or _is_use_of_a_lock(command):
        context.propose(command, complete)
        return
    if type(command) is c.PublishConfig:
        record = _watch_publication(context, request, command)
    else:
        record = watch(context, request, command)

    def finish(result: "Result") -> None:
        record(result)
        complete(result)

    context.propose(command, finish)


def _is_use_of_a_lock(command: c.Command) -> bool:
    """Return whether an application acquires or releases a lock for itself. Administrators release without a token."""
    return isinstance(command, c.AcquireLock) or (isinstance(command, c.ReleaseLock) and command.token != 0)


def _watch_publication(context: "Context", request: "Request", command: c.PublishConfig) -> Finish:
    """Do the same as ``watch``, at a fraction of the cost."""
    key = command.namespace, command.group, command.data_id
    found = context.hub.configs.get(*key)
    before = None if found is None else found.md5

    def record(result: "Result") -> None:
        if isinstance(result, NacosCoreError):
            if isinstance(result, OutcomeUnknown):
                _add(context, request, *describe(command), before, unconfirmed=True)
            return
        after = _md5(command.content)  # the store may already hold a later publication
        address, reported = request.remote_ip, request.client_ip
        audit = context.audit
        forwarded_for = "" if reported == address else reported
        audit.add(Publication(audit.next_id(), request.user or "", address, forwarded_for, key, before, after))

    return record


def watch(context: "Context", request: "Request", command: c.Command) -> Finish:
    """Return a function that records the command, to be called with its result."""
    before = _digest(context, command)

    def record(result: "Result") -> None:
        if isinstance(result, NacosCoreError) and not isinstance(result, OutcomeUnknown):
            return
        unconfirmed = isinstance(result, OutcomeUnknown)
        after = None if unconfirmed else _digest(context, command)
        _add(context, request, *describe(command), before, after, unconfirmed)

    return record


def note(context: "Context", request: "Request", action: str, object: str, detail: str = "") -> None:
    """Record an operation that is no command of the log."""
    if request.user is not None:
        _add(context, request, action, object, detail)


def note_instance(context: "Context", request: "HttpRequest") -> None:
    """Record that a user registered or removed an instance through a route for people."""
    get = request.parameters.get
    if get("heartBeat") == "true":
        return
    group, separator, name = get("serviceName", "").partition("@@")
    if not separator:
        group, name = get("groupName") or get("group") or DEFAULT_GROUP, group
    action = "instance.register" if request.method == "POST" else "instance.deregister"
    namespace = namespace_of(get("namespaceId") or get("tenant") or get("namespace"))
    values = [f"{each}={get(each)}" for each in _OF_REGISTRATION if request.method == "POST" and get(each)]
    detail = " ".join([f"{get('ip')}:{get('port')}", *values])
    note(context, request, action, f"{namespace}:{group}:naming/{name}", detail)


class Writes:
    """Applies many commands of one request, and records each."""

    def __init__(self, context: "Context", request: "Request") -> None:
        self._context = context
        self._watch = None if request.user is None else partial(watch, context, request)

    async def apply_all(
        self, commands: Iterable[c.Command], at_once_count: int, *, until_failure: bool = False
    ) -> "list[Result]":
        """See ``Background.apply_all``."""
        background = self._context.background
        return await background.apply_all(commands, at_once_count, until_failure=until_failure, watch=self._watch)

    async def for_each(self, items: Iterable[T], do: Callable[[T], None]) -> None:
        """See ``Background.for_each``."""
        await self._context.background.for_each(items, do)


def _add(
    context: "Context",
    request: "Request",
    action: str,
    object: str,
    detail: str = "",
    before: str | None = None,
    after: str | None = None,
    unconfirmed: bool = False,
) -> None:
    audit = context.audit
    number = audit.next_id()
    entry = AuditEntry(
        number,
        time_of(number),
        request.user or "",
        request.remote_ip,
        action,
        object,
        detail,
        "" if request.client_ip == request.remote_ip else request.client_ip,
        before,
        after,
        unconfirmed,
    )
    audit.add(entry)


def _digest(context: "Context", command: c.Command) -> str | None:
    """Return the digest of the object of a command as this node knows it: for configurations, their md5."""
    hub = context.hub
    match command:
        case c.PublishConfig(namespace, group, data_id):
            found = hub.configs.get(namespace, group, data_id)
            return None if found is None else found.md5
        case c.PublishGray() | c.RemoveGray():
            grays = hub.configs.grays(command.namespace, command.group, command.data_id)
            return next((each.config.md5 for each in grays if each.name == command.name), None)
        case c.RemoveConfig() | c.PromoteGray() | c.RollbackConfig() | c.DescribeConfig() | c.Transaction():
            found = hub.configs.get(command.namespace, command.group, command.data_id)
            return None if found is None else found.md5
        case c.ChangeMetadata(namespace, group, service):
            detail = hub.naming.service_detail(namespace, group, service)
            if detail is None:
                return None
            return _md5(_PASSWORD.sub(b"", detail) + hub.naming.all_instances(namespace, group, service))
        case c.CreateNamespace() | c.UpdateNamespace() | c.RemoveNamespace():
            known = next((each for each in context.namespaces.all() if each.namespace == command.namespace), None)
            return None if known is None else _md5(msgspec.json.encode((known.name, known.description)))
        case c.BindRole(role) | c.UnbindRole(role) | c.PermitRole(role) | c.ForbidRole(role):
            return _digest_of_role(context, role)
        case c.SetAdministrator(user) | c.CreateUser(user) | c.SetPassword(user) | c.RemoveUser(user):
            # The hash has a secret salt, so its digest does not help to guess the password.
            return _digest_of(context.accounts.known.password_hash(user))
        case c.AddToken(name) | c.RemoveToken(name):
            return _digest_of([each for each in context.accounts.known.tokens if each.name == name])
        case c.SetConfigQuota(namespace):
            return _digest_of([each for each in context.quotas if each.namespace == namespace])
        case c.SetSwitch():
            return _digest_of(context.switches())
        case c.ReleaseLock(key):
            return _digest_of(context.locks.holder(key, context.wall_clock()))
        case _:
            return None


def _digest_of_role(context: "Context", role: str) -> str | None:
    accounts = context.accounts.known
    users = [user for name, user in accounts.bindings() if name == role]
    permissions = [each for each in accounts.permissions() if each.role == role]
    return _md5(msgspec.json.encode((users, permissions))) if users or permissions else None


def _digest_of(value: object) -> str | None:
    return _md5(msgspec.msgpack.encode(value)) if value else None


def _md5(content: bytes) -> str:
    return hashlib.md5(content, usedforsecurity=False).hexdigest()
