"""A dialog writes what it has shown. Each test changes the data between a dialog and its confirmation."""

import json
import zipfile
from collections.abc import Callable, Iterator
from datetime import datetime, timedelta
from pathlib import Path

import pytest
from playwright.sync_api import Locator, Page, Route, expect

from console.conftest import OpenView, accessibility_errors
from console.test_configs import publish, published
from console.test_key_table import button, review
from console.test_meetings import CONTENT, NAME, SLOWLY, edit
from console.test_replace import preview
from console.test_review import log_in
from features.config.wire.test_console_configs import md5
from nacos_core import BlockingClient, connect
from support.accounts import Accounts
from support.node_process import NodeProcess
from support.reviews import PROTECTION, REQUEST, User
from support.wire import phrases
from support.wire.client import GrpcConnection

FORECAST = "**/console/forecast/**"
CHANGED = "Something has changed since this dialog opened"
FIX = "pool: 5\nlevel: 1\nfix: true\n"


@pytest.fixture
def namespace() -> str:
    return phrases.unique("writes")


@pytest.fixture
def client(node: NodeProcess, namespace: str) -> Iterator[BlockingClient]:
    with connect(node.address, namespace=namespace) as connected:
        connected.namespaces.create(namespace)
        connected.config.set(NAME, CONTENT, group="G", type="yaml")
        yield connected


@pytest.fixture
def content(node: NodeProcess, namespace: str) -> Callable[[], str]:
    return lambda: published(node, namespace, NAME)["content"]


def ask(page: Page, name: str) -> Locator:
    """Press a button, and return its dialog once that has its forecast."""
    with page.expect_response(FORECAST):
        button(page, name).click()
    return page.get_by_role("dialog").last


def press(dialog: Locator, name: str) -> None:
    dialog.get_by_role("button", name=name, exact=True).click()


def write_archive(path: Path, contents: dict[str, str]) -> Path:
    with zipfile.ZipFile(path / "a.zip", "w") as archive:
        for name, text in contents.items():
            archive.writestr(f"G/{name}", text)
    return path / "a.zip"


def test_removal_and_restore_wait_for_a_second_look(node, client, namespace, content, open_view):
    page = open_view(f"config?namespace={namespace}&group=G&name={NAME}")
    dialog = ask(page, "Delete")
    publish(node, namespace, NAME, "pool: 6\n")
    press(dialog, "Delete")
    expect(dialog).to_contain_text(CHANGED)
    expect(dialog).to_contain_text(f"has changed {NAME} since")
    expect(dialog.get_by_label("Published now")).to_contain_text("pool: 6")
    assert content() == "pool: 6\n"

    page.goto(f"http://{node.address}/nacos/ui/versions?namespace={namespace}&group=G&name={NAME}&md5={md5(CONTENT)}")
    page.get_by_label("Compare with").select_option(index=2)
    page.locator("nav[aria-label=Versions] a").first.click()  # the version with which it compares
    expect(page.get_by_text("pool: 6")).to_be_visible()
    expect(page.get_by_text("The contents are equal")).to_have_count(0)
    page.locator("nav[aria-label=Versions] a").last.click()
    dialog = ask(page, "Restore this version")
    publish(node, namespace, NAME, FIX)
    press(dialog, "Publish")
    expect(dialog).to_contain_text(CHANGED)
    expect(dialog.get_by_label("Published now")).to_contain_text("fix: true")
    assert content() == FIX
    press(dialog, "Publish")
    expect(dialog).to_have_count(0)
    assert content() == CONTENT


def test_import_spares_the_fix_of_a_colleague(node, client, namespace, content, open_view, tmp_path):
    page = open_view(f"transfer?namespace={namespace}")
    with page.expect_response(FORECAST):
        page.locator("input[type=file]").set_input_files(write_archive(tmp_path, {NAME: CONTENT, "b.yaml": "b: 1\n"}))
    dialog = ask(page, "Import 1 configuration")
    expect(dialog).to_contain_text("New: 1. Replaced: 0")
    publish(node, namespace, NAME, FIX)
    press(dialog, "Import")
    expect(dialog).to_contain_text(f"This also replaces {NAME}")
    assert (content(), accessibility_errors(page)) == (FIX, [])
    publish(node, namespace, NAME, CONTENT)
    press(dialog, "Import")
    expect(dialog).to_contain_text("New: 1. Replaced: 0")
    press(dialog, "Import")
    expect(page.get_by_text("Imported: 1,")).to_be_visible()
    expect(button(page, "Export 2 configurations")).to_be_visible()


