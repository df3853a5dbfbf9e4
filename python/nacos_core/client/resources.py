"""The resources of all kinds in the AI registry of a nacos-core, for ``nacos-core ai`` and ``migrate``."""

import base64
from typing import TYPE_CHECKING, Any, Final

import msgspec

from nacos_core.client.paging import RESOURCES, PagedList

if TYPE_CHECKING:
    from nacos_core.client.http.api import AdminApi

PATH: Final = "/nacos/v3/admin/ai/resources"
PAGE_COUNT: Final = 500


async def list_resources(admin: AdminApi, namespace: str, kind: str = "", part: str = "") -> list[Any]:
    """Return the resources that the user sees, without their versions. Raise ``NotFound`` if there is no registry."""
    query = {"namespaceId": namespace, "resourceType": kind, "name": part}
    return await PagedList(
        lambda page: admin.request("GET", f"{PATH}/list", query | page), RESOURCES, PAGE_COUNT
    ).read()


class RemoteResource:
    """One resource on a server. Methods raise as ``AdminApi.request``."""

    def __init__(self, admin: AdminApi, namespace: str, kind: str, name: str) -> None:
        self._admin, self._name = admin, name
        self._key = {"namespaceId": namespace, "resourceType": kind, "name": name}
        self.modes: dict[str, bool] = {}
        """Whether the files that ``read`` has returned last are executable, as far as the server tells."""

    async def request(self, method: str, path: str = "", **fields: object) -> Any:
        """Send a request about it. Fields that are None are left out, and other values than texts are sent as JSON."""
        texts = {
            name: each if isinstance(each, str) else msgspec.json.encode(each).decode()
            for name, each in fields.items()
            if each is not None
        }
        return await self._admin.request(method, PATH + path, self._key | texts)

    async def read(self, version: str | None = None, label: str | None = None) -> tuple[str, dict[str, bytes]]:
        """Return the name and the files of a version, by default of the latest."""
        found = await self.request("GET", "/version", version=version, label=label)
        self.modes = {each["path"]: each["executable"] for each in found["files"] if "executable" in each}
        return found["version"], {
            each["path"]: base64.b64decode(each["content"])
            if each["encoding"] == "base64"
            else each["content"].encode()
            for each in found["files"]
        }

    async def add(self, files: dict[str, bytes], *, modes: dict[str, bool] | None = None, **fields: object) -> str:
        """Add a version, and return its name. ``modes`` tells by path whether a file is executable."""
        encoded = [  # in a form, base64 is shorter than most texts
            {"path": path, "content": base64.b64encode(content).decode(), "encoding": "base64"}
            | ({"executable": modes[path]} if modes and path in modes else {})
            for path, content in files.items()
        ]
        return str(await self.request("POST", "/version", files=encoded, **fields))

    async def grant(self, user: str, action: str) -> None:
        """Let a user see (``r``) or also change (``rw``) it. An empty action takes the grant back."""
        fields = self._key | {"resourceName": self._name, "username": user, "action": action}
        await self._admin.request("POST" if action else "DELETE", "/nacos/v3/auth/visibility", fields)
