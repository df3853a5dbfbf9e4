"""The table of keys gives the application what the user means: switches, lists by item, and questions about types."""

import re
import tomllib
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, get_args

import pytest
import yaml
from playwright.sync_api import Locator, Page, expect

from console.conftest import OpenView, accessibility_errors
from console.test_changes import is_within_the_screen
from console.test_configs import publish, published
from console.test_key_table import button, open_keys, review
from console.test_sources import FILES, SOURCES
from nacos_core.formats.content_types import KEYED_FORMATS
from nacos_core.results.keys import WarningCode
from support.wire import phrases

if TYPE_CHECKING:
    from support.node_process import NodeProcess

CONTENT = """\
debug: True
cache: "false"
# never above 50
pool: 5
ratio: 1.5
min-idle: 2
hosts:
  - a # first
  - b
  - c # third
  - d
ports: [80, 443]
"""


def row(page: Page, key: str) -> Locator:
    return page.get_by_role("row").filter(has=page.get_by_title(key, exact=True))


def finish(page: Page, node: NodeProcess, namespace: str, action: str = "Publish", name: str = "a.yaml") -> str:
    """Publish from the open dialog, and return the content."""
    button(page, action).click()
    expect(page.get_by_role("dialog")).to_have_count(0)
    return str(published(node, namespace, name)["content"])


def test_switch_stays_a_boolean_and_a_text_is_marked(node: NodeProcess, open_view: OpenView) -> None:
    page, namespace = open_keys(node, open_view, CONTENT)
    expect(row(page, "pool")).to_contain_text(re.compile("Number.*never above 50"))
    expect(row(page, "cache").locator(".tag")).to_have_text("Text")
    switch = page.get_by_role("switch")
    expect(switch).to_have_accessible_name("Value of debug")
    expect(switch).to_be_checked()
    switch.press("Space")
    switch.press("Space")
    expect(button(page, "Review and publish")).to_be_disabled()
    switch.press("Space")
    expect(switch).not_to_be_checked()
    button(page, "Edit cache").click()
    page.get_by_label("Type").select_option("Boolean")
    button(page, "Add to the draft").click()
    expect(switch).to_have_count(2)
    assert accessibility_errors(page) == []
    review(page)
    read = yaml.safe_load(finish(page, node, namespace))
    assert (read["debug"], read["cache"]) == (False, False)


def test_list_is_edited_by_item_and_keeps_its_comments(node: NodeProcess, open_view: OpenView) -> None:
    page, namespace = open_keys(node, open_view, CONTENT, is_small=True)
    button(page, "Edit hosts").click()
    page.get_by_label("Item 2", exact=True).fill("b, 2")
    button(page, "Remove item 4").click()
    button(page, "Add item").press("Enter")
    expect(page.get_by_label("Item 5", exact=True)).to_be_focused()
    page.keyboard.type("e")
    assert accessibility_errors(page) == []
    assert is_within_the_screen(page)
    button(page, "Add to the draft").click()
    button(page, "Edit ports").click()
    for number, port in enumerate(("443", "80"), 1):
        page.get_by_label(f"Item {number}", exact=True).fill(port)
    button(page, "Add to the draft").click()
    review(page)
    content = finish(page, node, namespace)
    assert yaml.safe_load(content) == yaml.safe_load(CONTENT) | {"hosts": ["a", "b, 2", "c", "e"], "ports": [443, 80]}
    assert re.findall("- .*#.*", content) == ["- a # first", "- c # third"]


def test_changed_item_keeps_its_own_comment(node: NodeProcess, open_view: OpenView) -> None:
    page, namespace = open_keys(node, open_view, CONTENT)
    button(page, "Edit hosts").click()
    page.get_by_label("Item 3", exact=True).fill("z")
    button(page, "Add to the draft").click()
    review(page)
    assert finish(page, node, namespace) == CONTENT.replace("- c", "- z")


def test_items_beside_a_secret_are_edited(node: NodeProcess, open_view: OpenView) -> None:
    content = "users:\n  - name: a\n    password: hunter1\n  - name: b\n    password: hunter2\n"
    page, namespace = open_keys(node, open_view, content)
    button(page, "Edit users").click()
    first = page.get_by_label("Item 1", exact=True)
    first.fill(first.input_value().replace('"a"', '"z"'))
    expect(page.get_by_role("alert")).to_contain_text("is a mask")
    expect(button(page, "Add to the draft")).to_be_disabled()
    button(page, "Remove item 1").click()
    button(page, "Add item").click()
    page.get_by_label("Item 3", exact=True).fill('{"name": "c"}')
    button(page, "Add to the draft").click()
    expect(review(page)).not_to_contain_text("hunter")
    wanted = [{"name": "b", "password": "hunter2"}, {"name": "c"}]
    assert yaml.safe_load(finish(page, node, namespace)) == {"users": wanted}


