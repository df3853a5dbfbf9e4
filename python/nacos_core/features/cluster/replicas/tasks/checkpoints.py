"""Takes a snapshot when a start would spend long on the log. Raft itself counts only the bytes of entries."""

from typing import Final

import trio

from nacos_core.consensus.raft.driver import RaftDriver
from nacos_core.consensus.raft.snapshots import SNAPSHOT_RETRY_SECONDS
from nacos_core.errors import NotReady

REPLAY_SECONDS: Final = 0.3
"""The entries after a snapshot may take this long to apply, and as long again as that snapshot took."""
_LOOK_SECONDS: Final = 0.5
_RESTS_COUNT: Final = 20
"""The pause after a snapshot is this many times as long as it took."""


async def run_checkpoints(raft: RaftDriver) -> None:
    """Run until cancelled."""
    due_seconds, pause_seconds = REPLAY_SECONDS, _LOOK_SECONDS
    while True:
        await trio.sleep(pause_seconds)
        if raft.applying_seconds < due_seconds:
            pause_seconds = _LOOK_SECONDS
            continue
        began, covered_seconds = trio.current_time(), raft.applying_seconds
        try:
            await raft.snapshot()
        except NotReady:
            pause_seconds = SNAPSHOT_RETRY_SECONDS
            continue
        took_seconds = min(trio.current_time() - began, SNAPSHOT_RETRY_SECONDS)  # the machine may have slept
        due_seconds = covered_seconds + REPLAY_SECONDS + took_seconds
        pause_seconds = min(_RESTS_COUNT * took_seconds, SNAPSHOT_RETRY_SECONDS)
