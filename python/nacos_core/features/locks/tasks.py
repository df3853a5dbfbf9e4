"""Deletion of expired locks. The leader proposes it, and all members apply it with the log."""

import logging
from collections.abc import Callable
from typing import Final

import trio

from nacos_core import limits
from nacos_core.errors import NacosCoreError
from nacos_core.features.locks.commands import ExpireLocks
from nacos_core.features.locks.state import Locks
from nacos_core.replication.proposals import Proposer
from nacos_core.system.clock import WallClock

LOCKS_EXPIRED_COUNT: Final = 1000
"""Expired locks that one command removes, so that it does not block a node."""


_logger = logging.getLogger(__name__)


async def run_lock_expiry(
    *, locks: Locks, writes: Proposer, is_leader: Callable[[], bool], wall_clock: WallClock
) -> None:
    """Run until cancelled. The interval is not critical: an expired lock can be acquired at once."""
    while True:
        await trio.sleep(limits.LOCK_EXPIRY_SECONDS)
        while is_leader() and (next_ms := locks.next_expiry_ms()) is not None and next_ms <= wall_clock():
            try:
                dropped_count = await writes.apply(ExpireLocks(LOCKS_EXPIRED_COUNT))
            except NacosCoreError as error:
                _logger.debug("cannot delete expired locks now: %s", error)
                break
            if not dropped_count:
                break  # the leader's clock was set back
