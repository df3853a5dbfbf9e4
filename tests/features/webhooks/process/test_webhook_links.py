"""The links of webhooks to the web console."""

import hashlib
from pathlib import Path

import pytest

from support.node_process import NodeProcess
from support.reviews import KEY, User
from support.webhook_receiver import Receiver

SITE = "https://a.example"


@pytest.mark.thorough
def test_rejected_value_links_to_the_change_of_the_value(tmp_path: Path) -> None:
    options = ("--webhook-networks", "127.0.0.1/32", "--console-url", f"{SITE}/", "--context-path", "/registry")
    with NodeProcess(tmp_path, *options) as node, Receiver() as receiver:
        user = User(node.port, "")
        user.do("POST", "/nacos/v3/admin/core/webhook", name="all", url=receiver.url, events="config,value,client")
        value = {"namespaceId": "prod", "name": "pool"}
        user.do("POST", "/nacos/v3/admin/cs/value", **value, value="10", force="unknown-namespace")
        assert user.publish("pool=${{ pool }}", type="text", values="true").status == 200
        user.do("POST", "/nacos/v3/admin/cs/value", **value, value="twenty")
        md5 = hashlib.md5(b"pool=twenty").hexdigest()
        user.do("POST", "/nacos/v3/client/cs/config/report", **KEY, md5=md5, outcome="rejected", reason="no number")
        links = sorted((each.json["type"], each.json["data"]["url"]) for each in receiver.wait(4))
    assert links == [
        ("client.rejected", f"{SITE}/registry/ui/change?id=change-3"),
        ("config.changed", f"{SITE}/registry/ui/change?id=change-2"),
        ("value.changed", f"{SITE}/registry/ui/change?id=change-1"),
        ("value.changed", f"{SITE}/registry/ui/change?id=change-3"),
    ]
