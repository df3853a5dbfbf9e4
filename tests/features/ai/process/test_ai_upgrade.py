"""MCP servers in a cluster with members of the released version, and with a member whose registry is off."""

from __future__ import annotations

import json
import sys
from typing import TYPE_CHECKING, Any

from compatibility.process.test_rolling_upgrade import RELEASED, SLOW_MARKS, restart, wait_for_version
from features.ai.wire.test_ai_registry import DIRECT, Registry
from nacos_core.replication.versions import VERSION

if TYPE_CHECKING:
    from collections.abc import Callable

    from support.cluster_process import ClusterProcess

pytestmark = SLOW_MARKS


def documents(version: str, tool: str) -> dict[str, str]:
    server = {"name": "a", "protocol": "mcp-sse", "description": tool, "versionDetail": {"version": version}}
    tools = json.dumps({"tools": [{"name": tool}]})
    return {"serverSpecification": json.dumps(server), "toolSpecification": tools, "endpointSpecification": DIRECT}


def read(registry: Registry) -> dict[str, Any]:
    """Return the tool and the ports of each version."""
    listed = registry.do("GET", "mcp", mcpName="a")["allVersions"]
    found = [registry.do("GET", "mcp", mcpName="a", version=each["version"]) for each in listed]
    return {
        each["version"]: (each["toolSpec"]["tools"][0]["name"], [host["port"] for host in each["backendEndpoints"]])
        for each in found
    }


def test_server_survives_changes_through_old_and_new_members(cluster_of: Callable[..., ClusterProcess]) -> None:
    cluster = cluster_of()
    cluster.nodes[2].use(RELEASED)
    cluster.start()
    wait_for_version(cluster.nodes[:2], 1)
    new, other, old = (Registry(node.port, "public") for node in cluster.nodes)
    old.do("POST", "mcp", **documents("1", "old"))
    new.do("PUT", "mcp", **documents("2", "new"), resourceSpecification='{"resources":[{"uri":"a"}]}')
    old.do("PUT", "mcp", **documents("2", "changed"))
    new.do("PUT", "mcp", **documents("3", "gone"))
    old.do("DELETE", "mcp", mcpName="a", version="3")
    other.do("PUT", "mcp", **documents("1", "first"), latest="false")
    expected = {"1": ("first", [80]), "2": ("changed", [80])}
    assert read(new) == read(old) == expected
    assert new.do("GET", "mcp", mcpName="a")["resourceSpec"] == {"resources": [{"uri": "a"}]}
    for refused in (new.change("mcp", enabled="false"), other.add("prompt", "1.0.0"), new.add("mcp", "4", "draft")):
        assert (refused.status >= 400, "version" in refused.text) == (True, True), refused
    assert read(old) == expected

    before = old.configs()
    cluster.nodes[2].arguments += ["--ai", "off"]
    restart(cluster.nodes[2], sys.executable)
    wait_for_version(cluster.nodes, VERSION)
    cluster.leader()
    assert (new.change("mcp", enabled="false").status, old.configs()) == (200, {})
    assert (other.change("mcp", enabled="true").status, read(new)) == (200, expected)
    assert old.configs()["mcp-server-versions"] == before["mcp-server-versions"]
    assert not [node.errors for node in cluster.nodes if "Traceback" in node.errors]
