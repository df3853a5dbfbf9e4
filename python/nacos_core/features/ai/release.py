"""Parses and validates a release. These checks need no knowledge of existing servers."""

from typing import Final, NamedTuple

import msgspec

from nacos_core.common.addresses import split_address
from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.domain.ai import server_json
from nacos_core.domain.ai.files import ENDPOINT, RESOURCES, SERVER, TOOLS, Files
from nacos_core.domain.ai.rules import (
    ENDPOINTS_GROUP,
    Reason,
    Refused,
    check_name,
    check_version,
    endpoints_service_name,
)
from nacos_core.features.ai.documents import (
    PARTS,
    Fields,
    RemoteConfig,
    ServiceRef,
    fields_in,
    read_fields,
    read_specification,
    to_json,
    without_nulls,
)

MCP_DOCUMENT_BYTES_MAX: Final = 2 * 1024 * 1024
"""Size of the specification of one version, of its tools, and of its resources."""
MCP_FIELDS_COUNT_MAX: Final = 1000
"""Fields at the top of these documents and of ``remoteServerConfig``, together. Each is copied several times."""


STDIO: Final = "stdio"
"""Protocol of servers that run as local programs."""
HTTP: Final = "http"
"""Protocol of HTTP services that a gateway converts to an MCP server."""

_REMOTE: Final = "remoteServerConfig"
_OF_ANSWERS: Final = frozenset(
    {"namespaceId", "toolSpec", "resourceSpec", "allVersions", "backendEndpoints", "frontendEndpoints"}
)
"""Fields that queries add to a specification. Some clients send them back."""
_OF_ONE_KIND: Final = frozenset({"protocol", "frontProtocol", "localServerConfig", _REMOTE})
"""Fields that lose their meaning when a local program becomes a remote server, or the other way round."""
_TOOL_LISTS: Final = frozenset({"tools", "encryptData"})
"""The plain and the encrypted form of the list of tools."""


class _VersionDetail(msgspec.Struct):
    version: str | None = None
    is_latest: bool | None = None


class _Specification(msgspec.Struct, rename="camel"):
    namespace_id: str | None = None
    id: str | None = None
    name: str | None = None
    protocol: str | None = None
    version: str | None = None
    version_detail: _VersionDetail | None = None
    remote_server_config: RemoteConfig | None = None
    tool_spec: Fields | None = None
    resource_spec: Fields | None = None


class _Endpoint(msgspec.Struct):
    type: str | None = None
    data: dict[str, str | int | None] | None = None


class _Documents(NamedTuple):
    """The parsed documents of a release."""

    asked: _Specification
    """The fields of the specification that the server interprets."""
    fields: Fields
    """All fields of the specification."""
    tools: Fields | None
    resources: Fields | None
    endpoint: _Endpoint | None
    """These three are None if they are missing. The specification may have the tools and the resources instead."""


_read_specification = msgspec.json.Decoder(_Specification).decode
_read_endpoint = msgspec.json.Decoder(_Endpoint | None).decode
_read_optional_fields = msgspec.json.Decoder(Fields | None).decode


class Endpoint(msgspec.Struct, frozen=True):
    """Service with the instances of a server."""

    group: str
    service: str
    transport_protocol: str | None = None
    address: tuple[str, int] | None = None
    """Address of the only instance. None if other clients register the instances."""


class Release(msgspec.Struct, frozen=True):
    """A version of a server, as a client requests it. Its documents contain the fields that were sent as null."""

    namespace: str
    """The namespace that the specification names, usually none. The namespace of the request counts."""
    id: str
    """Empty: use the server with this name, or create one."""
    name: str
    version: str
    is_latest: bool
    """Whether the document declares this version as the latest."""
    fields: Fields
    remote: Fields | None
    """Connection data. None for a local program."""
    tools: Fields
    resources: Fields
    endpoint: Endpoint | None
    """None for a local program, or if none is given."""


