"""Codes and shapes of gRPC responses (protocol/grpc.md section 1.2)."""

from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core._core import FAILURE_FIELDS, GrpcRequest

if TYPE_CHECKING:
    from nacos_core.server.context import Context

OK: Final = 200
FAIL: Final = 500
INVALID_PARAMETER: Final = 400
CONFIG_ABSENT: Final = 300
UNREGISTERED: Final = 301
NO_HANDLER: Final = 302
NO_RIGHT: Final = 403
CONFIG_EXISTS: Final = 410
SERVER_ERROR: Final = 500
BAD_PAYLOAD: Final = 502
OVER_THRESHOLD: Final = 503

ERROR_RESPONSE: Final = "ErrorResponse"

_FAILURE_FIELDS: Final = {kind: msgspec.json.decode(f"{{{members}}}") for kind, members in FAILURE_FIELDS.items()}

_to_json = msgspec.json.Encoder().encode
_DONE: Final = b'{"resultCode":200,"errorCode":0,"success":true}'


def fail(
    context: Context,
    request: GrpcRequest,
    response_type: str,
    error_code: int,
    message: str,
    request_id: str | None = None,
    data: object = None,
) -> None:
    """Send a failure, in the response type of the request or as ``ErrorResponse``."""
    if error_code == NO_RIGHT:
        context.note_refusal(request, message)
    body: dict[str, object] = {"resultCode": FAIL, "errorCode": error_code, "message": message}
    if request_id is not None:
        body["requestId"] = request_id
    if data is not None:
        body["data"] = data
    body |= _FAILURE_FIELDS.get(response_type, {})
    body["success"] = False
    context.hub.connections.reply_grpc(request.connection, request.call, response_type, _to_json(body))


def succeed(
    context: Context,
    request: GrpcRequest,
    response_type: str,
    request_id: str | None,
    fields: dict[str, object] | None,
) -> None:
    """Send a success with the fields of the response type."""
    body = _DONE
    if request_id is not None or fields:
        ids = {} if request_id is None else {"requestId": request_id}
        body = _to_json({"resultCode": OK, "errorCode": 0} | ids | (fields or {}) | {"success": True})
    context.hub.connections.reply_grpc(request.connection, request.call, response_type, body)
