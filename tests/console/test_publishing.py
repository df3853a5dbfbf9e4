"""The dialog for publishing: now, in steps and at a time, with and without a protection."""

import json
import re
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING

from playwright.sync_api import Page, expect

from console.conftest import OpenView, accessibility_errors
from console.test_changes import is_within_the_screen
from console.test_configs import publish, published
from console.test_review import log_in
from console.test_values import TEMPLATE, VALUE, append_and_review, served
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.patience import wait_until
from support.reviews import PROTECTION, User
from support.wire import phrases

if TYPE_CHECKING:
    from support.node_process import NodeProcess

ROLLOUT = "/nacos/v3/admin/cs/rollout"
CHANGE_ID = re.compile(r"change-\d+")


def buttons(page: Page, *names: str) -> None:
    expect(page.locator("dialog footer").last.get_by_role("button")).to_have_text(list(names))


def test_dialog_knows_who_needs_a_review(guarded: NodeProcess, accounts: Accounts, open_view: OpenView) -> None:
    admin, namespace, ann = User(guarded.port, accounts.token), phrases.unique("prod"), phrases.unique("ann")
    accounts.add(ann, **{namespace: "rw"})
    admin.publish("port: 1\n", namespaceId=namespace)
    admin.do("PUT", PROTECTION, namespaceId=namespace)
    page = open_view(f"config?namespace={namespace}&group=G&name=a.yaml", guarded, is_small=True)
    log_in(page, ann)
    append_and_review(page, "host: x")
    buttons(page, "Save as draft", "Request review")
    expect(page.get_by_label("Reason")).to_be_focused()
    expect(page.get_by_role("button", name="Request review")).to_be_disabled()
    assert (accessibility_errors(page), is_within_the_screen(page)) == ([], True)

    def reopen(**exemptions: str) -> None:
        page.keyboard.press("Escape")
        admin.do("PUT", PROTECTION, namespaceId=namespace, **{"exemptGroups": "", "exemptRoles": ""} | exemptions)
        with page.expect_response("**/console/forecast/**"):
            page.get_by_role("button", name="Review and publish").click()

    reopen(exemptGroups="G")
    buttons(page, "Publish")
    accounts.permit(ann, f"{namespace}:*:*", "o")
    reopen()
    buttons(page, "Override", "Save as draft", "Request review")
    reopen(exemptRoles=f"role-{ann}")
    buttons(page, "Publish")

    admin.do("PUT", PROTECTION, namespaceId=namespace, exemptRoles="")  # while the dialog is open
    page.get_by_label("Reason").fill("new host")
    page.get_by_role("button", name="Publish", exact=True).click()
    page.get_by_role("button", name="Request review").click()
    expect(page.locator("pre .added")).to_have_text("+host: x")
    assert admin.content(namespaceId=namespace) == "port: 1\n"


def test_publication_is_scheduled_without_a_second_person(
    guarded: NodeProcess, accounts: Accounts, open_view: OpenView
) -> None:
    admin, namespace = User(guarded.port, accounts.token), phrases.unique("later")
    admin.publish("port: 1\n", namespaceId=namespace)
    editor = f"config?namespace={namespace}&group=G&name=a.yaml"
    page = open_view(editor, guarded)
    log_in(page, "nacos", ADMINISTRATOR_PASSWORD)
    append_and_review(page, "host: x")
    page.get_by_label("At a time").check()
    page.get_by_label("Reason").fill("at night")
    expect(page.get_by_role("button", name="Schedule")).to_be_disabled()
    page.get_by_label("Apply at").fill(f"{datetime.now(UTC) + timedelta(days=3):%Y-%m-%dT%H:%M}")
    page.get_by_role("button", name="Schedule").click()
    expect(page.get_by_text("Scheduled · ")).to_be_visible()
    expect(page.get_by_role("heading", level=1)).to_contain_text(CHANGE_ID)
    assert admin.content(namespaceId=namespace) == "port: 1\n"
    page.goto(f"http://{guarded.address}/nacos/ui/{editor}")
    expect(page.locator(".trouble")).to_contain_text(re.compile(r"change-\d+.*at night.*Scheduled"))
    page.get_by_role("navigation").get_by_role("link", name="Configurations").click()
    for state, switch in (("Scheduled", "切换到中文"), ("已排期", "Switch to English")):
        cell = page.get_by_role("cell").filter(has_text=state)
        assert cell.evaluate("cell => cell.scrollWidth <= cell.clientWidth"), "the due time is cut off"
        page.get_by_role("button", name=switch).click()


