"""Parses and validates a release. These checks need no knowledge of existing servers."""

from typing import Final

import msgspec

from nacos_core import limits
from nacos_core.errors import DECODING_ERRORS
from nacos_core.mcp.documents import Fields, RemoteConfig, ServiceRef, without_nulls
from nacos_core.mcp.rules import ENDPOINTS_GROUP, McpRefused, Reason, check_name, check_version, endpoints_service_name

STDIO: Final = "stdio"
"""Protocol of servers that run as local programs."""
HTTP: Final = "http"
"""Protocol of HTTP services that a gateway converts to an MCP server."""


class _VersionDetail(msgspec.Struct):
    version: str | None = None
    is_latest: bool | None = None


class _Specification(msgspec.Struct, rename="camel"):
    id: str | None = None
    name: str | None = None
    protocol: str | None = None
    version: str | None = None
    version_detail: _VersionDetail | None = None
    remote_server_config: RemoteConfig | None = None


class _Endpoint(msgspec.Struct):
    type: str | None = None
    data: dict[str, str | int | None] | None = None


_read_fields = msgspec.json.Decoder(Fields).decode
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
    """A version of a server, as a client requests it."""

    id: str
    """Empty: use the server with this name, or create one."""
    name: str
    version: str
    protocol: str | None
    is_latest: bool
    """Whether the document declares this version as the latest."""
    fields: Fields
    remote: Fields | None
    """Connection data. None for a local program."""
    tools: Fields | None
    """None if it has no tools."""
    endpoint: Endpoint | None
    """None for a local program, or if none is given."""


def read_release(namespace: str, specification: bytes, tools: bytes, endpoint: bytes, *, name: str = "") -> Release:
    """Parse the three documents. ``tools`` and ``endpoint`` may be empty or null.

    Args:
        name: default for a specification without a name.

    Raises:
        McpRefused, ParameterRefused: a document or a value is invalid.
    """
    for parameter, document in (("serverSpecification", specification), ("toolSpecification", tools)):
        if len(document) > limits.MCP_DOCUMENT_BYTES_MAX:
            text = f"has {len(document)} bytes, at most {limits.MCP_DOCUMENT_BYTES_MAX} are allowed"
            raise McpRefused(Reason.INVALID, f"parameter `{parameter}` {text}")
    try:
        asked, fields = _read_specification(specification), without_nulls(_read_fields(specification))
        tool_fields = _read_optional_fields(tools) if tools.strip() else None
        spec = _read_endpoint(endpoint) if endpoint.strip() else None
    except DECODING_ERRORS as error:
        text = f"serverSpecification or toolSpecification is invalid. Can't be parsed. {error}"
        raise McpRefused(Reason.INVALID, text) from None
    detail = asked.version_detail or _VersionDetail()
    name, version = (asked.name or name).strip(), (detail.version or asked.version or "").strip()
    if not name:
        text = "Required parameter 'serverSpecification.name' type String is not present"
        raise McpRefused(Reason.MISSING, text)
    check_name(name)
    if not version:
        raise McpRefused(Reason.INVALID, "Version must be specified in parameter `serverSpecification`")
    check_version(version)
    is_local = (asked.protocol or "").lower() == STDIO
    if asked.remote_server_config is not None:
        _check_frontends(namespace, asked.remote_server_config)
    return Release(
        id=(asked.id or "").strip(),
        name=name,
        version=version,
        protocol=asked.protocol,
        is_latest=bool(detail.is_latest),
        fields=fields,
        remote=None if is_local else _fields_in(fields, "remoteServerConfig"),
        tools=_checked_tools(tool_fields),
        endpoint=None if spec is None or is_local else _endpoint(namespace, name, version, spec),
    )


def default_endpoint(name: str, version: str) -> Endpoint:
    """Return the default service at which clients register the endpoints of a version."""
    return Endpoint(ENDPOINTS_GROUP, endpoints_service_name(name, version))


def _fields_in(fields: Fields, name: str) -> Fields:
    return without_nulls(_read_fields(fields[name])) if name in fields else {}


def _checked_tools(fields: Fields | None) -> Fields | None:
    """Return the document, or None if it has neither tools nor security schemes."""
    fields = without_nulls(fields or {})
    return fields if fields.keys() & {"tools", "securitySchemes"} else None


def _endpoint(namespace: str, name: str, version: str, spec: _Endpoint) -> Endpoint:
    data = {key: "" if value is None else str(value).strip() for key, value in (spec.data or {}).items()}
    transport = data.get("transportProtocol") or None
    if (spec.type or "").upper() == "REF":
        missing = [key for key in ("groupName", "serviceName") if not data.get(key)]
        if missing:
            text = "`namespaceId`, `groupName`, `serviceName` should be in remoteServerConfig data if type is `REF`"
            raise McpRefused(Reason.MISSING, text)
        _check_namespace(namespace, data.get("namespaceId"))
        return Endpoint(data["groupName"], data["serviceName"], transport)
    port = data.get("port", "")
    if not data.get("address") or not (port.isascii() and port.isdigit() and len(port) < 6):
        text = "`address` and `port` should be in endpointSpecification data if type is `DIRECT`"
        raise McpRefused(Reason.MISSING, text)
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
        raise McpRefused(Reason.INVALID, text)


def address_of(text: str, protocol: str | None) -> tuple[str, int]:
    """Return host and port of a frontend. The default port depends on the protocol.

    Raises:
        McpRefused: the text is not an address.
    """
    host, colon, port = text.strip().rpartition(":")
    # The last colon may belong to an IPv6 address.
    if not colon or "]" in port or (":" in host and not host.startswith("[")):
        host, port = text.strip(), "80" if protocol == HTTP else "443"
    if not host or not (port.isascii() and port.isdigit() and len(port) < 6 and int(port) < 65536):
        raise McpRefused(Reason.INVALID, f"the endpointData of a frontend is no address: {text!r}")
    return host.strip("[]"), int(port)
