"""Named values and templates in a browser."""

import zipfile
from typing import TYPE_CHECKING

from playwright.sync_api import Page, expect

from console.conftest import OpenView, accessibility_errors, watch_traces
from console.test_configs import publish
from console.test_replace import confirm, preview
from console.test_review import log_in
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.reviews import User
from support.wire import phrases
from support.wire.client import call_http

if TYPE_CHECKING:
    from support.node_process import NodeProcess

VALUE = "/nacos/v3/admin/cs/value"
TEMPLATE = "host: ${{ db.host }}\nport: 1\n"


def served(user: User, namespace: str, name: str = "a.yaml") -> str:
    """Return the content that clients get."""
    return str(
        user.do("GET", "/nacos/v3/client/cs/config", namespaceId=namespace, groupName="G", dataId=name)["content"]
    )


def create_namespace(user: User, prefix: str) -> str:
    namespace = phrases.unique(prefix)
    user.do("POST", "/nacos/v3/admin/core/namespace", namespaceId=namespace, namespaceName=namespace)
    return namespace


def append_and_review(page: Page, text: str) -> None:
    page.get_by_role("textbox", name="Content").click()
    page.keyboard.press("Control+End")
    page.keyboard.insert_text(text)
    page.get_by_role("button", name="Review and publish").click()


def test_secret_is_created_changed_restored_shared_and_deleted(node: NodeProcess, open_view: OpenView) -> None:
    user = User(node.port, "")
    namespace, other = create_namespace(user, "values"), create_namespace(user, "other")
    page = open_view(f"values?namespace={namespace}")
    dialog, traces = page.locator("dialog"), watch_traces(page)
    page.get_by_role("button", name="New value").click()
    dialog.get_by_label("Name").fill("db.key")
    dialog.get_by_label("Text").fill("hunter\n1")
    expect(dialog.get_by_label("Text")).to_have_css("-webkit-text-security", "disc")
    assert accessibility_errors(page) == []
    dialog.get_by_role("button", name="Create").click()
    expect(page.get_by_text("Used by 0 configurations")).to_be_visible()
    publish(node, namespace, "a.json", '{"key": "${{ db.key }}"}', type="json", values="true")
    assert served(user, namespace, "a.json") == r'{"key": "hunter\n1"}'

    page.reload()
    page.get_by_role("button", name="Change").click()
    expect(dialog.get_by_role("listitem")).to_contain_text("a.json")
    expect(dialog.get_by_label("New text")).to_be_focused()
    page.keyboard.type("hunter2")
    dialog.get_by_role("button", name="Change").click()
    expect(page.get_by_role("heading", name="Earlier versions")).to_be_visible()
    assert served(user, namespace, "a.json") == '{"key": "hunter2"}'
    assert "hunter" not in page.content()
    page.get_by_role("button", name="Reveal").click()
    expect(page.get_by_text("hunter2")).to_be_visible()
    assert accessibility_errors(page) == []
    confirm(page, "Restore")
    expect(page.get_by_role("button", name="Reveal")).to_be_visible()
    assert served(user, namespace, "a.json") == r'{"key": "hunter\n1"}'
    assert traces("hunter") == []

    page.get_by_role("button", name="Share").click()
    dialog.get_by_label(other).check()
    dialog.get_by_role("button", name="Save").click()
    expect(page.get_by_role("definition").filter(has_text=other)).to_be_visible()
    page.get_by_role("button", name="Delete").click()
    expect(dialog).to_contain_text("a.json still uses this value")
    user.do("DELETE", "/nacos/v3/admin/cs/config", namespaceId=namespace, groupName="G", dataId="a.json")
    page.reload()
    confirm(page, "Delete")
    expect(page.get_by_text("There are no values here")).to_be_visible()

    page.get_by_role("link", name="Changes").click()
    page.get_by_role("link", name="db.key").first.click()
    expect(page.get_by_text("The value is deleted")).to_be_visible()
    confirm(page, "Take back")
    expect(page.get_by_text("The change is taken back")).to_be_visible()
    page.goto(f"http://{node.address}/nacos/ui/values?namespace={other}")
    page.get_by_role("link", name=f"{namespace}/db.key").click()
    expect(page.get_by_text(f"${{{{ {namespace}/db.key }}}}")).to_be_visible()


