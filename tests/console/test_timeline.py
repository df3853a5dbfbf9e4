"""The timeline of a service: the events of its instances beside the changes of their configurations."""

import re
from typing import TYPE_CHECKING, Any

import pytest
from playwright.sync_api import Locator, Page, Route, expect

from console.applications import Applications
from console.conftest import OpenView, accessibility_errors
from console.test_changes import is_within_the_screen
from console.test_configs import publish
from console.test_failures import fail_as_a_proxy
from console.test_overview import ROLLOUT, lines
from console.test_services import register
from console.test_values import TEMPLATE, VALUE
from support.reviews import User
from support.wire import phrases

if TYPE_CHECKING:
    from support.node_process import NodeProcess


def centre_of(mark: Locator) -> float:
    box = mark.bounding_box()
    assert box is not None
    return box["x"] + box["width"] / 2


def lane(page: Page, name: str) -> Locator:
    return page.locator(".lane").filter(has=page.get_by_text(name, exact=True))


def test_failures_are_shown_after_the_value_that_changed(node: NodeProcess, open_view: OpenView) -> None:
    user = User(node.port, "")
    with Applications(node) as shop:
        value = {"namespaceId": shop.namespace, "name": "db.host"}
        user.do("POST", VALUE, force="unknown-namespace", **value, value="db1")
        publish(node, shop.namespace, "orders.yaml", TEMPLATE, values="true")
        _, *lost = [shop.start("orders", f"10.71.0.{number}", listens=["orders.yaml"]) for number in (1, 2, 3)]
        cause = user.do("POST", VALUE, **value, value="db2", changeMessage="move")["changeId"]
        publish(node, shop.namespace, "unrelated.yaml")
        for each in lost:
            each.close()
        page = open_view(shop.page_of("orders", "timeline"))
        finding = page.locator(".finding")
        expect(finding).to_contain_text(re.compile(f"2 instances failed .* after orders.yaml changed.{cause}.*move"))
        expect(page.locator(".of-instance")).to_have_text(["10.71.0.2:80", "10.71.0.3:80", "10.71.0.1:80"])
        expect(lines(page, "Events").first).to_contain_text(
            re.compile(f"Left Connection closed.*Nacos-Java-Client:v3.1.0.*Member {node.address}")
        )
        expect(page.get_by_text("unrelated.yaml")).to_have_count(0)
        assert accessibility_errors(page) == []
        page.get_by_role("button", name="Dark colours").click()
        assert accessibility_errors(page) == []
        finding.get_by_role("link").click()
        expect(page).to_have_url(re.compile(f"id={cause}$"))


def test_change_that_ended_instances_is_not_green(node: NodeProcess, open_view: OpenView) -> None:
    with Applications(node) as shop:
        for name in ("orders.yaml", "calm.yaml"):
            publish(node, shop.namespace, name)
        lost, *_ = [shop.start("orders", f"10.79.0.{number}", listens=["orders.yaml"]) for number in range(1, 5)]
        page = open_view("configs")
        page.route(re.compile("/console/change(/list)?[?]"), count_one_survivor)
        shop.callback(page.unroute_all, behavior="ignoreErrors")
        lost.close()
        page.goto(f"http://{node.address}/nacos/ui/changes?namespace={shop.namespace}")
        fatal, calm = (page.get_by_role("listitem").filter(has_text=name) for name in ("orders.yaml", "calm.yaml"))
        expect(fatal).to_contain_text(re.compile("orders: 1 instance failed .* after orders.yaml changed.*1 applied"))
        expect(calm.locator(".tag.good")).to_have_text("1 applied it")
        expect(fatal.locator(".tag.good")).to_have_count(0)
        assert accessibility_errors(page) == []
        with page.route(re.compile("ns/departures"), fail_as_a_proxy):
            page.reload()
            expect(calm).to_contain_text("1 applied it")
            expect(calm.locator(".tag.good")).to_have_count(0)
        fatal.get_by_role("link").click()
        expect(page.locator(".finding")).to_contain_text("1 instance failed")
        expect(page.get_by_text("1 applied it")).to_have_class("tag")
        assert accessibility_errors(page) == []
        page.get_by_role("link", name="Timeline of orders").click()
        expect(page.locator(".of-instance").first).to_have_text("10.79.0.1:80")


def count_one_survivor(route: Route) -> None:
    answer = route.fetch().json()
    data = answer["data"]
    changes = data["changes"] if "changes" in data else [data["change"]]
    for change in changes:
        change["clients"] = {"count": 1, "appliedCount": 1}
    route.fulfill(json=answer)


