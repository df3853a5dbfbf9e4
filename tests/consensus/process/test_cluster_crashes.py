"""Nodes of a cluster crash, halt and restart while clients write; no acknowledged write is lost or repeated."""

import signal
from collections.abc import Callable
from contextlib import closing
from http.client import HTTPConnection
from typing import TYPE_CHECKING
from urllib.parse import urlencode

import pytest

from support.cluster_process import (
    ClusterProcess,
    follows,
    is_published,
    is_ready,
    publish,
    read,
    wait_published,
    wait_ready,
    wait_until,
    wait_without_leader,
)
from support.cluster_writers import Judge, Writers
from support.patience import PATIENCE_S
from support.slow import slow_after
from support.sweeps import extent, part
from support.wire import phrases

if TYPE_CHECKING:
    MakeCluster = Callable[..., ClusterProcess]


def check_consistency(cluster: ClusterProcess, writers: Writers) -> None:
    """Check that all nodes have the same contents, and that these match the acknowledged writes."""
    held = cluster.wait_same(writers.data_ids)
    assert writers.complaints(held) == []


@pytest.mark.parametrize("count", slow_after(1, [3, 5]))
def test_leader_crashes_lose_no_acknowledged_writes(cluster_of: MakeCluster, count: int) -> None:
    cluster = cluster_of("--log-level", "info", count=count)
    cluster.start()
    with Writers(cluster.nodes) as writers:
        for _ in range(extent(1, 3)):
            writers.wait_acknowledged(50)
            leader = cluster.leader()
            leader.kill()
            cluster.leader(but_not=[leader])
            writers.wait_acknowledged(50)
            leader.launch()
            wait_ready(leader)
    check_consistency(cluster, writers)


@pytest.mark.thorough
def test_follower_crashes_lose_no_acknowledged_writes(cluster_of: MakeCluster) -> None:
    cluster = cluster_of()
    cluster.start()
    with Writers(cluster.nodes) as writers:
        for follower in part(1, cluster.followers() * 2):
            writers.wait_acknowledged(50)
            follower.kill()
            writers.wait_acknowledged(50)
            follower.launch()
            wait_ready(follower)
    check_consistency(cluster, writers)


@pytest.mark.thorough
def test_simultaneous_crashes_lose_no_acknowledged_writes(cluster_of: MakeCluster) -> None:
    cluster = cluster_of()
    cluster.start()
    with Writers(cluster.nodes) as writers:
        for _ in range(extent(1, 3)):
            writers.wait_acknowledged(100)
            for node in cluster.nodes:
                node.process.kill()
            for node in cluster.nodes:
                node.kill()
                node.launch()
            for node in cluster.nodes:
                wait_ready(node)
            cluster.leader()
        writers.wait_acknowledged(50)
    check_consistency(cluster, writers)


@pytest.mark.thorough
def test_halted_leader_acknowledges_no_lost_write(cluster_of: MakeCluster) -> None:
    cluster = cluster_of()
    cluster.start()
    with Writers(cluster.followers()) as writers:
        for round_number in range(extent(1, 2)):
            halted = cluster.leader()
            content = f"sent to the halted leader {round_number}"
            query = urlencode({"dataId": "halted", "group": phrases.GROUP, "content": content})
            with closing(HTTPConnection(halted.host, halted.port, timeout=PATIENCE_S)) as connection:
                halted.process.send_signal(signal.SIGSTOP)
                try:
                    # The request stays in the socket until the node runs again and still believes that it leads.
                    connection.request("POST", f"{phrases.V1_CONFIG}?{query}")
                    successor = cluster.leader(but_not=[halted])
                    wait_published(successor, "meanwhile", content)
                    writers.wait_acknowledged(50)
                finally:
                    halted.process.send_signal(signal.SIGCONT)
                answer = connection.getresponse().read()
            if answer == b"true":
                assert cluster.wait_same(["halted"]) == [content], "an acknowledged write was lost"
            writers.wait_acknowledged(50)
            assert cluster.wait_same(["meanwhile"]) == [content]
    check_consistency(cluster, writers)


@pytest.mark.thorough
def test_rolling_restart_hands_over_leadership(cluster_of: MakeCluster) -> None:
    cluster = cluster_of()
    cluster.start()
    handed_over = []
    with Writers(cluster.nodes) as writers:
        for node in cluster.nodes * extent(1, 2):
            writers.wait_acknowledged(20)
            was_leader = node is cluster.leader()
            code, _took_s = node.end()
            assert code == 0
            if was_leader:
                handed_over.append(follows(node))
            node.launch()
            wait_ready(node)
        writers.wait_acknowledged(20)
    check_consistency(cluster, writers)
    assert any(handed_over), "no leader had a successor when it ended"


@pytest.mark.thorough
def test_cluster_without_majority_is_read_only(cluster_of: MakeCluster) -> None:
    cluster = cluster_of()
    cluster.start()
    left = cluster.leader()
    wait_published(left, "known", "before")
    cluster.wait_same(["known"])
    others = cluster.followers()
    for node in others:
        node.kill()
    answer = publish(left, "known", "alone")
    assert not is_published(answer)
    assert read(left, "known") == "before"
    wait_without_leader(left)
    answer = publish(left, "other", "alone")
    assert answer is not None
    assert (answer.status, "no leader" in answer.text) == (503, True), answer
    assert is_ready(left), "a node is ready without a leader"
    left.kill()
    left.launch()
    wait_ready(left)
    assert read(left, "known") in ("before", "alone")
    assert read(left, "other") is None, "a refused write must not be stored"
    for node in others:
        node.launch()
        wait_ready(node)
    wait_published(left, "other", "together")
    judge = Judge("before", {"alone"})
    (held,) = cluster.wait_same(["known"])
    assert judge.allows(held)
    wait_until(
        lambda: [read(node, "other") for node in cluster.nodes] == ["together"] * 3,
        PATIENCE_S,
        lambda: "not all nodes have the new content",
    )
