"""Endpoints that protect namespaces (docs/reference/review.md). Nacos has none."""

from typing import Final

from nacos_core.common.names import namespace_of
from nacos_core.domain.config.rules import check_key
from nacos_core.errors import ConfigRefused
from nacos_core.features.changes.review.api.wishes import require_user
from nacos_core.features.changes.review.commands.protections import (
    Protect,
    ProtectWithAi,
    Unprotect,
    UnprotectAndAnnounce,
)
from nacos_core.features.changes.review.state import Reviews
from nacos_core.features.namespaces.service import NamespaceService
from nacos_core.results.namespaces import ProtectedNamespace
from nacos_core.server.authorization import may_enter
from nacos_core.server.call import Call, Deferred
from nacos_core.server.endpoint import DELETE, GET, PUT, endpoint
from nacos_core.server.parameters import ALWAYS, Input, Parameters, optional_flag, optional_text, text

EXEMPTIONS_COUNT_MAX: Final = 100
"""Roles of one namespace, and groups."""
EXEMPTION_CHARACTERS_MAX: Final = 128

_PATHS: Final = ("/nacos/v3/admin/review/protection", "/nacos/v3/console/review/protection")
_NAMESPACE: Final = text("namespaceId", "Namespace id.", required=ALWAYS)


@endpoint(GET(*(f"{path}/list" for path in _PATHS)), access="identity", response=list[ProtectedNamespace])
def list_protections(call: Call) -> list[ProtectedNamespace]:
    """Return the protected namespaces in which the user has a permission."""
    reviews = call.context.state[Reviews]
    return [
        ProtectedNamespace(name, each.roles, each.groups, ai=name in reviews.protected_registries)
        for name, each in sorted(reviews.protections.items())
        if may_enter(call.context, call.request, name)
    ]


class NewProtection(Parameters):
    namespace: str = _NAMESPACE
    roles: str | None = optional_text(
        Input("exemptRoles", "Roles that write without a review, separated by commas (default: unchanged).")
    )
    groups: str | None = optional_text(
        Input("exemptGroups", "Groups that everyone writes without a review, separated by commas (default: unchanged).")
    )
    covers_ai: bool | None = optional_flag(
        "aiRegistry", "Also protect all other resources of the AI registry (default: unchanged; false at first)."
    )


@endpoint(PUT(*_PATHS), access="administrator", response=bool, statuses=(404,), has_forecast=True)
async def protect_namespace(call: Call, asked: NewProtection) -> Deferred:
    """Demand a review for all changes of the configurations and public prompts of a namespace, or change its terms."""
    context, namespace = call.context, namespace_of(asked.namespace)
    require_user(context, call.request)
    check_key(namespace, "", "")
    if not context.hub.configs.count(namespace) and namespace not in context.state[Reviews].protections:
        context.own(NamespaceService).find(namespace)  # a mistyped id must not pass for a protection
    roles, groups = _read_names(asked.roles), _read_names(asked.groups)
    if asked.covers_ai is None:
        return call.propose(Protect(namespace, roles, groups))
    return call.propose(ProtectWithAi(namespace, roles, groups, asked.covers_ai))


class OneProtection(Parameters):
    namespace: str = _NAMESPACE


@endpoint(DELETE(*_PATHS), access="administrator", response=bool)
def unprotect_namespace(call: Call, asked: OneProtection) -> Deferred:
    """End the protection of a namespace. Return false if it had none. Its requests stay."""
    namespace = namespace_of(asked.namespace)
    check_key(namespace, "", "")
    return call.propose(UnprotectAndAnnounce(Unprotect(namespace), call.request.user or ""), bool)


def _read_names(given: str | None) -> list[str] | None:
    if given is None:
        return None
    names = sorted({each.strip() for each in given.split(",", EXEMPTIONS_COUNT_MAX)} - {""})
    if given.count(",") >= EXEMPTIONS_COUNT_MAX:
        raise ConfigRefused(f"a namespace has at most {EXEMPTIONS_COUNT_MAX} exempt roles, and as many groups")
    for name in names:
        if len(name) > EXEMPTION_CHARACTERS_MAX or "*" in name or " " in name or not name.isprintable():
            limit = f"at most {EXEMPTION_CHARACTERS_MAX} characters, without spaces and patterns"
            raise ConfigRefused(f"{name[:40]!r} is not the name of a role or a group: {limit}")
    return names
