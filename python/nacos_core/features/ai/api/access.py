"""Reads and changes resources for a request, over HTTP and gRPC, with the checks of permission and visibility."""

from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Final, TypeAlias

import msgspec

from nacos_core.common.names import Key
from nacos_core.domain.ai.files import Files
from nacos_core.domain.ai.rules import Reason, Refused, Unreadable
from nacos_core.domain.config.rules import check_key
from nacos_core.errors import CasMismatch, Denied, NacosCoreError, Overloaded
from nacos_core.features.ai import lifecycle
from nacos_core.features.ai.kind import Actor, Kind
from nacos_core.features.ai.ownership import is_withheld
from nacos_core.features.ai.state import Resource, ResourceVersion
from nacos_core.features.config.error_redaction import hide_usage
from nacos_core.replication.proposals import Result, Unapplied
from nacos_core.server.access_notes import note_need
from nacos_core.server.authorization import ANY, Action, check, config_reader, is_administrator, may
from nacos_core.server.authorization import Kind as PermissionKind
from nacos_core.server.call import DEFERRED, Call, Deferred
from nacos_core.server.context import Context, Request
from nacos_core.server.grpc_endpoint import GrpcCall
from nacos_core.server.response_styles import EXPECTED_ERRORS

AI_TRIES_COUNT: Final = 10
"""How often a change is retried if another client has changed the same resource in the meantime."""
AI_CHANGE_BYTES_MAX: Final = 24 * 1024 * 1024
"""One command. It must fit into a frame between members, and may move all versions of an MCP server."""

Edit: TypeAlias = Callable[[Resource, Actor], Resource | None]
"""Returns the changed resource, or None to remove it. It may be called several times."""


def check_permission(context: Context, request: Request, action: Action, kind: str, namespace: str, name: str) -> None:
    """Raise ``Denied`` unless the user has the permission for a resource; for all of a kind if the name is empty."""
    for each in _list_resources(kind, namespace, name):
        check(context, request, action, *each)


def has_permission(context: Context, request: Request, action: Action, kind: str, namespace: str, name: str) -> bool:
    """Return whether ``check_permission`` would pass."""
    return all(may(context, request, action, *each) for each in _list_resources(kind, namespace, name))


def _list_resources(kind: str, namespace: str, name: str) -> list[tuple[PermissionKind, Key]]:
    check_key(namespace, "", "")
    if kind == "mcp":  # a server is stored in configurations, and refers to any service of its namespace
        return [("config", (namespace, ANY, ANY)), ("naming", (namespace, ANY, ANY))]
    return [("config", (namespace, f"ai-{kind}", name or ANY))]


def withholds_past(context: Context, request: Request, key: Key) -> bool:
    """See ``Context.withholders``."""
    return not _is_open(context, request, key[0]) and is_withheld(context.state, key, _find_actor(context, request))


def _find_actor(context: Context, request: Request) -> Actor:
    user, guard = request.user or "", context.authenticator
    is_all = guard is None or is_administrator(context, request)
    reads_all = is_all or (guard is not None and guard.accounts.may_read_all(user))
    return Actor(user, request.client_ip, context.wall_clock(), is_all, reads_all)


def _is_open(context: Context, request: Request, namespace: str) -> bool:
    return request.asker.is_open and not context.hub.access.is_enforced(namespace)


