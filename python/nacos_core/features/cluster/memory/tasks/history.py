"""Trimming of the configuration history. The leader proposes it, and all members apply it with the log."""

import logging
from collections.abc import Callable
from typing import Final

import trio
from msgspec.structs import astuple, replace

from nacos_core.errors import NacosCoreError
from nacos_core.features.cluster.memory.needs import Needs
from nacos_core.features.config.commands import TrimHistory
from nacos_core.features.config.history import Retention, Setbacks
from nacos_core.replication.proposals import Proposer
from nacos_core.replication.state_machine import StateMachine
from nacos_core.system.clock import WallClock

HISTORY_CHECK_SECONDS: Final = 5.0


_logger = logging.getLogger(__name__)


async def run_retention(
    *,
    state: StateMachine,
    writes: Proposer,
    retention: Retention,
    is_leader: Callable[[], bool],
    wall_clock: WallClock,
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
        trimming = _Trimming(state, writes, retention, before_ms)
        try:
            for after_id in (0, *setback_ids):
                await trimming.run(after_id)
        except NacosCoreError as error:
            _logger.debug("cannot trim the history now: %s", error)


class _Trimming:
    """One pass over the history. It goes in portions, so that no node is blocked."""

    def __init__(self, state: StateMachine, writes: Proposer, retention: Retention, before_ms: int) -> None:
        self._configs, self._writes = state.hub.configs, writes
        self._retention, self._before_ms = retention, before_ms
        self._needs = Needs(state, before_ms)

    async def run(self, after_id: int) -> None:
        """Trim the events after this one. Portions without old events are skipped."""
        while True:
            portion = self._retention.trim(self._before_ms, after_id)
            old_count, after_id = self._count_old(portion)
            if old_count:
                for command in await self._spare_needed(portion):
                    await self._writes.apply(command)
            if not after_id:
                return
            await trio.lowlevel.checkpoint()

    def _count_old(self, command: TrimHistory) -> tuple[int, int]:
        return self._configs.count_old_history(*astuple(command))

    async def _spare_needed(self, portion: TrimHistory) -> list[TrimHistory]:
        """Split a portion into the runs between its needed events. Members of all versions apply those alike."""
        runs, id = [replace(portion, scan_count=0)], portion.after_id
        for _ in range(portion.scan_count):
            old_count, id = self._count_old(replace(portion, after_id=id, scan_count=1))
            if not id:
                break
            if old_count and await self._is_needed(id):
                runs.append(replace(portion, after_id=id, scan_count=0))
            else:
                runs[-1] = replace(runs[-1], scan_count=runs[-1].scan_count + 1)
        return [each for each in runs if self._count_old(each)[0]]

    async def _is_needed(self, id: int) -> bool:
        event = self._configs.history_event(id)
        if event is not None and event.gray is not None:
            for _ in self._needs.add_releases([(event.namespace, event.group, event.data_id)]):
                await trio.lowlevel.checkpoint()
        return id in self._needs.event_ids
