"""All users with their roles and permissions in one response."""

import msgspec

from nacos_core.common.names import ADMINISTRATOR_ROLE, READER_ROLE
from nacos_core.features.accounts.state import Accounts
from nacos_core.server.call import Call
from nacos_core.server.endpoint import GET, endpoint


class UserAccount(msgspec.Struct, rename="camel"):
    """A user."""

    username: str
    is_administrator: bool
    """It may do everything."""
    reads_all: bool
    """It may read everything that an administrator sees."""
    is_disabled: bool
    roles: list[str]
    old_password_until: int | None
    """The end of an old password that still holds, in milliseconds since 1970."""


class GrantedPermission(msgspec.Struct):
    """A permission without its role."""

    resource: str
    action: str


class RoleAccount(msgspec.Struct):
    """A role with its permissions, and all who have it."""

    role: str
    permissions: list[GrantedPermission]
    """The stored ones. Built-in roles need none."""
    users: list[str]
    tokens: list[str]
    groups: list[str]
    """Of an identity provider or a directory."""
    networks: list[str]
    """Its permissions hold only there. Empty: everywhere."""


class AccountsOverview(msgspec.Struct):
    """All users and roles, by name."""

    users: list[UserAccount]
    roles: list[RoleAccount]
    """Also the built-in ones."""


@endpoint(GET("/nacos/v3/console/accounts"), access="reader", response=AccountsOverview)
def get_accounts(call: Call) -> AccountsOverview:
    """Return all users with their roles, and all roles with their permissions, users, tokens and groups."""
    known = call.context.state[Accounts]
    ends = {each.user: each.until for each in known.list_overlaps(call.context.wall_clock())}
    users = {
        name: UserAccount(
            name, known.is_administrator(name), known.may_read_all(name), name in known.disabled, [], ends.get(name)
        )
        for name in known.users()
    }
    roles = {name: RoleAccount(name, [], [], [], [], []) for name in (ADMINISTRATOR_ROLE, READER_ROLE)}

    def find(name: str) -> RoleAccount:
        return roles.setdefault(name, RoleAccount(name, [], [], [], [], []))

    for role, user in known.bindings():
        users[user].roles.append(role)
        find(role).users.append(user)
    for each in known.permissions():
        find(each.role).permissions.append(GrantedPermission(each.resource, each.action))
    for token in known.tokens:
        if token.role:
            find(token.role).tokens.append(token.name)
    for group, role in call.context.settings.group_roles:
        find(role).groups.append(group)
    for role, networks in known.role_networks().items():
        find(role).networks = networks.split(",")
    return AccountsOverview(list(users.values()), [roles[name] for name in sorted(roles)])
