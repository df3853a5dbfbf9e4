"""gRPC requests of the registry of MCP servers, for applications (docs/protocol/grpc.md section 7)."""

from typing import Final

import msgspec

from nacos_core.errors import NacosCoreError
from nacos_core.features.ai.api.changes import build_author, change_server
from nacos_core.features.ai.release import default_endpoint, read_release
from nacos_core.features.ai.rules import McpRefused, Reason, check_name
from nacos_core.features.ai.servers import McpServers
from nacos_core.features.config.rules import check_key
from nacos_core.features.naming.model import Instance, write_instances
from nacos_core.names import DEFAULT_GROUP, namespace_of
from nacos_core.server.authorization import Action, check_whole
from nacos_core.server.grpc_endpoint import GrpcCall, GrpcError, GrpcParameters, grpc_endpoint
from nacos_core.server.grpc_responses import INVALID_PARAMETER, SERVER_ERROR

_VERSION: Final = "_mcp_server_version"
"""Metadata of an endpoint: the version that it offers."""


class OneVersion(GrpcParameters):
    namespace_id: str | None = None
    mcp_name: str | None = None
    version: str | None = None


class ReleasedVersion(OneVersion):
    server_specification: msgspec.Raw = msgspec.Raw(b"")
    tool_specification: msgspec.Raw = msgspec.Raw(b"")
    endpoint_specification: msgspec.Raw = msgspec.Raw(b"")


class ChangedEndpoint(OneVersion):
    type: str | None = None
    address: str | None = None
    port: int | None = None


def _check(call: GrpcCall, action: Action, namespace: str, name: str) -> None:
    """Raise an error unless the names are valid and the user may do this with every server of the namespace."""
    check_key(namespace, "", "")
    check_name(name)
    check_whole(call.context, call.request, action, namespace)


def _read_name(call: GrpcCall, action: Action, asked: OneVersion) -> tuple[str, str]:
    namespace, name = namespace_of(asked.namespace_id), (asked.mcp_name or "").strip()
    _check(call, action, namespace, name)
    if not name:
        raise McpRefused(Reason.MISSING, "parameters `mcpName` can't be empty or null")
    return namespace, name


@grpc_endpoint("QueryMcpServerRequest", "QueryMcpServerResponse", access="permission")
def get_server(call: GrpcCall, asked: OneVersion) -> None:
    """Return a version of an MCP server with its tools and current endpoints, by default the latest."""
    namespace, name = _read_name(call, "r", asked)
    now_ms = call.context.wall_clock()
    found = call.context.own(McpServers).detail(namespace, "", name, asked.version or "", now_ms=now_ms)
    call.answer(mcpServerDetailInfo=found)


@grpc_endpoint("ReleaseMcpServerRequest", "ReleaseMcpServerResponse", access="permission", refused_code=SERVER_ERROR)
def release_server(call: GrpcCall, asked: ReleasedVersion) -> None:
    """Release a version: of a new server, or a new one of an existing server."""
    specification = bytes(asked.server_specification)
    if specification in (b"", b"null"):
        text = "Required parameter 'serverSpecification' type McpServerBasicInfo is not present"
        raise McpRefused(Reason.MISSING, text)
    namespace = namespace_of(asked.namespace_id)
    others = (bytes(asked.tool_specification), bytes(asked.endpoint_specification))
    release = read_release(namespace, specification, *others, name=asked.mcp_name or "")
    _check(call, "w", namespace, release.name)
    if release.remote is not None and release.endpoint is None:
        release = msgspec.structs.replace(release, endpoint=default_endpoint(release.name, release.version))
    author = build_author(call.context, call.request)

    def finish(result: str | Exception) -> None:
        if isinstance(result, Exception):
            call.fail(result)
        else:
            call.answer(mcpId=result)

    change_server(
        call.context, call.request, lambda: call.context.own(McpServers).release(namespace, release, author), finish
    )


@grpc_endpoint("McpServerEndpointRequest", "McpServerEndpointResponse", access="permission")
def change_endpoint(call: GrpcCall, asked: ChangedEndpoint) -> None:
    """Register an endpoint of an MCP server for as long as the connection lasts, or deregister it."""
    namespace, name = _read_name(call, "w", asked)
    try:
        match asked.type:
            case "registerEndpoint":
                _register(call, namespace, name, asked)
            case "deregisterEndpoint":
                _deregister(call, namespace, name, asked)
            case other:
                text = f"parameter `type` should be registerEndpoint or deregisterEndpoint, but was {other}"
                raise McpRefused(Reason.INVALID, text)
    except NacosCoreError:
        raise
    except ValueError as error:  # the registry refuses the address, or the service has instances of the other kind
        raise GrpcError(INVALID_PARAMETER, str(error)) from None
    call.answer(type=asked.type)


def _register(call: GrpcCall, namespace: str, name: str, asked: ChangedEndpoint) -> None:
    key = (namespace, *_service(call, namespace, name, asked.version or ""))
    metadata = {_VERSION: asked.version} if asked.version else {}
    instance = Instance(ip=asked.address or "", port=asked.port or 0, metadata=metadata)
    now_ms = call.context.wall_clock()
    call.context.hub.naming.register(call.request.connection, *key, write_instances([instance]), now_ms)


def _deregister(call: GrpcCall, namespace: str, name: str, asked: ChangedEndpoint) -> None:
    """Deregister the endpoint. Clients do not send its version, so it is searched in the services of all versions."""
    context, request = call.context, call.request
    server = context.own(McpServers).find(namespace, "", name)
    published = context.hub.naming.client_published(request.connection_id) or ()
    address = (namespace, asked.address, asked.port)
    own = {(group, service) for of, group, service, ip, port, _ in published if (of, ip, port) == address}
    versions = [asked.version] if asked.version else [server.latest, *(each.version for each in server.versions)]
    for version in versions if own else ():
        try:
            service = _service(call, namespace, name, version)
        except McpRefused:  # this version has no endpoints
            continue
        if service in own:
            context.hub.naming.deregister(request.connection, namespace, *service, context.wall_clock())
            return


def _service(call: GrpcCall, namespace: str, name: str, version: str) -> tuple[str, str]:
    """Return group and name of the service at which the endpoints of a version register."""
    ref = call.context.own(McpServers).endpoint_service(namespace, name, version)
    return ref.group_name or DEFAULT_GROUP, ref.service_name or ""
