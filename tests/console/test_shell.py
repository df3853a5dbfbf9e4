"""Login, menus, language, colours and keyboard of the console."""

from typing import TYPE_CHECKING

from playwright.sync_api import Page, expect

from console.conftest import OpenView, accessibility_errors
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.wire import phrases
from support.wire.client import call_http

if TYPE_CHECKING:
    from support.node_process import NodeProcess

NEW = "New configuration"


def log_in(page: Page, user: str, password: str) -> None:
    page.get_by_label("User").fill(user)
    page.get_by_label("Password").fill(password)
    page.get_by_role("button", name="Log in").click()


def test_login_leads_to_the_requested_view(guarded: NodeProcess, open_view: OpenView) -> None:
    page = open_view("configs?namespace=dev&name=abc", guarded)
    expect(page.get_by_label("Password")).to_be_visible()
    assert accessibility_errors(page) == []
    log_in(page, "nacos", "wrong")
    expect(page.get_by_text("User or password is wrong.")).to_be_visible()
    log_in(page, "nacos", ADMINISTRATOR_PASSWORD)
    expect(page.get_by_role("heading", name="Configurations")).to_be_visible()
    assert page.url.endswith("configs?namespace=dev&name=abc")
    page.reload()
    expect(page.get_by_role("heading", name="Configurations")).to_be_visible()


def test_tabs_share_a_login_and_its_end(guarded: NodeProcess, open_view: OpenView) -> None:
    first = open_view("configs", guarded)
    log_in(first, "nacos", ADMINISTRATOR_PASSWORD)
    expect(first.get_by_role("heading", name="Configurations")).to_be_visible()
    second = first.context.new_page()
    second.goto(first.url)
    expect(second.get_by_role("heading", name="Configurations")).to_be_visible()
    first.get_by_role("button", name="Log out").click()
    expect(second.get_by_role("button", name="Log in")).to_be_visible()


def test_work_continues_after_an_expired_login(guarded: NodeProcess, accounts: Accounts, open_view: OpenView) -> None:
    accounts.add("writer", public="rw")
    page = open_view("config", guarded)
    log_in(page, "writer", "password of writer")
    page.get_by_label("Name", exact=True).fill("long.yaml")
    page.get_by_label("Content").click()
    page.keyboard.type("a: 1")
    page.get_by_role("button", name="Review and publish").click()
    publish = page.get_by_role("button", name="Publish", exact=True)
    expect(publish).to_be_enabled()

    def end_tokens(route) -> None:
        """Do it during the publication: earlier, any request in the background could ask for the login first."""
        accounts.do("PUT", "user", username="writer", newPassword="another password")
        route.continue_()

    page.route("**/v3/console/cs/config", end_tokens, times=1)
    publish.click()
    log_in(page, "writer", "another password")
    expect(page.get_by_role("heading", name="long.yaml")).to_be_visible()


def test_reader_gets_no_buttons_to_write(guarded: NodeProcess, accounts: Accounts, open_view: OpenView) -> None:
    form = {"dataId": "read.yaml", "groupName": "G", "content": "a: 1"}
    headers = {"accessToken": accounts.token}
    assert call_http(guarded.port, "POST", "/nacos/v3/console/cs/config", form=form, headers=headers).status == 200
    accounts.add("viewer", public="r")
    page = open_view("configs", guarded)
    log_in(page, "viewer", "password of viewer")
    page.get_by_role("link", name="read.yaml").click()
    expect(page.get_by_label("Content")).to_be_visible()
    expect(page.get_by_role("button", name="Review and publish")).to_have_count(0)
    page.get_by_role("navigation").get_by_role("link", name="Configurations").click()
    expect(page.get_by_role("link", name="read.yaml")).to_be_visible()
    expect(page.get_by_role("link", name=NEW)).to_have_count(0)


