"""Commands that change MCP servers. Each change is one transaction, so readers never see an incomplete release."""

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Final, TypeAlias

import msgspec

from nacos_core import _core, limits
from nacos_core.features.ai.documents import (
    Document,
    ServerRecord,
    ServiceRef,
    Specification,
    Version,
    find_specification,
    find_tools,
    read_fields,
    select_list_fields,
    to_json,
    without_nulls,
)
from nacos_core.features.ai.release import Endpoint, Release, fill_omitted, select_tools
from nacos_core.features.ai.rules import (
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
from nacos_core.features.config.commands import PublishConfig, RemoveConfig, Transaction
from nacos_core.features.naming.changes import (
    Cluster,
    CreateService,
    DeleteService,
    HealthChecker,
    Selector,
    UpdateCluster,
    write_change,
)
from nacos_core.features.naming.commands import ChangeMetadata, DeregisterPersistent, RegisterPersistent
from nacos_core.features.naming.model import DEFAULT_CLUSTER, Instance, write_instances

if TYPE_CHECKING:
    from nacos_core._core import Hub

MCP_VERSIONS_COUNT_MAX: Final = 1000
"""Versions of one server. All of them are stored in one configuration."""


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
        """Build the command that stores a version of a server. An existing version keeps the omitted fields.

        Raises:
            McpRefused: the address of the endpoint is invalid or its service is taken, or there are too many versions.
        """
        namespace, version = server.namespace, release.version
        before = find_specification(self._hub, namespace, server.id, version)
        if before is not None:
            stored_tools = find_tools(self._hub, namespace, before.tools_data_id) if before.tools_data_id else None
            release = fill_omitted(release, before, {} if stored_tools is None else read_fields(stored_tools))
        tools = select_tools(release)
        detail = Version(version, author.date, None)
        known = [each for each in server.versions if each.version != version]
        if len(known) >= MCP_VERSIONS_COUNT_MAX:
            text = f"has {len(known)} versions, the maximum: delete one first"
            raise McpRefused(Reason.INVALID, f"mcp server `{server.name}` {text}")
        place = next((at for at, each in enumerate(server.versions) if each.version == version), len(known))
        server = msgspec.structs.replace(server, versions=(*known[:place], detail, *known[place:]))
        server = server.with_latest(version if is_latest or not known else server.latest)
        specification = _specification(server, release, has_tools=tools is not None)
        if server.latest == version:
            server = msgspec.structs.replace(server, name=release.name, list_fields=select_list_fields(specification))
        tools_id = tools_data_id(server.id, version)
        publications = [self._publication(server, SPECIFICATIONS_GROUP, specification, version, author)]
        others: list[_Other] = []
        if tools is not None:
            publications.append(self._publication(server, TOOLS_GROUP, tools, version, author))
        elif before is not None:
            others.append(RemoveConfig(namespace, TOOLS_GROUP, tools_id, author.user, author.ip))
        publications.append(self._publication(server, VERSIONS_GROUP, server.document(), "", author))
        others += self._endpoints(server, known, before, release.endpoint)
        return _build_transaction(server, publications, others)

    def remove(self, server: ServerRecord, version: str, *, author: Author) -> Transaction:
        """Build the command that removes a version. An empty ``version`` removes all, and the server with them.

        Raises:
            McpRefused: there is no such version.
        """
        gone = [each for each in server.versions if version in ("", each.version)]
        if version and not gone:
            raise version_not_found(server.id, version)
        rest = tuple(each for each in server.versions if each not in gone)
        others: list[_Other] = []
        for each in gone:
            before = find_specification(self._hub, server.namespace, server.id, each.version)
            others += self._endpoints(server, rest, before, None)
            others += [
                RemoveConfig(server.namespace, group, data_id(server.id, each.version), author.user, author.ip)
                for group, data_id in ((SPECIFICATIONS_GROUP, specification_data_id), (TOOLS_GROUP, tools_data_id))
            ]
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
        self, server: ServerRecord, rest: Sequence[Version], before: Specification | None, now: Endpoint | None
    ) -> Iterator[_Other]:
        """Yield the commands that create, update or remove the service for the address of a version.

        A version may refer to any service as its endpoints. Only a service that this module created for this server
        is removed, once no version refers to it.

        Args:
            rest: the other versions, which stay.
        """
        namespace = server.namespace
        own = None if before is None else self._find_own_service(namespace, before)
        is_kept = now is not None and (now.group, now.service) == (ENDPOINTS_GROUP, own)
        if own is not None and not is_kept and not self._is_used(server, rest, own):
            yield from self._deregister(namespace, own, self._list_others(namespace, own, None))
            yield ChangeMetadata(namespace, ENDPOINTS_GROUP, own, write_change(DeleteService()))
        if now is None or now.address is None:
            return
        key, address = (namespace, now.group, now.service), now.address
        instance = write_instances(Instance(ip=address[0], port=address[1], ephemeral=False))
        try:
            _core.Naming.check_persistent(*key, instance)
        except ValueError as error:
            raise McpRefused(Reason.INVALID, str(error)) from None
        others = self._list_others(namespace, now.service, address)
        if is_kept:
            yield from self._deregister(namespace, now.service, others)
        elif others:
            found = f"service `{now.service}` of group {now.group} has the instance {others[0].ip}:{others[0].port}"
            text = f"{found}, which does not belong to this version: deregister it, or refer to the service with REF"
            raise McpRefused(Reason.EXISTS, text)
        else:
            yield ChangeMetadata(*key, write_change(CreateService(False, 0.0, _DIRECT, Selector("none"))))
            yield ChangeMetadata(*key, write_change(UpdateCluster(DEFAULT_CLUSTER, _UNCHECKED)))
        yield RegisterPersistent(*key, instance)

    def _find_own_service(self, namespace: str, stored: Specification) -> str | None:
        """Return the name of the service that a version refers to, if it was created for an address of its server."""
        name = _referred_service(stored)
        if not name.startswith(endpoints_service_name(stored.name, "")):
            return None
        found = self._hub.naming.service_detail(namespace, ENDPOINTS_GROUP, name)
        return name if found is not None and _read_service(found).metadata.items() >= _DIRECT.items() else None

    def _is_used(self, server: ServerRecord, versions: Sequence[Version], service: str) -> bool:
        found = (find_specification(self._hub, server.namespace, server.id, each.version) for each in versions)
        return any(each is not None and _referred_service(each) == service for each in found)

    def _list_others(self, namespace: str, service: str, address: tuple[str, int] | None) -> list[Instance]:
        """Return the persistent instances of a service, except the one at ``address``."""
        instances = _read_instances(self._hub.naming.all_instances(namespace, ENDPOINTS_GROUP, service))
        return [each for each in instances if not each.ephemeral and (each.ip, each.port) != address]

    def _deregister(self, namespace: str, service: str, instances: list[Instance]) -> list[_Other]:
        return [DeregisterPersistent(namespace, ENDPOINTS_GROUP, service, write_instances(each)) for each in instances]


