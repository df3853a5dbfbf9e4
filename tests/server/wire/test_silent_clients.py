"""The server disconnects clients that stop responding and removes their instances."""

from typing import TYPE_CHECKING

from support.patience import PATIENCE_S
from support.wire import phrases
from support.wire.client import GrpcConnection, call_http

if TYPE_CHECKING:
    from support.node_thread import NodeThread

IDLE_S, STEP_S = 20.0, 0.5


def hosts(node: NodeThread, service: str) -> list[object]:
    return call_http(node.port, "GET", phrases.V1_LIST, {"serviceName": service}).json["hosts"]


def test_unresponsive_client_is_disconnected(new_node: NodeThread) -> None:
    clock = new_node.clock
    clock.on_skip = lambda _: None  # let skipped time count for connections, too
    with (
        GrpcConnection(new_node.grpc_port) as talking,
        GrpcConnection(new_node.grpc_port) as silent,
        GrpcConnection(new_node.grpc_port) as watching,
    ):
        talking.acknowledges = silent.acknowledges = False
        for connection, service in ((talking, "talks"), (watching, "answers"), (silent, "leaves")):
            connection.set_up()
            connection.call("InstanceRequest", phrases.register(service))
        watching.call("SubscribeServiceRequest", phrases.subscribe("leaves"))
        began_s = clock.current_time()

        while hosts(new_node, "leaves"):
            assert clock.current_time() < began_s + 3 * IDLE_S
            new_node.advance(seconds=STEP_S)
            talking.call("HealthCheckRequest", {})
            watching.process_events(0.005)

        assert clock.current_time() >= began_s + IDLE_S
        assert silent.stream_ended()
        assert watching.wait_push("ClientDetectionRequest", PATIENCE_S).body["requestId"]
        gone = watching.wait_push("NotifySubscriberRequest", where=lambda body: body["serviceInfo"]["hosts"] == [])
        assert gone.body["serviceInfo"]["name"] == "leaves"
        assert len(hosts(new_node, "answers")) == 1, "a client that answers the detection request stays"
        assert len(hosts(new_node, "talks")) == 1, "so does a client that only sends messages"
