"""Listing the tools of an MCP server: cases that would be slow in a complete node."""

import gc
from typing import TYPE_CHECKING, Any, cast

import httpx2  # a node imports it for the first request, within its timeout
import pytest
import trio
import trio.testing

from nacos_core.features.ai.conversation import ConversationFailed, read_result
from nacos_core.features.ai.tasks import (
    MCP_IMPORT_BYTES_MAX,
    MCP_IMPORT_SECONDS,
    SSE,
    STREAMABLE,
    ServerNotAllowed,
    ToolServer,
    _Connection,
    list_tools,
)
from nacos_core.system.networks import parse_networks
from support.mcp_server import McpServer

if TYPE_CHECKING:
    from nacos_core.server.background import Background


class Threads:
    """The part of ``Background`` that this needs."""

    async def run_in_thread(self, call: Any, *arguments: Any) -> Any:
        return await trio.to_thread.run_sync(call, *arguments)


async def test_silent_server_times_out(mock_clock: trio.testing.MockClock) -> None:
    async def let_time_pass() -> None:
        await trio.to_thread.run_sync(server.is_silent.wait)
        mock_clock.jump(MCP_IMPORT_SECONDS)

    with McpServer() as server:
        url = httpx2.URL(scheme="http", host="127.0.0.1", port=server.port, path="/silent")
        asked = ToolServer(STREAMABLE, str(url), "")
        async with trio.open_nursery() as nursery:
            nursery.start_soon(let_time_pass)
            with pytest.raises(ConversationFailed, match="within 10 s"):
                await list_tools(asked, parse_networks("127.0.0.0/8"), "1", cast("Background", Threads()))
        assert [path for _, path, _ in server.asked] == ["/silent"]


class NoSockets(trio.abc.SocketFactory):
    """Refuses all connections and counts the attempts."""

    def __init__(self) -> None:
        self.count = 0

    def socket(self, *_: Any, **__: Any) -> Any:
        self.count += 1
        raise OSError("simulated: no connection")


@pytest.mark.parametrize("host", ["10.0.0.1", "[::1]", "169.254.169.254", "0.0.0.0", "[::ffff:10.0.0.1]"])
async def test_addresses_outside_the_listed_networks_are_never_dialled(host: str) -> None:
    sockets = NoSockets()
    trio.socket.set_custom_socket_factory(sockets)
    asked = ToolServer(SSE, f"http://{host}:1/sse", "")
    with pytest.raises(ServerNotAllowed, match="--health-check-networks"):
        await list_tools(asked, parse_networks("127.0.0.0/8"), "1", cast("Background", Threads()))
    assert sockets.count == 0


class NoNames(trio.abc.HostnameResolver):
    """Resolves no names and counts the attempts."""

    def __init__(self) -> None:
        self.count = 0

    async def getaddrinfo(self, *_: Any, **__: Any) -> Any:
        self.count += 1
        raise OSError("simulated: no name server")

    async def getnameinfo(self, *_: Any) -> Any:
        raise AssertionError("reverse lookups are not expected")


async def test_without_allowed_networks_no_name_is_resolved() -> None:
    names = NoNames()
    trio.socket.set_custom_hostname_resolver(names)
    asked = ToolServer(STREAMABLE, "http://mcp.invalid/mcp", "")
    for networks, expected, reason, count in (
        ("", ServerNotAllowed, "--health-check-networks", 0),
        ("127.0.0.0/8", ConversationFailed, "mcp.invalid is not found", 1),
    ):
        with pytest.raises(expected, match=reason):
            await list_tools(asked, parse_networks(networks), "1", cast("Background", Threads()))
        assert names.count == count


EVENTS = ": comment\r\n\r\nevent: a\ndata: 1\ndata:2\nid: 7\n\ndata\r\rdata: ü\r\n\r\nevent: no data\n\ndata: cut"


def open_events(sent: bytes, size: int):
    async def send_chunks():
        for at in range(0, len(sent), size):
            yield sent[at : at + size]

    answer = httpx2.Response(200, content=send_chunks(), request=httpx2.Request("GET", "http://127.0.0.1/"))
    return _Connection(cast("httpx2.AsyncClient", None), "127.0.0.1", "").events(answer)


async def read_events(sent: bytes, size: int) -> list[tuple[str, str]]:
    return [(each.event, each.data) async for each in open_events(sent, size)]


async def test_events_that_are_left_early_leave_no_generator_open(recwarn) -> None:
    events = open_events(EVENTS.encode(), 1)
    assert (await anext(events)).event == "a"
    await events.aclose()
    gc.collect()
    assert [str(each.message) for each in recwarn] == []


@pytest.mark.parametrize("size", [1, 2, 3, 1000])
async def test_events_do_not_depend_on_chunk_sizes(size: int) -> None:
    assert await read_events(EVENTS.encode(), size) == [("a", "1\n2"), ("message", "ü")]


async def test_events_may_use_the_whole_limit_and_no_more() -> None:
    data = "x" * (MCP_IMPORT_BYTES_MAX - len("data:\n\n"))
    assert await read_events(f"data:{data}\n\n".encode(), 65_536) == [("message", data)]
    with pytest.raises(ConversationFailed, match="more than"):
        await read_events(f"data:{data}x\n\n".encode(), 65_536)


def test_response_is_matched_by_its_number() -> None:
    assert read_result('{"id":2,"result":{}}', 1) is None
    assert read_result('{"id":1,"method":"ping"}', 1) is None, "a request of the server"
    assert bytes(read_result(b'{"id":1,"result":{"a":1}}', 1) or b"") == b'{"a":1}'
    for wrong in ("", "[]", "<html>"):
        with pytest.raises(ConversationFailed, match="JSON-RPC"):
            read_result(wrong, 1)
