"""Replicated state of the AI registry. It is outside the configurations, so their API cannot reach it."""

from collections.abc import Iterator
from typing import Final

import msgspec

from nacos_core.common.names import Key
from nacos_core.domain.ai.files import Files, Modes
from nacos_core.errors import CommandRefused
from nacos_core.results.ai import Scope, Status

AI_RESOURCES_COUNT_MAX: Final = 20_000
"""Resources of all kinds and namespaces. All members must use the same limits, because they affect the log."""
AI_BYTES_MAX: Final = 256 * 1024 * 1024
"""Their total size, with all versions and files."""
_FILE_BYTES, _VERSION_BYTES = 128, 1024
"""Memory that a file and a version need even if they are empty."""


class ResourceVersion(msgspec.Struct, frozen=True, array_like=True):
    """One version of a resource."""

    name: str
    status: Status
    author: str = ""
    message: str = ""
    created_ms: int = 0
    updated_ms: int = 0
    md5: str = ""
    """Digest of its name and files."""
    attributes: dict[str, str] = {}
    """Small values of its kind."""
    files: Files | None = None
    """Its new files, on their way to the log. None: the stored files stay (``Kind.read_files``)."""

    @property
    def modes(self) -> Modes:
        """The files whose content does not tell whether they are executable."""
        return msgspec.json.decode(self.attributes.get("modes", "{}"), type=Modes)


class Resource(msgspec.Struct, frozen=True, array_like=True):
    """A prompt, skill, agent card, agent spec or MCP server, with all its versions."""

    namespace: str
    kind: str
    name: str
    scope: Scope = "PUBLIC"
    owner: str = ""
    """Empty if it was created without a login."""
    grants: dict[str, str] = {}
    """``r`` or ``rw`` by user."""
    is_enabled: bool = True
    description: str = ""
    tags: tuple[str, ...] = ()
    labels: dict[str, str] = {}
    """Names of versions by label, ``latest`` included."""
    versions: tuple[ResourceVersion, ...] = ()
    """In order of creation."""
    created_ms: int = 0
    updated_ms: int = 0
    attributes: dict[str, str] = {}
    """Small values of its kind."""
    revision: int = 0
    """Rises with every change. 0: it is not stored here."""

    @property
    def key(self) -> Key:
        """Namespace, kind and name."""
        return self.namespace, self.kind, self.name

    @property
    def is_private(self) -> bool:
        """Whether it has no configurations for gateways. One without an owner has them until it gets one."""
        return self.scope == "PRIVATE" and bool(self.owner)

    @property
    def latest(self) -> ResourceVersion | None:
        """The version for clients that ask for none."""
        return self.find(self.labels.get("latest", ""))

    @property
    def draft(self) -> ResourceVersion | None:
        """The only version that may be changed."""
        return next((each for each in self.versions if each.status == "draft"), None)

    @property
    def online(self) -> list[ResourceVersion]:
        """The versions that clients get while it is enabled."""
        return [each for each in self.versions if each.status == "online"]

    def find(self, version: str) -> ResourceVersion | None:
        """Return a version, or None."""
        return next((each for each in self.versions if each.name == version), None)


class SavedResources(msgspec.Struct):
    """The pieces of a snapshot."""

    ai_resources: list[Resource] = []
    ai_files: list[tuple[Key, str, Files]] = []


class Resources:
    """The stored resources, and the files of their versions."""

    saved_type = SavedResources

    def __init__(self) -> None:
        self.restore(SavedResources())

    def __iter__(self) -> Iterator[Resource]:
        return (each for found in self._by_name.values() for each in found.values())

    def get(self, key: Key) -> Resource | None:
        """Return a resource, or None."""
        return self._by_name.get(key[:2], {}).get(key[2])

    def get_by_id(self, namespace: str, id: str) -> Resource | None:
        """Return the resource with this attribute ``id``, or None. Only MCP servers have one."""
        return self._by_id.get((namespace, id))

    def names(self, namespace: str, kind: str) -> list[str]:
        """Return the names of the resources of a kind, in any order."""
        return list(self._by_name.get((namespace, kind), ()))

    def files(self, key: Key, version: str) -> Files:
        """Return the files of a version; none if it is unknown."""
        return self._files.get(key, {}).get(version, {})

    def check(self, key: Key, resource: Resource | None) -> None:
        """Raise ``CommandRefused`` if ``put`` would exceed a limit, or use the name or id of another resource."""
        if resource is None:
            return
        if resource.key != key and self.get(resource.key) is not None:
            raise CommandRefused(f"the name {resource.name} is taken")
        if (other := self.get_by_id(key[0], resource.attributes.get("id", ""))) and other.key != key:
            raise CommandRefused(f"the id {resource.attributes['id']} is taken")
        if key not in self._sizes and len(self._sizes) >= AI_RESOURCES_COUNT_MAX:
            raise CommandRefused(f"the AI registry has {AI_RESOURCES_COUNT_MAX} resources, the maximum: delete one")
        growth = _measure(*self._split(key, resource)) - self._sizes.get(key, 0)
        if growth > 0 and self.size_bytes + growth > AI_BYTES_MAX:
            raise CommandRefused(f"the AI registry may hold {AI_BYTES_MAX} bytes: delete old versions first")

    def put(self, key: Key, resource: Resource | None) -> None:
        """Replace the resource under ``key``, or remove it."""
        parts = None if resource is None else self._split(key, resource)
        if (before := self.get(key)) is not None:
            self._by_id.pop((key[0], before.attributes.get("id", "")), None)
            self.size_bytes -= self._sizes.pop(key)
            del self._files[key], self._by_name[key[:2]][key[2]]
            if not self._by_name[key[:2]]:
                del self._by_name[key[:2]]
        if parts is not None:
            self._add(*parts)

    def save(self) -> SavedResources:
        """Return the state for a snapshot."""
        return SavedResources(list(self), [(key, *each) for key, own in self._files.items() for each in own.items()])

    def restore(self, saved: SavedResources) -> None:
        """Replace the state by that of a snapshot."""
        self._by_name: dict[tuple[str, str], dict[str, Resource]] = {}
        self._by_id: dict[tuple[str, str], Resource] = {}
        self._files: dict[Key, dict[str, Files]] = {}
        self._sizes: dict[Key, int] = {}
        self.size_bytes = 0
        for key, version, files in saved.ai_files:
            self._files.setdefault(key, {})[version] = files
        for each in saved.ai_resources:
            self._add(each, self._files.get(each.key, {}))

    def _split(self, key: Key, resource: Resource) -> tuple[Resource, dict[str, Files]]:
        """Return a resource without files, and the new or stored files of each version."""
        files = {
            each.name: self.files(key, each.name) if each.files is None else each.files for each in resource.versions
        }
        versions = tuple(msgspec.structs.replace(each, files=None) for each in resource.versions)
        return msgspec.structs.replace(resource, versions=versions), files

    def _add(self, resource: Resource, files: dict[str, Files]) -> None:
        key = resource.key
        self._by_name.setdefault(key[:2], {})[resource.name] = resource
        if "id" in resource.attributes:
            self._by_id[key[0], resource.attributes["id"]] = resource
        self._files[key], self._sizes[key] = files, _measure(resource, files)
        self.size_bytes += self._sizes[key]


def _measure(resource: Resource, files: dict[str, Files]) -> int:
    sizes = (_FILE_BYTES + len(path) + len(content) for each in files.values() for path, content in each.items())
    contents = sum(sizes) + _VERSION_BYTES * len(files)
    return contents + len(msgspec.msgpack.encode(msgspec.structs.replace(resource, revision=0)))
