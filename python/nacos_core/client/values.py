"""Named values and secrets over HTTP (docs/reference/values.md). Nacos and nacos-core 0.2.0 have none."""

from collections.abc import Mapping
from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core.client.errors import AccessDenied, NoSuchRoute, ServerRefused, Unreachable
from nacos_core.common.names import Key

if TYPE_CHECKING:
    from nacos_core.client.admin import Admin

VALUE_PATH: Final = "/nacos/v3/admin/cs/value"
NO_VALUES: Final = "this server has no named values: it is Nacos, or an older version"


class Value(msgspec.Struct, frozen=True, kw_only=True, rename="camel"):
    """A named value."""

    namespace_id: str
    name: str
    is_secret: bool
    value: str | None
    """None for a secret."""
    shared_with: list[str]
    revision: int
    time: int
    user: str | None
    message: str
    users_count: int
    may_use: bool


class User(msgspec.Struct, frozen=True, kw_only=True, rename="camel"):
    """A template that refers to a value."""

    namespace_id: str
    group_name: str
    data_id: str
    release: str
    """Name of the gray release; empty for the formal version."""
    hidden_by: list[str] = []
    """Gray releases of this formal version that do not refer to the value. Their clients do not get its changes."""

    @property
    def key(self) -> Key:
        """Namespace, group and data id."""
        return self.namespace_id, self.group_name, self.data_id

    @property
    def name(self) -> str:
        """Its name in messages."""
        return "/".join(self.key) + (self.release and f", release {self.release}")


class Version(msgspec.Struct, frozen=True, kw_only=True, rename="camel"):
    """An earlier version of a value."""

    revision: int
    value: str | None
    time: int
    user: str | None
    message: str
    is_removal: bool = False


class Details(msgspec.Struct, frozen=True):
    """A value, the templates that use it as far as the user may view them, and its earlier versions, newest first."""

    value: Value
    users: list[User]
    history: list[Version]


class Changed(msgspec.Struct, frozen=True, rename="camel", omit_defaults=True):
    """The result of a change."""

    apply_id: int | None
    """None for a dry run, and if nothing has changed."""
    users: list[User]
    users_count: int
    warnings: list[str] = []
    change_id: str | None = None
    """None like ``apply_id``, and from servers up to 0.3.0."""


class Reference(msgspec.Struct, frozen=True, kw_only=True, rename="camel"):
    """A value that a template refers to."""

    namespace_id: str
    name: str
    is_secret: bool
    is_missing: bool
    may_use: bool


class Preview(msgspec.Struct, frozen=True):
    """A template that was filled in for a check."""

    content: str | None
    """With masks for secrets; None if ``error`` says why it cannot be filled in."""
    error: str
    references: list[Reference]


async def has_values(admin: "Admin") -> bool:
    """Return whether all servers that answer have named values. During an upgrade, only some may have them.

    Raises:
        Unreachable: no server answers.
    """
    failures = []
    for server in admin.servers:
        try:
            await admin.at(server).request("GET", f"{VALUE_PATH}/list", {})
        except NoSuchRoute:
            return False
        except AccessDenied:  # other servers and proxies may ask for a login before they look at the path
            if await admin.at(server).identify() != "nacos-core":
                raise
        except Unreachable as error:
            failures.append(error)
    if len(failures) == len(admin.servers):
        raise failures[0]
    return True


async def require_values(admin: "Admin") -> None:
    """Raise ``ServerRefused`` if a server would store a template as plain text. Raises also as ``has_values``."""
    if not await has_values(admin):
        raise ServerRefused(f"{NO_VALUES}. Its clients would get the references of a template instead of the values")


async def list_values(admin: "Admin", namespace: str) -> list[Value]:
    """Return the values of a namespace and those that are shared with it, as far as the user may see them."""
    return msgspec.convert(await admin.request("GET", f"{VALUE_PATH}/list", {"namespaceId": namespace}), list[Value])


async def read_value(admin: "Admin", namespace: str, name: str) -> Details:
    """Return a value. Raise ``NotFound`` if it does not exist."""
    return msgspec.convert(await admin.request("GET", VALUE_PATH, {"namespaceId": namespace, "name": name}), Details)


async def reveal_value(admin: "Admin", namespace: str, name: str) -> str:
    """Return the text of a secret. The audit log records this."""
    return str(await admin.request("POST", f"{VALUE_PATH}/reveal", {"namespaceId": namespace, "name": name}))


async def set_value(admin: "Admin", namespace: str, name: str, fields: Mapping[str, str]) -> Changed:
    """Create or change a value. ``fields`` are further parameters of the API, which are sent in the body."""
    form = {"namespaceId": namespace, "name": name, **fields}
    return msgspec.convert(await admin.request("POST", VALUE_PATH, form), Changed)


async def remove_value(admin: "Admin", namespace: str, name: str, fields: Mapping[str, str]) -> Changed:
    """Remove a value. The server refuses this while a template refers to it."""
    query = {"namespaceId": namespace, "name": name, **fields}
    return msgspec.convert(await admin.request("DELETE", VALUE_PATH, query), Changed)


async def preview(admin: "Admin", namespace: str, type: str, content: str, values: Mapping[str, str]) -> Preview:
    """Fill in a template without storing it. ``values``, by reference, take the place of the server's plain values."""
    body = {"namespaceId": namespace, "type": type, "content": content, "values": values}
    return msgspec.convert(await admin.send_json(f"{VALUE_PATH}/preview", {}, msgspec.json.encode(body)), Preview)
