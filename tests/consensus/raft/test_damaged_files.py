"""A running leader whose files are damaged continues from its memory."""

from pathlib import Path

import pytest
import trio

from nacos_core._core import Log
from nacos_core.consensus.raft.machine import bootstrap
from support.distro_nodes import Nodes, play
from support.raft_cluster import Cluster, members


@pytest.mark.thorough
def test_damaged_snapshot_is_written_again(caplog: pytest.LogCaptureFixture) -> None:
    async def story(nodes: Nodes) -> None:
        leader, _, late = sorted(nodes.machines, key=lambda name: not nodes[name].raft.is_leader)
        restore = nodes.machines[late].copy_folder()
        await nodes[leader].config.publish("large", "x" * 10_000)
        await trio.sleep(0.5)
        nodes.machines[leader].disk.damage("snap")
        nodes.kill(late)
        restore()  # so that it needs the snapshot
        await nodes.start(late)
        assert nodes[late].config.get("large") is not None
        assert nodes[leader].raft.is_leader
        nodes.kill(leader)
        await nodes.start(leader)

    play(story)
    assert "the stored snapshot is written again from memory" in caplog.text


def test_damaged_entries_are_replaced_by_a_snapshot(tmp_path: Path) -> None:
    cluster = Cluster()
    a = cluster.add("a", Log.open(str(tmp_path), unsafe_no_sync=True))
    for node in (a, cluster.add("b"), cluster.add("c")):
        bootstrap(node.log, members("a", "b", "c"))
    cluster.nodes["b"].rng = cluster.nodes["c"].rng = 0.9
    cluster.start()
    words = [letter * 700_000 for letter in "wxyz"]  # more than the log keeps in memory

    def run(rounds_count: int) -> None:
        for _ in range(rounds_count):
            a.sync()
            cluster.run(0.005)

    run(40)
    cluster.cut_off.add("c")
    for word in words:
        cluster.write("a", word)
        run(2)
    (segment,) = tmp_path.glob("segment-*")
    with segment.open("r+b") as file:
        file.seek(1000)
        file.write(b"damage")
    cluster.cut_off.clear()
    run(520)  # large entries count as lost only after 1 s for each MiB
    assert (cluster.nodes["c"].words.words == words, cluster.leaders) == (True, ["a"])
    assert a.log.first_index > a.log.last_index
    a.log.close()
