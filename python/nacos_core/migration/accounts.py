"""Users, roles and permissions of a running server."""

from typing import Any, Final

from nacos_core.client.any_server.model import Accounts
from nacos_core.client.any_server.server import AnyServer
from nacos_core.client.paging import ACCOUNTS
from nacos_core.features.accounts.bcrypt_hashes import is_bcrypt

_AUTH: Final = {3: "/nacos/v3/auth", 1: "/nacos/v1/auth"}
_PAGE_COUNT: Final = 100
_SAME_USER: Final = {"keepOwnership": "true"}
"""The source decides about roles and owners, and the copied AI resources of a user arrive before it does."""


def _path(server: AnyServer, kind: str) -> str:
    return f"{_AUTH[3]}/{kind}" if server.version == 3 else f"{_AUTH[1]}/{kind}s"


def normalize_resource(resource: str) -> str:
    """Return the resource of a permission with the id of the default namespace, which old versions leave empty."""
    return f"public{resource}" if resource.startswith(":") else resource


async def load_accounts(server: AnyServer) -> Accounts:
    """Return users, roles and permissions. Nacos lists password hashes to its administrator; nacos-core does not."""

    async def load(kind: str) -> list[Any]:
        path = _path(server, kind) + ("/list" if server.version == 3 else "")
        return await server.read_list(ACCOUNTS._replace(title=f"{kind}s"), path, {"search": "accurate"}, _PAGE_COUNT)

    return Accounts(
        {str(each["username"]): _read_hash(each) for each in await load("user")},
        [(str(each["role"]), str(each["username"])) for each in await load("role")],
        [
            (str(each["role"]), normalize_resource(str(each["resource"])), str(each["action"]))
            for each in await load("permission")
        ],
        has_all_users=True,
    )


def _read_hash(user: dict[str, object]) -> str:
    stored = str(user.get("password") or "")
    return stored if is_bcrypt(stored) else ""


async def create_user(server: AnyServer, user: str, password: str, password_hash: str) -> None:
    """Create a user with a password, or with the hash of one, which only nacos-core accepts."""
    form = {"username": user} | ({"passwordHash": password_hash} if password_hash else {"password": password})
    await server.admin.request("POST", _path(server, "user"), form | (_SAME_USER if server.is_own else {}))


async def bind_role(server: AnyServer, role: str, user: str) -> None:
    """Give a user a role."""
    await server.admin.request("POST", _path(server, "role"), {"role": role, "username": user})


async def grant(server: AnyServer, role: str, resource: str, action: str) -> None:
    """Grant a permission to a role."""
    if server.version == 1 and resource.startswith("public:"):  # Nacos 2 accepts this id, but it never matches
        resource = resource.removeprefix("public")
    form = {"role": role, "resource": resource, "action": action}
    await server.admin.request("POST", _path(server, "permission"), form)


async def remove(server: AnyServer, kind: str, key: tuple[str, ...]) -> None:
    """Remove a user, the role of a user, or a permission. ``kind`` and ``key`` are those of ``Accounts.keys_of``."""
    path = _path(server, kind.removesuffix("s"))
    if kind != "permissions":
        more = {"role": key[0]} if kind == "roles" else _SAME_USER if server.is_own else {}
        await server.admin.request("DELETE", path, more | {"username": key[-1]})
        return
    role_name, resource, action = key
    # Nacos stores the default namespace as it was given, and confirms the removal of the other spelling, too.
    spellings = [resource]
    if resource.startswith("public:") and not server.is_own:
        spellings.append(resource.removeprefix("public"))
    for spelling in spellings:
        await server.admin.request("DELETE", path, {"role": role_name, "resource": spelling, "action": action})
