"""The editor in a browser keeps the changes of colleagues: contents and attributes are merged."""

from typing import TYPE_CHECKING

import pytest
from playwright.sync_api import Locator, Page, expect

from console.conftest import OpenView, accessibility_errors
from console.test_configs import CONFIG, publish, published
from support.wire import phrases
from support.wire.client import call_http

if TYPE_CHECKING:
    from support.node_process import NodeProcess


def edit(node: NodeProcess, open_view: OpenView, before: str, after: str, **more: str) -> tuple[str, Page]:
    """Publish a content, and type another one into the editor. Return the namespace and the page."""
    namespace = phrases.unique("merge")
    publish(node, namespace, "a.txt", before, type="text", **more)
    page = open_view(f"config?namespace={namespace}&group=G&name=a.txt")
    page.get_by_label("Content").click()
    page.keyboard.press("Control+a")
    page.keyboard.insert_text(after)
    return namespace, page


def review(page: Page) -> Locator:
    page.get_by_role("button", name="Review and publish").click()
    expect(page.locator("dialog")).to_be_visible()
    return page.locator("dialog")


def confirm(page: Page, text: str = "Publish") -> None:
    page.get_by_role("button", name=text, exact=True).click()
    expect(page.get_by_text("a.txt is published")).to_be_visible()


@pytest.mark.parametrize(
    ("before", "mine", "theirs", "merged"),
    [
        ("a\nb\nc\nd\n", "a\nB\nc\nd\n", "a\nb\nC\nd\n", "a\nB\nC\nd\n"),
        ("a\nb\nc\nd", "first\na\nb\nD", "a\nc\nD", None),
        ("a\nb\nc\nd\ne", "first\na\nb\nc\nd\nE", "a\nc\nd\nE", "first\na\nc\nd\nE"),
        ("a\r\nb\r\nc\r\n", "A\nb\nc\n", "a\r\nb\r\nC\r\n", "A\r\nb\r\nC\r\n"),
    ],
    ids=["neighbouring lines", "overlap", "insertion, removal and the same change", "Windows"],
)
def test_changes_are_merged_unless_they_overlap(
    node: NodeProcess, open_view: OpenView, before: str, mine: str, theirs: str, merged: str | None
) -> None:
    namespace, page = edit(node, open_view, before, mine)
    publish(node, namespace, "a.txt", theirs, type="text", srcUser="ann")
    dialog = review(page)
    if merged is None:
        expect(dialog).to_contain_text("changed the same places")
        expect(dialog.get_by_role("button", name="Publish")).to_be_disabled()
        return
    expect(dialog.get_by_role("listitem").filter(has_text="Change by ann")).to_have_count(1)
    expect(dialog.get_by_role("listitem").filter(has_text="Your change")).to_have_count(1)
    confirm(page)
    assert published(node, namespace, "a.txt")["content"] == merged


def test_conflicts_are_decided_one_by_one(node: NodeProcess, open_view: OpenView) -> None:
    namespace, page = edit(node, open_view, "a\nb\nc\n", "mine\nb\nc\n", desc="old")
    page.get_by_text("Attributes").click()
    page.get_by_label("Description").fill("my text")
    page.get_by_label("Application").fill("shop")
    publish(node, namespace, "a.txt", "theirs\nb\nC\n", type="text", desc="her text", configTags="pci", srcUser="ann")
    dialog = review(page)
    assert accessibility_errors(page) == []
    dialog.get_by_role("radiogroup", name="Line 1").get_by_label("Change by ann").check()
    expect(dialog.get_by_role("button", name="Publish")).to_be_disabled()
    page.keyboard.press("Escape")
    expect(page.get_by_label("Content")).to_have_text("minebc")

    dialog = review(page)
    dialog.get_by_role("radiogroup", name="Line 1").get_by_label("Your change").check()
    dialog.get_by_role("radiogroup", name="Description").get_by_label("Change by ann").check()
    confirm(page)
    found = published(node, namespace, "a.txt")
    assert [found[name] for name in ("content", "desc", "configTags", "appName")] == [
        "mine\nb\nC\n",
        "her text",
        "pci",
        "shop",
    ]


def test_attributes_of_a_colleague_stay(node: NodeProcess, open_view: OpenView) -> None:
    """The md5 does not change with the attributes, and the colleague publishes while the dialog is open."""
    namespace, page = edit(node, open_view, "a\n", "b\n", desc="old", configTags="core")
    with page.expect_response("**/console/forecast/**"):
        dialog = review(page)
    expect(dialog).to_contain_text(namespace)
    publish(node, namespace, "a.txt", "a\n", type="yaml", desc="Owned by finance", configTags="pci", srcUser="ann")
    dialog.get_by_role("button", name="Publish").click()
    expect(dialog).to_contain_text("Nothing is published yet")
    expect(dialog.get_by_role("listitem").filter(has_text="Owned by finance")).to_contain_text("Change by ann")
    with page.expect_request("**/v3/console/cs/config") as sent:
        confirm(page)
    assert {"desc", "configTags", "type", "appName", "schema"}.isdisjoint(sent.value.post_data_json or {"desc"})
    found = published(node, namespace, "a.txt")
    assert [found[name] for name in ("content", "desc", "configTags", "type")] == [
        "b\n",
        "Owned by finance",
        "pci",
        "yaml",
    ]


def test_removal_by_a_colleague_is_not_undone_in_silence(node: NodeProcess, open_view: OpenView) -> None:
    namespace, page = edit(node, open_view, "a\n", "b\n", desc="kept")
    call_http(node.port, "DELETE", CONFIG, {"namespaceId": namespace, "groupName": "G", "dataId": "a.txt"})
    expect(review(page)).to_contain_text("Someone deleted this configuration")
    confirm(page, "Publish anyway")
    assert published(node, namespace, "a.txt")["desc"] == "kept"


def test_content_does_not_replace_one_that_was_encrypted_meanwhile(node: NodeProcess, open_view: OpenView) -> None:
    namespace, page = edit(node, open_view, "a\n", "b\n")
    publish(node, namespace, "a.txt", "c2VjcmV0", encryptedDataKey="key")
    dialog = review(page)
    expect(dialog).to_contain_text("has encrypted this configuration")
    expect(dialog.get_by_role("button", name="Publish")).to_be_disabled()
