"""Network partitions between nodes in network namespaces: consumers keep the providers of their own side."""

import contextlib
import itertools
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any

import pytest

from support.cluster_process import wait_until
from support.discovery_clients import Consumer, HttpProvider, Provider, listed
from support.patience import PATIENCE_S
from support.wire.client import call_http

if TYPE_CHECKING:
    from support.network_namespaces import NamespaceCluster
    from support.node_process import NodeProcess

    Separate = Callable[..., NamespaceCluster]

GRACE_MS = 12_000
LONG_GRACE_MS = 600_000
"""No test takes that long, even on a busy machine."""
MARKER = "10.0.2.1"
MINORITY_BEATS = "10.0.1.3"


def distro_state(node: NodeProcess) -> Any:
    return call_http(node.port, "GET", "/nacos/v3/admin/core/distro/consistency", host=node.host).json["data"]


def digests(node: NodeProcess) -> dict[str, str]:
    return {owner["nodeId"]: owner["digest"] for owner in distro_state(node)["holders"] if owner["records"]}


def wait_listed(nodes: Sequence[NodeProcess], wanted: list[str]) -> None:
    wait_until(
        lambda: all(listed(node) == wanted for node in nodes), PATIENCE_S, lambda: f"{[listed(node) for node in nodes]}"
    )


def publish_everywhere(stack: contextlib.ExitStack, cluster: NamespaceCluster) -> list[str]:
    """Start one gRPC provider and one beating provider per node, which use only that node; return all addresses."""
    for number, node in enumerate(cluster.nodes, 1):
        stack.enter_context(Provider(f"10.0.0.{number}", [node]))
        stack.enter_context(HttpProvider(f"10.0.1.{number}", [node]))
    everything = sorted(f"10.0.{kind}.{number}" for kind in (0, 1) for number in (1, 2, 3))
    wait_listed(cluster.nodes, everything)
    return everything


def start_cluster(separate: Separate, grace_ms: int) -> NamespaceCluster:
    cluster = separate("--distro-connection-grace-ms", str(grace_ms))
    wait_responsible(cluster)
    return cluster


def wait_responsible(cluster: NamespaceCluster) -> None:
    wait_until(
        lambda: all(len(distro_state(node)["responsible"]) == 3 for node in cluster.nodes),
        PATIENCE_S,
        lambda: "not all nodes are responsible for clients",
    )


def wait_all_pushed(cluster: NamespaceCluster, consumers: list[Consumer], listed_ips: list[str]) -> None:
    """Wait until the nodes have repaired all differences, and the consumers have all pushes about that.

    A further instance marks the end: each consumer gets its push last.
    """
    wait_responsible(cluster)
    wait_until(
        lambda: digests(cluster.nodes[0]) == digests(cluster.nodes[1]) == digests(cluster.nodes[2]),
        PATIENCE_S,
        lambda: f"{[digests(node) for node in cluster.nodes]}",
    )
    with Provider(MARKER, cluster.nodes):
        wait_until(
            lambda: all(consumer.told[-1] == (*listed_ips, MARKER) for consumer in consumers),
            PATIENCE_S,
            lambda: f"{[consumer.told for consumer in consumers]}",
        )


def without_marker(pushed: list[tuple[str, ...]]) -> set[tuple[str, ...]]:
    return {tuple(ip for ip in ips if ip != MARKER) for ips in pushed}


@pytest.mark.external
def test_partition_shorter_than_the_grace_period_is_invisible(separate: Separate) -> None:
    cluster = start_cluster(separate, LONG_GRACE_MS)
    with contextlib.ExitStack() as stack:
        everything = publish_everywhere(stack, cluster)
        consumers = [stack.enter_context(Consumer(node)) for node in cluster.nodes]
        cluster.cut(cluster.nodes[2])
        wait_until(
            lambda: not distro_state(cluster.nodes[2])["seesMajority"], PATIENCE_S, lambda: "the cut is not noticed"
        )
        cluster.heal()
        wait_all_pushed(cluster, consumers, everything)
        assert [without_marker(consumer.told) for consumer in consumers] == [{tuple(everything)}] * 3


@pytest.mark.external
def test_partition_keeps_local_providers_and_heals(separate: Separate) -> None:
    cluster = start_cluster(separate, GRACE_MS)
    alone, majority = cluster.nodes[2], cluster.nodes[:2]
    with contextlib.ExitStack() as stack:
        everything = publish_everywhere(stack, cluster)
        # The beating provider of the isolated node still sends beats, but the majority does not receive them.
        living = [ip for ip in everything if ip not in ("10.0.0.3", MINORITY_BEATS)]
        consumers = [stack.enter_context(Consumer(node)) for node in cluster.nodes]
        cluster.cut(alone)
        wait_until(
            lambda: "10.0.0.3" not in listed(majority[0]),
            PATIENCE_S,
            lambda: "the majority still lists the isolated provider",
        )
        for node in majority:
            assert set(living) <= set(listed(node))
        # The isolated node keeps all instances without a time limit and marks those of other nodes as stale.
        assert listed(alone) == everything
        stale = [
            owner["isStale"] for owner in distro_state(alone)["holders"] if not owner["isOwn"] and owner["records"]
        ]
        assert stale
        assert all(stale)
        # Both sides accept registrations.
        for number, node in ((8, alone), (9, majority[1])):
            stack.enter_context(Provider(f"10.0.0.{number}", [node]))
        assert listed(alone) == sorted([*everything, "10.0.0.8"])
        cluster.heal()
        now_all = sorted([*everything, "10.0.0.8", "10.0.0.9"])
        wait_listed(cluster.nodes, now_all)
        wait_until(
            lambda: all(consumer.told[-1] == tuple(now_all) for consumer in consumers),
            PATIENCE_S,
            lambda: "not all consumers received the complete list",
        )
        push_counts = [len(consumer.told) for consumer in consumers]
        wait_all_pushed(cluster, consumers, now_all)
        for consumer, count in zip(consumers, push_counts, strict=True):
            # Instances whose beats were lost may become healthy again; the addresses must not change.
            assert without_marker(consumer.told[count:]) == {tuple(now_all)}
        for consumer in consumers[:2]:
            assert all(set(living) <= set(ips) for ips in consumer.told), consumer.told
        assert all(set(everything) <= set(ips) for ips in consumers[2].told), consumers[2].told
        for consumer in consumers:
            assert_no_flapping(consumer.told)


def assert_no_flapping(pushed: list[tuple[str, ...]]) -> None:
    """Check that each address disappears at most once; it may return when the partition heals, and must then stay."""
    for ip in {ip for ips in pushed for ip in ips}:
        states = [ip in ips for ips in pushed]
        removals_count = sum(before and not after for before, after in itertools.pairwise(states))
        assert removals_count <= 1, (ip, pushed)