class Target:
    """The resource that a request is about. Without a name, all resources of a kind in a namespace.

    Raises:
        Denied: the user lacks the permission for ``action``.
    """

    def __init__(
        self, context: Context, request: Request, action: Action, kind: Kind, namespace: str, name: str = ""
    ) -> None:
        check_permission(context, request, action, kind.name, namespace, name)
        self.context, self.request = context, request
        self.kind, self.namespace, self.name = kind, namespace, name
        self.actor = _find_actor(context, request)
        if _is_open(context, request, namespace):
            self._note_missing_grant(action)
            self.actor = msgspec.structs.replace(self.actor, is_administrator=True, reads_all=True)

    def _note_missing_grant(self, action: Action) -> None:
        if self.actor.user and (found := self.load()) is not None:
            may_act = partial(lifecycle.may_write, self.kind) if action == "w" else lifecycle.may_read
            if not may_act(found, self.actor):
                note_need(
                    self.context,
                    self.request,
                    f"a grant of the owner of the {self.kind.title} {found.name}",
                    self.namespace,
                )

    def load(self) -> Resource | None:
        """Return the resource, even if the user must not see it."""
        return self.kind.find(self.context.state, self.namespace, self.name)

    def find(self, name: str = "") -> Resource | None:
        """Return the resource, or another one by name; None if it is absent or the user must not see it."""
        found = self.kind.find(self.context.state, self.namespace, name) if name else self.load()
        return found if found is not None and lifecycle.may_read(found, self.actor) else None

    def get(self) -> Resource:
        """Return the resource. Raise ``Refused`` (404) if it is absent or the user must not see it."""
        found = self.find()
        if found is None:
            raise self.refuse_absent()
        return found

    def refuse_absent(self) -> Refused:
        """Build the error for a resource that is absent."""
        return self.kind.refuse_absent(self.namespace, self.name)

    def files(self, resource: Resource, version: ResourceVersion) -> Files:
        """Return the files of a version."""
        return self.kind.read_files(self.context.state, resource, version)

    def is_writable(self, resource: Resource) -> bool:
        """Return whether the user may change a resource."""
        is_permitted = has_permission(self.context, self.request, "w", resource.kind, self.namespace, resource.name)
        return is_permitted and lifecycle.may_write(self.kind, resource, self.actor)

    async def search(self, is_exact: bool = False, accept: Callable[[Resource], bool] = bool) -> list[Resource]:
        """Return the resources that the user sees, by name. A name is a part of theirs, unless ``is_exact``."""
        found: list[Resource] = []
        part = self.name.strip("*").lower()

        def look(name: str) -> None:
            with suppress(Unreadable):  # one damaged configuration must not hide all other resources
                if part in name.lower() and (each := self.find(name)) is not None and accept(each):
                    found.append(each)

        names = [self.name] if is_exact and self.name else sorted(self.kind.names(self.context.state, self.namespace))
        await self.context.background.for_each(names, look)
        return found

    def change(
        self,
        action: str,
        edit: Edit,
        finish: Callable[[Resource | Unapplied | Exception], None],
        *,
        creates: bool = False,
        tries_count: int = AI_TRIES_COUNT,
    ) -> None:
        """Append a change to the log, and call ``finish`` with the new resource (the old one if removed).

        ``finish`` may get an error instead, or the answer to a dry run or a review.

        Args:
            action: for the audit log, which also gets the names of the versions that change.
            creates: if the resource is absent, ``edit`` gets one without versions.
        """
        context, kind, actor = self.context, self.kind, self.actor
        try:
            stored = self.load()
            if stored is None and not creates:
                raise self.refuse_absent()
            before = stored or kind.new(context.state, self.namespace, self.name, actor)
            if before.name != self.name and not lifecycle.may_read(before, actor):  # an id must not reveal the name
                raise Denied(f"User '{actor.user}' may not change this {kind.title}: ask its owner for a grant.")
            lifecycle.check_write(kind, before, actor)
            after, command = edit(before, actor), None
            if after != before and (after or stored):
                after = after and msgspec.structs.replace(after, updated_ms=actor.now_ms)
                command = kind.build(context.state, before, after, _describe(action, before, after), actor)
                if (size := len(msgspec.msgpack.encode(command))) > AI_CHANGE_BYTES_MAX:
                    text = f"this change moves {size} bytes, at most {AI_CHANGE_BYTES_MAX} are allowed"
                    raise Refused(Reason.INVALID, f"{text}: take old versions offline or delete them first")
        except EXPECTED_ERRORS as error:
            finish(error)
            return

        def complete(result: Result) -> None:
            match result:
                case CasMismatch() if tries_count > 1:
                    self.change(action, edit, finish, creates=creates, tries_count=tries_count - 1)
                case CasMismatch():
                    finish(Overloaded(f"this {kind.title} is being changed by other requests, try again later"))
                case NacosCoreError():
                    finish(hide_usage(config_reader(context, self.request), self.namespace, result))
                case _:
                    finish(after or before)

        if command is None:
            complete(None)
        else:
            context.writes.propose(command, complete, self.request, finish)

    def reply_to_change(
        self,
        call: GrpcCall,
        action: str,
        edit: Edit,
        show: Callable[[Resource], dict[str, object]] = lambda _: {},
    ) -> None:
        """Make a change that may create the resource, and answer a gRPC request."""

        def finish(result: Resource | Unapplied | Exception) -> None:
            if isinstance(result, Exception):
                call.fail(result)
            elif isinstance(result, Unapplied):
                call.divert(result)
            else:
                call.answer(**show(result))

        self.change(action, edit, finish, creates=True)

    def answer_change(
        self,
        call: Call,
        action: str,
        edit: Edit,
        show: Callable[[Resource], object] = lambda _: "ok",
        *,
        creates: bool = False,
    ) -> Deferred:
        """Make a change, and answer an HTTP request with ``show(resource)`` or the error."""
        answer = call.when_done(show)

        def finish(result: Resource | Unapplied | Exception) -> None:
            if isinstance(result, Exception):
                call.fail(result)
            elif isinstance(result, Unapplied):
                call.answer(result)
            else:
                answer(result)

        self.change(action, edit, finish, creates=creates)
        return DEFERRED


def _describe(action: str, before: Resource, after: Resource | None) -> str:
    """Return the details of an audit entry: the action and the changed fields."""
    if after is None:
        return action
    old, new = ({each.name: each for each in resource.versions} for resource in (before, after))
    parts = [f"{name} {each.status}" for name, each in new.items() if old.get(name) != each]
    parts += [f"{name} deleted" for name in old if name not in new]
    for field in ("name", "scope", "owner", "grants", "is_enabled", "labels"):
        if (value := getattr(after, field)) != getattr(before, field):
            parts.append(f"{field.removeprefix('is_')} {msgspec.json.encode(value).decode()}")
    return f"{action}: {', '.join(parts)}" if parts else action
