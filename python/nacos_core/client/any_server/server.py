"""A running server of any version: Nacos 1.x, 2.x and 3.x, r-nacos, or nacos-core. Requests that all subjects share.

Nacos 3.2 has only version 3 of the API, Nacos 1.x and 2.x have version 1, and from 2.2 a part of version 2.
"""

from collections.abc import Awaitable, Callable, Iterable, Sequence
from contextlib import suppress
from typing import Any, Final

import anyio
import msgspec

from nacos_core.client.any_server.default_namespace import Tenants
from nacos_core.client.any_server.model import Key, Namespace
from nacos_core.client.errors import NotFound, ServerRefused, Unreachable
from nacos_core.client.http.api import AdminApi
from nacos_core.client.http.configs import ConfigRoutes
from nacos_core.client.http.dialects import V1, V3
from nacos_core.client.http.location import is_before
from nacos_core.client.paging import CONFIGS, Listing, PagedList
from nacos_core.client.servers import DEFAULT_CONTEXT_PATH, DEFAULT_PORT
from nacos_core.client.values import has_values
from nacos_core.common.names import DEFAULT_NAMESPACE, namespace_of

CONCURRENT_COUNT: Final = 8
"""Requests to one server at a time."""
PAGE_COUNT: Final = 500
"""Items of a page. Nacos 1.x and 2.x return up to 500."""

_CONSOLE_PORT: Final = 8080
_NAMESPACE: Final = {3: "/nacos/v3/admin/core/namespace", 1: "/nacos/v1/console/namespaces"}


