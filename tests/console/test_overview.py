"""The first page: what needs attention, for each kind of user."""

import re
import subprocess
import sys
from pathlib import Path
from typing import TYPE_CHECKING

import pytest
from playwright.sync_api import Locator, Page, Route, expect

from console.applications import Applications
from console.conftest import OpenView, accessibility_errors
from console.test_changes import is_within_the_screen
from console.test_configs import publish
from console.test_failures import fail_as_a_proxy
from console.test_review import log_in
from support.node_process import NodeProcess
from support.reviews import User
from support.wire import phrases
from support.wire.client import call_http

if TYPE_CHECKING:
    from support.accounts import Accounts

CLIENT = "/nacos/v3/client/cs/config"
ROLLOUT = "/nacos/v3/admin/cs/rollout"
WELL = "All is well"


def lines(page: Page, part: str) -> Locator:
    return page.get_by_role("region", name=part).get_by_role("listitem")


def test_new_server_shows_a_program_that_connects(tmp_path: Path, open_view: OpenView) -> None:
    with NodeProcess(tmp_path, "--context-path", "/registry") as node:
        page = open_view("locks")
        before = page.url
        page.goto(f"http://{node.address}/registry/ui/")
        guide = page.get_by_role("region", name="Connect your first application")
        expect(guide.locator("pre")).to_contain_text(f'server-addr: "{node.address}"')
        expect(guide).to_contain_text(f"port {node.grpc_port}")
        expect(page.get_by_text(WELL)).to_be_visible()
        assert accessibility_errors(page) == []
        guide.get_by_role("button", name="Python").click()
        expect(guide.locator("pre")).to_contain_text(f"http://{node.address}/registry")
        command = [sys.executable, "-c", guide.locator("pre").inner_text()]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as program:
            expect(guide).to_have_count(0)
            found = call_http(node.port, "GET", phrases.V1_LIST, {"serviceName": "orders"})
            program.communicate(b"\n")
        assert (phrases.ports(found.json["hosts"]), program.returncode) == ([8080], 0)
        page.goto(before)


def test_stored_violation_is_not_all_well(open_view: OpenView) -> None:
    page = open_view("locks")
    found = {"code": "against-schema", "text": "at /pool: it is no integer", "item": "public/G/a.yaml"}
    body = {"code": 0, "data": {"items": [found], "isComplete": True}}
    page.route("**/schema/violations*", lambda route: route.fulfill(json=body))
    page.get_by_role("link", name="Overview").click()
    expect(lines(page, "Contents that violate their schema")).to_have_text([re.compile("a.yaml.*at /pool")])
    expect(page.get_by_text(WELL)).to_have_count(0)
    page.unroute("**/schema/violations*")


def test_each_line_leads_to_its_cause(guarded: NodeProcess, accounts: Accounts, open_view: OpenView) -> None:
    admin, bob = User(guarded.port, accounts.token), phrases.unique("bob")
    with Applications(guarded, admin.token) as shop, Applications(guarded, admin.token) as hidden:
        namespace = shop.namespace
        accounts.add(bob, **{namespace: "rw"})
        for name in ("a.yaml", "pool.yaml", "steps.yaml"):
            admin.publish("port: 1\n", namespaceId=namespace, dataId=name, changeMessage=f"first {name}")
        key = {"namespaceId": namespace, "groupName": "G", "dataId": "pool.yaml"}
        admin.do("POST", f"{CLIENT}/report", **key, md5=admin.do("GET", CLIENT, **key)["md5"], outcome="rejected")
        admin.request("port: 2\n", namespaceId=namespace, changeMessage="urgent fix")
        admin.do("POST", ROLLOUT, **key | {"dataId": "steps.yaml"}, content="port: 3\n")
        admin.do("POST", f"{ROLLOUT}/pause", **key | {"dataId": "steps.yaml"})
        shop.start("orders", "10.0.0.1").close()
        hidden.start("secret", "10.0.0.2").close()
        page = open_view("", guarded, is_small=True)
        log_in(page, bob)
        expect(lines(page, "Services in trouble")).to_have_text([re.compile("orders.*Down.*Connection closed")])
        expect(lines(page, "Rejected configurations")).to_have_text([re.compile("pool.yaml.*1 client rejected it")])
        waiting = [re.compile("steps.yaml.*Paused"), re.compile("a.yaml.*Review it.*nacos · urgent fix")]
        expect(lines(page, "Waiting for you")).to_have_text(waiting)
        expect(lines(page, "Latest changes")).to_have_count(4)
        expect(page.get_by_text(WELL)).to_have_count(0)
        assert accessibility_errors(page) == []
        assert is_within_the_screen(page)

        causes = [
            (lines(page, "Services in trouble"), lines(page, "Events").filter(has_text="Connection closed")),
            (lines(page, "Rejected configurations"), page.get_by_role("definition").get_by_text("first pool.yaml")),
            (lines(page, "Waiting for you").first, page.get_by_role("button", name="Continue")),
            (lines(page, "Waiting for you").last, page.get_by_role("button", name="Approve")),
        ]
        for line, cause in causes:
            line.get_by_role("link").press("Enter")
            expect(cause).to_be_visible()
            page.go_back()
            expect(lines(page, "Waiting for you")).to_have_text(waiting)


