"""Permission checks. The core matches permissions; these functions ask it for the requests that Python answers.

Endpoints declare who may call them (``endpoint.Access``). For those with ``access="permission"``, the check happens
where the name of the resource is read, so that the checked name is the one that is used.
"""

from collections.abc import Callable
from typing import TYPE_CHECKING, Final, Literal, TypeAlias

from nacos_core._core import GrpcRequest, HttpRequest
from nacos_core.common.diagnostics import refusal
from nacos_core.common.names import ADMINISTRATOR_ROLE, READER_ROLE, Key, namespace_of
from nacos_core.common.names import REFUSED as REFUSED
from nacos_core.errors import Denied
from nacos_core.server import responses
from nacos_core.server.access_notes import note_missing_role, note_need
from nacos_core.server.applications import needs_no_login
from nacos_core.server.context import Context, Roles

if TYPE_CHECKING:
    Request: TypeAlias = HttpRequest | GrpcRequest

SOURCE_USER_CHARACTERS_MAX: Final = 256
"""Maximum length of the user name that a client reports while authentication is off. The rest is cut off."""


type Action = Literal["r", "w", "v", "u", "o"]
"""Read, write, view with hidden secrets, use a named secret, or override a protection. ``r`` includes ``v``."""
Kind: TypeAlias = Literal["config", "naming", "value"]

ANY: Final = "*"
"""As a group or a name: the permission must cover all of them."""


def action_of(request: HttpRequest) -> Action:
    """Return the action that a request needs the permission for."""
    return "r" if request.method == "GET" else "w"


def check(context: Context, request: Request, action: Action, kind: Kind, key: Key) -> None:
    """Raise ``Denied`` unless the user may do this with everything that ``key`` covers."""
    if context.authenticator is None:
        return
    reason = context.hub.access.decide(request.asker, action, kind, key, context.wall_clock())
    if reason is not None:
        raise Denied(refusal("no-right", reason))


def may(context: Context, request: Request, action: Action, kind: Kind, key: Key) -> bool:
    """Return whether the user may do this with everything that ``key`` covers. The report does not learn of it."""
    if context.authenticator is None:
        return True
    if kind == "config" and action != "w" and is_withheld(context, request, key):
        return False
    return context.hub.access.decide(request.asker, action, kind, key) is None


def is_withheld(context: Context, request: Request, key: Key) -> bool:
    """Return whether the past of a configuration is hidden from the user, as that of a private AI resource is.

    ``check`` ignores it, because a gateway must learn that such a configuration is gone.
    """
    withholds = context.withholders.get(key[1])
    return withholds is not None and withholds(request, key)


def passes(context: Context, request: Request, action: Action, kind: Kind, key: Key) -> bool:
    """Return whether ``check`` passes. For a part of a request that is left out otherwise."""
    try:
        check(context, request, action, kind, key)
    except Denied:
        return False
    return True


def may_view(context: Context, request: Request, key: Key) -> bool:
    """Return whether the user may see a configuration with its secrets hidden, and without its MD5 and size."""
    return may(context, request, "r", "config", key) or may(context, request, "v", "config", key)


def check_view(context: Context, request: Request, key: Key) -> None:
    """Raise ``Denied`` unless ``may_view``. The message names the usual permission, ``r``."""
    if not may_view(context, request, key):
        check(context, request, "r", "config", key)
        if is_withheld(context, request, key):
            raise Denied(f"{REFUSED} This configuration belongs to an AI resource that is private or deleted.")


def config_reader(context: Context, request: Request) -> Callable[[Key], bool]:
    """Return a function that tells whether the user may read a configuration."""
    return lambda key: may(context, request, "r", "config", key)


def check_administrator(context: Context, request: Request, name: str) -> None:
    """Raise ``Denied`` unless an administrator calls. ``name``: of the endpoint, for the message."""
    if not needs_no_login(context, request) and not is_administrator(context, request):
        note_missing_role(context, request, ADMINISTRATOR_ROLE)
        raise Denied(refusal("for-administrator", f"{REFUSED} {name} is for the administrator."))


