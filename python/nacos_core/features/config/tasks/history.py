"""Trimming of the configuration history. The leader proposes it, and all members apply it with the log."""

import logging
from collections.abc import Callable
from typing import TYPE_CHECKING, Final

import trio

from nacos_core.errors import NacosCoreError
from nacos_core.features.config.history import Retention, Setbacks

if TYPE_CHECKING:
    from nacos_core._core import Hub
    from nacos_core.replication.proposals import Proposer
    from nacos_core.system.clock import WallClock

HISTORY_CHECK_SECONDS: Final = 5.0


_logger = logging.getLogger(__name__)


async def run_retention(
    *,
    hub: "Hub",
    writes: "Proposer",
    retention: Retention,
    is_leader: Callable[[], bool],
    wall_clock: "WallClock",
    setbacks: Setbacks | None = None,
) -> None:
    """Run until cancelled."""
    while True:
        await trio.sleep(HISTORY_CHECK_SECONDS)
        if not is_leader():
            continue
        before_ms = retention.before_ms(wall_clock())
        if before_ms is None:
            continue
        setback_ids = setbacks.event_ids if setbacks else ()
        try:
            for after_id in (0, *setback_ids):
                await _trim(hub, writes, retention, before_ms, after_id)
        except NacosCoreError as error:
            _logger.debug("cannot trim the history now: %s", error)


async def _trim(hub: "Hub", writes: "Proposer", retention: Retention, before_ms: int, after_id: int) -> None:
    """Trim the history in portions, so that no node is blocked. Portions without old events are skipped."""
    while True:
        command = retention.trim(before_ms, after_id)
        old_count, after_id = hub.configs.count_old_history(before_ms, command.keep_count, after_id, command.scan_count)
        if old_count:
            await writes.apply(command)
        if not after_id:
            return
        await trio.lowlevel.checkpoint()