def test_namespace_is_chosen_by_keyboard(node: NodeProcess, open_view: OpenView) -> None:
    name = phrases.unique("space")
    form = {"customNamespaceId": name, "namespaceName": f"Name of {name}"}
    assert call_http(node.port, "POST", "/nacos/v3/console/core/namespace", form=form).json["data"]
    page = open_view("configs")
    page.get_by_role("button", name="Namespace").press("Enter")
    page.keyboard.type(name)
    page.keyboard.press("Enter")
    expect(page.get_by_role("button", name=f"Name of {name}")).to_be_focused()
    assert f"namespace={name}" in page.url


def test_language_and_theme_are_remembered(open_view: OpenView) -> None:
    page = open_view("configs")
    page.get_by_role("button", name="切换到中文").click()
    page.get_by_role("button", name="深色主题").click()
    page.reload()
    expect(page.get_by_role("heading", name="配置列表")).to_be_visible()
    root = page.locator("html")
    assert (root.get_attribute("lang"), root.get_attribute("data-theme")) == ("zh-CN", "dark")


def test_rows_are_reached_by_keyboard(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("keys")
    for name in ("a.yaml", "b.yaml"):
        form = {"namespaceId": namespace, "dataId": name, "groupName": "G", "content": "a: 1"}
        assert call_http(node.port, "POST", "/nacos/v3/console/cs/config", form=form).status == 200
    page = open_view(f"configs?namespace={namespace}")
    expect(page.get_by_role("link", name="b.yaml")).to_be_visible()
    page.keyboard.press("/")
    expect(page.get_by_label("Name", exact=True)).to_be_focused()
    page.get_by_role("table").focus()
    page.keyboard.press("ArrowDown")
    page.keyboard.press("ArrowDown")
    expect(page.get_by_role("link", name="b.yaml")).to_be_focused()
    # Two keys may arrive before the browser draws once.
    page.get_by_role("table").evaluate(
        """table => {
            table.focus();
            for (const key of ["ArrowDown", "ArrowDown"])
                document.activeElement.dispatchEvent(new KeyboardEvent("keydown", {key, bubbles: true}));
        }"""
    )
    expect(page.get_by_role("link", name="b.yaml")).to_be_focused()
    page.keyboard.press("Enter")
    expect(page.get_by_role("heading", name="b.yaml")).to_be_visible()
    page.go_back()
    expect(page.get_by_role("table")).to_be_visible()


def test_menu_opens_on_small_screens(open_view: OpenView) -> None:
    page = open_view("configs", is_small=True)
    link = page.get_by_role("navigation").get_by_role("link", name="Configurations")
    expect(link).not_to_be_visible()
    page.get_by_role("button", name="Menu").click()
    expect(link).to_be_visible()
    assert accessibility_errors(page) == []
    assert page.evaluate("document.documentElement.scrollWidth") <= 390


def test_menu_folds_all_but_daily_work(open_view: OpenView) -> None:
    page = open_view("configs")
    links = page.get_by_role("navigation", name="Views").get_by_role("link")
    expect(links).to_have_text(["Overview", "Configurations", "Values", "Changes", "Services", "Cluster"])
    fold = page.get_by_role("button", name="Other pages")
    fold.press("Enter")
    page.keyboard.press("Tab")
    expect(links.nth(6)).to_be_focused()
    assert accessibility_errors(page) == []
    links.get_by_text("Quotas").press("Enter")
    page.reload()
    expect(links.get_by_text("Quotas")).to_have_attribute("aria-current", "page")
    links.get_by_text("Services").click()
    fold.click()
    expect(links).to_have_count(6)
    page.go_back()
    expect(fold).to_have_attribute("aria-expanded", "true")


def test_contents_are_never_markup(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("markup")
    markup = "<img src=x onerror=document.title=1>"
    form = {"namespaceId": namespace, "dataId": "a", "groupName": "G", "content": markup, "desc": markup}
    assert call_http(node.port, "POST", "/nacos/v3/console/cs/config", form=form).json["code"] == 0
    page = open_view(f"configs?namespace={namespace}")
    expect(page.get_by_text(markup)).to_be_visible()
    page.get_by_role("link", name="a", exact=True).click()
    expect(page.get_by_label("Content")).to_contain_text(markup)
    assert page.locator("img").count() == 0
