"""A start costs what the data costs: slow entries lead to a snapshot."""

import trio

from nacos_core.features.cluster.replicas.tasks.checkpoints import REPLAY_SECONDS
from nacos_core.features.config.commands import RemoveConfig
from support.skipping_nodes import on_machine


@on_machine
async def test_entries_that_are_slow_to_apply_lead_to_a_snapshot(machine, tmp_path, monkeypatch):
    monkeypatch.setattr(RemoveConfig, "apply", lambda *_: machine.clock.skip(int(REPLAY_SECONDS * 600)))
    async with machine.run(tmp_path) as node:
        log = node._raft._log
        await node._proposer.apply(RemoveConfig("public", "G", "a"))
        await machine.skip(60)
        assert log.snapshot_index == 0
        await node._proposer.apply(RemoveConfig("public", "G", "a"))
        await machine.skip_until(lambda: log.snapshot_index == log.last_index)


@on_machine
async def test_requested_snapshot_waits_for_one_that_is_being_saved(machine, tmp_path):
    async with machine.run(tmp_path) as node:
        async with trio.open_nursery() as nursery:
            for _ in range(3):
                nursery.start_soon(node._raft.snapshot)
        assert node._raft._log.snapshot_index == node.raft.last_applied
