"""The trouble of a configuration in the list, on its page and in its timeline."""

import re
from typing import TYPE_CHECKING

from playwright.sync_api import expect

from console.conftest import OpenView, accessibility_errors
from console.test_changes import is_within_the_screen
from console.test_configs import publish
from console.test_failures import fail_as_a_proxy
from console.test_values import TEMPLATE, VALUE
from support.reviews import User
from support.wire import phrases

if TYPE_CHECKING:
    from support.node_process import NodeProcess

CLIENT = "/nacos/v3/client/cs/config"


def test_rejection_leads_to_the_value_that_caused_it(node: NodeProcess, open_view: OpenView) -> None:
    user, namespace = User(node.port, ""), phrases.unique("trouble")
    key = {"namespaceId": namespace, "groupName": "G", "dataId": "a.yaml"}
    user.do("POST", VALUE, force="unknown-namespace", namespaceId=namespace, name="db.host", value="db1")
    publish(node, namespace, "a.yaml", TEMPLATE, values="true", changeMessage="harmless")
    cause = user.do("POST", VALUE, namespaceId=namespace, name="db.host", value="db2", changeMessage="move")["changeId"]
    publish(node, namespace, "b.yaml")
    md5 = user.do("GET", CLIENT, **key)["md5"]
    user.do("POST", f"{CLIENT}/report", **key, md5=md5, outcome="rejected", reason="unknown host")

    page = open_view(f"configs?namespace={namespace}")
    expect(page.locator(".trouble-tags")).to_have_text(["1 rejected it", ""])
    assert accessibility_errors(page) == []
    page.get_by_role("link", name="1 rejected it").click()
    expect(page).to_have_url(re.compile(f"id={cause}$"))
    page.go_back()
    page.get_by_role("link", name="a.yaml").click()
    expect(page.get_by_role("alert")).to_contain_text(re.compile(f"unknown host.*Caused by {cause}.*move"))
    assert accessibility_errors(page) == []

    page.get_by_role("link", name="History").click()
    entries = page.get_by_role("navigation", name="Versions").get_by_role("link")
    expect(entries).to_have_text([re.compile("Value db.host.*move"), re.compile("Created.*harmless")])
    expect(page.get_by_label("After")).to_have_text("db2")
    assert accessibility_errors(page) == []


def test_unknown_trouble_is_not_shown_as_none(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("unknown")
    publish(node, namespace, "a.yaml")
    page = open_view(f"configs?namespace={namespace}")
    with page.route(re.compile("/config/delivery"), fail_as_a_proxy):
        page.reload()
        expect(page.get_by_text("The state of clients and open changes is unknown")).to_be_visible()
        page.get_by_role("link", name="a.yaml").click()
        expect(page.get_by_role("textbox", name="Content")).to_be_visible()
        expect(page.get_by_text("The state of clients and open changes is unknown")).to_be_visible()


def test_small_list_keeps_the_whole_name(node: NodeProcess, open_view: OpenView) -> None:
    namespace, name = phrases.unique("small"), "order-service-production.yaml"
    for group in ("DEFAULT_GROUP", "PAYMENTS_AND_BILLING"):
        publish(node, namespace, name, groupName=group)
    page = open_view(f"configs?namespace={namespace}", is_small=True)
    expect(page.locator(".config-name")).to_have_text([name, f"{name}PAYMENTS_AND_BILLING"])
    assert page.get_by_text(name).evaluate_all("all => all.every(it => it.scrollWidth <= it.clientWidth)")
    assert is_within_the_screen(page)
