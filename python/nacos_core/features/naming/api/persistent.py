"""Persistent instances: the core validates the request, and the log decides it."""

from typing import TYPE_CHECKING

import msgspec

from nacos_core._core import PersistentInstance
from nacos_core.errors import CommandRefused, NacosCoreError, OutcomeUnknown
from nacos_core.features.naming.commands import DeregisterPersistent, RegisterPersistent
from nacos_core.features.naming.instance_log import ChangeInstances
from nacos_core.replication.commands import Command
from nacos_core.server import responses
from nacos_core.server.context import Context
from nacos_core.server.grpc_responses import ERROR_RESPONSE, OK
from nacos_core.server.response_styles import status_and_code
from nacos_core.server.responses import Reply

if TYPE_CHECKING:
    from nacos_core.replication.proposals import Result


def handle(context: Context, event: PersistentInstance) -> None:
    """Append the registration or removal to the log, and answer once it is applied."""
    build = RegisterPersistent if event.register else DeregisterPersistent
    command: Command = build(event.namespace, event.group, event.service, event.instance)
    if event.operator is not None and isinstance(command, DeregisterPersistent):
        command = ChangeInstances(event.operator or None, "", [command])

    def finish(result: Result) -> None:
        error = result if isinstance(result, NacosCoreError) else None
        if event.api == "grpc":
            context.hub.connections.reply_grpc(event.connection, event.call, *_grpc_response(event, error))
        else:
            reply = _http_response(event.api == "v3", error)
            context.hub.connections.reply_http(event.connection, event.call, *reply)

    context.writes.propose_as("client", command, finish)


def _http_response(is_v3: bool, error: NacosCoreError | None) -> Reply:
    status = 200 if error is None else _status(error)
    if is_v3:
        body = responses.success("ok") if error is None else responses.failure(responses.SERVER_ERROR, str(error))
        return Reply(status, responses.JSON, body)
    return Reply(status, responses.TEXT, b"ok" if error is None else _text(error).encode())


def _grpc_response(event: PersistentInstance, error: NacosCoreError | None) -> tuple[str, bytes]:
    fields: dict[str, object]
    match error:
        case None:
            kind = "registerInstance" if event.register else "deregisterInstance"
            fields = {"resultCode": OK, "errorCode": 0, "type": kind, "success": True}
            return "InstanceResponse", msgspec.json.encode(fields)
        case OutcomeUnknown():
            code, text = 500, str(error)
        case _:
            code, text = _status(error), _text(error)
    fields = {"resultCode": code, "errorCode": code, "message": text, "success": False}
    return ERROR_RESPONSE, msgspec.json.encode(fields)


def _text(error: NacosCoreError) -> str:
    return f"errCode: {_status(error)}, errMsg: {error} "


def _status(error: NacosCoreError) -> int:
    return 400 if isinstance(error, CommandRefused) else status_and_code(error)[0]
