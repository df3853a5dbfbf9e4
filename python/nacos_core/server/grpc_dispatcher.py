"""Routing of the gRPC requests that the core delegates (protocol/grpc.md sections 1.2, 4 and 8)."""

import logging
from functools import partial
from typing import Final

from nacos_core._core import GrpcRequest
from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.errors import Denied
from nacos_core.server.access_notes import note_login
from nacos_core.server.applications import has_open_routes
from nacos_core.server.authorization import check_administrator, explain_no_login
from nacos_core.server.call import INTERNAL_ERROR
from nacos_core.server.context import Context
from nacos_core.server.grpc_responses import (
    BAD_PAYLOAD,
    ERROR_RESPONSE,
    NO_HANDLER,
    NO_RIGHT,
    OVER_THRESHOLD,
    SERVER_ERROR,
    fail,
)
from nacos_core.server.routes import Routes

_logger = logging.getLogger(__name__)

_BETWEEN_NODES: Final = frozenset(
    {"ServerLoaderInfoRequest", "ServerReloadRequest", "MemberReportRequest"}
    | {"DistroDataRequest", "ConfigChangeClusterSyncRequest", "AiResourceChangeClusterRequest"}
)
"""Requests that Nacos servers send each other, and refuse from clients (protocol/grpc.md section 3)."""

_NOT_SUPPORTED: Final = 501
_OPTIONAL: Final = {
    **{f"{each}Request": f"{each}Response" for each in ("QueryMcpServer", "ReleaseMcpServer", "McpServerEndpoint")},
    **{f"{each}Request": f"{each}Response" for each in ("QueryAgentCard", "ReleaseAgentCard", "QueryPrompt")},
    **{f"{each}AgentEndpointRequest": "AgentEndpointResponse" for each in ("", "Batch")},
    **{f"Agent{each}RpcRequest": f"Agent{each}Response" for each in ("Search", "Discovery")},
    **{f"Agent{each}RpcRequest": f"Agent{each}RpcResponse" for each in ("Publish", "Subscribe", "Unsubscribe")},
    **{f"AgentEndpoint{each}RpcRequest": "AgentEndpointOperationResponse" for each in ("Register", "Deregister")},
}
"""Requests of released clients that a node may not serve, with the types of their responses."""


def handle(context: Context, routes: Routes, request: GrpcRequest) -> None:
    """Answer a request, now or once its work is done. An unexpected error becomes the failure of the request."""
    try:
        _route(context, routes, request)
    except Denied as error:
        fail(context, request, _find_response_type(context, routes, request), NO_RIGHT, str(error))
    except DECODING_ERRORS:
        response_type = _find_response_type(context, routes, request) if _is_sdk(context, request) else ERROR_RESPONSE
        fail(context, request, response_type, BAD_PAYLOAD, "errCode: 101, errMsg: Nacos deserialize failed.  ")
    except Exception:
        _logger.exception("%s failed", request.type)
        fail(context, request, ERROR_RESPONSE, SERVER_ERROR, INTERNAL_ERROR)


def _route(context: Context, routes: Routes, request: GrpcRequest) -> None:
    endpoint = routes.grpc_endpoints.get(request.type)
    if not request.authorized:
        _admit(context, routes, request)
    elif request.denied is not None:
        raise Denied(request.denied)
    elif endpoint is not None:
        if endpoint.access == "administrator":
            check_administrator(context, request, request.type)
        elif endpoint.access == "identity":
            note_login(context, request)
        endpoint.handle(context, request)
    elif request.type in _BETWEEN_NODES:
        fail(context, request, ERROR_RESPONSE, BAD_PAYLOAD, f"{request.type} is for nodes, not for clients")
    elif request.type in _OPTIONAL:
        reason = "it has no protocol-neutral agents" if context.settings.ai else "it runs with --ai off"
        text = f"This server does not support {request.type}: {reason}."
        fail(context, request, _OPTIONAL[request.type], _NOT_SUPPORTED, text)
    else:
        fail(context, request, _find_response_type(context, routes, request), NO_HANDLER, "RequestHandler Not Found")


def _admit(context: Context, routes: Routes, request: GrpcRequest) -> None:
    assert context.authenticator is not None, "without authentication the core authorizes everything"
    if has_open_routes(context.settings):
        context.authenticator.admit_open(request, {})
        return
    response_type = _find_response_type(context, routes, request)

    def refuse(reason: str) -> None:
        note_login(context, request)
        fail(context, request, response_type, NO_RIGHT, reason)

    busy = partial(_refuse_busy, context, request, response_type)
    context.authenticator.admit(request, parameters={}, refuse=refuse, busy=busy)


def _find_response_type(context: Context, routes: Routes, request: GrpcRequest) -> str:
    """Return the type for a refusal.

    After an ``ErrorResponse`` the official clients take the connection for broken, and its other calls fail. So for an
    unknown request they get a failure of a type that all of them can read.
    """
    known = routes.response_types.get(request.type) or _OPTIONAL.get(request.type)
    return known or ("HealthCheckResponse" if _is_sdk(context, request) else ERROR_RESPONSE)


def _is_sdk(context: Context, request: GrpcRequest) -> bool:
    return b'"version":"Nacos-' in (context.hub.naming.client_summary(request.connection_id) or b"")


def _refuse_busy(context: Context, request: GrpcRequest, response_type: str, retry_seconds: int) -> None:
    message = explain_no_login(context) or f"Too many logins, try again in {retry_seconds} s."
    fail(context, request, response_type, OVER_THRESHOLD, message)