def test_service_links_its_configurations(node: NodeProcess, open_view: OpenView) -> None:
    with Applications(node) as shop:
        publish(node, shop.namespace, "orders.yaml")
        shop.start("orders", "10.78.0.1", listens=["orders.yaml"])
        shop.start("mail", "10.78.0.2", listens=["mail.yaml"])
        page = open_view(shop.page_of("orders", "instances"))
        page.get_by_role("button", name="Configurations").press("Enter")
        links = page.get_by_role("table").get_by_role("link")
        expect(links).to_have_text(["orders.yaml"])
        assert accessibility_errors(page) == []
        links.press("Enter")
        expect(page.get_by_label("Content")).to_contain_text("port: 1")
        answer = {"code": 0, "data": {"configs": [], "totalCount": 0, "missingMembers": ["b:8848"]}}
        with page.route(re.compile("service/configs"), lambda route: route.fulfill(json=answer)):
            page.go_back()
            page.get_by_role("button", name="切换到中文").click()
            expect(page.get_by_text("b:8848 未上报")).to_be_visible()


def test_failure_during_a_rollout_counts_from_its_start(node: NodeProcess, open_view: OpenView) -> None:
    """A rollout that is taken back is listed with the time of its end, which is after the failure."""
    user = User(node.port, "")
    with Applications(node) as shop:
        key = {"namespaceId": shop.namespace, "groupName": "G", "dataId": "orders.yaml"}
        publish(node, shop.namespace, "orders.yaml")
        client = shop.start("orders", "10.72.0.1", listens=["orders.yaml"])
        user.do("POST", ROLLOUT, **key, content="pool: 2\n", force="true")
        user.do("POST", f"{ROLLOUT}/pause", **key)
        shop.send(client, "InstanceRequest", phrases.deregister("orders", ip="10.72.0.1"))
        user.do("POST", f"{ROLLOUT}/abort", **key)
        page = open_view(shop.page_of("orders", "timeline"))
        expect(page.locator(".finding")).to_contain_text(re.compile("1 instance left .* after a rollout of .*Aborted"))


def test_removed_service_keeps_its_timeline(node: NodeProcess, open_view: OpenView) -> None:
    user, namespace = User(node.port, ""), phrases.unique("gone")
    register(node, namespace, "orders", "10.73.0.1")
    key = {"namespaceId": namespace, "serviceName": "orders"}
    user.do("DELETE", "/nacos/v3/admin/ns/instance", **key, ip="10.73.0.1", port=80, ephemeral="false")
    user.do("DELETE", "/nacos/v3/admin/ns/service", **key)
    page = open_view(f"service?namespace={namespace}&name=orders")
    expect(page.get_by_text("Does not exist")).to_be_visible()
    expect(lines(page, "Events")).to_have_text([re.compile("10.73.0.1:80Left"), re.compile("10.73.0.1:80Arrived")])
    expect(page.get_by_text("the axis has no changes")).to_be_visible()
    assert accessibility_errors(page) == []
    with page.route(re.compile("service/configs"), fail_as_a_proxy):
        page.reload()
        expect(page.get_by_text("The changes of configurations are unknown")).to_be_visible()


def test_failed_instance_comes_first_among_hundreds(node: NodeProcess, open_view: OpenView) -> None:
    with Applications(node) as shop:
        instances = [phrases.instance(port, ip="10.74.0.1") for port in range(1000, 1400)]
        shop.send(shop.start("", "10.74.0.1"), "BatchInstanceRequest", phrases.batch("web", instances))
        shop.start("web", "10.74.0.9").close()
        page = open_view(shop.page_of("web", "timeline"), is_small=True)
        expect(page.locator(".of-instance .is-failure")).to_have_count(1)
        expect(page.locator(".of-instance").first).to_have_text("10.74.0.9:80")
        page.get_by_role("button", name="Show more instances (391)").click()
        expect(page.locator(".of-instance")).to_have_count(110)
        page.get_by_label("Address", exact=True).fill(":1399")
        expect(page.locator(".of-instance")).to_have_text(["10.74.0.1:1399"])
        expect(lines(page, "Events")).to_have_count(1)
        page.get_by_role("button", name="切换到中文").click()
        expect(lines(page, "事件")).to_contain_text("加入 已注册")
        assert accessibility_errors(page) == []
        assert is_within_the_screen(page)


