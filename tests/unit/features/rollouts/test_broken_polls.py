"""Clients that close their connection during a long poll count only for the round in which they did."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

from nacos_core import Settings
from nacos_core.features.rollouts.broken_polls import BrokenPolls
from nacos_core.features.rollouts.state import Rollouts
from nacos_core.node import run_node

KEY = ("public", "G", "a")


def test_broken_poll_counts_only_in_its_round() -> None:
    rollouts: Any = SimpleNamespace(active={KEY: SimpleNamespace(id=1, round=1)})
    polls = BrokenPolls(rollouts)
    polls.note("10.0.0.1", [KEY])
    polls.note("10.0.0.2", [("public", "G", "other")])
    assert polls.find(1, 1) == ["10.0.0.1"]
    rollouts.active[KEY].round = 2
    assert polls.find(1, 2) == []
    polls.forget_ended()
    assert polls.find(1, 1) == []


async def test_closed_connection_with_a_poll_reaches_the_rollouts() -> None:
    async with run_node(Settings(data=None, port=None)) as node:
        active, polls = node.state_machine[Rollouts].active, node._pushes.long_polls
        active[KEY] = SimpleNamespace(id=1, round=1)
        polls.add(7, 1, [("a", "G", None, "")], 30_000, 0.0, client_ip="10.0.0.1")
        polls.drop_connection(7)
        active.clear()
        assert node._context.own(BrokenPolls).find(1, 1) == ["10.0.0.1"]
