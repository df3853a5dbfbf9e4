"""A large write keeps a busy machine from its other work. That must cause neither copies nor an election."""

import pytest
import trio

from consensus.raft.test_regressions import leader_of_two, sent
from consensus.raft.test_troubled_nodes import MEGABYTE, log, roles
from nacos_core.consensus.raft.election_timeouts import BUSY_SECONDS, ElectionTimeouts
from nacos_core.consensus.raft.events import Proposed, Received
from nacos_core.consensus.raft.messages import AppendEntries, AppendResponse, HeartbeatResponse
from nacos_core.consensus.raft.state import Timing
from support.distro_nodes import NAMES, Nodes, play


def test_waiting_responses_cause_no_copies_of_a_large_entry() -> None:
    leader, _ = leader_of_two()
    leader.step(Received("b", AppendResponse(2, True, 1, 2)), 0.3)
    leader.step(Proposed([b"x" * 9 * MEGABYTE]), 0.3)

    def resends(now: float) -> bool:
        messages = sent(leader.step(Received("b", HeartbeatResponse(2, 1)), now))
        return any(isinstance(message, AppendEntries) for message in messages)

    assert [second for second in range(1, 20) if resends(second)] == [9, 18]


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("position", "size_bytes", "is_replaced"), [(0, 2 * MEGABYTE, False), (1, 2 * MEGABYTE, False), (0, 100, True)]
)
def test_leader_may_pause_only_for_a_large_write(position: int, size_bytes: int, is_replaced: bool) -> None:
    async def story(nodes: Nodes) -> None:
        names = await roles(nodes)
        term = log(nodes, names[0]).term
        await nodes[names[position]].config.publish("large", "x" * size_bytes)
        nodes[names[0]]._raft.mute()
        await trio.sleep(1.8)
        assert nodes[names[0]].raft.is_leader != is_replaced
        assert any(log(nodes, name).term > term for name in NAMES) == is_replaced

    play(story)


def test_timeouts_return_to_normal_after_a_large_write() -> None:
    timeouts = ElectionTimeouts(Timing())
    timeouts.expect_pause(0.0)
    timeouts.record_pause(0.05, BUSY_SECONDS - 1)
    assert timeouts.timeout_min_seconds == 2.0
    timeouts.record_pause(0.05, BUSY_SECONDS)
    assert timeouts.timeout_min_seconds == Timing().election_timeout_min_seconds
