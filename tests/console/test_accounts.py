"""The views of users, their roles and permissions."""

import re
import time
from typing import TYPE_CHECKING, Any

from playwright.sync_api import Page, expect

from console.conftest import OpenView, accessibility_errors
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts, log_in
from support.patience import PATIENCE_S
from support.wire import phrases
from support.wire.client import call_http

if TYPE_CHECKING:
    from support.node_process import NodeProcess


def permissions(node: NodeProcess, accounts: Accounts) -> dict[str, Any]:
    """Return the permissions by role."""
    headers = {"accessToken": accounts.token}
    found = call_http(node.port, "GET", "/nacos/v3/console/accounts", headers=headers).json["data"]
    return {each["role"]: each["permissions"] for each in found["roles"]}


def enter(page: Page, user: str, password: str) -> None:
    """Log in."""
    page.get_by_label("User").fill(user)
    page.get_by_label("Password").fill(password)
    page.get_by_role("button", name="Log in").click()


def test_accounts_are_returned_with_their_permissions(guarded: NodeProcess, accounts: Accounts) -> None:
    user = phrases.unique("user")
    token = accounts.add(user, public="r")
    answer = call_http(guarded.port, "GET", "/nacos/v3/console/accounts", headers={"accessToken": token})
    assert answer.status == 403
    assert permissions(guarded, accounts)[f"role-{user}"] == [{"resource": "public:*:*", "action": "r"}]


def test_user_is_created_and_gets_a_permission(guarded: NodeProcess, accounts: Accounts, open_view: OpenView) -> None:
    user = phrases.unique("ann")
    page = open_view("accounts", guarded)
    enter(page, "nacos", ADMINISTRATOR_PASSWORD)
    expect(page.get_by_text("May do everything")).to_be_visible(timeout=PATIENCE_S * 1000)
    assert accessibility_errors(page) == []
    page.get_by_role("button", name="New user").click()
    page.get_by_role("dialog").get_by_label("Name").fill(user)
    page.get_by_role("dialog").get_by_label("Password").fill("1")
    expect(page.get_by_role("button", name="Create")).to_be_disabled()
    page.get_by_role("dialog").get_by_label("Password").fill("anns-own")
    page.get_by_role("button", name="Create").click()
    expect(page.get_by_text(f"{user} is created")).to_be_visible(timeout=PATIENCE_S * 1000)

    page.get_by_role("button", name="Grant permission").click()
    page.get_by_label("What").select_option("config")
    page.get_by_label("Group").fill("payment")
    assert accessibility_errors(page) == []
    page.get_by_role("dialog").get_by_role("button", name="Grant permission").click()
    granted = page.get_by_text("read all configurations in public, group payment")
    expect(granted).to_be_visible()
    assert permissions(guarded, accounts)[user] == [{"resource": ":payment:config/*", "action": "r"}]
    assert accessibility_errors(page) == []

    page.get_by_role("button", name="Take back: read").click()
    expect(granted).to_have_count(0)
    assert permissions(guarded, accounts)[user] == []


def test_first_permission_does_not_reuse_a_role(guarded: NodeProcess, accounts: Accounts, open_view: OpenView) -> None:
    user = phrases.unique("deploy")
    accounts.do("POST", "token", name=user, role=user, expires=str(int(time.time() + 3600) * 1000))
    accounts.do("POST", "user", username=user, password="1")
    page = open_view("accounts", guarded)
    enter(page, "nacos", ADMINISTRATOR_PASSWORD)
    page.get_by_role("link", name=user).click(timeout=PATIENCE_S * 1000)
    page.get_by_role("button", name="Grant permission").click()
    page.get_by_role("dialog").get_by_role("button", name="Grant permission").click()
    expect(page.get_by_role("region", name=f"Role {user}-2")).to_be_visible()
    found = permissions(guarded, accounts)
    assert (found[user], found[f"{user}-2"]) == ([], [{"resource": ":*:*", "action": "r"}])


