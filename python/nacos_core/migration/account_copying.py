"""Copies users, their roles and the permissions of roles."""

import base64
from collections.abc import Callable
from functools import partial
from typing import Final

from nacos_core.client.any_server.model import UNTOLD, Accounts, Item, digest_of
from nacos_core.client.any_server.server import AnyServer
from nacos_core.client.errors import NotFound, ServerRefused
from nacos_core.common.names import READER_ROLE
from nacos_core.domain.accounts import ADMINISTRATOR
from nacos_core.features.accounts.rules import ADMINISTRATOR_ROLE
from nacos_core.migration import accounts
from nacos_core.migration.ledger import Ledger
from nacos_core.migration.source import Source
from nacos_core.migration.state import Base

_LDAP_PREFIX: Final = "LDAP_"
"""Nacos stores a placeholder with this prefix for each user of a directory. Its password is ``nacos``."""
_GRANT_ROLE_PREFIX: Final = "__nacos_vis__."
"""Nacos 3.3 stores the grants of a user for AI resources as the permissions of such a role."""
_GRANT_PREFIX: Final = "@@visibility/"
_ANONYMOUS_USER: Final = "__nacos_anonymous__"
_ANONYMOUS_ROLE: Final = "__nacos_anonymous_role__"
_SHOWN_COUNT: Final = 20
_NEW_PASSWORD: Final = "its password was changed on the source since the last run (--overwrite replaces the user)"


