"""Resources of the AI registry as sources tell them, and how running servers are asked for them."""

import hashlib
from collections.abc import Awaitable, Callable, Iterable
from contextlib import suppress
from functools import partial
from typing import Any, Final

import msgspec

from nacos_core.client.any_server.model import Config, Key, Remark
from nacos_core.client.any_server.server import AnyServer, run_all
from nacos_core.client.errors import NotFound, ServerRefused
from nacos_core.client.paging import Listing
from nacos_core.client.resources import RemoteResource, list_resources
from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.domain.ai import rules
from nacos_core.domain.ai.files import RESOURCES, SERVER, TOOLS, Files
from nacos_core.domain.ai.rules import VERSIONS_GROUP
from nacos_core.features.ai import documents, prompts
from nacos_core.features.ai.cards import CARD
from nacos_core.features.ai.index import versions_data_id
from nacos_core.features.ai.package_cards import Card
from nacos_core.features.ai.packages import AGENT_SPEC, SKILL, PackageKind
from nacos_core.migration import resource_keys

KIND: Final = "AI resources"
"""Their line in the report."""
VERSIONS: Final = "AI versions"
"""The kind of their versions in the state file."""
UNREADABLE: Final = (ValueError, LookupError, TypeError, AttributeError, msgspec.MsgspecError)
"""Errors for JSON of a source that does not have the expected shape."""
NEUTRAL_AGENT: Final = "only agents with nothing but an A2A card are supported"

_AI: Final = "/nacos/v3/admin/ai"
_ABSENT: Final = (20004, 50000, 50100)
"""Codes for an absent resource, MCP server and agent."""
_BEFORE_CUTOVER: Final = "before LIFECYCLE_MANAGED cutover"
"""Nacos 3.3 says so until it has converted its MCP servers. Its code for that also stands for other conflicts."""


class ResourceVersion(msgspec.Struct):
    """A version, whose files are loaded when they are needed."""

    name: str
    status: str
    load: Callable[[], Awaitable[Files]]
    author: str | None = None
    message: str | None = None


class Resource(msgspec.Struct):
    """A resource with its versions, the oldest first. None: the source does not tell the setting."""

    kind: str
    name: str
    versions: list[ResourceVersion]
    labels: dict[str, str]
    description: str | None = None
    tags: list[str] | None = None
    scope: str | None = None
    owner: str | None = None
    enabled: bool | None = None
    grants: dict[str, str] | None = None
    server_id: str = ""
    """Of an MCP server of Nacos."""

    @property
    def is_served(self) -> bool:
        """Return whether its online versions are configurations on a nacos-core, too."""
        return self.kind == "mcp" and self.scope != "PRIVATE" and self.enabled is not False

    def storage(self) -> set[Key]:
        """Return the configurations that hold it on the source, as ``resource_keys`` names them."""
        versions = [each.name for each in self.versions]
        if self.kind != "mcp":
            return resource_keys.list_keys(self.kind, self.name, versions)
        if not self.server_id:
            return set()
        if not self.is_served:
            return resource_keys.list_server_keys(self.server_id)
        keys = {key for version in versions for key in mcp_keys(self.server_id, version).values()}
        return keys | {(VERSIONS_GROUP, versions_data_id(self.server_id))}


type Found = list[Resource | Remark]


def mcp_keys(server_id: str, version: str) -> dict[str, Key]:
    """Return the configurations of a version of an MCP server, by the paths of its files."""
    parts = {path: (group, name(server_id, version)) for path, (group, _, name) in documents.PARTS.items()}
    return {SERVER: (rules.SPECIFICATIONS_GROUP, rules.specification_data_id(server_id, version)), **parts}


def normalize_list(config: Config) -> Config:
    """Return the list of an MCP server's versions in one spelling, and any other configuration as it is.

    A node writes that list anew when it gets the settings of the server, so a copy differs from its original.
    """
    if config.group == VERSIONS_GROUP:
        with suppress(*DECODING_ERRORS):
            fields = msgspec.json.decode(config.content, type=dict[str, object])
            kept = {name: each for name, each in fields.items() if name not in documents.REPEATED_FIELDS}
            return msgspec.structs.replace(config, content=msgspec.json.encode(kept, order="sorted").decode())
    return config


def read_tags(value: object) -> list[str]:
    """Return tags from a list, a JSON array or a text with commas."""
    if isinstance(value, str):
        value = msgspec.json.decode(value) if value.lstrip().startswith("[") else value.split(",")
    return [tag for each in msgspec.convert(value or [], list[str]) if (tag := each.strip())]


def write_prompt(found: Any) -> Files:
    """Return the files of a prompt from its JSON."""
    return prompts.write_files(found["template"], msgspec.json.encode(found.get("variables")).decode())


