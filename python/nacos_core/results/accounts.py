"""Results about users, roles, permissions and access tokens."""

import msgspec

from nacos_core.results.conversions import Time, Times


class ListedToken(msgspec.Struct):
    """An access token without its secret."""

    name: str
    role: str
    """Empty: it has no permissions, but may read metrics."""
    created: int
    """Milliseconds since 1970."""
    expires: int

    created_at = Time("created")
    expires_at = Time("expires")


class CreatedToken(msgspec.Struct, rename="camel"):
    """A new access token."""

    name: str
    role: str
    expires: int
    """Milliseconds since 1970."""
    access_token: str
    """The secret. It cannot be read again."""

    expires_at = Time("expires")


class User(msgspec.Struct):
    """A user with its roles."""

    name: str = msgspec.field(name="username")
    roles: list[str]


class Right(msgspec.Struct):
    """What a role may do."""

    resource: str
    action: str


class Role(msgspec.Struct):
    """A role with its users and permissions."""

    name: str = msgspec.field(name="role")
    users: list[str]
    permissions: list[Right]


class Permission(msgspec.Struct):
    """A permission with its role."""

    role: str
    resource: str
    action: str


class AccountDetails(msgspec.Struct, rename="camel"):
    """The last uses and the restrictions of accounts. Nacos has none."""

    user_uses: dict[str, int]
    """The last use of each user that has a known one, in milliseconds since 1970."""
    token_uses: dict[str, int]
    disabled_users: list[str]
    role_networks: dict[str, list[str]]
    missing_members: list[str]
    """Addresses of the members that did not answer. They may know later uses."""

    users_used_at = Times("user_uses")
    tokens_used_at = Times("token_uses")
