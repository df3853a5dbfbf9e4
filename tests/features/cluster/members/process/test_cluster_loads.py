"""Clients of a cluster are counted and redistributed, and the leadership can be transferred."""

import contextlib
from collections import Counter
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any

import pytest

from support.cluster_process import ClusterProcess, ask, is_published, publish, wait_until
from support.patience import PATIENCE_S
from support.wire.client import GrpcConnection

if TYPE_CHECKING:
    from support.node_process import NodeProcess

    MakeCluster = Callable[..., ClusterProcess]

LOADER = "/nacos/v3/admin/core/loader"
RAFT = "/nacos/v3/admin/core/ops/raft"


@pytest.fixture
def clients() -> Iterator[Clients]:
    with contextlib.ExitStack() as stack:
        yield Clients(stack)


class Clients:
    """gRPC clients that can follow requests to connect to another node."""

    def __init__(self, stack: contextlib.ExitStack) -> None:
        self._stack = stack
        self.connections: list[GrpcConnection] = []

    def connect(self, count: int, port: int) -> None:
        for _ in range(count):
            connection = self._stack.enter_context(GrpcConnection(port + 1000))
            connection.set_up()
            self.connections.append(connection)

    def redirects(self) -> Counter[int]:
        """Return how many clients each HTTP port is to receive."""
        found: Counter[int] = Counter()
        for connection in self.connections:
            connection.process_events(0.05)
            found.update(int(push.body["serverPort"]) for push in _resets(connection))
        return found

    def wait_redirects(self, wanted: dict[int, int]) -> None:
        """Wait until the redirects are exactly `wanted`."""
        wait_until(lambda: self.redirects() == wanted, PATIENCE_S, lambda: f"{self.redirects()}, and not {wanted}")
        assert self.redirects() == wanted

    def follow_redirects(self) -> None:
        """Reconnect the clients that the server has redirected."""
        for connection in list(self.connections):
            if resets := _resets(connection):
                connection.close()
                self.connections.remove(connection)
                self.connect(1, int(resets[0].body["serverPort"]))


def _resets(connection: GrpcConnection) -> list[Any]:
    return [push for push in connection.pushes if push.kind == "ConnectResetRequest"]


def cluster_load(node: NodeProcess) -> dict[str, Any]:
    answer = ask(node, "GET", f"{LOADER}/cluster")
    assert answer is not None
    assert answer.status == 200, answer
    return dict(answer.json["data"])


def client_counts(node: NodeProcess) -> dict[str, int]:
    return {each["address"]: each["sdkConCount"] for each in cluster_load(node)["detail"]}


def rebalance(node: NodeProcess, **named: str) -> str:
    answer = ask(node, "POST", f"{LOADER}/smartReloadCluster", **named)
    assert answer is not None
    assert answer.status == 200, answer
    return str(answer.json["data"])


@pytest.mark.thorough
def test_clients_of_all_members_are_counted_and_rebalanced(cluster_of: MakeCluster, clients: Clients) -> None:
    cluster = cluster_of()
    cluster.start()
    full, one, other = cluster.nodes
    clients.connect(9, full.port)
    clients.connect(1, one.port)
    wait_until(lambda: cluster_load(other)["completed"], PATIENCE_S, lambda: f"{cluster_load(other)}")
    summed = cluster_load(other)
    assert [each["address"] for each in summed.pop("detail")] == sorted(node.address for node in cluster.nodes)
    assert summed == {"memberCount": 3, "metricsCount": 3, "completed": True} | {
        "max": 9,
        "min": 0,
        "avg": 3,
        "threshold": "3.3",
        "total": 10,
    }
    assert client_counts(full) == {full.address: 9, one.address: 1, other.address: 0}

    assert rebalance(other, loaderFactor="3") == "ignore", "a factor of 3 allows four times the average"
    assert clients.redirects() == Counter()
    assert rebalance(other) == "ok"
    clients.wait_redirects({one.port: 2, other.port: 3})
    clients.follow_redirects()
    wait_until(
        lambda: client_counts(one) == {full.address: 4, one.address: 3, other.address: 3},
        PATIENCE_S,
        lambda: f"{client_counts(one)}",
    )
    assert rebalance(full, loaderFactorStr="0.3") == "ignore"
    assert clients.redirects() == Counter()


@pytest.mark.thorough
def test_rebalance_ignores_unreachable_members(cluster_of: MakeCluster, clients: Clients) -> None:
    cluster = cluster_of()
    cluster.start()
    full, one, crashed = cluster.nodes
    clients.connect(4, full.port)
    crashed.kill()
    assert crashed.address not in client_counts(one), "the crashed node is left out even before its failure is detected"
    summed = cluster_load(one)
    assert (summed["memberCount"], summed["metricsCount"], summed["completed"]) == (3, 2, False)
    assert rebalance(full) == "ok", "the node that gets the request can redirect its own clients"
    clients.wait_redirects({one.port: 2})


@pytest.mark.thorough
def test_raft_operations_work_as_in_nacos(cluster_of: MakeCluster) -> None:
    cluster = cluster_of()
    cluster.start()
    target, other = cluster.followers()

    def operate(node: NodeProcess, command: str, value: str) -> tuple[int, str]:
        answer = ask(node, "POST", RAFT, within_s=PATIENCE_S, command=command, value=value)
        assert answer is not None
        return answer.status, str(answer.json["data"])

    port_of_raft = target.port + 1001
    wait_until(
        lambda: operate(other, "transferLeader", f"127.0.0.1:{port_of_raft}") == (200, "None"),
        PATIENCE_S,
        lambda: "the node knows no leader",
    )
    wait_until(lambda: cluster.leader() is target, PATIENCE_S, lambda: "the target does not lead")
    assert is_published(publish(other, "d", "x"))
    status, text = operate(other, "doSnapshot", target.address)
    assert (status, f"snapshot of {target.address}: send the request to that node" in text) == (400, True)
    assert operate(target, "doSnapshot", target.address) == (200, "None")
    [removed] = [node for node in cluster.nodes if node not in (target, other)]
    assert operate(other, "removePeer", removed.address) == (200, "None")
    members = ask(other, "GET", "/nacos/v1/core/cluster/simple/nodes")
    assert members is not None
    assert sorted(members.json["data"]) == sorted([target.address, other.address])
