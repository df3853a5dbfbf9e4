"""Starts `nacos-mcp-router` as an MCP host does, and calls its tools; harness.py defines the protocol.

With only a port as its argument, this file is an MCP server with the tool `add`: over streamable HTTP, or stdio for 0.
"""

import asyncio
import contextlib
import os
import sys
from typing import Any

from mcp import ClientSession, StdioServerParameters
from mcp.client.stdio import stdio_client
from mcp.server.fastmcp import FastMCP


class Program:
    def __init__(self, server: str) -> None:
        self.environment = os.environ | {
            "NACOS_ADDR": server,
            "NACOS_USERNAME": os.environ["CLIENT_USERNAME"],
            "NACOS_PASSWORD": os.environ["CLIENT_PASSWORD"],
            "ANONYMIZED_TELEMETRY": "False",
        }
        self.stack = contextlib.AsyncExitStack()

    async def start(self, environment: dict[str, str]) -> None:
        await self.stop()
        arguments = ["-m", "nacos_mcp_router"]
        router = StdioServerParameters(command=sys.executable, args=arguments, env=self.environment | environment)
        streams = await self.stack.enter_async_context(stdio_client(router))
        self.session = await self.stack.enter_async_context(ClientSession(*streams))
        await self.session.initialize()

    async def stop(self) -> None:
        await self.stack.aclose()

    async def tools(self) -> list[str]:
        return [tool.name for tool in (await self.session.list_tools()).tools]

    async def use(self, tool: str, arguments: dict[str, Any]) -> str:
        return (await self.session.call_tool(tool, arguments)).content[0].text


def serve_tools(port: int) -> None:
    """Serve without sessions, because the router does not initialize one."""
    server = FastMCP("adder", host="127.0.0.1", port=port, log_level="ERROR", stateless_http=True)
    server._mcp_server.version = "1.0.0"  # the router writes the tools to this version

    @server.tool(structured_output=False)
    def add(a: int, b: int) -> int:
        """Add two integers."""
        return a + b

    server.run("streamable-http" if port else "stdio")


if len(sys.argv) == 2:
    serve_tools(int(sys.argv[1]))
else:
    from lines import serve

    asyncio.run(serve(Program(sys.argv[1])))
