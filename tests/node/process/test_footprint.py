"""Resources of an idle node: its memory, and memory per idle connection."""

from contextlib import ExitStack

import pytest

from support.cluster_process import wait_until
from support.node_process import COMMAND, StartNode
from support.patience import PATIENCE_S
from support.wire import phrases
from support.wire.client import Closed, GrpcConnection, call_http

IDLE_BYTES_MAX = 80 * 1024 * 1024
"""For the extension of the tests, which is larger. `make compare` measures the optimized one.

About 7 MiB are the functions that CPython 3.14 keeps for deferred annotations, even for those that nobody reads.
"""
CONNECTION_BYTES_MAX = 25 * 1024
OUTPUT_BYTES_MAX = 64 * 1024 * 1024
CONNECTIONS = 400


@pytest.mark.thorough
def test_idle_node_uses_little_memory(start_node: StartNode) -> None:
    node = start_node(command=COMMAND)
    assert call_http(node.port, "GET", "/nacos/v1/ns/operator/metrics").status == 200
    with GrpcConnection(node.grpc_port) as connection:  # its push comes from a timer, after the tasks of the start
        connection.set_up()
        connection.call("SubscribeServiceRequest", phrases.subscribe("idle"))
        connection.wait_push("NotifySubscriberRequest")
    used = node.memory_bytes()
    print(f"{used / 1024 / 1024:.1f} MiB resident")
    assert used < IDLE_BYTES_MAX


@pytest.mark.thorough
def test_idle_connection_uses_little_memory(start_node: StartNode) -> None:
    """Each connection is set up like that of an SDK, with one subscription and one listener."""
    node = start_node(command=COMMAND)
    with ExitStack() as stack:

        def connect(count: int) -> None:
            connections = []
            for _ in range(count):
                connection = stack.enter_context(GrpcConnection(node.grpc_port))
                connections.append(connection)
                connection.set_up(abilities={})
                connection.call("SubscribeServiceRequest", phrases.subscribe("idle"))
                connection.call("ConfigBatchListenRequest", phrases.listen(("idle", "")))
            for connection in connections:
                connection.wait_push("NotifySubscriberRequest")
                connection.call("HealthCheckRequest", {})  # the node has read the acknowledgement

        connect(50)
        before = node.memory_bytes()
        connect(CONNECTIONS)
        each = (node.memory_bytes() - before) / CONNECTIONS
    print(f"{each / 1024:.1f} KiB per idle gRPC connection")
    assert each < CONNECTION_BYTES_MAX


@pytest.mark.thorough
def test_client_that_never_reads_is_disconnected(start_node: StartNode) -> None:
    """Its pending output is limited and then freed, and other clients are not affected."""
    node = start_node(command=COMMAND)
    content = "x" * (1024 * 1024)
    with GrpcConnection(node.grpc_port) as greedy, GrpcConnection(node.grpc_port) as other:
        greedy.set_up()
        other.set_up()
        other.call("ConfigPublishRequest", phrases.config("large", content=content))
        before = node.memory_bytes()
        most = 0
        for _ in range(300):
            greedy.start("ConfigQueryRequest", phrases.config("large"))
            most = max(most, node.memory_bytes())
            assert other.call("HealthCheckRequest", {}).body["success"] is True
        greedy.wait_hang_up()
        with pytest.raises(Closed):
            greedy.process_events(PATIENCE_S)
        wait_until(lambda: node.memory_bytes() - before < OUTPUT_BYTES_MAX / 4, PATIENCE_S, lambda: "nothing is freed")
        left = node.memory_bytes()
    print(f"{(most - before) / 1024 / 1024:.0f} MiB at most, {(left - before) / 1024 / 1024:.0f} MiB afterwards")
    assert most - before < 2 * OUTPUT_BYTES_MAX
