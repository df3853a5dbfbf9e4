"""The list and the editor of configurations in a browser."""

import re
from collections.abc import Iterator
from typing import Any

import pytest
from playwright.sync_api import Page, expect

from console.conftest import OpenView, accessibility_errors, watch_traces
from support.node_process import NodeProcess
from support.wire import phrases
from support.wire.client import call_http

CONFIG = "/nacos/v3/console/cs/config"


def publish(node: NodeProcess, namespace: str, name: str, content: str = "port: 1", **more: str) -> None:
    form = {"namespaceId": namespace, "groupName": "G", "dataId": name, "content": content, "type": "yaml"} | more
    assert call_http(node.port, "POST", CONFIG, form=form).json["code"] == 0


def published(node: NodeProcess, namespace: str, name: str) -> Any:
    query = {"namespaceId": namespace, "groupName": "G", "dataId": name}
    return call_http(node.port, "GET", CONFIG, query).json["data"]


def names(page: Page) -> list[str]:
    return page.locator("[role=cell] a").all_inner_texts()


def test_tab_indents_only_after_a_click_or_a_key(node: NodeProcess, open_view: OpenView) -> None:
    publish(node, namespace := phrases.unique("tab"), "orders.yaml")
    page = open_view(f"config?namespace={namespace}&group=G&name=orders.yaml")
    editor = page.get_by_role("textbox", name="Content")
    editor.focus()
    page.keyboard.press("Tab")
    expect(editor).not_to_be_focused()
    page.keyboard.press("Shift+Tab")
    expect(editor).to_be_focused()
    assert editor.text_content() == "port: 1"
    for indented, work in ((2, editor.click), (4, lambda: (editor.blur(), editor.press("End")))):
        work()
        page.keyboard.press("Tab")
        assert editor.text_content() == " " * indented + "port: 1"
    page.keyboard.press("Escape")
    page.keyboard.press("Tab")
    expect(editor).not_to_be_focused()


def test_list_is_filtered_and_the_address_keeps_the_filter(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("list")
    for name, content in (("orders.yaml", "port: 1"), ("mail.yaml", "host: x-ray")):
        publish(node, namespace, name, content)
    page = open_view(f"configs?namespace={namespace}")
    expect(page.get_by_text("2 found")).to_be_visible()
    traces = watch_traces(page)
    page.get_by_label("Contains").fill("x-ray")
    expect(page.get_by_text("1 found")).to_be_visible()
    assert names(page) == ["mail.yaml"]
    page.get_by_role("link", name="Export", exact=True).click()
    expect(page.get_by_role("button", name="Export 1 configuration")).to_be_visible()
    page.go_back()
    expect(page.get_by_label("Contains")).to_have_value("x-ray")
    assert traces("x-ray") == []
    page.get_by_label("Name", exact=True).fill("mail")
    expect(page).to_have_url(re.compile("name=mail"))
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
        ("a.yaml", "a: 1\na: 2", "yaml"),
        ("a.json", '{"a": 1,}', "json"),
        ("a.toml", "a = 1\nb =", "toml"),
        ("a.xml", "<a>\n</b>", "xml"),
        ("a.properties", "a=1\nb=\\u12x", "properties"),
    ],
)
def test_syntax_error_is_named_before_publication(
    node: NodeProcess, open_view: OpenView, name: str, content: str, problem: str
) -> None:
    namespace = phrases.unique("invalid")
    publish(node, namespace, name, {"xml": "<a/>", "toml": "a = 1"}.get(problem, "{}"), type=problem)
    page = open_view(f"config?namespace={namespace}&group=G&name={name}")
    page.get_by_role("textbox", name="Content").click()
    page.keyboard.press("Control+A")
    page.keyboard.press("Delete")
    page.keyboard.insert_text(content)
    expect(page.locator(".cm-lint-marker-error")).to_be_visible()
    page.get_by_role("button", name="Review and publish").click()
    expect(page.get_by_role("alert")).to_contain_text(f"{name} is not valid {problem}")
    expect(page.locator("dialog footer button")).to_have_text(["Cancel", "Publish anyway"])
    expect(page.get_by_role("button", name="Cancel")).to_be_focused()


