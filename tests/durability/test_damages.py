"""Each kind of damage hits one of the two members that have the last writes. It starts first, with the third one."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from durability.traffic import IS_LONG, Publishers
from support.cluster_process import ClusterProcess, ask, wait_published, wait_ready, wait_until
from support.damages import DAMAGES, new_key
from support.patience import PATIENCE_S

if TYPE_CHECKING:
    from support.node_process import NodeProcess

pytestmark = pytest.mark.slow

CASES = [(kind, is_encrypted) for kind in DAMAGES for is_encrypted in (False, True)]


def damage_a_holder(cluster: ClusterProcess, damage: Callable[[Path], object]) -> tuple[Publishers, NodeProcess]:
    """Return the writes, and the other holder, which is still down."""
    cluster.start()
    holder, (damaged, behind) = cluster.leader(), cluster.followers()
    with Publishers([holder]) as clients:
        clients.wait_for_more(30)
        assert ask(damaged, "POST", "/nacos/v3/admin/core/ops/raft", command="doSnapshot").status == 200
        behind.kill()
        clients.wait_for_more(30)
    wait_published(holder, "last", "x" * 1000)
    holder.kill()
    damaged.kill()
    damage(damaged.data)
    damaged.launch()
    behind.launch()

    def has_decided() -> bool:
        health, state = ask(damaged, "GET", "/health"), ask(behind, "GET", "/nacos/v3/admin/core/raft/state")
        is_waiting = health is not None and "is damaged" in health.text
        return is_waiting or (state is not None and state.status == 200 and bool(state.json["data"]["leaderId"]))

    wait_until(has_decided, PATIENCE_S, lambda: damaged.errors)
    return clients, holder


@pytest.mark.parametrize(("kind", "is_encrypted"), CASES if IS_LONG else CASES[2::9])
def test_damaged_member_loses_no_write_and_votes_again(tmp_path: Path, kind: str, is_encrypted: bool) -> None:
    options = ["--data-key-file", str(new_key(tmp_path))] if is_encrypted else []
    with ClusterProcess(tmp_path, *options) as cluster:
        clients, holder = damage_a_holder(cluster, DAMAGES[kind].do)
        holder.launch()
        for node in cluster.nodes:
            wait_ready(node)
        assert [clients.find_lost(node) for node in cluster.nodes] == [[]] * 3
        holder.kill()
        wait_published(next(node for node in cluster.nodes if node is not holder), "voted", "x")


def test_control_without_a_witness_loses_writes(tmp_path: Path) -> None:
    def damage_a_folder_of_an_earlier_version(data: Path) -> None:
        identity = json.loads((data / "node.json").read_bytes())
        del identity["checksum"]
        (data / "node.json").write_text(json.dumps(identity))
        for each in data.glob("log/witness*"):
            each.unlink()
        for _ in range(3):
            DAMAGES["end of the log, shortened"].do(data)

    with ClusterProcess(tmp_path) as cluster:
        clients, holder = damage_a_holder(cluster, damage_a_folder_of_an_earlier_version)
        survivor = next(node for node in cluster.nodes if node is not holder)
        wait_ready(survivor)
        assert clients.find_lost(survivor)
