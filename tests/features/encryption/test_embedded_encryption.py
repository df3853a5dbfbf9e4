"""Data keys in the embedded API."""

from pathlib import Path

import pytest
import trio

import nacos_core
from nacos_core.consensus.raft.driver import RaftDriver
from nacos_core.errors import DiskFull, StartError
from nacos_core.features.encryption import tasks
from nacos_core.system.data_keys import format_secrets
from support.patience import PATIENCE_S
from support.skipping_nodes import Machine, on_machine


async def wait_encrypted(node: nacos_core.Node) -> None:
    with trio.fail_after(PATIENCE_S):
        while (await node.encryption_status()).state != "encrypted":  # noqa: ASYNC110 - the state has no event
            await trio.sleep(0.02)


async def test_many_starts_leave_few_segments(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tasks, "ENCRYPTED_SEGMENTS_COUNT_MAX", 3)
    file, data = tmp_path / "key", tmp_path / "data"
    file.write_bytes(format_secrets([b"k" * 32]))
    for number in range(7):
        async with nacos_core.open_node(port=None, data=data, data_key_file=file) as node:
            await node.config.publish(f"a{number}", "secret")
            await wait_encrypted(node)
            assert node.config.get("a0").text == "secret"
            with trio.fail_after(PATIENCE_S):  # the compaction follows the status, and a stop would cancel it
                while len(list(data.glob("log/segment*"))) > 4:  # noqa: ASYNC110
                    await trio.sleep(0.02)
    assert len(list(data.glob("log/segment*"))) <= 4
    with pytest.raises(StartError, match="give `data_key_file`"):
        async with nacos_core.open_node(port=None, data=data):
            pass


@on_machine
async def test_full_disk_shows_the_files_that_are_left_and_a_trouble(
    machine: Machine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def fail(*_: object, **__: object) -> None:
        raise DiskFull("the disk is full")

    file, data = tmp_path / "key", tmp_path / "data"
    file.write_bytes(format_secrets([b"k" * 32]))
    async with machine.run(data) as node:
        await node.config.publish("a", "secret")
    with monkeypatch.context() as full:
        full.setattr(RaftDriver, "snapshot", fail)
        async with machine.run(data, data_key_file=file) as node:
            encryption = node._context.own(tasks.Encryption)
            await machine.skip_until(lambda: encryption.status.problem)
            assert encryption.status.plain_files > 0
            assert [each.kind for each in encryption.troubles()] == ["encryption_stalled"]
            full.undo()
            await machine.skip_until(lambda: not encryption.troubles(), step_s=10)
            await machine.skip_until(lambda: encryption.status.state == "encrypted")


async def test_node_without_a_key_reports_off() -> None:
    async with nacos_core.open_node(port=None) as node:
        assert (await node.encryption_status()).state == "off"


@pytest.mark.thorough
async def test_cluster_encrypts_on_all_members(tmp_path: Path) -> None:
    file = tmp_path / "key"
    file.write_bytes(format_secrets([b"k" * 32]))
    async with nacos_core.open_cluster(data_key_file=file) as cluster:
        await cluster[0].config.publish("a", "secret")
        file.write_bytes(format_secrets([b"n" * 32, b"k" * 32]))
        for number in range(3):
            await wait_encrypted(cluster[number])
            assert [bool(each.files) for each in (await cluster[number].encryption_status()).keys] == [True, False]


@pytest.mark.thorough
async def test_repaired_member_stores_no_plain_text(tmp_path: Path) -> None:
    file = tmp_path / "key"
    file.write_bytes(format_secrets([b"k" * 32]))
    async with nacos_core.open_cluster(data_key_file=file) as cluster:
        await cluster[0].config.publish("a", "hunter2")
        member = next(cluster[number] for number in range(3) if not cluster[number].raft.is_leader)
        assert member._raft.repair()
        with trio.fail_after(PATIENCE_S):
            while not member.state_machine.restorations_count:  # noqa: ASYNC110 - the state has no event
                await trio.sleep(0.02)
        await wait_encrypted(member)
        (snapshot,) = member._storage.place.glob("log/snapshot*")
        assert (member.config.get("a").text, b"hunter2" in snapshot.read_bytes()) == ("hunter2", False)


def test_key_file_inside_the_data_folder_is_refused(tmp_path: Path) -> None:
    opening = nacos_core.open_node(data=tmp_path, data_key_file=tmp_path / "keys" / "data.key")
    with pytest.raises(nacos_core.SettingsError, match="is inside"), opening:
        pass
