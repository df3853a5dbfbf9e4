"""The views of connected clients in a browser."""

from typing import TYPE_CHECKING

from playwright.sync_api import expect

from console.conftest import OpenView, accessibility_errors
from support.wire import phrases
from support.wire.client import GrpcConnection

if TYPE_CHECKING:
    from support.node_process import NodeProcess


def test_client_is_found_and_leads_to_its_services(node: NodeProcess, open_view: OpenView) -> None:
    name = phrases.unique("used")
    with GrpcConnection(node.grpc_port) as client:
        client.set_up(version="Nacos-Go-Client:v2.2.7", labels={"AppName": name})
        client.call("InstanceRequest", phrases.register(name, 81))
        client.call("ConfigBatchListenRequest", phrases.listen((name, "")))
        page = open_view("clients")
        page.get_by_label("Find a client").fill(name)
        expect(page.get_by_text("1 found")).to_be_visible()
        assert accessibility_errors(page) == []
        page.get_by_role("link", name="127.0.0.1").click()
        page.get_by_role("button", name="Configurations").click()
        expect(page.get_by_role("link", name=name)).to_have_attribute(
            "href", f"/nacos/ui/config?namespace=public&group=DEFAULT_GROUP&name={name}"
        )
        assert accessibility_errors(page) == []
        page.get_by_role("button", name="Instances").click()
        page.get_by_role("link", name=name).click()
        page.get_by_role("link", name="10.3.0.1:81").click()
        expect(page.get_by_text("Its client is connected.")).to_be_visible()


def test_address_with_load_leads_to_its_clients(node: NodeProcess, open_view: OpenView) -> None:
    name = phrases.unique("heavy")
    with GrpcConnection(node.grpc_port) as client:
        client.set_up(labels={"AppName": name})
        page = open_view("clients")
        page.get_by_role("button", name="Most load").click()
        page.get_by_role("table", name="Most load").get_by_role("link", name="127.0.0.1").click()
        expect(page.get_by_label("Find a client")).to_have_value("_127.0.0.1_")
        expect(page.get_by_role("table", name="Clients").get_by_text(name)).to_be_visible()


def test_loads_are_sorted_and_silent_members_are_named(open_view: OpenView) -> None:
    def member(address: str, ip: str, requests: float, sent_bytes: int) -> dict[str, object]:
        load = {"ip": ip, "appName": "shop", "connections": 3, "requests": requests, "sentBytes": sent_bytes}
        return {"nodeAddress": address, "isReporting": True, "clients": [load | {"unsentBytes": 2048}]}

    silent = {"nodeAddress": "c:8848", "isReporting": False, "clients": []}
    members = [member("a:8848", "10.0.0.1", 9.5, 900), member("b:8848", "10.0.0.2", 80, 3 * 1024**2), silent]
    page = open_view("clients")
    with page.route("**/client/load*", lambda route: route.fulfill(json={"code": 0, "data": members})):
        page.get_by_role("button", name="Most load").click()
        first = page.get_by_role("row").nth(1).get_by_role("cell")
        expect(first).to_have_text(["10.0.0.2", "shop", "b:8848", "3", "80", "3 MB", "2 KB"])
        expect(page.get_by_text("Not reporting: c:8848.")).to_be_visible()
        assert accessibility_errors(page) == []
        page.get_by_role("button", name="Bytes/s").click()
        expect(first).to_have_text(["10.0.0.1", "shop", "a:8848", "3", "9.5", "900 B", "2 KB"])
