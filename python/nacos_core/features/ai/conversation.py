"""Messages to an MCP server that list its tools, in JSON-RPC 2.0.

Both transports of the Model Context Protocol use them: streamable HTTP, and the older one with server-sent events.
"""

from typing import Final

import msgspec

from nacos_core.common.decoding import DECODING_ERRORS

PROTOCOL_VERSION: Final = "2025-06-18"
"""Version that this client requests. Servers may answer with an older one. All versions list tools in the same way."""
STATELESS_VERSION: Final = "2026-07-28"
"""First version without initialization and sessions. Each request contains all information that a server needs."""


class ConversationFailed(Exception):
    """The server returned an error or an invalid response. The message says which."""


class RequestRefused(ConversationFailed):
    """The server understood the request and refused it."""


class _Error(msgspec.Struct):
    code: int = 0
    message: str = ""


class _Message(msgspec.Struct):
    id: int | str | None = None
    method: str | None = None
    error: _Error | None = None
    result: msgspec.Raw = msgspec.Raw(b"")


class _Tools(msgspec.Struct, rename="camel"):
    tools: list[msgspec.Raw]
    next_cursor: str | None = None


class _InitializeResult(msgspec.Struct, rename="camel"):
    protocol_version: str


_read_message = msgspec.json.Decoder(_Message).decode
_read_tools = msgspec.json.Decoder(_Tools).decode
_read_initialize_result = msgspec.json.Decoder(_InitializeResult).decode


def request(number: int, method: str, parameters: dict[str, object]) -> bytes:
    """Build a request. Its response has the same number."""
    return msgspec.json.encode({"jsonrpc": "2.0", "id": number, "method": method, "params": parameters})


def initialize_parameters(version: str) -> dict[str, object]:
    """Return the parameters of ``initialize``. ``version`` is that of this program."""
    client = {"name": "nacos-core", "version": version}
    return {"protocolVersion": PROTOCOL_VERSION, "capabilities": {}, "clientInfo": client}


def stateless_metadata(version: str) -> dict[str, object]:
    """Return the ``_meta`` field of requests since ``STATELESS_VERSION``. ``version`` is that of this program."""
    prefix = "io.modelcontextprotocol"
    return {
        f"{prefix}/protocolVersion": STATELESS_VERSION,
        f"{prefix}/clientInfo": {"name": "nacos-core", "version": version},
        f"{prefix}/clientCapabilities": {},
    }


INITIALIZED: Final = msgspec.json.encode({"jsonrpc": "2.0", "method": "notifications/initialized"})
"""Notification that must follow the response to ``initialize``."""


def read_result(message: str | bytes, number: int) -> msgspec.Raw | None:
    """Return the result for the request with this number, or None if the message is something else.

    Raises:
        ConversationFailed: the message is an error, or no JSON-RPC.
    """
    try:
        read = _read_message(message)
    except DECODING_ERRORS as error:
        raise ConversationFailed(f"it does not answer with JSON-RPC: {error}") from None
    if read.method is not None or read.id != number:
        return None
    if read.error is not None:
        raise RequestRefused(f"it answers with error {read.error.code}: {read.error.message}")
    return read.result


def read_version(result: msgspec.Raw) -> str:
    """Return the protocol version that the server selected. Raise ``ConversationFailed`` for an invalid result."""
    try:
        return _read_initialize_result(result).protocol_version
    except DECODING_ERRORS as error:
        raise ConversationFailed(f"its response to initialize is invalid: {error}") from None


def read_tools(result: msgspec.Raw) -> tuple[list[msgspec.Raw], str | None]:
    """Return a page of tools and the cursor of the next page. Raise ``ConversationFailed`` for an invalid result."""
    try:
        read = _read_tools(result)
    except DECODING_ERRORS as error:
        raise ConversationFailed(f"its list of tools is invalid: {error}") from None
    return read.tools, read.next_cursor
