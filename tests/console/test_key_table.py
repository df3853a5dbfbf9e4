"""The table of the keys of one configuration."""

import re
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Any

from playwright.sync_api import Locator, Page, expect

from console.conftest import OpenView, accessibility_errors, watch_traces
from console.test_changes import is_within_the_screen
from console.test_configs import publish, published
from console.test_failures import fail_as_a_proxy
from console.test_shell import log_in
from support.keys import change
from support.reviews import PROTECTION, User
from support.wire import phrases

if TYPE_CHECKING:
    from support.accounts import Accounts
    from support.node_process import NodeProcess

CONTENT = "db:\n  pool: 5 # enough\n  password: hunter1\n  legacy: true\nhosts:\n  - a\nbanner: |\n  one\n  two\n"


def open_keys(node: NodeProcess, open_view: OpenView, content: str = CONTENT, **options: Any) -> tuple[Page, str]:
    namespace = phrases.unique("keys")
    publish(node, namespace, "a.yaml", content)
    return open_view(f"keys?namespace={namespace}&group=G&name=a.yaml", **options), namespace


def button(page: Page, name: str) -> Locator:
    return page.get_by_role("button", name=name, exact=True)


def review(page: Page) -> Locator:
    button(page, "Review and publish").click()
    return page.get_by_role("dialog")


def test_keys_are_published_as_one_change(node: NodeProcess, open_view: OpenView) -> None:
    page, namespace = open_keys(node, open_view)
    find_traces = watch_traces(page)
    page.get_by_label("Value of db.pool").fill("30")
    page.get_by_label("Value of db.password").fill("hunter2")
    button(page, "Remove db.legacy").click()
    button(page, "Add key").click()
    page.get_by_label("Key", exact=True).fill("db.pol")
    page.get_by_label("Value", exact=True).fill("7")
    button(page, "Add to the draft").click()
    assert accessibility_errors(page) == []
    dialog = review(page)
    expect(dialog).to_contain_text("resembles db.pool")
    expect(dialog).to_contain_text("+  pool: 30 # enough")
    expect(page.locator("body")).not_to_contain_text("hunter")
    assert accessibility_errors(page) == []
    page.get_by_label("Reason").fill("more load")
    button(page, "Publish").click()
    expect(page.get_by_role("row").filter(has_text="db.pool")).to_contain_text("more load")
    wanted = CONTENT.replace("5", "30").replace("hunter1", "hunter2").replace("legacy: true", "pol: 7")
    assert published(node, namespace, "a.yaml")["content"] == wanted
    assert find_traces("hunter") == []
    button(page, "History of db.pool").click()
    expect(dialog.locator("pre")).to_have_text(["Before: 5After: 30", "After: 5"])
    assert accessibility_errors(page) == []


def test_lists_and_lines_are_edited_in_a_dialog(node: NodeProcess, open_view: OpenView) -> None:
    page, namespace = open_keys(node, open_view)
    value = page.get_by_label("Value", exact=True)
    button(page, "Edit hosts").click()
    button(page, "Edit all as JSON").click()
    expect(value).to_have_value('["a"]')
    value.fill("a, b")
    expect(button(page, "Add to the draft")).to_be_disabled()
    value.fill('["a", "b"]')
    assert accessibility_errors(page) == []
    button(page, "Add to the draft").click()
    button(page, "Edit banner").click()
    expect(value).to_have_value("one\ntwo\n")
    value.fill("one\nthree\n")
    button(page, "Add to the draft").click()
    review(page)
    button(page, "Publish").click()
    expect(page.get_by_text("a.yaml is published")).to_be_visible()
    content = published(node, namespace, "a.yaml")["content"]
    assert re.search(r"hosts:\W+a\W+b\W+banner:\W+one(\\n|\s+)three", content)


def test_mask_is_no_value_and_edits_are_guarded(node: NodeProcess, open_view: OpenView) -> None:
    page, _ = open_keys(node, open_view)
    secret = page.get_by_label("Value of db.password")
    expect(secret).to_have_value("")
    secret.fill("******")
    expect(page.get_by_role("alert")).to_contain_text("is a mask")
    expect(button(page, "Review and publish")).to_be_disabled()
    page.get_by_role("link", name="Edit", exact=True).click()
    expect(page.get_by_role("dialog", name="Discard your changes?")).to_be_visible()
    button(page, "Cancel").click()
    secret.fill("")
    expect(page.get_by_text("Edited", exact=True)).to_have_count(0)


def test_change_of_a_colleague_is_not_overwritten(node: NodeProcess, open_view: OpenView) -> None:
    page, namespace = open_keys(node, open_view)
    for key in ("db.pool", "db.password"):
        page.reload()
        page.get_by_label(f"Value of {key}").fill("30")
        expect(page.get_by_role("row").filter(has_text=key).locator("time")).to_be_visible()
        with page.expect_response("**/console/forecast/**"):
            review(page)
        assert change(User(node.port, ""), {key: "777"}, namespaceId=namespace).status == 200
        button(page, "Publish").click()
        expect(page.get_by_text(f"someone else has changed {key}.")).to_be_visible()
        assert "777" in published(node, namespace, "a.yaml")["content"]
        review(page)
        button(page, "Publish").click()
        expect(page.get_by_role("dialog")).to_have_count(0)
        assert "777" not in published(node, namespace, "a.yaml")["content"]


