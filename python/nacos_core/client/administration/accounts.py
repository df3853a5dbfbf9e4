"""``client.users``, ``client.roles``, ``client.permissions`` and ``client.tokens``."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from functools import partial
from math import ceil
from typing import Final, Literal

import msgspec

from nacos_core import limits
from nacos_core.client.administration import duplicates
from nacos_core.client.administration.access import NO_OVERLAPS, send_revocation
from nacos_core.client.administration.namespaces import Namespaces
from nacos_core.client.administration.remote import Remote
from nacos_core.client.answers import decode
from nacos_core.client.errors import AccessDenied, NotFound
from nacos_core.client.paging import ACCOUNTS
from nacos_core.common.blocking_methods import FoundPart, blocking, blocking_items
from nacos_core.common.items import Items, one_page
from nacos_core.common.suggestions import guess_of
from nacos_core.common.wording import Parameter
from nacos_core.domain.accounts import OVERLAP_SECONDS
from nacos_core.errors import AlreadyExists
from nacos_core.results.access import Overlap
from nacos_core.results.accounts import CreatedToken, ListedToken, Permission, Right, Role, User
from nacos_core.system.clock import system_wall_clock

type Action = Literal["r", "w", "rw", "v", "u", "o"]

_PATH: Final = "/nacos/v3/auth"
_RIGHTS_OF_APPLICATIONS: Final[tuple[tuple[str, Action], ...]] = (("config", "r"), ("naming", "rw"))
_NO_RESTRICTIONS: Final = "this server can neither disable users nor limit roles: it is Nacos"
_DAY_MS: Final = 86_400_000


class _Named(msgspec.Struct):
    """A user, or one of its roles. Nacos adds the hash of the password, which nobody needs to see."""

    username: str
    role: str = ""


def _iterate[Item](remote: Remote, kind: str, type: type[Item], **filters: str | None) -> Items[Item]:
    path, size = f"{_PATH}/{kind}/list", limits.ACCOUNTS_PAGE_SIZE_MAX
    return remote.pages(path, ACCOUNTS, partial(decode, type=type), size, search="accurate", **filters)


async def _load[Item](remote: Remote, kind: str, type: type[Item], **filters: str) -> list[Item]:
    for name, text in filters.items():
        if not text.strip():  # servers take that for "all"
            raise NotFound(f"there is no {name.removesuffix('name')} with an empty name")
    return [each async for each in _iterate(remote, kind, type, **filters)]


class Users:
    """The people and applications that log in with a password."""

    def __init__(self, remote: Remote) -> None:
        self._remote = remote

    @one_page
    async def list(self) -> Sequence[User]:
        """Iterate over the users with their roles."""
        roles = defaultdict(list)
        for each in await _load(self._remote, "role", _Named):
            roles[each.username].append(each.role)
        return [User(each.username, roles[each.username]) for each in await _load(self._remote, "user", _Named)]

    async def create(self, name: str, password: str, *, application_in: Sequence[str] = ()) -> None:
        """Create a user. It has no permissions until it has a role.

        Args:
            application_in: namespaces in which it may read configurations, register and find services, and take locks.
                It gets a new role with its own name for that.
        """
        namespaces = dict.fromkeys([application_in] if isinstance(application_in, str) else application_in)
        if namespaces:
            await self._check_application(name, namespaces)
        with duplicates.by_nacos_text(f"user '{name}' already exist"):
            await self._remote.send("POST", f"{_PATH}/user", username=name, password=password)
        if namespaces:
            await Roles(self._remote).grant(name, name)
        for namespace in namespaces:
            for kind, action in _RIGHTS_OF_APPLICATIONS:
                await Permissions(self._remote).grant(name, f"{namespace}:*:{kind}/*", action)

    async def _check_application(self, name: str, namespaces: Iterable[str]) -> None:
        known = [each.id async for each in Namespaces(self._remote).list()]
        for each in namespaces:
            if each not in known:
                raise NotFound(f"there is no namespace {each!r}{guess_of(each, known)}")
        if name in [each.name async for each in Roles(self._remote).list()]:
            raise AlreadyExists(f"the user would get the rights of the existing role {name}: choose another name")

    async def remove(self, name: str) -> None:
        """Remove a user, and close its connections."""
        if all(each.username != name for each in await _load(self._remote, "user", _Named, username=name)):
            raise NotFound(f"there is no user {name}")
        await send_revocation(self._remote, "DELETE", f"{_PATH}/user", username=name)
        for each in await _load(self._remote, "role", _Named, username=name):  # Nacos keeps them for a later namesake
            await self._remote.send("DELETE", f"{_PATH}/role", role=each.role, username=name)

    async def disable(self, name: str) -> None:
        """Refuse the logins and tokens of a user, and close its connections. One administrator must remain."""
        await send_revocation(self._remote.lacking(_NO_RESTRICTIONS), "POST", f"{_PATH}/user/disable", username=name)

    async def enable(self, name: str) -> None:
        """Accept a disabled user again."""
        await self._remote.lacking(_NO_RESTRICTIONS).send("POST", f"{_PATH}/user/enable", username=name)

    async def rotate(self, name: str, password: str, *, overlap_seconds: float = OVERLAP_SECONDS) -> Overlap:
        """Change the password of a user, and keep the old one and its logins for a time. A repetition moves the end."""
        return await self._remote.lacking(NO_OVERLAPS).post(
            f"{_PATH}/user/rotate", Overlap, username=name, newPassword=password, overlapSeconds=ceil(overlap_seconds)
        )

    async def retire(self, name: str) -> bool:
        """End the old password of a user and its logins. Return whether there was one."""
        return bool(
            await send_revocation(self._remote.lacking(NO_OVERLAPS), "POST", f"{_PATH}/user/retire", username=name)
        )

    async def set_password(self, name: str, password: str) -> None:
        """Change the password of a user. The old one and its logins end at once; warnings name their clients."""
        admin, remote = self._remote.admin, self._remote.on({})
        try:
            await remote.send("PUT", f"{_PATH}/user", username=name, newPassword=password)
        except AccessDenied as error:
            if admin.login and admin.login.username != name and (kind := await admin.identify()).startswith("Nacos"):
                remedy = t"{kind} may refuse even administrators, so log in with {Parameter('username', name)}"
                raise AccessDenied(t"{error} ({remedy})", error.code) from None
            raise
        remote.conclude(None)


class Roles:
    """The roles, which give their permissions to users and tokens."""

    def __init__(self, remote: Remote) -> None:
        self._remote = remote

    @one_page
    async def list(self) -> Sequence[Role]:
        """Iterate over the roles with their users and permissions."""
        users, rights = defaultdict(list), defaultdict(list)
        for member in await _load(self._remote, "role", _Named):
            users[member.role].append(member.username)
        for each in await _load(self._remote, "permission", Permission):
            rights[each.role].append(Right(each.resource, each.action))
        return [Role(name, users[name], rights[name]) for name in sorted(users.keys() | rights.keys())]

    async def grant(self, role: str, user: str) -> None:
        """Give a user a role, and create the role if necessary."""
        with duplicates.by_nacos_text("already bound to the role"):
            await self._remote.send("POST", f"{_PATH}/role", role=role, username=user)

    async def revoke(self, role: str, user: str) -> None:
        """Take a role from a user."""
        if not await _load(self._remote, "role", _Named, role=role, username=user):
            raise NotFound(f"{user} does not have the role {role}")
        await send_revocation(self._remote, "DELETE", f"{_PATH}/role", role=role, username=user)

    async def limit(self, role: str, *networks: str) -> None:
        """Let the permissions of a role hold only in these networks, such as ``10.0.0.0/8``. ``any`` ends the limit."""
        await send_revocation(
            self._remote.lacking(_NO_RESTRICTIONS),
            "PUT",
            f"{_PATH}/role/networks",
            role=role,
            networks=",".join(networks),
        )

    async def remove(self, role: str) -> None:
        """Take a role from all users, and delete it with its permissions."""
        load_permissions = partial(_load, self._remote, "permission", Permission, role=role)
        if not await _load(self._remote, "role", _Named, role=role) and not await load_permissions():
            raise NotFound(f"there is no role {role}")
        await send_revocation(self._remote, "DELETE", f"{_PATH}/role", role=role)
        for each in await load_permissions():  # Nacos keeps them, and a later role of this name would have them
            await self._remote.send("DELETE", f"{_PATH}/permission", **msgspec.structs.asdict(each))


class Permissions:
    """The permissions of roles. users.md explains resources and actions."""

    def __init__(self, remote: Remote) -> None:
        self._remote = remote

    def list(self, role: str = "") -> Items[Permission]:
        """Iterate over the permissions of all roles, or of one."""
        return _iterate(self._remote, "permission", Permission, role=role or None)

    async def grant(self, role: str, resource: str, action: Action) -> None:
        """Give a role a permission, as in ``grant("shop", "dev:*:*", "rw")``."""
        await self._remote.send("POST", f"{_PATH}/permission", role=role, resource=resource, action=action)

    async def revoke(self, role: str, resource: str, action: Action) -> None:
        """Take exactly this permission from a role."""
        if Permission(role, resource, action) not in [each async for each in self.list(role)]:
            raise NotFound(f"{role} does not have exactly {action} on {resource}")
        await send_revocation(
            self._remote, "DELETE", f"{_PATH}/permission", role=role, resource=resource, action=action
        )


class Tokens:
    """The access tokens of programs, such as scrapers and pipelines."""

    def __init__(self, remote: Remote) -> None:
        self._remote = remote.lacking("this server has no access tokens: it is Nacos")

    def list(self) -> Items[ListedToken]:
        """Iterate over the tokens, without their texts."""
        return _iterate(self._remote, "token", ListedToken)

    async def create(self, name: str, *, days: float, role: str = "") -> CreatedToken:
        """Create a token, whose text cannot be read again. Without a role it can only read metrics."""
        expires_ms = system_wall_clock() + int(days * _DAY_MS)
        async with duplicates.by_list(name, self.list):
            return await self._remote.post(f"{_PATH}/token", CreatedToken, name=name, role=role, expires=expires_ms)

    async def remove(self, name: str) -> None:
        """Remove a token, and close its connections."""
        if name not in [each.name async for each in self.list()]:
            raise NotFound(f"there is no token {name}")
        await send_revocation(self._remote, "DELETE", f"{_PATH}/token", name=name)


class BlockingUsers(FoundPart[Users]):
    """The methods of ``Users`` for any thread."""

    list = blocking_items(Users.list)
    create = blocking(Users.create)
    remove = blocking(Users.remove)
    disable = blocking(Users.disable)
    enable = blocking(Users.enable)
    rotate = blocking(Users.rotate)
    retire = blocking(Users.retire)
    set_password = blocking(Users.set_password)


class BlockingRoles(FoundPart[Roles]):
    """The methods of ``Roles`` for any thread."""

    list = blocking_items(Roles.list)
    grant = blocking(Roles.grant)
    revoke = blocking(Roles.revoke)
    limit = blocking(Roles.limit)
    remove = blocking(Roles.remove)


class BlockingPermissions(FoundPart[Permissions]):
    """The methods of ``Permissions`` for any thread."""

    list = blocking_items(Permissions.list)
    grant = blocking(Permissions.grant)
    revoke = blocking(Permissions.revoke)


class BlockingTokens(FoundPart[Tokens]):
    """The methods of ``Tokens`` for any thread."""

    list = blocking_items(Tokens.list)
    create = blocking(Tokens.create)
    remove = blocking(Tokens.remove)