def test_user_changes_the_own_password(guarded: NodeProcess, accounts: Accounts, open_view: OpenView) -> None:
    user = phrases.unique("bob")
    accounts.add(user)
    page = open_view("password", guarded)
    enter(page, user, f"password of {user}")
    page.get_by_label("Present password").fill("not this one")
    for trivial in ("1", "a short", "12345678", "aaaaaaaaaaaa", "Password123!", "qwertyuiop12", f"{user}2026"):
        page.get_by_label("New password").fill(trivial)
        expect(page.get_by_text("at least 8 characters" if len(trivial) < 8 else "easy to guess")).to_be_visible()
        expect(page.get_by_role("button", name="Change password")).to_be_disabled()
    page.get_by_label("New password").fill("another tune")
    page.get_by_label("Repeat it").fill("another tone")
    expect(page.get_by_text("The two passwords differ.")).to_be_visible()
    expect(page.get_by_role("button", name="Change password")).to_be_disabled()
    page.get_by_label("Repeat it").fill("another tune")
    page.get_by_role("button", name="Change password").click()
    expect(page.get_by_text("The present password is wrong.")).to_be_visible()
    assert log_in(guarded.port, user, f"password of {user}")
    page.get_by_label("Present password").fill(f"password of {user}")
    page.keyboard.press("Enter")
    expect(page.get_by_text(f"The password of {user} is changed")).to_be_visible(timeout=PATIENCE_S * 1000)
    assert log_in(guarded.port, user, "another tune")


def test_access_token_is_shown_once_and_revoked(guarded: NodeProcess, accounts: Accounts, open_view: OpenView) -> None:
    name = phrases.unique("ci")
    page = open_view("tokens", guarded)
    enter(page, "nacos", ADMINISTRATOR_PASSWORD)
    page.get_by_role("button", name="New token").click()
    dialog = page.get_by_role("dialog")
    expect(dialog.locator("input").first).to_be_focused()
    page.keyboard.type(name)
    dialog.get_by_label("Role").select_option("ROLE_READ_ALL")
    expect(dialog).to_contain_text("Reads everything")
    assert accessibility_errors(page) == []
    page.keyboard.press("Tab")
    dialog.get_by_role("button", name="Create").press("Enter")
    secret = dialog.get_by_label("Token", exact=True).inner_text()
    assert accessibility_errors(page) == []
    users = "/nacos/v3/auth/user/list"
    assert call_http(guarded.port, "GET", users, headers={"accessToken": secret}).status == 200
    dialog.get_by_role("button", name="Done").click()
    expect(page.get_by_role("cell", name=name, exact=True)).to_be_visible()
    expect(page.get_by_text(secret)).to_have_count(0)
    assert accessibility_errors(page) == []

    page.get_by_role("button", name=f"Revoke {name}").click()
    page.get_by_role("dialog").get_by_role("button", name="Revoke").click()
    expect(page.get_by_text(f"{name} is revoked")).to_be_visible()
    assert call_http(guarded.port, "GET", users, headers={"accessToken": secret}).status == 403


def test_audit_log_shows_changes_and_filters_them(
    guarded: NodeProcess, accounts: Accounts, open_view: OpenView
) -> None:
    user = phrases.unique("dora")
    accounts.do("POST", "user", username=user, password="x")
    page = open_view("audit", guarded)
    enter(page, "nacos", ADMINISTRATOR_PASSWORD)
    page.get_by_label("Object").fill(user)
    expect(page.get_by_role("cell", name=f"User {user}", exact=True)).to_be_visible()
    expect(page.get_by_role("cell", name="Create user")).to_have_count(1)
    actions = page.get_by_label("Action").locator("option").all_inner_texts()
    assert len(set(actions)) == len(actions) > 50
    assert accessibility_errors(page) == []
    page.get_by_label("Object").fill("no such object")
    expect(page.get_by_text("No change matches")).to_be_visible()