def test_import_of_templates_links_to_the_missing_value(node, client, namespace, open_view, tmp_path):
    client.values.set("host", "db1")
    client.config.set("t.yaml", "host: ${{ host }}\n", group="G", values=True)
    page = open_view(f"transfer?namespace={namespace}")
    with page.expect_download() as download:
        button(page, "Export 2 configurations").click()
    download.value.save_as(tmp_path / "a.zip")
    client.namespaces.create(target := phrases.unique("target"))
    page.goto(f"http://{node.address}/nacos/ui/transfer?namespace={target}")
    page.locator("input[type=file]").set_input_files(tmp_path / "a.zip")
    expect(page.get_by_role("link", name="Create host")).to_be_visible()
    expect(page.get_by_role("button", name="Import ")).to_be_disabled()
    expect(page.locator("main")).not_to_contain_text("nacos-core value")


def test_take_back_names_the_deletion_and_stops_at_a_change(node, client, namespace, content, open_view):
    (created,) = client.changes.list(namespace=namespace)
    page = open_view(f"change?id={created.change_id}")
    dialog = ask(page, "Take back")
    expect(dialog).to_contain_text(f"This deletes {NAME}. Clients lose it at once.")
    publish(node, namespace, NAME, FIX)
    press(dialog, "Take back")
    expect(dialog).to_contain_text("Somebody has changed this in the meantime")
    expect(dialog.get_by_role("button", name="Take back")).to_be_disabled()
    assert content() == FIX


def test_replace_ends_its_preview_and_finds_values(node, client, namespace, content, open_view):
    client.values.set("db.host", "old-db")
    client.values.set("db.password", "hunter2", secret=True)
    client.config.set("t.yaml", "host: ${{ db.host }}\n", group="G", values=True)
    publish(node, namespace, NAME, "host: old-db\nlogin: plain\n")
    page = open_view(f"replace?namespace={namespace}")
    preview(page, "old-db", "")
    expect(page.get_by_text("2 matches in 1 configuration and 1 value")).to_be_visible()
    page.get_by_label("Replace with").fill("new-db")
    expect(button(page, "Publish changes")).to_have_count(0)
    page.keyboard.press("Enter")
    press(ask(page, "Publish changes"), "Publish changes")
    expect(page.get_by_text("Configurations changed")).to_be_visible()
    assert client.config.get("t.yaml", group="G").content == "host: new-db\n"
    preview(page, "plain", "${{ db.password }}")
    press(ask(page, "Publish changes"), "Publish changes")
    expect(page.get_by_role("dialog")).to_have_count(0)
    assert "hunter2" in client.config.get(NAME, group="G").content


def test_references_in_keys_make_a_template(node, client, namespace, open_view):
    client.values.set("db.password", "hunter2", secret=True)
    client.values.set("db.host", "db1")
    publish(node, namespace, NAME, "password: hunter1 # db\nhost: x\n")
    page = open_view(f"keys?namespace={namespace}&group=G&name={NAME}")
    page.get_by_label("Value of password").fill("${{ db.pasword }}")
    review(page)
    expect(page.get_by_role("link", name="Create db.pasword")).to_be_visible()
    for key in ("password", "host"):
        page.get_by_label(f"Value of {key}").fill(f"${{{{ db.{key} }}}}")
        dialog = review(page)
        expect(dialog).to_contain_text("the configuration is a template")
        press(dialog, "Publish")
        expect(dialog).to_have_count(0)
    served = client.config.get(NAME, group="G").content
    assert served.replace('"', "").replace("'", "") == "password: hunter2 # db\nhost: db1\n"


