"""Tests of the MCP registry, for the SDKs that support it."""

import time
from typing import Any, ClassVar

import pytest

from harness import Allowance, Client, ClientError, ClientKind, unique
from scenarios import wait_until
from support.patience import PATIENCE_S

ADD = {"name": "add", "description": "Adds.", "inputSchema": {"type": "object", "properties": {"a": {}}}}


def specification(name: str, version: str, protocol: str = "stdio", *, latest: bool = False) -> dict[str, Any]:
    detail = {"version": version, "is_latest": latest}
    return {"name": name, "protocol": protocol, "description": f"version {version}", "versionDetail": detail}


class McpServers:
    """Base class for scenarios of SDKs with an MCP registry."""

    kind: ClassVar[ClientKind]
    mcp_notify_delay: ClassVar[Allowance]
    """Time until a subscriber is notified of a change; the SDKs poll."""

    @staticmethod
    def release(client: Client, server: dict[str, Any], tools: Any = None, endpoint: Any = None) -> str:
        return str(client.call("mcp_release", server=server, tools=tools, endpoint=endpoint))

    @staticmethod
    def shown(client: Client, name: str, version: str | None = None) -> dict[str, Any]:
        return dict(client.call("mcp_get", name=name, version=version))

    def test_released_mcp_server_is_found_by_others(self, alice: Client, bob: Client) -> None:
        name = unique("mcp")
        tools = {"tools": [ADD], "toolsMeta": {"add": {"enabled": False}}}
        server_id = self.release(alice, specification(name, "1.0.0"), tools)
        found = self.shown(bob, name)
        assert (found["id"], found["version"], found["description"]) == (server_id, "1.0.0", "version 1.0.0")
        assert found["toolSpec"]["tools"] == [ADD]
        assert found["toolSpec"]["toolsMeta"]["add"]["enabled"] is False
        with pytest.raises(ClientError, match="already exist"):
            self.release(bob, specification(name, "1.0.0"))
        assert self.release(bob, specification(name, "2.0.0")) == server_id
        assert self.shown(alice, name)["version"] == "1.0.0"
        assert self.shown(alice, name, "2.0.0")["version"] == "2.0.0"
        with pytest.raises(ClientError, match="not found"):
            self.shown(alice, unique("none"))

    def test_mcp_server_is_released_with_its_address(self, alice: Client, bob: Client) -> None:
        name = unique("mcp")
        endpoint = {"type": "DIRECT", "data": {"address": "10.0.0.7", "port": "8080"}}
        server = specification(name, "1.0.0", "mcp-sse") | {"remoteServerConfig": {"exportPath": "/sse"}}
        self.release(alice, server, None, endpoint)
        [found] = self.shown(bob, name)["backendEndpoints"]
        assert (found["address"], found["port"], found["path"]) == ("10.0.0.7", 8080, "/sse")

    def test_mcp_subscriber_is_notified_of_endpoints_and_versions(self, alice: Client, bob: Client) -> None:
        name = unique("mcp")
        self.release(alice, specification(name, "1.0.0", "mcp-streamable"))
        assert not bob.call("mcp_subscribe", name=name, version=None).get("backendEndpoints")

        def wait_for(version: str, ports: list[int], since: float) -> None:
            def matches(event: dict[str, Any]) -> bool:
                server = event.get("server", {})
                received = (server.get("name"), server.get("version"))
                return received == (name, version) and [each["port"] for each in server["backendEndpoints"]] == ports

            bob.wait_event(matches, since, self.mcp_notify_delay.seconds)

        began = time.monotonic()
        alice.call("mcp_register", name=name, address="10.0.0.7", port=7001, version="1.0.0")
        wait_for("1.0.0", [7001], began)
        began = time.monotonic()
        self.release(alice, specification(name, "2.0.0", "mcp-streamable", latest=True))
        wait_for("2.0.0", [], began)
        if "mcp_deregister" not in self.kind.lacks:
            alice.call("mcp_deregister", name=name, address="10.0.0.7", port=7001)
            wait_until(
                lambda: not self.shown(bob, name, "1.0.0").get("backendEndpoints"),
                PATIENCE_S,
                "the endpoint is removed",
            )
