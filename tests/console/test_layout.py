"""A view looks the same from whichever view the user comes, and its tabs and buttons keep their places."""

import re
from typing import TYPE_CHECKING

import pytest
from playwright.sync_api import Page, expect

from console.test_configs import publish
from console.test_key_table import CONTENT, button
from console.test_sources import FILES
from support.wire import phrases

if TYPE_CHECKING:
    from console.conftest import OpenView
    from support.node_process import NodeProcess

VIEWS = sorted(
    name for path, text in FILES.items() if path.name == "view.ts" for name in re.findall(r'path: "(\w+)"', text)
)
TABS = {"config": "Edit", "keys": "Keys", "versions": "History", "receivers": "Delivery", "releases": "Gray releases"}
RULES = "[...document.styleSheets].flatMap(sheet => [...sheet.cssRules].map(rule => rule.cssText))"
BOXES = """[...document.querySelectorAll('main :is(h1, .tabs, .tabs a, .view > header :is(a, button))')]
    .map(each => [each.textContent, JSON.stringify(each.getBoundingClientRect())])"""


def visit(page: Page, address: str) -> None:
    """Open a view as a link does: without loading the page again."""
    page.evaluate("to => { history.pushState(null, '', to); dispatchEvent(new PopStateEvent('popstate')) }", address)
    page.evaluate("new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))")
    expect(page.locator("main > .loading")).to_have_count(0)


def measure(page: Page, path: str) -> object:
    expect(page.locator(".tabs [aria-current]")).to_have_text(TABS[path])
    expect(page.locator(".loading")).to_have_count(0)
    return page.evaluate(BOXES)


def test_views_look_the_same_after_visits_to_all_others(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("layout")
    publish(node, namespace, "a.yaml", CONTENT)
    query = f"?namespace={namespace}&group=G&name=a.yaml"
    page = open_view("locks")
    direct, rules = {}, []
    for path in TABS:
        page.goto(f"http://{node.address}/nacos/ui/{path}{query}")
        direct[path] = measure(page, path)
        rules.append(page.evaluate(RULES))
    assert len(VIEWS) > 20
    for path in ("", *VIEWS):
        visit(page, f"./{path}{query}")
    assert rules == [page.evaluate(RULES)] * len(TABS), "all views have the same rules, in the same order"
    for path in TABS:
        visit(page, f"./{path}{query}")
        assert measure(page, path) == direct[path]


@pytest.mark.parametrize("name", ["a.yaml", f"{'long-name-' * 8}.yaml"], ids=["short", "long"])
def test_tabs_have_their_row_and_publish_stays_last(node: NodeProcess, open_view: OpenView, name: str) -> None:
    namespace = phrases.unique("layout")
    publish(node, namespace, name, CONTENT)
    page = open_view(f"config?namespace={namespace}&group=G&name={name}")
    remove, review = (button(page, each).bounding_box() for each in ("Delete", "Review and publish"))
    tabs = page.locator(".tabs").bounding_box()
    assert remove
    assert review
    assert tabs
    assert (remove["y"], remove["x"] < review["x"]) == (review["y"], True)
    assert tabs["y"] >= review["y"] + review["height"]
    places = set()
    for path, text in TABS.items():
        page.locator(".tabs").get_by_text(text).click()
        measure(page, path)
        places.add(page.locator(".tabs a").last.evaluate("tab => tab.getBoundingClientRect().x"))
    assert len(places) == 1


@pytest.mark.parametrize(
    ("name", "type", "count"),
    [("a", "toml", 1), ("a.env", "text", 1), ("a.yaml", "xml", 0), ("a", "text", 0), ("cipher-a.yaml", "yaml", 0)],
)
def test_only_formats_with_keys_have_that_tab(
    node: NodeProcess, open_view: OpenView, name: str, type: str, count: int
) -> None:
    namespace = phrases.unique("layout")
    publish(node, namespace, name, "a = 1", type=type)
    for path in ("config", "versions"):
        page = open_view(f"{path}?namespace={namespace}&group=G&name={name}")
        measure(page, path)
        expect(page.get_by_role("link", name="Keys", exact=True)).to_have_count(count)