class AnyServer:
    """A source or a target of a migration."""

    def __init__(
        self, admin: AdminApi, version: int, *, is_own: bool = False, is_rnacos: bool = False, release: str = ""
    ) -> None:
        self.admin = admin
        self.version = version
        """Version of the API that this server understands: 3 or 1."""
        self.release = release
        """Release of a Nacos 1 or 2, such as 2.5.1."""
        self.is_own = is_own
        """This is a nacos-core, which has more endpoints than Nacos."""
        self.is_rnacos = is_rnacos
        """This is an r-nacos, which has only a part of version 1: no attributes, service settings and accounts."""
        self.gives_finished = False
        """Its templates are read as clients get them, with their secrets."""
        self.tenants = Tenants()
        self._has_values: bool | None = None

    async def has_values(self) -> bool:
        """Return whether it has named values. Other servers would store a template as plain text."""
        if self._has_values is None:
            self._has_values = self.is_own and await has_values(self.admin)
        return self._has_values

    @property
    def kind(self) -> str:
        """Return a short description for reports."""
        if self.is_own or self.is_rnacos:
            return "nacos-core" if self.is_own else "r-nacos"
        return "Nacos 3" if self.version == 3 else "Nacos 1 or 2"

    def configs_of(self, namespace: str) -> ConfigRoutes:
        """Return the requests for the configurations of a namespace."""
        return ConfigRoutes(self.admin.in_dialect(V3 if self.version == 3 else V1), namespace)

    async def namespaces(self, *, is_brief: bool = False) -> list[Namespace]:
        """Return all namespaces. The default one has the id ``public`` in all versions.

        Args:
            is_brief: leave out the descriptions that need a request of their own.
        """
        path = f"{_NAMESPACE[3]}/list" if self.version == 3 else _NAMESPACE[1]
        found = await self.admin.request("GET", path, {}) or []
        listed = [
            Namespace(
                namespace_of(each.get("namespace")),
                str(each.get("namespaceShowName") or ""),
                str(each.get("namespaceDesc") or ""),
                int(each.get("configCount") or 0),
            )
            for each in found
        ]
        return listed if is_brief else await run_all(self.describe, listed)

    async def describe(self, namespace: Namespace) -> Namespace:
        """Return a listed namespace with its description, which the lists of Nacos before 2.2 may lack."""
        if namespace.description or namespace.id == DEFAULT_NAMESPACE or not is_before(self.release, 2, 2):
            return namespace
        found = await self.admin.request("GET", _NAMESPACE[1], {"show": "all", "namespaceId": namespace.id})
        return msgspec.structs.replace(namespace, description=str(found.get("namespaceDesc") or ""))

    async def cluster_id(self) -> str:
        """Return the id of a nacos-core cluster. It is empty for other servers, and if the user may not read it."""
        if self.is_own:
            with suppress(ServerRefused):
                overview = await self.admin.request("GET", "/nacos/v3/console/core/cluster/overview", {})
                return str(overview["clusterId"])
        return ""

    async def list_used_namespaces(self) -> set[str]:
        """Return the namespaces that have configurations. Clients can publish to one that nobody has created."""
        if self.is_own:
            path, query = "/nacos/v3/console/cs/config/search", {"namespaceId": "*"}
        else:  # a search with "blur" takes the namespace as a pattern
            path = "/nacos/v3/admin/cs/config/list" if self.version == 3 else "/nacos/v1/cs/configs"
            query = {"search": "blur", "dataId": ""} | self.place("*", "")
        ids = await self.read_list(
            CONFIGS, path, query, PAGE_COUNT, lambda it: it.get("namespaceId") or it.get("tenant")
        )
        return set(map(namespace_of, ids))

    async def count_unlisted(self) -> int | None:
        """Return the number of configurations in namespaces that were never created; None if it is not known."""
        if self.is_own:
            with suppress(ServerRefused):
                found = await self.admin.request("GET", "/nacos/v3/console/cs/quotas", {})
                listed = {each.id for each in await self.namespaces()}
                usages = (
                    each["usage"] for each in found["quotas"] if each["namespace"] in listed and not each["group"]
                )
                return int(found["usage"] - sum(usages))
        return None

    async def create_namespace(self, namespace: Namespace) -> None:
        """Create a namespace with the same id.

        Raises:
            ServerRefused: the server does not accept the id or the name.
        """
        id_name = "namespaceId" if self.version == 3 else "customNamespaceId"
        form = {id_name: namespace.id, "namespaceName": namespace.name or namespace.id}
        form["namespaceDesc"] = namespace.description
        if await self.admin.request("POST", _NAMESPACE[self.version], form) is False:
            raise ServerRefused(f"the server refuses the namespace {namespace.id}", 400)

    async def change_namespace(self, namespace: Namespace) -> None:
        """Set the name and the description of a namespace."""
        names = ("namespaceId", "namespaceName") if self.version == 3 else ("namespace", "namespaceShowName")
        form = {names[0]: namespace.id, names[1]: namespace.name or namespace.id}
        form["namespaceDesc"] = namespace.description
        if await self.admin.request("PUT", _NAMESPACE[self.version], form) is False:
            raise ServerRefused(f"the server refuses the name or the description of {namespace.id}", 400)

    async def remove_namespace(self, id: str) -> None:
        """Remove a namespace, but not its data."""
        if await self.admin.request("DELETE", _NAMESPACE[self.version], {"namespaceId": id}) is False:
            raise ServerRefused(f"the server does not remove the namespace {id}", 400)

    async def correct_kinds(self) -> None:
        """Make the lists of instances tell which are persistent.

        After a change of an instance or a cluster, Nacos 2.0 and 2.1.0 list all instances of that service as ephemeral.
        A request for these metrics rebuilds the lists.
        """
        if self.release.startswith(("2.0.", "2.1.0")):
            with suppress(NotFound):
                await self.admin.request("GET", "/nacos/v1/ns/upgrade/ops/metrics", {"json": "true"})

    def tells_gray(self, name: str) -> bool:
        """Return whether this server returns the gray release with a name."""
        return self.is_own or name == "beta"

    def place(self, namespace: str, group: str | None = None) -> dict[str, str]:
        """Return the parameters for a namespace and a group of configurations, as this version names them."""
        if self.version == 3:
            found = {"namespaceId": namespace}
            return found if group is None else found | {"groupName": group}
        found = {"tenant": "" if namespace == DEFAULT_NAMESPACE else namespace}
        return found if group is None else found | {"group": group}

    def has_two_tenants(self, namespace: str) -> bool:
        """Return whether clients that name this namespace have other configurations than clients that name none."""
        return namespace == DEFAULT_NAMESPACE and is_before(self.release, 2, 5)

    def locate(self, namespace: str, key: Key) -> dict[str, str]:
        """Return the parameters with which a configuration is read."""
        return self.locate_all(namespace, key)[0]

    def locate_all(self, namespace: str, key: Key) -> list[dict[str, str]]:
        """Return the parameters of a configuration for each tenant that has it."""
        found = self.place(namespace, key[0]) | {"dataId": key[1]}
        if self.has_two_tenants(namespace):
            return [found | {"tenant": each} for each in self.tenants.find(key)]
        return [found]

    async def read_list(
        self,
        listing: Listing,
        path: str,
        parameters: dict[str, str],
        size: int = PAGE_COUNT,
        keep: Callable[[Any], Any] | None = None,
        is_enough: Callable[[Sequence[Any]], bool] | None = None,
    ) -> list[Any]:
        """Return the rows of all pages of a list. See ``PagedList``."""
        pages = PagedList(lambda page: self.admin.request("GET", path, parameters | page), listing, size, is_enough)
        return await pages.read(keep)


