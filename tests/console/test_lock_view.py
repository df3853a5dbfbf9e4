"""The view of locks with owners and waiters."""

import re
from typing import TYPE_CHECKING

from playwright.sync_api import expect

from console.conftest import OpenView, accessibility_errors
from support.wire import phrases
from support.wire.client import GrpcConnection

if TYPE_CHECKING:
    from support.node_process import NodeProcess


def test_holder_and_waiters_are_shown_and_the_lock_is_freed(node: NodeProcess, open_view: OpenView) -> None:
    key = phrases.unique("report")
    with GrpcConnection(node.grpc_port) as connection:
        connection.set_up(labels={"source": "sdk", "AppName": "billing"})
        for owner in ("worker:1", "worker:1", "worker:2", "worker:3"):
            lock = {"key": key, "lockType": "REENTRANT", "owner": owner, "expiredTime": 55_000, "waitTime": 600_000}
            connection.call("LockOperationRequest", {"lockInstance": lock, "lockOperationEnum": "ACQUIRE"})
        page = open_view(f"locks?key={key}")
        expect(page.get_by_role("cell", name="127.0.0.1 (2 times) worker:1")).to_be_visible()
        expect(page.get_by_role("cell", name=re.compile(r"in \d+ sec"))).to_be_visible()
        page.get_by_role("button", name=f"2 waiting for {key}").click()
        expect(page.get_by_role("dialog").get_by_role("listitem")).to_contain_text(["worker:2", "worker:3"])
        assert accessibility_errors(page) == []
        page.keyboard.press("Escape")
        page.get_by_role("button", name=f"Release {key}").click()
        expect(page.get_by_role("dialog")).to_contain_text(re.compile(r"billing.*worker:1Fencing token\d+"))
        page.get_by_role("dialog").get_by_role("button", name="Release").click()
        assert connection.wait_push("LockNotificationRequest").body["owner"] == "worker:2"
