"""Replacing a text in many configurations in a browser, and taking it back."""

from typing import TYPE_CHECKING

from playwright.sync_api import Page, expect

from console.conftest import OpenView, accessibility_errors, watch_traces
from console.test_configs import publish, published
from console.test_review import log_in
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.reviews import User
from support.wire import phrases

if TYPE_CHECKING:
    from support.node_process import NodeProcess


def preview(page: Page, find: str, replacement: str) -> None:
    page.get_by_label("Find", exact=True).fill(find)
    page.get_by_label("Replace with", exact=True).fill(replacement)
    page.get_by_role("button", name="Preview").click()


def confirm(page: Page, button: str) -> None:
    """Press a button, and then the one with the same text in its dialog."""
    page.get_by_role("button", name=button).click()
    page.locator("dialog").get_by_role("button", name=button).click()


def test_replacements_are_published_all_or_nothing(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("replace")
    names = ("a.yaml", "b.yaml", "c.yaml")
    for name in names:
        publish(node, namespace, name, "host: db-1\nother: db-10\nlast: db-1\n", desc="kept")

    def contents() -> list[str]:
        return [published(node, namespace, name)["content"] for name in names]

    page = open_view(f"replace?namespace={namespace}&mode=words")
    preview(page, "db-1", "db-2")
    expect(page.get_by_text("6 matches in 3 configurations")).to_be_visible()
    assert accessibility_errors(page) == []
    before = contents()[0]
    publish(node, namespace, "b.yaml", "host: db-1\n")
    page.get_by_role("button", name="Publish changes").click()
    expect(page.get_by_text("This is a new preview")).to_be_visible()
    expect(page.get_by_text("4 matches in 2 configurations")).to_be_visible()
    assert contents() == [before, "host: db-1\n", before]

    page.get_by_role("button", name="Preview").click()
    expect(page.get_by_text("5 matches in 3 configurations")).to_be_visible()
    page.get_by_label("last: db-1db-2").first.uncheck()
    page.get_by_label("c.yaml").uncheck()
    expect(page.get_by_text("2 matches in 2 configurations")).to_be_visible()
    confirm(page, "Publish changes")
    expect(page.get_by_text("Configurations changed: 2")).to_be_visible()
    assert contents() == ["host: db-2\nother: db-10\nlast: db-1\n", "host: db-2\n", before]
    assert published(node, namespace, "a.yaml")["desc"] == "kept"

    page.get_by_role("link", name="Show or take back").click()
    confirm(page, "Take back")
    expect(page.get_by_text("Takes back")).to_be_visible()
    assert contents() == [before, "host: db-1\n", before]


def test_protected_passwords_change_in_one_request_without_traces(
    guarded: NodeProcess, accounts: Accounts, open_view: OpenView
) -> None:
    namespace, ann = phrases.unique("prod"), phrases.unique("ann")
    admin = User(guarded.port, accounts.token)
    accounts.add(ann, **{namespace: "rw"})
    for name in "abc":
        admin.publish("password: hunter1\n", namespaceId=namespace, dataId=f"{name}.yaml")
    admin.do("PUT", "/nacos/v3/admin/review/protection", namespaceId=namespace)
    page = open_view(f"replace?namespace={namespace}", guarded)
    log_in(page, ann)
    traces = watch_traces(page)
    preview(page, "hunter1", "hunter2")
    expect(page.get_by_text("Hidden secrets have 3 matches in 3 configurations")).to_be_visible()
    expect(page.get_by_text("Nothing was found")).to_have_count(0)
    page.get_by_role("button", name="Reveal secrets").click()
    page.get_by_role("button", name="Publish changes").click()
    page.get_by_label("Reason").fill("rotate")
    page.get_by_role("button", name="Request review").click()
    expect(page.locator(".review-change")).to_have_count(3)
    expect(page.locator("dl.details")).to_contain_text("Revision1")
    assert traces("hunter") == []

    other = open_view(page.url.partition("/ui/")[2], guarded)
    log_in(other, "nacos", ADMINISTRATOR_PASSWORD)
    confirm(other, "Approve")
    expect(other.get_by_text("Applied", exact=True)).to_be_visible()
    assert admin.content(namespaceId=namespace) == "password: hunter2\n"
    other.get_by_role("link", name="take it back").click()
    other.get_by_role("button", name="Take back").click()
    other.get_by_label("Reason").fill("outage")
    other.get_by_role("button", name="Override").click()
    expect(other.get_by_text("The change is taken back")).to_be_visible()
    assert admin.content(namespaceId=namespace) == "password: hunter1\n"


def test_replacement_that_breaks_the_syntax_is_named(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("broken")
    publish(node, namespace, "a.json", '{"port": 1}', type="json")
    page = open_view(f"replace?namespace={namespace}")
    preview(page, "1", "x")
    page.get_by_role("button", name="Publish changes").click()
    expect(page.locator("dialog")).to_contain_text("a.json is not valid json")
    expect(page.get_by_role("button", name="Publish changes anyway")).to_be_visible()