def test_editor_completes_marks_and_previews_references(node: NodeProcess, open_view: OpenView) -> None:
    user, namespace = User(node.port, ""), phrases.unique("editor")
    user.do("POST", VALUE, force="unknown-namespace", namespaceId=namespace, name="db.port", value="5432")
    user.do("POST", VALUE, namespaceId=namespace, name="db.password", value="hunter2", secret="true")
    publish(node, namespace, "a.json", '{"port": ${{ gone | bare }}', type="text")
    page = open_view(f"config?namespace={namespace}&group=G&name=a.json")
    editor, marks = page.get_by_role("textbox", name="Content"), page.locator(".cm-lintRange-error")
    expect(page.get_by_text("This content has references")).to_be_visible()
    page.get_by_text("Attributes").click()
    page.get_by_label("Type").select_option("json")
    page.get_by_label("Fill in values").check()
    editor.click()
    page.keyboard.press("Control+End")
    page.keyboard.type(', "key": "${{pa')
    expect(page.get_by_role("listbox", name="Completions").get_by_role("option")).to_have_text(["db.passwordSecret"])
    page.keyboard.press("Enter")
    page.keyboard.type('"}')
    expect(page.get_by_role("link", name="Create gone")).to_be_visible()
    expect(marks).to_have_text(["${{ gone | bare }}"])

    page.keyboard.press("Home")
    for _ in '{"port": ${{ ':
        page.keyboard.press("ArrowRight")
    page.keyboard.type("db")
    page.get_by_role("option", name="db.port").click()
    expect(editor).to_have_text('{"port": ${{ db.port | bare }}, "key": "${{ db.password }}"}')
    page.get_by_role("button", name="Preview result").click()
    expect(page.locator("pre")).to_have_text('{"port": 5432, "key": "******"}')
    expect(marks).to_have_count(0)
    assert accessibility_errors(page) == []
    page.get_by_role("button", name="Review and publish").click()
    expect(page.locator("dialog")).to_contain_text("Fill in valuesno → yes")
    page.get_by_role("button", name="Publish", exact=True).click()
    expect(page.locator("dialog")).to_have_count(0)
    assert served(user, namespace, "a.json") == '{"port": 5432, "key": "hunter2"}'

    page.get_by_label("Fill in values").uncheck()
    page.get_by_role("button", name="Review and publish").click()
    expect(page.locator("dialog")).to_contain_text("Values are no longer filled in")
    expect(page.get_by_role("button", name="Publish anyway")).to_be_visible()


def test_preview_quotes_a_text_by_its_name(node: NodeProcess, open_view: OpenView) -> None:
    """Clients publish all contents as text, so the node goes by the extension. The preview must do the same."""
    namespace = phrases.unique("text")
    User(node.port, "").do("POST", VALUE, force="unknown-namespace", namespaceId=namespace, name="motto", value="a: b")
    User(node.port, "").do("POST", VALUE, namespaceId=namespace, name="key", value="hunter1", secret="true")
    publish(node, namespace, "a.yaml", "motto: ${{ motto }}\nurl: a:${{ key | url }}@b", type="text", values="true")
    page = open_view(f"config?namespace={namespace}&group=G&name=a.yaml", is_small=True)
    page.get_by_role("button", name="Preview result").click()
    expect(page.locator("pre")).to_have_text('motto: "a: b"\nurl: a:******@b')
    append_and_review(page, "\nnew: ${{ gone }}")
    expect(page.locator("dialog").get_by_role("alert").get_by_role("link")).to_have_text("Create gone")


def test_editor_marks_new_references_to_secrets_without_the_right(
    guarded: NodeProcess, accounts: Accounts, open_view: OpenView
) -> None:
    admin, ann, namespace = User(guarded.port, accounts.token), phrases.unique("ann"), phrases.unique("use")
    accounts.add(ann, **{namespace: "rw"})
    for name in ("db.host", "db.key"):
        admin.do(
            "POST", VALUE, force="unknown-namespace", namespaceId=namespace, name=name, value="hunter1", secret="true"
        )
    admin.do("POST", VALUE, namespaceId=namespace, name="db.port", value="5432")
    admin.publish(TEMPLATE, namespaceId=namespace, type="yaml", values="true")
    page = open_view(f"config?namespace={namespace}&group=G&name=a.yaml", guarded)
    log_in(page, ann)
    page.get_by_role("textbox", name="Content").click()
    page.keyboard.press("Control+End")
    page.keyboard.insert_text("# not ${{ db.key }}\nkey: ${{db.key}}\nnew: ")
    page.keyboard.type("${{ db")
    expect(page.get_by_role("listbox", name="Completions").get_by_role("option")).to_have_text(["db.port5432"])
    page.keyboard.press("Tab")
    expect(page.locator(".template-obstacle p")).to_contain_text(["You may not refer to the secret db.key"])
    expect(page.locator(".cm-lintRange-error")).to_have_text(["${{db.key}}"])
    assert accessibility_errors(page) == []
    page.get_by_role("button", name="Review and publish").click()
    expect(page.locator("dialog").get_by_role("alert")).to_contain_text(f"User '{ann}' needs")
    expect(page.get_by_role("button", name="Publish", exact=True)).to_be_disabled()


