"""The views of namespaces, quotas, locks and MCP servers."""

import json
from typing import TYPE_CHECKING, Any

from playwright.sync_api import expect

from console.conftest import OpenView, accessibility_errors
from support.wire import phrases
from support.wire.client import GrpcConnection, call_http

if TYPE_CHECKING:
    from support.node_process import NodeProcess


def get(node: NodeProcess, path: str, **query: str) -> Any:
    return call_http(node.port, "GET", f"/nacos/v3/{path}", query).json["data"]


def test_namespace_is_created_and_removed(node: NodeProcess, open_view: OpenView) -> None:
    name = phrases.unique("Team")
    page = open_view("namespaces")
    page.get_by_role("button", name="New namespace").click()
    dialog = page.get_by_role("dialog")
    dialog.get_by_label("Name", exact=True).fill(name)
    dialog.get_by_label("ID").fill(name.lower())
    assert accessibility_errors(page) == []
    dialog.get_by_role("button", name="Create").click()
    expect(page.get_by_text(f"{name} is created")).to_be_visible()
    assert get(node, "admin/core/namespace", namespaceId=name.lower())["namespaceShowName"] == name

    page.get_by_role("link", name=name).click()
    assert accessibility_errors(page) == []
    dialog.get_by_role("button", name="Delete namespace").click()
    remove = dialog.get_by_role("button", name="Delete namespace")
    expect(remove).to_be_disabled()
    dialog.get_by_label(f"Type {name} to confirm").fill(name)
    remove.click()
    expect(page.get_by_text(f"{name} is deleted")).to_be_visible()
    assert get(node, "admin/core/namespace/check", namespaceId=name.lower()) == 0


def test_quota_of_a_group_is_set(node: NodeProcess, open_view: OpenView) -> None:
    group = phrases.unique("group")
    page = open_view("quotas")
    page.get_by_role("button", name="New quota").click()
    dialog = page.get_by_role("dialog")
    dialog.get_by_label("Namespace").select_option("public")  # a list, so that no id is mistyped
    for label, text in (("Group", group), ("Number of configurations", "20")):
        dialog.get_by_label(label).fill(text)
    dialog.get_by_role("button", name="Save").click()
    expect(page.get_by_text("0 / 20", exact=True)).to_be_visible()
    assert get(node, "admin/cs/capacity", groupName=group)["quota"] == 20
    assert accessibility_errors(page) == []


def test_lock_is_released(node: NodeProcess, open_view: OpenView) -> None:
    key = phrases.unique("report")
    with GrpcConnection(node.grpc_port) as connection:
        connection.set_up()
        lock = {"key": key, "lockType": "NACOS_LOCK", "expiredTime": 600_000}
        connection.call("LockOperationRequest", {"lockInstance": lock, "lockOperationEnum": "ACQUIRE"})
    page = open_view(f"locks?key={key}")
    expect(page.get_by_role("cell", name="127.0.0.1")).to_be_visible()
    assert accessibility_errors(page) == []
    page.get_by_role("button", name=f"Release {key}").click()
    page.get_by_role("dialog").get_by_role("button", name="Release").click()
    expect(page.get_by_text("No lock with this key is held")).to_be_visible()


def test_mcp_server_is_registered(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("mcp")
    page = open_view(f"mcp?namespace={namespace}")
    page.get_by_role("button", name="Register server").click()
    dialog = page.get_by_role("dialog")
    dialog.get_by_label("Name").fill("weather")
    dialog.get_by_label("Address").fill("10.0.0.7:8080")
    dialog.get_by_role("button", name="Register").click()
    expect(page.get_by_text("http://10.0.0.7:8080/mcp")).to_be_visible()
    assert accessibility_errors(page) == []
    assert get(node, "admin/ai/mcp", namespaceId=namespace, mcpName="weather")["protocol"] == "mcp-streamable"
    expect(page.get_by_role("listitem").filter(has_text="10.0.0.7")).to_contain_text("not checked")
    page = open_view("")
    page.get_by_role("region", name="MCP endpoints that are not checked").get_by_role(
        "link", name="weather"
    ).last.click()
    expect(page.get_by_role("row").filter(has_text="10.0.0.7")).to_contain_text("not checked")


def test_new_version_of_mcp_server_keeps_its_endpoint(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("mcp")
    server = {"name": "weather", "protocol": "mcp-sse", "versionDetail": {"version": "1.0.0"}}
    form = {
        "namespaceId": namespace,
        "serverSpecification": json.dumps(server | {"remoteServerConfig": {"exportPath": "/sse"}}),
        "endpointSpecification": json.dumps({"type": "DIRECT", "data": {"address": "10.0.0.7", "port": "8080"}}),
    }
    assert call_http(node.port, "POST", "/nacos/v3/admin/ai/mcp", form=form).status == 200
    page = open_view(f"mcp-server?namespace={namespace}&name=weather")
    page.get_by_role("button", name="Change").click()
    dialog = page.get_by_role("dialog")
    dialog.get_by_label("Version", exact=True).fill("1.1.0")
    dialog.get_by_label("Tools").fill('{"tools": [')
    expect(dialog.get_by_role("button", name="Publish")).to_be_disabled()
    dialog.get_by_label("Tools").fill('{"tools": [{"name": "forecast", "description": "of a city"}]}')
    assert accessibility_errors(page) == []
    dialog.get_by_role("button", name="Publish").click()
    expect(page.get_by_text("of a city")).to_be_visible()
    expect(page.get_by_text("http://10.0.0.7:8080/sse")).to_be_visible()
    expect(page.get_by_label("Version")).to_have_value("1.1.0")
    versions = get(node, "admin/ai/mcp", namespaceId=namespace, mcpName="weather")["allVersions"]
    assert [each["version"] for each in versions] == ["1.0.0", "1.1.0"]
