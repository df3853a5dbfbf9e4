"""gRPC requests for MCP servers, for applications (protocol/grpc.md section 7)."""

import msgspec

from nacos_core.common.names import namespace_of
from nacos_core.domain.ai.rules import Reason, Refused
from nacos_core.features.ai import lifecycle, servers
from nacos_core.features.ai.api.endpoints import Address, find_registered, register, select_service
from nacos_core.features.ai.api.servers import Server
from nacos_core.features.ai.kind import Actor
from nacos_core.features.ai.release import read_release
from nacos_core.features.ai.servers import MCP, id_of
from nacos_core.features.ai.state import Resource
from nacos_core.server.authorization import Action
from nacos_core.server.grpc_endpoint import GrpcCall, GrpcParameters, grpc_endpoint
from nacos_core.server.grpc_responses import SERVER_ERROR


class OneVersion(GrpcParameters):
    namespace_id: str | None = None
    mcp_name: str | None = None
    version: str | None = None


class ReleasedVersion(OneVersion):
    server_specification: msgspec.Raw = msgspec.Raw(b"")
    tool_specification: msgspec.Raw = msgspec.Raw(b"")
    endpoint_specification: msgspec.Raw = msgspec.Raw(b"")
    resource_specification: msgspec.Raw = msgspec.Raw(b"")
    create_draft: bool | None = None


class ChangedEndpoint(OneVersion):
    type: str | None = None
    address: str | None = None
    port: int | None = None


def _read_name(call: GrpcCall, action: Action, asked: OneVersion) -> Server:
    server = Server(
        call.context, call.request, action, namespace_of(asked.namespace_id), (asked.mcp_name or "").strip()
    )
    if not server.name:
        raise Refused(Reason.MISSING, "parameters `mcpName` can't be empty or null")
    return server


@grpc_endpoint("QueryMcpServerRequest", "QueryMcpServerResponse", access="permission")
def get_server(call: GrpcCall, asked: OneVersion) -> None:
    """Return an online version of an MCP server with its tools and current endpoints, by default the latest."""
    target = _read_name(call, "r", asked)
    server = target.get()
    call.answer(mcpServerDetailInfo=target.show(server, lifecycle.resolve(MCP, server, asked.version or "")))


@grpc_endpoint("ReleaseMcpServerRequest", "ReleaseMcpServerResponse", access="permission", refused_code=SERVER_ERROR)
def release_server(call: GrpcCall, asked: ReleasedVersion) -> None:
    """Release a version: of a new server, or a new one of an existing server."""
    specification = bytes(asked.server_specification)
    if specification in (b"", b"null"):
        text = "Required parameter 'serverSpecification' type McpServerBasicInfo is not present"
        raise Refused(Reason.MISSING, text)
    namespace = namespace_of(asked.namespace_id)
    others = (asked.tool_specification, asked.endpoint_specification, asked.resource_specification)
    release = read_release(namespace, specification, *map(bytes, others), name=asked.mcp_name or "")
    server = Server(call.context, call.request, "w", namespace, release.name)
    server.aim_at(release)

    def edit(before: Resource, actor: Actor) -> Resource:
        return servers.add(call.context.state, before, actor, release, "draft" if asked.create_draft else "online")

    server.reply_to_change(call, "release", edit, lambda after: {"mcpId": id_of(after)})


@grpc_endpoint("McpServerEndpointRequest", "McpServerEndpointResponse", access="permission")
def change_endpoint(call: GrpcCall, asked: ChangedEndpoint) -> None:
    """Register an endpoint of an MCP server for as long as the connection lasts, or deregister it."""
    target, naming, request = _read_name(call, "w", asked), call.context.hub.naming, call.request
    address = Address(asked.address or "", asked.port or 0, asked.version or "")
    if asked.type == "registerEndpoint":
        register(call.context, request.connection, select_service(target, address.version), address)
    elif asked.type == "deregisterEndpoint":
        published = naming.client_published(request.connection_id) or ()
        own = {each[:3] for each in published if each[3:5] == (address.ip, address.port)}
        if key := next((each for each in find_registered(target, address.version) if each in own), None):
            naming.deregister(request.connection, *key, target.actor.now_ms)
    else:
        text = f"parameter `type` should be registerEndpoint or deregisterEndpoint, but was {asked.type}"
        raise Refused(Reason.INVALID, text)
    call.answer(type=asked.type)
