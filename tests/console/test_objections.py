"""The console shows the objections of the node, and confirms only those that the user has seen."""

from playwright.sync_api import expect

from console.conftest import accessibility_errors
from console.test_configs import publish, published
from console.test_publishing import buttons
from console.test_values import append_and_review
from nacos_core.common.wording import Parameter, action
from nacos_core.errors import ConfigRefused
from nacos_core.server.response_styles import add_details, style_of
from support.wire import phrases


def edit(node, open_view, text):
    publish(node, namespace := phrases.unique("objections"), "a.yaml", "port: 1\n")
    page = open_view(f"config?namespace={namespace}&group=G&name=a.yaml")
    append_and_review(page, text)
    return page, lambda: published(node, namespace, "a.yaml")["content"]


def test_dialog_shows_the_objection_and_one_click_confirms_it(node, open_view):
    page, stored = edit(node, open_view, "hosts: [a")
    expect(page.get_by_role("alert")).to_contain_text("a.yaml is not valid yaml")
    expect(page.get_by_role("alert")).to_contain_text("Correct it, or choose the type text")
    buttons(page, "Cancel", "Publish anyway")
    assert (stored(), accessibility_errors(page)) == ("port: 1\n", [])
    page.get_by_role("button", name="Publish anyway").click()
    expect(page.locator("dialog")).to_have_count(0)
    assert stored() == "port: 1\nhosts: [a"


def test_reference_is_objected_to_while_the_switch_is_off(node, open_view):
    page, stored = edit(node, open_view, "host: ${{ db.host }}")
    dialog = page.get_by_role("dialog")
    expect(dialog.get_by_role("link", name="Create db.host")).to_be_visible()
    expect(dialog.get_by_role("button", name="Publish")).to_be_disabled()
    page.keyboard.press("Escape")
    page.get_by_label("Fill in values").uncheck()
    page.get_by_role("button", name="Review and publish").click()
    expect(dialog).to_contain_text("clients would get ${{ db.host }} as it is written")
    expect(dialog).to_contain_text("Switch on “Fill in values” to have it filled in.")
    expect(dialog).not_to_contain_text("--values")
    assert stored() == "port: 1\n"
    page.get_by_role("button", name="Publish anyway").click()
    expect(dialog).to_have_count(0)
    assert stored() == "port: 1\nhost: ${{ db.host }}"


def test_refusal_without_a_sentence_names_the_field_and_the_page(node, open_view):
    page = open_view("")
    error = ConfigRefused(t"repeat it with {Parameter('values', False)}, or run {action('changes undo', 'change-7')}")
    reply = add_details(style_of("/nacos/v3/").failure(error, "", 0), error)
    page.route("**/console/forecast/**", lambda route: route.fulfill(status=reply.status, body=reply.body))
    publish(node, namespace := phrases.unique("objections"), "a.yaml", "port: 1\n")
    page.goto(f"http://{node.address}/nacos/ui/config?namespace={namespace}&group=G&name=a.yaml")
    append_and_review(page, "host: a")
    expect(page.get_by_role("alert")).to_contain_text(
        "repeat it with “Fill in values” switched off, or run “Take back” on the page of change-7"
    )
    page.unroute_all()