def version_not_found(server_id: str, version: str) -> McpRefused:
    """Build the error for a missing version."""
    return McpRefused(Reason.VERSION_ABSENT, f"mcp server `{server_id}` for version `{version}` not found")


def _referred_service(stored: Specification) -> str:
    """Return the name of the service with the endpoints of a version; empty unless it is in ``ENDPOINTS_GROUP``."""
    ref = stored.remote.service_ref or ServiceRef()
    return (ref.service_name or "") if ref.group_name == ENDPOINTS_GROUP else ""


def _tags(name: str) -> str:
    """Return the tags of a configuration. Nacos finds servers by the tag with their name.

    A longer name than a tag may have gets none, because such a tag would prevent exports and clones.
    """
    of_name = f"mcpServerName={name}"
    return f"{_MARK},{of_name}" if len(of_name) <= limits.CONFIG_TAG_CHARACTERS_MAX else _MARK


def _specification(server: ServerRecord, release: Release, *, has_tools: bool) -> Document:
    """Return the stored document: the fields of the release, with references to its tools and endpoints."""
    found: dict[str, object] = {"enabled": True, **without_nulls(release.fields), "id": server.id, "name": release.name}
    found["versionDetail"] = server.find(release.version)
    found["capabilities"] = ["TOOL"] if has_tools else []
    found.pop("toolsDescriptionRef", None)
    if has_tools:
        found["toolsDescriptionRef"] = tools_data_id(server.id, release.version)
    if release.remote is not None:
        endpoint = release.endpoint
        remote = dict[str, object](without_nulls(release.remote))
        if endpoint is not None:
            transport = endpoint.transport_protocol
            remote["serviceRef"] = ServiceRef(server.namespace, endpoint.group, endpoint.service, transport)
        found["remoteServerConfig"] = remote
    return found


def _build_transaction(server: ServerRecord, publications: list[PublishConfig], others: list[_Other]) -> Transaction:
    data_id = versions_data_id(server.id)
    return Transaction(server.namespace, VERSIONS_GROUP, data_id, server.md5, publications, others)
