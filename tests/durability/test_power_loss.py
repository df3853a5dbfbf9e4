"""A power loss of all members loses no acknowledged write, and ends without a person."""

import random
import time
from pathlib import Path

import pytest

from durability.disks import cut_power, ignore_syncs
from durability.traffic import IS_LONG, Publishers
from support.cluster_process import ClusterProcess, ask, wait_published, wait_ready
from support.damages import DAMAGES, new_key
from support.patience import PATIENCE_S

pytestmark = pytest.mark.slow


def start(cluster: ClusterProcess) -> None:
    for node in cluster.nodes:
        node.launch()
    for node in cluster.nodes:
        wait_ready(node)


@pytest.mark.parametrize(("count", "is_encrypted"), [(1, False), (3, False), (3, True)])
def test_power_loss_under_traffic_loses_nothing(make_cluster, tmp_path: Path, count: int, is_encrypted: bool) -> None:
    options = ["--data-key-file", str(new_key(tmp_path))] if is_encrypted else []
    cluster, disks = make_cluster(count, *options)
    rng = random.Random(count)
    start(cluster)
    with Publishers(cluster.nodes) as clients:
        for _ in range(20 if IS_LONG else 3):
            clients.wait_for_more(rng.randrange(50, 300))
            if rng.random() < 0.5:  # the power fails while a snapshot is written
                ask(rng.choice(cluster.nodes), "POST", "/nacos/v3/admin/core/ops/raft", 0.005, command="doSnapshot")
            cut_power(disks)
            start(cluster)
    print(f"{len(clients.acknowledged)} acknowledged writes")
    assert [clients.find_lost(node) for node in cluster.nodes] == [[]] * count
    assert not [node for node in cluster.nodes if "damaged" in node.errors], "a power loss is no damage"


def test_control_with_a_disk_that_ignores_syncs_loses_writes(make_cluster, tmp_path: Path) -> None:
    cluster, disks = make_cluster(1)
    (node,) = cluster.nodes
    start(cluster)
    node.stop()
    ignore_syncs(node, tmp_path)
    start(cluster)
    with Publishers(cluster.nodes) as clients:
        clients.wait_for_more(100)
        cut_power(disks)
    start(cluster)
    assert clients.find_lost(node)


def test_damage_after_a_power_loss_is_noticed(make_cluster) -> None:
    cluster, disks = make_cluster(1)
    (node,) = cluster.nodes
    start(cluster)
    for number in range(10):
        wait_published(node, f"key{number}", "x" * 1000)
    time.sleep(2)  # the promise has a bound in time: the witness is synced 0.1 s after a write
    cut_power(disks)
    DAMAGES["end of the log, zeroed block"].do(node.data)
    node.launch()
    assert node.process.wait(PATIENCE_S) == 1
    assert "The data is intact up to entry" in node.errors
