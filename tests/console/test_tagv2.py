"""A gray release of the type ``tagv2`` in a browser."""

from typing import TYPE_CHECKING

from playwright.sync_api import expect

from console.test_configs import publish
from support.wire import phrases
from support.wire.client import call_http

if TYPE_CHECKING:
    from console.conftest import OpenView
    from support.node_process import NodeProcess

GRAY = "/nacos/v3/admin/cs/config/gray"


def test_tagv2_release_is_shown_and_changed(node: NodeProcess, open_view: OpenView) -> None:
    name = phrases.unique("tagv2")
    publish(node, "public", name, "port: 1\n")
    key = {"dataId": name, "groupName": "G", "grayName": "tagv2_a"}
    release = {"content": "port: 2\n", "grayVersion": "1.1.0", "grayRuleExp": "zone=a && env=test", "grayPriority": 4}
    assert call_http(node.port, "POST", GRAY, form=key | release).status == 200
    page = open_view(f"releases?group=G&name={name}")
    expect(page.get_by_text("zone=a && env=test").first).to_be_visible()
    page.get_by_role("link", name="Change", exact=True).click()
    page.get_by_placeholder("zone=a,b").fill("zone=a || zone=b")
    expect(page.get_by_text("would get it")).to_be_visible()
    page.get_by_role("button", name="Review and publish").click()
    page.get_by_role("button", name="Publish", exact=True).click()
    expect(page.get_by_role("link", name="Change", exact=True)).to_be_visible()
    rule = call_http(node.port, "GET", GRAY, key).json["data"]["grayRule"]
    assert rule == '{"type":"tagv2","version":"1.1.0","expr":"zone=a || zone=b","priority":4}'
