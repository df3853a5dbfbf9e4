"""Commands that change MCP servers. Each change is one transaction, so readers never see an incomplete release."""

from collections.abc import Iterator
from typing import TYPE_CHECKING, Final, TypeAlias

import msgspec

from nacos_core import _core, limits
from nacos_core.mcp.documents import (
    Document,
    ServerRecord,
    ServiceRef,
    Specification,
    Version,
    find_specification,
    select_list_fields,
    to_json,
)
from nacos_core.mcp.release import Endpoint, Release
from nacos_core.mcp.rules import (
    ENDPOINTS_GROUP,
    SPECIFICATIONS_GROUP,
    TOOLS_GROUP,
    VERSIONS_GROUP,
    McpRefused,
    Reason,
    endpoints_service_name,
    specification_data_id,
    tools_data_id,
    versions_data_id,
)
from nacos_core.naming.changes import (
    Cluster,
    CreateService,
    DeleteService,
    HealthChecker,
    Selector,
    UpdateCluster,
    write_change,
)
from nacos_core.naming.model import DEFAULT_CLUSTER, Instance, write_instances
from nacos_core.replication.commands import (
    ChangeMetadata,
    DeregisterPersistent,
    PublishConfig,
    RegisterPersistent,
    RemoveConfig,
    Transaction,
)

if TYPE_CHECKING:
    from nacos_core._core import Hub

_Other: TypeAlias = RemoveConfig | ChangeMetadata | RegisterPersistent | DeregisterPersistent

_MARK: Final = "nacos.internal.config=mcp"
_DIRECT: Final = {"__nacos.ai.mcp.service__": "true"}
"""Metadata of the services that this module creates for the address of a server."""
_UNCHECKED: Final = Cluster(HealthChecker("NONE"), 80, True, {})


class _Service(msgspec.Struct):
    metadata: dict[str, str]


_read_service = msgspec.json.Decoder(_Service).decode
_read_instances = msgspec.json.Decoder(list[Instance]).decode


class Author(msgspec.Struct, frozen=True):
    """User, address and time of a change."""

    user: str | None
    ip: str
    date: str
    """In the format of the protocol: ``2026-12-18T01:34:51Z``."""


