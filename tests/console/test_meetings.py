"""Dialogs show the forecast of the node before a write, and its receipt afterwards."""

import zipfile
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import TYPE_CHECKING

import pytest
from playwright.sync_api import Locator, Page, expect

from console.conftest import OpenView, accessibility_errors
from console.test_configs import publish, published
from console.test_key_table import button, review
from console.test_replace import preview
from features.config.wire.test_console_configs import md5
from nacos_core import BlockingClient, Steps, connect
from support.wire import phrases

if TYPE_CHECKING:
    from support.node_process import NodeProcess

NAME, CONTENT = "a.yaml", "pool: 5\nlevel: 1\n"
SLOWLY = Steps([50, 100], pause_seconds=3600)


@pytest.fixture
def namespace() -> str:
    return phrases.unique("meets")


@pytest.fixture
def client(node: NodeProcess, namespace: str) -> Iterator[BlockingClient]:
    with connect(node.address, namespace=namespace) as connected:
        connected.namespaces.create(namespace)
        connected.config.set(NAME, CONTENT, group="G", type="yaml")
        yield connected
        for each in list(connected.changes.list(namespace=namespace, open_only=True)):  # the tests share the node
            (connected.changes.undo if each.rollout_id else connected.changes.withdraw)(each.change_id)


def schedule(client: BlockingClient, hours: int = 24) -> str:
    at = datetime.now(UTC) + timedelta(hours=hours)
    return client.keys.set(NAME, "pool", 30, group="G", at=at, message="tonight").id


def edit(open_view: OpenView, namespace: str, typed: str) -> Page:
    """Add a text to the value of `pool`, and open the dialog."""
    page = open_view(f"config?namespace={namespace}&group=G&name={NAME}")
    page.get_by_label("Content", exact=True).click()
    page.keyboard.press("Control+Home")
    page.keyboard.press("End")
    page.keyboard.type(typed)
    review(page)
    return page


def receipt(page: Page) -> Locator:
    return page.locator(".toast").filter(has_text="About your change")


def test_editor_names_the_schedule_before_and_after(
    client: BlockingClient, namespace: str, open_view: OpenView
) -> None:
    id = schedule(client)
    page = edit(open_view, namespace, "7")
    dialog = page.get_by_role("dialog")
    expect(dialog).to_contain_text(f"This change outdates {id}")
    assert accessibility_errors(page) == []
    with page.context.expect_page() as opened:
        dialog.get_by_role("link", name=id).click()
    expect(opened.value.get_by_text("tonight")).to_be_visible()
    button(page, "Publish anyway").click()
    expect(receipt(page)).to_contain_text(f"This change outdates {id}")
    assert accessibility_errors(page) == []


def test_change_that_opens_meanwhile_needs_a_second_click(
    node: NodeProcess, client: BlockingClient, namespace: str, open_view: OpenView
) -> None:
    page = open_view(f"config?namespace={namespace}&group=G&name={NAME}")
    with page.expect_response("**/console/forecast/**"):
        button(page, "Delete").click()
    id = client.config.set(NAME, "pool: 30\nlevel: 1\n", group="G", steps=SLOWLY).id
    dialog = page.get_by_role("dialog")
    dialog.get_by_role("button", name="Delete").click()
    expect(dialog).to_contain_text("Something has changed since this dialog opened")
    expect(dialog).to_contain_text(f"This change aborts the rollout {id}")
    assert published(node, namespace, NAME)["content"] == CONTENT
    dialog.get_by_role("button", name="Delete").click()
    expect(receipt(page)).to_contain_text(f"This change aborts the rollout {id}")


def test_editor_offers_the_abort_of_a_rollout(client: BlockingClient, namespace: str, open_view: OpenView) -> None:
    id = client.config.set(NAME, "pool: 30\nlevel: 1\n", group="G", steps=SLOWLY).id
    page = edit(open_view, namespace, "7")
    expect(page.get_by_role("dialog")).to_contain_text(f"{id} rolls out {NAME}, which cannot be changed until then")
    expect(button(page, "Publish")).to_be_disabled()
    button(page, "Abort the rollout").click()
    page.get_by_role("dialog", name=id).get_by_role("button", name="Abort the rollout").click()
    button(page, "Publish").click()
    expect(page.get_by_text(f"{NAME} is published")).to_be_visible()


