"""Response styles of the API versions, and the one table that maps error types to status and code.

v1 answers with bare values and texts, v2 and v3 with results (protocol/http.md section 1). Handlers return data or
raise errors; the style of their route turns both into bytes. Only the type of an error decides its response.
"""

from typing import Final

import msgspec

from nacos_core.common.names import ERROR_HEADER
from nacos_core.common.wording import Message
from nacos_core.errors import (
    AlreadyExists,
    CallRefused,
    CasMismatch,
    Coded,
    CommandRefused,
    Denied,
    GrayAbsent,
    HandshakeRefused,
    InvalidParameter,
    MembershipRefused,
    MemoryFull,
    NacosCoreError,
    OutcomeUnknown,
    OverQuota,
    ParameterRefused,
    TooManyGrays,
    WordedError,
)
from nacos_core.server import responses
from nacos_core.server.responses import Code, Headers, Reply, RestResult, to_json


class RequestError(Coded):
    """A request that cannot be answered, with the status and code of its response."""

    def __init__(self, status: int, code: Code, text: Message) -> None:
        super().__init__(text)
        self.status = status
        self.code = code


class MissingParameter(RequestError):
    """A required parameter is missing. Each style has its own text for it."""

    def __init__(self, name: str, text: str = "") -> None:
        super().__init__(
            400, responses.PARAMETER_MISSING, text or f"Required parameter '{name}' type String is not present"
        )
        self.name = name


class InvalidFlag(RequestError):
    """A parameter is neither true nor false. For configurations the parameter filter finds this."""

    def __init__(self, name: str) -> None:
        super().__init__(400, responses.VALIDATION, f"Param '{name}' is illegal, it should be true or false.")


class InvalidInstanceMetadata(RequestError):
    """Metadata of an instance is neither JSON nor pairs. v1 answers this like an internal error."""

    def __init__(self, text: str) -> None:
        super().__init__(400, (21002, "instance metadata error"), text)


EXPECTED_ERRORS: Final = (NacosCoreError, Coded)
"""Errors that are answered. All others are logged as bugs."""

_ERRORS: Final[dict[type[Exception], tuple[int, Code]]] = {
    CasMismatch: (500, responses.CONFLICT),
    AlreadyExists: (409, responses.CONFIG_EXISTS),
    TooManyGrays: (400, responses.GRAY_COUNT),
    GrayAbsent: (404, responses.NOT_FOUND),
    MemoryFull: (507, responses.SERVER_ERROR),
    CommandRefused: (400, responses.VALIDATION),
    InvalidParameter: (400, responses.VALIDATION),
    MembershipRefused: (400, responses.VALIDATION),
    CallRefused: (400, responses.VALIDATION),
    HandshakeRefused: (400, responses.VALIDATION),
    OutcomeUnknown: (504, responses.SERVER_ERROR),
    NacosCoreError: (503, responses.SERVER_ERROR),
    Exception: (500, responses.SERVER_ERROR),
}
"""Status and code by type; the entry of the closest base class counts."""


def status_and_code(error: Exception) -> tuple[int, Code]:
    """Return the HTTP status and the result code of an error."""
    match error:
        case Coded():
            return error.status, error.code
        case OverQuota():
            return 400, responses.OVER_QUOTA[error.level]
        case _:
            return next(_ERRORS[base] for base in type(error).__mro__ if base in _ERRORS)


def add_details(reply: Reply, error: Exception) -> Reply:
    """Add the kind and the diagnostic of an error to its response, for a request that has asked for them."""
    if isinstance(error, WordedError) and error.diagnostic:
        if not reply.body.startswith(b'{"'):  # the texts of version 1 have no place for it
            reply = Reply(reply.status, responses.JSON, responses.failure(status_and_code(error)[1], str(error)))
        reply = reply._replace(body=to_json(msgspec.json.decode(reply.body) | {"diagnostic": error.diagnostic}))
    if isinstance(error, NacosCoreError) and error.wire_kind:
        reply = reply._replace(headers=(*reply.headers, (ERROR_HEADER, error.wire_kind)))
    return reply


class ResponseStyle:
    """Base of the styles."""

    def __init__(self, headers: Headers, filtered: Headers) -> None:
        self.headers = headers
        """Headers of a successful JSON response."""
        self._filtered = filtered

    def success(self, data: object) -> Reply:
        """Return the response that carries the data of a handler."""
        return Reply(200, self.headers, to_json(data))

    def around_list(self) -> tuple[bytes, bytes]:
        """Return the bytes before and after a list that is sent in parts."""
        return b"", b""

    def failure(self, error: Exception, path: str, now_ms: int) -> Reply:
        """Return the response for an error."""
        match error:
            case Denied():
                return responses.error_page(403, str(error), path, now_ms)
            case ParameterRefused():
                return self._filter_failure(error)
            case _:
                return self._failure(error, path, now_ms)

    def _filter_failure(self, error: ParameterRefused | InvalidFlag) -> Reply:
        return Reply(400, self._filtered, f"{error}\r\n".encode(errors="replace"))

    def _failure(self, error: Exception, path: str, now_ms: int) -> Reply:
        status, code = status_and_code(error)
        return Reply(status, self.headers, responses.failure(code, str(error)))


