"""Clients of a cluster stay listed while its nodes crash, restart or redirect them. The tests skip the waiting time."""

from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass, replace
from importlib import import_module
from typing import TYPE_CHECKING, Any

import pytest

from nacos_core.node.embedded_cluster import cluster_settings
from nacos_core.settings import Settings
from support import stopped
from support.cluster_process import wait_until
from support.discovery_clients import INSTANCE, SERVICE, Consumer, Reader, listed, register
from support.patience import PATIENCE_S
from support.wire.client import GrpcConnection, call_http

if TYPE_CHECKING:
    import nacos_core.testing

GRACE_S = 15
BEAT_S = 5


@dataclass(frozen=True)
class Address:
    host: str
    port: int

    @property
    def grpc_port(self) -> int:
        return self.port + 1000


class Site:
    """A cluster and the clients that a test has connected to it."""

    def __init__(self, cluster: nacos_core.testing.Cluster, stack: ExitStack) -> None:
        self.cluster = cluster
        self.nodes = [Address("127.0.0.1", int(each.rpartition(":")[2])) for each in cluster.addresses]
        self.keep = stack.enter_context

    def provide(self, number: int, *ips: str) -> GrpcConnection:
        connection = self.keep(GrpcConnection(self.nodes[number].grpc_port))
        connection.set_up()
        register(connection, *ips)
        return connection

    def beat(self, number: int, ip: str) -> None:
        """Send a beat, and register if the node does not know the instance, as SDKs do."""
        name = {"serviceName": SERVICE, "ip": ip, "port": "80"}
        if call_http(self.nodes[number].port, "PUT", f"{INSTANCE}/beat", name).json["code"] == 20404:
            assert call_http(self.nodes[number].port, "POST", INSTANCE, name).text == "ok"

    def lists(self) -> list[list[str]]:
        return [listed(self.nodes[number]) for number in self.cluster.running]

    def wait_listed(self, wanted: list[str]) -> None:
        wait_until(lambda: all(each == wanted for each in self.lists()), PATIENCE_S, lambda: f"{self.lists()}")

    def check_listed(self, wanted: list[str], seconds: int) -> None:
        """Check all running nodes after each of the next seconds."""
        for _ in range(seconds):
            assert self.lists() == [wanted] * len(self.cluster.running)
            self.cluster.advance(seconds=1)


@pytest.fixture
def site(monkeypatch: pytest.MonkeyPatch) -> Iterator[Site]:
    def with_grace(count: int, **options: Any) -> list[Settings]:
        return [replace(each, distro_connection_grace_ms=GRACE_S * 1000) for each in cluster_settings(count, **options)]

    monkeypatch.setattr(import_module("nacos_core.testing.cluster"), "cluster_settings", with_grace)
    with stopped.cluster(3) as cluster, ExitStack() as stack:
        cluster.advance(seconds=3)  # the members share the responsibility for beating clients
        yield Site(cluster, stack)


def test_instances_of_a_crashed_node_stay_for_the_grace_period(site: Site) -> None:
    site.provide(0, "10.0.0.1")
    site.provide(1, "10.0.0.2", "10.0.0.3")
    everything = ["10.0.0.1", "10.0.0.2", "10.0.0.3"]
    site.wait_listed(everything)
    site.cluster.kill(0)
    site.check_listed(everything, GRACE_S // 3)
    site.cluster.advance(seconds=GRACE_S - GRACE_S // 3 + 2)
    assert site.lists() == [everything[1:]] * 2


@pytest.mark.thorough
def test_instance_that_a_batch_leaves_out_after_a_crash_does_not_get_the_grace_period(site: Site) -> None:
    site.provide(0, "10.0.0.1", "10.0.0.2", "10.0.0.3")
    site.wait_listed(["10.0.0.1", "10.0.0.2", "10.0.0.3"])
    site.cluster.kill(0)
    register(site.provide(1, "10.0.0.1", "10.0.0.2", "10.0.0.3"), "10.0.0.2", "10.0.0.3")
    site.cluster.advance(seconds=GRACE_S // 2)
    assert site.lists() == [["10.0.0.2", "10.0.0.3"]] * 2


@pytest.mark.thorough
def test_client_that_changes_nodes_stays_listed(site: Site) -> None:
    connection = site.provide(0, "10.0.0.1")
    site.wait_listed(["10.0.0.1"])
    consumers = []
    for number in range(3):
        consumers.append(site.keep(Consumer(site.nodes[(number + 2) % 3])))
        site.cluster.kill(number)
        connection.close()
        site.check_listed(["10.0.0.1"], 3)
        connection = site.provide((number + 1) % 3, "10.0.0.1")
        site.check_listed(["10.0.0.1"], 3)
        site.cluster.restart(number)
        site.check_listed(["10.0.0.1"], 3)
    site.provide(2, "10.0.0.2")  # its push follows all others
    both = ("10.0.0.1", "10.0.0.2")
    wait_until(lambda: both in consumers[-1].told, PATIENCE_S, lambda: f"{consumers[-1].told}")
    assert {told for each in consumers for told in each.told} == {both[:1], both}, "no subscriber got an empty list"


@pytest.mark.thorough
def test_redirected_nacos_client_stays_listed(site: Site) -> None:
    """Official clients close the old connection first, and some register again only 3 s later."""
    connection = site.provide(0, "10.0.0.1")
    site.wait_listed(["10.0.0.1"])
    with ExitStack() as stack:
        readers = [stack.enter_context(Reader(node)) for node in site.nodes]
        for number, node in enumerate(site.nodes):
            answer = call_http(node.port, "POST", "/nacos/v3/admin/core/loader/reloadCurrent", form={"count": "0"})
            assert answer.status == 200, answer
            connection.wait_push("ConnectResetRequest")
            connection.close()
            site.check_listed(["10.0.0.1"], 3)
            connection = site.provide((number + 1) % 3, "10.0.0.1")
            site.check_listed(["10.0.0.1"], 2)
    assert [set(reader.seen) for reader in readers] == [{("10.0.0.1",)}] * 3
    connection.close()
    site.cluster.advance(seconds=1)
    site.wait_listed([])


@pytest.mark.thorough
def test_clients_with_several_servers_survive_a_node_failure(site: Site) -> None:
    """The node stays down for longer than the grace period, and its clients move to another one."""
    beating = {f"10.0.1.{number}": number for number in range(3)}
    everything = [*(f"10.0.0.{number}" for number in range(3)), *beating]
    for ip, number in beating.items():
        site.provide(number, everything[number])
        site.beat(number, ip)
    site.wait_listed(everything)
    consumers = [site.keep(Consumer(node)) for node in site.nodes[1:]]
    site.cluster.kill(0)
    site.provide(1, "10.0.0.0")
    for _ in range(GRACE_S // BEAT_S + 2):
        for ip, number in beating.items():
            site.beat(number or 1, ip)
        site.cluster.advance(seconds=BEAT_S)
        assert site.lists() == [everything] * 2
    site.cluster.restart(0)
    site.check_listed(everything, BEAT_S)
    site.provide(0, "10.0.2.1")  # its push follows all others
    last = (*everything, "10.0.2.1")
    wait_until(lambda: all(each.told[-1] == last for each in consumers), PATIENCE_S, lambda: "no push")
    assert [set(consumer.told) for consumer in consumers] == [{tuple(everything), last}] * 2
