"""The wait of a starting member for the entries that it has missed."""

import logging
from collections.abc import Callable
from typing import Final

import trio

from nacos_core.consensus.raft.pending_reads import ReadCallback
from nacos_core.consensus.raft.replica import Replica
from nacos_core.errors import NacosCoreError

LEADER_WAIT_SECONDS: Final = 3.0
"""How long a starting member waits for a leader: enough to connect, and for an election with the default timeouts."""
POLL_SECONDS: Final = 0.01
"""Interval at which rare operations check whether they can continue."""

_logger = logging.getLogger("nacos_core.consensus.raft.driver")


async def wait_for_leader(replica: Replica, read: Callable[[ReadCallback], None]) -> None:
    """Repeat a linearizable read until it is confirmed, or until no leader has helped for some seconds."""
    patience_seconds = max(LEADER_WAIT_SECONDS, 3 * replica.machine.timing.heartbeat_seconds)
    waited_seconds = 0.0
    answers: list[NacosCoreError | None] = []
    asked_count = 0
    replica.is_asking_leader = True
    while None not in answers and waited_seconds < patience_seconds:
        if len(answers) == asked_count:
            asked_count += 1
            read(answers.append)
        before = trio.current_time()
        await trio.sleep(POLL_SECONDS)
        # A pause of this process says nothing about the leader.
        waited_seconds += min(trio.current_time() - before, 10 * POLL_SECONDS)
        if _is_being_supplied(replica):
            waited_seconds = 0.0
    replica.is_asking_leader = False
    if None not in answers and not replica.machine.state.is_removed:
        _logger.warning("no leader answers, so this node serves the data that it has: index=%d", replica.last_applied)


def _is_being_supplied(replica: Replica) -> bool:
    """Return whether a leader has further entries for this member, or is in the middle of a long message."""
    state = replica.machine.state
    is_receiving = state.leader_heard_at > state.leader_message_at
    return bool(replica.leader_id) and (replica.last_applied < replica.leader_commit_index or is_receiving)