def test_pages_that_publish_again_keep_a_template(node: NodeProcess, open_view: OpenView) -> None:
    user = User(node.port, "")
    dev, prod = create_namespace(user, "dev"), create_namespace(user, "prod")
    for namespace, host in ((dev, "dev-db"), (prod, "prod-db")):
        user.do("POST", VALUE, namespaceId=namespace, name="db.host", value=host)
    publish(node, dev, "a.yaml", TEMPLATE, values="true", srcUser="ann")
    publish(node, dev, "a.yaml", "host: plain\n", values="false")
    base, key = f"http://{node.address}/nacos/ui", f"namespace={dev}&group=G&name=a.yaml"

    page = open_view(f"versions?{key}")
    page.get_by_role("link", name="ann").click()
    page.get_by_role("button", name="Restore this version").click()
    page.get_by_role("button", name="Publish", exact=True).click()
    expect(page.get_by_text("a.yaml is restored")).to_be_visible()
    assert served(user, dev) == "host: dev-db\nport: 1\n"

    page.get_by_role("button", name="Other pages").click()
    page.get_by_role("link", name="Replace").click()
    preview(page, "port: 1", "port: 2")
    confirm(page, "Publish changes")
    expect(page.get_by_text("Configurations changed: 1")).to_be_visible()
    assert served(user, dev) == "host: dev-db\nport: 2\n"

    page.goto(f"{base}/releases?{key}&edit=*")
    append_and_review(page, "gray: ${{ db.host }}")
    page.get_by_role("button", name="Publish", exact=True).click()
    confirm(page, "Release to all")
    expect(page.get_by_role("button", name="Release to all")).to_have_count(0)
    finished = "host: dev-db\nport: 2\ngray: dev-db"
    assert served(user, dev) == finished

    page.goto(f"{base}/compare?namespace={dev}&with={prod}")
    page.get_by_label("Select a.yaml").check()
    page.get_by_role("button", name="Copy to").click()
    page.get_by_role("button", name="Copy", exact=True).click()
    expect(page.locator("[role=cell] a")).to_have_text(["db.hostValue"])
    assert served(user, prod) == finished.replace("dev", "prod")

    page.get_by_role("link", name="Import and export").click()
    for is_finished, start in ((False, "host: ${{ db.host }}"), (True, "host: dev-db")):
        page.get_by_label("Fill in the values").set_checked(is_finished)
        with page.expect_download() as download:
            page.get_by_role("button", name="Export 1 configuration").click()
        with zipfile.ZipFile(download.value.path()) as archive:
            assert archive.read("G/a.yaml").decode().startswith(start)

    page.goto(f"{base}/config?{key}")
    append_and_review(page, "\nnew: 1")
    page.get_by_label("In steps").check()
    page.get_by_role("button", name="Start rollout").click()
    expect(page.get_by_role("table", name="Evidence")).to_be_visible()
    query = {"namespaceId": dev, "groupName": "G", "dataId": "a.yaml"}
    (release,) = call_http(node.port, "GET", "/nacos/v3/console/cs/config/gray/versions", query).json["data"]
    assert release["version"]["attributes"]["values"] == "true"


