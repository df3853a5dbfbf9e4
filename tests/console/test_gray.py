"""Gray releases in a browser: create one, see who gets it, widen it, and release it to all."""

from __future__ import annotations

from typing import TYPE_CHECKING

from playwright.sync_api import expect

from console.conftest import accessibility_errors
from console.test_configs import publish, published
from wire import phrases
from wire.client import GrpcConnection

if TYPE_CHECKING:
    from console.conftest import OpenView
    from support.node_process import NodeProcess


def test_gray_release_is_created_widened_and_promoted(node: NodeProcess, open_view: OpenView) -> None:
    name = f"{phrases.unique('gray')}.yaml"
    publish(node, "public", name, "port: 1\n")
    with GrpcConnection(node.grpc_port) as first, GrpcConnection(node.grpc_port) as second:
        for number, client in enumerate((first, second), 1):
            client.set_up(client_ip=f"10.9.0.{number}")
            key = {"dataId": name, "group": "G", "tenant": "", "md5": ""}
            client.call("ConfigBatchListenRequest", {"listen": True, "configListenContexts": [key]})
        page = open_view(f"releases?group=G&name={name}")
        page.get_by_role("link", name="New gray release").click()
        page.get_by_label("Select clients by").select_option("beta")
        page.get_by_label("IP addresses").fill("10.9.0.1")
        expect(page.get_by_text("1 of 2 connected clients would get it")).to_be_visible()
        assert accessibility_errors(page) == []
        page.get_by_label("Content", exact=True).click()
        page.keyboard.press("Control+Home")
        page.keyboard.type("# new\n")
        page.get_by_role("button", name="Review and publish").click()
        page.get_by_role("button", name="Publish", exact=True).click()
        expect(page.get_by_text("1 of 2 connected clients get it")).to_be_visible()
        assert published_content(node, name) == "port: 1\n"

        page.get_by_role("link", name="Change").click()
        page.get_by_label("IP addresses").fill("10.9.0.1, 10.9.0.2")
        page.get_by_role("button", name="Review and publish").click()
        page.get_by_role("button", name="Publish", exact=True).click()
        expect(page.get_by_text("2 of 2 connected clients get it")).to_be_visible()
        assert accessibility_errors(page) == []

        page.get_by_role("button", name="Release to all").click()
        page.locator("dialog").get_by_role("button", name="Release to all").click()
        expect(page.get_by_text("This configuration has no gray releases")).to_be_visible()
        assert published_content(node, name) == "# new\nport: 1\n"


def published_content(node: NodeProcess, name: str) -> str:
    return str(published(node, "public", name)["content"])