def test_keys_are_published_in_steps(node: NodeProcess, open_view: OpenView) -> None:
    page, _ = open_keys(node, open_view)
    page.get_by_label("Value of db.pool").fill("30")
    review(page).get_by_label("In steps").check()
    button(page, "Start rollout").click()
    expect(page).to_have_url(re.compile(r"/change\?.*id=change-"))


def test_keys_are_scheduled(node: NodeProcess, open_view: OpenView) -> None:
    page, namespace = open_keys(node, open_view)
    page.get_by_label("Value of db.pool").fill("30")
    review(page).get_by_label("At a time").check()
    page.get_by_label("Reason").fill("at night")
    page.get_by_label("Apply at").fill(f"{datetime.now(UTC) + timedelta(days=3):%Y-%m-%dT%H:%M}")
    button(page, "Schedule").click()
    expect(page.get_by_text("Scheduled ·")).to_be_visible()
    assert published(node, namespace, "a.yaml")["content"] == CONTENT


def test_3000_keys_by_keyboard_in_chinese_on_a_phone(node: NodeProcess, open_view: OpenView) -> None:
    content = "".join(f"key{number}: {number}\n" for number in range(3000))
    page, namespace = open_keys(node, open_view, content, is_small=True)
    button(page, "切换到中文").press("Enter")
    expect(page.get_by_text("共 3,000 项")).to_be_visible()
    assert page.get_by_role("row").count() < 100
    page.keyboard.press("/")
    page.keyboard.type("key299")
    expect(page.get_by_text("共 11 项")).to_be_visible()
    for key in ("Tab", "ArrowDown", "ArrowDown"):
        page.keyboard.press(key)
    expect(page.get_by_label("key2990 的值")).to_be_focused()
    page.keyboard.press("Control+a")
    page.keyboard.type("1")
    assert is_within_the_screen(page)
    assert accessibility_errors(page) == []
    page.keyboard.press("Control+s")
    expect(button(page, "发布")).to_be_focused()
    page.keyboard.press("Enter")
    expect(page.get_by_text("a.yaml 已发布")).to_be_visible()
    assert published(node, namespace, "a.yaml")["content"] == content.replace(": 2990", ": 1")


def test_keys_do_not_need_their_last_changes(node: NodeProcess, open_view: OpenView) -> None:
    page, _ = open_keys(node, open_view)
    with page.route(re.compile("changes=true"), fail_as_a_proxy):
        page.reload()
        expect(page.get_by_text("This view may be out of date.")).to_be_visible()
        expect(page.get_by_label("Value of db.pool")).to_have_value("5")


def test_unreadable_content_says_why(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("keys")
    publish(node, namespace, "a.xml", "<a/>", type="xml")
    page = open_view(f"keys?namespace={namespace}&group=G&name=a.xml")
    expect(page.locator(".state").filter(has_text="cannot be shown as keys")).to_contain_text("YAML")
    expect(button(page, "Add key")).to_have_count(0)


def test_viewer_reads_and_writer_asks_for_review(guarded: NodeProcess, accounts: Accounts, open_view: OpenView) -> None:
    admin = User(guarded.port, accounts.token)
    namespace, viewer, writer = map(phrases.unique, ("keys", "viewer", "writer"))
    admin.do("POST", "/nacos/v3/console/core/namespace", customNamespaceId=namespace, namespaceName=namespace)
    admin.publish(CONTENT, namespaceId=namespace)
    admin.do("PUT", PROTECTION, namespaceId=namespace)
    accounts.add(viewer, **{namespace: "v"})
    accounts.add(writer, **{namespace: "rw"})
    page = open_view(f"keys?namespace={namespace}&group=G&name=a.yaml", guarded)
    log_in(page, viewer, f"password of {viewer}")
    expect(page.get_by_role("row").filter(has_text="db.password")).to_contain_text("******")
    expect(page.get_by_role("textbox")).to_have_count(0)
    expect(page.get_by_role("button", name=re.compile("Add|Remove|Edit|Review"))).to_have_count(0)
    page.get_by_role("button", name="Log out").click()
    log_in(page, writer, f"password of {writer}")
    page.get_by_label("Value of db.pool").fill("30")
    expect(review(page)).to_contain_text("pool: 30")
    page.get_by_label("Reason").fill("more load")
    button(page, "Request review").click()
    expect(page.locator("pre .added")).to_have_text("+  pool: 30 # enough")
    expect(page).to_have_url(re.compile(r"/review\?"))
    assert admin.content(namespaceId=namespace) == CONTENT