async def open_server(admin: AdminApi) -> AnyServer:
    """Find out which version a server has.

    Raises:
        Unreachable, AccessDenied, ServerRefused: it does not answer like a Nacos server.
    """
    try:
        return await _probe(admin)
    except (Unreachable, ServerRefused) as error:
        if any(each.http_port == _CONSOLE_PORT for each in admin.servers):
            error.args = (f"{error}; Nacos 3 has its console on port {_CONSOLE_PORT}, and its API on {DEFAULT_PORT}",)
        raise


async def _probe(admin: AdminApi) -> AnyServer:
    try:
        await admin.request("GET", f"{_NAMESPACE[3]}/list", {})
    except NotFound:
        return await _open_version_1(admin)
    except ServerRefused:  # nacos-core also serves users who may not list namespaces
        if not await _is_own(admin):
            raise
        return AnyServer(admin, 3, is_own=True)
    return AnyServer(admin, 3, is_own=await _is_own(admin))


async def _open_version_1(admin: AdminApi) -> AnyServer:
    await admin.request("GET", _NAMESPACE[1], {})
    try:
        state = await admin.request("GET", "/nacos/v1/console/server/state", {})
    except NotFound:
        return AnyServer(admin, 1, is_rnacos=True)
    server = AnyServer(admin, 1, release=str(state.get("version") or ""))
    await server.correct_kinds()
    return server


async def _is_own(admin: AdminApi) -> bool:
    """Return whether a server that has just answered has the front page of nacos-core."""
    # Only paths below /nacos/ follow the context path of an address.
    is_usual = all(each.context_path == DEFAULT_CONTEXT_PATH and not each.may_be_at_root for each in admin.servers)
    paths = ("/nacos", "/nacos/") if is_usual else ("/nacos/",)
    for path in paths:
        try:
            front = await admin.request("GET", path, {}, {"Accept": "application/json"})
        except Unreachable:  # Nacos and proxies redirect to the path with a slash, and Nacos 2 has a web page there
            continue
        except ServerRefused:
            return False
        return isinstance(front, dict) and front.get("name") == "nacos-core"
    return False


async def run_all[Item, Result](
    do: Callable[[Item], Awaitable[Result]], items: Iterable[Item], at_once_count: int = CONCURRENT_COUNT
) -> list[Result]:
    """Call ``do`` for all items, a few at a time, and return the results in the order of the items."""
    waiting = list(enumerate(items))
    waiting.reverse()
    results: dict[int, Result] = {}

    async def work() -> None:
        while waiting:
            number, item = waiting.pop()
            results[number] = await do(item)

    failure: Exception | None = None
    async with anyio.create_task_group() as tasks:

        async def work_until_failure() -> None:
            nonlocal failure
            try:
                await work()
            except Exception as error:
                failure = failure or error  # raised below, because the task group would wrap it
                tasks.cancel_scope.cancel()

        for _ in range(min(at_once_count, len(waiting))):
            tasks.start_soon(work_until_failure)
    if failure is not None:
        raise failure
    return [results[number] for number in sorted(results)]