def test_reviewed_rollout_starts_on_approval(guarded: NodeProcess, accounts: Accounts, open_view: OpenView) -> None:
    admin, namespace, ann = User(guarded.port, accounts.token), phrases.unique("prod"), phrases.unique("ann")
    accounts.add(ann, **{namespace: "rw"})
    admin.publish("port: 1\n", namespaceId=namespace)
    admin.do("PUT", PROTECTION, namespaceId=namespace)
    page = open_view(f"config?namespace={namespace}&group=G&name=a.yaml", guarded)
    log_in(page, ann)
    append_and_review(page, "host: x")
    page.get_by_label("In steps").check()
    page.get_by_label("Steps in percent").fill("30, 100")
    page.get_by_label("Reason").fill("new host")
    page.get_by_role("button", name="Request review").click()
    expect(page.locator("pre .added")).to_have_text("+host: x")
    request, id = page.url, page.get_by_role("heading", level=1).inner_text().rpartition(" ")[2]
    page.goto(f"http://{guarded.address}/nacos/ui/change?id={id}")
    expect(page.get_by_role("button", name="Withdraw")).to_be_visible()
    assert admin.approve(int(request.rpartition("id=")[2])).status == 200
    page.goto(f"http://{guarded.address}/nacos/ui/change?id={id}")
    expect(page.get_by_role("list", name="Steps").get_by_role("listitem")).to_have_text(["30 %", "100 %"])
    assert admin.content(namespaceId=namespace) == "port: 1\n"


def test_value_of_many_configurations_is_rolled_out(node: NodeProcess, open_view: OpenView) -> None:
    user, namespace = User(node.port, ""), phrases.unique("steps")
    user.do("POST", VALUE, force="unknown-namespace", namespaceId=namespace, name="db.host", value="db1")
    for name in "abcde":
        publish(node, namespace, f"{name}.yaml", TEMPLATE, values="true")
    base = f"http://{node.address}/nacos/ui"
    page = open_view(f"value?namespace={namespace}&name=db.host")
    page.get_by_role("button", name="Change").click()
    page.get_by_label("New text").fill("db2")
    page.get_by_label("In steps").check()
    assert accessibility_errors(page) == []
    page.get_by_role("button", name="Start rollout").click()
    expect(page.get_by_role("article")).to_contain_text("5 configurations · 1 value")
    expect(page.get_by_role("link", name="e.yaml")).to_be_visible()
    expect(page.get_by_text("The value itself changes when the rollout has finished")).to_be_visible()
    assert accessibility_errors(page) == []
    rollout = page.url

    page.goto(f"{base}/values?namespace={namespace}")
    expect(page.get_by_role("cell", name="5", exact=True)).to_be_visible()
    page.get_by_role("link", name="db.host").click()
    expect(page.get_by_text("Used by 5 configurations")).to_be_visible()
    page.goto(f"{base}/releases?namespace={namespace}&group=G&name=e.yaml")
    expect(page.locator(".release")).to_contain_text(re.compile(r"\d+ % of the clients, as a step of a rollout"))
    expect(page.locator(".release").get_by_role("button")).to_have_text(["Compare"])
    page.goto(f"{base}/configs?namespace={namespace}")
    page.get_by_role("row", name="e.yaml").locator(".trouble-tags a").click()
    expect(page).to_have_url(rollout)
    page.get_by_role("button", name="Abort").click()
    page.locator("dialog").get_by_role("button", name="Abort").click()
    expect(page.get_by_role("article").get_by_role("status")).to_have_text("Aborted")

    page.goto(f"{base}/versions?namespace={namespace}&group=G&name=e.yaml")
    entries = page.get_by_role("navigation", name="Versions").get_by_role("link")
    expect(entries).to_have_text([re.compile("Value db.host.*Aborted"), re.compile("Created.*Current")])


