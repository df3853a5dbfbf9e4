"""A form for an existing object writes nothing over a change that its user has not seen."""

import pytest
from playwright.sync_api import expect

from console.conftest import accessibility_errors
from console.test_accounts import enter
from console.test_services import register
from console.test_writes import CHANGED, press
from support.accounts import ADMINISTRATOR_PASSWORD
from support.wire import phrases
from support.wire.client import call_http

CHECK = {"clusterName": "DEFAULT", "checkPort": 81, "useInstancePort4Check": "false", "healthChecker": '{"type":"TCP"}'}
INSTANCE = {"ip": "127.0.0.1", "port": 80}


def do(node, method, path, **fields):
    answer = call_http(node.port, method, f"/nacos/v3/admin/{path}", fields)
    assert answer.status == 200, answer
    return answer.json["data"]


@pytest.mark.parametrize("kind", ["service", "cluster", "instance"])
def test_metadata_of_a_colleague_is_shown_and_kept(node, open_view, kind):
    key = {"namespaceId": phrases.unique("forms"), "serviceName": "orders"}
    register(node, key["namespaceId"], "orders", INSTANCE["ip"])
    query = "&tab=clusters&cluster=DEFAULT" if kind == "cluster" else ""
    page = open_view(f"service?namespace={key['namespaceId']}&name=orders{query}")
    if kind == "service":
        page.get_by_role("button", name="Settings").click()
    elif kind == "instance":
        page.get_by_role("link", name="127.0.0.1:80").click()
    dialog = page.get_by_role("dialog")
    dialog.get_by_label("Metadata").fill("preserved.heart.beat.interval=abc")
    expect(dialog).to_contain_text("must be a whole number of milliseconds")
    expect(dialog.get_by_role("button", name="Save")).to_be_disabled()
    do(node, "PUT", f"ns/{kind}", **key, **{"cluster": CHECK, "instance": INSTANCE}.get(kind, {}), metadata="theirs=1")
    dialog.get_by_label("Metadata").fill("mine=1")  # its forecast comes after the change
    press(dialog, "Save")
    expect(dialog).to_contain_text(CHANGED)
    expect(dialog).to_contain_text("– → theirs=1")
    expect(dialog.get_by_label("Metadata")).to_have_value("mine=1\ntheirs=1")
    assert accessibility_errors(page) == []
    press(dialog, "Save")
    expect(dialog).to_have_count(0)
    stored = (
        do(node, "GET", "ns/instance", **key, **INSTANCE)
        if kind == "instance"
        else do(node, "GET", "ns/service", **key)
    )
    if kind == "cluster":
        stored = stored["clusterMap"]["DEFAULT"]
        assert (stored["healthChecker"]["type"], stored["healthyCheckPort"]) == ("TCP", 81)
    assert stored["metadata"] == {"mine": "1", "theirs": "1"}


def test_namespace_and_quota_keep_the_fields_of_a_colleague(node, open_view):
    key = {"namespaceId": phrases.unique("forms")}
    do(node, "POST", "core/namespace", **key, namespaceName="old")
    do(node, "POST", "cs/capacity", **key, quota=5)
    page = open_view(f"namespaces?edit={key['namespaceId']}")
    dialog = page.get_by_role("dialog")

    def save(label, text, *theirs, **fields):
        expect(dialog).to_be_visible()
        do(node, *theirs, **key, **fields)
        dialog.get_by_label(label).first.fill(text)
        press(dialog, "Save")
        expect(dialog).to_contain_text(CHANGED)
        press(dialog, "Save")
        expect(dialog).to_have_count(0)

    save("Description", "mine", "PUT", "core/namespace", namespaceName="theirs")
    stored = do(node, "GET", "core/namespace", **key)
    assert (stored["namespaceShowName"], stored["namespaceDesc"]) == ("theirs", "mine")
    page.goto(f"http://{node.address}/nacos/ui/quotas?of={key['namespaceId']}")
    save("Configurations", "7", "POST", "cs/capacity", maxSize=2048)
    stored = do(node, "GET", "cs/capacity", **key)
    assert (stored["quota"], stored["maxSize"]) == (7, 2048)


def test_last_administrator_stays_and_an_ended_login_is_explained(guarded, accounts, open_view):
    page = open_view("account?user=nacos", guarded)
    enter(page, "nacos", ADMINISTRATOR_PASSWORD)
    expect(page.get_by_role("button", name="Disable")).to_be_disabled()
    expect(page.get_by_text("First give another user the role ROLE_ADMIN")).to_be_visible()
    token = page.evaluate("Object.entries(sessionStorage).find(([name]) => name.startsWith('token'))[1]")
    assert call_http(guarded.port, "POST", "/nacos/v3/auth/user/logout", headers={"accessToken": token}).status == 200
    page.get_by_role("main").get_by_role("link", name="Users").click()
    expect(page.get_by_text("Your login has ended")).to_be_visible()
    expect(page.get_by_role("dialog").get_by_label("User")).to_have_value("nacos")
    expect(page.get_by_label("Password")).to_be_focused()