@pytest.mark.parametrize("way", ["promotion", "copy", "replacement"])
def test_bulk_dialogs_announce_their_refusal_during_a_rollout(
    node: NodeProcess, client: BlockingClient, namespace: str, open_view: OpenView, way: str
) -> None:
    id = client.config.set(NAME, "pool: 30\nlevel: 1\n", group="G", steps=SLOWLY).id
    source = phrases.unique("source")
    client.namespaces.create(source)
    publish(node, source, NAME, CONTENT + "more: 1\n")
    page = open_view(
        f"replace?namespace={namespace}" if way == "replacement" else f"compare?namespace={source}&with={namespace}"
    )
    if way == "replacement":
        preview(page, "level", "grade")
        button(page, "Publish changes").click()
    elif way == "copy":
        page.get_by_label("Select all loaded rows").check()
        button(page, f"Copy to {namespace}").click()
    else:
        page.get_by_role("link", name=NAME).click()
        button(page, "Select the missing keys").click()
        button(page, f"Copy 1 key to {namespace}").click()
    dialog = page.get_by_role("dialog").last
    expect(dialog).to_contain_text(f"{id} rolls out {NAME}")
    expect(dialog).not_to_contain_text("aborts the rollout")
    expect(dialog.get_by_role("button").last).to_be_disabled()
    expect(dialog.get_by_role("link", name=f"Show {id}")).to_be_visible()


def test_forecast_of_keys_follows_the_chosen_time(client: BlockingClient, namespace: str, open_view: OpenView) -> None:
    id = schedule(client)
    page = open_view(f"keys?namespace={namespace}&group=G&name={NAME}")
    page.get_by_label("Value of level").fill("2")
    dialog = review(page)
    expect(dialog.locator(".meetings")).to_contain_text(f"{id} still changes its keys")
    page.get_by_label("At a time").check()
    page.get_by_label("Apply at").fill(f"{datetime.now() + timedelta(days=5):%Y-%m-%dT%H:%M}")
    expect(dialog.locator(".meetings")).to_contain_text(f"This change builds on {id}")
    page.get_by_label("Reason").fill("later")
    button(page, "Schedule").click()
    expect(receipt(page)).to_contain_text(f"This change builds on {id}")


def test_rollout_that_overtakes_a_value_is_aborted(client: BlockingClient, namespace: str, open_view: OpenView) -> None:
    client.values.set("host", "db1")
    client.config.set(NAME, "host: ${{ host }}\nlevel: 1\n", group="G", values=True)
    id = client.values.set("host", "db2", steps=SLOWLY).id
    page = open_view(f"value?namespace={namespace}&name=host")
    button(page, "Change").click()
    expect(page.get_by_role("dialog")).to_contain_text(f"The rollout {id} goes on, and will replace this version")
    assert accessibility_errors(page) == []
    button(page, "Abort the rollout").click()
    page.get_by_role("dialog", name=id).get_by_role("button", name="Abort the rollout").click()
    expect(page.locator(".meetings")).to_have_count(0)
    assert [each.state for each in client.changes.list(namespace=namespace) if each.change_id == id] == ["aborted"]


def test_undo_and_rollback_name_the_schedule_they_revive(
    client: BlockingClient, namespace: str, open_view: OpenView
) -> None:
    id = schedule(client)
    early = client.keys.set(NAME, "pool", 7, group="G", force=True).id
    page = open_view(f"change?id={early}")
    button(page, "Take back").click()
    expect(page.get_by_role("dialog")).to_contain_text(f"{id} becomes valid again")
    page = open_view(f"versions?namespace={namespace}&group=G&name={NAME}&md5={md5(CONTENT)}")
    button(page, "Restore this version").click()
    expect(page.get_by_role("dialog")).to_contain_text(f"{id} becomes valid again")


def test_promotion_names_all_but_its_own_release(client: BlockingClient, namespace: str, open_view: OpenView) -> None:
    id = schedule(client)
    client.gray.start(NAME, "pool: 9\nlevel: 1\n", group="G", percent=5)
    page = open_view(f"releases?namespace={namespace}&group=G&name={NAME}")
    page.evaluate("localStorage.setItem('language', 'zh')")
    page.reload()
    button(page, "全量发布").click()
    expect(page.locator(".meetings li")).to_have_text(
        [f"{namespace} / G / {NAME}: 此更改会使 {id} 过期，它将不会生效。"]
    )


def test_import_names_the_open_changes_that_it_ends(
    client: BlockingClient, namespace: str, open_view: OpenView, tmp_path: Path
) -> None:
    scheduled = schedule(client)
    client.config.set("b.yaml", CONTENT, group="G")
    rollout = client.config.set("b.yaml", "pool: 30\nlevel: 1\n", group="G", steps=SLOWLY).id
    with zipfile.ZipFile(tmp_path / "a.zip", "w") as archive:
        for name in (NAME, "b.yaml", "new.json"):
            archive.writestr(f"G/{name}", '{"pool": 8}')
    page = open_view(f"transfer?namespace={namespace}")
    page.locator("input[type=file]").set_input_files(tmp_path / "a.zip")
    button(page, "Import 3 configurations").click()
    meetings = page.get_by_role("dialog").locator(".meetings li")
    expect(meetings).to_have_count(2)
    foreseen = sorted(meetings.all_inner_texts())
    assert f"This change outdates {scheduled}" in foreseen[0]
    assert f"This change aborts the rollout {rollout}" in foreseen[1]
    assert accessibility_errors(page) == []
    button(page, "Import anyway").click()
    expect(receipt(page)).to_be_visible()
    assert sorted(receipt(page).locator("li").all_inner_texts()) == foreseen
