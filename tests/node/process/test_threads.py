"""A node with four threads gives the same results as one with a single thread."""

import random
import threading
from contextlib import ExitStack, closing
from http.client import HTTPConnection
from typing import TYPE_CHECKING, Any

import pytest

from support.patience import PATIENCE_S
from support.wire import phrases
from support.wire.client import GrpcConnection, call_http

if TYPE_CHECKING:
    from support.node_process import NodeProcess, StartNode

SERVICES = [f"orders-{number}" for number in range(4)]
PROVIDERS_COUNT = 6
CHANGES_COUNT = 60


def change_instances(node: NodeProcess, number: int, subscribed: threading.Barrier, read: threading.Barrier) -> None:
    """Register and remove instances over one connection, like a provider that starts and stops."""
    rng = random.Random(number)
    with GrpcConnection(node.grpc_port) as connection:
        connection.set_up()
        subscribed.wait(PATIENCE_S)
        for _ in range(CHANGES_COUNT):
            service, weight = rng.choice(SERVICES), float(rng.randrange(1, 5))
            is_removal = rng.random() < 0.4
            instance = {"ip": f"10.0.0.{number}", "port": 80, "weight": weight}
            kind = "deregisterInstance" if is_removal else "registerInstance"
            request = {"serviceName": service, "groupName": phrases.GROUP, "type": kind, "instance": instance}
            assert connection.call("InstanceRequest", request).body["success"]
            assert connection.call("ServiceQueryRequest", request).body["success"]
        read.wait(PATIENCE_S)  # the instances live as long as the connection


def hosts_of(service_info: dict[str, Any]) -> list[tuple[str, float]]:
    return sorted((host["ip"], host["weight"]) for host in service_info["hosts"])


def final_lists(node: NodeProcess) -> dict[str, list[tuple[str, float]]]:
    """Return the lists after concurrent changes. Each of three subscribers must have received them."""
    subscribed, read = threading.Barrier(PROVIDERS_COUNT + 1), threading.Barrier(PROVIDERS_COUNT + 1)
    providers = [
        threading.Thread(target=change_instances, args=(node, number, subscribed, read), daemon=True)
        for number in range(PROVIDERS_COUNT)
    ]
    subscribers = [GrpcConnection(node.grpc_port) for _ in range(3)]
    for connection in subscribers:
        connection.set_up()
        for service in SERVICES:
            connection.call("SubscribeServiceRequest", phrases.subscribe(service))
    for provider in providers:
        provider.start()
    subscribed.wait(PATIENCE_S)
    while read.n_waiting < PROVIDERS_COUNT:
        for connection in subscribers:
            connection.process_events(0.02)
    lists = {
        service: hosts_of(call_http(node.port, "GET", phrases.V1_LIST, {"serviceName": service}).json)
        for service in SERVICES
    }
    for connection in subscribers:
        received: dict[str, Any] = {}
        while received != lists:
            info = connection.wait_push("NotifySubscriberRequest").body["serviceInfo"]
            received[info["name"]] = hosts_of(info)
    read.wait(PATIENCE_S)
    for thread in providers:
        thread.join(PATIENCE_S)
    for connection in subscribers:
        connection.close()
    return lists


@pytest.mark.thorough
def test_one_and_four_threads_give_the_same_lists(start_node: StartNode) -> None:
    one, four = (final_lists(start_node("--threads", count, name=count)) for count in ("1", "4"))
    assert one == four
    assert all(one.values())


@pytest.mark.parametrize("count", ["0", "16"])
def test_number_of_threads_has_limits(start_node: StartNode, count: str) -> None:
    with pytest.raises(RuntimeError, match="must be a whole number from 1 to 15"):
        start_node("--threads", count)


@pytest.mark.thorough
def test_long_polls_that_begin_during_a_publication_are_answered(start_node: StartNode) -> None:
    """A thread compares the md5 before the change, but the main thread gets the request after its notifications."""
    node = start_node("--threads", "4")
    headers = {"Long-Pulling-Timeout": "30000"}
    with ExitStack() as stack:
        publisher, *listeners = (
            stack.enter_context(closing(HTTPConnection("127.0.0.1", node.port, timeout=PATIENCE_S))) for _ in range(41)
        )
        for number in range(100):
            publisher.request("POST", f"/nacos/v1/cs/configs?dataId=c{number}&group=G&content=new")
            for listener in listeners:
                path = f"/nacos/v1/cs/configs/listener?Listening-Configs=c{number}%02G%02%01"
                listener.request("POST", path, headers=headers)
            assert publisher.getresponse().read() == b"true"
            assert {listener.getresponse().read() for listener in listeners} == {b"c%d%%02G%%01\n" % number}
