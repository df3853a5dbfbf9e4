"""Configurations are copied between namespaces, exported and imported in a browser."""

from pathlib import Path
from typing import TYPE_CHECKING

import pytest
from playwright.sync_api import expect

from console.conftest import OpenView, accessibility_errors
from console.test_configs import publish, published
from support.wire import phrases
from support.wire.client import call_http

if TYPE_CHECKING:
    from support.node_process import NodeProcess


def create_namespace(node: NodeProcess, stem: str) -> str:
    name = phrases.unique(stem)
    form = {"customNamespaceId": name, "namespaceName": name}
    assert call_http(node.port, "POST", "/nacos/v3/console/core/namespace", form=form).json["code"] == 0
    return name


def test_differences_between_namespaces_are_copied(node: NodeProcess, open_view: OpenView) -> None:
    here, there = create_namespace(node, "here"), create_namespace(node, "there")
    for namespace, name, content in (
        (here, "new.yaml", "a: 1"),
        (here, "other.yaml", "a: 1"),
        (here, "same.yaml", "a: 1"),
        (there, "other.yaml", "a: 2"),
        (there, "same.yaml", "a: 1"),
        (there, "only.yaml", "a: 1"),
    ):
        publish(node, namespace, name, content)
    publish(node, there, "other.yaml", "a: 2", schema="{}")
    publish(node, there, "other.yaml", "a: 3", grayPercent="5")
    page = open_view(f"compare?namespace={here}")
    page.get_by_label("Other namespace").select_option(there)
    expect(page.get_by_text("3 found")).to_be_visible()
    assert accessibility_errors(page) == []
    page.get_by_label("Select all loaded rows").check()
    page.get_by_role("button", name=f"Copy to {there}").click()
    expect(page.locator("dialog")).to_contain_text("other.yaml: Clients of the gray release percent will not get this")
    expect(page.locator("dialog .copied li")).to_have_text(["new.yamlNew", "other.yamlReplaces the current one"])
    page.get_by_role("button", name="Copy", exact=True).click()
    expect(page.get_by_text("1 found")).to_be_visible()
    assert [published(node, there, name)["content"] for name in ("new.yaml", "other.yaml")] == ["a: 1", "a: 1"]
    assert published(node, there, "other.yaml")["schema"] == "{}"
    page.goto(f"http://{node.address}/nacos/ui/changes?namespace={there}")
    expect(page.get_by_role("listitem").filter(has_text=f"Copy from {here}")).to_contain_text("1 created · 1 changed")


def test_export_is_imported_with_a_preview(node: NodeProcess, open_view: OpenView, tmp_path: Path) -> None:
    origin, target = create_namespace(node, "origin"), create_namespace(node, "target")
    for name in ("a.yaml", "b.yaml", "left-out.json"):
        publish(node, origin, name, "port: 1")
    publish(node, target, "a.yaml", "port: 2")
    publish(node, target, "a.yaml", "port: 3", grayPercent="5")
    page = open_view(f"transfer?namespace={origin}&name=yaml")
    with page.expect_download() as download:
        page.get_by_role("button", name="Export 2 configurations").click()
    archive = tmp_path / "export.zip"
    download.value.save_as(archive)

    page = open_view(f"transfer?namespace={target}")
    page.locator("input[type=file]").set_input_files(archive)
    expect(page.get_by_role("row", name="a.yaml")).to_contain_text("Changed")
    expect(page.get_by_role("row", name="b.yaml")).to_contain_text("New")
    assert accessibility_errors(page) == []
    page.get_by_role("button", name="Compare").click()
    expect(page.locator("dialog")).to_contain_text("In the archive")
    page.keyboard.press("Escape")
    page.get_by_role("button", name="Import 2 configurations").click()
    expect(page.locator("dialog")).to_contain_text("a.yaml: Clients of the gray release percent will not get this")
    expect(page.locator("dialog")).to_contain_text(target)
    page.keyboard.press("Escape")
    page.get_by_label("Existing configurations").select_option("SKIP")
    page.get_by_role("button", name="Import 1 configuration").click()
    page.locator("dialog").get_by_role("button", name="Import", exact=True).click()
    expect(page.get_by_text("Imported: 1, kept: 1")).to_be_visible()
    assert [published(node, target, name)["content"] for name in ("a.yaml", "b.yaml")] == ["port: 2", "port: 1"]


