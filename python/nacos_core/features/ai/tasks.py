"""Lists the tools of an MCP server. The request contains its URL, so the operator must allow the network.

The host name is resolved once, and all connections use the checked address (``system.networks``). Neither a
second DNS response nor a redirect can lead to another host (CWE-918, server-side request forgery).
"""

from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable
from contextlib import aclosing, asynccontextmanager, suppress
from dataclasses import dataclass
from importlib import import_module
from itertools import count
from typing import TYPE_CHECKING, Final

import msgspec
import trio

from nacos_core.features.ai import conversation
from nacos_core.features.ai.conversation import ConversationFailed, RequestRefused
from nacos_core.server.background import Background
from nacos_core.system.authorities import trusting
from nacos_core.system.networks import Address, Networks, NotAllowed

if TYPE_CHECKING:
    import httpx2


MCP_IMPORT_SECONDS: Final = 10.0
"""Timeout for listing the tools of an MCP server, including name resolution and connections."""
MCP_GOODBYE_SECONDS: Final = 1.0
"""Part of this time that may be used to end the session."""
MCP_IMPORT_BYTES_MAX: Final = 2 * 1024 * 1024
"""Total size of all responses during this time."""


SSE: Final = "mcp-sse"
STREAMABLE: Final = "mcp-streamable"
TRANSPORTS: Final = (SSE, STREAMABLE)

_JSON: Final = "application/json"
_EVENTS: Final = "text/event-stream"
_SESSION: Final = "Mcp-Session-Id"
_VERSION: Final = "MCP-Protocol-Version"
_METHOD: Final = "Mcp-Method"
_REFUSALS: Final = frozenset({400, 404})
"""Status codes with which a server of the stateless version refuses ``initialize``."""
_PORTS: Final = {"http": 80, "https": 443}

type _Send = Callable[[bytes, int], Awaitable[msgspec.Raw | None]]
"""Sends a message and returns the result of the request with this number, or None if there is no response."""


class ServerNotAllowed(Exception):
    """The operator does not allow connections to this server."""


@dataclass(frozen=True, slots=True)
class ToolServer:
    """An MCP server, and how to connect to it."""

    transport: str
    """One of ``TRANSPORTS``."""
    url: str
    token: str
    """Bearer token for the server. May be empty."""


async def list_tools(server: ToolServer, networks: Networks, version: str, background: Background) -> list[msgspec.Raw]:
    """Return all tools of a server, as it describes them.

    Args:
        version: version of this program.

    Raises:
        ServerNotAllowed: its address is not in an allowed network.
        ConversationFailed: it does not respond, or not like an MCP server.
    """
    if not networks:  # do not even resolve the name
        raise ServerNotAllowed("this node may not connect to MCP servers: --health-check-networks lists no network")
    with trio.move_on_after(MCP_IMPORT_SECONDS):
        await background.run_in_thread(import_module, "httpx2")  # the import takes longer than heartbeats may wait

        import httpx2

        try:
            url = httpx2.URL(server.url)
        except httpx2.InvalidURL as error:
            raise ConversationFailed(f"its URL is invalid: {error}") from None
        if url.scheme not in _PORTS or not url.host:
            raise ConversationFailed("its URL must begin with http:// or https:// and a host")
        if not server.token.isascii():
            raise ConversationFailed("its token must be ASCII, because it is sent in a header")
        address = await _resolve(networks, url.host, url.port or _PORTS[url.scheme])
        # Loading the trusted certificates is slow as well.
        trusted = await background.run_in_thread(trusting, None) if url.scheme == "https" else False
        async with httpx2.AsyncClient(verify=trusted, trust_env=False, timeout=None) as client:
            connection = _Connection(client, str(address), server.token)
            open_session = _open_sse if server.transport == SSE else _open_streamable
            try:
                async with open_session(connection, url) as send_message:
                    return await _list_tools(
                        send_message, connection, version, allow_stateless=server.transport == STREAMABLE
                    )
            except httpx2.InvalidURL as error:
                raise ConversationFailed(f"its URL for messages is invalid: {error}") from None
            except httpx2.HTTPError as error:
                raise ConversationFailed(f"it cannot be reached: {error or type(error).__name__}") from None
    raise ConversationFailed(f"it did not list all tools within {MCP_IMPORT_SECONDS:g} s")


async def _resolve(networks: Networks, host: str, port: int) -> Address:
    """Resolve a host name and return the first address that is allowed."""
    try:
        found = await trio.socket.getaddrinfo(host, port, type=trio.socket.SOCK_STREAM)
    except OSError as error:
        raise ConversationFailed(f"{host} is not found: {error}") from None
    reason = "it has no address"
    for *_, address in found:
        match networks.find(str(address[0])):
            case NotAllowed(why):
                reason = why
            case allowed:
                return allowed
    raise ServerNotAllowed(f"connections to {host} are not allowed: {reason} (--health-check-networks)")


