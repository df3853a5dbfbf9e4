"""Network partitions between nodes in network namespaces: only a majority acknowledges writes.

A busy machine can cause elections, so `simulation/test_elections.py` checks which faults must cause none.
"""

import os
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from support.cluster_process import (
    ask,
    is_published,
    is_ready,
    publish,
    read,
    wait_published,
    wait_without_leader,
)
from support.cluster_writers import Writers
from support.network_namespaces import NamespaceCluster, require_namespaces
from support.wire import phrases

if TYPE_CHECKING:
    from support.node_process import NodeProcess

    Separate = Callable[..., NamespaceCluster]


def check_consistency(cluster: NamespaceCluster, writers: Writers) -> None:
    held = cluster.wait_same(writers.data_ids)
    assert writers.complaints(held) == []


def read_linearizable(node: NodeProcess, data_id: str) -> int:
    query = {"dataId": data_id, "group": phrases.GROUP, "linearizable": "true"}
    answer = ask(node, "GET", phrases.V1_CONFIG, **query)
    assert answer is not None
    return answer.status


@pytest.mark.external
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


@pytest.mark.external
def test_isolated_follower_refuses_writes_and_catches_up(separate: Separate) -> None:
    cluster = separate()
    alone = cluster.followers()[0]
    with Writers([node for node in cluster.nodes if node is not alone]) as writers:
        writers.wait_acknowledged(20)
        cluster.cut(alone)
        writers.wait_acknowledged(50)
        wait_without_leader(alone)
        assert not is_published(publish(alone, "alone", "x"))
        cluster.heal()
        wait_published(alone, "healed", "x")
        writers.wait_acknowledged(50)
    check_consistency(cluster, writers)


@pytest.mark.external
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


@pytest.mark.external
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


@pytest.mark.external
def test_cluster_does_not_change_the_network_of_the_machine(tmp_path: Path) -> None:
    """Chromium cancels its requests when a link appears, so other tests would fail."""

    def links(process: str) -> list[str]:
        lines = Path(f"/proc/{process}/net/dev").read_text().splitlines()[2:]
        return sorted(line.partition(":")[0].strip() for line in lines)

    require_namespaces()
    before = links("thread-self")
    with NamespaceCluster(tmp_path):
        assert {"node-0", "node-1", "node-2"} <= set(links("thread-self"))
        assert links(str(os.getppid())) == before
    assert links("thread-self") == before