def show_events(node: NodeProcess, open_view: OpenView, *events: tuple[int, str, str], detail: str = "") -> Page:
    """Open a timeline whose only instance has these events: seconds after a real change, kind and reason."""
    namespace = phrases.unique("timed")
    publish(node, namespace, "orders.yaml")
    [change] = User(node.port, "").do("GET", "/nacos/v3/console/change/list", namespaceId=namespace)["changes"]
    instance = {"ip": "10.0.0.7", "port": 80, "clusterName": "DEFAULT", "detail": detail, "client": "", "member": ""}
    rows = [instance | {"time": change["time"] + 1000 * at, "kind": kind, "reason": why} for at, kind, why in events]
    config = {"namespaceId": namespace, "groupName": "G", "dataId": "orders.yaml"}
    history = {"events": rows[::-1], "totalCount": len(rows), "completeSince": change["time"] - 3_600_000}

    def answer(path: str, data: dict[str, Any]) -> Any:
        body = {"code": 0, "data": data | {"missingMembers": []}}
        page.route(re.compile(f"{path}.*{namespace}"), lambda route: route.fulfill(json=body))

    page = open_view("locks")
    answer("ns/history", history)
    answer("service/configs", {"configs": [config], "totalCount": 1})
    page.goto(f"http://{node.address}/nacos/ui/service?namespace={namespace}&name=orders")
    expect(page.get_by_text("The axis has the changes of 1 configuration")).to_be_visible()
    return page


ARRIVAL = (-600, "arrived", "registered")
CLOSED = ("left", "connection-closed")


def test_refused_heartbeats_have_their_cause(node: NodeProcess, open_view: OpenView) -> None:
    page = show_events(node, open_view, (16, "left", "heartbeats-refused"), detail="password")
    expect(lines(page, "Events").first).to_contain_text("Heartbeats refused (the password has changed)")


def test_delay_is_in_words_and_to_scale(node: NodeProcess, open_view: OpenView) -> None:
    page = show_events(
        node, open_view, ARRIVAL, (8, "unhealthy", "heartbeats-missed"), (16, "left", "heartbeats-missed")
    )
    expect(page.get_by_text("1 instance failed 8 s after orders.yaml changed.")).to_be_visible()
    page.get_by_role("button", name="Zoom in").click()
    expect(page).to_have_url(re.compile(r"period=\d+-\d+"))
    expect(page.get_by_text("8 s later")).to_be_visible()
    change = centre_of(lane(page, "orders.yaml").locator(".is-change"))
    first, second = map(centre_of, lane(page, "10.0.0.7:80").locator(".is-failure").all())
    assert first - change > 100
    assert second - first == pytest.approx(first - change, abs=2)
    expect(page.locator(".phase")).to_have_class(["phase is-healthy", "phase is-unhealthy"])
    page.get_by_role("button", name="Show the whole history (1 more event)").click()
    expect(lines(page, "Events").last).to_contain_text("Arrived")


@pytest.mark.parametrize(
    "events",
    [
        pytest.param([(-1, *CLOSED)], id="before"),
        pytest.param([(301, *CLOSED)], id="late"),
        pytest.param([(8, "disabled", "drained"), (20, *CLOSED)], id="drained"),
        pytest.param([(8, "left", "operator")], id="removed"),
        pytest.param([(8, "left", "member-lost")], id="member"),
        pytest.param([(1, "left", "deregistered"), (2, "arrived", "registered")], id="refreshed"),
        pytest.param([it for at in (-60, -30, 8) for it in ((at, *CLOSED), (at + 1, *ARRIVAL[1:]))], id="flapping"),
    ],
)
def test_change_is_not_named_for_other_losses(
    node: NodeProcess, open_view: OpenView, events: list[tuple[int, str, str]]
) -> None:
    expect(show_events(node, open_view, ARRIVAL, *events).locator(".finding")).to_have_count(0)


def test_instance_without_its_departure_is_unknown(node: NodeProcess, open_view: OpenView) -> None:
    expect(show_events(node, open_view, ARRIVAL).locator(".phase")).to_have_class(["phase is-unknown"])


def test_deployment_after_a_change_is_no_finding(node: NodeProcess, open_view: OpenView) -> None:
    with Applications(node) as shop:
        old = shop.start("orders", "10.76.0.1", listens=["orders.yaml"])
        publish(node, shop.namespace, "orders.yaml")
        shop.send(old, "InstanceRequest", phrases.deregister("orders", ip="10.76.0.1"))
        page = open_view(shop.page_of("orders", "timeline"))
        expect(page.locator(".finding")).to_have_count(1)
        shop.start("orders", "10.76.0.2", listens=["orders.yaml"])
        expect(page.locator(".finding")).to_have_count(0)
