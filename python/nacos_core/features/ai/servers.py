"""Queries for MCP servers by name or id, and the commands that change them. Every API uses this module."""

from itertools import count
from typing import TYPE_CHECKING

from nacos_core.features.ai import rules, view
from nacos_core.features.ai.changes import Author, Changes, version_not_found
from nacos_core.features.ai.documents import Document, ServerRecord, ServiceRef, find_server, find_specification
from nacos_core.features.ai.release import HTTP, Release
from nacos_core.features.ai.rules import McpRefused, Reason

if TYPE_CHECKING:
    from nacos_core._core import Hub
    from nacos_core.features.ai.index import McpIndex
    from nacos_core.features.config.commands import Transaction


class McpServers:
    """Stored MCP servers, as this node knows them.

    All methods raise ``McpRefused`` for invalid requests, and ``Unreadable`` for invalid stored data.
    """

    def __init__(self, hub: "Hub", index: "McpIndex") -> None:
        self._hub = hub
        self._changes = Changes(hub)
        self.index = index

    def find(self, namespace: str, server_id: str, name: str) -> ServerRecord:
        """Return the server with this id or, if ``server_id`` is empty, with this name."""
        found_id = server_id or self.index.find(namespace, name)
        found = find_server(self._hub, namespace, found_id) if found_id else None
        if found is None:
            text = f"MCP server `{server_id or name}` not found in namespaceId: `{namespace}`"
            raise McpRefused(Reason.ABSENT, text)
        return found

    def detail(self, namespace: str, server_id: str, name: str, version: str, *, now_ms: int) -> Document:
        """Return a version with its tools and endpoints. An empty ``version`` is the latest."""
        server = self.find(namespace, server_id, name)
        version = version or server.latest
        specification = find_specification(self._hub, namespace, server.id, version)
        if specification is None or server.find(version) is None:
            raise version_not_found(server.id, version)
        return view.build_detail(self._hub, server, version, specification, now_ms)

    def entry(self, namespace: str, server_id: str) -> Document | None:
        """Return the entry of a server for lists, or None if it was removed."""
        server = find_server(self._hub, namespace, server_id)
        return None if server is None else view.build_list_entry(server)

    def endpoint_service(self, namespace: str, name: str, version: str) -> ServiceRef:
        """Return the service where clients register endpoints of a version. An empty ``version`` is the latest."""
        server = self.find(namespace, "", name)
        version = version or server.latest
        specification = find_specification(self._hub, namespace, server.id, version)
        if specification is None:
            raise version_not_found(server.id, version)
        ref = specification.remote.service_ref
        if specification.protocol == HTTP:  # clients connect to the gateway instead
            fronts = specification.remote.front_endpoint_config_list or ()
            refs = (each.endpoint_data for each in fronts if each.endpoint_type == "REF")
            ref = next((each for each in refs if isinstance(each, ServiceRef)), None)
        if ref is None or not ref.service_name:
            raise McpRefused(Reason.SERVICE_ABSENT, "The Mcp Server Ref endpoint service not found.")
        return ref

    def create(self, namespace: str, release: Release, author: Author) -> "tuple[str, Transaction]":
        """Build the command that creates a server with its first version. Return the id and the command."""
        if self.index.find(namespace, release.name) is not None:
            text = f"mcp server `{release.name}` has existed, please update it rather than create."
            raise McpRefused(Reason.EXISTS, text)
        if release.id:
            rules.check_id(release.id)
            if self._is_taken(namespace, release.id):
                text = "parameter `serverSpecification.id` conflict with exist mcp server id"
                raise McpRefused(Reason.EXISTS, text)
        ids = (rules.derive_id(namespace, release.name, attempt) for attempt in count())
        server_id = release.id or next(each for each in ids if not self._is_taken(namespace, each))
        server = ServerRecord(namespace, server_id, release.name, "", (), {}, "")
        return server_id, self._changes.put(server, release, is_latest=True, author=author)

    def update(self, namespace: str, release: Release, author: Author, *, is_latest: bool) -> "tuple[str, Transaction]":
        """Build the command that adds or replaces a version of an existing server. Renaming needs the server's id."""
        server = self.find(namespace, release.id, release.name)
        if self.index.find(namespace, release.name) not in (None, server.id):
            text = f"mcp server `{server.id}` cannot be renamed to `{release.name}`: another server has this name"
            raise McpRefused(Reason.EXISTS, text)
        return server.id, self._changes.put(server, release, is_latest=is_latest, author=author)

    def release(self, namespace: str, release: Release, author: Author) -> "tuple[str, Transaction]":
        """Build the command that adds a version, and the server if needed. Existing versions cannot be changed."""
        try:
            server = self.find(namespace, release.id, release.name)
        except McpRefused:
            return self.create(namespace, release, author)
        if server.name != release.name:
            text = f"mcp server `{server.id}` is called `{server.name}`, not `{release.name}`"
            raise McpRefused(Reason.EXISTS, text)
        if server.find(release.version) is not None:
            text = f"Mcp Server {server.name} and target version {release.version} already exist, do not do release"
            raise McpRefused(Reason.VERSION_EXISTS, text)
        return self.update(namespace, release, author, is_latest=release.is_latest)

    def delete(self, namespace: str, server_id: str, name: str, version: str, author: Author) -> "Transaction":
        """Build the command that removes a version, or the whole server if ``version`` is empty."""
        return self._changes.remove(self.find(namespace, server_id, name), version, author=author)

    def _is_taken(self, namespace: str, server_id: str) -> bool:
        return self._hub.configs.get(namespace, rules.VERSIONS_GROUP, rules.versions_data_id(server_id)) is not None