def test_list_of_an_env_file_is_edited_by_item(node, namespace, open_view):
    publish(node, namespace, "a.env", 'HOSTS=\'["a","b"]\'\n', type="env")
    page = open_view(f"keys?namespace={namespace}&group=G&name=a.env")
    button(page, "Edit HOSTS").click()
    page.get_by_label("Item 2", exact=True).fill("c")
    page.get_by_role("dialog").locator("footer .primary").click()
    press(review(page), "Publish")
    expect(page.get_by_text("a.env is published")).to_be_visible()
    assert json.loads(published(node, namespace, "a.env")["content"].strip()[7:-1]) == ["a", "c"]


def test_value_and_copied_keys_show_the_new_state(node, client, namespace, content, open_view):
    client.values.set("host", "db1")
    page = open_view(f"value?namespace={namespace}&name=host")
    dialog = ask(page, "Change")
    with page.expect_response(FORECAST):
        dialog.get_by_label("New text").fill("mine")
    client.values.set("host", "theirs")
    press(dialog, "Change")
    expect(dialog).to_contain_text("Its text is now: theirs")
    press(dialog, "Change anyway")
    expect(page.get_by_text("host is saved")).to_be_visible()

    client.namespaces.create(source := phrases.unique("source"))
    publish(node, source, NAME, "pool: 5\n# why\nsize: 2 # MiB\n")
    page.goto(f"http://{node.address}/nacos/ui/compare?namespace={source}&with={namespace}")
    page.get_by_role("link", name=NAME).click()
    for key in ("size", "level"):
        page.get_by_role("checkbox", name=key).check()
    dialog = ask(page, f"Copy 2 keys to {namespace}")
    expect(dialog).to_contain_text(f"This removes level from {namespace}")
    publish(node, namespace, NAME, FIX)
    press(dialog, "Copy")
    expect(dialog).to_contain_text("fix: true")
    assert content() == FIX
    press(dialog, "Copy")
    expect(page.get_by_text("Copied: 2")).to_be_visible()
    assert sorted(content().splitlines()) == ["# why", "fix: true", "pool: 5", "size: 2 # MiB"]


def test_gray_dialogs_name_the_rollout_and_a_colleague(node, client, namespace, content, open_view):
    id = client.config.set(NAME, "pool: 30\nlevel: 1\n", group="G", steps=SLOWLY).id
    page = open_view(f"releases?namespace={namespace}&group=G&name={NAME}&edit=*")
    dialog = ask(page, "Review and publish")
    expect(dialog).to_contain_text(f"Clients of this gray release will not get {id}")
    client.changes.undo(id)
    publish(node, namespace, NAME, "pool: 7\n", grayPercent="5")
    press(dialog, "Publish")
    expect(dialog).to_contain_text(CHANGED)
    page.keyboard.press("Escape")
    button(page, "Cancel").click()
    for number, action in enumerate(("Release to all", "End"), 8):
        page.reload()
        dialog = ask(page, action)
        publish(node, namespace, NAME, f"pool: {number}\n", grayPercent="5")
        press(dialog, action)
        expect(dialog).to_contain_text(f"pool: {number}" if number == 8 else "Somebody has changed this")
    assert (content(), len(list(client.gray.list(NAME, group="G")))) == (CONTENT, 1)


def test_lock_of_the_next_holder_stays(node: NodeProcess, open_view: OpenView) -> None:
    key = phrases.unique("report")
    with GrpcConnection(node.grpc_port) as connection:
        connection.set_up()

        def operate(owner: str, operation: str) -> None:
            lock = {"key": key, "lockType": "REENTRANT", "owner": owner, "expiredTime": 600_000}
            connection.call("LockOperationRequest", {"lockInstance": lock, "lockOperationEnum": operation})

        operate("worker:a", "ACQUIRE")
        page = open_view(f"locks?key={key}")
        dialog = ask(page, f"Release {key}")
        operate("worker:a", "RELEASE")
        operate("worker:b", "ACQUIRE")
        press(dialog, "Release")
        expect(dialog).to_contain_text("The holder has changed")
        press(dialog, "Cancel")
        expect(page.get_by_role("cell", name="worker:b")).to_be_visible()