class NamingTextStyle(ResponseStyle):
    """v1 of naming: texts stay bare, everything else is JSON, and errors are texts."""

    def success(self, data: object) -> Reply:
        return Reply(200, responses.TEXT, data.encode()) if isinstance(data, str) else super().success(data)

    def _failure(self, error: Exception, path: str, now_ms: int) -> Reply:
        match error:
            case InvalidInstanceMetadata():
                text = f"Server failed, caused: ErrCode:400, ErrMsg:{error};caused: {error};"
                return responses.error_page(400, text, path, now_ms)
            case MissingParameter():
                text = f"Param '{error.name}' is required."
            case _:
                text = str(error)
        return Reply(status_and_code(error)[0], responses.TEXT, text.encode())


class BareStyle(ResponseStyle):
    """v1 of configuration, accounts and the console: bare JSON, and errors as pages or texts."""

    def _failure(self, error: Exception, path: str, now_ms: int) -> Reply:
        status, code = status_and_code(error)
        match error:
            case InvalidFlag():
                return self._filter_failure(error)
            case MissingParameter():
                text = f"Required parameter '{error.name}' is not present."
                return responses.error_page(400, text, path, now_ms, self.headers)
            case RequestError() if status == 400:
                return responses.error_page(400, str(error), path, now_ms, self.headers)
            case CasMismatch():
                return Reply(status, self.headers, b"false")
            case OverQuota() | AlreadyExists():  # clients look for the code in the text
                text = f"errCode: {code[0]}, errMsg: {error}"
            case _:
                text = str(error)
        return Reply(status, self.headers, f"caused: {text};".encode())


class RestResultStyle(ResponseStyle):
    """v1 of the cluster: every response is a REST result."""

    def success(self, data: object) -> Reply:
        return super().success(responses.rest_result(data))

    def _failure(self, error: Exception, path: str, now_ms: int) -> Reply:
        status, _ = status_and_code(error)
        return Reply(status, self.headers, to_json(RestResult(status, str(error), None)))


class ResultStyle(ResponseStyle):
    """v2: every response is a result, except those of the parameter filter."""

    def __init__(self, filtered: Headers) -> None:
        super().__init__(responses.JSON, filtered)

    def success(self, data: object) -> Reply:
        return Reply(200, self.headers, responses.success(data.data if isinstance(data, RestResult) else data))

    def around_list(self) -> tuple[bytes, bytes]:
        before, _, after = responses.success([]).partition(b"[]")
        return before, after

    def _failure(self, error: Exception, path: str, now_ms: int) -> Reply:
        if isinstance(error, InvalidFlag) and self._filtered is responses.FILTERED:
            return self._filter_failure(error)
        return super()._failure(error, path, now_ms)


class OnlyResultStyle(ResultStyle):
    """v3: every response is a result, as in Nacos 3.3."""

    def _filter_failure(self, error: ParameterRefused | InvalidFlag) -> Reply:
        text = f"{error} {error.detail}" if isinstance(error, ParameterRefused) and error.detail else str(error)
        return Reply(400, self.headers, responses.failure(responses.VALIDATION, text.encode(errors="replace").decode()))


class BareResultStyle(ResultStyle):
    """v2 of the loader: bare texts and JSON, but errors are results."""

    def success(self, data: object) -> Reply:
        if isinstance(data, str):
            return Reply(200, responses.TEXT, data.encode())
        return Reply(200, self.headers, to_json(data))


_STYLES: Final[tuple[tuple[str, ResponseStyle], ...]] = (
    ("/nacos/v1/ns/", NamingTextStyle(responses.JSON, responses.FILTERED_TEXT)),
    ("/nacos/v1/core/", RestResultStyle(responses.JSON, responses.FILTERED)),
    ("/nacos/v1/console/", BareStyle(responses.JSON, responses.FILTERED)),
    ("/nacos/v1/", BareStyle(responses.JSON_UTF8, responses.FILTERED)),
    ("/nacos/v2/core/loader/", BareResultStyle(responses.FILTERED)),
    ("/nacos/v2/ns/", ResultStyle(responses.FILTERED_TEXT)),
    ("/nacos/v2/", ResultStyle(responses.FILTERED)),
    ("/nacos/prometheus", BareStyle(responses.JSON_UTF8, responses.FILTERED)),
    ("/", OnlyResultStyle(responses.FILTERED)),
)


def style_of(path: str) -> ResponseStyle:
    """Return the style of the responses under a path."""
    return next(style for prefix, style in _STYLES if path.startswith(prefix))
