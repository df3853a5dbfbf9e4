"""The view of webhooks."""

import pytest
from playwright.sync_api import expect
from standardwebhooks import Webhook

from console.conftest import accessibility_errors
from support.node_process import NodeProcess
from support.reviews import User
from support.webhook_receiver import Receiver

PATH = "/nacos/v3/admin/core/webhook"


@pytest.fixture(scope="module")
def sender(tmp_path_factory):
    with NodeProcess(tmp_path_factory.mktemp("webhooks"), "--webhook-networks", "127.0.0.1/32") as running:
        yield running


def test_webhook_is_added_tested_changed_and_removed(open_view, sender) -> None:
    with Receiver() as receiver:
        page = open_view("webhooks", sender)
        page.get_by_role("button", name="New webhook").click()
        page.get_by_label("Name", exact=True).fill("pipeline")
        page.get_by_label("URL").fill(receiver.url)
        page.get_by_role("button", name="Add").click()
        expect(page.get_by_label("Secret", exact=True)).to_contain_text("whsec_")
        page.get_by_role("button", name="Done").click()

        receiver.status = 500
        page.get_by_role("button", name="Test pipeline").click()
        expect(page.get_by_text("it answers with status 500")).to_be_visible()

        page.get_by_role("button", name="Change pipeline").click()
        page.get_by_label("Events").fill("review")
        page.get_by_label("Groups").fill("!dubbo,!jobs")
        expect(page.get_by_text("only names of keys")).to_be_attached()
        page.get_by_label("Send the changed lines").check()
        page.get_by_role("button", name="Save").click()
        expect(page.get_by_text("names of keys, and the changed lines")).to_be_visible()
        expect(page.get_by_text("review.requested, review.decided")).to_be_visible()
        expect(page.get_by_text("!dubbo, !jobs")).to_be_visible()
        assert accessibility_errors(page) == []

        page.get_by_role("button", name="Remove pipeline").click()
        page.get_by_role("button", name="Remove", exact=True).click()
        expect(page.get_by_text("There are no webhooks yet")).to_be_visible()


def test_chat_that_becomes_standard_gets_a_secret_that_signs(open_view, sender) -> None:
    with Receiver() as receiver:
        first = User(sender.port, "").do("POST", PATH, name="chat", url=receiver.url, format="slack")["secret"]
        page = open_view("webhooks", sender)
        page.get_by_role("button", name="Change chat").click()
        page.get_by_label("Format").select_option("standard")
        page.get_by_role("button", name="Save").click()
        secret = page.get_by_label("Secret", exact=True).inner_text()
        page.get_by_role("button", name="Done").click()
        page.get_by_role("button", name="Test chat").click()
        (request,) = receiver.wait(1)
        assert secret != first
        assert Webhook(secret).verify(request.body, request.headers)["type"] == "webhook.test"


def test_hanging_receiver_is_waited_for_visibly(open_view, sender) -> None:
    with Receiver() as receiver:
        receiver.may_answer.clear()
        User(sender.port, "").do("POST", PATH, name="silent", url=receiver.url)
        page = open_view("webhooks", sender)
        page.get_by_role("button", name="Test silent").click()
        expect(page.get_by_text("Waiting for the receiver")).to_be_visible()
        receiver.may_answer.set()
        expect(page.get_by_text("silent has accepted the test event")).to_be_visible()
        expect(page.get_by_text("Waiting for the receiver")).to_have_count(0)
