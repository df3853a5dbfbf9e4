"""Gray releases in a browser: create one, see who gets it, widen it, and release it to all."""

from typing import TYPE_CHECKING

from playwright.sync_api import expect

from console.conftest import OpenView, accessibility_errors
from console.test_configs import publish, published
from console.test_replace import preview
from features.config.wire.test_console_configs import get, md5
from support.wire import phrases
from support.wire.client import GrpcConnection

if TYPE_CHECKING:
    from support.node_process import NodeProcess


def test_gray_release_is_created_widened_and_promoted(node: NodeProcess, open_view: OpenView) -> None:
    name = f"{phrases.unique('gray')}.yaml"
    publish(node, "public", name, "port: 1\n")
    with GrpcConnection(node.grpc_port) as first, GrpcConnection(node.grpc_port) as second:
        for number, client in enumerate((first, second), 1):
            client.set_up(client_ip=f"10.9.0.{number}")
            key = {"dataId": name, "group": "G", "tenant": "", "md5": ""}
            client.call("ConfigBatchListenRequest", {"listen": True, "configListenContexts": [key]})
        page = open_view(f"releases?group=G&name={name}")
        page.get_by_role("link", name="New gray release").click()
        page.get_by_label("Select clients by").select_option("beta")
        page.get_by_label("IP addresses").fill("10.9.0.1")
        expect(page.get_by_text("1 of 2 connected clients would get it")).to_be_visible()
        assert accessibility_errors(page) == []
        page.get_by_label("Content", exact=True).click()
        page.keyboard.press("Control+Home")
        page.keyboard.type("# new\n")
        page.get_by_role("button", name="Review and publish").click()
        page.get_by_role("button", name="Publish", exact=True).click()
        expect(page.get_by_text("1 of 2 connected clients get it")).to_be_visible()
        assert published_content(node, name) == "port: 1\n"

        page.get_by_role("link", name="Change", exact=True).click()
        page.get_by_label("IP addresses").fill("10.9.0.1, 10.9.0.2")
        page.get_by_role("button", name="Review and publish").click()
        page.get_by_role("button", name="Publish", exact=True).click()
        expect(page.get_by_text("2 of 2 connected clients get it")).to_be_visible()
        assert accessibility_errors(page) == []

        page.get_by_role("button", name="Release to all").click()
        page.locator("dialog").get_by_role("button", name="Release to all").click()
        expect(page.get_by_text("This configuration has no gray releases")).to_be_visible()
        assert published_content(node, name) == "# new\nport: 1\n"


def published_content(node: NodeProcess, name: str) -> str:
    return str(published(node, "public", name)["content"])


def test_dialogs_name_the_clients_that_miss_a_change(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("running")
    publish(node, namespace, "a.yaml", "user: first\n")
    publish(node, namespace, "a.yaml", "user: second\n")
    publish(node, namespace, "a.yaml", "user: gray\n", betaIps="10.9.0.1")
    with GrpcConnection(node.grpc_port) as first, GrpcConnection(node.grpc_port) as second:
        for number, (client, content) in enumerate(((first, "user: gray\n"), (second, "user: second\n")), 1):
            client.set_up(client_ip=f"10.9.0.{number}")
            listened = {"dataId": "a.yaml", "group": "G", "tenant": namespace, "md5": md5(content)}
            client.call("ConfigBatchListenRequest", {"listen": True, "configListenContexts": [listened]})
        page = open_view(f"delivery?namespace={namespace}")
        expect(page.get_by_role("row", name="a.yaml")).to_contain_text("Gray release")
        expect(page.get_by_text("received")).to_have_count(0)

        def check_dialog(button: str, result: str) -> None:
            page.get_by_role("button", name=button).click()
            expect(page.locator("dialog")).to_contain_text(f"1 of 2 clients has the gray release beta{result}")
            expect(page.locator("dialog")).to_contain_text(namespace)

        page.get_by_role("link", name="Configurations").click()
        page.get_by_role("link", name="a.yaml Gray").click()
        expect(page.get_by_role("link", name="Gray releases 1")).to_be_visible()
        check_dialog("Delete", ", which will end too")
        page.keyboard.press("Escape")
        page.get_by_label("Content").click()
        page.keyboard.type("# edited")
        check_dialog("Review and publish", " and will not get this")
        assert accessibility_errors(page) == []
        page.get_by_role("button", name="Publish", exact=True).click()
        expect(page.get_by_text("a.yaml is published")).to_be_visible()

        oldest = md5("user: first\n")
        page = open_view(f"versions?namespace={namespace}&group=G&name=a.yaml&md5={oldest}")
        check_dialog("Restore this version", " and will not get this")

        page = open_view(f"replace?namespace={namespace}")
        preview(page, "second", "third")
        check_dialog("Publish changes", " and will not get this")


def test_failed_forecast_is_not_taken_for_none(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("unknown")
    publish(node, namespace, "a.yaml")
    page = open_view(f"config?namespace={namespace}&group=G&name=a.yaml")
    page.route("**/console/forecast/**", lambda route: route.fulfill(status=503, body="busy"), times=1)
    page.get_by_role("button", name="Delete").click()
    expect(page.locator("dialog")).to_contain_text("The node could not check this change: busy")


def test_promotion_warns_of_a_later_formal_version(node: NodeProcess, open_view: OpenView) -> None:
    namespace = phrases.unique("promoted")
    publish(node, namespace, "a.yaml", "port: 1\n")
    publish(node, namespace, "a.yaml", "port: 2\n", grayPercent="40")
    page = open_view(f"releases?namespace={namespace}&group=G&name=a.yaml")
    with page.expect_response("**/console/forecast/**"):
        page.get_by_role("button", name="Release to all").click()
    dialog = page.locator("dialog")
    expect(dialog).to_contain_text(namespace)
    publish(node, namespace, "a.yaml", "port: 3\n", srcUser="ann")
    dialog.get_by_role("button", name="Release to all", exact=True).click()
    expect(dialog).to_contain_text("ann changed the version for all others")
    assert published(node, namespace, "a.yaml")["content"] == "port: 3\n"
    dialog.get_by_role("button", name="Release to all anyway").click()
    expect(page.get_by_text("This configuration has no gray releases")).to_be_visible()
    assert published(node, namespace, "a.yaml")["content"] == "port: 2\n"


def test_widened_release_stays_encrypted(node: NodeProcess, open_view: OpenView) -> None:
    key = {"namespaceId": phrases.unique("cipher"), "groupName": "G", "dataId": "cipher-a"}
    publish(node, key["namespaceId"], "cipher-a", "Zmlyc3Q=", encryptedDataKey="first")
    publish(node, key["namespaceId"], "cipher-a", "c2Vjb25k", encryptedDataKey="second", grayPercent="10")
    page = open_view(f"releases?namespace={key['namespaceId']}&group=G&name=cipher-a&edit=percent")
    expect(page.get_by_text("A client has encrypted this content")).to_be_visible()
    page.get_by_label("Percentage of the clients").fill("50")
    page.get_by_role("button", name="Review and publish").click()
    page.get_by_role("button", name="Publish", exact=True).click()
    expect(page.get_by_text("The gray release is published")).to_be_visible()
    (found,) = get(node, "config/gray/versions", **key)
    assert (found["release"]["rule"], found["version"]["encryptedDataKey"]) == ("50", "second")
