"""The server disconnects clients that stop responding and removes their instances."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING

from support.patience import PATIENCE_S
from wire import phrases
from wire.client import GrpcConnection

if TYPE_CHECKING:
    from support.node_process import StartNode

IDLE_S = 20.0


def test_unresponsive_client_is_disconnected(start_node: StartNode) -> None:
    node = start_node()
    with (
        GrpcConnection(node.grpc_port) as unused,
        GrpcConnection(node.grpc_port) as silent,
        GrpcConnection(node.grpc_port) as watching,
    ):
        unused.set_up()
        unused.call("InstanceRequest", phrases.register("unused"))
        silent.acknowledges = False
        silent.set_up()
        watching.set_up()
        watching.call("InstanceRequest", phrases.register("stays"))
        watching.call("SubscribeServiceRequest", phrases.subscribe("leaves"))
        silent.call("InstanceRequest", phrases.register("leaves"))
        began = time.monotonic()
        watching.wait_push("NotifySubscriberRequest", PATIENCE_S, lambda body: body["serviceInfo"]["hosts"] != [])
        detected = watching.wait_push("ClientDetectionRequest", PATIENCE_S)
        assert detected.body["requestId"]
        gone = watching.wait_push(
            "NotifySubscriberRequest", PATIENCE_S, lambda body: body["serviceInfo"]["hosts"] == []
        )
        assert gone.body["serviceInfo"]["name"] == "leaves"
        assert time.monotonic() - began >= IDLE_S
        assert silent.stream_ended()
        hosts = watching.call("ServiceQueryRequest", phrases.query("stays")).body["serviceInfo"]["hosts"]
        assert len(hosts) == 1, "a client that answers the detection request stays connected"
        hosts = unused.call("ServiceQueryRequest", phrases.query("unused")).body["serviceInfo"]["hosts"]
        assert len(hosts) == 1, "so does a client that only sends messages"
