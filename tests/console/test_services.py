"""The views of services in a browser."""

from __future__ import annotations

from typing import TYPE_CHECKING

from playwright.sync_api import expect

from console.conftest import accessibility_errors
from wire import phrases
from wire.client import call_http

if TYPE_CHECKING:
    from console.conftest import OpenView
    from support.node_process import NodeProcess


def register(node: NodeProcess, namespace: str, name: str, ip: str) -> None:
    form = {"namespaceId": namespace, "serviceName": name, "ip": ip, "port": 80, "ephemeral": "false"}
    assert call_http(node.port, "POST", phrases.V1_INSTANCE, form=form).text == "ok"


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
    page.get_by_label("State").select_option("Switched off")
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
