"""Builds the commands that change users, roles, permissions and access tokens."""

import base64
from collections.abc import Callable
from typing import TYPE_CHECKING

from nacos_core import limits
from nacos_core.common.diagnostics import refusal
from nacos_core.common.names import READER_ROLE
from nacos_core.domain.accounts import ADMINISTRATOR, PASSWORD_CHARACTERS_MIN
from nacos_core.errors import Overloaded
from nacos_core.features.accounts import rules
from nacos_core.features.accounts.access_tokens import create_secret, digest_of
from nacos_core.features.accounts.bcrypt_hashes import check_bcrypt
from nacos_core.features.accounts.commands import (
    AddToken,
    BindRole,
    CreateUser,
    ForbidRole,
    PermitRole,
    RemoveToken,
    RemoveUser,
    RotatePassword,
    RotateSigningKey,
    SetAdministrator,
    SetAdministratorPassword,
    SetPassword,
    UnbindRole,
)
from nacos_core.features.accounts.exposure import PrepareAdministrator
from nacos_core.features.accounts.passwords import SALT_BYTES, fingerprint, hash_password, verify_password
from nacos_core.features.accounts.rules import AccountRefused
from nacos_core.features.accounts.state import ADMINISTRATOR_EXISTS, Accounts

if TYPE_CHECKING:
    from nacos_core.system.services import ThreadRunner

_PASSWORD_BYTES = 18


class AccountService:
    """Builder of the commands about users, roles, permissions and access tokens.

    Every method that builds a command raises ``AccountRefused`` if the request is invalid.

    Args:
        run_in_thread: runs password hashing, one call at a time. Each takes up to 16 MiB.
    """

    def __init__(
        self,
        accounts: Accounts,
        random_bytes: Callable[[int], bytes],
        run_in_thread: ThreadRunner,
        password_characters_min: int = 1,
    ) -> None:
        self._password_characters_min = password_characters_min
        self.known = accounts
        """Current accounts."""
        self._random_bytes = random_bytes
        self._run_in_thread = run_in_thread
        self._changing: set[str] = set()
        """Users whose change of their own password is in progress."""

    def generate_password(self) -> str:
        """Return a random password."""
        return base64.urlsafe_b64encode(self._random_bytes(_PASSWORD_BYTES)).decode()

    async def build_create_administrator(self, password: str, *, is_open: bool = False) -> SetAdministrator:
        """Build the command that creates the administrator. ``is_open``: this node has no authentication."""
        if self.known.administrator is not None:
            raise AccountRefused(ADMINISTRATOR_EXISTS)
        rules.check_password(password, self._password_characters_min)
        command = PrepareAdministrator if is_open else SetAdministrator
        return command(ADMINISTRATOR, await self._hash(password), self._create_key(), only_if_none=True)

    async def build_create_user(self, user: str, password: str) -> CreateUser:
        """Build the command that creates a user."""
        rules.check_new_user(user)
        rules.check_password(password, self._password_characters_min)
        if self.known.password_hash(user) is not None:
            raise AccountRefused(refusal("name-taken", f"user '{user}' already exist!"))
        return CreateUser(user, await self._hash(password))

    def build_import_user(self, user: str, password_hash: str) -> CreateUser:
        """Build the command that creates a user with the password hash that Nacos has stored."""
        rules.check_new_user(user)
        check_bcrypt(password_hash)
        return CreateUser(user, password_hash)

    async def build_set_password(self, user: str, password: str) -> SetPassword | SetAdministratorPassword:
        """Build the command with which an administrator sets the password of a user."""
        rules.check_password(password, self._password_characters_min)
        if self.known.is_first_administrator(user):
            password_hash = await self._hash(password)
            return SetAdministratorPassword(user, password_hash, self.known.fingerprint(user), b"", is_final=True)
        if self.known.password_hash(user) is None:
            raise AccountRefused(f"user {user} not exist!")
        return SetPassword(user, await self._hash(password))

    async def build_rotate_password(self, user: str, password: str, until_ms: int) -> RotatePassword:
        """Build the command that sets a password and keeps the old one. The present password only moves the end."""
        rules.check_password(password, self._password_characters_min)
        present = self.known.password_hash(user)
        if present is None:
            raise AccountRefused(f"user {user} not exist!")
        is_present = await self._run_in_thread(verify_password, password, present)
        if not is_present:
            rules.check_password(password, PASSWORD_CHARACTERS_MIN)
        return RotatePassword(
            user, present if is_present else await self._hash(password), fingerprint(present), until_ms
        )

    def build_rotate_key(self, until_ms: int) -> RotateSigningKey:
        """Build the command that replaces the key of tokens."""
        return RotateSigningKey(self._create_key(), until_ms)

    async def build_set_own_password(self, user: str, password: str) -> SetPassword:
        """Build the command with which users change their own password.

        The log refuses it if the administrator sets another password in the meantime.

        Raises:
            Overloaded: a change by this user is in progress. Hashing is expensive, and every user may call this.
        """
        rules.check_password(password, self._password_characters_min)
        old_password_hash = self.known.password_hash(user)
        if old_password_hash is None:
            raise AccountRefused(f"user {user} not exist!")
        if user in self._changing:
            raise Overloaded(f"the password of '{user}' is being changed already, please try again later")
        self._changing.add(user)
        try:
            return SetPassword(user, await self._hash(password), old_password_hash)
        finally:
            self._changing.remove(user)

    def build_remove_user(self, user: str) -> RemoveUser:
        """Build the command that removes a user."""
        if user == ADMINISTRATOR:
            raise AccountRefused(f"cannot delete admin: {user}")
        return RemoveUser(user)

    def build_bind_role(self, role: str, user: str) -> BindRole:
        """Build the command that gives a user a role."""
        rules.check_new_role(role)
        return BindRole(role, user, is_built_in=role == READER_ROLE)

    def build_unbind_role(self, role: str, user: str) -> UnbindRole:
        """Build the command that takes a role from a user. An empty ``user`` removes the role from all users."""
        rules.check_role_removable(role, user)
        return UnbindRole(role, user)

    def build_grant_permission(
        self, role: str, resource: str, action: str, *, creates_role: bool = False
    ) -> PermitRole:
        """Build the command that grants a permission to a role."""
        rules.check_role_changeable(role)
        rules.check_permission(resource, action)
        if creates_role:
            rules.check_new_role(role)
        return PermitRole(role, resource, action, creates_role)

    def build_revoke_permission(self, role: str, resource: str, action: str) -> ForbidRole:
        """Build the command that revokes a permission of a role."""
        return ForbidRole(role, resource, action)

    def build_add_token(self, name: str, role: str, expires_ms: int, now_ms: int) -> tuple[AddToken, str]:
        """Build the command that adds an access token, and return it with the secret, which is not stored."""
        rules.check_new_token(name, role, expires_ms, now_ms)
        secret = create_secret(self._random_bytes)
        return AddToken(name, role, digest_of(secret), expires_ms), secret

    def build_remove_token(self, name: str) -> RemoveToken:
        """Build the command that removes an access token."""
        return RemoveToken(name)

    def _create_key(self) -> bytes:
        return self._random_bytes(limits.KEY_BYTES_MIN)

    async def _hash(self, password: str) -> str:
        return await self._run_in_thread(hash_password, password, self._random_bytes(SALT_BYTES))