def check_reader(context: Context, request: Request, name: str) -> None:
    """Raise ``Denied`` unless an administrator or a user who may read everything calls. ``name``: of the endpoint."""
    if needs_no_login(context, request) or is_administrator(context, request):
        return
    if not _roles(context).may_read_all(request.user or ""):
        note_missing_role(context, request, READER_ROLE)
        text = f"{REFUSED} {name} is for the administrator, or needs the role {READER_ROLE}."
        raise Denied(refusal("for-readers", text, role=READER_ROLE))


def check_not_read_only(context: Context, request: Request) -> None:
    """Raise ``Denied`` for users who may only read. For changes that need no permission."""
    if request.user is not None and _roles(context).is_read_only(request.user):
        if not needs_no_login(context, request):
            raise Denied(refusal("no-right", f"{REFUSED} User '{request.user}' may only read."))
        note_need(context, request, "a role that may do more than read")


def check_writer(context: Context, request: Request) -> None:
    """Raise ``Denied`` for users who may write nowhere. For changes that belong to no namespace."""
    if request.user is not None and not _roles(context).may_write_somewhere(request.user, request.client_ip):
        if not needs_no_login(context, request):
            raise Denied(refusal("no-right", f"{REFUSED} User '{request.user}' needs the right 'w' somewhere."))
        note_need(context, request, "the right 'w' somewhere")


def check_user(context: Context, request: HttpRequest, user: str) -> None:
    """Raise ``Denied`` unless this user or an administrator calls."""
    if not needs_no_login(context, request) and request.user != user and not is_administrator(context, request):
        raise Denied(f"{REFUSED} Another user's password is changed by the administrator.")


def check_namespace(context: Context, request: Request, namespace: str) -> None:
    """Raise ``Denied`` for users without any permission in a namespace."""
    if not may_enter(context, request, namespace):
        sender = "A client without a login" if request.user is None else f"User '{request.user}'"
        raise Denied(refusal("no-right", f"{REFUSED} {sender} has no right in namespace {namespace}."))


def check_application_in(context: Context, request: Request, namespace: str) -> None:
    """Do as ``check_namespace``, but only note the lack while applications need no login there."""
    if not needs_no_login(context, request) or context.hub.access.is_enforced(namespace_of(namespace)):
        check_namespace(context, request, namespace)
    elif not may_enter(context, request, namespace):
        note_need(context, request, f"any permission in {namespace_of(namespace)}", namespace_of(namespace))


def may_enter(context: Context, request: Request, namespace: str) -> bool:
    """Return whether the user has any permission in a namespace."""
    if context.authenticator is None:
        return True
    return context.hub.access.has_permission_in(request.asker, namespace_of(namespace))


def author_of(context: Context, request: Request, named: str | None) -> str | None:
    """Return the user for the history of changes: without authentication, the one that the request names."""
    if context.authenticator is None:
        return None if named is None else named[:SOURCE_USER_CHARACTERS_MAX]
    return request.user


def is_administrator(context: Context, request: Request) -> bool:
    """Return whether an authenticated administrator calls."""
    return request.user is not None and _roles(context).is_administrator(request.user)


def may_read_all(context: Context, request: Request) -> bool:
    """Return whether the user may see everything that an administrator sees."""
    return context.authenticator is None or _roles(context).may_read_all(request.user or "")


def explain_no_login(context: Context) -> str:
    """Return why all logins are still refused; empty if they are checked."""
    if context.authenticator is None or context.authenticator.has_administrator:
        return ""
    return "Logins are refused until a leader with authentication has set the administrator's password."


def refuse_busy(context: Context, request: HttpRequest, retry_seconds: int) -> None:
    """Answer that there are too many logins to check, or too many wrong ones from this address, or no users yet."""
    reason = explain_no_login(context)
    status, message = (503, reason) if reason else (429, "Too many logins, try again later.")
    page = responses.error_page(status, message, request.path, context.wall_clock(), responses.JSON)
    headers = (*page.headers, ("Retry-After", str(retry_seconds)))
    context.hub.connections.reply_http(request.connection, request.call, status, headers, page.body)


def _roles(context: Context) -> Roles:
    assert context.authenticator is not None, "requests have a user only with authentication"
    return context.authenticator.accounts
