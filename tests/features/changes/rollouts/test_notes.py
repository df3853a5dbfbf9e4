"""The notes of a member count only for the round in which it made them."""

from types import SimpleNamespace
from typing import Any

from nacos_core import Settings
from nacos_core.features.changes.rollouts.notes import PAUSE_SECONDS_MIN, UNSETTLED_SECONDS, Notes
from nacos_core.features.changes.rollouts.state import Rollouts
from nacos_core.node import run_node

KEY = ("public", "G", "a")


def in_round(round: int) -> Any:
    return SimpleNamespace(id=1, round=round)


def test_broken_poll_counts_only_in_its_round() -> None:
    rollouts = Rollouts()
    rollouts.active[KEY] = in_round(1)
    notes = Notes(rollouts)
    notes.note_broken_poll("10.0.0.1", [KEY])
    notes.note_broken_poll("10.0.0.2", [("public", "G", "other")])
    assert notes.find(in_round(1)).broken_polls == {"10.0.0.1": 1}
    rollouts.active[KEY] = in_round(2)
    assert not notes.find(in_round(2)).broken_polls
    notes.forget_ended()
    assert not notes.find(in_round(1)).broken_polls


def test_pause_disturbs_the_rounds_until_clients_have_settled() -> None:
    rollouts: Any = SimpleNamespace(active={})
    notes, disturbed = Notes(rollouts), []
    woke_at = 101 + PAUSE_SECONDS_MIN
    times = [100, 101, *(woke_at + seconds for seconds in range(int(UNSETTLED_SECONDS) + 1))]
    for round, now in enumerate(times):
        rollouts.active[KEY] = in_round(round)
        notes.note_running(now)
        disturbed.append(notes.find(in_round(round)).was_disturbed)
    assert disturbed == [False, False, *[True] * int(UNSETTLED_SECONDS), False]


def test_time_between_two_rollouts_is_no_pause() -> None:
    notes = Notes(Rollouts())
    notes.note_running(0)
    notes.forget_ended()
    notes.note_running(1000)
    assert not notes.is_unsettled(1000)


async def test_closed_connection_with_a_poll_reaches_the_rollouts() -> None:
    async with run_node(Settings(data=None, port=None)) as node:
        active, polls = node.state_machine[Rollouts].active, node._pushes.long_polls
        active[KEY] = in_round(1)
        polls.add(7, 1, [("a", "G", None, "")], 30_000, 0.0, client_ip="10.0.0.1")
        polls.drop_connection(7)
        active.clear()
        assert node._context.own(Notes).find(in_round(1)).broken_polls == {"10.0.0.1": 1}