async def _list_tools(
    send_message: _Send, connection: _Connection, version: str, *, allow_stateless: bool
) -> list[msgspec.Raw]:
    numbers = count(1)
    common_parameters: dict[str, object] = {}

    async def ask(method: str, parameters: dict[str, object]) -> msgspec.Raw:
        number = next(numbers)
        parameters |= common_parameters
        result = await send_message(conversation.request(number, method, parameters), number)
        if result is None:
            raise ConversationFailed(f"it does not answer {method}")
        return result

    try:
        initialized = await ask("initialize", conversation.initialize_parameters(version))
    except RequestRefused:
        if not allow_stateless:
            raise
        common_parameters["_meta"] = conversation.stateless_metadata(version)
        connection.more_headers |= {_VERSION: conversation.STATELESS_VERSION, _METHOD: "tools/list"}
    else:
        connection.more_headers[_VERSION] = conversation.read_version(initialized)
        await send_message(conversation.INITIALIZED, 0)
    tools: list[msgspec.Raw] = []
    cursor: str | None = None
    while True:
        page, cursor = conversation.read_tools(await ask("tools/list", {"cursor": cursor} if cursor else {}))
        tools += page
        if not cursor:
            return tools


class _Connection:
    """HTTP requests to the checked address, with a limit for the total size of all responses."""

    def __init__(self, client: httpx2.AsyncClient, address: str, token: str) -> None:
        self._client = client
        self._address = address
        self._headers = {"Accept-Encoding": "identity"} | ({"Authorization": f"Bearer {token}"} if token else {})
        self._rest_bytes = MCP_IMPORT_BYTES_MAX
        self.more_headers: dict[str, str] = {}

    @asynccontextmanager
    async def send(
        self, method: str, url: httpx2.URL, accept: str, body: bytes | None = None
    ) -> AsyncIterator[httpx2.Response]:
        """Send a request and yield its response, whose body is not read yet."""
        headers = self._headers | self.more_headers | {"Accept": accept, "Host": url.netloc.decode()}
        if body is not None:
            headers["Content-Type"] = "application/json"
        checked, name = url.copy_with(host=self._address), {"sni_hostname": url.host}
        async with self._client.stream(method, checked, content=body, headers=headers, extensions=name) as answer:
            if not answer.is_success:
                kind = RequestRefused if answer.status_code in _REFUSALS else ConversationFailed
                raise kind(f"it answers {method} {url.path} with status {answer.status_code}")
            yield answer

    async def read(self, answer: httpx2.Response) -> AsyncGenerator[bytes]:
        """Yield the body of a response in chunks."""
        async with aclosing(answer.aiter_raw()) as chunks:
            async for chunk in chunks:
                self._rest_bytes -= len(chunk)
                if self._rest_bytes < 0:
                    raise ConversationFailed(f"it answers with more than {MCP_IMPORT_BYTES_MAX} bytes")
                yield chunk

    async def events(self, answer: httpx2.Response) -> AsyncGenerator[httpx2.ServerSentEvent]:
        """Yield the events of a response.

        Events without data are omitted: they only tell clients where to resume after an interruption.
        """
        import httpx2

        chunks = self.read(answer)
        limited = httpx2.Response(200, headers={"Content-Type": _EVENTS}, content=chunks, request=answer.request)
        events = aiter(httpx2.EventSource(limited, max_event_size=None))
        try:
            async for event in events:
                if event.data:
                    yield event
        finally:  # httpx2 closes its inner generators only at the end of their input
            await chunks.aclose()
            async for _ in events:
                pass


@asynccontextmanager
async def _open_streamable(connection: _Connection, url: httpx2.URL) -> AsyncIterator[_Send]:
    """Open a session over streamable HTTP: each message is a POST, and its response is JSON or an event stream."""
    import httpx2

    async def send_message(message: bytes, number: int) -> msgspec.Raw | None:
        async with connection.send("POST", url, f"{_JSON}, {_EVENTS}", message) as answer:
            if session := answer.headers.get(_SESSION):
                connection.more_headers[_SESSION] = session
            if answer.headers.get("content-type", "").startswith(_EVENTS):
                async with aclosing(connection.events(answer)) as events:
                    async for event in events:
                        if (result := conversation.read_result(event.data, number)) is not None:
                            return result
                return None
            body = b"".join([chunk async for chunk in connection.read(answer)])
            return conversation.read_result(body, number) if body else None

    yield send_message
    if _SESSION in connection.more_headers:
        # Ending the session is optional: some servers do not support it.
        with suppress(ConversationFailed, httpx2.HTTPError), trio.move_on_after(MCP_GOODBYE_SECONDS):
            async with connection.send("DELETE", url, _JSON):
                pass


@asynccontextmanager
async def _open_sse(connection: _Connection, url: httpx2.URL) -> AsyncIterator[_Send]:
    """Open a session over the older transport.

    One event stream has all responses. Its first event is the URL for messages.
    """
    async with connection.send("GET", url, _EVENTS) as stream, aclosing(connection.events(stream)) as events:
        first = await anext(events, None)
        if first is None or first.event != "endpoint":
            raise ConversationFailed("its first event is not the URL for messages")
        target = url.join(first.data)
        if (target.scheme, target.netloc) != (url.scheme, url.netloc):
            raise ConversationFailed(f"its URL for messages leads to {target.netloc.decode()}, which is elsewhere")

        async def send_message(message: bytes, number: int) -> msgspec.Raw | None:
            async with connection.send("POST", target, _JSON, message):
                pass
            if not number:
                return None
            async for event in events:
                if (result := conversation.read_result(event.data, number)) is not None:
                    return result
            return None

        yield send_message
