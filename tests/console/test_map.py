"""The map of a service: its callers, and the services that it calls."""

import re
from itertools import combinations
from typing import TYPE_CHECKING

from playwright.sync_api import Locator, Page, expect

from console.applications import Applications
from console.conftest import OpenView, accessibility_errors
from console.test_changes import is_within_the_screen
from console.test_review import log_in
from support.wire import phrases
from support.wire.client import call_http

if TYPE_CHECKING:
    from support.accounts import Accounts
    from support.node_process import NodeProcess


def side(page: Page, name: str) -> Locator:
    return page.get_by_role("list", name=name, exact=True).get_by_role("listitem")


def test_map_is_followed_by_keyboard(node: NodeProcess, open_view: OpenView) -> None:
    with Applications(node) as shop:
        shop.start("orders", "10.75.0.1", calls=["payments"])
        for ip in ("10.75.0.2", "10.75.0.3"):
            shop.start("gateway", ip, calls=["orders"])
        shop.start("checkout", "10.75.0.4", calls=["orders"]).close()
        page = open_view(shop.page_of("orders", "map"))
        expect(side(page, "Callers")).to_have_text(
            ["gateway 2 subscribers", re.compile(r"checkout Down last seen: .*\d\d:\d\d:\d\d")]
        )
        expect(side(page, "It calls")).to_have_text(["payments 1 subscriber"])
        expect(page.locator(".edge")).to_have_class(["edge", "edge past", "edge"])
        expect(page.get_by_text("A subscription is not a call")).to_be_visible()
        assert accessibility_errors(page) == []
        page.get_by_role("button", name="Dark colours").click()
        assert accessibility_errors(page) == []

        page.get_by_role("link", name="gateway").press("Enter")
        expect(page.get_by_role("heading", name="gateway")).to_be_visible()
        expect(side(page, "It calls")).to_have_text(["orders 2 subscribers"])
        page.keyboard.press("Tab")
        expect(side(page, "It calls").get_by_role("link")).to_be_focused()
        page.keyboard.press("Enter")
        page.get_by_role("link", name="payments").click()
        expect(page.get_by_text("Does not exist")).to_be_visible()
        expect(side(page, "Callers")).to_have_text(["orders 1 subscriber"])


def test_map_of_500_services_is_readable_on_a_phone(node: NodeProcess, open_view: OpenView) -> None:
    with Applications(node) as shop:
        shop.start("gateway", "10.76.0.1", calls=[f"customer-notifications-{number:03}" for number in range(500)])
        shop.start("edge", "10.76.0.2", calls=["gateway"])
        page = open_view(shop.page_of("gateway", "map"), is_small=True)
        page.get_by_role("button", name="切换到中文").click()
        page.get_by_role("button", name="下一页").click()
        expect(page.get_by_text("8–14，共 500")).to_be_visible()
        expect(side(page, "被调用方")).to_have_text([re.compile(f"-{number:03} ") for number in range(7, 14)])
        boxes = page.locator(".box").evaluate_all("all => all.map(it => it.getBoundingClientRect().toJSON())")
        for one, other in combinations(boxes, 2):
            assert one["bottom"] <= other["top"] or other["bottom"] <= one["top"] or abs(one["x"] - other["x"]) > 100
        assert [each["top"] for each in boxes[-7:]] == sorted(each["top"] for each in boxes[-7:])
        assert page.locator(".box b").evaluate_all("all => all.every(it => it.scrollHeight <= it.clientHeight + 1)")
        assert is_within_the_screen(page)
        assert accessibility_errors(page) == []
        page.get_by_label("名称").fill("499")
        expect(side(page, "被调用方")).to_have_text([re.compile("-499 ")])


def test_map_counts_callers_that_it_hides(guarded: NodeProcess, accounts: Accounts, open_view: OpenView) -> None:
    user = phrases.unique("ann")
    with Applications(guarded, accounts.token) as shop:
        accounts.add(user)
        accounts.permit(user, f"{shop.namespace}:*:naming/orders", "r")
        shop.start("orders", "10.77.0.1")
        shop.start("secret", "10.77.0.2", calls=["orders"])
        page = open_view(shop.page_of("orders", "map"), guarded)
        log_in(page, user)
        expect(page.get_by_text("It has 1 more caller that you may not read")).to_be_visible()
        expect(page.get_by_text("secret")).to_have_count(0)
        page.get_by_role("button", name="Timeline").click()
        expect(page.get_by_text("Only configurations that you may read count")).to_be_visible()


def test_layout_is_loaded_only_for_the_map(node: NodeProcess, open_view: OpenView) -> None:
    def has_layout() -> bool:
        addresses = page.evaluate("performance.getEntriesByType('resource').map(it => new URL(it.name).pathname)")
        return any("ranksep" in call_http(node.port, "GET", each).text for each in addresses if each.endswith(".js"))

    page = open_view(f"service?name={phrases.unique('none')}")
    expect(page.get_by_text("No instance of this service is recorded")).to_be_visible()
    assert not has_layout()
    page.get_by_role("button", name="Map").click()
    expect(page.get_by_text("None known")).to_have_count(2)
    assert has_layout()
    notices = call_http(node.port, "GET", "/nacos/ui/licenses.md").text
    assert re.search(r"## @dagrejs/dagre .*\(MIT\)\s+Copyright", notices)
