"""Network partitions between nodes in network namespaces: only a majority acknowledges writes."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING

from support.cluster_process import (
    ask,
    is_published,
    is_ready,
    publish,
    read,
    wait_published,
    wait_until,
    wait_without_leader,
)
from support.cluster_writers import Writers
from support.patience import PATIENCE_S
from wire import phrases

if TYPE_CHECKING:
    from collections.abc import Callable

    from support.network_namespaces import NamespaceCluster
    from support.node_process import NodeProcess

    Separate = Callable[..., NamespaceCluster]

RAFT_STATE = "/nacos/v3/admin/core/raft/state"


def check_consistency(cluster: NamespaceCluster, writers: Writers) -> None:
    held = cluster.wait_same(writers.data_ids)
    assert writers.complaints(held) == []


def term(node: NodeProcess) -> int:
    answer = ask(node, "GET", RAFT_STATE)
    assert answer is not None
    return int(answer.json["data"]["term"])


def read_linearizable(node: NodeProcess, data_id: str) -> int:
    query = {"dataId": data_id, "group": phrases.GROUP, "linearizable": "true"}
    answer = ask(node, "GET", phrases.V1_CONFIG, **query)
    assert answer is not None
    return answer.status


def test_isolated_leader_acknowledges_no_writes(separate: Separate) -> None:
    cluster = separate()
    with Writers(cluster.nodes) as writers:
        for round_number in range(2):
            writers.wait_acknowledged(50)
            alone = cluster.leader()
            others = [node for node in cluster.nodes if node is not alone]
            wait_published(alone, "known", f"before {round_number}")
            cluster.wait_same(["known"])
            cluster.cut(alone)
            answer = publish(alone, "alone", f"alone {round_number}")
            assert not is_published(answer)
            wait_published(others[0], "known", f"after {round_number}")
            writers.wait_acknowledged(50)
            assert read(alone, "known") == f"before {round_number}", "a default read is local and needs no leader"
            assert read_linearizable(alone, "known") != 200, "an isolated node cannot guarantee the latest content"
            assert read_linearizable(others[1], "known") == 200
            assert is_ready(alone)
            assert not is_published(publish(alone, "alone", f"alone later {round_number}"))
            cluster.heal()
            wait_published(alone, "healed", f"{round_number}")
            assert cluster.wait_same(["known"]) == [f"after {round_number}"]
    check_consistency(cluster, writers)


def test_isolated_follower_does_not_depose_the_leader(separate: Separate) -> None:
    cluster = separate()
    leader, (alone, _other) = cluster.leader(), cluster.followers()
    before = term(leader)
    with Writers([node for node in cluster.nodes if node is not alone]) as writers:
        writers.wait_acknowledged(20)
        cluster.cut(alone)
        writers.wait_acknowledged(50)
        time.sleep(2)  # the follower sends pre-votes repeatedly
        assert not is_published(publish(alone, "alone", "x"))
        cluster.heal()
        wait_published(alone, "healed", "x")
        writers.wait_acknowledged(50)
    assert cluster.leader() is leader
    assert term(leader) == before
    check_consistency(cluster, writers)


def test_only_the_majority_of_five_nodes_accepts_writes(separate: Separate) -> None:
    cluster = separate(count=5)
    with Writers(cluster.nodes) as writers:
        writers.wait_acknowledged(50)
        leader = cluster.leader()
        few = [leader, cluster.followers()[0]]
        many = [node for node in cluster.nodes if node not in few]
        cluster.cut_together(*few)
        answers = [publish(node, "few", "x") for node in few]
        assert not any(is_published(answer) for answer in answers)
        wait_published(many[0], "many", "x")
        writers.wait_acknowledged(50)
        cluster.heal()
        for node in few:
            wait_published(node, "healed", "x")
    check_consistency(cluster, writers)
    assert cluster.wait_same(["many"]) == ["x"]


def test_fully_partitioned_cluster_is_read_only(separate: Separate) -> None:
    cluster = separate()
    wait_published(cluster.nodes[0], "known", "before")
    cluster.wait_same(["known"])
    cluster.cut(*cluster.nodes)
    for number, node in enumerate(cluster.nodes):
        wait_without_leader(node)
        answer = publish(node, f"alone-{number}", "x")
        assert answer is not None
        assert (answer.status, "no leader" in answer.text) == (503, True), answer
        assert read(node, "known") == "before"
        assert is_ready(node)
    cluster.heal()
    wait_published(cluster.nodes[0], "known", "after")
    assert cluster.wait_same(["known", "alone-0", "alone-1", "alone-2"]) == ["after", None, None, None]


def test_partial_partition_does_not_change_the_leader(separate: Separate) -> None:
    """Leader and one follower cannot connect, but the other follower reaches both and stays with the leader."""
    cluster = separate()
    leader, (apart, between) = cluster.leader(), cluster.followers()
    with Writers([leader, between]) as writers:
        writers.wait_acknowledged(50)
        cluster.cut_between(leader, apart)
        time.sleep(1.5)
        before = term(between)
        writers.wait_acknowledged(100)
        time.sleep(1)
        writers.wait_acknowledged(50)
        assert term(between) == before, "the leader must not change"
        cluster.heal()
        wait_published(apart, "healed", "x")
    check_consistency(cluster, writers)
    wait_until(lambda: read(apart, "healed") == "x", PATIENCE_S, lambda: "the separated follower does not catch up")
