"""A restored copy does nothing in the name of the original until someone allows it."""

from datetime import timedelta
from pathlib import Path
from typing import TYPE_CHECKING

import pytest
import trio

from nacos_core.consensus.raft.configuration import (
    AddMember,
    Configuration,
    Member,
    MoveMember,
    PromoteMember,
    RemoveMember,
    ResumeCopy,
)
from nacos_core.features.backup.copies import find_paused
from nacos_core.features.changes.rollouts.state import Rollouts
from support.skipping_nodes import HOUR_MS, Machine, copy, kinds, on_machine, schedule
from support.webhook_receiver import Receiver
from support.wire.client import call_http

if TYPE_CHECKING:
    from nacos_core.node import Node

RESUME = "core/cluster/resume"
OPTIONS = {"port": 0, "webhook_networks": "127.0.0.1/32"}


async def post(node: Node, path: str, **fields: str) -> None:
    answer = await trio.to_thread.run_sync(call_http, node.http_port, "POST", f"/nacos/v3/admin/{path}", fields)
    assert answer.status == 200, answer.json


async def read_reason_of_rollout(node: Node) -> str:
    answer = await trio.to_thread.run_sync(call_http, node.http_port, "GET", "/nacos/v3/admin/cs/rollout/list")
    change = await trio.to_thread.run_sync(call_http, node.http_port, "GET", "/nacos/v3/admin/change?id=rollout-1")
    reason = answer.json["data"][0]["reason"]
    row = change.json["data"]["change"]
    assert ("cluster resume" in row["reason"]) == ("cluster resume" in reason)
    assert ("restored" in [each["code"] for each in row["reasonParts"]]) == ("cluster resume" in reason)
    return reason


@pytest.mark.thorough
@on_machine
async def test_copy_waits_across_restarts_until_it_is_resumed(machine: Machine, tmp_path: Path) -> None:
    with Receiver() as receiver:
        async with machine.run(tmp_path / "original", **OPTIONS) as node:
            await node.config.publish("app", "old")
            await post(node, "cs/rollout", dataId="app", groupName="DEFAULT_GROUP", content="new", pauseSeconds="600")
            await post(node, "core/webhook", name="ops", url=receiver.url, events="config")
            await schedule(node, "sale", machine.clock.wall_ms() + HOUR_MS)
            copy(node, tmp_path / "copy")
            paused = find_paused(node.state_machine)
            assert paused == ["webhook ops", "scheduled request 1", "rollout of public/DEFAULT_GROUP/app"]
        for number in range(2):
            async with machine.run(tmp_path / "copy", **OPTIONS) as node:
                (rollout,) = node.state_machine[Rollouts]
                await node.config.publish("probe", str(number))
                for _ in range(10):
                    await machine.skip(400, 4)
                    await node.locks.acquire("lets threads and the disk work")
                assert (kinds(node), receiver.received, node.config.get("sale")) == (["copy_paused"], [], None)
                assert list(node.state_machine[Rollouts]) == [rollout]
                assert "nacos-core cluster resume" in await read_reason_of_rollout(node)
        async with machine.run(tmp_path / "copy", **OPTIONS) as node:
            await post(node, RESUME)
            await post(node, RESUME)
            assert "nacos-core cluster resume" not in await read_reason_of_rollout(node)
            await machine.skip_until(lambda: len(receiver.accepted("config.changed")) == 3)
            await machine.skip_until(lambda: [each.phase for each in node.state_machine[Rollouts]] != ["running"])
            assert {each.json["clusterId"] for each in receiver.received} == {node.identity.cluster_id}
        async with machine.run(tmp_path / "copy", **OPTIONS) as node:
            assert not kinds(node)


@on_machine
async def test_copy_saves_no_backup_into_the_folder_of_the_original(machine: Machine, tmp_path: Path) -> None:
    backups = tmp_path / "backups"
    options = {"port": 0, "backup_every": timedelta(hours=1), "backup_folder": backups}
    async with machine.run(tmp_path / "original", **options) as node:
        await machine.skip_until(lambda: list(backups.glob("*.backup")))
        copy(node, tmp_path / "copy")
    async with machine.run(tmp_path / "copy", **options) as node:
        pattern = f"*{node.identity.cluster_id}*.backup"
        for _ in range(10):
            await machine.skip(20, 2)
            await node.locks.acquire("lets threads and the disk work")
        assert (kinds(node), list(backups.glob(pattern))) == (["copy_paused"], [])
        await post(node, RESUME)
        await machine.skip_until(lambda: list(backups.glob(pattern)))


@on_machine
async def test_only_a_copy_with_work_is_paused_and_recovery_keeps_that(machine: Machine, tmp_path: Path) -> None:
    async with machine.run(tmp_path / "original") as node:
        copy(node, tmp_path / "idle")
        await schedule(node, "sale", machine.clock.wall_ms() + HOUR_MS)
        copy(node, tmp_path / "recovered", is_copy=False)
        copy(node, tmp_path / "copy")
    async with machine.run(tmp_path / "copy") as node:
        copy(node, tmp_path / "recovered copy", is_copy=False)
    for name, expected in (("idle", []), ("recovered", []), ("recovered copy", ["copy_paused"])):
        async with machine.run(tmp_path / name) as node:
            await machine.skip_until(lambda: kinds(node) == expected, 0)  # noqa: B023


def test_pause_outlasts_changes_of_members() -> None:
    members = Configuration("c", (Member("a", "a:1", 2),), 3, is_paused_copy=True)
    changes = AddMember(Member("b", "b:1", 2, "joining")), PromoteMember("b"), MoveMember("b", "c:1", 2)
    for change in (*changes, RemoveMember("a")):
        members = Configuration.decode(members.changed(change).encode())
        assert members.is_paused_copy
    assert not members.changed(ResumeCopy()).is_paused_copy
