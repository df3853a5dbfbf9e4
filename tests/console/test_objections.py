"""The console shows the objections of the node, and confirms only those that the user has seen."""

from playwright.sync_api import expect

from console.conftest import accessibility_errors
from console.test_configs import publish, published
from console.test_publishing import buttons
from console.test_values import append_and_review
from support.wire import phrases


def edit(node, open_view, text):
    publish(node, namespace := phrases.unique("objections"), "a.yaml", "port: 1\n")
    page = open_view(f"config?namespace={namespace}&group=G&name=a.yaml")
    append_and_review(page, text)
    return page, lambda: published(node, namespace, "a.yaml")["content"]


def test_dialog_shows_the_objection_and_one_click_confirms_it(node, open_view):
    page, stored = edit(node, open_view, "hosts: [a")
    expect(page.get_by_role("alert")).to_contain_text("a.yaml is not valid yaml")
    buttons(page, "Cancel", "Publish anyway")
    assert (stored(), accessibility_errors(page)) == ("port: 1\n", [])
    page.get_by_role("button", name="Publish anyway").click()
    expect(page.locator("dialog")).to_have_count(0)
    assert stored() == "port: 1\nhosts: [a"


def test_objection_that_was_not_shown_stops_the_write(node, open_view):
    page, stored = edit(node, open_view, "host: ${{ db.host }}")
    question = page.get_by_role("dialog", name="This looks like a mistake")
    page.get_by_role("button", name="Publish", exact=True).click()
    expect(question).to_contain_text("clients would get ${{ db.host }} as it is written")
    question.get_by_role("button", name="Cancel").click()
    expect(page.get_by_role("button", name="Publish", exact=True)).to_be_enabled()
    expect(page.locator(".toast.error")).to_have_count(0)
    assert stored() == "port: 1\n"
    page.get_by_role("button", name="Publish", exact=True).click()
    question.get_by_role("button", name="Go on anyway").click()
    expect(page.locator("dialog")).to_have_count(0)
    assert stored() == "port: 1\nhost: ${{ db.host }}"


def test_confirmation_of_one_objection_leaves_another_open(node, open_view):
    page, stored = edit(node, open_view, "hosts: [${{ db.host }}")
    page.get_by_role("button", name="Publish anyway").click()
    question = page.get_by_role("dialog", name="This looks like a mistake")
    expect(question.get_by_role("listitem")).to_contain_text(["does not fill in values"])
    expect(question).not_to_contain_text("not valid")
    assert stored() == "port: 1\n"
