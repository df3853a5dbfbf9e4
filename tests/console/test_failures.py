"""Refusals and failures appear as such: never as an empty list, and never as the last good state."""

import re
from typing import TYPE_CHECKING

from playwright.sync_api import Route, expect

from console.conftest import OpenView, accessibility_errors
from console.test_services import register
from console.test_shell import log_in
from support.wire import phrases
from support.wire.client import call_http

if TYPE_CHECKING:
    from support.accounts import Accounts
    from support.node_process import NodeProcess

REFUSED = "You lack the permission for this"
API = "**/nacos/v3/**"


def create_with_a_config(node: NodeProcess, namespace: str, token: str = "") -> None:
    for path, form in (
        ("core/namespace", {"customNamespaceId": namespace, "namespaceName": f"Name of {namespace}"}),
        ("cs/config", {"namespaceId": namespace, "groupName": "G", "dataId": "tax.yaml", "content": "a: 1"}),
    ):
        answer = call_http(node.port, "POST", f"/nacos/v3/console/{path}", form=form, headers={"accessToken": token})
        assert answer.json["data"] is True


def fail_as_a_proxy(route: Route) -> None:
    route.fulfill(status=502, content_type="text/html", body="<html><h1>Bad Gateway</h1></html>")


def test_user_starts_in_a_readable_namespace(guarded: NodeProcess, accounts: Accounts, open_view: OpenView) -> None:
    user, namespace = phrases.unique("ann"), phrases.unique("dev")
    create_with_a_config(guarded, namespace, accounts.token)
    accounts.add(user, **{namespace: "r"})
    page = open_view("", guarded)
    log_in(page, user, f"password of {user}")
    page.get_by_role("navigation").get_by_role("link", name="Configurations").click()
    expect(page.get_by_role("heading", name="Configurations")).to_be_visible()
    expect(page.get_by_role("link", name="tax.yaml")).to_be_visible()
    expect(page.get_by_role("banner")).to_contain_text(user)

    start = f"http://{guarded.address}/nacos/ui/"
    for view in ("config?name=tax.yaml&group=G", *(f"{each}?namespace=public" for each in ("changes", "services"))):
        page.goto(start + view)
        expect(page.get_by_role("alert")).to_contain_text(re.compile(r"You may not read the \w+ of public"))
    assert accessibility_errors(page) == []
    page.get_by_role("link", name=f"Name of {namespace}").click()
    expect(page.get_by_text("There are no services in this namespace")).to_be_visible()
    page.goto(start + "cluster")
    expect(page.get_by_text(f"{REFUSED} page")).to_be_visible()


def test_empty_list_follows_the_current_permissions(
    guarded: NodeProcess, accounts: Accounts, open_view: OpenView
) -> None:
    user, namespace = phrases.unique("ann"), phrases.unique("dev")
    create_with_a_config(guarded, namespace, accounts.token)
    accounts.add(user)
    accounts.permit(user, f"{namespace}:other:*", "r")
    page = open_view("configs", guarded)
    log_in(page, user, f"password of {user}")
    expect(page.get_by_text("There is nothing here that you may read")).to_be_visible()
    accounts.permit(user, "public:*:*", "r")
    accounts.forbid(user, f"{namespace}:other:*", "r")
    page.get_by_role("link", name="Changes").click()
    expect(page.get_by_role("alert")).to_contain_text(f"You may not read the configurations of {namespace}")


def test_empty_namespace_links_to_those_with_data(
    guarded: NodeProcess, accounts: Accounts, open_view: OpenView
) -> None:
    user, full, empty = (phrases.unique(each) for each in ("ann", "full", "empty"))
    create_with_a_config(guarded, full, accounts.token)
    accounts.add(user, **{full: "r", empty: "r"})
    page = open_view(f"configs?namespace={empty}", guarded)
    log_in(page, user, f"password of {user}")
    links = page.get_by_role("navigation", name="Other namespaces").get_by_role("link")
    expect(links).to_have_text([f"Name of {full}1"])
    links.click()
    expect(page.get_by_role("link", name="tax.yaml")).to_be_visible()


def test_every_view_shows_a_refusal(open_view: OpenView) -> None:
    page = open_view("transfer")
    menu = page.get_by_role("navigation", name="Views").get_by_role("link")
    expect(menu.first).to_be_visible()
    with page.route(API, lambda route: route.fulfill(status=403, json={"code": 10001, "message": "no"})):
        for link in menu.all():
            if link.inner_text() not in ("Compare", "Replace", "Import and export"):  # they start with a form
                link.click()
                expect(link).to_have_attribute("aria-current", "page")
                expect(page.get_by_role("main").get_by_role("alert")).to_contain_text(REFUSED)


def test_failed_update_is_shown_and_other_rows_are_not(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("stale")
    register(node, namespace, "orders", "10.0.0.1")
    page = open_view(f"services?namespace={namespace}")
    expect(page.get_by_text("1 of 1 serving")).to_be_visible()
    with page.route(API, fail_as_a_proxy):
        expect(page.get_by_role("alert")).to_contain_text(re.compile(r"may be out of date.*HTTP 502"))
        assert accessibility_errors(page) == []
        page.get_by_label("Name").fill("mail")
        expect(page.get_by_role("alert")).to_contain_text("This did not work")
        expect(page.get_by_role("link", name="orders")).to_have_count(0)


def test_failures_appear_in_chinese_and_inside_dialogs(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("stale")
    register(node, namespace, "orders", "10.0.0.1")
    page = open_view(f"service?namespace={namespace}&name=orders")
    page.get_by_role("button", name="切换到中文").click()
    page.get_by_role("button", name="设置").click()
    dialog = page.get_by_role("dialog")
    dialog.get_by_label("保护阈值").fill("0.5")
    with page.route(API, lambda route: route.abort()):
        dialog.get_by_role("button", name="保存").click()
        expect(dialog.get_by_role("alert")).to_contain_text("节点没有响应")
        expect(page.locator(".stale").first).to_contain_text("可能已过时")
    dialog.get_by_role("button", name="保存").click()
    expect(page.get_by_text("orders 已保存")).to_be_visible()
    expect(page.get_by_role("alert")).to_have_count(0)