def test_items_follow_a_list_that_a_colleague_changes(node: NodeProcess, open_view: OpenView) -> None:
    page, namespace = open_keys(node, open_view, CONTENT)
    button(page, "Edit hosts").click()
    button(page, "Remove item 2").click()
    button(page, "Add to the draft").click()
    publish(node, namespace, "a.yaml", CONTENT.replace("hosts:\n", "hosts:\n  - z\n"))
    review(page)
    expect(page.get_by_role("alert")).to_contain_text("someone else has changed hosts")
    review(page)
    assert yaml.safe_load(finish(page, node, namespace))["hosts"] == ["z", "a", "c", "d"]


def test_lost_digits_are_asked_and_the_text_is_offered(node: NodeProcess, open_view: OpenView) -> None:
    page, namespace = open_keys(node, open_view, CONTENT)
    page.get_by_label("Value of ratio").fill("0.12345678901234567891")
    expect(review(page)).to_contain_text("will read ratio as a number with other digits")
    expect(button(page, "Cancel")).to_be_focused()
    expect(button(page, "Publish")).to_have_count(0)
    assert accessibility_errors(page) == []
    button(page, "Store as text").press("Enter")
    expect(page.get_by_role("region", name="Difference")).to_be_focused()
    assert published(node, namespace, "a.yaml")["content"] == CONTENT
    assert yaml.safe_load(finish(page, node, namespace))["ratio"] == "0.12345678901234567891"


def test_change_of_a_type_is_asked_in_chinese(node: NodeProcess, open_view: OpenView) -> None:
    page, _ = open_keys(node, open_view, CONTENT)
    button(page, "切换到中文").click()
    page.get_by_label("pool 的值").fill("1O")
    page.get_by_label("cache 的值").fill("true")
    button(page, "检查并发布").click()
    for question in ("pool 的类型将从数字变为文本。", "cache 看起来是布尔值，但应用将得到文本。"):
        expect(page.get_by_role("dialog")).to_contain_text(question)
    button(page, "存为布尔值").click()
    expect(button(page, "存为布尔值")).to_have_count(0)
    page.get_by_label("定时发布").check()
    page.locator("input[type=datetime-local]").fill(f"{datetime.now() + timedelta(days=3):%Y-%m-%dT%H:%M}")
    page.get_by_label("变更说明").fill("at night")
    page.get_by_role("button", name="仍然").click()
    expect(page.locator(".toast.warn")).to_contain_text("cache 的类型将从文本变为布尔值。")
    expect(page.locator("pre .added")).to_have_text(["+cache: true", "+pool: 1O"])


@pytest.mark.parametrize(("is_exact", "wanted"), [(False, {"min-idle": 7}), (True, {"minIdle": 7})])
def test_other_spelling_of_a_name_is_asked(
    node: NodeProcess, open_view: OpenView, is_exact: bool, wanted: dict[str, int]
) -> None:
    page, namespace = open_keys(node, open_view, CONTENT)
    button(page, "Add key").click()
    page.get_by_label("Key", exact=True).fill("minIdle")
    page.get_by_label("Value", exact=True).fill("7")
    button(page, "Add to the draft").click()
    expect(review(page)).to_contain_text("so min-idle is changed")
    if is_exact:
        button(page, "Add it as a key of its own").click()
    content = finish(page, node, namespace, "Publish" if is_exact else "Publish anyway")
    assert yaml.safe_load(content) == yaml.safe_load(CONTENT) | wanted


def test_toml_has_switches_and_items(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("keys")
    publish(node, namespace, "a.toml", '[db]\ndebug = true # loud\nhosts = ["a"]\n', type="toml")
    page = open_view(f"keys?namespace={namespace}&group=G&name=a.toml")
    expect(row(page, "db.debug")).to_contain_text("loud")
    page.get_by_role("switch").click()
    button(page, "Edit db.hosts").click()
    button(page, "Add item").click()
    page.get_by_label("Item 2", exact=True).fill("b")
    button(page, "Add to the draft").click()
    review(page)
    assert tomllib.loads(finish(page, node, namespace, name="a.toml")) == {"db": {"debug": False, "hosts": ["a", "b"]}}


@pytest.mark.parametrize("type", ["env", "properties"])
def test_switch_without_types_keeps_its_spelling(node: NodeProcess, open_view: OpenView, type: str) -> None:
    namespace, name = phrases.unique("keys"), f"a.{type}"
    publish(node, namespace, name, "DEBUG=True\nPORT=80\n", type="text")
    page = open_view(f"keys?namespace={namespace}&group=G&name={name}")
    page.get_by_role("switch").click()
    review(page)
    assert finish(page, node, namespace, name=name) == "DEBUG=False\nPORT=80\n"


def test_console_knows_the_formats_and_warnings_of_the_node() -> None:
    (formats,) = re.findall(r"const KEYED = (.*);", FILES[SOURCES / "api" / "formats.ts"])
    assert set(re.findall(r"\w+", formats)) == set(KEYED_FORMATS)
    codes = re.findall(r'^  "([\w-]+)": ', FILES[SOURCES / "views" / "keys" / "texts.ts"], re.MULTILINE)
    assert {*codes, "meeting", "other"} == set(get_args(WarningCode))  # those two keep the text of the node
