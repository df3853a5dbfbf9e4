"""Roles have a place of their own, every page shows the effective rights, and each grant can be taken back."""

import time

import pytest
from playwright.sync_api import expect

from console.conftest import accessibility_errors
from console.test_accounts import permissions
from console.test_review import log_in
from support.accounts import ADMINISTRATOR_PASSWORD
from support.wire import phrases
from support.wire.client import call_http


@pytest.fixture
def open_as_administrator(guarded, open_view):
    def open_one(path):
        page = open_view(path, guarded)
        log_in(page, "nacos", ADMINISTRATOR_PASSWORD)
        return page

    return open_one


def press(page, name):
    page.get_by_role("dialog").get_by_role("button", name=name).click()


def test_role_is_created_given_to_a_token_and_deleted(guarded, accounts, open_as_administrator) -> None:
    role = phrases.unique("ci")
    page = open_as_administrator("roles")
    page.get_by_role("button", name="New role").click()
    page.get_by_role("dialog").get_by_label("Role").fill("with spaces")
    expect(page.get_by_text("A name has up to 64 characters, and no spaces.")).to_be_visible()
    page.get_by_role("dialog").get_by_label("Role").fill(role)
    page.keyboard.press("Enter")
    card = page.get_by_role("region", name=f"Role {role}")
    expect(card).to_contain_text("Read everything in public")

    page.get_by_role("link", name="Access tokens").click()
    page.get_by_role("button", name="New token").click()
    page.get_by_role("dialog").get_by_label("Name").fill(role)
    page.get_by_role("dialog").get_by_label("Role").select_option(role)
    press(page, "Create")
    press(page, "Done")
    row = page.get_by_role("row").filter(has_text=role)
    expect(row).to_contain_text("Read everything in public")
    row.get_by_role("link", name=role).click()
    expect(card.get_by_role("definition")).to_have_text(role)
    assert accessibility_errors(page) == []

    with page.expect_response("**/forecast/auth/role?*"):
        card.get_by_role("button", name="Delete role").click()
    expect(page.get_by_role("dialog")).to_contain_text(f"Who has it now: token {role}")
    accounts.do("POST", "token", name=f"{role}-new", role=role, expires=str(int(time.time() + 3600) * 1000))
    press(page, "Delete role")
    expect(page.get_by_role("dialog")).to_contain_text(f"token {role}-new")
    assert role in permissions(guarded, accounts)
    press(page, "Delete role")
    expect(card).to_have_count(0)
    assert role not in permissions(guarded, accounts)


def test_administrator_role_asks_first_and_is_taken_back(guarded, accounts, open_as_administrator) -> None:
    def is_administrator():
        return call_http(guarded.port, "GET", "/nacos/v3/console/session", {"accessToken": token}).json["data"][
            "globalAdmin"
        ]

    token = accounts.add(user := phrases.unique("ann"))
    page = open_as_administrator(f"account?user={user}")
    page.get_by_role("button", name="Give a role").click()
    page.get_by_role("dialog").get_by_label("Role").select_option("ROLE_ADMIN")
    expect(page.get_by_text("An administrator may read and change everything")).to_be_visible()
    press(page, "Give a role anyway")
    card = page.get_by_role("region", name="Role ROLE_ADMIN")
    expect(card).to_contain_text("May do everything")
    assert is_administrator()
    card.get_by_role("button", name="Take role back").click()
    press(page, "Take role back")
    expect(card).to_have_count(0)
    assert not is_administrator()


def test_role_that_grows_during_the_dialog_is_not_given_unseen(guarded, accounts, open_as_administrator) -> None:
    ann, bob = phrases.unique("ann"), phrases.unique("bob")
    accounts.add(ann, dev="r")
    accounts.do("POST", "user", username=bob, password="x")
    page = open_as_administrator(f"account?user={bob}")
    page.get_by_role("button", name="Give a role").click()
    with page.expect_response("**/forecast/auth/role"):
        page.get_by_role("dialog").get_by_label("Role").select_option(f"role-{ann}")
    accounts.permit(ann, "prod:*:*", "w")
    press(page, "Give a role")
    expect(page.get_by_role("dialog")).to_contain_text("write everything in prod")
    roles = call_http(
        guarded.port,
        "GET",
        "/nacos/v3/auth/role/list",
        {"username": bob, "accessToken": accounts.token, "pageNo": 1, "pageSize": 9},
    )
    assert roles.json["data"]["pageItems"] == []
    press(page, "Give a role")
    expect(page.get_by_role("region", name=f"Role role-{ann}")).to_be_visible()


def test_namesake_of_a_deleted_user_gets_only_the_new_permission(guarded, accounts, open_as_administrator) -> None:
    accounts.do("POST", "user", username=(bob := phrases.unique("bob")), password="x")
    accounts.do("POST", "role", role=bob, username=bob)
    accounts.do("POST", "permission", role=bob, resource="hr:*:*", action="w")
    page = open_as_administrator(f"account?user={bob}")
    page.get_by_role("button", name="Delete user").click()
    press(page, "Delete user")
    page.get_by_role("button", name="New user").click()
    page.get_by_role("dialog").get_by_label("Password").fill("another tune")
    page.get_by_role("dialog").get_by_label("Name").fill("nacos")
    page.keyboard.press("Enter")
    expect(page.get_by_text("This name is taken already.")).to_be_visible()
    page.get_by_role("dialog").get_by_label("Name").fill(bob)
    page.keyboard.press("Enter")
    page.get_by_role("button", name="Grant permission").click()
    press(page, "Grant permission")
    expect(page.get_by_role("region", name=f"Role {bob}").get_by_role("listitem")).to_have_count(1)
    assert permissions(guarded, accounts)[bob] == [{"resource": ":*:*", "action": "r"}]


def test_page_of_a_user_shows_an_old_password_that_holds(accounts, open_as_administrator) -> None:
    accounts.add(user := phrases.unique("shop"))
    accounts.do("POST", "user/rotate", username=user, newPassword=f"new {time.time()}")
    page = open_as_administrator(f"account?user={user}")
    expect(page.get_by_text("An old password of this user still holds, until")).to_be_visible()