def read_release(
    namespace: str,
    specification: bytes,
    tools: bytes,
    endpoint: bytes,
    resources: bytes = b"",
    *,
    name: str = "",
    version: str = "",
    is_merged: bool = False,
) -> Release:
    """Parse the documents. All but the specification may be empty or null. That may be a standard ``server.json``.

    Args:
        name, version: defaults for a specification without them.
        is_merged: the documents may have got stored and added fields, so twice the size is allowed.

    Raises:
        Refused, ParameterRefused: a document or a value is invalid.
    """
    documents = {"serverSpecification": specification, "toolSpecification": tools, "resourceSpecification": resources}
    _check_sizes(documents, 2 * MCP_DOCUMENT_BYTES_MAX if is_merged else MCP_DOCUMENT_BYTES_MAX)
    parsed = _parse(specification, tools, endpoint, resources)
    _check_fields_count(parsed)
    asked = parsed.asked
    name, version = _read_identity(asked, name, version)
    if asked.remote_server_config is not None:
        _check_frontends(namespace, asked.remote_server_config)
    remote, service = None, None
    if (asked.protocol or "").lower() != STDIO:
        remote = fields_in(parsed.fields, _REMOTE)
        service = None if parsed.endpoint is None else _endpoint(namespace, name, version, parsed.endpoint)
    return Release(
        namespace=(asked.namespace_id or "").strip(),
        id=(asked.id or "").strip(),
        name=name,
        version=version,
        is_latest=asked.version_detail is not None and bool(asked.version_detail.is_latest),
        fields=_without(parsed.fields, _OF_ANSWERS),
        remote=remote,
        tools=_choose_document(parsed.tools, asked.tool_spec),
        resources=_choose_document(parsed.resources, asked.resource_spec),
        endpoint=service,
    )


def _check_sizes(documents: dict[str, bytes], bytes_max: int) -> None:
    for parameter, document in documents.items():
        if len(document) > bytes_max:
            text = f"has {len(document)} bytes, at most {bytes_max} are allowed"
            raise Refused(Reason.INVALID, f"parameter `{parameter}` {text}")


def _parse(specification: bytes, tools: bytes, endpoint: bytes, resources: bytes) -> _Documents:
    """Parse the documents. A standard ``server.json`` is converted first, and may supply the endpoint."""
    has_endpoint = endpoint.strip() not in (b"", b"null")
    if server_json.is_standard(specification, has_endpoint=has_endpoint):
        converted = server_json.convert(specification)
        specification = to_json(converted.specification)
        endpoint = endpoint if has_endpoint else to_json(converted.endpoint)
    try:
        return _Documents(
            asked=_read_specification(specification),
            fields=read_fields(specification),
            tools=_read_optional_fields(tools) if tools.strip() else None,
            resources=_read_optional_fields(resources) if resources.strip() else None,
            endpoint=_read_endpoint(endpoint) if endpoint.strip() else None,
        )
    except DECODING_ERRORS as error:
        text = f"serverSpecification or toolSpecification is invalid. Can't be parsed. {error}"
        raise Refused(Reason.INVALID, text) from None


def _check_fields_count(parsed: _Documents) -> None:
    tools, resources = parsed.tools or parsed.asked.tool_spec, parsed.resources or parsed.asked.resource_spec
    parts = parsed.fields, fields_in(parsed.fields, _REMOTE), tools, resources
    if sum(len(each or ()) for each in parts) > MCP_FIELDS_COUNT_MAX:
        raise Refused(Reason.INVALID, f"the specifications have more than {MCP_FIELDS_COUNT_MAX} fields at their top")


def _read_identity(asked: _Specification, default_name: str, default_version: str) -> tuple[str, str]:
    """Return the valid name and version of a release."""
    name = (asked.name or default_name).strip()
    if not name:
        raise Refused(Reason.MISSING, "Required parameter 'serverSpecification.name' type String is not present")
    check_name(name)
    detail = asked.version_detail or _VersionDetail()
    version = (detail.version or asked.version or default_version).strip()
    if not version:
        raise Refused(Reason.INVALID, "Version must be specified in parameter `serverSpecification`")
    check_version(version)
    return name, version


def _choose_document(separate: Fields | None, inside_specification: Fields | None) -> Fields:
    """Prefer a separate document, even an empty one."""
    return (inside_specification or {}) if separate is None else separate


def read_version(specification: bytes) -> str:
    """Return the version that a specification declares; empty if it has none."""
    if server_json.is_standard(specification):
        return server_json.read_version(specification)
    asked = _read_specification(specification)
    return ((asked.version_detail and asked.version_detail.version) or asked.version or "").strip()


def default_endpoint(name: str, version: str) -> Endpoint:
    """Return the default service at which clients register the endpoints of a version."""
    return Endpoint(ENDPOINTS_GROUP, endpoints_service_name(name, version))


def fill_omitted(release: Release, files: Files) -> Release:
    """Return an update of a stored version, with the stored value of each field that the update omits."""
    stored, stored_tools = read_specification(files[SERVER]), read_fields(files.get(TOOLS, b"{}"))
    is_same_kind = ((stored.protocol or "").lower() == STDIO) == (release.remote is None)
    kept = _without(stored.fields, _OF_ANSWERS if is_same_kind else _OF_ANSWERS | _OF_ONE_KIND)
    if not _TOOL_LISTS.isdisjoint(release.tools):
        stored_tools = _without(stored_tools, _TOOL_LISTS | {"specificationType"})
    fields, remote, endpoint = kept | release.fields, release.remote, release.endpoint
    if remote is not None and _REMOTE in without_nulls(fields):
        remote = fields_in(kept, _REMOTE) | remote
    ref = stored.remote.service_ref
    if endpoint is not None and endpoint.transport_protocol is None and ref is not None:
        endpoint = msgspec.structs.replace(endpoint, transport_protocol=ref.transport_protocol)
    tools, resources = stored_tools | release.tools, read_fields(files.get(RESOURCES, b"{}")) | release.resources
    parts = {"tools": tools, "resources": resources, "endpoint": endpoint}
    return msgspec.structs.replace(release, fields=fields, remote=remote, **parts)


