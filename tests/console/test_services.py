"""The views of services in a browser."""

import re
from collections.abc import Iterator

import pytest
from playwright.sync_api import expect

from console.conftest import OpenView, accessibility_errors
from support.node_process import NodeProcess
from support.wire import phrases
from support.wire.client import call_http

RED = re.compile(r"\bbad\b")


def register(node: NodeProcess, namespace: str, name: str, ip: str, method: str = "POST", **more: str) -> None:
    form = {"namespaceId": namespace, "serviceName": name, "ip": ip, "port": 80, "ephemeral": "false"}
    assert call_http(node.port, method, phrases.V1_INSTANCE, form=form | more).text == "ok"


def instances(node: NodeProcess, namespace: str, field: str) -> list[object]:
    """Return a field of the instances of the service ``billing``, in the order of their addresses."""
    query = {"namespaceId": namespace, "serviceName": "billing"}
    found = call_http(node.port, "GET", "/nacos/v3/console/ns/instance/all", query).json["data"]["instances"]
    return [each[field] for each in sorted(found, key=lambda each: each["ip"])]


def test_service_is_found_and_its_instances_are_managed(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("services")
    for name in ("orders", "mail"):
        register(node, namespace, name, "10.0.0.1")
    page = open_view(f"services?namespace={namespace}")
    page.get_by_label("Name").fill("ord")
    expect(page.get_by_text("1 found")).to_be_visible()
    assert accessibility_errors(page) == []
    page.get_by_role("link", name="orders").click()

    page.get_by_role("button", name="Register instance").click()
    page.get_by_label("IP address").fill("10.0.0.2")
    page.get_by_label("Port").fill("8080")
    page.locator("dialog").get_by_role("button", name="Register instance").click()
    expect(page.get_by_role("link", name="10.0.0.2:8080")).to_be_visible()
    register(node, namespace, "orders", "10.0.0.3")
    expect(page.get_by_role("link", name="10.0.0.3:80")).to_be_visible()  # without reloading

    switch = page.get_by_role("switch", name="Clients get 10.0.0.2:8080")
    switch.click()
    page.get_by_label("State", exact=True).select_option("Offline")
    expect(page.get_by_text("1 found")).to_be_visible()
    expect(switch).not_to_be_checked()
    assert accessibility_errors(page) == []

    page.get_by_role("link", name="10.0.0.2:8080").click()
    expect(page.get_by_text("It is persistent: it stays until someone removes it.")).to_be_visible()
    assert accessibility_errors(page) == []
    page.get_by_role("button", name="Remove").click()
    page.get_by_role("button", name="Remove").last.click()
    expect(page.get_by_text("10.0.0.2:8080 is removed")).to_be_visible()
    expect(page.get_by_text("0 found")).to_be_visible()


def test_service_is_created_and_gets_an_instance_that_stays(open_view: OpenView) -> None:
    page = open_view(f"services?namespace={phrases.unique('services')}")
    page.get_by_role("button", name="New service").click()
    page.locator("dialog").get_by_label("Name").fill("orders")
    page.get_by_role("button", name="Save").click()
    page.get_by_role("button", name="Register instance").click()
    page.get_by_label("IP address").fill("10.0.0.2")
    page.get_by_label("Port").fill("8080")
    page.locator("dialog").get_by_role("button", name="Register instance").click()
    page.get_by_role("link", name="10.0.0.2:8080").click()
    expect(page.get_by_text("It stays without others, because enableClientBeat is set.")).to_be_visible()


def test_services_in_trouble_come_first_across_pages(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("services")
    for name in ("a-well", "b-well", "w-partly", "z-offline"):
        register(node, namespace, name, "10.0.0.1")
    register(node, namespace, "w-partly", "10.0.0.2", enabled="false")
    register(node, namespace, "x-unhealthy", "10.0.0.1", healthy="false")
    register(node, namespace, "y-weightless", "10.0.0.1", weight="0")
    register(node, namespace, "z-offline", "10.0.0.1", "PUT", enabled="false")
    form = {"namespaceId": namespace, "serviceName": "c-empty"}
    assert call_http(node.port, "POST", "/nacos/v3/console/ns/service", form=form).json["code"] == 0

    def listed(**query: object) -> tuple[int, list[str]]:
        path = "/nacos/v3/console/ns/service/overview"
        found = call_http(node.port, "GET", path, {"namespaceId": namespace} | query).json["data"]
        return found["count"], [each["name"] for each in found["serviceList"]]

    order = ["x-unhealthy", "y-weightless", "z-offline", "w-partly", "c-empty", "a-well", "b-well"]
    for number in range(5):
        assert listed(pageSize=2, pageNo=number + 1) == (7, order[2 * number : 2 * number + 2])
    assert listed(onlyTrouble="true") == (5, order[:5])
    assert listed(onlyTrouble="true", ignoreEmptyService="true", serviceNameParam="y") == (3, [*order[:2], "w-partly"])

    page = open_view(f"services?namespace={namespace}")
    expect(page.get_by_role("table").get_by_role("link")).to_have_text(order)
    expect(page.locator(".tag.bad")).to_have_text([*["Down", "0 of 1 serving"] * 2, "0 of 1 serving"])
    expect(page.locator(".tag.warn")).to_have_text(["1 of 2 serving"])
    expect(page.get_by_text("No instances")).to_be_visible()


def test_last_serving_instance_goes_offline_only_after_a_question(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("services")
    for ip in ("10.0.0.1", "10.0.0.2"):
        register(node, namespace, "billing", ip, metadata="preserved.register.source=SPRING_CLOUD,version=2")
    page = open_view(f"service?namespace={namespace}&name=billing")
    expect(page.get_by_text("2 of 2 serving")).to_be_visible()
    expect(page.get_by_text("version=2, preserved.register.source")).to_have_count(2)
    page.get_by_role("switch").evaluate_all("all => all.forEach(each => each.click())")  # faster than any response
    question = page.get_by_role("dialog", name="Leave billing without a serving instance?")
    expect(question).to_contain_text(f"Namespace {namespace}")
    assert accessibility_errors(page) == []
    question.get_by_role("button", name="Cancel").click()
    expect(page.get_by_text("1 of 2 serving")).to_be_visible()
    expect(page.get_by_role("switch").last).to_be_checked()
    assert instances(node, namespace, "enabled") == [False, True]

    page.get_by_role("switch").last.click()
    question.get_by_role("button", name="Take offline anyway").click()
    expect(page.get_by_text("0 of 2 serving")).to_have_class(RED)
    expect(page.get_by_role("table").locator(".tag.bad")).to_have_text(["Offline"] * 2)
    page.get_by_role("button", name="Clusters").click()
    expect(page.get_by_role("table").get_by_text("0 of 2 serving")).to_have_class(RED)


def test_other_ways_to_stop_a_service_ask_too(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("services")
    register(node, namespace, "billing", "10.0.0.1")
    register(node, namespace, "billing", "10.0.0.2", healthy="false")
    page = open_view(f"service?namespace={namespace}&name=billing")
    question = page.get_by_role("dialog").filter(has_text="No other instance of billing is serving")
    page.get_by_label("Select 10.0.0.1:80").click()
    for action in ("Take offline", "Remove"):
        page.get_by_role("status").get_by_role("button", name=action).click()
        question.get_by_role("button", name="Cancel").click()
    page.get_by_role("link", name="10.0.0.1:80").click()
    page.get_by_role("dialog").get_by_label("Weight").fill("0")
    page.get_by_role("button", name="Save").click()
    question.get_by_role("button", name="Save anyway").click()
    expect(page.get_by_role("table").locator(".tag.bad")).to_have_text(["Weight 0", "Unhealthy"])
    assert instances(node, namespace, "enabled") == [True, True]


def test_saving_an_instance_keeps_the_change_of_a_colleague(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("services")
    register(node, namespace, "billing", "10.0.0.1")
    page = open_view(f"service?namespace={namespace}&name=billing&instance=10.0.0.1:80/DEFAULT")
    page.get_by_role("dialog").get_by_label("Weight").fill("5")
    register(node, namespace, "billing", "10.0.0.1", "PUT", enabled="false")
    page.get_by_role("button", name="Save").click()
    expect(page.get_by_role("dialog")).to_contain_text("Clients get this instanceon → off")
    assert instances(node, namespace, "weight") == [1]
    page.get_by_role("button", name="Save").click()
    expect(page.get_by_text("10.0.0.1:80 is saved")).to_be_visible()
    assert (instances(node, namespace, "weight"), instances(node, namespace, "enabled")) == ([5], [False])


def test_many_instances_change_in_one_request(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("services")
    for number in range(1, 9):
        register(node, namespace, "billing", f"10.0.0.{number}")
    page = open_view(f"service?namespace={namespace}&name=billing")
    writes: list[str] = []
    page.on(
        "request",
        lambda request: None if request.method == "GET" or "/forecast/" in request.url else writes.append(request.url),
    )
    for action, result, enabled in (("Take offline", "1 of 8", [False] * 7), ("Remove", "1 of 1", [])):
        page.get_by_label("Select all loaded rows").check()
        page.get_by_label("Select 10.0.0.8:80").click()
        page.get_by_role("status").get_by_role("button", name=action).click()
        if action == "Remove":
            page.get_by_role("dialog").get_by_role("button", name="Remove").click()
        expect(page.get_by_text(f"{result} serving")).to_be_visible()
        expect(page.locator(".selection-bar")).to_have_count(0)
        assert instances(node, namespace, "enabled") == [*enabled, True]
    assert len(writes) == 2


@pytest.fixture(scope="module")
def own(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    """A node on loopback with the default health checks."""
    node = NodeProcess(tmp_path_factory.mktemp("checks"))
    node.has_default_checks = True
    with node:
        yield node


def test_instance_without_a_health_check_is_marked(own: NodeProcess, open_view: OpenView) -> None:
    register(own, "public", "billing", "10.0.0.1")
    page = open_view("overview", own)
    expect(page.get_by_text("a node on loopback checks only loopback addresses")).to_be_visible()
    page.get_by_role("link", name="billing").first.click()
    expect(page.get_by_text("not checked", exact=True)).to_be_visible()
    assert accessibility_errors(page) == []


def test_weight_of_an_operator_is_marked(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("weights")
    for ip in ("10.0.0.1", "10.0.0.2"):
        register(node, namespace, "billing", ip)
    page = open_view(f"services?namespace={namespace}")
    page.get_by_role("link", name="billing").click()
    expect(page.get_by_role("link", name="10.0.0.2:80")).to_be_visible()
    register(node, namespace, "billing", "10.0.0.1", "PUT", weight="9")
    expect(page.get_by_title("An operator has set this weight. The instance has registered with 1.")).to_have_count(1)
    assert accessibility_errors(page) == []


def test_share_is_set_shown_and_removed(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("shares")
    for ip, version in (("10.0.0.1", "1"), ("10.0.0.2", "2")):
        register(node, namespace, "billing", ip, metadata=f"version={version}")
    page = open_view(f"service?namespace={namespace}&name=billing")
    page.get_by_role("button", name="Share: none").click()
    page.get_by_label("Percent").fill("10")
    expect(page.get_by_text("Spring Cloud's default load balancer")).to_be_visible()
    page.get_by_label("Percent").fill("100")
    page.get_by_role("dialog").get_by_label("Metadata").fill("version=2")
    assert accessibility_errors(page) == []
    page.get_by_role("button", name="Save").click()
    expect(page.get_by_role("button", name="Share: 100% for version=2")).to_be_visible()
    expect(page.get_by_role("row").filter(has_text="10.0.0.1:80")).to_contain_text("Withheld")

    page.get_by_role("switch", name=re.compile(r"10\.0\.0\.2")).click()
    expect(page.get_by_text("No instance with version=2 can serve")).to_be_visible()
    expect(page.get_by_role("row").filter(has_text="10.0.0.1:80")).to_contain_text("Serving")
    overview = open_view("")
    expect(overview.get_by_role("region", name="Shares that are not met")).to_contain_text("100% for version=2")

    page.get_by_role("button", name="Share: 100% for version=2").click()
    page.get_by_role("button", name="Remove").click()
    page.get_by_role("dialog", name="Remove the share of billing?").get_by_role("button", name="Remove").click()
    expect(page.get_by_role("button", name="Share: none")).to_be_visible()
