"""JSON documents of MCP servers. Unknown fields are kept as they are.

Newer clients write additional fields, and the schemas of tools may contain anything.
"""

from collections.abc import Mapping
from typing import TYPE_CHECKING, Final, TypeAlias

import msgspec

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.domain.ai.files import RESOURCES, SERVER, TOOLS
from nacos_core.domain.ai.rules import (
    RESOURCES_GROUP,
    SPECIFICATIONS_GROUP,
    TOOLS_GROUP,
    VERSIONS_GROUP,
    Unreadable,
    resources_data_id,
    specification_data_id,
    tools_data_id,
)
from nacos_core.features.ai.index import versions_data_id

if TYPE_CHECKING:
    from nacos_core._core import Hub

Fields: TypeAlias = dict[str, msgspec.Raw]
type Document = Mapping[str, object]

to_json = msgspec.json.Encoder().encode
read_fields = msgspec.json.Decoder(Fields).decode

PARTS: Final = {
    TOOLS: (TOOLS_GROUP, "toolsDescriptionRef", tools_data_id),
    RESOURCES: (RESOURCES_GROUP, "resourceDescriptionRef", resources_data_id),
}
"""The optional files with their group, the field of the specification that has their data id, and that id."""
REPEATED_FIELDS: Final = ("versionDetail", "version")
"""A list of versions may repeat one of its entries in these fields. They are not kept."""

_NULL: Final = msgspec.Raw(b"null")
_LISTED: Final = ("name", "protocol", "frontProtocol", "description", "repository", "enabled", "status", "capabilities")
"""Fields of the latest version that lists show."""


class VersionDetail(msgspec.Struct, frozen=True, omit_defaults=True):
    """A version of a server, in the format for clients and gateways."""

    version: str
    release_date: str | None = None
    is_latest: bool | None = None


class ServiceRef(msgspec.Struct, frozen=True, omit_defaults=True, rename="camel"):
    """Reference to a service whose instances are the endpoints."""

    namespace_id: str | None = None
    group_name: str | None = None
    service_name: str | None = None
    transport_protocol: str | None = None


class Frontend(msgspec.Struct, frozen=True, rename="camel"):
    """Public endpoint of a server: a service (REF), an address (DIRECT), or the endpoints of the server itself."""

    protocol: str | None = None
    endpoint_type: str | None = None
    endpoint_data: ServiceRef | str | None = None
    path: str | None = None
    headers: list[dict[str, object]] | None = None


class RemoteConfig(msgspec.Struct, frozen=True, rename="camel"):
    """Connection data of a remote server."""

    service_ref: ServiceRef | None = None
    export_path: str | None = None
    front_endpoint_config_list: list[Frontend] | None = None


class _Versions(msgspec.Struct, rename="camel"):
    name: str
    latest_published_version: str | None = None
    version_details: list[VersionDetail] = []


class _Specification(msgspec.Struct, rename="camel"):
    name: str = ""
    protocol: str | None = None
    remote_server_config: RemoteConfig | None = None


_read_versions = msgspec.json.Decoder(_Versions).decode
_read_specification = msgspec.json.Decoder(_Specification).decode


class ServerRecord(msgspec.Struct, frozen=True):
    """Stored data of a server, for all its versions."""

    namespace: str
    id: str
    name: str
    latest: str
    """Version for clients that request none."""
    versions: tuple[VersionDetail, ...]
    """In order of release."""
    list_fields: Document
    """Other fields that lists show."""

    def find(self, version: str) -> VersionDetail | None:
        """Return a version, or None."""
        return next((each for each in self.versions if each.version == version), None)

    def with_latest(self, version: str) -> ServerRecord:
        """Return a copy with another latest version."""
        versions = tuple(msgspec.structs.replace(each, is_latest=each.version == version) for each in self.versions)
        return msgspec.structs.replace(self, latest=version, versions=versions)

    def document(self) -> Document:
        """Return the document to store."""
        own = {"id": self.id, "name": self.name, "latestPublishedVersion": self.latest, "versionDetails": self.versions}
        return {**self.list_fields, **own}


class Specification(msgspec.Struct, frozen=True):
    """Stored data of one version."""

    fields: Fields
    name: str
    """Name of the server when this version was stored."""
    protocol: str | None
    remote: RemoteConfig


def without_nulls(fields: Fields) -> Fields:
    """Omit null values, as some clients require (protocol/grpc.md section 1.2)."""
    return {name: value for name, value in fields.items() if value != _NULL}


def fields_in(fields: Fields, name: str) -> Fields:
    """Return the fields of the object under ``name``; none if it is absent or null."""
    found = fields.get(name, _NULL)
    return {} if found == _NULL else read_fields(found)


def select_list_fields(specification: Document) -> Document:
    """Return the fields of the latest version that lists show."""
    return {name: specification[name] for name in _LISTED if name in specification}


def find_server(hub: Hub, namespace: str, server_id: str) -> ServerRecord | None:
    """Read the stored data of a server. Raise ``Unreadable`` if it is invalid."""
    config = hub.configs.get(namespace, VERSIONS_GROUP, versions_data_id(server_id))
    if config is None:
        return None
    try:
        return read_server(namespace, server_id, config.content)
    except DECODING_ERRORS as error:
        raise _unreadable(VERSIONS_GROUP, versions_data_id(server_id), error) from None


def read_server(namespace: str, server_id: str, content: bytes) -> ServerRecord:
    """Parse a list of versions. Raise one of ``DECODING_ERRORS`` if it is invalid."""
    fields, stored = without_nulls(read_fields(content)), _read_versions(content)
    names = [each.version for each in stored.version_details]
    latest = stored.latest_published_version
    if latest not in names:
        latest = names[-1] if names else ""
    list_fields = {name: value for name, value in fields.items() if name not in REPEATED_FIELDS}
    versions = tuple(stored.version_details)
    record = ServerRecord(
        namespace, id=server_id, name=stored.name, latest="", versions=versions, list_fields=list_fields
    )
    return record.with_latest(latest)


def read_specification(content: bytes) -> Specification:
    """Parse a valid specification."""
    stored = _read_specification(content)
    remote = stored.remote_server_config or RemoteConfig()
    return Specification(without_nulls(read_fields(content)), stored.name, stored.protocol, remote)


def find_files(hub: Hub, namespace: str, server_id: str, version: str) -> dict[str, bytes]:
    """Return the configurations of a version as files; none if it is absent. Raise ``Unreadable`` if one is invalid."""
    group, data_id = SPECIFICATIONS_GROUP, specification_data_id(server_id, version)
    config = hub.configs.get(namespace, group, data_id)
    if config is None:
        return {}
    files = {SERVER: config.content}
    try:
        _read_specification(config.content)
        fields = without_nulls(read_fields(config.content))
        for path, (group, field, name) in PARTS.items():
            usual = name(server_id, version) if path == RESOURCES else ""  # an update through 0.1.0 drops this field
            data_id = msgspec.json.decode(fields[field], type=str) if field in fields else usual
            if (config := hub.configs.get(namespace, group, data_id)) is not None:
                files[path] = config.content
                read_fields(config.content)
    except DECODING_ERRORS as error:
        raise _unreadable(group, data_id, error) from None
    return files


def _unreadable(group: str, data_id: str, error: Exception) -> Unreadable:
    return Unreadable(f"the configuration {data_id} of group {group} tells nothing of an MCP server: {error}")