def test_configuration_is_created(node: NodeProcess, open_view: OpenView) -> None:
    publish(node, namespace := phrases.unique("new"), "old.yaml")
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


def test_new_configuration_does_not_replace_an_existing_one(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("taken")
    publish(node, namespace, "a.yaml")
    page = open_view(f"config?namespace={namespace}&group=G")
    page.get_by_label("Name", exact=True).fill("a.yaml")
    page.get_by_label("Content").click()
    page.keyboard.type("b")
    page.get_by_role("button", name="Review and publish").click()
    expect(page.locator("dialog")).to_contain_text("exists already")
    expect(page.get_by_role("button", name="Publish", exact=True)).to_be_disabled()


def test_encrypted_content_is_explained_and_stays_encrypted(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("cipher")
    publish(node, namespace, "cipher-a.json", "c2VjcmV0", type="json", encryptedDataKey="key")
    page = open_view(f"config?namespace={namespace}&group=G&name=cipher-a.json")
    expect(page.get_by_text("A client has encrypted this content")).to_be_visible()
    page.get_by_label("Content").click()
    page.keyboard.type("plain")
    page.get_by_text("Attributes").click()
    page.get_by_label("Description").fill("described")
    page.get_by_role("button", name="Review and publish").click()
    page.get_by_role("button", name="Publish", exact=True).click()
    expect(page.get_by_text("cipher-a.json is published")).to_be_visible()
    found = published(node, namespace, "cipher-a.json")
    assert (found["content"], found["encryptedDataKey"], found["desc"]) == ("c2VjcmV0", "key", "described")

    page.goto(page.url.replace("&name=cipher-a.json", ""))
    page.get_by_label("Name", exact=True).fill("cipher-new")
    expect(page.get_by_text("stored as plain text")).to_be_visible()


@pytest.mark.parametrize(
    ("validation", "type", "state"),
    [
        (None, "yaml", "Enforced This node refuses"),
        ("error", "yaml", "Enforced This node refuses"),
        ("error", "properties", "Not enforced Schemas do not apply to the type Properties"),
    ],
)
def test_schema_is_shown_with_its_effect(
    node: NodeProcess,
    open_view: OpenView,
    request: pytest.FixtureRequest,
    validation: str | None,
    type: str,
    state: str,
) -> None:
    at, namespace = request.getfixturevalue("validating") if validation else node, phrases.unique("schema")
    publish(at, namespace, "a", "port: 1", type=type, schema='{"required": ["port"]}')
    page = open_view(f"config?namespace={namespace}&group=G&name=a", at)
    page.get_by_text(f"JSON Schema {state}").click()
    expect(page.get_by_text('{"required": ["port"]}')).to_be_visible()
    assert accessibility_errors(page) == []


@pytest.fixture(scope="module")
def validating(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    with NodeProcess(tmp_path_factory.mktemp("validating"), "--config-validation", "error") as running:
        yield running


def test_failed_removal_keeps_the_selection_for_another_try(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("removal")
    for name in ("a.yaml", "b.yaml", "c.yaml"):
        publish(node, namespace, name)
    page = open_view(f"configs?namespace={namespace}")
    page.get_by_label("Select all loaded rows").check()
    page.get_by_label("Select c.yaml").uncheck()
    page.get_by_role("button", name="Delete").click()
    expect(page.locator("dialog")).to_contain_text(namespace)
    page.route(re.compile("batchDelete"), lambda route: route.fulfill(status=503, body="no leader"), times=1)
    page.locator("dialog").get_by_role("button", name="Delete").click()
    expect(page.get_by_role("alert")).to_contain_text("no leader")
    page.locator("dialog").get_by_role("button", name="Delete").click()
    expect(page.get_by_text("Deleted: 2")).to_be_visible()
    expect(page.locator("[role=cell] a")).to_have_text(["c.yaml"], use_inner_text=True)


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
