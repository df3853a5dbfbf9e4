"""Rollouts in a browser: start one, watch it, pause it, and see why it is taken back."""

import re
from typing import TYPE_CHECKING

from playwright.sync_api import expect

from console.conftest import OpenView, accessibility_errors
from console.test_configs import publish
from features.config.wire.test_console_configs import md5
from support.patience import PATIENCE_S
from support.wire import phrases
from support.wire.client import GrpcConnection

if TYPE_CHECKING:
    from support.node_process import NodeProcess


def test_rollout_is_started_paused_and_taken_back(node: NodeProcess, open_view: OpenView) -> None:
    name = f"{phrases.unique('rollout')}.yaml"
    publish(node, "public", name, "password: hunter2\n")
    with GrpcConnection(node.grpc_port) as client:
        client.set_up(client_ip="10.9.0.1")
        key = {"dataId": name, "group": "G", "tenant": "", "md5": md5("password: hunter2\n")}
        client.call("ConfigBatchListenRequest", {"listen": True, "configListenContexts": [key]})
        page = open_view(f"config?group=G&name={name}")
        expect(page.get_by_label("Content", exact=True)).to_contain_text("password: ***")
        page.get_by_role("button", name="Reveal").click()
        expect(page.get_by_label("Content", exact=True)).to_contain_text("hunter2")
        page.get_by_label("Content", exact=True).click()
        page.keyboard.type("# new")
        page.get_by_role("button", name="Review and publish").click()
        page.get_by_label("In steps").check()
        page.get_by_label("Steps in percent").fill("100")
        page.get_by_text("Outside checks").click()
        page.get_by_label("Health path of the instances").fill("/health")
        assert accessibility_errors(page) == []
        expect(page.get_by_text("--health-check-networks lists no network")).to_be_visible()
        expect(page.get_by_role("button", name="Start rollout")).to_be_disabled()
        page.get_by_label("Health path of the instances").fill("")
        page.get_by_role("button", name="Start rollout").click()
        card = page.get_by_role("article", name=re.compile(name))
        expect(card.get_by_text("1 without their version")).to_be_visible()
        card.get_by_role("button", name="Pause").click()
        expect(card.get_by_role("status")).to_have_text("Paused · 100 %")
        assert accessibility_errors(page) == []
    expect(card.get_by_text("1 of 1 addresses disconnected (10.9.0.1)")).to_be_visible(timeout=PATIENCE_S * 1000)
    expect(card.get_by_role("status")).to_have_text("Taken back")
    expect(card.get_by_role("button")).to_have_count(0)
    expect(card.get_by_role("row", name="Watched")).to_contain_text(re.compile(r"1 client · \d+ sec"))
    expect(card.get_by_role("row", name="Outside checks")).to_contain_text("None")
    page.evaluate("localStorage.setItem('language', 'zh')")
    page.reload()
    expect(card.get_by_text("在 100 % 的步骤中，1 个地址中有 1 个已断开")).to_be_visible()
    expect(card.get_by_role("row", name="已观察 1 个客户端")).to_be_visible()
