"""Delivery of configurations in a browser: clients that are behind are found and become current."""

from typing import TYPE_CHECKING

from playwright.sync_api import Route, expect

from console.conftest import OpenView, accessibility_errors
from console.test_configs import publish
from features.config.wire.test_console_configs import md5
from support.patience import PATIENCE_S
from support.wire import phrases
from support.wire.client import GrpcConnection, call_http

if TYPE_CHECKING:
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
        expect(page.get_by_text("1 received")).to_be_visible(timeout=REFRESHED_MS)
        publish(node, "public", name, "port: 2\n", **group)
        expect(page.get_by_text("1 behind")).to_be_visible(timeout=REFRESHED_MS)
        assert accessibility_errors(page) == []
        page.get_by_role("link", name=name).click()
        row = page.get_by_role("row", name="10.8.0.1")
        expect(row).to_contain_text("Behind", timeout=REFRESHED_MS)
        expect(page.get_by_text("Compare with the current version")).to_be_visible()
        assert accessibility_errors(page) == []
        load()
        expect(row).to_contain_text("Received", timeout=REFRESHED_MS)


def test_silent_member_is_shown_as_unknown(node: NodeProcess, open_view: OpenView) -> None:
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
        expect(page.get_by_text("1 received")).to_be_visible()
        page.route("**/delivery/list?*", add_silent_member)
        try:
            page.reload()
            expect(page.get_by_role("alert")).to_contain_text("1 member of the cluster did not respond")
            expect(page.get_by_role("row", name=name)).to_contain_text("Not all are known")
        finally:
            page.unroute_all(behavior="ignoreErrors")


def test_only_applied_version_is_green(node: NodeProcess, open_view: OpenView) -> None:
    name = phrases.unique("reported")
    publish(node, "public", name, "a", groupName=phrases.GROUP)

    def report(ip: str, outcome: str) -> None:
        form = {"dataId": name, "groupName": phrases.GROUP, "md5": md5("a"), "outcome": outcome, "ip": ip}
        form["reason"] = "pool: <b>expected int</b>"
        assert call_http(node.port, "POST", "/nacos/v3/client/cs/config/report", form=form).status == 200

    with GrpcConnection(node.grpc_port) as client:
        client.set_up(client_ip="10.8.0.1")
        client.call("ConfigBatchListenRequest", phrases.listen((name, md5("a"))))
        page = open_view(f"delivery?name={name}")
        expect(page.get_by_text("1 received")).to_be_visible()
        expect(page.locator(".view .tag.good")).to_have_count(0)
        report("10.8.0.1", "applied")
        page.reload()
        expect(page.locator(".view .tag.good")).to_have_text("All applied")
        report("10.8.0.1", "rejected")
        report("10.8.0.2", "rejected")
        page.reload()
        expect(page.get_by_text("2 rejected")).to_be_visible()
        page.get_by_role("link", name=name).click()
        expect(page.get_by_role("row", name="10.8.0.1")).to_contain_text("Rejected")
        alert = "pool: <b>expected int</b> · 10.8.0.1, 10.8.0.2 (does not listen)"
        expect(page.get_by_role("alert")).to_contain_text(alert)
        assert accessibility_errors(page) == []


def test_warning_of_a_client_is_shown(node: NodeProcess, open_view: OpenView) -> None:
    name, warning = f"{phrases.unique('warned')}.yaml", "ignoring prot; did you mean port?"
    publish(node, "public", name, "prot: 1", groupName=phrases.GROUP)
    with GrpcConnection(node.grpc_port) as client:
        client.set_up()
        client.call("ConfigBatchListenRequest", phrases.listen((name, md5("prot: 1"))))
        report = {"dataId": name, "group": phrases.GROUP, "md5": md5("prot: 1"), "outcome": "applied"}
        client.call("ConfigReportRequest", {"reports": [report | {"warning": warning}]})
        page = open_view(f"delivery?name={name}")
        expect(page.get_by_text("1 with a warning")).to_be_visible(timeout=REFRESHED_MS)
        page.get_by_role("link", name=name).click()
        expect(page.get_by_role("status").filter(has_text="with a warning")).to_contain_text(warning)
        assert accessibility_errors(page) == []
