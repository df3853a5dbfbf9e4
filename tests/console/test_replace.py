"""Replacing a text in many configurations in a browser, and taking it back."""

from __future__ import annotations

from typing import TYPE_CHECKING

from playwright.sync_api import expect

from console.conftest import accessibility_errors
from console.test_configs import publish, published
from wire import phrases

if TYPE_CHECKING:
    from console.conftest import OpenView
    from support.node_process import NodeProcess


def test_replacements_are_published_and_taken_back(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("replace")
    names = ("a.yaml", "b.yaml", "c.yaml")
    for name in names:
        publish(node, namespace, name, "host: db-1\nother: db-10\nlast: db-1\n", desc="kept")

    def contents() -> list[str]:
        return [published(node, namespace, name)["content"] for name in names]

    page = open_view(f"replace?namespace={namespace}&mode=words")
    page.get_by_label("Find", exact=True).fill("db-1")
    page.get_by_label("Replace with", exact=True).fill("db-2")
    page.get_by_role("button", name="Preview").click()
    expect(page.get_by_text("6 matches in 3 configurations")).to_be_visible()
    assert accessibility_errors(page) == []
    page.get_by_label("last: db-1db-2").first.uncheck()
    page.get_by_label("c.yaml").uncheck()
    expect(page.get_by_text("3 matches in 2 configurations")).to_be_visible()
    publish(node, namespace, "b.yaml", "host: changed\n")
    publish(node, namespace, "a.yaml", contents()[0], desc="after the preview")
    page.get_by_role("button", name="Publish changes").click()
    page.locator("dialog").get_by_role("button", name="Publish changes").click()
    expect(page.get_by_text("someone else has changed it")).to_be_visible()
    before = "host: db-1\nother: db-10\nlast: db-1\n"
    assert contents() == ["host: db-2\nother: db-10\nlast: db-1\n", "host: changed\n", before]
    assert published(node, namespace, "a.yaml")["desc"] == "after the preview"

    page.reload()
    publish(node, namespace, "a.yaml", contents()[0], desc="after the replacement")
    page.get_by_role("button", name="Take it back").click()
    expect(page.locator("dialog")).to_contain_text(namespace)
    page.locator("dialog").get_by_role("button", name="Take it back").click()
    expect(page.get_by_text("Configurations with their previous content again: 1")).to_be_visible()
    assert contents() == [before, "host: changed\n", before]
    assert published(node, namespace, "a.yaml")["desc"] == "after the replacement"


def test_replacement_that_breaks_the_syntax_is_named(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("broken")
    publish(node, namespace, "a.json", '{"port": 1}', type="json")
    page = open_view(f"replace?namespace={namespace}&find=1&with=x")
    page.get_by_role("button", name="Preview").click()
    page.get_by_role("button", name="Publish changes").click()
    expect(page.locator("dialog")).to_contain_text("1 configuration becomes invalid. a.json: This is not valid JSON")
    expect(page.get_by_role("button", name="Publish anyway")).to_be_visible()
