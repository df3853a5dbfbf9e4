"""The console imports tools from MCP servers, but only from networks that the operator allows.

The node is a process: httpx leaves its generators to the garbage collector, and pytest would report that.
"""

from collections.abc import Iterator
from typing import Any

import pytest

from support.mcp_server import SESSION, TOOLS, McpServer
from support.node_process import NodeProcess
from support.patience import PATIENCE_S
from support.ports import closed_address
from support.wire.client import HttpAnswer, call_http

PATH = "/nacos/v3/console/ai/mcp/importToolsFromMcp"
STREAMABLE, SSE = "mcp-streamable", "mcp-sse"


@pytest.fixture(scope="module")
def allowing(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    """A node whose operator allows it to connect to loopback addresses."""
    arguments = ("--health-check-networks", "127.0.0.0/8")
    with NodeProcess(tmp_path_factory.mktemp("allowing"), *arguments) as running:
        yield running
    assert "Traceback" not in running.errors


@pytest.fixture
def server() -> Iterator[McpServer]:
    with McpServer() as listening:
        yield listening


def ask(
    node: NodeProcess, server: McpServer, transport: str, path: str, host: str = "localhost", **more: Any
) -> HttpAnswer:
    query = {"transportType": transport, "baseUrl": f"http://{host}:{server.port}", "endpoint": path} | more
    return call_http(node.port, "GET", PATH, query, within_s=PATIENCE_S)


@pytest.mark.parametrize(("transport", "path"), [(STREAMABLE, "/mcp"), (STREAMABLE, "mcp-events"), (SSE, "/sse")])
def test_tools_are_imported_unchanged(allowing: NodeProcess, server: McpServer, transport: str, path: str) -> None:
    answer = ask(allowing, server, transport, path, authToken="secret")
    assert (answer.status, answer.json["data"]) == (200, TOOLS), answer.text
    for _, _, headers in server.asked:
        assert headers["host"] == f"localhost:{server.port}"
        assert headers["authorization"] == "Bearer secret"
    assert server.asked[-1][2]["mcp-protocol-version"] == "2025-03-26", "the version that the server has chosen"


def test_import_keeps_and_ends_its_mcp_session(allowing: NodeProcess, server: McpServer) -> None:
    ask(allowing, server, STREAMABLE, "/mcp")
    methods = [method for method, _, _ in server.asked]
    assert methods == ["POST"] * 4 + ["DELETE"]
    assert [headers.get("mcp-session-id") for _, _, headers in server.asked] == [None, *[SESSION] * 4]


@pytest.mark.parametrize("path", ["/stateless", "/stateless-events"])
def test_server_without_sessions_lists_its_tools(allowing: NodeProcess, server: McpServer, path: str) -> None:
    answer = ask(allowing, server, STREAMABLE, path)
    assert (answer.status, answer.json["data"]) == (200, TOOLS), answer.text
    assert [method for method, _, _ in server.asked] == ["POST"] * 3, "one refused request, then two pages"


def test_import_without_allowed_networks_is_forbidden(node: NodeProcess, server: McpServer) -> None:
    answer = ask(node, server, STREAMABLE, "/mcp")
    assert (answer.status, answer.json["code"]) == (403, 10001)
    assert "--health-check-networks" in answer.json["data"]
    assert server.asked == []


@pytest.mark.parametrize(
    ("transport", "path", "words"),
    [
        (STREAMABLE, "/moved", "with status 307"),
        (SSE, "/moved", "with status 307"),
        (SSE, "/elsewhere", "which is elsewhere"),
        (STREAMABLE, "/endless", "more than 2097152 bytes"),
        (STREAMABLE, "/refusing", "error -32601: no tools"),
    ],
)
def test_redirects_and_endless_responses_are_refused(
    allowing: NodeProcess, server: McpServer, transport: str, path: str, words: str
) -> None:
    answer = ask(allowing, server, transport, path)
    assert (answer.status, answer.json["code"]) == (500, 30000)
    assert words in answer.json["data"]


def test_invalid_import_parameters_are_named(allowing: NodeProcess, server: McpServer) -> None:
    def refused(status: int, **query: str) -> str:
        whole = {"transportType": SSE, "baseUrl": f"http://127.0.0.1:{server.port}", "endpoint": "/sse"} | query
        answer = call_http(allowing.port, "GET", PATH, whole, within_s=PATIENCE_S)
        assert answer.status == status, answer.text
        return str(answer.json["data"])

    assert "Unsupported transport type: stdio" in refused(400, transportType="stdio")
    assert "'endpoint'" in refused(400, endpoint="")
    assert "token" in refused(500, authToken="ü")
    assert "http://" in refused(500, baseUrl="file:///etc")
    assert "URL is invalid" in refused(500, baseUrl="http://a:b")
    assert "cannot be reached" in refused(500, baseUrl=f"http://{closed_address()}")
