"""The server disconnects clients that stop responding and removes their instances."""

from __future__ import annotations

from typing import TYPE_CHECKING

from support.patience import PATIENCE_S
from wire import phrases
from wire.client import GrpcConnection

if TYPE_CHECKING:
    from support.timed_node import TimedNode

IDLE_S, STEP_S = 20.0, 0.5


def test_unresponsive_client_is_disconnected(timed_node: TimedNode) -> None:
    server = timed_node.server
    server._running.clock.on_skip = lambda _: None  # let skipped time count for connections, too
    with (
        GrpcConnection(timed_node.grpc_port) as talking,
        GrpcConnection(timed_node.grpc_port) as silent,
        GrpcConnection(timed_node.grpc_port) as watching,
    ):
        talking.acknowledges = silent.acknowledges = False
        for connection, service in ((talking, "talks"), (watching, "answers"), (silent, "leaves")):
            connection.set_up()
            connection.call("InstanceRequest", phrases.register(service))
        watching.call("SubscribeServiceRequest", phrases.subscribe("leaves"))
        began_s = server._running.clock.current_time()

        while server.naming.list("leaves").hosts:
            assert server._running.clock.current_time() < began_s + 3 * IDLE_S
            server.advance(seconds=STEP_S)
            talking.call("HealthCheckRequest", {})
            watching.process_events(0.005)

        assert server._running.clock.current_time() >= began_s + IDLE_S
        assert silent.stream_ended()
        assert watching.wait_push("ClientDetectionRequest", PATIENCE_S).body["requestId"]
        gone = watching.wait_push("NotifySubscriberRequest", where=lambda body: body["serviceInfo"]["hosts"] == [])
        assert gone.body["serviceInfo"]["name"] == "leaves"
        assert len(server.naming.list("answers").hosts) == 1, "a client that answers the detection request stays"
        assert len(server.naming.list("talks").hosts) == 1, "so does a client that only sends messages"
