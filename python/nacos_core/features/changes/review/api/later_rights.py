"""Checks the rights of the people behind a request again, after they have asked for it or approved it."""

from contextlib import suppress
from typing import TYPE_CHECKING

from nacos_core.common.names import Key
from nacos_core.errors import CommandRefused
from nacos_core.features.accounts.external import LDAP, OIDC
from nacos_core.features.accounts.state import Accounts
from nacos_core.features.changes.review.edits import Edit
from nacos_core.features.changes.review.state import Request, Reviews
from nacos_core.features.changes.review.visibility import find_own_edits
from nacos_core.features.config.templates.value_uses import explain_forbidden, find_forbidden
from nacos_core.features.namespaces.commands import CreateNamespace
from nacos_core.replication.commands import find_resources, walk

if TYPE_CHECKING:
    from nacos_core.server.context import Context


def find_exempt_namespaces(context: Context, user: str) -> list[str]:
    """Return the protected namespaces in which a user needs no review, and can be checked again later."""
    if not _is_checkable(context, user):
        return []
    protections, accounts = context.state[Reviews].protections, context.state[Accounts]
    return sorted(name for name, each in protections.items() if accounts.has_any_role(user, each.roles))


def find_lost_reviewer(context: Context, request: Request) -> str:
    """Return the reviewer if that user may no longer approve."""
    user = request.reviewer
    return user if user and _is_checkable(context, user) and not _may_write(context, user, request.edits) else ""


def find_author_obstacle(context: Context, request: Request) -> str:
    """Return which right the author lacks by now; empty if the request may be applied.

    A reviewer vouches for the change itself, but cannot give the author a secret.
    """
    user, state = request.author, context.state
    if not _is_checkable(context, user):
        return ""
    if request.is_unreviewed and not _may_make(context, request):
        return f"{user or 'its author'} has lost the right to make this change"

    def may(action: str, kind: str, key: Key) -> bool:
        # A configuration may keep the secrets that it has, also if the author has left.
        return action == "r" or context.hub.access.denial_reason(user, action, kind, *key) is None

    for command in state[Reviews].decode(request):
        with suppress(CommandRefused):  # it is refused when it is applied
            if secret := next(filter(None, find_forbidden(state, command, may)), None):
                return f"its author {explain_forbidden(user, secret)}"
    return ""


def _is_checkable(context: Context, user: str) -> bool:
    """Return whether the rights of a user are known now. Only a login shows those of an external user."""
    return context.authenticator is not None and not user.startswith((f"{OIDC} ", f"{LDAP} "))


def _creates_namespace(context: Context, request: Request) -> bool:
    for command in context.state[Reviews].decode(request):
        if any(isinstance(each, CreateNamespace) for each in walk(command, context.state)):
            return True
    return False


def _may_reach_templates(context: Context, request: Request) -> bool:
    """Return whether the values of a request have users, or can get some before its rollout ends."""
    for command in context.state[Reviews].decode(request):
        if any(each.kind == "rollout" for each in find_resources(command, context.state)):
            return True
    return any(each.action == "value.fill" for each in request.edits)


def _may_make(context: Context, request: Request) -> bool:
    user, state = request.author, context.state
    if any(each.user == user and each.is_expired(context.wall_clock()) for each in state[Accounts].tokens):
        return False
    if not state[Accounts].is_administrator(user) and _creates_namespace(context, request):
        return False
    if _may_reach_templates(context, request):  # as in ``check_change`` and ``ReferenceGuard``
        for each in filter(_makes_secret, request.edits):
            if context.hub.access.denial_reason(user, "u", "value", *each.permission_key):
                return False
    return _may_write(context, user, find_own_edits(request, user))


def _makes_secret(edit: Edit) -> bool:
    return edit.is_of_value and ["secret" in each.fields for each in (edit.before, edit.after) if each] == [False, True]


def _may_write(context: Context, user: str, edits: list[Edit]) -> bool:
    denial_reason = context.hub.access.denial_reason
    return not any(denial_reason(user, "w", each.permission_kind, *each.permission_key) for each in edits)