def refuse(namespace: str, kind: str, name: str, reason: object, storage: Iterable[Key] = ()) -> Remark:
    """Return the remark for a resource that cannot be copied."""
    text = str(reason) if isinstance(reason, str | ServerRefused) else f"its data is not understood: {reason!r}"
    return Remark(KIND, f"{namespace}/{kind}/{name}", text, namespace, frozenset(storage))


async def find_resource(remote: RemoteResource) -> Any:
    """Return a resource of a nacos-core; None if it has none."""
    try:
        return await remote.request("GET")
    except ServerRefused as error:
        if error.code in _ABSENT:
            return None
        raise


def digest_resource(found: Any) -> str:
    """Return a digest of a result of ``find_resource``."""
    return hashlib.blake2b(msgspec.json.encode(found, order="sorted"), digest_size=12).hexdigest()


async def load_resources(server: AnyServer, namespace: str) -> tuple[Found, set[str] | None]:
    """Return the resources of a running server that the user sees, and ``_Nacos.server_ids``."""
    if server.version != 3:
        return [], None
    if server.is_own:
        return await _load_own(server, namespace), None
    nacos = _Nacos(server, namespace)
    return await nacos.load(), nacos.server_ids


async def has_mcp_lifecycle(server: AnyServer, namespace: str) -> bool:
    """Return whether a server is a Nacos whose MCP servers are more than their configurations, as since 3.3."""
    if server.is_own or server.version != 3:
        return False
    try:
        await server.admin.request("GET", f"{_AI}/mcp/versions", {"namespaceId": namespace})
    except NotFound:
        return False
    except ServerRefused:  # the route exists, and misses the name
        pass
    return True


async def _load_own(server: AnyServer, namespace: str) -> Found:
    async def load(listed: Any) -> Resource | Remark:
        kind, name = listed["resourceType"], listed["name"]
        remote = RemoteResource(server.admin, namespace, kind, name)

        async def read(version: str) -> Files:
            return (await remote.read(version))[1]

        try:
            found = await remote.request("GET")
        except ServerRefused as error:
            return refuse(namespace, kind, name, error)
        versions = [
            ResourceVersion(
                each["version"], each["status"], partial(read, each["version"]), each["author"], each["message"]
            )
            for each in found["versions"]
        ]
        fields = ("labels", "description", "tags", "scope", "owner", "enabled", "grants")
        return Resource(kind, name, versions, **{field: found[field] for field in fields})

    try:
        return await run_all(load, await list_resources(server.admin, namespace))
    except NotFound:
        return [Remark("", KIND, "the source is older or runs with --ai off: only public MCP servers are copied")]
    except ServerRefused as error:
        return [refuse(namespace, "*", "*", error)]


