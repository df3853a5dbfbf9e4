"""A cluster inside a test: members can be killed, restarted and separated."""

import socket
import sys
import urllib.request
from collections.abc import Iterator

import pytest

import nacos_core
import nacos_core.testing
from nacos_core import limits
from nacos_core.node.embedded_cluster import RESERVATION_OFFSET, cluster_settings
from support.accounts import log_in
from support.patience import PATIENCE_S


@pytest.fixture
def cluster() -> Iterator[nacos_core.testing.Cluster]:
    with nacos_core.testing.cluster(3) as cluster:
        yield cluster


def texts(cluster: nacos_core.testing.Cluster, data_id: str) -> list[str | None]:
    """Return a configuration as each running member knows it."""
    configs = [cluster[number].config.get(data_id) for number in cluster.running]
    return [None if config is None else config.text for config in configs]


def test_members_replicate_and_serve_clients(cluster) -> None:
    cluster[0].config.publish("a", "1")
    assert texts(cluster, "a") == ["1", "1", "1"]
    assert cluster.addresses == [cluster[number].address for number in range(3)]
    assert cluster.address == ",".join(cluster.addresses)
    for number in range(3):
        url = f"{cluster[number].url}/nacos/v1/cs/configs?dataId=a&group=DEFAULT_GROUP"
        with urllib.request.urlopen(url, timeout=PATIENCE_S) as response:
            assert response.read() == b"1"


@pytest.mark.thorough
def test_lost_leader_is_replaced(cluster) -> None:
    cluster[0].config.publish("a", "1")
    lost = cluster.lose_leader()
    assert cluster.running == [number for number in range(3) if number != lost]
    assert cluster.leader() != lost
    with pytest.raises(LookupError, match=f"member {lost} is not running"):
        cluster[lost]
    cluster[cluster.leader()].config.publish("a", "2")
    cluster.restart(lost)
    assert texts(cluster, "a") == ["2", "2", "2"]


@pytest.mark.thorough
def test_cluster_without_a_majority_has_no_leader_and_keeps_its_data(cluster) -> None:
    for number in range(5):
        cluster[0].config.publish("a", str(number))
    for number in (0, 1):
        cluster.kill(number)
    with pytest.raises(TimeoutError, match="no majority"):
        cluster.leader()
    cluster.kill(2)
    assert cluster.running == []
    for number in range(3):
        cluster.restart(number)
    assert texts(cluster, "a") == ["4", "4", "4"]


@pytest.mark.thorough
def test_partition_separates_members_until_it_is_healed(cluster) -> None:
    old = cluster.leader()
    others = {0, 1, 2} - {old}
    cluster.partition({old}, others)
    assert cluster.leader() in others
    cluster[min(others)].config.publish("a", "1")
    assert cluster[old].config.get("a") is None
    with pytest.raises(nacos_core.NotReady):
        cluster[old].config.get_linearizable("a")
    cluster.heal()
    assert texts(cluster, "a") == ["1", "1", "1"]


@pytest.mark.thorough
def test_time_passes_without_elections(cluster) -> None:
    leader = cluster.leader()
    term = cluster._running.nodes[leader].raft.machine.current_term
    cluster[0].locks.acquire("report", expires_after_ms=10_000)
    cluster.advance(seconds=11)
    assert cluster[0].locks.holder("report") is None
    assert cluster.leader() == leader
    assert cluster._running.nodes[leader].raft.machine.current_term == term


def test_repr_lists_running_members(cluster) -> None:
    cluster.kill(1)
    first, _, last = cluster.addresses
    assert repr(cluster) == f"<nacos_core.testing.Cluster running={{0: {first}, 2: {last}}}>"


@pytest.mark.thorough
def test_cluster_starts_on_other_ports_if_one_is_taken(monkeypatch: pytest.MonkeyPatch) -> None:
    module = sys.modules["nacos_core.testing.cluster"]
    first = [cluster_settings(3, election_timeout_ms=1000)]

    def choose(count: int, **options):
        return first.pop() if first else cluster_settings(count, **options)

    monkeypatch.setattr(module, "cluster_settings", choose)
    with socket.create_server(("127.0.0.1", first[0][2].port)), nacos_core.testing.cluster(3) as cluster:
        assert cluster.running == [0, 1, 2]
    assert first == []


@pytest.mark.thorough
def test_other_clusters_leave_the_ports_of_a_killed_member(cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    cluster.kill(0)
    monkeypatch.setattr(limits, "CLUSTER_PORTS", [int(cluster.addresses[0].split(":")[1])])
    with pytest.raises(nacos_core.errors.StartError, match="no free ports"):
        cluster_settings(1, election_timeout_ms=1000)
    cluster.restart(0)


def test_nodes_on_free_ports_cannot_overlap() -> None:
    offsets = (0, limits.GRPC_PORT_OFFSET, limits.PEER_PORT_OFFSET, RESERVATION_OFFSET)
    used = [port + offset for port in limits.CLUSTER_PORTS for offset in offsets]
    assert len(set(used)) == len(used)
    assert max(used) < min(limits.FREE_PORTS)


@pytest.mark.thorough
def test_member_whose_port_is_taken_does_not_start(cluster) -> None:
    cluster.kill(0)
    host, port = cluster.addresses[0].split(":")
    with (
        socket.create_server((host, int(port))),
        pytest.raises(nacos_core.errors.StartError, match=f"cannot listen on {host} port {port}"),
    ):
        cluster.restart(0)
    assert cluster.running == [1, 2]
    cluster.restart(0)
    assert cluster.running == [0, 1, 2]


@pytest.mark.thorough
def test_cluster_with_authentication_accepts_the_first_login() -> None:
    with nacos_core.testing.cluster(3, auth=True) as cluster:
        for address in cluster.addresses:
            assert log_in(int(address.rpartition(":")[2]), "nacos", "nacos")