class Changes:
    """Builder of the commands.

    Args:
        hub: provides the current state.
    """

    def __init__(self, hub: "Hub") -> None:
        self._hub = hub

    def put(self, server: ServerRecord, release: Release, *, is_latest: bool, author: Author) -> Transaction:
        """Build the command that stores a version of a server, and replaces an existing one.

        Raises:
            McpRefused: the address of the endpoint is invalid, or there are too many versions.
        """
        namespace, version = server.namespace, release.version
        before = find_specification(self._hub, namespace, server.id, version)
        detail = Version(version, author.date, None)
        known = [each for each in server.versions if each.version != version]
        if len(known) >= limits.MCP_VERSIONS_COUNT_MAX:
            text = f"has {len(known)} versions, the maximum: delete one first"
            raise McpRefused(Reason.INVALID, f"mcp server `{server.name}` {text}")
        place = next((at for at, each in enumerate(server.versions) if each.version == version), len(known))
        server = msgspec.structs.replace(server, versions=(*known[:place], detail, *known[place:]))
        server = server.with_latest(version if is_latest or not known else server.latest)
        specification = _specification(server, release)
        if server.latest == version:
            server = msgspec.structs.replace(server, name=release.name, list_fields=select_list_fields(specification))
        tools_id = tools_data_id(server.id, version)
        publications = [self._publication(server, SPECIFICATIONS_GROUP, specification, version, author)]
        others: list[_Other] = []
        if release.tools is not None:
            publications.append(self._publication(server, TOOLS_GROUP, release.tools, version, author))
        elif before is not None:
            others.append(RemoveConfig(namespace, TOOLS_GROUP, tools_id, author.user, author.ip))
        publications.append(self._publication(server, VERSIONS_GROUP, server.document(), "", author))
        others += self._endpoints(namespace, version, before, release.endpoint)
        return _build_transaction(server, publications, others)

    def remove(self, server: ServerRecord, version: str, *, author: Author) -> Transaction:
        """Build the command that removes a version. An empty ``version`` removes all, and the server with them.

        Raises:
            McpRefused: there is no such version.
        """
        gone = [each for each in server.versions if version in ("", each.version)]
        if version and not gone:
            raise version_not_found(server.id, version)
        others: list[_Other] = []
        for each in gone:
            before = find_specification(self._hub, server.namespace, server.id, each.version)
            others += self._endpoints(server.namespace, each.version, before, None)
            others += [
                RemoveConfig(server.namespace, group, data_id(server.id, each.version), author.user, author.ip)
                for group, data_id in ((SPECIFICATIONS_GROUP, specification_data_id), (TOOLS_GROUP, tools_data_id))
            ]
        rest = tuple(each for each in server.versions if each not in gone)
        if not rest:
            data_id = versions_data_id(server.id)
            others.append(RemoveConfig(server.namespace, VERSIONS_GROUP, data_id, author.user, author.ip))
            return _build_transaction(server, [], others)
        left = msgspec.structs.replace(server, versions=rest)
        if server.latest == version:
            left = left.with_latest(rest[-1].version)
            before = find_specification(self._hub, server.namespace, server.id, left.latest)
            if before is not None:
                left = msgspec.structs.replace(left, list_fields=select_list_fields(before.fields))
        return _build_transaction(
            server, [self._publication(left, VERSIONS_GROUP, left.document(), "", author)], others
        )

    def _publication(
        self, server: ServerRecord, group: str, document: Document, version: str, author: Author
    ) -> PublishConfig:
        data_ids = {SPECIFICATIONS_GROUP: specification_data_id, TOOLS_GROUP: tools_data_id}
        is_list = group == VERSIONS_GROUP
        return PublishConfig(
            server.namespace,
            group,
            versions_data_id(server.id) if is_list else data_ids[group](server.id, version),
            to_json(document),
            "json",
            application=server.name,
            tags=_tags(server.name) if is_list else _MARK,
            source_user=author.user,
            source_ip=author.ip,
        )

    def _endpoints(
        self, namespace: str, version: str, before: Specification | None, now: Endpoint | None
    ) -> Iterator[_Other]:
        """Yield the commands that create, update or remove the service for the address of a version.

        A version may refer to any service as its endpoints. Only a service that this module created is removed.
        """
        address = None if now is None else now.address
        kept = None if now is None or address is None else now.service
        former = None if before is None else endpoints_service_name(before.name, version)
        if former is not None and former != kept and self._is_direct(namespace, former):
            yield from self._without_instances(namespace, former, None)
            yield ChangeMetadata(namespace, ENDPOINTS_GROUP, former, write_change(DeleteService()))
        if now is None or address is None:
            return
        key = (namespace, now.group, now.service)
        instance = write_instances(Instance(ip=address[0], port=address[1], ephemeral=False))
        try:
            _core.Naming.check_persistent(*key, instance)
        except ValueError as error:
            raise McpRefused(Reason.INVALID, str(error)) from None
        yield from self._without_instances(namespace, now.service, address)
        yield ChangeMetadata(*key, write_change(CreateService(False, 0.0, _DIRECT, Selector("none"))))
        yield ChangeMetadata(*key, write_change(UpdateCluster(DEFAULT_CLUSTER, _UNCHECKED)))
        yield RegisterPersistent(*key, instance)

    def _is_direct(self, namespace: str, service: str) -> bool:
        found = self._hub.naming.service_detail(namespace, ENDPOINTS_GROUP, service)
        return found is not None and _read_service(found).metadata.items() >= _DIRECT.items()

    def _without_instances(self, namespace: str, service: str, kept: tuple[str, int] | None) -> Iterator[_Other]:
        for each in _read_instances(self._hub.naming.all_instances(namespace, ENDPOINTS_GROUP, service)):
            if not each.ephemeral and (each.ip, each.port) != kept:
                yield DeregisterPersistent(namespace, ENDPOINTS_GROUP, service, write_instances(each))


def version_not_found(server_id: str, version: str) -> McpRefused:
    """Build the error for a missing version."""
    return McpRefused(Reason.VERSION_ABSENT, f"mcp server `{server_id}` for version `{version}` not found")


def _tags(name: str) -> str:
    """Return the tags of a configuration. Nacos finds servers by the tag with their name.

    A longer name than a tag may have gets none, because such a tag would prevent exports and clones.
    """
    of_name = f"mcpServerName={name}"
    return f"{_MARK},{of_name}" if len(of_name) <= limits.CONFIG_TAG_CHARACTERS_MAX else _MARK


def _specification(server: ServerRecord, release: Release) -> Document:
    """Return the stored document: the fields of the release, with references to its tools and endpoints."""
    found: dict[str, object] = {"enabled": True, **release.fields, "id": server.id, "name": release.name}
    found["versionDetail"] = server.find(release.version)
    found["capabilities"] = ["TOOL"] if release.tools is not None else []
    found.pop("toolsDescriptionRef", None)
    if release.tools is not None:
        found["toolsDescriptionRef"] = tools_data_id(server.id, release.version)
    if release.remote is not None:
        endpoint = release.endpoint
        remote = dict[str, object](release.remote)
        if endpoint is not None:
            transport = endpoint.transport_protocol
            remote["serviceRef"] = ServiceRef(server.namespace, endpoint.group, endpoint.service, transport)
        found["remoteServerConfig"] = remote
    return found


def _build_transaction(server: ServerRecord, publications: list[PublishConfig], others: list[_Other]) -> Transaction:
    data_id = versions_data_id(server.id)
    return Transaction(server.namespace, VERSIONS_GROUP, data_id, server.md5, publications, others)
