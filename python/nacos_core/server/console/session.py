"""The user of the console with the rights that its menus and buttons follow. The endpoints check them again."""

from typing import Final, Literal

import msgspec

from nacos_core.server.authorization import Action, Kind, may_enter
from nacos_core.server.call import Call
from nacos_core.server.endpoint import GET, endpoint

_ACTIONS: Final[tuple[Action, ...]] = ("r", "w")

Rights = Literal["", "r", "w", "rw"]


class NamespaceRights(msgspec.Struct, rename="camel"):
    """A namespace with the actions that the user may do in it, at least with some of its resources."""

    namespace: str
    name: str
    config: Rights
    naming: Rights


class Session(msgspec.Struct, rename="camel"):
    """The user, and the namespaces in which it has a permission. Without authentication the name is empty."""

    username: str
    global_admin: bool
    reads_all: bool
    """The user may see everything that an administrator sees."""
    version: str
    namespaces: list[NamespaceRights]


@endpoint(GET("/nacos/v3/console/session"), access="identity", response=Session)
def get_session(call: Call) -> Session:
    """Return the user of the request with its rights."""
    context, user = call.context, call.request.user or ""
    is_administrator = context.authenticator is None or context.accounts.known.is_administrator(user)
    reads_all = is_administrator or context.accounts.known.may_read_all(user)

    def rights(namespace: str, kind: Kind) -> Rights:
        if is_administrator:
            return "rw"
        allowed = [each for each in _ACTIONS if context.hub.access.has_permission_in(user, namespace, (each, kind))]
        return "".join(allowed)  # type: ignore[return-value]

    namespaces = [
        NamespaceRights(each.namespace, each.name, rights(each.namespace, "config"), rights(each.namespace, "naming"))
        for each in context.namespaces.all()
        if may_enter(context, call.request, each.namespace)
    ]
    return Session(user, is_administrator, reads_all, context.version, namespaces)
