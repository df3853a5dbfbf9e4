"""Endpoints of roles and their permissions (protocol/http.md section 4)."""

from typing import Final

import msgspec

from nacos_core.common.diagnostics import refusal
from nacos_core.features.accounts.api.parameters import OPTIONAL_ROLE, OPTIONAL_USER, ROLE, USER, Done, List, apply
from nacos_core.features.accounts.rules import AccountRefused
from nacos_core.features.accounts.service import AccountService
from nacos_core.features.accounts.state import Accounts, Permission
from nacos_core.server import responses
from nacos_core.server.call import Call
from nacos_core.server.endpoint import CONSOLE, DELETE, GET, POST, Variant, endpoint
from nacos_core.server.parameters import ALWAYS, Parameters, flag, text
from nacos_core.server.responses import Page, Reply


class RoleOfUser(msgspec.Struct):
    """A role that a user has."""

    role: str
    username: str


class PermissionOfRole(msgspec.Struct):
    """A permission that a role has."""

    role: str
    resource: str
    action: str


class GrantedRole(Parameters):
    role: str = ROLE
    user: str = USER


@endpoint(
    POST("/nacos/v1/auth/roles", audience=CONSOLE),
    POST("/nacos/v3/auth/role"),
    access="administrator",
    response=str,
    has_forecast=True,
)
async def grant_role(call: Call, asked: GrantedRole) -> Done:
    """Grant a role to a user. A role exists while a user has it."""
    return await apply(call, call.context.own(AccountService).build_bind_role(asked.role, asked.user), "add role ok!")


class RevokedRole(Parameters):
    role: str = ROLE
    user: str = text("username", "Name of the user (default: all users, and the role is deleted).")


@endpoint(
    DELETE("/nacos/v1/auth/roles", audience=CONSOLE),
    DELETE("/nacos/v3/auth/role"),
    access="administrator",
    response=str,
    has_forecast=True,
)
async def revoke_role(call: Call, asked: RevokedRole) -> Done:
    """Revoke a role of a user, or delete the role with its permissions."""
    command = call.context.own(AccountService).build_unbind_role(asked.role, asked.user)
    return await apply(call, command, f"delete role of user {asked.user} ok!")


class ListedRoles(List):
    user: str = OPTIONAL_USER
    role: str = OPTIONAL_ROLE


@endpoint(
    GET("/nacos/v1/auth/roles", audience=CONSOLE),
    GET("/nacos/v3/auth/role/list"),
    access="reader",
    response=Page,
)
def list_roles(call: Call, asked: ListedRoles) -> Page:
    """Return a page of the roles of users."""
    return asked.cut(
        [
            RoleOfUser(role, user)
            for role, user in call.context.state[Accounts].bindings()
            if asked.includes(role, asked.role) and asked.includes(user, asked.user)
        ]
    )


class FoundRoles(Parameters):
    part: str = text("role", "Part of the role name.", required=ALWAYS)


@endpoint(
    GET("/nacos/v1/auth/roles/search", audience=CONSOLE),
    GET("/nacos/v3/auth/role/search"),
    access="reader",
    response=list[str],
)
def find_roles(call: Call, asked: FoundRoles) -> list[str]:
    """Return the names of the roles that contain a text."""
    return list(dict.fromkeys(role for role, _ in call.context.state[Accounts].bindings() if asked.part in role))


_RESOURCE: Final = "`namespace:group:type/name` with the type config or naming. `*` stands for any text, as in dev:*:*."


class OnePermission(Parameters):
    role: str = ROLE
    resource: str = text("resource", _RESOURCE, required=ALWAYS)
    action: str = text(
        "action", "r: read; w: write; rw: both; v: view; u: use secrets; o: override a protection.", required=ALWAYS
    )


class NewPermission(OnePermission):
    creates_role: bool = flag("createRole", "Create the role with this permission. It must not exist yet.")


@endpoint(
    POST("/nacos/v1/auth/permissions", audience=CONSOLE),
    POST("/nacos/v3/auth/permission"),
    access="administrator",
    response=str,
    has_forecast=True,
)
async def grant_permission(call: Call, asked: NewPermission) -> Done:
    """Grant a permission to a role."""
    # The role of a group needs no stored user, so its first permission creates it.
    is_of_group = any(role == asked.role for _, role in call.context.settings.group_roles)
    if asked.creates_role and (is_of_group or call.context.state[Accounts].has_role(asked.role)):
        raise AccountRefused(refusal("name-taken", f"the role '{asked.role}' exists already"))
    command = call.context.own(AccountService).build_grant_permission(
        asked.role, asked.resource, asked.action, creates_role=is_of_group or asked.creates_role
    )
    return await apply(call, command, "add permission ok!")


@endpoint(
    DELETE("/nacos/v1/auth/permissions", audience=CONSOLE),
    DELETE("/nacos/v3/auth/permission"),
    access="administrator",
    response=str,
    has_forecast=True,
)
async def revoke_permission(call: Call, asked: OnePermission) -> Done:
    """Revoke exactly this permission of a role."""
    command = call.context.own(AccountService).build_revoke_permission(asked.role, asked.resource, asked.action)
    return await apply(call, command, "delete permission ok!")


class ListedPermissions(List):
    role: str = OPTIONAL_ROLE


@endpoint(
    GET("/nacos/v1/auth/permissions", audience=CONSOLE, variant=Variant.SEARCH),
    GET("/nacos/v3/auth/permission/list"),
    access="reader",
    response=Page,
)
def list_permissions(call: Call, asked: ListedPermissions) -> Page:
    """Return a page of the permissions of roles."""
    found = [each for each in call.context.state[Accounts].permissions() if asked.includes(each.role, asked.role)]
    return asked.cut([PermissionOfRole(each.role, each.resource, each.action) for each in found])


@endpoint(
    GET("/nacos/v1/auth/permissions", audience=CONSOLE),
    GET("/nacos/v3/auth/permission"),
    access="reader",
    response=bool,
)
def has_permission(call: Call, asked: OnePermission) -> Reply:
    """Return whether a role has a permission, alone or as a part of `rw`."""
    has = call.context.state[Accounts].has_permission
    is_granted = any(has(Permission(asked.role, asked.resource, action)) for action in (asked.action, "rw"))
    # As in Nacos, this is a result in v1, too.
    return Reply(200, responses.JSON, responses.success(is_granted))
