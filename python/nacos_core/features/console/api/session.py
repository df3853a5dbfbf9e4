"""The user of the console with the rights that its menus and buttons follow. The endpoints check them again."""

from typing import Final, Literal

import msgspec

from nacos_core.features.accounts.state import Accounts
from nacos_core.features.namespaces.service import NamespaceService
from nacos_core.server.authorization import ANY, Action, Kind, may, may_enter
from nacos_core.server.call import Call
from nacos_core.server.endpoint import GET, endpoint
from nacos_core.server.parameters import Parameters, text
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import VALIDATION
from nacos_core.server.scans import count_services

_ACTIONS: Final[tuple[Action, ...]] = ("r", "w")

Rights = Literal["", "r", "w", "rw", "v", "wv"]
"""v: view with hidden secrets, for users who may not read."""


class NamespaceRights(msgspec.Struct, rename="camel"):
    """A namespace with the actions that the user may do in it, at least with some of its resources."""

    namespace: str
    name: str
    config: Rights
    naming: Rights
    value: Rights
    may_override: bool
    """The user may change it without a review if it is protected."""


class Session(msgspec.Struct, rename="camel"):
    """The user, and the namespaces in which it has a permission. Without authentication the name is empty."""

    username: str
    global_admin: bool
    reads_all: bool
    """The user may see everything that an administrator sees."""
    version: str
    namespaces: list[NamespaceRights]
    ai: bool
    """The node serves the AI registry."""


class OpenNamespace(Parameters):
    namespace: str = text("namespaceId", "A namespace to include even if nobody has created it.", strip=True)


@endpoint(GET("/nacos/v3/console/session"), access="identity", response=Session)
def get_session(call: Call, asked: OpenNamespace) -> Session:
    """Return the user of the request with its rights."""
    context, user = call.context, call.request.user or ""
    is_administrator = context.authenticator is None or context.state[Accounts].is_administrator(user)
    reads_all = is_administrator or context.state[Accounts].may_read_all(user)
    namespaces = [
        _describe(call, id, name)
        for id, name in _namespaces(call, asked.namespace).items()
        if may_enter(context, call.request, id)
    ]
    return Session(
        username=user,
        global_admin=is_administrator,
        reads_all=reads_all,
        version=context.version,
        namespaces=namespaces,
        ai=context.settings.ai,
    )


def _describe(call: Call, id: str, name: str) -> NamespaceRights:
    return NamespaceRights(
        id,
        name,
        _rights(call, id, "config"),
        _rights(call, id, "naming"),
        _value_rights(call, id),
        may_override=may(call.context, call.request, "o", "config", (id, ANY, ANY)),
    )


class NamespaceContents(msgspec.Struct):
    """A namespace in which the user may read something."""

    namespace: str
    """`*` stands for all, if there are configurations in namespaces that nobody has created."""
    count: int | None
    """Number of its configurations or services; null if the user may read only a part of them."""


class KindOfContents(OpenNamespace):
    kind: str = text("kind", "config or naming (default: config).")


@endpoint(GET("/nacos/v3/console/session/contents"), access="identity", response=list[NamespaceContents])
async def list_contents(call: Call, asked: KindOfContents) -> list[NamespaceContents]:
    """Return the namespaces in which the user may read configurations or services, with their number."""
    if asked.kind not in ("", "config", "naming"):
        raise RequestError(400, VALIDATION, f"unknown kind {asked.kind!r}: use config or naming")
    kind: Kind = "naming" if asked.kind == "naming" else "config"
    context, ids = call.context, _namespaces(call, asked.namespace)
    if kind == "naming":
        counts = dict.fromkeys(ids, 0) | await count_services(context)
    else:
        counts = {id: context.hub.configs.count(id) for id in ids}
        if context.hub.configs.count() > sum(counts.values()):
            counts[ANY] = context.hub.configs.count()
    found = []
    for id, count in counts.items():
        if may(context, call.request, "r", kind, (id, ANY, ANY)):
            found.append(NamespaceContents(id, count))
        elif id in ids and _rights(call, id, kind).strip("w"):  # other ids would reveal that a namespace has data
            found.append(NamespaceContents(id, None))
    return found


def _namespaces(call: Call, asked: str) -> dict[str, str]:
    """Return the names of namespaces by id. Clients can also write to namespaces that nobody has created."""
    names = {each.namespace: each.name for each in call.context.own(NamespaceService).all()}
    known = call.context.state[Accounts]
    roles = {role for role, user in known.bindings() if user == call.request.user}
    granted = (each.resource.partition(":")[0] for each in known.permissions() if each.role in roles)
    for id in (*granted, asked):
        if id and ANY not in id:
            names.setdefault(id, id)
    return names


def _rights(call: Call, namespace: str, kind: Kind) -> Rights:
    context, user = call.context, call.request.user or ""
    if context.authenticator is None or context.state[Accounts].is_administrator(user):
        return "rw"
    allowed = [
        each for each in _ACTIONS if context.hub.access.has_permission_in(call.request.asker, namespace, (each, kind))
    ]
    if "r" not in allowed and context.hub.access.has_permission_in(call.request.asker, namespace, ("v", kind)):
        allowed.append("v")
    return "".join(allowed)  # type: ignore[return-value]


def _value_rights(call: Call, namespace: str) -> Rights:
    """Users who may read and write configurations also see the list of values."""
    rights = _rights(call, namespace, "value")
    if rights in ("", "w") and _rights(call, namespace, "config") == "rw":
        return "wv" if rights else "v"
    return rights
