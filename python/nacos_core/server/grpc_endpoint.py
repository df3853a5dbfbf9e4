"""Declaration of gRPC requests, and the table that maps error types to their codes.

A handler takes a struct with the fields of the request, and answers with the fields of the response::

    @grpc_endpoint("ConfigRemoveRequest", "ConfigRemoveResponse", access="permission")
    def remove_config(call: GrpcCall, asked: RemovedConfig) -> None:
        \"\"\"Remove a configuration.\"\"\"
        call.propose(...)
"""

from collections.abc import Callable
from functools import partial
from typing import Any, Final

import msgspec

from nacos_core._core import GrpcRequest
from nacos_core.common.names import ERROR_HEADER, REQUEST_ID_HEADER, RETRY_HEADER
from nacos_core.domain.releases import CHECKS_IN_THE_LOG
from nacos_core.errors import (
    AlreadyExists,
    Coded,
    CommandRefused,
    ConfigRefused,
    Denied,
    InvalidParameter,
    NacosCoreError,
    OutcomeUnknown,
    OverQuota,
    ParameterRefused,
    WordedError,
)
from nacos_core.replication.commands import Command
from nacos_core.replication.proposals import Result, Unapplied
from nacos_core.replication.versions import VersionState
from nacos_core.results.receipts import Receipt
from nacos_core.server.access_notes import note_invalid
from nacos_core.server.context import Context
from nacos_core.server.endpoint import Access
from nacos_core.server.grpc_responses import (
    CONFIG_EXISTS,
    INVALID_PARAMETER,
    NO_RIGHT,
    OVER_THRESHOLD,
    SERVER_ERROR,
    fail,
    succeed,
)
from nacos_core.server.objections import Doubted
from nacos_core.server.receipts import Draft
from nacos_core.server.response_styles import EXPECTED_ERRORS, InvalidFlag
from nacos_core.server.responses import OVER_QUOTA
from nacos_core.server.retries import Attempt
from nacos_core.server.review_terms import Submitted

_ERRORS: Final[dict[type[Exception], int]] = {
    Denied: NO_RIGHT,
    AlreadyExists: CONFIG_EXISTS,
    CommandRefused: SERVER_ERROR,
    InvalidParameter: INVALID_PARAMETER,
    OutcomeUnknown: SERVER_ERROR,
    NacosCoreError: OVER_THRESHOLD,
}
"""Code by type; the entry of the closest base class counts."""


class GrpcError(Exception):
    """A request that cannot be answered, with the code of its response."""

    def __init__(self, code: int, text: str) -> None:
        super().__init__(text)
        self.code = code


class GrpcParameters(msgspec.Struct, rename="camel", gc=False):
    """Base of the structs that handlers take."""

    request_id: str | None = None