def test_mcp_versions_and_latest_stay(node: NodeProcess, namespace: str, open_view: OpenView) -> None:
    user, path = User(node.port, ""), "/nacos/v3/admin/ai/resources"
    key = {"namespaceId": namespace, "resourceType": "mcp", "name": "files"}
    page = open_view(f"ai?namespace={namespace}")
    dialog = page.get_by_role("dialog")
    button(page, "Register server").click()
    dialog.get_by_label("Name").fill("files")
    dialog.get_by_label("Protocol").select_option("stdio")
    dialog.get_by_label("Command").fill('npx -y fs "/my docs"')
    page.keyboard.press("Enter")
    expect(dialog).to_have_count(0)
    for version, is_latest in (("1.1.0", True), ("1.0.1", False)):
        page.get_by_label("Version", exact=True).select_option("1.0.0")
        expect(page.get_by_label("Version", exact=True)).to_have_value("1.0.0")
        page.reload()
        button(page, "Change").click()
        expect(dialog.get_by_label("Make it the latest")).to_be_checked(checked=is_latest)
        dialog.get_by_label("Version", exact=True).fill("1.0.0" if is_latest else "1.1.0")
        expect(dialog).to_contain_text("exists, and never changes")
        expect(button(page, "Publish")).to_be_disabled()
        dialog.get_by_label("Version", exact=True).fill(version)
        press(dialog, "Publish")
        expect(dialog).to_have_count(0)
        expect(page.get_by_label("Version", exact=True)).to_have_value(version)
    assert user.do("GET", path, **key)["latest"] == "1.1.0"
    assert '["-y","fs","/my docs"]' in json.dumps(user.do("GET", f"{path}/version", **key)).replace("\\", "")

    dialog = ask(page, "Delete version")
    user.do("PUT", path, **key, labels='{"stable": "1.0.1"}')
    press(dialog, "Delete")
    expect(dialog).to_contain_text("Somebody has changed this")
    assert len(user.do("GET", path, **key)["versions"]) == 3

    page.goto(f"http://{node.address}/nacos/ui/ai?namespace={namespace}")
    button(page, "Register server").click()
    dialog.get_by_label("Name").fill("remote")
    dialog.get_by_label("Address").fill("https://mcp.example/api")
    press(dialog, "Register")
    expect(page.get_by_text("https://mcp.example:443/api")).to_be_visible()


def test_approval_names_what_it_outdates(guarded: NodeProcess, accounts: Accounts, open_view: OpenView) -> None:
    namespace, names = phrases.unique("prod"), [phrases.unique(each) for each in ("ann", "bob")]
    ann, bob = (User(guarded.port, accounts.add(each, **{namespace: "rw"})) for each in names)
    admin = User(guarded.port, accounts.token)
    admin.publish("port: 1\n", namespaceId=namespace)
    admin.do("PUT", PROTECTION, namespaceId=namespace)
    now = ann.request("port: 2\n", namespaceId=namespace)
    page = open_view(f"review?id={now}", guarded)
    log_in(page, names[1])
    dialog = ask(page, "Approve")
    at_ms = int((datetime.now() + timedelta(days=1)).timestamp() * 1000)
    later = bob.request("port: 3\n", namespaceId=namespace, reviewAt=at_ms, casMd5=md5("port: 1\n"))
    assert ann.approve(later).status == 200
    press(dialog, "Approve")
    expect(dialog).to_contain_text(f"This change outdates {ann.show(later)['request']['changeId']}")
    assert ann.state(now) == "open"
    press(dialog, "Approve anyway")
    expect(dialog).to_have_count(0)

    page.goto(f"http://{guarded.address}/nacos/ui/review?id={later}")
    expect(page.get_by_text("Withdraw it, and make the change again")).to_be_visible()
    expect(button(page, "Renew")).to_be_disabled()
    button(page, "Set time").click()
    page.get_by_label("Apply at").fill("2020-01-01T10:00")
    expect(dialog).to_contain_text("Choose a time in the future")
    expect(dialog.get_by_role("button", name="Set time")).to_be_disabled()
    bob.do("POST", f"{REQUEST}/withdraw", id=later)


