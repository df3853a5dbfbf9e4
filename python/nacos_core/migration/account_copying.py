"""Copies users, their roles and the permissions of roles."""

import base64
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Final, TypeAlias

from nacos_core.client.errors import NotFound, ServerRefused
from nacos_core.features.accounts.identity import ADMINISTRATOR
from nacos_core.features.accounts.rules import ADMINISTRATOR_ROLE
from nacos_core.migration import accounts
from nacos_core.migration.model import Accounts
from nacos_core.migration.report import Report
from nacos_core.migration.server import Server
from nacos_core.migration.source import Source
from nacos_core.names import READER_ROLE

Attempt: TypeAlias = Callable[[str, Callable[[], Awaitable[None]]], Awaitable[tuple[str, str]]]
"""Makes a change unless the run is dry. Returns the given result, or "refused" and the reason."""

_LDAP_PREFIX: Final = "LDAP_"
"""Nacos stores a placeholder with this prefix for each user of a directory. Its password is ``nacos``."""
_SHOWN_COUNT: Final = 20


class AccountCopier:
    """Copies the accounts that the target lacks. It changes no existing one."""

    def __init__(
        self,
        source: Source,
        target: Server,
        report: Report,
        attempt: Attempt,
        random_bytes: Callable[[int], bytes],
        *,
        with_ldap: bool,
    ) -> None:
        self._source, self._target, self._report = source, target, report
        self._attempt, self._random_bytes, self._with_ldap = attempt, random_bytes, with_ldap
        self._is_from_nacos = source.kind != "nacos-core"

    async def copy(self) -> None:
        """Copy all accounts, and add to the report what cannot be copied."""
        try:
            found = await self._source.accounts()
        except NotFound:
            self._report.note("the source has no list of users, roles and permissions")
            return
        except ServerRefused as error:
            self._report.add("users", "refused", "all users", f"the source does not list them: {error}")
            return
        try:
            present = await accounts.load_accounts(self._target)
        except ServerRefused as error:
            if found.users.keys() - {ADMINISTRATOR}:
                self._report.add("users", "refused", "all users", f"the target does not list its own: {error}")
            return
        await self._copy_users(found, present)
        await self._copy_bindings(found, present)
        await self._copy_permissions(found, present)

    def _is_placeholder(self, user: str) -> bool:
        return self._is_from_nacos and user.startswith(_LDAP_PREFIX)

    async def _copy_users(self, found: Accounts, present: Accounts) -> None:
        without_password = []
        for user, password_hash in found.users.items():
            if user == ADMINISTRATOR:
                self._report.note(f"the user {ADMINISTRATOR} keeps the password that it has on the target")
            elif self._is_placeholder(user):
                self._name_placeholder(user, found, present)
            elif user in present.users:
                self._report.add("users", "equal", user)
            else:
                usable = password_hash if self._target.is_own else ""
                if not usable:
                    without_password.append(user)
                # Nobody knows the random password, so nobody can log in until an administrator sets another one.
                password = base64.urlsafe_b64encode(self._random_bytes(24)).decode()
                await self._create("users", user, partial(accounts.create_user, self._target, user, password, usable))
        if without_password:
            reason = "the source has no password hashes" if self._target.is_own else "the target takes no hashes"
            names = _join(without_password)
            self._report.note(f"{reason}: set new ones with `nacos-core user password USER` for {names}")

    def _name_placeholder(self, user: str, found: Accounts, present: Accounts) -> None:
        roles = _join([role for role, each in found.bindings if each == user])
        if user in present.users and self._target.is_own:
            reason = "the target has this placeholder of an LDAP user, perhaps with the password nacos: remove it there"
            self._report.add("users", "refused", user, reason)
        elif roles and self._with_ldap:
            reason = f"it stands for an LDAP user with the roles {roles}: give them to a group with --group-roles"
            self._report.add("users", "refused", user, f"{reason} of the server, then skip such users with --no-ldap")
        else:
            self._report.note(f"{user} stands for an LDAP user and is not copied; its roles: {roles or 'none'}")

    async def _copy_bindings(self, found: Accounts, present: Accounts) -> None:
        for role, user in found.bindings:
            name = f"{role} of {user}"
            if (role, user) == (ADMINISTRATOR_ROLE, ADMINISTRATOR) or self._is_placeholder(user):
                continue
            if (role, user) in present.bindings:
                self._report.add("roles", "equal", name)
            elif found.users and user not in found.users:  # the role must not go to a namesake on the target
                self._report.note(f"the role {name} is not copied, because the source has no such user")
            elif role == READER_ROLE and self._target.is_own and self._is_from_nacos:
                self._report.add("roles", "refused", name, "here this role reads everything: use another name")
            else:
                await self._create("roles", name, partial(accounts.bind_role, self._target, role, user))

    async def _copy_permissions(self, found: Accounts, present: Accounts) -> None:
        local = {role for role, user in found.bindings if user in found.users and not self._is_placeholder(user)}
        of_ldap = {role for role, user in found.bindings if self._is_placeholder(user)}
        for permission in found.permissions:
            name, role = " ".join(permission), permission[0]
            if permission in present.permissions or role == ADMINISTRATOR_ROLE:  # administrators may do everything
                self._report.add("permissions", "equal", name)
                continue
            result, reason = await self._attempt("new", partial(accounts.grant, self._target, *permission))
            if reason and role not in local:  # a role exists only with a user, or in --group-roles
                if role not in of_ldap:
                    self._report.note(f"the permission {name} is not copied, because nobody has this role")
                    continue
                reason = f"{reason} Only LDAP users have it: name it in --group-roles of the server, and run again"
            self._report.add("permissions", result, name, reason)

    async def _create(self, kind: str, name: str, change: Callable[[], Awaitable[None]]) -> None:
        result, reason = await self._attempt("new", change)
        self._report.add(kind, result, name, reason)


def _join(names: list[str]) -> str:
    return ", ".join(names[:_SHOWN_COUNT]) + (" and others" if names[_SHOWN_COUNT:] else "")
