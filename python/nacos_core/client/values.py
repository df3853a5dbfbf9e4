"""Named values and secrets over HTTP (docs/reference/values.md). Nacos has none."""

from collections.abc import Mapping
from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core.client.answers import decode
from nacos_core.client.errors import AccessDenied, NoSuchRoute, NotSupported, ServerRefused, Unreachable
from nacos_core.client.http.confirmation import Declined
from nacos_core.results.values import ChangedValue, NamedValue, Preview, ValueDetails

if TYPE_CHECKING:
    from nacos_core.client.http.api import AdminApi

VALUE_PATH: Final = "/nacos/v3/admin/cs/value"
NO_VALUES: Final = "this server has no named values: it is Nacos"
_PARAMETER_MISSING: Final = 10000


async def has_values(admin: AdminApi) -> bool:
    """Return whether all servers that answer have named values. During an upgrade, only some may have them.

    Raises:
        Unreachable: no server answers.
    """
    failures = []
    for server in admin.servers:
        try:
            # Without a name, the route refuses before it asks for a permission, which `access report` would list.
            await admin.at(server).without_confirmation().request("GET", VALUE_PATH, {})
        except NoSuchRoute:
            return False
        except AccessDenied:  # other servers and proxies may ask for a login before they look at the path
            if await admin.at(server).identify() != "nacos-core":
                raise
        except (Unreachable, Declined) as error:
            failures.append(error)
        except ServerRefused as error:
            if error.code != _PARAMETER_MISSING:
                raise
    if len(failures) == len(admin.servers):
        raise failures[0]
    return True


async def require_values(admin: AdminApi) -> None:
    """Raise ``NotSupported`` if a server would store a template as plain text. Raises also as ``has_values``."""
    if not await has_values(admin):
        raise NotSupported(f"{NO_VALUES}. Its clients would get the references of a template instead of the values")


async def list_values(admin: AdminApi, namespace: str, *, reveals: bool = False) -> list[NamedValue]:
    """Return the values of a namespace and those that are shared with it, as far as the user may see them.

    Args:
        reveals: give plain values without masks. Each caller that stores or compares a text needs this.
    """
    query = {"namespaceId": namespace} | ({"reveal": "true"} if reveals else {})
    return decode(await admin.request("GET", f"{VALUE_PATH}/list", query), list[NamedValue])


async def read_value(admin: AdminApi, namespace: str, name: str) -> ValueDetails:
    """Return a value. Raise ``NotFound`` if it does not exist."""
    return decode(await admin.request("GET", VALUE_PATH, {"namespaceId": namespace, "name": name}), ValueDetails)


async def reveal_value(admin: AdminApi, namespace: str, name: str) -> str:
    """Return the text of a secret. The audit log records this."""
    return str(await admin.request("POST", f"{VALUE_PATH}/reveal", {"namespaceId": namespace, "name": name}))


async def set_value(admin: AdminApi, namespace: str, name: str, fields: Mapping[str, str]) -> ChangedValue:
    """Create or change a value. ``fields`` are further parameters of the API, which are sent in the body."""
    form = {"namespaceId": namespace, "name": name, **fields}
    return decode(await admin.request("POST", VALUE_PATH, form), ChangedValue)


async def remove_value(admin: AdminApi, namespace: str, name: str, fields: Mapping[str, str]) -> ChangedValue:
    """Remove a value. The server refuses this while a template refers to it."""
    query = {"namespaceId": namespace, "name": name, **fields}
    return decode(await admin.request("DELETE", VALUE_PATH, query), ChangedValue)


async def preview(admin: AdminApi, namespace: str, type: str, content: str, values: Mapping[str, str]) -> Preview:
    """Fill in a template without storing it. ``values``, by reference, take the place of the server's plain values."""
    body = {"namespaceId": namespace, "type": type, "content": content, "values": values}
    return decode(await admin.send_json(f"{VALUE_PATH}/preview", {}, msgspec.json.encode(body)), Preview)
