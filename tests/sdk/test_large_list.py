"""The Java client subscribes to a service whose list outgrows the size that it accepts."""

import time
from contextlib import ExitStack, closing

import pytest

from harness import Client, instance
from support.patience import PATIENCE_S, wait_until
from support.wire import phrases
from support.wire.client import GrpcConnection, call_http
from test_java import V3

pytestmark = [pytest.mark.sdk, pytest.mark.timeout(600)]

LARGE_HEAP = {"_JAVA_OPTIONS": "-Xmx256m"}
"""The SDK copies each list for its log and its cache. For the largest list, that nearly fills the usual 128 MiB."""


def test_subscriber_keeps_its_connection_and_becomes_current_again(own_node, command_of, tmp_path):
    def provide(provider, ports):
        instances = [phrases.instance(port, metadata={"methods": "m" * 60_000}) for port in ports]
        assert provider.call("BatchInstanceRequest", phrases.batch("big", instances)).body["success"]

    def list_clients():
        return set(call_http(own_node.port, "GET", "/nacos/v2/ns/client/list").json["data"])

    with closing(Client(V3, command_of(V3), own_node.address, tmp_path, LARGE_HEAP)) as java, ExitStack() as stack:
        java.wait_ready().register("own", instance(80))
        first, second = (stack.enter_context(GrpcConnection(own_node.grpc_port)) for _ in range(2))
        first.set_up()
        second.set_up()
        began, big, other = time.monotonic(), java.subscribe("big"), java.subscribe("other")
        provide(first, range(1, 101))
        provide(second, range(101, 174))  # the most that fit
        big.wait_for(list(range(1, 174)), began, PATIENCE_S)
        before, began = list_clients(), time.monotonic()

        provide(second, range(101, 175))
        wait_until(lambda: "larger than gRPC clients accept" in call_http(own_node.port, "GET", "/health").text)
        first.call("InstanceRequest", phrases.register("other"))
        other.wait_for([80], began, PATIENCE_S)
        provide(second, [101])
        big.wait_for(list(range(1, 102)), began, PATIENCE_S)
        assert list_clients() == before
