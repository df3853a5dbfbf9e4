"""A single node with a wrong clock. ``simulation/test_clocks.py`` has clusters."""

import time
from pathlib import Path

import pytest

from nacos_core.features.accounts.tokens import TokenRefused, Tokens
from nacos_core.features.cluster.clocks.rules import find_correction
from nacos_core.node import open_node
from nacos_core.system.clock import system_uptime, system_wall_clock
from support.skipping_nodes import DAY_MS, HOUR_MS, Machine, copy, kinds, on_machine, schedule


@pytest.mark.parametrize(
    ("leads_ms", "voters_count", "correction_ms"),
    [
        ([900], 1, 0),
        ([-5000], 1, -5000),
        ([], 1, 0),
        ([45_000, 0, 10], 3, 0),
        ([45_000, 45_100, 0], 3, 45_000),
        ([45_000], 3, 0),
        ([45_000, 90_000, -45_000], 3, 0),
        ([-1400, 1400], 2, 0),
    ],
)
def test_log_follows_only_a_majority_that_agrees(leads_ms: list[int], voters_count: int, correction_ms: int) -> None:
    assert find_correction(leads_ms, voters_count) == correction_ms


def test_login_from_the_future_is_refused() -> None:
    tokens, now_ms = Tokens(bytes(range(32))), 1_800_000_000_000
    assert tokens.check(tokens.issue("ann", now_ms + 2 * HOUR_MS), now_ms).sub == "ann"
    with pytest.raises(TokenRefused):
        tokens.check(tokens.issue("ann", now_ms + 2 * DAY_MS), now_ms)


@pytest.mark.thorough
@on_machine
async def test_backup_from_the_future_gets_the_right_time_and_keeps_its_leases(
    machine: Machine, tmp_path: Path
) -> None:
    machine.offset_ms = 365 * DAY_MS
    async with machine.run(tmp_path / "old") as node:
        token = await node.locks.acquire("job", expires_after_ms=1_200_000)
        copy(node, tmp_path / "new")
    machine.offset_ms = 0
    for _ in range(2):  # the second start reads the correction from the folder
        async with machine.run(tmp_path / "new") as node:
            assert abs(node.log_clock() - machine.clock.wall_ms()) < 60_000
            assert await node.locks.acquire("job") is None
    async with machine.run(tmp_path / "new") as node:
        await machine.skip(1200)
        assert await node.locks.acquire("job") > token


@pytest.mark.thorough
@on_machine
async def test_folder_from_the_future_applies_nothing_early_and_recovers(machine: Machine, tmp_path: Path) -> None:
    async with machine.run(tmp_path / "old") as node:
        await schedule(node, "sale", machine.clock.wall_ms() + HOUR_MS)
        copy(node, tmp_path / "new", is_copy=False, ahead_ms=2 * HOUR_MS)
    async with machine.run(tmp_path / "new") as node:
        assert kinds(node) == []
        assert node.config.get("sale") is None
        await machine.skip(3600)
        await machine.skip_until(lambda: node.config.get("sale"))


@on_machine
async def test_schedule_follows_a_lasting_jump_after_ten_minutes(machine: Machine, tmp_path: Path) -> None:
    async with machine.run(tmp_path) as node:
        await schedule(node, "sale", machine.clock.wall_ms() + HOUR_MS)
        machine.offset_ms = 2 * HOUR_MS
        await machine.skip_until(lambda: not kinds(node), 5)
        jumped_ms = node.log_clock()
        await machine.skip_until(lambda: node.config.get("sale"), 20)
        assert node.config.get("sale").last_modified_ms > jumped_ms + 400_000


@on_machine
async def test_history_is_trimmed_behind_events_from_the_future(machine: Machine, tmp_path: Path) -> None:
    machine.offset_ms = 365 * DAY_MS
    async with machine.run(tmp_path) as node:
        await node.config.publish("future", "1")
    machine.offset_ms = 0
    async with machine.run(tmp_path, config_history_days=7, config_history_count=2) as node:
        for number in range(5):
            await node.config.publish("a", str(number))
        await machine.skip(8 * 86_400, 2)
        await machine.skip_until(lambda: len(node.hub.configs.history("public", "DEFAULT_GROUP", "a", 0, 9)[1]) == 2)


@pytest.mark.skipif(not system_uptime().boot_id, reason="needs Linux")
async def test_start_recognizes_a_jump_since_the_last_stop(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("nacos_core.features.cluster.clocks.rules.SETTLE_MS", HOUR_MS)
    async with open_node(port=None, data=tmp_path) as node:
        at_ms = system_wall_clock() + HOUR_MS
        await schedule(node, "sale", at_ms)
        await node.locks.acquire("job", expires_after_ms=1_800_000)
    real = time.time_ns
    monkeypatch.setattr(time, "time_ns", lambda: real() + 2 * HOUR_MS * 10**6)
    async with open_node(port=None, data=tmp_path) as node:
        assert await node.locks.acquire("job") is None
        assert (kinds(node), node.config.get("sale"), node.log_clock() < at_ms) == (["clock_differs"], None, True)
