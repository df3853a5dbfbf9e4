"""Snapshots pass in pieces, and data that does not fit ends a start with the memory that it needs."""

import os
import tracemalloc
from pathlib import Path

import pytest
import trio

from nacos_core import open_cluster, open_node
from nacos_core._core import DataKeys, Log
from nacos_core.errors import DataTooLarge
from nacos_core.features.ai.commands import ChangeResource
from nacos_core.features.ai.state import Resource, ResourceVersion
from nacos_core.features.backup.tasks import Backups
from nacos_core.node import Node, run_node
from nacos_core.node.runtime import Runtime
from nacos_core.replication.stream import PIECE_BYTES, Stream
from nacos_core.settings import Settings
from nacos_core.system import resources
from nacos_core.system.memory import MIB
from support.patience import PATIENCE_S

COUNT = 24
SIZE = MIB // 2


async def publish_all(node: Node) -> None:
    for number in range(COUNT):
        await node.config.publish(f"c{number}", os.urandom(SIZE // 2).hex())


@pytest.mark.parametrize("keys", [None, DataKeys([bytes(32)])], ids=["plain", "encrypted"])
@pytest.mark.parametrize("length", [0, 1, PIECE_BYTES, 2 * PIECE_BYTES + 5])
def test_saved_stream_is_read_from_any_offset(tmp_path: Path, keys: DataKeys | None, length: int) -> None:
    data, log = os.urandom(length), Log.open(str(tmp_path), unsafe_no_sync=True, keys=keys)
    log.save_snapshot(1, 1, Stream(length, (data[at : at + 1000] for at in range(0, length, 1000))))
    _, _, file = log.open_snapshot()
    with pytest.raises(ZeroDivisionError):
        log.save_snapshot(2, 1, Stream(10, (bytes(1 // 0) for _ in "x")))
    assert log.snapshot_index == 1
    log.save_snapshot(3, 1, b"newer")
    for part in (slice(None), slice(7, PIECE_BYTES + 9), slice(length - 1, length + 9), slice(length, None)):
        is_same = file[part] == data[part]
        assert is_same, part
    log.close()


@pytest.mark.thorough
async def test_snapshot_backup_and_start_hold_no_copy_of_the_data(tmp_path: Path) -> None:
    """Python sees every piece, so its allocations show a copy. After a start it holds the files of the skills."""
    async with open_node(port=None, data=tmp_path) as node:
        await publish_all(node)
        for number in range(COUNT):
            version = ResourceVersion("1", "draft", files={"a": os.urandom(SIZE)})
            resource = Resource("public", "skill", f"s{number}", versions=(version,))
            await node._proposer.apply(ChangeResource(*resource.key, 0, resource, "upload"))
        digests = node.state_machine.freeze().digests()
        tracemalloc.start()
        try:
            frozen = node.raft.freeze()
            node._log.save_snapshot(frozen.index, frozen.term, frozen.encode())
            async with node._context.own(Backups).open() as parts:
                assert sum([len(each) async for each in parts]) > COUNT * SIZE
            assert tracemalloc.get_traced_memory()[1] < 8 * MIB
            node.raft._restore()
            assert tracemalloc.get_traced_memory()[1] < COUNT * SIZE + 8 * MIB
        finally:
            tracemalloc.stop()
        assert node.state_machine.freeze().digests() == digests


@pytest.mark.thorough
@pytest.mark.parametrize("has_snapshot", [False, True])
async def test_too_large_folder_names_its_need_and_stays_whole(
    tmp_path: Path, has_snapshot: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    # A checkpoint would take a snapshot amid the publications.
    monkeypatch.setattr("nacos_core.features.cluster.replicas.tasks.checkpoints.REPLAY_SECONDS", 3600)
    async with open_node(port=None, data=tmp_path) as node:
        await publish_all(node)
        if has_snapshot:
            await node._raft.snapshot()
    with monkeypatch.context() as patch:
        patch.setattr(resources, "memory_use", lambda: (60 * MIB, 64 * MIB))
        with pytest.raises(DataTooLarge, match=r"needs about 12 MiB .* limit of 64 MiB.* Raise the limit to 116 MiB"):
            async with open_node(port=None, data=tmp_path):
                pass
    async with open_node(port=None, data=tmp_path) as node:
        assert node.hub.configs.count("public") == COUNT


@pytest.mark.thorough
async def test_no_entry_is_applied_if_the_snapshot_has_taken_the_room(tmp_path, monkeypatch) -> None:
    monkeypatch.setattr("nacos_core.features.cluster.replicas.tasks.checkpoints.REPLAY_SECONDS", 3600)
    async with open_node(port=None, data=tmp_path) as node:
        await publish_all(node)
        await node._raft.snapshot()
        await node.config.publish("later", os.urandom(MIB).hex())
    monkeypatch.setattr(resources, "memory_use", lambda: (60 * MIB, 64 * MIB))
    monkeypatch.setattr("nacos_core.system.memory.LoadWatch.check", lambda *_: None)  # the snapshot just fits
    monkeypatch.delattr("nacos_core.consensus.raft.replica.Replica.apply_some")
    with pytest.raises(DataTooLarge, match="needs about 14 MiB"):
        async with open_node(port=None, data=tmp_path):
            pass


@pytest.mark.thorough
async def test_installed_snapshot_of_the_leader_does_not_end_a_start(monkeypatch, caplog) -> None:
    """The memory is fullest after the installation, and the one entry that follows needs none."""

    def find_use() -> tuple[int, int]:
        return (250 * MIB if "installed a snapshot" in caplog.text else 0), 256 * MIB

    monkeypatch.setattr("nacos_core.consensus.raft.snapshots.TRAILING_ENTRIES_COUNT", 0)
    monkeypatch.setattr("nacos_core.features.cluster.replicas.tasks.checkpoints.REPLAY_SECONDS", 3600)
    caplog.set_level("INFO", "nacos_core.consensus.raft.driver")
    async with open_cluster(3, election_timeout_ms=2000) as cluster:
        leader = await cluster.leader(PATIENCE_S)
        away = (cluster.number_of(leader) + 1) % 3
        await cluster.kill(away)
        for number in range(4):
            await leader.config.publish(f"c{number}", os.urandom(SIZE // 2).hex())
        for node in cluster.nodes:
            await node._raft.snapshot()
        await leader.config.publish("later", "small")
        monkeypatch.setattr(resources, "memory_use", find_use)
        back = await cluster.restart(away)
        with trio.fail_after(PATIENCE_S):
            await back._raft.wait_applied(lambda: back.config.get("later") is not None)
        assert "installed a snapshot" in caplog.text


async def test_stop_without_room_for_a_thread_keeps_its_reason(tmp_path: Path, caplog) -> None:
    async def run_in_thread(function, *arguments, **options):
        if is_full:
            raise RuntimeError("can't start new thread")
        return await Runtime().run_in_thread(function, *arguments, **options)

    async def run_until_full() -> None:
        nonlocal is_full
        async with run_node(Settings(port=None, data=tmp_path), runtime=Runtime(run_in_thread=run_in_thread)):
            is_full = True
            raise DataTooLarge("the reason")

    is_full = False
    with pytest.raises(DataTooLarge, match="the reason"):
        await run_until_full()
    assert "the last sync of the log has not run" in caplog.text
