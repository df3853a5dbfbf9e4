"""A single node with a damaged folder goes on if nothing is lost, and otherwise says how far its data reaches."""

import shutil
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from nacos_core._core import LogCorrupt
from nacos_core.errors import FolderDamaged
from nacos_core.system import damage
from nacos_core.system.storage import Folder
from support import damages
from support.commands import run_here
from support.damages import DAMAGES
from support.skipping_nodes import DAY_MS, Machine, kinds, on_machine

if TYPE_CHECKING:
    from nacos_core.node import Node

NAMES = [f"key{number}" for number in range(30)]


async def fill(node: Node) -> None:
    for name in NAMES:
        await node.config.publish(name, name * 250)
        if name == "key19":
            await node._raft.snapshot()


def held(node: Node) -> list[str]:
    return [name for name in NAMES if (found := node.config.get(name)) is not None and found.text == name * 250]


def files(data: Path) -> dict[Path, bytes]:
    return {each: each.read_bytes() for each in data.glob("log/[sw]*") if each.is_file()}


@pytest.fixture(params=[False, True], ids=["plain", "encrypted"])
def options(request: pytest.FixtureRequest, tmp_path: Path) -> dict[str, Path]:
    return {"data_key_file": damages.new_key(tmp_path)} if request.param else {}


@pytest.mark.sweep(1)
@pytest.mark.parametrize("kind", [name for name, each in DAMAGES.items() if not each.is_loss])
@on_machine
async def test_damage_that_loses_nothing_does_not_stop_the_node(
    machine: Machine, tmp_path: Path, options: dict[str, Path], kind: str, caplog: pytest.LogCaptureFixture
) -> None:
    data = tmp_path / "data"
    async with machine.run(data, **options) as node:
        await fill(node)
    DAMAGES[kind].do(data)
    for _ in range(2):
        async with machine.run(data, **options) as node:
            assert held(node) == NAMES
            await node.config.publish("after", kind)
    assert "backup" not in caplog.text


@pytest.mark.sweep(5)
@pytest.mark.parametrize("kind", [name for name, each in DAMAGES.items() if each.is_loss])
@pytest.mark.thorough
@on_machine
async def test_loss_stops_the_node_at_every_start(
    machine: Machine, tmp_path: Path, options: dict[str, Path], kind: str
) -> None:
    data = tmp_path / "data"
    async with machine.run(data, **options) as node:
        await fill(node)
        reached = node.raft.last_log_index
    DAMAGES[kind].do(data)
    before = files(data)
    for _ in range(2):
        with pytest.raises((LogCorrupt, FolderDamaged), match=rf"up to entry \d+; .* entry {reached}\.|log is gone"):
            async with machine.run(data, **options):
                pytest.fail("it must not start")
    assert not before or files(data) == before


@on_machine
async def test_operator_goes_on_after_a_loss_as_the_message_says(machine: Machine, tmp_path: Path) -> None:
    async with machine.run(tmp_path) as node:
        await fill(node)
    DAMAGES["last write, flipped bit"].do(tmp_path)
    with pytest.raises(LogCorrupt, match=f"recover {tmp_path} --inspect.*--data {tmp_path} --replace --accept-loss"):
        async with machine.run(tmp_path):
            pytest.fail("it must not start")
    recover = ["cluster", "recover", str(tmp_path)]
    inspected = run_here([*recover, "--inspect"], tmp_path, {}).stdout
    assert ("last change 20" in inspected, "missing: all later changes" in inspected) == (True, True)
    replace = [*recover, "--data", str(tmp_path), "--replace"]
    assert "Give --accept-loss" in run_here(replace, tmp_path, {}).stderr
    assert run_here([*replace, "--accept-loss"], tmp_path, {}).returncode == 0
    async with machine.run(tmp_path) as node:
        assert held(node) == NAMES[:-1]


