"""Every start of a single node finishes: it takes writes, or ends with the cause."""

import json
from pathlib import Path

import pytest

from nacos_core._core import Log
from nacos_core.errors import StartError
from support.skipping_nodes import Machine, on_machine


async def publish(machine: Machine, data: Path, content: str) -> None:
    async with machine.run(data) as node:
        await node.config.publish("a", content)
        assert node.config.get("a").text == content


@on_machine
async def test_first_start_that_has_stored_only_its_term_is_finished(machine: Machine, tmp_path: Path) -> None:
    (tmp_path / "node.json").write_text('{"node_id": "ab", "boot": 1}')
    log = Log.open(tmp_path / "log")
    log.set_hard_state(1, "")
    log.sync()
    log.close()
    await publish(machine, tmp_path, "1")


@on_machine
async def test_older_identity_file_takes_writes(machine: Machine, tmp_path: Path) -> None:
    await publish(machine, tmp_path, "1")
    older = (tmp_path / "node.json").read_bytes()
    for content in "23":
        await publish(machine, tmp_path, content)
    (tmp_path / "node.json").write_bytes(older)
    await machine.skip(10, 1)
    await publish(machine, tmp_path, "4")


@pytest.mark.parametrize("starts_count", [1, 3])
@pytest.mark.thorough
@on_machine
async def test_older_identity_file_is_corrected_if_the_clock_does_not_help(
    machine: Machine, tmp_path: Path, starts_count: int
) -> None:
    await publish(machine, tmp_path, "1")
    older = (tmp_path / "node.json").read_bytes()
    for _ in range(starts_count):
        await publish(machine, tmp_path, "2")
    (tmp_path / "node.json").write_bytes(older)
    with pytest.raises(StartError, match=r"node\.json was older than the log.*start the node again"):
        await publish(machine, tmp_path, "3")
    await publish(machine, tmp_path, "4")


@on_machine
async def test_damaged_node_id_of_an_earlier_version_is_named_with_the_right_one(
    machine: Machine, tmp_path: Path
) -> None:
    await publish(machine, tmp_path, "1")
    identity = json.loads((tmp_path / "node.json").read_text())
    del identity["checksum"]
    (tmp_path / "node.json").write_text(json.dumps(identity | {"node_id": "damaged"}))
    with pytest.raises(StartError, match=f"names node damaged.*Set node_id in it to {identity['node_id']}"):
        await publish(machine, tmp_path, "2")
    (tmp_path / "node.json").write_text(json.dumps(identity))
    await publish(machine, tmp_path, "3")
