"""The views of connected clients in a browser."""

from __future__ import annotations

from typing import TYPE_CHECKING

from playwright.sync_api import expect

from console.conftest import accessibility_errors
from wire import phrases
from wire.client import GrpcConnection

if TYPE_CHECKING:
    from console.conftest import OpenView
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
