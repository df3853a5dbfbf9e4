"""The list and the editor of configurations in a browser."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any

import pytest
from playwright.sync_api import expect

from console.conftest import accessibility_errors
from wire import phrases
from wire.client import call_http

if TYPE_CHECKING:
    from playwright.sync_api import Page

    from console.conftest import OpenView
    from support.node_process import NodeProcess

CONFIG = "/nacos/v3/console/cs/config"


def publish(node: NodeProcess, namespace: str, name: str, content: str = "port: 1", **more: str) -> None:
    form = {"namespaceId": namespace, "groupName": "G", "dataId": name, "content": content, "type": "yaml"} | more
    assert call_http(node.port, "POST", CONFIG, form=form).json["code"] == 0


def published(node: NodeProcess, namespace: str, name: str) -> Any:
    query = {"namespaceId": namespace, "groupName": "G", "dataId": name}
    return call_http(node.port, "GET", CONFIG, query).json["data"]


def names(page: Page) -> list[str]:
    return page.locator("[role=cell] a").all_inner_texts()


def test_list_is_filtered_and_the_address_keeps_the_filter(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("list")
    for name, content in (("orders.yaml", "port: 1"), ("mail.yaml", "host: x")):
        publish(node, namespace, name, content)
    page = open_view(f"configs?namespace={namespace}")
    expect(page.get_by_text("2 found")).to_be_visible()
    page.get_by_label("Contains").fill("host")
    expect(page.get_by_text("1 found")).to_be_visible()
    assert names(page) == ["mail.yaml"]
    assert "content=host" in page.url
    page.reload()
    expect(page.get_by_role("link", name="mail.yaml")).to_be_visible()
    assert names(page) == ["mail.yaml"]


def test_configuration_is_edited_reviewed_and_published(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("edit")
    publish(node, namespace, "a.yaml", "port: 1\n")
    page = open_view(f"configs?namespace={namespace}")
    page.get_by_role("link", name="a.yaml").click()
    page.get_by_label("Content").click()
    page.keyboard.press("Control+End")
    page.keyboard.type("host: x")
    page.get_by_role("button", name="Review and publish").click()
    expect(page.locator("dialog")).to_contain_text("Published")
    page.get_by_role("button", name="Publish", exact=True).click()
    expect(page.get_by_text("a.yaml is published")).to_be_visible()
    assert published(node, namespace, "a.yaml")["content"] == "port: 1\nhost: x"


@pytest.mark.parametrize(
    ("name", "content", "problem"),
    [
        ("a.yaml", "a: 1\na: 2", "YAML, line 2: Map keys must be unique"),
        ("a.json", '{"a": 1,}', "JSON, line 1"),
        ("a.toml", "a = 1\nb =", "TOML, line 2"),
        ("a.xml", "<a>\n</b>", "XML, line 2"),
        ("a.properties", "a=1\nb=\\u12x", "Properties, line 2"),
    ],
)
def test_syntax_error_is_named_before_publication(
    node: NodeProcess, open_view: OpenView, name: str, content: str, problem: str
) -> None:
    namespace = phrases.unique("invalid")
    publish(node, namespace, name, content, type=name.partition(".")[2])
    page = open_view(f"config?namespace={namespace}&group=G&name={name}")
    expect(page.locator(".cm-lint-marker-error")).to_be_visible()
    page.get_by_text("Attributes").click()
    page.get_by_label("Description").fill("changed")
    page.get_by_role("button", name="Review and publish").click()
    expect(page.get_by_role("alert")).to_contain_text(f"This is not valid {problem}")


def test_configuration_is_created(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("new")
    page = open_view(f"configs?namespace={namespace}")
    page.get_by_role("link", name="New configuration").click()
    page.get_by_label("Name", exact=True).fill("new.json")
    page.get_by_label("Group").fill("G")
    page.get_by_label("Content").click()
    page.keyboard.type("[1]")
    page.get_by_role("button", name="Review and publish").click()
    page.get_by_role("button", name="Publish", exact=True).click()
    expect(page.get_by_role("heading", name="new.json")).to_be_visible()
    expect(page).to_have_url(re.compile("name=new.json"))
    created = published(node, namespace, "new.json")
    assert (created["content"], created["type"]) == ("[1]", "json")


def test_unsaved_changes_are_not_lost_without_a_question(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("unsaved")
    publish(node, namespace, "a.yaml")
    page = open_view(f"configs?namespace={namespace}")
    page.get_by_role("link", name="a.yaml").click()
    page.get_by_label("Content").click()
    page.keyboard.type("# mine")
    for leave in (
        lambda: page.get_by_role("navigation").get_by_role("link", name="Configurations").click(),
        page.go_back,
    ):
        leave()
        page.get_by_role("button", name="Cancel").click()
        expect(page.get_by_label("Content")).to_contain_text("# mine")
    page.get_by_role("navigation").get_by_role("link", name="Configurations").click()
    page.get_by_role("button", name="Discard").click()
    expect(page.get_by_role("heading", name="Configurations")).to_be_visible()


def test_publication_of_someone_else_is_not_overwritten(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("conflict")
    publish(node, namespace, "a.yaml", "port: 1\n")
    page = open_view(f"config?namespace={namespace}&group=G&name=a.yaml")
    page.get_by_label("Content").click()
    page.keyboard.press("Control+Home")
    page.keyboard.type("# mine\n")
    publish(node, namespace, "a.yaml", "port: 2\n", srcUser="ann")
    page.get_by_role("button", name="Review and publish").click()
    publish_button = page.get_by_role("button", name="Publish", exact=True)
    publish_button.click()
    expect(page.get_by_text(re.compile("ann published this configuration"))).to_be_visible()
    assert published(node, namespace, "a.yaml")["content"] == "port: 2\n"
    publish_button.click()
    expect(page.get_by_text("a.yaml is published")).to_be_visible()
    assert published(node, namespace, "a.yaml")["content"] == "# mine\nport: 1\n"


@pytest.mark.parametrize("is_dark", [False, True])
@pytest.mark.parametrize("path", ["configs", "config", "config?group=G&name=a.yaml"])
def test_views_of_configurations_are_accessible(
    node: NodeProcess, open_view: OpenView, path: str, is_dark: bool
) -> None:
    publish(node, "public", "a.yaml")
    page = open_view(path, is_dark=is_dark)
    expect(page.locator("h1")).to_be_visible()
    page.wait_for_load_state("networkidle")
    assert accessibility_errors(page) == []