class GrpcCall(msgspec.Struct, eq=False):
    """One request while a handler works on it."""

    context: Context
    request: GrpcRequest
    response_type: str
    request_id: str | None
    refused_code: int | None
    draft: Draft | None = None
    """Of the receipt that the request has asked for."""
    attempt: Attempt | None = None

    def begin_write(self) -> None:
        """Note the receipt and the request id of a write whose response has no fields of its own."""
        self.draft = self.context.writes.receipts.begin(self.request)
        if REQUEST_ID_HEADER in self.request.headers:
            if RETRY_HEADER in self.request.headers and self.context.state[VersionState].used < CHECKS_IN_THE_LOG:
                raise OutcomeUnknown("outcome unknown: no write is retried until the upgrade is finished")
            self.attempt = self.context.retries.begin(self.request, self.context.name_action())

    def answer(self, **fields: object) -> None:
        """Send a success with the fields of the response type."""
        succeed(self.context, self.request, self.response_type, self.request_id, fields)

    def fail(self, error: Exception) -> None:
        """Send the response for an error, or that of the first attempt if this one is a repetition."""
        if self.attempt is not None and (first := self.context.retries.find_first(self.attempt)):
            if self.draft is None:
                self.answer()
            else:
                self._send_receipt({}, Receipt(first.change_id, first.state))
            return
        note_invalid(self.context, self.request, error)
        code, text = self._code(error), str(error)
        if isinstance(error, ParameterRefused | InvalidFlag):
            text = f"Param check invalid:{error}"
        data: dict[str, object] = {**error.data} if isinstance(error, Doubted) else {}
        if ERROR_HEADER in self.request.headers and isinstance(error, WordedError):
            details = {"kind": getattr(error, "wire_kind", ""), "diagnostic": error.diagnostic}
            data |= {name: each for name, each in details.items() if each}
        fail(self.context, self.request, self.response_type, code, text, self.request_id, data or None)

    def propose(
        self,
        command: Command,
        show: Callable[[Result], dict[str, object]] = lambda _: {},
        explain: Callable[[NacosCoreError], Exception] = lambda error: error,
    ) -> None:
        """Append a command to the log. Answer with ``show(outcome)`` once it is applied, or with ``explain(error)``."""

        def finish(result: Result) -> None:
            if isinstance(result, NacosCoreError):
                self.fail(explain(result))
            elif self.draft is None:
                self.answer(**show(result))
            else:
                self.context.writes.receipts.finish(self.draft, partial(self._send_receipt, show(result)))

        self.context.writes.propose(command, finish, self.request, self.divert)

    def divert(self, answer: Unapplied) -> None:
        """Send the response for a write that was stored for a review."""
        assert isinstance(answer, Submitted), "gRPC has no dry runs"
        fail(self.context, self.request, self.response_type, answer.status, answer.text, self.request_id, answer.data)

    def _send_receipt(self, fields: dict[str, object], receipt: Receipt) -> None:
        receipt.cluster = self.context.cluster.cluster_id
        self.answer(**fields, change=receipt)

    def _code(self, error: Exception) -> int:
        match error:
            case GrpcError():
                return error.code
            case Coded():
                return error.status
            case CommandRefused() | ConfigRefused() if self.refused_code is not None:
                return self.refused_code
            case OverQuota():
                return OVER_QUOTA[error.level][0]
            case _:
                return next(_ERRORS[base] for base in type(error).__mro__ if base in _ERRORS)


class GrpcEndpoint:
    """A handler with its declaration."""

    __slots__ = ("_decode", "_handler", "_refused_code", "access", "request_type", "response_type")

    def __init__(
        self,
        handler: Callable[[GrpcCall, Any], None],
        request_type: str,
        response_type: str,
        access: Access,
        refused_code: int | None,
    ) -> None:
        self.request_type = request_type
        self.response_type = response_type
        self.access = access
        self._handler = handler
        self._refused_code = refused_code
        # Not strict, because the JSON of protobuf writes large numbers as texts.
        self._decode = msgspec.json.Decoder(handler.__annotations__["asked"], strict=False).decode

    def begin(self, context: Context, request: GrpcRequest) -> tuple[GrpcCall, Any]:
        """Return the arguments of the handler."""
        asked = self._decode(request.body)
        return GrpcCall(context, request, self.response_type, asked.request_id, self._refused_code), asked

    def handle(self, context: Context, request: GrpcRequest) -> None:
        """Answer a request, now or once its work is done."""
        call, asked = self.begin(context, request)
        try:
            self._handler(call, asked)
        except Denied:
            raise  # the response has no id then
        except (GrpcError, *EXPECTED_ERRORS) as error:
            call.fail(error)


def grpc_endpoint(
    request_type: str, response_type: str, *, access: Access, refused_code: int | None = None
) -> Callable[[Callable[[GrpcCall, Any], None]], GrpcEndpoint]:
    """Declare the function below it as the handler of a request type.

    Args:
        refused_code: code of the response if the log refuses the command, where it differs from the table.
    """
    return lambda handler: GrpcEndpoint(handler, request_type, response_type, access, refused_code)
