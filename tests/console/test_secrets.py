"""Hidden secrets and applies in a browser."""

import io
import json
import zipfile
from typing import TYPE_CHECKING

from playwright.sync_api import Page, expect

from console.conftest import OpenView, accessibility_errors
from console.test_configs import CONFIG, publish, published
from console.test_replace import preview
from console.test_shell import log_in
from support.wire import phrases
from support.wire.client import call_http

if TYPE_CHECKING:
    from support.accounts import Accounts
    from support.node_process import NodeProcess

OLD, NEW = "host: db-1\npassword: hunter-db-1\n", "host: db-1\npassword: hunter-db-2\n"


def reveal(page: Page, shown: str, secret: str) -> None:
    """Check that the page has a text and no secret, and that one click shows the secret."""
    expect(page.get_by_text(shown).first).to_be_visible()
    expect(page.get_by_text("hunter")).to_have_count(0)
    page.get_by_role("button", name="Reveal secrets").last.click()
    expect(page.get_by_text(secret).first).to_be_visible()


def review_with(page: Page, password: str) -> None:
    page.get_by_text("password").click()
    page.keyboard.press("End")
    page.keyboard.press("Shift+Home")
    page.keyboard.press("Backspace")
    page.keyboard.insert_text(f"password: {password}")
    page.keyboard.press("Control+s")