class _Nacos:
    """The AI registry of a Nacos 3. Each release has more kinds, and tells more about them."""

    def __init__(self, server: AnyServer, namespace: str) -> None:
        self._server, self._namespace = server, namespace
        self._found: Found = []
        self._agents: dict[str, Any] = {}
        """The agents of Nacos 3.3, whatever their protocol."""
        self.server_ids: set[str] | None = None
        """Of the MCP servers that the user sees. None: this release has no private ones."""

    async def load(self) -> Found:
        await self._add("agent", "agents", "agentName", self._note_agent)
        await self._add("agent", "a2a", "name", self._read_agent)
        self._found += [refuse(self._namespace, "agent", name, NEUTRAL_AGENT) for name in self._agents]
        if await has_mcp_lifecycle(self._server, self._namespace):
            self.server_ids = set()
            await self._add("mcp", "mcp", "name", self._read_server)
        await self._add("prompt", "prompt", "promptKey", self._read_prompt)
        await self._add("skill", "skills", "name", partial(self._read_package, SKILL, "skillName"))
        await self._add("agentspec", "agentspecs", "name", partial(self._read_package, AGENT_SPEC, "agentSpecName"))
        return self._found

    async def _get(self, path: str, **query: str) -> Any:
        return await self._server.admin.request("GET", f"{_AI}/{path}", {"namespaceId": self._namespace, **query})

    async def _list(self, path: str, *, key: str = "version", **query: str) -> list[Any]:
        listing = Listing("AI resources", (key, "id"))
        return await self._server.read_list(listing, f"{_AI}/{path}", {"namespaceId": self._namespace, **query}, 100)

    async def _add(self, kind: str, path: str, field: str, read: Callable[[Any], Awaitable[Resource | None]]) -> None:
        async def load(item: Any) -> Resource | Remark | None:
            try:
                return await read(item)
            except (ServerRefused, *UNREADABLE) as error:
                name = str(item.get(field))
                storage = resource_keys.list_unread_keys(kind, name, item.get("id"))
                return refuse(self._namespace, kind, name, error, storage)

        try:
            with suppress(NotFound):  # this release does not have the kind
                self._found += filter(
                    None, await run_all(load, await self._list(f"{path}/list", key=field, search="blur"))
                )
        except ServerRefused as error:
            self._found.append(refuse(self._namespace, kind, "*", error, resource_keys.list_kind_keys(kind)))

    async def _note_agent(self, item: Any) -> None:
        self._agents[item["agentName"]] = item

    async def _read_agent(self, item: Any) -> Resource:
        name = item["name"]

        async def read(version: str) -> Files:
            card = await self._get("a2a", agentName=name, version=version, registrationType="URL")  # without endpoints
            return {CARD: msgspec.json.encode(card | {"registrationType": item.get("registrationType")})}

        names = [each["version"] for each in item["versionDetails"]]
        versions = [ResourceVersion(each, "online", partial(read, each)) for each in names]
        found = Resource("agent", name, versions, {"latest": item["latestPublishedVersion"]})
        if more := self._agents.pop(name, None):
            found.scope, found.owner, found.tags = more.get("scope"), more.get("owner"), read_tags(more.get("tags"))
            found.enabled = more.get("status") != "disable"
            found.labels |= (more.get("versionInfo") or {}).get("labels") or {}
            for each in await self._list("agents/versions", agentName=name):
                if each["version"] not in names or set(each.get("protocols") or ()) - {"a2a"}:
                    reason = f"a running Nacos tells only online cards, and {NEUTRAL_AGENT}"
                    self._found.append(refuse(self._namespace, "agent", f"{name} {each['version']}", reason))
        return found

    async def _read_server(self, item: Any) -> Resource | None:
        get = partial(self._get, "mcp/version", mcpName=item["name"])
        self.server_ids = {*(self.server_ids or ()), item["id"]}

        async def read(version: str) -> Files:
            found = await get(version=version)
            parts = {SERVER: "server", TOOLS: "tool", RESOURCES: "resource"}
            given = {path: found.get(f"{part}Specification") for path, part in parts.items()}
            return {path: msgspec.json.encode(each) for path, each in given.items() if each}

        try:
            versions = _read_versions(await self._list("mcp/versions", mcpName=item["name"]), read)
        except ServerRefused as error:
            if isinstance(error, NotFound) or _BEFORE_CUTOVER in str(error):  # its configurations are all that there is
                return None
            raise
        more = await get(version=versions[-1].name)
        found = Resource("mcp", item["name"], versions, more.get("labels") or {}, server_id=item["id"])
        found.scope, found.owner, found.enabled = more["scope"], more.get("owner"), more["resourceStatus"] != "disable"
        return found

    async def _read_prompt(self, item: Any) -> Resource:
        key = item["promptKey"]

        async def read(version: str) -> Files:
            try:
                return write_prompt(await self._get("prompt/version", promptKey=key, version=version))
            except NotFound:  # Nacos 3.2.0
                return write_prompt(await self._get("prompt/detail", promptKey=key, version=version))

        labels = item.get("labels")
        if labels is None:
            with suppress(NotFound):  # Nacos 3.2.0
                labels = (await self._get("prompt/metadata", promptKey=key)).get("labels")
        versions = _read_versions(await self._list("prompt/versions", promptKey=key), read)
        found = Resource("prompt", key, versions, {"latest": item.get("latestVersion") or "", **(labels or {})})
        found.description, found.tags = item.get("description"), read_tags(item.get("bizTags"))
        found.scope, found.owner = item.get("scope"), item.get("owner")
        return found

    async def _read_package(self, kind: PackageKind, parameter: str, item: Any) -> Resource:
        path, key = f"{kind.name}s", {parameter: item["name"]}

        async def read(version: str) -> Files:
            return msgspec.convert(await self._get(f"{path}/version", version=version, **key), Card).read(kind)

        more = item | {name: value for name, value in (await self._get(path, **key)).items() if value is not None}
        found = Resource(kind.name, item["name"], _read_versions(more["versions"], read), more.get("labels") or {})
        found.description, found.tags = (
            None if kind is SKILL else more.get("description"),
            read_tags(more.get("bizTags")),
        )
        found.scope, found.owner, found.enabled = more.get("scope"), more.get("owner"), more.get("enable")
        return found


def _read_versions(items: list[Any], read: Callable[[str], Awaitable[Files]]) -> list[ResourceVersion]:
    return [
        ResourceVersion(
            each["version"],
            each.get("status") or "online",
            partial(read, each["version"]),
            each.get("author") or each.get("srcUser"),
            each.get("commitMsg") or each.get("description"),
        )
        for each in sorted(items, key=lambda each: each.get("createTime") or each.get("gmtModified") or 0)
    ]