def test_restricted_user_gets_reviews_and_refusals(guarded, accounts, open_view, tmp_path):
    namespace, ann, admin = phrases.unique("prod"), phrases.unique("ann"), User(guarded.port, accounts.token)
    admin.do("POST", "/nacos/v3/admin/core/namespace", namespaceId=namespace, namespaceName=namespace)
    accounts.add(ann, **{namespace: "r"})
    accounts.permit(ann, f"{namespace}:G:*", "w")
    for group in ("G", "OTHER"):
        admin.publish("port: 1\n", namespaceId=namespace, groupName=group)
    admin.do("PUT", PROTECTION, namespaceId=namespace)
    page = open_view(f"config?namespace={namespace}&group=OTHER&name={NAME}", guarded)
    log_in(page, ann)
    dialog = ask(page, "Delete")
    expect(dialog).to_contain_text("You lack the permission for this")
    expect(dialog.get_by_role("button", name="Delete")).to_be_disabled()

    def request_review(view: str, prepare: Callable[[], object], action: str) -> None:
        page.goto(f"http://{guarded.address}/nacos/ui/{view}&namespace={namespace}")
        prepare()
        button(page, action).click()
        expect(dialog).to_contain_text("This namespace is protected")
        dialog.get_by_label("Reason").fill(view)
        press(dialog, "Request review")
        expect(page.get_by_text("It waits for the approval of a second person.")).to_be_visible()
        press(ask(page, "Withdraw"), "Withdraw")
        expect(dialog).to_have_count(0)

    where, archive = f"group=G&name={NAME}", write_archive(tmp_path, {"b.yaml": "b: 1\n"})
    request_review(f"keys?{where}", lambda: page.get_by_label("Value of port").fill("2"), "Review and publish")
    request_review(f"releases?{where}&edit=*", lambda: None, "Review and publish")
    request_review("transfer?", lambda: page.locator("[type=file]").set_input_files(archive), "Import 1 configuration")
    assert admin.content(namespaceId=namespace) == "port: 1\n"


@pytest.mark.parametrize("has_arrived", [False, True])
def test_cut_during_a_save_loses_nothing(client, namespace, content, open_view, has_arrived):
    def cut(route: Route) -> None:
        if has_arrived:
            route.fetch()
        route.abort()

    page = edit(open_view, namespace, "7")
    page.route("**/v3/console/cs/config", cut, times=4)  # also the retries
    button(page, "Publish").click()
    expect(page.get_by_role("dialog")).to_contain_text("the change may have been made or not")
    assert (content() != CONTENT) == has_arrived
    if not has_arrived:  # the error of a cancelled dialog goes with it
        page.keyboard.press("Escape")
        expect(page.locator(".toast.error")).to_have_count(0)
        review(page)
    button(page, "Publish").click()
    expect(page.get_by_text(f"{NAME} is published")).to_be_visible()
    assert (content(), len(list(client.changes.list(namespace=namespace)))) == ("pool: 57\nlevel: 1\n", 2)


def test_save_whose_answer_is_lost_is_retried_and_applied_once(client, namespace, content, open_view):
    def lose_answer(route: Route) -> None:
        route.fetch()
        client.config.publish(NAME, FIX, group="G")
        route.abort()

    page = edit(open_view, namespace, "7")
    page.route("**/v3/console/cs/config", lose_answer, times=1)
    button(page, "Publish").click()
    expect(page.get_by_text(f"{NAME} is published")).to_be_visible()
    assert (content(), len(list(client.changes.list(namespace=namespace)))) == (FIX, 3)


def test_change_shows_its_forced_codes(client, namespace, content, open_view):
    made = client.config.set(NAME, "pool: [1\nlevel: 1\n", group="G", force=["invalid-syntax"])
    for view in (f"changes?namespace={namespace}", f"change?id={made.id}"):
        page = open_view(view)
        expect(page.get_by_text("Forced: invalid-syntax")).to_be_visible()
        assert accessibility_errors(page) == []