def test_audit_log_is_readable_in_chinese_on_a_phone(
    guarded: NodeProcess, accounts: Accounts, open_view: OpenView
) -> None:
    name = phrases.unique("payment-gateway")
    form = {"serviceName": name, "ip": "10.0.0.7", "port": 80, "ephemeral": "false"}
    for method, more in (("POST", {}), ("PUT", {"enabled": "false"})):
        headers = {"accessToken": accounts.token}
        assert call_http(guarded.port, method, phrases.V1_INSTANCE, form=form | more, headers=headers).text == "ok"
    page = open_view(f"audit?object={name}", guarded, is_small=True)
    enter(page, "nacos", ADMINISTRATOR_PASSWORD)
    page.get_by_role("button", name="切换到中文").click()
    cell = page.get_by_role("cell", name="修改实例 · nacos")
    expect(cell).to_contain_text(name)
    # The name is the first text of the link.
    name_end = cell.get_by_role("link").evaluate(
        "a => { const text = new Range(); text.selectNode(a.firstChild); return text.getBoundingClientRect().right }"
    )
    assert name_end <= cell.evaluate("cell => cell.getBoundingClientRect().right") <= 390
    assert not [each for each in page.get_by_role("option", include_hidden=True).all_text_contents() if "." in each]
    found = accounts.do("GET", "audit/list", object=name, action="instances.change,metadata.change")["entries"]
    assert len(found) == 1
    cell.get_by_role("link").click()
    expect(page.get_by_role("dialog", name="修改实例")).to_contain_text(f"public / DEFAULT_GROUP / {name}")
    assert accessibility_errors(page) == []


def test_reading_role_sees_all_views_without_buttons_for_changes(
    guarded: NodeProcess, accounts: Accounts, open_view: OpenView
) -> None:
    user = phrases.unique("support")
    accounts.do("POST", "user", username=user, password="x")
    accounts.do("POST", "role", role="ROLE_READ_ALL", username=user)
    page = open_view("accounts", guarded)
    enter(page, user, "x")
    views = {
        "accounts": "Users and permissions",
        "roles": "Roles",
        "tokens": "Access tokens",
        "refusals": "Access report",
        "audit": "Audit log",
        "namespaces": "Namespaces",
        "quotas": "Quotas",
        "locks": "Locks",
        "clients": "Clients",
        "cluster": "Cluster",
    }
    changes = re.compile("New|Create|Delete|Remove|Revoke|Release|Grant|Give|Change|Take|Make|Disable", re.IGNORECASE)
    for path, title in views.items():
        page.locator(f'nav a[href*="/{path}"]').click()
        expect(page.get_by_role("heading", name=title, level=1)).to_be_visible()
        expect(page.get_by_role("main").get_by_role("alert")).to_have_count(0)
        expect(page.get_by_role("main").get_by_role("button", name=changes)).to_have_count(0)
        assert accessibility_errors(page) == []
    page.goto(f"http://{guarded.address}/nacos/ui/account?user={user}")
    expect(page.get_by_role("heading", name=user)).to_be_visible()
    expect(page.get_by_text("Reads everything")).to_be_visible()
    expect(page.get_by_role("main").get_by_role("button", name=changes)).to_have_count(0)


def test_report_shows_a_refusal_with_a_role_for_it(guarded, accounts, open_view) -> None:
    user = phrases.unique("cart")
    query = {"dataId": user, "group": "G", "app": "cart", "accessToken": accounts.add(user)}
    assert call_http(guarded.port, "GET", phrases.V1_CONFIG, query).status == 403
    page = open_view("refusals", guarded)
    enter(page, "nacos", ADMINISTRATOR_PASSWORD)
    expect(page.get_by_role("row").filter(has_text=f"r public:G:config/{user}")).to_contain_text("Refused")
    assert accessibility_errors(page) == []
    page.get_by_role("button", name="Proposed roles").click()
    expect(page.get_by_role("dialog")).to_contain_text(f"{user}-role for the user {user}")


def test_user_is_disabled_and_logout_ends_the_session(guarded, accounts, open_view) -> None:
    def is_accepted(token):
        return call_http(guarded.port, "GET", "/nacos/v3/console/session", {"accessToken": token}).status == 200

    token = accounts.add(user := phrases.unique("left"), dev="r")
    accounts.do("PUT", "role/networks", role=f"role-{user}", networks="10.0.0.0/8")
    page = open_view(f"account?user={user}", guarded)
    enter(page, "nacos", ADMINISTRATOR_PASSWORD)
    expect(page.get_by_role("definition").filter(has_text="10.0.0.0/8")).to_be_visible()
    page.get_by_role("button", name="Disable").click()
    page.get_by_role("dialog").get_by_role("button", name="Disable").click()
    expect(page.get_by_role("button", name="Enable")).to_be_visible()
    assert not is_accepted(token)
    with page.expect_response("**/user/logout") as ended:
        page.get_by_role("button", name="Log out").click()
    assert not is_accepted(ended.value.request.headers["accesstoken"])
    assert is_accepted(accounts.token)
