"""Delivery of configurations in a browser: clients that are behind are found and become current."""

from __future__ import annotations

from typing import TYPE_CHECKING

from playwright.sync_api import expect

from console.conftest import accessibility_errors
from console.test_configs import publish
from support.patience import PATIENCE_S
from wire import phrases
from wire.client import GrpcConnection
from wire.config.test_console_configs import md5

if TYPE_CHECKING:
    from playwright.sync_api import Route

    from console.conftest import OpenView
    from support.node_process import NodeProcess


REFRESHED_MS = PATIENCE_S * 1000
"""The views load their data every few seconds."""


def test_client_is_behind_until_it_has_the_new_version(node: NodeProcess, open_view: OpenView) -> None:
    name = f"{phrases.unique('delivered')}.yaml"
    group = {"groupName": phrases.GROUP}
    publish(node, "public", name, "port: 1\n", **group)
    with GrpcConnection(node.grpc_port) as client:
        client.set_up(client_ip="10.8.0.1")

        def load() -> None:
            held = client.call("ConfigQueryRequest", phrases.config(name)).body["md5"]
            client.call("ConfigBatchListenRequest", phrases.listen((name, held)))

        page = open_view(f"delivery?name={name}")
        expect(page.get_by_text("No client listens")).to_be_visible()
        load()
        expect(page.get_by_text("All up to date")).to_be_visible(timeout=REFRESHED_MS)
        publish(node, "public", name, "port: 2\n", **group)
        expect(page.get_by_text("1 behind")).to_be_visible(timeout=REFRESHED_MS)
        assert accessibility_errors(page) == []
        page.get_by_role("link", name=name).click()
        row = page.get_by_role("row", name="10.8.0.1")
        expect(row).to_contain_text("Behind", timeout=REFRESHED_MS)
        expect(page.get_by_text("Compare with the current version")).to_be_visible()
        assert accessibility_errors(page) == []
        load()
        expect(row).to_contain_text("Up to date", timeout=REFRESHED_MS)


def test_silent_member_prevents_all_up_to_date(node: NodeProcess, open_view: OpenView) -> None:
    name = phrases.unique("silent")
    publish(node, "public", name, "a", groupName=phrases.GROUP)

    def add_silent_member(route: Route) -> None:
        result = route.fetch().json()
        result["data"]["silentMemberCount"] = 1
        route.fulfill(json=result)

    with GrpcConnection(node.grpc_port) as client:
        client.set_up()
        client.call("ConfigBatchListenRequest", phrases.listen((name, md5("a"))))
        page = open_view(f"delivery?name={name}")
        expect(page.get_by_text("All up to date")).to_be_visible()
        page.route("**/delivery/list?*", add_silent_member)
        try:
            page.reload()
            expect(page.get_by_role("alert")).to_contain_text("1 member of the cluster did not respond")
            expect(page.get_by_role("row", name=name)).to_contain_text("Not all are known")
        finally:
            page.unroute_all(behavior="ignoreErrors")
