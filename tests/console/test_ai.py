"""The view of the AI registry. Its parts for MCP servers are in test_namespaces.py, under their former addresses."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from playwright.sync_api import expect

from console.conftest import OpenView, accessibility_errors
from features.ai.wire.test_mcp_over_http import Registry, local
from nacos_core.domain.ai import archives
from support.ai_samples import REMOTE_SERVER
from support.node_process import NodeProcess
from support.wire import phrases
from support.wire.client import call_http

MARKUP = "<img src=x id=injected>"


def get(node: NodeProcess, namespace: str, kind: str, name: str, path: str = "") -> Any:
    query = {"namespaceId": namespace, "resourceType": kind, "name": name}
    return call_http(node.port, "GET", f"/nacos/v3/admin/ai/resources{path}", query).json["data"]


def test_skill_is_uploaded_changed_and_compared(node: NodeProcess, open_view: OpenView, tmp_path: Path) -> None:
    namespace, main = phrases.unique("ai"), f"---\r\nname: pdf\r\ndescription: {MARKUP}\r\n---\r\nOld\r\n"
    page = open_view(f"ai?namespace={namespace}&kind=skill")
    page.get_by_role("button", name="Add").click()
    dialog = page.get_by_role("dialog")
    files = {"SKILL.md": main.encode(), "a.html": MARKUP.encode(), "logo.png": b"\xff\0"}
    for content in (files | {"../a": b""}, files):
        (archive := tmp_path / f"{len(content)}.zip").write_bytes(archives.pack(content))
        dialog.get_by_label("Zip archive").set_input_files(archive)
        dialog.get_by_label("Zip archive").dispatch_event("cancel")
        if content is files:
            dialog.get_by_role("button", name="Upload").click()
        expect(page.get_by_text("has a new draft" if content is files else "could leave its folder")).to_be_visible()
    page.get_by_label("File", exact=True).select_option("a.html")
    expect(page.get_by_role("textbox", name="a.html")).to_have_text(MARKUP)
    expect(page.locator("#injected")).to_have_count(0)
    assert accessibility_errors(page) == []
    page.get_by_label("File", exact=True).select_option("logo.png")
    expect(page.get_by_text("It has 2 bytes")).to_be_visible()
    page.get_by_role("button", name="Put online").click()
    dialog.get_by_role("button", name="Put online").click()
    expect(page.get_by_text("latest=0.0.1")).to_be_visible()

    page.get_by_role("button", name="Change").click()
    dialog.get_by_label("Content").fill(main.replace("\r", "").replace("Old", "New"))
    dialog.get_by_role("button", name="Publish").click()
    expect(page.get_by_text("latest=0.0.2")).to_be_visible()
    stored = {each["path"]: each["content"] for each in get(node, namespace, "skill", "pdf", "/version")["files"]}
    assert stored == {"SKILL.md": main.replace("Old", "New"), "a.html": MARKUP, "logo.png": "/wA="}
    page.get_by_role("button", name="Differences").click()
    expect(page.get_by_text("1 file differs")).to_be_visible()
    for text in ("Old", "New"):
        expect(page.get_by_text(text, exact=True)).to_be_visible()
    assert accessibility_errors(page) == []
    with page.expect_download() as download:
        page.get_by_role("button", name="Download").click()
    assert archives.unpack(download.value.path().read_bytes())["pdf/logo.png"] == b"\xff\0"


def test_server_json_is_added_with_its_address(open_view: OpenView) -> None:
    page = open_view(f"ai?namespace={phrases.unique('ai')}&kind=mcp")
    page.get_by_role("button", name="Add").click()
    dialog = page.get_by_role("dialog")
    dialog.get_by_label("Name").fill("parcels")
    dialog.get_by_label("Content").fill(json.dumps(REMOTE_SERVER))
    dialog.get_by_role("button", name="Save as draft").click()
    expect(page.get_by_text("parcels.example").first).to_be_visible()


def test_prompt_gets_settings_and_is_deleted(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("ai")
    page = open_view(f"ai?namespace={namespace}")
    page.get_by_role("button", name="Add").click()
    dialog = page.get_by_role("dialog")
    dialog.get_by_label("Name").fill("hello")
    dialog.get_by_label("Content").fill("Hello {{name}}")
    dialog.get_by_role("button", name="Save as draft").click()
    page.get_by_role("button", name="Put online").click()
    dialog.get_by_role("button", name="Put online").click()
    expect(page.get_by_text("latest=0.0.1")).to_be_visible()
    page.get_by_role("button", name="Settings").click()
    dialog.get_by_label("Labels").fill("stable")
    expect(dialog.get_by_role("button", name="Save")).to_be_disabled()
    for label, value in {"Labels": "stable=0.0.1", "Owner": "ann", "Grants": "bob=r", "Tags": "a, b"}.items():
        dialog.get_by_label(label, exact=True).fill(value)
    assert accessibility_errors(page) == []
    dialog.get_by_role("button", name="Save").click()
    page.get_by_role("button", name="Versions").click()
    expect(page.get_by_text("stable, latest")).to_be_visible()
    expect(page.get_by_text("Only ann, administrators")).to_be_visible()
    found = get(node, namespace, "prompt", "hello")
    assert [found[each] for each in ("owner", "grants", "tags")] == ["ann", {"bob": "r"}, ["a", "b"]]
    page.get_by_role("link", name="AI registry").click()
    expect(page.get_by_text("Private")).to_be_visible()
    assert accessibility_errors(page) == []
    page.get_by_role("link", name="hello").click()
    page.get_by_role("button", name="Delete").click()
    dialog.get_by_role("textbox").fill("hello")
    dialog.get_by_role("button", name="Delete").click()
    expect(page.get_by_text("no AI resources yet")).to_be_visible()


@pytest.fixture(scope="module")
def without_registry(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    with NodeProcess(tmp_path_factory.mktemp("off"), "--ai", "off") as running:
        yield running


def test_menu_has_no_registry_if_it_is_off(open_view: OpenView, without_registry: NodeProcess) -> None:
    page = open_view("ai", without_registry)
    page.get_by_role("button", name="Other pages").click()
    expect(page.get_by_role("link", name="Locks")).to_be_visible()
    expect(page.get_by_text("AI registry")).to_have_count(0)


def test_mcp_dialogs_move_latest_as_they_say(node: NodeProcess, open_view: OpenView) -> None:
    registry, resources = Registry(node.port), {"resources": [{"uri": "file:///a", "name": "a"}]}
    registry.call("POST", serverSpecification=local("files"), resourceSpecification=resources)
    registry.call("PUT", serverSpecification=local("files", "2.0.0"))
    page = open_view(f"ai-resource?namespace={registry.namespace}&kind=mcp&name=files&version=1.0.0")
    dialog = page.get_by_role("dialog")
    page.get_by_role("button", name="Change").click()
    dialog.get_by_label("Version", exact=True).fill("1.0.1")
    with page.expect_response(lambda each: "latest=true" in (each.request.post_data or "")):
        dialog.get_by_label("instead of 2.0.0").check()
    registry.call("PUT", serverSpecification=local("files", "3.0.0"))
    dialog.get_by_role("button", name="Publish").click()
    expect(dialog.get_by_label("instead of 3.0.0")).not_to_be_checked()
    dialog.get_by_role("button", name="Publish").click()
    expect(dialog).to_have_count(0)
    expect(page.get_by_label("Version", exact=True)).to_have_value("1.0.1")
    assert registry.call("GET", mcpName="files")["version"] == "3.0.0"
    assert registry.call("GET", mcpName="files", version="1.0.1")["resourceSpec"] == resources

    page.get_by_label("Version", exact=True).select_option("3.0.0")
    expect(page.get_by_label("Version", exact=True)).to_have_value("3.0.0")
    page.reload()
    page.get_by_role("button", name="Take offline").click()
    expect(dialog).to_contain_text("1.0.1 becomes the latest instead")
    page.goto(f"http://{node.address}/nacos/ui/changes?namespace={registry.namespace}")
    expect(page.get_by_text("files", exact=True)).to_have_count(4)