@pytest.mark.parametrize("path", ["health/troubles", "ns/attention", "delivery/list", "request/list", "change/list"])
def test_unchecked_part_is_never_well(guarded: NodeProcess, accounts: Accounts, open_view: OpenView, path: str) -> None:
    user = phrases.unique("ann")
    accounts.add(user, **{phrases.unique("dev"): "rw"})
    page = open_view("", guarded)
    log_in(page, user)
    expect(page.get_by_text(WELL)).to_be_visible()
    with page.route(re.compile(path), fail_as_a_proxy):
        page.reload()
        expect(page.get_by_text("This could not be checked")).to_be_visible()
        expect(page.get_by_text("Loading")).to_have_count(0)
        expect(page.get_by_text(WELL)).to_have_count(0)


def test_pending_part_is_not_well_yet(guarded: NodeProcess, accounts: Accounts, open_view: OpenView) -> None:
    user = phrases.unique("ann")
    accounts.add(user, **{phrases.unique("dev"): "rw"})
    page = open_view("", guarded)
    held: list[Route] = []
    with page.route(re.compile("ns/attention"), lambda route: held.append(route)):
        log_in(page, user)
        expect(page.get_by_role("region", name="Latest changes")).to_be_visible()
        expect(page.get_by_text("Loading")).to_be_visible()
        expect(page.get_by_text(WELL)).to_have_count(0)
        held.pop().continue_()
        expect(page.get_by_text(WELL)).to_be_visible()


@pytest.mark.parametrize(
    ("resource", "action", "text"),
    [
        ("*:naming/*", "r", "All is well in what you may read"),
        ("G:config/*", "r", "All is well in what you may read"),
        ("*:config/*", "v", "you may not see whether clients reject"),
        ("", "", "You have no permission in any namespace"),
    ],
)
def test_user_with_few_rights_gets_no_errors(
    guarded: NodeProcess, accounts: Accounts, open_view: OpenView, resource: str, action: str, text: str
) -> None:
    user = phrases.unique("ann")
    accounts.add(user)
    if resource:
        accounts.permit(user, f"{phrases.unique('dev')}:{resource}", action)
    page = open_view("", guarded)
    log_in(page, user)
    expect(page.get_by_text(text)).to_be_visible()
    expect(page.get_by_role("alert")).to_have_count(0)
    expect(page.get_by_role("region", name="Latest changes")).to_have_count(int("config" in resource))


def test_bookmark_of_the_former_first_page_keeps_its_list(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("dev")
    for name in ("tax.yaml", "mail.yaml"):
        publish(node, namespace, name)
    page = open_view(f"?namespace={namespace}&name=tax")
    expect(page.get_by_role("table").get_by_role("link")).to_have_text([re.compile("tax.yaml")])
    page.get_by_role("link", name="nacos-core").click()
    expect(page.get_by_role("link", name="Overview")).to_have_attribute("aria-current", "page")
    page.get_by_role("navigation").get_by_role("link", name="Configurations").click()
    expect(page.get_by_role("table").get_by_role("link")).to_have_count(2)


def test_lost_capacity_is_shown_everywhere_until_it_is_dismissed(tmp_path: Path, open_view: OpenView) -> None:
    with NodeProcess(tmp_path) as node, Applications(node) as shop:
        page, console = open_view("locks"), f"http://{node.address}/nacos/ui"
        for each in [shop.start("search", f"10.75.0.{number}") for number in range(4)][1:]:
            each.close()
        page.goto(f"{console}/services?namespace={shop.namespace}&state=trouble")
        expect(page.locator(".tag.warn")).to_have_text(["Degraded", "1 of 4 serving"])
        page.goto(f"{console}/{shop.page_of('search', 'map')}")
        expect(page.locator(".box.centre")).to_have_text("search Degraded")
        page.goto(f"{console}/overview")
        line = lines(page, "Services in trouble")
        expect(line).to_contain_text("3 of 4 instances lost")
        line.get_by_role("button", name="Dismiss").click()
        page.get_by_role("dialog").get_by_role("button", name="Dismiss").click()
        expect(line).to_have_count(0)
        page.goto("about:blank")