class AccountCopier:
    """Copies the accounts that the target lacks."""

    def __init__(
        self,
        source: Source,
        target: AnyServer,
        ledger: Ledger,
        random_bytes: Callable[[int], bytes],
        *,
        with_ldap: bool,
        login: str = "",
    ) -> None:
        self._login = login
        self._source, self._target, self._report = source, target, ledger.report
        self._ledger, self._random_bytes, self._with_ldap = ledger, random_bytes, with_ldap
        self._is_from_nacos = source.kind != "nacos-core"
        self.is_compared = False
        """Both sides have listed their accounts."""
        self.is_source_hidden = False
        """The user of the source is no administrator, so its lists of other objects may be incomplete, too."""

    async def copy(self) -> None:
        """Copy all accounts, and add to the report what cannot be copied."""
        try:
            found = await self._source.accounts()
        except NotFound:
            self._report.note("the source has no list of users, roles and permissions")
            return
        except ServerRefused as error:
            self.is_source_hidden = True
            self._report.add("users", "refused", "all users", f"the source does not list them: {error}")
            return
        try:
            present = await accounts.load_accounts(self._target)
        except ServerRefused as error:
            if found.users.keys() - {ADMINISTRATOR}:
                self._report.add("users", "refused", "all users", f"the target does not list its own: {error}")
            return
        self.is_compared = True
        found = self._leave_out_internal(found)
        await self._copy_users(found, present)
        await self._copy_bindings(found, present)
        await self._copy_permissions(found, present)

    def _leave_out_internal(self, found: Accounts) -> Accounts:
        """Return the accounts without those in which Nacos stores the access to AI resources, and name that access."""
        if not self._is_from_nacos:
            return found
        for role, resource, action in found.permissions:
            if _is_grant(role, resource):
                users = _join([user for each, user in found.bindings if each == role]) or "nobody"
                self._report.note(
                    f"the grant {action} of {resource.removeprefix(_GRANT_PREFIX)} to {users} is not copied: "
                    "give it with `nacos-core ai grant`"
                )
        if _ANONYMOUS_USER in found.users:
            self._report.note(
                f"{_ANONYMOUS_USER} stands for reading AI resources without a login, and is not copied: "
                "give their readers a user or a token"
            )
        return Accounts(
            {user: each for user, each in found.users.items() if user != _ANONYMOUS_USER},
            [(role, user) for role, user in found.bindings if user != _ANONYMOUS_USER and not _is_internal(role)],
            [each for each in found.permissions if not (_is_internal(each[0]) or _is_grant(*each[:2]))],
            found.has_all_users or bool(found.users),
        )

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
                await self._compare_user(user, found, present)
            else:
                usable = password_hash if self._target.is_own else ""
                # Nobody knows the random password, so nobody can log in until an administrator sets another one.
                password = base64.urlsafe_b64encode(self._random_bytes(24)).decode()
                create = partial(accounts.create_user, self._target, user, password, usable)
                item, digest = Item("users", "", (user,)), found.digest_password(user)
                if await self._ledger.copy(item, digest, None, create, written=UNTOLD) == "new" and not usable:
                    without_password.append(user)
        if without_password:
            reason = "the source has no password hashes" if self._target.is_own else "the target takes no hashes"
            names = _join(without_password)
            self._report.note(f"{reason}: set new ones with `nacos-core user password USER` for {names}")

    async def _compare_user(self, user: str, found: Accounts, present: Accounts) -> None:
        """Handle a new password on the source. The target does not tell whether it has a newer one."""
        item, digest = Item("users", "", (user,)), found.digest_password(user)
        base = self._ledger.see(item)
        known = UNTOLD if base is None else base.source_digest or UNTOLD
        if digest == known or UNTOLD in (digest, known) or not self._target.is_own:
            earlier = UNTOLD if base is None else base.target_digest or UNTOLD
            self._ledger.agree(item, digest, present.digest_password(user) if earlier == UNTOLD else earlier)
            return

        async def replace() -> None:  # only a new user takes a hash
            await accounts.remove(self._target, "users", item.key)
            await accounts.create_user(self._target, user, "", found.users[user])
            for role in (role for role, each in present.bindings if each == user):
                await accounts.bind_role(self._target, role, user)

        result, reason = "refused", _NEW_PASSWORD
        if self._ledger.options.overwrites and user != self._login:
            result, reason = await self._ledger.attempt("changed", replace)
        if not reason:
            self._ledger.state.put(item, Base.of_copy(digest, UNTOLD, base))
        self._report.add("users", result, user, reason)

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
            item = Item("roles", "", (role, user))
            name, digest = item.name, digest_of(item.key)
            if (role, user) == (ADMINISTRATOR_ROLE, ADMINISTRATOR) or self._is_placeholder(user):
                continue
            if (role, user) in present.bindings and not found.lacks(user):
                self._ledger.agree(item, digest, digest)
            elif found.lacks(user):  # the role must not go to a namesake on the target
                self._report.note(f"the role {name} is not copied, because the source has no such user")
            elif role == READER_ROLE and self._target.is_own and self._is_from_nacos:
                self._report.add("roles", "refused", name, "here this role reads everything: use another name")
            else:
                await self._ledger.copy(item, digest, None, partial(accounts.bind_role, self._target, role, user))

    async def _copy_permissions(self, found: Accounts, present: Accounts) -> None:
        local = {role for role, user in found.bindings if user in found.users and not self._is_placeholder(user)}
        of_ldap = {role for role, user in found.bindings if self._is_placeholder(user)}
        for permission in found.permissions:
            item, role = Item("permissions", "", permission), permission[0]
            digest, base = digest_of(item.key), self._ledger.see(item)
            grant = partial(accounts.grant, self._target, *permission)
            if permission in present.permissions:
                self._ledger.agree(item, digest, digest)
            elif role == ADMINISTRATOR_ROLE:  # administrators may do everything
                self._report.add("permissions", "equal", item.name)
            elif role in local or base is not None:
                await self._ledger.copy(item, digest, None, grant)
            elif not (reason := (await self._ledger.attempt("new", grant))[1]):
                self._ledger.state.put(item, Base.of_copy(digest, digest, None))
                self._report.add("permissions", "new", item.name)
            elif role in of_ldap:  # a role exists only with a user, or in --group-roles
                reason = f"{reason} Only LDAP users have it: name it in --group-roles of the server, and run again"
                self._report.add("permissions", "refused", item.name, reason)
            else:
                self._report.note(f"the permission {item.name} is not copied, because nobody has this role")


def _is_internal(role: str) -> bool:
    return role == _ANONYMOUS_ROLE or role.startswith(_GRANT_ROLE_PREFIX)


def _is_grant(role: str, resource: str) -> bool:
    return role.startswith(_GRANT_ROLE_PREFIX) or resource.startswith(_GRANT_PREFIX)


def _join(names: list[str]) -> str:
    return ", ".join(names[:_SHOWN_COUNT]) + (" and others" if names[_SHOWN_COUNT:] else "")