@on_machine
async def test_recovery_is_not_suggested_if_nothing_is_intact(machine: Machine, tmp_path: Path) -> None:
    first, second = tmp_path / "first", tmp_path / "second"
    async with machine.run(first) as node:
        await fill(node)
    assert run_here(["cluster", "recover", str(first), "--data", str(second)], tmp_path, {}).returncode == 0
    snapshot = damages.snapshot(second)  # the log of such a folder begins after it
    aside = snapshot.rename(tmp_path / "aside")
    with pytest.raises(LogCorrupt, match=r"put it back\. Otherwise restore a backup$"):
        async with machine.run(second):
            pytest.fail("it must not start")
    aside.rename(snapshot)
    async with machine.run(second) as node:
        assert held(node) == NAMES


@pytest.mark.sweep(3)
@pytest.mark.parametrize(
    "kind",
    [
        "last write, flipped bit",
        "last segment, deleted",
        "snapshot, flipped bit",
        "snapshot, deleted",
        "witness, deleted",
        "node id, flipped bit",
        "node.json, deleted",
    ],
)
@pytest.mark.thorough
@on_machine
async def test_running_node_finds_damage_and_writes_the_data_again(
    machine: Machine, tmp_path: Path, options: dict[str, Path], kind: str, caplog: pytest.LogCaptureFixture
) -> None:
    data = tmp_path / "data"
    async with machine.run(data, **options) as node:
        await fill(node)
        DAMAGES[kind].do(data)
        is_identity = kind.startswith("node")
        await machine.skip_until(lambda: (data / "damage.json").exists(), 10)
        await machine.skip_until(lambda: is_identity or node._log.first_index > 30)
        await node.config.publish("after", kind)
        assert "disk_unreliable" not in kinds(node)
    assert "Nothing is lost" in caplog.text
    caplog.clear()
    async with machine.run(data, **options) as node:
        assert (held(node), node.config.get("after").text, node._log.damage) == (NAMES, kind, None)
    assert "check the disk" not in caplog.text


@pytest.mark.thorough
@on_machine
async def test_repeated_damage_blames_the_disk_for_a_week(machine: Machine, tmp_path: Path) -> None:
    async with machine.run(tmp_path) as node:
        await fill(node)
    damages.flip(damages.last(tmp_path), 2 * damages.BLOCK_BYTES)
    async with machine.run(tmp_path) as node:
        await machine.skip_until(lambda: node._log.first_index > 30)
        assert kinds(node) == []
        DAMAGES["node.json, deleted"].do(tmp_path)
        await machine.skip_until(lambda: kinds(node) == ["disk_unreliable"], 10)
    (tmp_path / "damaged").mkdir()
    async with machine.run(tmp_path) as node:
        assert kinds(node) == ["disk_unreliable"]
    machine.offset_ms += 8 * DAY_MS
    async with machine.run(tmp_path) as node:
        await machine.skip_until(lambda: not (tmp_path / "damaged").exists(), 10)
        assert "disk_unreliable" not in kinds(node)


@on_machine
async def test_folder_that_cannot_be_mended_is_a_trouble(machine: Machine, tmp_path: Path) -> None:
    async with machine.run(tmp_path) as node:
        await fill(node)
        DAMAGES["log, deleted"].do(tmp_path)
        await machine.skip_until(lambda: kinds(node) == ["folder_unmended"], 10)
        assert held(node) == NAMES
        (tmp_path / "log").mkdir()
        await machine.skip_until(lambda: node._log.first_index > 30 and not kinds(node), 10)
    async with machine.run(tmp_path) as node:
        assert held(node) == NAMES


def test_only_one_copy_is_set_aside_and_none_on_a_full_disk(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def set_aside(name: str) -> list[str]:
        (tmp_path / "log").mkdir()
        (tmp_path / "log" / name).touch()
        damage.set_aside(Folder(tmp_path))
        return [each.name for each in tmp_path.glob("damaged/log/*")]

    assert [set_aside("first"), set_aside("second")] == [["first"], ["second"]]
    assert set_aside("lock") == ["second"], "a start after an interrupted healing has only locked the folder"
    shutil.rmtree(tmp_path / "log")
    usage = shutil.disk_usage(tmp_path)._replace(free=1_000_000)
    monkeypatch.setattr(shutil, "disk_usage", lambda folder: usage)
    assert set_aside("third") == []