def test_failed_count_is_not_shown_as_zero(node: NodeProcess, open_view: OpenView) -> None:
    page = open_view(f"transfer?namespace={phrases.unique('failing')}")
    expect(page.get_by_role("button", name="Export 0 configurations")).to_be_visible()
    page.route("**/config/search", lambda route: route.fulfill(status=503, body="busy"), times=1)
    page.get_by_label("Name", exact=True).fill("a")
    expect(page.get_by_role("alert")).to_contain_text("busy")
    expect(page.get_by_role("button", name="Export", exact=True)).to_be_disabled()


def test_chosen_keys_are_copied(node: NodeProcess, open_view: OpenView) -> None:
    here, there = create_namespace(node, "here"), create_namespace(node, "there")
    publish(node, here, "a.yaml", "db:\n  host: staging\n  password: hunter1\n  pool: 5\nmax-size: 1\n")
    publish(node, there, "a.yaml", before := "maxSize: 2\ndb:\n  host: prod # ours\n  password: hunter2\n")
    page = open_view(f"compare?namespace={here}&with={there}")
    page.get_by_role("link", name="a.yaml").click()
    expect(page.get_by_label("max-size")).to_be_disabled()
    page.get_by_role("button", name="Select the missing keys").click()
    assert accessibility_errors(page) == []
    page.get_by_role("button", name=f"Copy 1 key to {there}").click()
    expect(page.get_by_role("dialog", name="Copy 1 key")).to_contain_text("pool: 5")
    expect(page.locator("body")).not_to_contain_text("hunter")
    page.get_by_role("button", name="Copy", exact=True).click()
    expect(page.get_by_label("db.pool")).to_have_count(0)
    assert published(node, there, "a.yaml")["content"] == before + "  pool: 5\n"


@pytest.mark.parametrize("type", ["toml", "env"])
def test_keys_of_toml_and_env_are_copied(node: NodeProcess, open_view: OpenView, type: str) -> None:
    here, there, name = create_namespace(node, "here"), create_namespace(node, "there"), f"a.{type}"
    publish(node, here, name, "POOL=5\nLEVEL=1\n", type=type)
    publish(node, there, name, "POOL=9\nLEVEL=2\n", type=type)
    page = open_view(f"compare?namespace={here}&with={there}")
    page.get_by_role("link", name=name).click()
    page.get_by_label("POOL").check()
    page.get_by_role("button", name=f"Copy 1 key to {there}").click()
    page.get_by_role("button", name="Copy", exact=True).click()
    expect(page.get_by_label("POOL")).to_have_count(0)
    assert published(node, there, name)["content"] == "POOL=5\nLEVEL=2\n"


def test_comparison_names_its_direction_and_swaps(node: NodeProcess, open_view: OpenView) -> None:
    here, there = create_namespace(node, "here"), create_namespace(node, "there")
    publish(node, here, "a.yaml", f"hosts: {'host, ' * 100}ours\n")
    publish(node, there, "a.yaml", f"hosts: {'host, ' * 100}theirs\npool: 5\n")
    page = open_view(f"compare?namespace={here}&with={there}")
    page.get_by_role("link", name="a.yaml").click()
    dialog = page.get_by_role("dialog")
    expect(dialog).to_contain_text(f"Copies go from {here} to {there}.")
    expect(dialog.locator("td code")).to_contain_text(["theirs", "ours"])
    expect(dialog.get_by_role("row").filter(has_text="pool")).to_contain_text("press Swap")
    dialog.get_by_role("link", name="Swap").press("Enter")
    expect(dialog).to_contain_text(f"Copies go from {there} to {here}.")
    expect(dialog.get_by_role("checkbox", name="pool")).to_be_enabled()
    assert accessibility_errors(page) == []
