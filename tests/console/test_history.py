"""The history of configurations in a browser: find a removed one, compare its versions, and restore one."""

from typing import TYPE_CHECKING

from playwright.sync_api import expect

from console.conftest import OpenView, accessibility_errors
from console.test_configs import CONFIG, publish, published
from support.wire import phrases
from support.wire.client import call_http

if TYPE_CHECKING:
    from support.node_process import NodeProcess


def test_removed_configuration_is_found_and_restored(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("history")
    publish(node, namespace, "a.yaml", "port: 1\n", srcUser="ann")
    publish(node, namespace, "a.yaml", "port: 2\n", srcUser="bob")
    publish(node, namespace, "kept.yaml")
    key = {"namespaceId": namespace, "groupName": "G", "dataId": "a.yaml"}
    call_http(node.port, "DELETE", CONFIG, key)
    page = open_view(f"changes?namespace={namespace}", is_dark=True)
    expect(page.get_by_role("listitem")).to_have_count(4)
    assert accessibility_errors(page) == []
    page.get_by_label("Show", exact=True).select_option("removed")
    expect(page.get_by_role("listitem")).to_have_count(1)
    page.get_by_role("link", name="a.yaml").click()
    page.get_by_role("link", name="ann").click()
    page.get_by_role("button", name="Restore this version").click()
    expect(page.locator("dialog")).to_contain_text("Does not exist")
    assert accessibility_errors(page) == []
    page.get_by_role("button", name="Publish").click()
    expect(page.get_by_text("a.yaml is restored")).to_be_visible()
    assert published(node, namespace, "a.yaml")["content"] == "port: 1\n"
    expect(page.get_by_text("Current", exact=True)).to_be_visible()


def test_restore_names_its_sides_and_keeps_the_schema(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("restore")
    publish(node, namespace, "a.yaml", "db: orders\n", srcUser="ann", desc="first", configTags="a")
    publish(node, namespace, "a.yaml", "db: orders_v2\n", desc="second", configTags="b", schema="{}")
    page = open_view(f"versions?namespace={namespace}&group=G&name=a.yaml")
    expect(page.locator("dt")).to_have_text(["Description", "Tags", "JSON Schema"])
    page.get_by_role("link", name="ann").click()
    page.get_by_role("button", name="Restore this version").click()
    dialog = page.locator("dialog")
    expect(dialog).to_contain_text(namespace)
    expect(dialog.get_by_label("Published now")).to_have_text("db: orders_v2")
    expect(dialog.get_by_label("After the restore")).to_have_text("db: orders")
    changed = dialog.locator(".cm-changedText").first
    expect(changed).to_have_css("text-decoration-line", "none")
    expect(changed).not_to_have_css("background-color", "rgba(0, 0, 0, 0)")
    assert accessibility_errors(page) == []
    page.get_by_role("button", name="Publish").click()
    expect(page.get_by_text("a.yaml is restored")).to_be_visible()
    found = published(node, namespace, "a.yaml")
    assert (found["content"], found["desc"], found["schema"]) == ("db: orders\n", "first", "{}")


def test_reasons_of_the_dialogs_are_shown_in_the_history(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("reasons")
    publish(node, namespace, "a.yaml", "port: 1\n", changeMessage="first <b>version</b>")
    page = open_view(f"config?namespace={namespace}&group=G&name=a.yaml")
    page.get_by_role("textbox", name="Content").click()
    page.keyboard.type("# ")
    page.get_by_role("button", name="Review and publish").click()
    page.get_by_label("Reason").fill("another port")
    assert accessibility_errors(page) == []
    page.get_by_role("button", name="Publish", exact=True).click()
    expect(page.get_by_text("a.yaml is published")).to_be_visible()
    page.get_by_role("button", name="Delete").click()
    page.get_by_label("Reason").fill("unused")
    page.locator("dialog").get_by_role("button", name="Delete").click()
    expect(page.get_by_text("Deleted: 1")).to_be_visible()

    page = open_view(f"changes?namespace={namespace}")
    page.get_by_role("listitem").filter(has_text="another port").click()
    page.get_by_role("link", name="Show all versions").click()
    expect(page.locator("p.change-message")).to_have_text("another port")
    page.get_by_role("button", name="Restore this version").click()
    page.get_by_label("Reason").fill("still used")
    page.get_by_role("button", name="Publish").click()
    reasons = ["still used", "unused", "another port", "first <b>version</b>"]
    expect(page.locator("nav .change-message")).to_have_text(reasons)
