"""From the protection of a namespace to the approval of a change, in the web console."""

from typing import TYPE_CHECKING

from playwright.sync_api import Page, expect

from console.conftest import OpenView, accessibility_errors
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.reviews import User
from support.wire import phrases

if TYPE_CHECKING:
    from support.node_process import NodeProcess


def log_in(page: Page, user: str, password: str = "") -> None:
    page.get_by_label("User").fill(user)
    page.get_by_label("Password").fill(password or f"password of {user}")
    page.get_by_role("button", name="Log in").click()


def test_protected_removal_becomes_a_request_that_another_user_approves(
    guarded: NodeProcess, accounts: Accounts, open_view: OpenView
) -> None:
    namespace, ann = phrases.unique("prod"), phrases.unique("ann")
    admin = User(guarded.port, accounts.token)
    accounts.add(ann, **{namespace: "rw"})
    admin.do("POST", "/nacos/v3/admin/core/namespace", namespaceId=namespace, namespaceName=namespace)
    for name in "abcdef":
        admin.publish("port: 1\npassword: hunter2\n", namespaceId=namespace, dataId=f"{name}.yaml")
    first = open_view(f"namespaces?name={namespace}", guarded)
    log_in(first, "nacos", ADMINISTRATOR_PASSWORD)
    first.get_by_role("link", name="Protect", exact=True).click()
    first.get_by_label("Exempt groups").fill("dubbo")
    first.get_by_role("button", name="Protect", exact=True).click()
    expect(first.get_by_role("link", name="Protected")).to_be_visible()

    page = open_view(f"configs?namespace={namespace}", guarded)
    log_in(page, ann)
    page.get_by_label("Select all loaded rows").check()
    page.get_by_role("button", name="Delete").click()
    page.get_by_label("Reason").fill("no longer used")
    assert accessibility_errors(page) == []
    page.get_by_role("button", name="Request review").click()
    expect(page.get_by_text("It waits for the approval of a second person.")).to_be_visible()
    expect(page.locator(".review-change")).to_have_count(6)
    expect(page.locator("dl.details")).to_contain_text("Revision1")  # one write made the whole request
    expect(page.get_by_role("button", name="Approve")).to_have_count(0)

    first.get_by_role("link", name="Changes").click()
    first.get_by_role("listitem").filter(has_text="no longer used").click()
    expect(first.locator("pre").first).to_contain_text("-password: ******")
    first.get_by_role("button", name="Reveal secrets").click()
    expect(first.locator("pre").first).to_contain_text("-password: hunter2")
    assert accessibility_errors(first) == []
    assert admin.content(namespaceId=namespace) is not None
    first.get_by_role("button", name="Approve").click()
    first.locator("dialog").get_by_role("button", name="Approve").click()
    expect(first.get_by_text("Applied", exact=True)).to_be_visible()
    assert admin.content(namespaceId=namespace) is None


def test_granted_role_overrides_the_protection(guarded: NodeProcess, accounts: Accounts, open_view: OpenView) -> None:
    namespace, ann = phrases.unique("prod"), phrases.unique("ann")
    admin = User(guarded.port, accounts.token)
    accounts.add(ann, **{namespace: "rw"})
    admin.do("POST", "/nacos/v3/admin/core/namespace", namespaceId=namespace, namespaceName=namespace)
    admin.publish("port: 1\n", namespaceId=namespace)
    admin.do("PUT", "/nacos/v3/admin/review/protection", namespaceId=namespace)
    first = open_view(f"account?user={ann}", guarded)
    log_in(first, "nacos", ADMINISTRATOR_PASSWORD)
    first.get_by_role("button", name="Grant permission").click()
    first.locator("dialog").get_by_label("Group", exact=True).fill("G")  # the permission covers all groups
    first.get_by_label("Access", exact=True).select_option("o")
    first.locator("dialog").get_by_label("Namespace", exact=True).select_option(namespace)
    first.locator("dialog").get_by_role("button", name="Grant permission").click()
    expect(first.get_by_text(f"Override the protection in {namespace}")).to_be_visible()

    page = open_view(f"configs?namespace={namespace}", guarded)
    log_in(page, ann)
    page.get_by_label("Select all loaded rows").check()
    page.get_by_role("button", name="Delete").click()
    page.get_by_label("Reason").fill("outage")
    page.get_by_role("button", name="Override").click()
    expect(page.get_by_role("link", name="a.yaml")).to_have_count(0)
    assert admin.content(namespaceId=namespace) is None


def test_editor_saves_a_draft_that_is_renewed_and_submitted(
    guarded: NodeProcess, accounts: Accounts, open_view: OpenView
) -> None:
    namespace = phrases.unique("prod")
    admin = User(guarded.port, accounts.token)
    admin.publish("port: 1\n", namespaceId=namespace)
    admin.do("PUT", "/nacos/v3/admin/review/protection", namespaceId=namespace)
    page = open_view(f"config?namespace={namespace}&group=G&name=a.yaml", guarded)
    log_in(page, "nacos", ADMINISTRATOR_PASSWORD)
    page.get_by_label("Content").click()
    page.keyboard.press("Control+End")
    page.keyboard.type("host: x")
    page.get_by_role("button", name="Review and publish").click()
    page.get_by_label("Reason").fill("new host")
    page.get_by_role("button", name="Save as draft").click()
    expect(page.locator("pre .added")).to_have_text("+host: x")
    admin.publish(
        "port: 1\n", desc="only an attribute", namespaceId=namespace, review="override", changeMessage="outage"
    )
    page.reload()
    expect(page.get_by_text("Draft · outdated")).to_be_visible()
    page.get_by_role("button", name="Renew").click()
    expect(page.get_by_text("Draft · outdated")).to_be_hidden()
    page.get_by_role("button", name="Request review").click()
    expect(page.get_by_text("Waits for review", exact=True)).to_be_visible()


def test_protected_registry_turns_a_change_of_a_prompt_into_a_request(
    guarded: NodeProcess, accounts: Accounts, open_view: OpenView
) -> None:
    namespace = phrases.unique("prod")
    admin = User(guarded.port, accounts.token)
    admin.do("POST", "/nacos/v3/admin/core/namespace", namespaceId=namespace, namespaceName=namespace)
    admin.do(
        "POST", "/nacos/v3/admin/ai/prompt", namespaceId=namespace, promptKey="问候", version="1.0.0", template="a"
    )
    page = open_view(f"namespaces?name={namespace}", guarded)
    log_in(page, "nacos", ADMINISTRATOR_PASSWORD)
    page.get_by_role("link", name="Protect", exact=True).click()
    page.get_by_label("Protect the whole AI registry").check()
    assert accessibility_errors(page) == []
    page.get_by_role("button", name="Protect", exact=True).click()
    page.get_by_role("link", name="Protected + AI").click()
    expect(page.get_by_label("Protect the whole AI registry")).to_be_checked()

    page.goto(f"http://{guarded.address}/nacos/ui/ai-resource?namespace={namespace}&kind=prompt&name=问候")
    page.get_by_role("button", name="Change").click()
    page.locator("dialog").get_by_label("Content").fill("b")
    page.get_by_label("Reason").fill("new text")
    page.get_by_role("button", name="Request review").click()
    expect(page.get_by_role("heading", name="Prompt / 问候")).to_be_visible()
    expect(page.locator("pre")).to_contain_text("+++ 1.0.1/template.txt")
    expect(page.locator("pre .added").last).to_have_text("+b")
