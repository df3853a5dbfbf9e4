"""Official clients that know all members provide a service and write, while each member is restarted in turn."""

import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

import test_java
import test_python
from harness import GROUP, Client, ClientKind, instance, ports
from races import Publisher
from scenarios import wait_until
from support.cluster_process import ClusterProcess, ask, is_running, wait_ready
from support.patience import PATIENCE_S
from test_cluster import CONSISTENCY

if TYPE_CHECKING:
    from support.node_process import NodeProcess

PROVIDERS = {7001: test_java.V1, 7002: test_java.V2, 7003: test_java.V3, 7004: test_python.TestPython3.kind}
SERVICE = "orders"


def write(client: Client, is_over: threading.Event) -> list[str]:
    """Publish until ``is_over``, and return the failures."""
    publisher = Publisher(client, client.kind.name)
    while not is_over.wait(0.1):
        publisher.publish()
    return publisher.failures


def read_lists(cluster: ClusterProcess, is_over: threading.Event) -> list[list[int]]:
    """Query all members until ``is_over``, and return the short lists."""
    short = []
    while not is_over.wait(0.1):
        for node in filter(is_running, cluster.nodes):
            answer = ask(node, "GET", "/nacos/v1/ns/instance/list", within_s=2.0, serviceName=SERVICE)
            if answer is not None and answer.status == 200 and ports(answer.json["hosts"]) != sorted(PROVIDERS):
                short.append(ports(answer.json["hosts"]))
    return short


def have_all_returned(node: NodeProcess) -> bool:
    answer = ask(node, "GET", CONSISTENCY, serviceName=SERVICE, groupName=GROUP)
    listed = [] if answer is None else [each for each in answer.json["data"]["publishers"] if not each["hidden"]]
    return len(listed) == len(PROVIDERS) and all("is gone" not in each["why"] for each in listed)


@pytest.mark.sdk
@pytest.mark.slow
@pytest.mark.timeout(1800)  # the client programs may have to be built
def test_rolling_restart_fails_no_write_and_hides_no_provider(
    command_of: Callable[[ClientKind], list[str]], tmp_path: Path
) -> None:
    commands = {port: command_of(kind) for port, kind in PROVIDERS.items()}
    clients: list[Client] = []
    is_over = threading.Event()
    with ClusterProcess(tmp_path / "nodes") as cluster, ThreadPoolExecutor(len(PROVIDERS) + 1) as pool:
        cluster.start()
        servers = ",".join(node.address for node in cluster.nodes)
        try:
            for port, kind in PROVIDERS.items():
                clients.append(Client(kind, commands[port], servers, tmp_path / kind.name))
            for client, port in zip(clients, PROVIDERS, strict=True):
                assert client.wait_ready().register(SERVICE, instance(port))
                assert client.publish(client.kind.name, "0")
            wait_until(lambda: all(map(have_all_returned, cluster.nodes)), PATIENCE_S, "all providers are listed")
            writers = [pool.submit(write, client, is_over) for client in clients]
            reader = pool.submit(read_lists, cluster, is_over)
            for node in cluster.nodes:
                node.process.terminate()
                assert node.process.wait(PATIENCE_S) == 0
                node.stop()
                node.launch()
                wait_ready(node)
            wait_until(lambda: all(map(have_all_returned, cluster.nodes)), PATIENCE_S + 30, "all have registered again")
            is_over.set()
            pool.shutdown()
            assert all(client.publish(client.kind.name, "last") for client in clients)
        finally:
            is_over.set()
            pool.shutdown()
            for client in clients:
                client.close()
    assert [failure for writer in writers for failure in writer.result()] == []
    assert reader.result() == []
