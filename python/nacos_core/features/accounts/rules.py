"""Rules for accounts: names, passwords, permissions and access tokens (protocol/semantics.md section 6)."""

import re
from typing import Final

from nacos_core import limits
from nacos_core.common.diagnostics import refusal
from nacos_core.common.names import ADMINISTRATOR_ROLE as ADMINISTRATOR_ROLE
from nacos_core.common.names import READER_ROLE
from nacos_core.domain.accounts import ADMINISTRATOR
from nacos_core.errors import InvalidParameter
from nacos_core.features.accounts.limits import ACCOUNT_NAME_CHARACTERS_MAX
from nacos_core.system.networks import ANY, parse_networks

NETWORKS_PER_ROLE_MAX: Final = 100
PERMISSION_CHARACTERS_MAX: Final = 1024
"""Maximum length of the resource of a permission: namespace, group and name with their separators."""


BUILT_IN_PERMISSIONS: Final = {READER_ROLE: ("r", "*:*")}
"""Action and resource by role. They cannot be changed."""

_DAY_MS: Final = 86_400_000
_is_name = re.compile(r"[^\s\x00-\x1f\x7f]+").fullmatch


class AccountRefused(InvalidParameter):
    """A user, role or permission is invalid or protected."""


def check_new_user(name: str) -> None:
    """Raise ``AccountRefused`` for an invalid name, or the name of the administrator."""
    _check_name("username", name)
    if name == ADMINISTRATOR:
        text = f"User `{ADMINISTRATOR}` is the administrator: create it with POST /nacos/v3/auth/user/admin"
        raise AccountRefused(refusal("name-taken", text))


def check_password(password: str, characters_min: int = 1) -> None:
    """Raise ``AccountRefused`` for a blank or short password, or one that is too long to log in with."""
    if not password.strip():
        raise AccountRefused("the password is blank")
    if len(password) < characters_min:
        text = f"the password is too short: this server asks for at least {characters_min} characters"
        raise AccountRefused(refusal("password-short", text, count=characters_min))
    if len(password) > limits.CREDENTIAL_CHARACTERS_MAX:
        raise AccountRefused(f"the password is too long, over {limits.CREDENTIAL_CHARACTERS_MAX} characters")


def check_new_role(role: str) -> None:
    """Raise ``AccountRefused`` for an invalid name."""
    _check_name("role", role)


def check_role_removable(role: str, user: str) -> None:
    """Raise ``AccountRefused`` if ``nacos`` would lose the role of administrators. Empty ``user``: all users."""
    if role == ADMINISTRATOR_ROLE and user in ("", ADMINISTRATOR):
        raise AccountRefused(f"role '{ADMINISTRATOR_ROLE}' is not permitted to delete!")


def check_role_changeable(role: str) -> None:
    """Raise ``AccountRefused`` for a role whose permissions are built in."""
    if role in (ADMINISTRATOR_ROLE, READER_ROLE):
        raise AccountRefused(f"the permissions of the role '{role}' cannot be changed: use another role")


def check_new_token(name: str, role: str, expires_ms: int, now_ms: int) -> None:
    """Raise ``AccountRefused`` for an invalid name, role or end of an access token. The role may be empty."""
    _check_name("name", name)
    if role:
        check_new_role(role)
    days = (expires_ms - now_ms) / _DAY_MS
    if not 0 < days <= limits.ACCESS_TOKEN_DAYS_MAX:
        text = (
            f"the end of the token is {days:.1f} days from now, it must be within {limits.ACCESS_TOKEN_DAYS_MAX} days"
        )
        raise AccountRefused(text)


def check_permission(resource: str, action: str) -> None:
    """Raise ``AccountRefused`` for a permission that the core cannot parse."""
    from nacos_core._core import check_grant  # commands load this module without the core

    if len(resource) > PERMISSION_CHARACTERS_MAX:
        raise AccountRefused(f"the resource is too long, over {PERMISSION_CHARACTERS_MAX} characters")
    try:
        check_grant(action, resource)
    except ValueError as error:
        raise AccountRefused(str(error)) from None


def read_networks(text: str) -> str:
    """Return the stored form of a role's networks, which is empty for ``any``. Raise ``AccountRefused``."""
    if text.strip().lower() == ANY:
        return ""
    if text.count(",") >= NETWORKS_PER_ROLE_MAX:
        raise AccountRefused(f"a role may have at most {NETWORKS_PER_ROLE_MAX} networks")
    try:
        networks = parse_networks(text).allowed
    except ValueError as error:
        raise AccountRefused(f"networks {str(error)[:200]}") from None
    if not networks or "%" in text:
        raise AccountRefused(f"name at least one network, without an interface, or {ANY}")
    return ",".join(dict.fromkeys(map(str, networks)))


def _check_name(parameter: str, name: str) -> None:
    if len(name) > ACCOUNT_NAME_CHARACTERS_MAX or not _is_name(name):
        text = f"{parameter} '{name[:ACCOUNT_NAME_CHARACTERS_MAX]}' is not 1 to "
        text = f"{text}{ACCOUNT_NAME_CHARACTERS_MAX} characters without spaces"
        raise AccountRefused(refusal("name-unfit", text, count=ACCOUNT_NAME_CHARACTERS_MAX))