def test_editor_publishes_only_after_revealing(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("secrets")
    publish(node, namespace, "a.yaml", OLD)
    page = open_view(f"config?namespace={namespace}&group=G&name=a.yaml")
    editor = page.get_by_role("textbox", name="Content")
    expect(editor).to_have_attribute("aria-readonly", "true")
    assert accessibility_errors(page) == []
    reveal(page, "password: ******", "hunter-db-1")
    review_with(page, "******")
    expect(page.locator("dialog")).to_contain_text("it would replace a secret")
    expect(page.locator("dialog").get_by_role("button", name="Publish")).to_be_disabled()
    page.keyboard.press("Escape")
    expect(page.locator("dialog")).to_have_count(0)
    review_with(page, "x\ntoken: ****** (new)")
    expect(page.locator("dialog")).to_contain_text("it would replace a secret")
    page.keyboard.press("Escape")
    expect(page.locator("dialog")).to_have_count(0)
    editor.press("Control+a")
    editor.press("Backspace")
    page.keyboard.insert_text(OLD)
    review_with(page, "hunter-db-2")
    page.get_by_role("button", name="Publish", exact=True).click()
    expect(page.get_by_text("password: ******")).to_be_visible()
    assert published(node, namespace, "a.yaml")["content"] == NEW
    page.get_by_text("Attributes").click()
    page.get_by_label("Description").fill("still hidden")
    page.keyboard.press("Control+s")
    page.get_by_role("button", name="Publish", exact=True).click()
    expect(page.locator("dialog")).to_have_count(0)
    found = published(node, namespace, "a.yaml")
    assert (found["content"], found["desc"]) == (NEW, "still hidden")


def test_history_hides_secrets_and_restores_them(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("secrets")
    publish(node, namespace, "a.yaml", OLD, srcUser="ann")
    publish(node, namespace, "a.yaml", NEW)
    page = open_view(f"versions?namespace={namespace}&group=G&name=a.yaml")
    reveal(page, "****** (changed)", "hunter-db-2")
    page.get_by_role("link", name="ann").click()
    page.get_by_role("button", name="Restore this version").click()
    expect(page.locator("dialog").get_by_text("****** (changed)")).to_be_visible()
    expect(page.get_by_text("hunter")).to_have_count(0)
    page.get_by_role("button", name="Publish").click()
    expect(page.get_by_text("a.yaml is restored")).to_be_visible()
    assert published(node, namespace, "a.yaml")["content"] == OLD


def test_gray_compare_and_import_hide_secrets(node: NodeProcess, open_view: OpenView) -> None:
    here, there = phrases.unique("secrets"), phrases.unique("secrets")
    for namespace, content in ((here, OLD), (there, NEW)):
        call_http(
            node.port,
            "POST",
            "/nacos/v3/admin/core/namespace",
            form={"namespaceId": namespace, "namespaceName": namespace},
        )
        publish(node, namespace, "a.yaml", content)
    publish(node, here, "a.yaml", NEW, grayPercent="10")
    page = open_view(f"releases?namespace={here}&group=G&name=a.yaml")
    page.get_by_role("button", name="Compare").click()
    reveal(page, "****** (changed)", "hunter-db-2")
    page.keyboard.press("Escape")
    page.get_by_role("link", name="Change", exact=True).click()
    reveal(page, "password: ******", "hunter-db-2")
    page.goto(f"http://{node.address}/nacos/ui/compare?namespace={here}&with={there}")
    page.get_by_role("link", name="a.yaml").click()
    reveal(page, "****** (changed)", "hunter-db-2")
    archive = io.BytesIO()
    with zipfile.ZipFile(archive, "w") as packed:
        packed.writestr("G/a.yaml", NEW)
    page.goto(f"http://{node.address}/nacos/ui/transfer?namespace={here}")
    page.locator("input[type=file]").set_input_files(
        {"name": "a.zip", "mimeType": "application/zip", "buffer": archive.getvalue()}
    )
    page.get_by_role("button", name="Compare").click()
    reveal(page, "****** (changed)", "hunter-db-1")


def test_replacement_leaves_hidden_secrets_alone(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("secrets")
    publish(node, namespace, "a.yaml", "# 😀\nurl: redis://u:hunter-db-1@db-1/0\n")
    page = open_view(f"replace?namespace={namespace}")
    preview(page, "db-1", "db-2")
    expect(page.locator(".match code")).to_have_text(["url: redis://u:******@db-1db-2/0"])
    reveal(page, "Hidden secrets have 1 match in 1 configuration", "hunter")
    page.get_by_role("button", name="Preview").click()
    expect(page.locator(".match")).to_have_count(1)
    page.get_by_role("button", name="Publish").click()
    page.locator("dialog").get_by_role("button", name="Publish").click()
    expect(page.get_by_role("link", name="Show or take back")).to_be_visible()
    assert published(node, namespace, "a.yaml")["content"] == "# 😀\nurl: redis://u:hunter-db-1@db-2/0\n"


def test_viewer_finds_everything_and_cannot_reveal(
    guarded: NodeProcess, accounts: Accounts, open_view: OpenView
) -> None:
    for more in ({"content": OLD}, {"content": NEW}, {"content": OLD, "grayPercent": "5"}):
        form = {"namespaceId": "viewed", "groupName": "G", "dataId": "a.yaml", **more}
        assert call_http(guarded.port, "POST", CONFIG, form=form, headers={"accessToken": accounts.token}).status == 200
    accounts.add("onlooker", viewed="v")
    page = open_view("configs", guarded)
    log_in(page, "onlooker", "password of onlooker")
    page.get_by_role("link", name="a.yaml").click()
    expect(page.get_by_text("password: ******")).to_be_visible()
    tabs = page.get_by_role("navigation", name="a.yaml")
    tabs.get_by_role("link", name="History").click()
    expect(page.get_by_text("****** (changed)")).to_be_visible()
    tabs.get_by_role("link", name="Gray releases 1").click()
    page.get_by_role("button", name="Compare").click()
    expect(page.locator("dialog")).to_contain_text("but not reveal them")
    expect(page.get_by_role("button", name="Reveal secrets")).to_have_count(0)
    expect(page.get_by_role("alert")).to_have_count(0)


def test_apply_is_listed_and_taken_back(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("applies")
    wanted = [
        {"namespaceId": namespace, "groupName": "G", "dataId": name, "revision": "", "content": OLD} for name in "ab"
    ]
    body, kind = json.dumps({"publish": wanted}).encode(), {"Content-Type": "application/json"}
    assert (
        call_http(
            node.port,
            "POST",
            "/nacos/v3/admin/cs/apply",
            {"force": "unknown-namespace", "changeMessage": "commit abc"},
            body,
            kind,
        ).status
        == 200
    )
    page = open_view(f"applies?namespace={namespace}")
    expect(page.get_by_text("2 created")).to_be_visible()
    assert accessibility_errors(page) == []
    page.get_by_role("link", name="a and 1 more").click()
    expect(page.locator(".change-item .difference")).to_contain_text(["password: ******"] * 2)
    assert accessibility_errors(page) == []
    page.get_by_role("button", name="Take back").click()
    page.locator("dialog").get_by_role("button", name="Take back").click()
    expect(page.get_by_text("2 deleted")).to_be_visible()
    page.get_by_role("link", name="change-").click()
    expect(page.get_by_text("Taken back by")).to_be_visible()