def test_finished_rollout_is_one_entry_of_the_timeline(node: NodeProcess, open_view: OpenView) -> None:
    user, namespace = User(node.port, ""), phrases.unique("finished")
    key = {"namespaceId": namespace, "groupName": "G", "dataId": "a.yaml"}
    user.do("POST", VALUE, force="unknown-namespace", namespaceId=namespace, name="db.host", value="db1")
    publish(node, namespace, "a.yaml", TEMPLATE, values="true")

    def finish(changes: dict[str, object]) -> None:
        body = json.dumps(changes | {"plan": {"steps": "100", "pauseSeconds": 1}}).encode()
        assert user.ask("POST", "/nacos/v3/admin/change/rollout", body).status == 200

        def is_finished() -> bool:
            state = user.do("GET", f"{ROLLOUT}/list", **key)[0]["state"]
            if state == "waiting":  # no client listens
                user.do("POST", f"{ROLLOUT}/continue", **key)
            return bool(state == "finished")

        wait_until(is_finished)

    revision = user.do("GET", "/nacos/v3/console/cs/config/version", **key)["revision"]
    finish({"publish": [key | {"revision": revision, "content": f"{TEMPLATE}a: 1", "attributes": {"values": "true"}}]})
    finish({"values": [{"namespaceId": namespace, "name": "db.host", "revision": None, "value": "db2"}]})
    page = open_view(f"versions?namespace={namespace}&group=G&name=a.yaml")
    entries = page.get_by_role("navigation", name="Versions").get_by_role("link")
    expect(entries).to_have_text([re.compile(each) for each in ("Value db.host", "Changed.*Current", "Created")])
    expect(page.get_by_label("Before")).to_have_text("db1")
    expect(page.get_by_label("After")).to_have_text("db2")
    entries.nth(1).click()
    expect(page.get_by_role("link", name=CHANGE_ID)).to_be_visible()


def test_change_is_taken_back_in_steps(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("undo")
    for port in (1, 2):
        publish(node, namespace, "a.yaml", f"port: {port}")
    page = open_view(f"changes?namespace={namespace}")
    page.get_by_role("link", name="a.yaml").first.click()
    page.get_by_role("button", name="Take back").click()
    page.get_by_label("In steps").check()
    page.get_by_role("button", name="Start rollout").click()
    expect(page.locator(".removed, .added")).to_have_text(["-port: 2", "+port: 1"])
    assert published(node, namespace, "a.yaml")["content"] == "port: 2"


def test_plain_version_replaces_a_template_only_if_confirmed(node: NodeProcess, open_view: OpenView) -> None:
    user, namespace = User(node.port, ""), phrases.unique("retired")
    user.do("POST", VALUE, force="unknown-namespace", namespaceId=namespace, name="db.host", value="new")
    publish(node, namespace, "a.yaml", "host: retired\n", srcUser="ann")
    publish(node, namespace, "a.yaml", TEMPLATE, values="true")
    page = open_view(f"versions?namespace={namespace}&group=G&name=a.yaml")
    page.get_by_role("link", name="ann").click()
    page.get_by_role("button", name="Restore this version").click()
    expect(page.get_by_role("dialog")).to_contain_text("This publishes the version after the change of")
    expect(page.locator("dialog").get_by_role("alert")).to_contain_text("A retired password in it would come back")
    expect(page.get_by_role("button", name="Publish")).to_be_disabled()
    page.get_by_label("Restore it as a plain content").check()
    page.get_by_role("button", name="Publish").click()
    expect(page.get_by_text("a.yaml is restored")).to_be_visible()
    assert served(user, namespace) == "host: retired\n"
