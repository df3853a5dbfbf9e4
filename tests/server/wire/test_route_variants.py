"""Routes that repeat an endpoint for another version or audience answer like that endpoint."""

import json
from typing import TYPE_CHECKING, Any

import pytest

from support.wire import phrases
from support.wire.client import call_http

if TYPE_CHECKING:
    from support.node_thread import NodeThread


def data(node: NodeThread, method: str, path: str, **fields: str) -> Any:
    answer = call_http(node.port, method, f"/nacos/{path}", **{"query" if method == "GET" else "form": fields})
    assert (answer.status, answer.json["code"]) == (200, 0), answer
    return answer.json["data"]


@pytest.mark.parametrize("probe", ["liveness", "readiness"])
def test_probes_of_version_2_report_a_serving_node(node: NodeThread, probe: str) -> None:
    assert data(node, "GET", f"v2/console/health/{probe}") == "ok"


def test_selector_types_of_version_1_are_listed(node: NodeThread) -> None:
    assert call_http(node.port, "GET", "/nacos/v1/ns/service/selector/types").json == ["label", "none"]


def test_instance_is_listed_and_counted(new_node: NodeThread) -> None:
    data(new_node, "POST", "v3/admin/ns/instance", serviceName="orders", ip="10.0.0.1", port="80", ephemeral="false")
    assert phrases.ports(data(new_node, "GET", "v3/admin/ns/instance/list", serviceName="orders")) == [80]
    assert data(new_node, "GET", "v2/ns/ops/metrics", onlyStatus="false")["instanceCount"] == 1


def test_console_api_updates_and_lists_mcp_servers(node: NodeThread) -> None:
    for method, description in (("POST", "old"), ("PUT", "new")):
        server = {"name": "a", "protocol": "stdio", "description": description, "versionDetail": {"version": "1.0.0"}}
        data(node, method, "v3/console/ai/mcp", serverSpecification=json.dumps(server))
    listed = data(node, "GET", "v3/console/ai/mcp/list")["pageItems"]
    assert [(each["name"], each["description"]) for each in listed] == [("a", "new")]
