"""Endpoint with which a console gets the tools of an MCP server before it registers the server."""

import msgspec

from nacos_core.features.ai.conversation import ConversationFailed
from nacos_core.features.ai.tasks import TRANSPORTS, ServerNotAllowed, ToolServer, list_tools
from nacos_core.server.call import Call
from nacos_core.server.endpoint import GET, endpoint
from nacos_core.server.parameters import ALWAYS, Input, Parameters, converted, text
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import ACCESS_DENIED, SERVER_ERROR, VALIDATION
from nacos_core.system.networks import parse_networks


def _read_transport(name: str, transport: str) -> str:
    if transport not in TRANSPORTS:
        message = f"Unsupported transport type: {transport}, {' and '.join(TRANSPORTS)} are supported"
        raise RequestError(400, VALIDATION, message)
    return transport


class ImportedTools(Parameters):
    transport: str = converted(
        Input("transportType", "Transport of the MCP server: mcp-sse or mcp-streamable.", required=ALWAYS),
        _read_transport,
        "",
    )
    base: str = text("baseUrl", "Address of the MCP server: http or https, host and port.", required=ALWAYS)
    path: str = text("endpoint", "Path at which the MCP server listens.", required=ALWAYS)
    token: str = text("authToken", "Token for the MCP server.")


@endpoint(
    GET("/nacos/v3/console/ai/mcp/importToolsFromMcp", has_effect=True),
    access="administrator",
    response=list[msgspec.Raw],
    statuses=(500,),
)
async def import_tools(call: Call, asked: ImportedTools) -> list[msgspec.Raw]:
    """Return the tools of an MCP server. The option --health-check-networks must allow its network."""
    context = call.context
    url = f"{asked.base.rstrip('/')}/{asked.path.lstrip('/')}"
    networks = parse_networks(context.settings.health_check_networks)
    try:
        server = ToolServer(asked.transport, url, asked.token)
        return await list_tools(server, networks, context.version, context.background)
    except ServerNotAllowed as error:
        raise RequestError(403, ACCESS_DENIED, str(error)) from None
    except ConversationFailed as error:
        raise RequestError(500, SERVER_ERROR, f"Failed to import tools from MCP server: {error}") from None
