"""No write of ours changes a published version through its configurations without a confirmation."""

import json
from typing import TYPE_CHECKING, Any

import pytest

from features.ai.wire.test_mcp_over_http import TOOLS, Registry, local
from nacos_core import Objected, connect
from nacos_core.cli.changes.rows import describe_change
from support.commands import Commands
from support.reviews import User
from support.wire.client import HttpAnswer, call_http

if TYPE_CHECKING:
    from support.node_thread import NodeThread

NAME = "io.example/weather"
CONFIG = "/nacos/v3/admin/cs/config"
RESOURCES = "/nacos/v3/admin/ai/resources"
DROPS = f"this write removes the published version 3.0.0 of the MCP server {NAME}"
MOVES = f"this write moves `latest` of the MCP server {NAME} from 3.0.0 to 2.0.0"


@pytest.fixture
def registry(node: NodeThread) -> Registry:
    """Return a namespace whose server has the versions 1.0.0 and 2.0.0."""
    registry = Registry(node.port)
    names = {"namespaceId": registry.namespace, "namespaceName": registry.namespace}
    User(node.port, "").do("POST", "/nacos/v3/admin/core/namespace", **names)
    registry.call("POST", serverSpecification=local(NAME), toolSpecification=TOOLS)
    registry.call("PUT", serverSpecification=local(NAME, "2.0.0"))
    return registry


def send(registry: Registry, method: str, path: str, body: bytes | None = None, **fields: Any) -> HttpAnswer:
    """Send a request as our own writers do."""
    fields["namespaceId"] = registry.namespace
    return call_http(registry.port, method, path, fields, body, {"Nacos-Receipt": "0"})


def export(registry: Registry) -> bytes:
    return send(registry, "GET", f"{CONFIG}/export").content


def objections(answer: HttpAnswer) -> list[str]:
    return [each["text"] for each in answer.json["data"]["objections"]]


def latest(registry: Registry) -> str:
    return registry.call("GET", mcpName=NAME)["version"]


def test_older_archive_needs_a_confirmation(registry: Registry) -> None:
    archive = export(registry)
    registry.call("PUT", serverSpecification=local(NAME, "3.0.0"))
    for path in (f"{CONFIG}/import", "/nacos/v3/console/forecast/console/cs/config/import"):
        assert objections(send(registry, "POST", path, archive, policy="OVERWRITE")) == [DROPS, MOVES]
    assert latest(registry) == "3.0.0"
    send(registry, "POST", f"{CONFIG}/import", archive, policy="OVERWRITE", force="published-version")
    assert latest(registry) == "2.0.0"


def test_import_of_nacos_meets_no_objection(registry: Registry) -> None:
    archive = export(registry)
    registry.call("PUT", serverSpecification=local(NAME, "3.0.0"))
    User(registry.port, "").ask("POST", f"{CONFIG}/import", archive, namespaceId=registry.namespace, policy="OVERWRITE")
    assert latest(registry) == "2.0.0"


def test_undo_of_a_release_needs_a_confirmation(registry: Registry) -> None:
    registry.call("PUT", serverSpecification=local(NAME, "3.0.0"))
    with connect(address := f"127.0.0.1:{registry.port}", namespace=registry.namespace) as client:
        change = send(registry, "GET", "/nacos/v3/console/change/list").json["data"]["changes"][0]
        with pytest.raises(Objected) as refused:
            client.changes.undo(change["changeId"])
    assert [each.text for each in refused.value.objections] == [DROPS, MOVES]
    shown = Commands(f"http://{address}").ok("changes", "show", change["changeId"])
    assert f"changes undo {change['changeId']} --force=published-version" in shown
    assert DROPS in shown
    assert latest(registry) == "3.0.0"


def test_documents_of_a_version_need_a_confirmation(registry: Registry) -> None:
    id = registry.call("GET", mcpName=NAME)["id"]
    tools = {"groupName": "mcp-tools", "dataId": f"{id}-1.0.0-mcp-tools.json"}
    changes = [f"this write changes the published version 1.0.0 of the MCP server {NAME}"]
    assert objections(send(registry, "POST", CONFIG, **tools, content='{\n"tools": []}', type="json")) == changes
    assert objections(send(registry, "DELETE", CONFIG, **tools)) == changes
    answer = send(registry, "DELETE", CONFIG, groupName="mcp-server", dataId=f"{id}-2.0.0-mcp-server.json")
    assert objections(answer) == [DROPS.replace("3.0.0", "2.0.0")]
    assert send(registry, "PUT", f"{CONFIG}/metadata", **tools, desc="mine").status == 200


def test_older_copy_of_a_prompt_needs_a_confirmation(registry: Registry) -> None:
    def publish(text: str) -> None:
        files = json.dumps([{"path": "template.txt", "content": text}])
        send(registry, "POST", f"{RESOURCES}/version", resourceType="prompt", name="hi", files=files, status="online")

    publish("one")
    send(registry, "PUT", RESOURCES, resourceType="prompt", name="hi", scope="PUBLIC")
    archive = export(registry)
    publish("two")
    answer = send(registry, "POST", f"{CONFIG}/import", archive, policy="OVERWRITE")
    assert objections(answer) == ["clients that watch the prompt hi would no longer get its latest version 0.0.2"]


def test_namesake_that_hides_a_server_needs_a_confirmation(registry: Registry) -> None:
    other = Registry(registry.port)
    other.call("POST", serverSpecification=local(NAME, "2.0.0", id="00000000-0000-0000-0000-000000000000"))
    answer = send(registry, "POST", f"{CONFIG}/import", export(other), policy="SKIP")
    assert objections(answer) == [
        DROPS.replace("3.0.0", "1.0.0"),
        f"this write changes the published version 2.0.0 of the MCP server {NAME}",
    ]


def test_latest_moves_only_from_the_version_that_was_seen(registry: Registry) -> None:
    key = {"resourceType": "mcp", "name": NAME}
    registry.call("PUT", serverSpecification=local(NAME, "3.0.0"))
    assert registry.ask("PUT", serverSpecification=local(NAME, "1.0.1"), seenLatest="2.0.0").status == 409
    offline = key | {"version": "3.0.0", "status": "offline"}
    assert send(registry, "PUT", f"{RESOURCES}/version", **offline, seenLatest="2.0.0").status == 409
    assert (latest(registry), send(registry, "GET", RESOURCES, **key).json["data"]["nextLatest"]) == ("3.0.0", "2.0.0")
    send(registry, "PUT", f"{RESOURCES}/version", **offline, seenLatest="3.0.0")
    assert latest(registry) == "2.0.0"


def test_changes_name_the_server_also_after_its_deletion(registry: Registry) -> None:
    with connect(f"127.0.0.1:{registry.port}", namespace=registry.namespace) as client:
        for count in (2, 3):
            changes = client.changes.list(namespace=registry.namespace, name="weather")
            assert [describe_change(each) for each in changes] == [f"MCP server {NAME}"] * count
            registry.ask("DELETE", mcpName=NAME)