def test_rights_decide_the_buttons_and_protection_needs_a_review(
    guarded: NodeProcess, accounts: Accounts, open_view: OpenView
) -> None:
    admin, ann, vic = User(guarded.port, accounts.token), phrases.unique("ann"), phrases.unique("vic")
    namespace = create_namespace(admin, "prod")
    accounts.add(ann, **{namespace: "rw"})
    accounts.add(vic, **{namespace: "v"})
    admin.do("POST", VALUE, namespaceId=namespace, name="db.host", value="hunter1", secret="true")
    admin.publish(TEMPLATE, namespaceId=namespace, type="yaml", values="true")
    admin.do("PUT", "/nacos/v3/admin/review/protection", namespaceId=namespace)

    other = open_view(f"values?namespace={namespace}", guarded)
    log_in(other, vic)
    other.get_by_role("link", name="db.host").click()
    expect(other.get_by_role("link", name="a.yaml")).to_be_visible()
    expect(other.get_by_role("main").get_by_role("button")).to_have_accessible_name("Copy")

    page = open_view(f"value?namespace={namespace}&name=db.host", guarded)
    log_in(page, ann)
    page.get_by_role("button", name="Change").click()
    expect(page.get_by_role("button", name="Reveal")).to_have_count(0)
    page.get_by_label("New text").fill("hunter2")
    page.get_by_label("Reason").fill("rotate")
    page.get_by_role("button", name="Request review").click()
    expect(page.locator(".review-change").first).to_contain_text("+****** (changed)")
    expect(page.locator(".review-change").last).to_contain_text("G / a.yamlGets the new value")
    expect(page.get_by_text("Apply set of changes")).to_be_visible()
    page.get_by_role("button", name="Reveal secrets").click()
    expect(page.get_by_text("A request never shows")).to_be_visible()
    assert "hunter" not in page.content()
    assert admin.approve(int(page.url.rpartition("id=")[2])).status == 200
    assert served(admin, namespace) == "host: hunter2\nport: 1\n"

    other.get_by_role("button", name="Log out").click()
    log_in(other, "nacos", ADMINISTRATOR_PASSWORD)
    expect(other.get_by_role("button", name="Log out")).to_be_visible()
    other.goto(f"http://{guarded.address}/nacos/ui/account?user={ann}")
    other.get_by_role("button", name="Grant permission").click()
    other.get_by_label("Access", exact=True).select_option("u")
    other.locator("dialog").get_by_label("Namespace", exact=True).select_option(namespace)
    other.locator("dialog").get_by_role("button", name="Grant permission").click()
    expect(other.get_by_text(f"Use (also secrets) all values in {namespace}")).to_be_visible()
    page.goto(f"http://{guarded.address}/nacos/ui/value?namespace={namespace}&name=db.host")
    page.get_by_role("button", name="Reveal").click()
    expect(page.get_by_text("hunter2")).to_be_visible()
    other.goto(f"http://{guarded.address}/nacos/ui/audit?user={ann}")
    expect(other.get_by_role("row").filter(has_text="Reveal value")).to_contain_text(f"db.host {namespace} / Values")


def test_unfit_text_is_written_only_after_a_question(node: NodeProcess, open_view: OpenView) -> None:
    user = User(node.port, "")
    namespace = create_namespace(user, "unfit")
    user.do("POST", VALUE, namespaceId=namespace, name="pw", value="first", secret="true")
    publish(node, namespace, "a.yaml", "a: ${PW:${{ pw }}}", values="true")
    page = open_view(f"value?namespace={namespace}&name=pw")
    page.get_by_role("button", name="Change").click()
    page.get_by_label("New text").fill("x7}Kp9")
    expect(page.locator("dialog")).to_contain_text("a.yaml:1 cannot carry the text")
    assert (accessibility_errors(page), served(user, namespace)) == ([], "a: ${PW:first}")
    page.get_by_role("button", name="Change anyway").click()
    expect(page.locator("dialog")).to_have_count(0)
    assert served(user, namespace) == "a: ${PW:x7}Kp9}"


def test_compare_has_values_but_never_compares_secrets(node: NodeProcess, open_view: OpenView) -> None:
    user = User(node.port, "")
    dev, prod = create_namespace(user, "dev"), create_namespace(user, "prod")
    for namespace in (dev, prod):
        for name, text in (("host", namespace), ("port", "1")):
            user.do("POST", VALUE, namespaceId=namespace, name=name, value=text)
        for name, text in (("equal.key", "hunter1"), ("other.key", f"hunter-{namespace}")):
            user.do("POST", VALUE, namespaceId=namespace, name=name, value=text, secret="true")
    user.do("POST", VALUE, namespaceId=dev, name="new.key", value="hunter2", secret="true")
    page = open_view(f"compare?namespace={dev}&with={prod}")
    secrets = [f"{name}.keyValueSecret, not compared" for name in ("equal", "other")]
    expect(page.locator(".table-body .row")).to_have_text(
        ["hostValueDifferent", f"new.keyValueOnly in {dev}", *secrets]
    )
    assert accessibility_errors(page) == []
    page.get_by_role("link", name="host").click()
    expect(page.locator("dialog").get_by_label(prod)).to_have_text(prod)
