"""The page Changes, as the person on call and a reviewer use it."""

import json
import re
from collections.abc import Iterator

import pytest
from playwright.sync_api import Locator, Page, expect

from console.conftest import OpenView, accessibility_errors
from console.test_configs import CONFIG, publish, published
from console.test_review import log_in
from console.test_services import instances, register
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.keys import change
from support.node_process import NodeProcess
from support.reviews import KEY, Team, User, id_of
from support.webhook_receiver import Receiver
from support.wire import phrases
from support.wire.client import call_http

SITE = "https://nacos.example.com"
VALUE = "/nacos/v3/admin/cs/value"


def rows(page: Page) -> Locator:
    return page.locator(".change-rows li")


def take_back(page: Page) -> None:
    page.get_by_role("button", name="Take back").click()
    page.locator("dialog").get_by_role("button", name="Take back").click()


def is_within_the_screen(page: Page) -> bool:
    return bool(
        page.evaluate("[...document.querySelectorAll('html, .view')].every(it => it.scrollWidth <= innerWidth)")
    )


@pytest.fixture(scope="module")
def alerting(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    options = ("--auth", "on", "--webhook-networks", "127.0.0.1/32", "--console-url", SITE)
    environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    with NodeProcess(tmp_path_factory.mktemp("alerting"), *options, environment=environment) as running:
        yield running


def test_alert_leads_to_the_undone_change_in_three_clicks(alerting: NodeProcess, open_view: OpenView) -> None:
    """On a phone and in Chinese. The change has thirty configurations, and the namespace is protected."""
    with Receiver() as chat:
        team = Team(alerting.port)
        team.add("oncall", prod="rw")
        team.accounts.permit("oncall", "prod:*:*", "o")
        chat.body = b'{"errcode":0}'
        hook = {"name": "chat", "url": chat.url, "format": "dingtalk", "events": "client.rejected"}
        team.admin.do("POST", "/nacos/v3/admin/core/webhook", **hook)
        key = {"namespaceId": "prod", "groupName": "G"}
        wanted = [key | {"dataId": f"{each}.yaml", "revision": "", "content": "pool: twenty\n"} for each in range(30)]
        body = json.dumps({"publish": wanted}).encode()
        id = id_of(team.ann.ask("POST", "/nacos/v3/admin/cs/apply", body, review="open", changeMessage="larger pools"))
        assert team.bob.approve(id).status == 200
        key |= {"dataId": "17.yaml"}
        report = {"md5": team.ann.do("GET", CONFIG, **key)["md5"], "outcome": "rejected", "reason": "pool is no number"}
        team.ann.do("POST", "/nacos/v3/client/cs/config/report", **key, **report)
        (link,) = re.findall(rf"{SITE}/nacos/ui/(\S+)", chat.wait(1)[0].json["text"]["content"])

        page = open_view(link, alerting, is_small=True)  # first click
        log_in(page, "oncall")
        page.get_by_role("button", name="切换到中文").click()  # as a Chinese browser does by itself
        expect(page.locator("dl").first).to_contain_text(re.compile("larger pools.*ann.*bob"))
        expect(page.locator(".change-item")).to_have_count(30)
        assert (accessibility_errors(page), is_within_the_screen(page)) == ([], True)
        page.get_by_role("button", name="撤销", exact=True).click()  # second
        expect(page.get_by_label("变更说明")).to_be_focused()
        page.keyboard.type("incident 42")
        page.get_by_role("button", name="紧急变更").click()  # third
        expect(page.locator("dl").first).to_contain_text(re.compile("incident 42.*oncall.*删除 30 项"))
        expect(page.locator("header").get_by_text("紧急变更")).to_be_visible()
        assert [team.ann.content(dataId=f"{each}.yaml") for each in range(30)] == [None] * 30

        page.get_by_role("heading").get_by_role("link").click()
        expect(rows(page).nth(1)).to_contain_text(re.compile("已撤销.*larger pools.*change-\\d+ · prod · 申请 ·.*ann"))
        expect(rows(page).first.get_by_text("紧急变更")).to_be_visible()
        expect(rows(page).nth(1).get_by_text("ann", exact=True)).to_be_visible()
        assert (accessibility_errors(page), is_within_the_screen(page)) == ([], True)


def test_filters_are_in_the_address(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("filters")
    for name, user in (("orders.yaml", "ann"), ("orders.yaml", "bob"), ("mail.yaml", "bob")):
        publish(node, namespace, name, f"by: {user}", srcUser=user)
    page = open_view(f"changes?namespace={namespace}")
    expect(rows(page)).to_have_count(3)
    page.get_by_label("Author").fill("bob")
    expect(rows(page)).to_have_count(2)
    page.get_by_label("Name", exact=True).fill("ORDERS")
    page.get_by_label("Time").select_option("1h")
    expect(page).to_have_url(re.compile("(?=.*name=ORDERS)(?=.*time=1h)"))
    page.reload()
    expect(rows(page)).to_have_text([re.compile("orders.yaml.*1 changed.*bob")])
    page.get_by_label("Time").select_option("between")
    page.get_by_label("Until").fill("2020-01-01T00:00")
    expect(page.get_by_text("No changes were found")).to_be_visible()
    page.reload()
    expect(page.get_by_label("Until")).to_have_value("2020-01-01T00:00")


def test_older_changes_are_loaded_on_demand(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("many")
    for number in range(52):
        publish(node, namespace, f"{number}.yaml")
    page = open_view(f"changes?namespace={namespace}")
    expect(rows(page)).to_have_count(50)
    page.get_by_role("button", name="Show older changes").click()
    expect(rows(page)).to_have_count(52)


def test_overtaken_change_names_the_obstacle(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("overtaken")
    for port in (1, 2, 3):
        publish(node, namespace, "a.yaml", f"port: {port}")
    page = open_view(f"changes?namespace={namespace}")
    rows(page).nth(1).click()
    expect(page.get_by_label("After")).to_have_text("port: 2")
    expect(page.get_by_text(f"because this has changed since: {namespace}/G/a.yaml")).to_be_visible()
    expect(page.get_by_role("button", name="Take back")).to_have_count(0)
    page.go_back()
    rows(page).first.click()
    take_back(page)
    expect(page.get_by_role("link", name=re.compile(r"^change-\d+$"))).to_be_visible()
    assert published(node, namespace, "a.yaml")["content"] == "port: 2"


def test_released_id_opens_the_change_and_shows_its_one_id(node: NodeProcess, open_view: OpenView) -> None:
    made = User(node.port, "").do(
        "POST", VALUE, force="unknown-namespace", namespaceId=phrases.unique("ids"), name="host", value="db1"
    )
    page = open_view(f"change?id=apply-{made['applyId']}")
    expect(page.locator("dd code")).to_have_text(made["changeId"])
    expect(page.get_by_label("After")).to_have_text("db1")


def test_hidden_value_says_so_before_and_after_its_change(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("hidden")
    call_http(
        node.port, "POST", VALUE, form={"namespaceId": namespace, "name": "host", "value": "db1", "force": "true"}
    )
    publish(node, namespace, "a.yaml", "host: ${{ host }}", values="true")
    publish(node, namespace, "a.yaml", "host: fixed", values="true", grayPercent="100")
    warning = "Clients of the gray release percent will not get this change"
    page = open_view(f"value?namespace={namespace}&name=host")
    page.get_by_role("button", name="Change").click()
    page.locator("dialog").get_by_role("textbox").first.fill("db2")
    expect(page.locator("dialog")).to_contain_text(warning)
    call_http(node.port, "POST", VALUE, form={"namespaceId": namespace, "name": "host", "value": "db2"})
    page.goto(f"http://{node.address}/nacos/ui/changes?namespace={namespace}&show=values")
    rows(page).first.click()
    expect(page.get_by_role("alert")).to_contain_text(warning)
    expect(page.get_by_label("Before")).to_have_text("db1")
    expect(page.get_by_label("After")).to_have_text("db2")
    page.get_by_role("button", name="Take back").click()
    expect(page.locator("dialog")).to_contain_text(warning)


def test_instance_that_an_operator_took_offline_comes_back(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("offline")
    register(node, namespace, "billing", "10.0.0.1")
    register(node, namespace, "billing", "10.0.0.1", "PUT", enabled="false")
    page = open_view(f"changes?namespace={namespace}&show=instances")
    rows(page).first.click()
    expect(page.get_by_text("As registered → Offline")).to_be_visible()
    take_back(page)
    expect(page.get_by_text("Offline → As registered")).to_be_visible()
    assert instances(node, namespace, "enabled") == [True]


def test_open_request_is_found_from_anywhere(guarded: NodeProcess, accounts: Accounts, open_view: OpenView) -> None:
    """A viewer sees it too. The gray release begins after the reviewer has opened the request."""
    namespace, other, viewer, bob = (phrases.unique(each) for each in ("prod", "dev", "viewer", "bob"))
    admin = User(guarded.port, accounts.token)
    accounts.add(viewer, **{namespace: "v"})
    accounts.add(bob, **{namespace: "rw", other: "r"})
    admin.publish("port: 1\n", namespaceId=namespace)
    admin.request("port: 2\n", namespaceId=namespace, changeMessage="urgent fix")
    page = open_view("", guarded)
    log_in(page, viewer)
    page.get_by_role("button", name="Other pages").click()
    menu = page.get_by_role("navigation").get_by_role("link")
    expect(menu).to_have_text(["Overview", "Configurations", "Values", "Changes", "Gray releases", "Your password"])
    menu.get_by_text("Changes").click()
    page.get_by_role("region", name="Open requests and rollouts").get_by_role("link").click()
    expect(page.locator("pre .added")).to_have_text("+port: 2")
    expect(page.get_by_role("main").get_by_role("button")).to_have_count(0)

    page = open_view(f"changes?namespace={other}", guarded)
    log_in(page, bob)
    page.get_by_role("link", name="1 request or rollout is open in other namespaces").click()
    rows(page).filter(has_text="Waits for review").click()
    expect(page.get_by_text("urgent fix")).to_be_visible()
    expect(page.locator("pre .added")).to_be_visible()
    admin.publish("port: 9\n", namespaceId=namespace, grayPercent="100")
    page.get_by_role("button", name="Approve").click()
    expect(page.locator("dialog")).to_contain_text("Clients of the gray release percent will not get this change")


def test_rollout_is_aborted_from_its_link(guarded: NodeProcess, accounts: Accounts, open_view: OpenView) -> None:
    """Nobody has created its namespace."""
    namespace, ann = phrases.unique("steps"), phrases.unique("ann")
    user = User(guarded.port, accounts.add(ann, all="rw"))
    user.publish("port: 1\n", namespaceId=namespace)
    user.publish("port: 9\n", namespaceId=namespace, betaIps="10.0.0.1")
    started = user.do("POST", "/nacos/v3/admin/cs/rollout", **KEY | {"namespaceId": namespace}, content="port: 2\n")
    page = open_view(f"change?id=rollout-{started['id']}", guarded)
    log_in(page, ann)
    expect(page.locator(".removed, .added")).to_have_text(["-port: 1", "+port: 2"])
    expect(page.locator(".meetings li")).to_have_text([re.compile("gray release beta will not get this change")])
    page.get_by_role("button", name="Abort").click()
    page.locator("dialog").get_by_role("button", name="Abort").click()
    expect(page.get_by_role("article").get_by_role("status")).to_have_text("Aborted")


def test_note_of_a_reviewed_value_is_translated(guarded: NodeProcess, accounts: Accounts, open_view: OpenView) -> None:
    value = {"namespaceId": phrases.unique("prod"), "name": "host", "value": "db1"}
    id = id_of(
        User(guarded.port, accounts.token).ask(
            "POST", VALUE, force="unknown-namespace", **value, review="open", changeMessage="新主机"
        )
    )
    page = open_view(f"review?id={id}", guarded)
    log_in(page, "nacos", ADMINISTRATOR_PASSWORD)
    page.get_by_role("button", name="切换到中文").click()
    expect(page.locator("dl.details dd").last).to_have_text(
        f"应用变更集 · 命名空间 {value['namespaceId']} 1 项变更: 新主机"
    )


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("history?namespace=dev&name=a&show=removed", "changes?namespace=dev&name=a&show=removed"),
        ("applies?namespace=*", "changes?namespace=*&show=applies"),
        ("review?state=all", "changes?namespace=*&show=requests"),
        ("rollouts?namespace=dev", "changes?namespace=dev&show=rollouts"),
        ("apply?id=7", "change?id=apply-7"),
    ],
)
def test_former_lists_lead_to_changes(node: NodeProcess, open_view: OpenView, old: str, new: str) -> None:
    page = open_view(old)
    expect(page).to_have_url(f"http://{node.address}/nacos/ui/{new}")
    expect(page.get_by_role("navigation").locator("[aria-current]")).to_have_text("Changes")


def test_keys_are_named_and_taken_back_after_others(node: NodeProcess, open_view: OpenView) -> None:
    namespace, user = phrases.unique("keyed"), User(node.port, "")
    content = "".join(f"{name}: 1\n" for name in "abcdef")
    publish(node, namespace, "a.yaml", content)
    assert change(user, dict.fromkeys("abcde", "2"), namespaceId=namespace).status == 200
    assert change(user, {"f": "3"}, namespaceId=namespace).status == 200
    page = open_view(f"changes?namespace={namespace}")
    expect(page.locator(".changed-keys")).to_have_text(["f", "a, b, c, d and 1 more key"])
    rows(page).nth(1).click()
    expect(page.locator("summary .changed-keys")).to_have_text("a, b, c, d, e")
    page.get_by_role("button", name="Take back").click()
    expect(page.locator("dialog")).to_contain_text("Later changes of other keys stay.a.yaml: a, b, c, d, e")
    assert accessibility_errors(page) == []
    page.locator("dialog").get_by_role("button", name="Take back").click()
    expect(page.get_by_text("Takes back")).to_be_visible()
    expect(page.locator("summary .changed-keys")).to_have_text("a, b, c, d, e")
    expect(page.locator(".cm-merge-a .cm-changedLine")).to_have_text([f"{name}: 2" for name in "abcde"])
    expect(page.locator(".cm-merge-b .cm-changedLine")).to_have_text([f"{name}: 1" for name in "abcde"])
    assert published(node, namespace, "a.yaml")["content"] == content.replace("f: 1", "f: 3")
