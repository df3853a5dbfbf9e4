"""The JSON of protobuf writes numbers as texts."""

import pytest

from features.locks.wire.test_lock_owners import Owner
from support.wire import phrases
from support.wire.client import GrpcConnection


def test_lease_as_a_text_ends_on_time(node):
    with Owner(node, "a") as first, Owner(node, "b") as second:
        assert first.ask("ACQUIRE", expiredTime="3000", waitTime="-1")["result"]
        assert not second.ask("ACQUIRE")["result"]
        node.advance(seconds=5)
        assert second.ask("ACQUIRE")["result"]


@pytest.mark.parametrize("text", ["", "soon", "1.5"])
def test_text_that_is_no_integer_is_refused(node, text):
    with Owner(node, "a") as client:
        assert client.ask("ACQUIRE", expiredTime=text)["errorCode"] == 502
        assert client.call("ServiceListRequest", {"pageNo": text}).body["errorCode"] == 502


def test_instances_pages_and_acknowledgements_take_texts(node):
    class Textual(GrpcConnection):
        def send(self, kind, body, *rest, **named):
            super().send(kind, body | {"resultCode": "200"}, *rest, **named)

    with Textual(node.grpc_port) as client:
        client.set_up()
        for name in "ab":
            client.call("InstanceRequest", phrases.register(name, "80", weight="2.5"))
        page = client.call("ServiceListRequest", phrases.service("", pageNo="2", pageSize="1"))
        assert page.body["serviceNames"] == ["b"]
        client.call("SubscribeServiceRequest", phrases.subscribe("a"))
        node.deliver_pushes(client)
        (host,) = client.wait_push("NotifySubscriberRequest").body["serviceInfo"]["hosts"]
        assert (host["port"], host["weight"]) == (80, 2.5)
        client.call("InstanceRequest", phrases.register("a", "81"))  # its push waits for the acknowledgement
        node.deliver_pushes(client)
        assert phrases.ports(client.wait_push("NotifySubscriberRequest").body["serviceInfo"]["hosts"]) == [81]
