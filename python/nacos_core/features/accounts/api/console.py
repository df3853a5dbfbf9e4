"""All users with their roles and permissions in one response."""

from collections import defaultdict

import msgspec

from nacos_core.features.accounts.state import Accounts
from nacos_core.server.call import Call
from nacos_core.server.endpoint import GET, endpoint


class UserAccount(msgspec.Struct, rename="camel"):
    """A user."""

    username: str
    is_administrator: bool
    """It may do everything."""
    roles: list[str]


class GrantedPermission(msgspec.Struct):
    """A permission without its role."""

    resource: str
    action: str


class RoleAccount(msgspec.Struct):
    """A role with its permissions."""

    role: str
    permissions: list[GrantedPermission]


class AccountsOverview(msgspec.Struct, rename="camel"):
    """All users and roles, by name."""

    users: list[UserAccount]
    roles: list[RoleAccount]
    reserved_roles: list[str]
    """The roles of access tokens, of groups, and those with networks. They may have no user and no permission."""


@endpoint(GET("/nacos/v3/console/accounts"), access="reader", response=AccountsOverview)
def get_accounts(call: Call) -> AccountsOverview:
    """Return all users with their roles, and all roles with their permissions."""
    known = call.context.state[Accounts]
    roles_of: defaultdict[str, list[str]] = defaultdict(list)
    permissions_of: defaultdict[str, list[GrantedPermission]] = defaultdict(list)
    for role, user in known.bindings():
        roles_of[user].append(role)
        permissions_of[role]  # it exists without permissions, too
    for each in known.permissions():
        permissions_of[each.role].append(GrantedPermission(each.resource, each.action))
    of_groups = (role for _, role in call.context.settings.group_roles)
    return AccountsOverview(
        [UserAccount(user, known.is_administrator(user), roles_of[user]) for user in known.users()],
        [RoleAccount(*each) for each in sorted(permissions_of.items())],
        sorted({*(each.role for each in known.tokens if each.role), *of_groups, *known.role_networks()}),
    )
