"""A cluster of three nodes, each with a client of another SDK, while each node crashes once."""

import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING, Self
from urllib.parse import urlencode

import pytest

import test_go
import test_java
import test_node
from harness import GROUP, Client, ClientKind, instance, ports, unique
from scenarios import wait_until
from support.cluster_process import ClusterProcess, ask, is_running, wait_ready
from support.patience import PATIENCE_S

if TYPE_CHECKING:
    from support.node_process import NodeProcess

PROVIDERS = {7001: test_go.TestGo.kind, 7002: test_node.TestNode.kind, 7003: test_java.V2}
"""SDKs that register again within the grace period. The Python SDK does so only every 30 s, so its users need a higher
``--distro-connection-grace-ms``.
"""
CONSISTENCY = "/nacos/v3/admin/core/distro/consistency"


class ListMonitor:
    """A thread that lists a service at every node all the time and records incomplete lists."""

    def __init__(self, cluster: ClusterProcess, service: str) -> None:
        self.broken: list[str] = []
        self.requests_count = 0
        self._began = time.monotonic()
        self._cluster = cluster
        self._path = f"/nacos/v1/ns/instance/list?{urlencode({'serviceName': service, 'groupName': GROUP})}"
        self._is_over = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_exception: object) -> None:
        self._is_over.set()
        self._thread.join(PATIENCE_S)

    def wait_for_requests(self, count: int) -> None:
        wanted = self.requests_count + count
        wait_until(lambda: self.requests_count >= wanted, PATIENCE_S, "the nodes answer")

    def _run(self) -> None:
        while not self._is_over.wait(0.02):
            for number, node in enumerate(self._cluster.nodes):
                answer = ask(node, "GET", self._path, within_s=2.0) if is_running(node) else None
                if answer is not None and answer.status == 200:  # a node that is still loading returns another status
                    self.requests_count += 1
                    found = ports(answer.json["hosts"])
                    if found != sorted(PROVIDERS):
                        self.broken.append(f"{time.monotonic() - self._began:.2f} s: node {number} listed {found}")


def has_live_publishers(node: NodeProcess, service: str) -> bool:
    """Return whether every instance is published by a running node, and not only kept from before its crash."""
    answer = ask(node, "GET", CONSISTENCY, serviceName=service, groupName=GROUP)
    if answer is None or answer.status != 200:
        return False
    publishers = [each for each in answer.json["data"]["publishers"] if not each["hidden"]]
    return len(publishers) == len(PROVIDERS) and all("is gone" not in each["why"] for each in publishers)


@pytest.mark.sdk
@pytest.mark.slow
@pytest.mark.timeout(1800)  # the client programs may have to be built
def test_crash_of_each_node_hides_no_provider(command_of: Callable[[ClientKind], list[str]], tmp_path: Path) -> None:
    commands = {port: command_of(kind) for port, kind in PROVIDERS.items()}
    service = unique("cluster")
    clients: list[Client] = []
    with ClusterProcess(tmp_path / "nodes") as cluster:
        cluster.start()
        try:
            for (port, kind), node in zip(PROVIDERS.items(), cluster.nodes, strict=True):
                clients.append(Client(kind, commands[port], node.address, tmp_path / kind.name))
            for client, port in zip(clients, PROVIDERS, strict=True):
                assert client.wait_ready().register(service, instance(port))
            began = time.monotonic()
            subscriptions = [client.subscribe(service) for client in clients]
            for subscription in subscriptions:
                subscription.wait_for(sorted(PROVIDERS), began)
            ready_at = time.monotonic()
            with ListMonitor(cluster, service) as watch:
                for node in cluster.nodes:
                    node.kill()
                    watch.wait_for_requests(50)  # to the other nodes
                    node.launch()
                    wait_ready(node)
                    wait_until(
                        lambda node=node: has_live_publishers(node, service),
                        PATIENCE_S,
                        "all providers have reconnected",
                    )
            assert watch.requests_count > 100
            assert watch.broken == []
            for client in clients:
                received = [ports(event["instances"]) for event in client.events("instances", ready_at)]
                assert all(each == sorted(PROVIDERS) for each in received), f"{client.kind.name} received {received}"
                assert ports(client.instances(service)) == sorted(PROVIDERS)
        finally:
            for client in clients:
                client.close()
