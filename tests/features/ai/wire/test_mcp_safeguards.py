"""The publications inside a change of an MCP server are checked like direct ones."""

import json
from collections.abc import Iterator

import pytest

from features.ai.wire.test_mcp_over_http import TOOLS, Registry, local
from support.node_thread import NodeThread
from support.wire import phrases
from support.wire.client import call_http


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeThread]:
    with NodeThread(tmp_path_factory.mktemp("mcp"), "--config-validation", "error") as running:
        yield running
    assert "Traceback" not in running.errors


def test_schema_of_a_document_refuses_a_change_of_its_server(node: NodeThread) -> None:
    registry = Registry(node.port)
    data_id = registry.call("POST", serverSpecification=local("a"), toolSpecification=TOOLS) + "-1.0.0-mcp-tools.json"
    form = {"tenant": registry.namespace, "group": "mcp-tools", "dataId": data_id, "type": "json"}
    form |= {"content": json.dumps(TOOLS), "schema": json.dumps({"properties": {"tools": {"maxItems": 1}}})}
    assert call_http(node.port, "POST", phrases.V1_CONFIG, form=form).text == "true"
    more = {"tools": [*TOOLS["tools"], {"name": "subtract", "description": "", "inputSchema": {"type": "object"}}]}
    answer = registry.ask("PUT", serverSpecification=local("a"), toolSpecification=more)
    assert (answer.status, "does not conform to its schema" in answer.text) == (400, True), answer.text
    assert registry.stored("mcp-tools", data_id) == TOOLS