def write_files(release: Release, namespace: str) -> Files:
    """Return the files of a release. Its specification refers to the service of its endpoints."""
    files: Files = {}
    if (tools := select_tools(release)) is not None:
        files[TOOLS] = to_json(tools)
    if (resources := without_nulls(release.resources)).keys() & {"resources", "resourceTemplates", "encryptData"}:
        files[RESOURCES] = to_json(resources)
    kept = _without(without_nulls(release.fields), frozenset(field for _, field, _ in PARTS.values()))
    found: dict[str, object] = {"enabled": True, **kept, "name": release.name}
    found["versionDetail"] = {"version": release.version}
    if "version" in found:
        found["version"] = release.version
    found["capabilities"] = [name for name, path in (("TOOL", TOOLS), ("RESOURCE", RESOURCES)) if path in files]
    if release.remote is not None:
        found[_REMOTE] = remote = dict[str, object](without_nulls(release.remote))
        if (endpoint := release.endpoint) is not None:
            remote["serviceRef"] = ServiceRef(namespace, endpoint.group, endpoint.service, endpoint.transport_protocol)
            if endpoint.address is not None:
                data = dict(zip(("address", "port"), endpoint.address, strict=True))
                files[ENDPOINT] = to_json({"data": data | {"transportProtocol": endpoint.transport_protocol}})
    return {SERVER: to_json(found), **files}


def select_tools(release: Release) -> Fields | None:
    """Return the document to store, or None if it has neither tools nor security schemes."""
    fields = without_nulls(release.tools)
    return fields if fields.keys() & {*_TOOL_LISTS, "securitySchemes"} else None


def _without(fields: Fields, names: frozenset[str]) -> Fields:
    return {name: value for name, value in fields.items() if name not in names}


def _endpoint(namespace: str, name: str, version: str, spec: _Endpoint) -> Endpoint:
    data = {key: "" if value is None else str(value).strip() for key, value in (spec.data or {}).items()}
    transport = data.get("transportProtocol") or None
    if (spec.type or "").upper() == "REF":
        missing = [key for key in ("groupName", "serviceName") if not data.get(key)]
        if missing:
            text = "`namespaceId`, `groupName`, `serviceName` should be in remoteServerConfig data if type is `REF`"
            raise Refused(Reason.MISSING, text)
        _check_namespace(namespace, data.get("namespaceId"))
        return Endpoint(data["groupName"], data["serviceName"], transport)
    port = data.get("port", "")
    if not data.get("address") or not (port.isascii() and port.isdigit() and len(port) < 6):
        text = "`address` and `port` should be in endpointSpecification data if type is `DIRECT`"
        raise Refused(Reason.MISSING, text)
    own = default_endpoint(name, version)
    return Endpoint(own.group, own.service, transport, (data["address"], int(port)))


def _check_frontends(namespace: str, remote: RemoteConfig) -> None:
    for each in remote.front_endpoint_config_list or ():
        if isinstance(each.endpoint_data, ServiceRef):
            _check_namespace(namespace, each.endpoint_data.namespace_id)
        elif each.endpoint_type == "DIRECT":
            address_of(each.endpoint_data or "", each.protocol)


def _check_namespace(namespace: str, named: str | None) -> None:
    """Refuse services of other namespaces: endpoints are shown to every client that may read the server."""
    if named and named != namespace:
        text = f"a service of namespace '{named}' cannot be an endpoint of a server in namespace '{namespace}'"
        raise Refused(Reason.INVALID, text)


def address_of(text: str, protocol: str | None) -> tuple[str, int]:
    """Return host and port of a frontend. The default port depends on the protocol.

    Raises:
        Refused: the text is not an address.
    """
    address = text.strip()
    host, colon, port = address.rpartition(":")
    if not colon or "]" in port or (":" in host and not host.startswith("[")):  # the colon belongs to an IPv6 address
        address += ":80" if protocol == HTTP else ":443"
    if (found := split_address(address)) is None:
        raise Refused(Reason.INVALID, f"the endpointData of a frontend is no address: {text!r}")
    return found
