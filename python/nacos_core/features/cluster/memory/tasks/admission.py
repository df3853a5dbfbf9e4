"""Refuses writes before the log if the stored data would exceed its share of the memory.

The state is measured now and then. Between two measurements, each admitted write reserves its estimate. A write that
does not fit by that sum waits for a new measurement, so an estimate alone refuses nothing. The leader decides for all
members, so concurrent writes cannot share the same room.
"""

import logging
from collections import deque
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from functools import partial
from typing import Final, NamedTuple

import trio

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.errors import NacosCoreError, Overloaded
from nacos_core.features.cluster.memory.commands import ForgetPast
from nacos_core.features.cluster.memory.needs import Needs
from nacos_core.features.cluster.memory.past import Survey
from nacos_core.features.cluster.memory.rules import Usage
from nacos_core.features.cluster.memory.tasks.limits import MemberLimits
from nacos_core.features.config.commands import RollbackConfig
from nacos_core.replication.commands import ITEM_BYTES, Command, Growth, walk
from nacos_core.replication.retention import find_start
from nacos_core.server.feature import Host
from nacos_core.server.steps import HELD, Batch, Pause, Write
from nacos_core.system.memory import MIB
from nacos_core.system.troubles import Trouble

_STEP_SECONDS: Final = 1.0
_LOG_WAIT_SECONDS: Final = 3.0
"""How long waiting writes wait for those before them to be applied."""
_INLINE_BYTES: Final = MIB
"""A smaller state is measured without a thread."""
_LOG_SECONDS: Final = 60.0
_AGEING_SECONDS: Final = 600.0
"""Records expire without any write, so the state is measured at least this often."""
_SPARE_SHARE: Final = 16
"""This part of the old records goes beyond the need, so that not every write waits for a deletion."""
_NO_GROWTH: Final = Growth()


_logger = logging.getLogger(__name__)


class _Waiting(NamedTuple):
    growth: Growth
    write: Write


class MemoryAdmission:
    """The step of the stage ``memory``."""

    def __init__(self, host: Host, limits: MemberLimits) -> None:
        self._host, self._raft, self._replica = host, host.raft, host.raft.replica
        self._state = host.context.state
        self.limits = limits
        self.refusals_count = 0
        self.usage = Usage()
        self._measured_index = self._measured_applied_bytes = 0
        """``last_applied`` and ``applied_bytes`` of the replica at the last measurement."""
        self._reserved_bytes = 0
        """The estimates of the admitted writes that the last measurement lacks."""
        self._waiting: deque[_Waiting] = deque()
        self._waiting_bytes = 0
        self._wake = trio.Event()
        self._measured_at = self._logs_at = self._ages_at = float("-inf")
        self._measuring_seconds = 0.0
        self._freeing: Command | None = None
        """The command that makes room for the waiting writes, and so must pass them."""

    def troubles(self) -> list[Trouble]:
        """Return the warnings."""
        return self.limits.room.find_troubles(self.usage)

    def admit(self, writes: Sequence[Write]) -> Sequence[Pause]:
        """Pass on a write that certainly fits. Others wait for a measurement, and later writes wait behind them."""
        (write,) = writes
        if write.command is self._freeing or type(write.command) is ForgetPast:
            return ()
        try:
            growth = _NO_GROWTH if self.limits.does_leader_check() else write.command.growth(self._state)
        except (*DECODING_ERRORS, NacosCoreError):
            growth = _NO_GROWTH  # it cannot be applied either
        if not self._waiting and (not growth.bytes_count or self._certainly_fits(growth)):
            self._reserved_bytes += growth.bytes_count
            return ()
        if growth.bytes_count and self._waiting_bytes > self.limits.room.limit_bytes:
            raise _overloaded()
        self._waiting_bytes += growth.bytes_count
        self._waiting.append(_Waiting(growth, write))
        self._wake.set()
        return (HELD,)

    def admit_batch(self, batch: Batch) -> bool:
        """Return whether all publications of a batch certainly fit."""
        if self._waiting:
            return False
        if self.limits.does_leader_check():
            return True
        growth = Growth(sum(map(len, batch.entries)) + 2 * ITEM_BYTES * len(batch.entries))  # version and history
        if not self._certainly_fits(growth):
            return False
        self._reserved_bytes += growth.bytes_count
        return True

    async def run(self) -> None:
        """Measure the state and decide about the waiting writes, until cancelled."""
        while True:
            self._wake = trio.Event()
            while self._waiting:
                await self._decide()
                self._host.process_events()
            is_starting = self._replica.has_to_apply and not self._host.context.is_serving()
            now = trio.current_time()
            if (self._is_outdated() or now >= self._ages_at) and self._has_rested(now) and not is_starting:
                await self._tidy()
            await self.limits.exchange()
            with trio.move_on_after(_STEP_SECONDS):
                await self._wake.wait()

    def _has_rested(self, now: float) -> bool:
        estimated_bytes = self._estimate() if self._replica.is_leader else 0  # only the leader evicts
        rest_seconds = self.usage.find_rest_seconds(self._measuring_seconds, estimated_bytes)
        return now >= self._measured_at + min(rest_seconds, _AGEING_SECONDS)

    async def _tidy(self) -> None:
        """Measure, and on the leader delete the old records that must go although no write waits."""
        await self._settle_and_measure()
        has_expired = False
        if trio.current_time() >= self._ages_at:
            self._ages_at = trio.current_time() + _AGEING_SECONDS
            has_expired = self.usage.expiry_ms is not None and self.usage.expiry_ms < self._find_start()
        excess_bytes = self.limits.room.find_excess(self.usage)
        if (excess_bytes or has_expired) and self._replica.is_leader:
            await self._free(excess_bytes)

    async def _measure(self) -> None:
        """Measure the applied state."""
        known, began = self.troubles(), trio.current_time()
        index, applied_bytes = self._replica.last_applied, self._replica.applied_bytes
        self.usage = await self._compute(Survey(self._state, self._find_start()).measure)
        self._measured_index, self._measured_applied_bytes = index, applied_bytes
        self._measured_at = trio.current_time()
        self._measuring_seconds = self._measured_at - began
        for each in self.troubles():
            if each not in known:
                limit_bytes = self.limits.room.limit_bytes
                _logger.warning("%s: bytes=%d limit=%d", each.text, self.usage.stored_bytes, limit_bytes)

    async def _compute[T](self, work: Callable[[], T]) -> T:
        return work() if self._estimate() < _INLINE_BYTES else await self._host.run_in_thread(work)

    def _find_start(self) -> int:
        return find_start(self._host.context.log_clock.deletion_ms(), self._host.settings.config_history_days)

    def _estimate(self) -> int:
        """Return the measured bytes plus an upper bound of later writes, including those of earlier leaders."""
        replica = self._replica
        entries_count = replica.last_log_index - self._measured_index
        log_bytes = 2 * (replica.applied_bytes - self._measured_applied_bytes) + ITEM_BYTES * entries_count
        return self.usage.bytes_count + self._reserved_bytes + log_bytes

    def _certainly_fits(self, growth: Growth) -> bool:
        estimate, room = self._estimate(), self.limits.room
        limit_bytes = room.limit_bytes
        if estimate + growth.bytes_count <= limit_bytes // 4:  # the frequent case
            return True
        if estimate > limit_bytes // 4 and self._replica.is_leader and self._raft.applied_term is None:
            return False  # entries of an earlier leader are not applied yet, and their size is unknown
        return not room.find_missing(estimate, growth)

    def _is_outdated(self) -> bool:
        return bool(self._reserved_bytes) or self._replica.last_log_index != self._measured_index

    async def _settle_and_measure(self) -> bool:
        """Measure once the admitted writes are applied. Return False if that takes too long."""
        replica, reserved_bytes = self._replica, self._reserved_bytes
        self._raft.flush()
        last_index, has_leader = replica.last_log_index, bool(replica.leader_id)
        with trio.move_on_after(_LOG_WAIT_SECONDS) as wait:
            await self._raft.wait_applied(lambda: replica.last_applied >= min(last_index, replica.last_log_index))
        await self._measure()
        is_settled = has_leader and not wait.cancelled_caught
        if is_settled:
            self._reserved_bytes -= reserved_bytes
        return is_settled

    async def _decide(self) -> None:
        """Decide about the writes that wait now, until the next one needs a new measurement."""
        count = len(self._waiting)  # later ones may follow a removal that the measurement lacks
        is_settled = not self._is_outdated() or await self._settle_and_measure()
        room, may_have_changed = self.limits.room, False
        for _ in range(count):
            growth = self._waiting[0].growth
            missing_bytes = room.find_missing(self.usage.bytes_count + self._reserved_bytes, growth)
            if not missing_bytes:
                self._reserved_bytes += growth.bytes_count
                self._answer(None)
                may_have_changed = True
            elif not is_settled:
                self._answer(_overloaded())
            elif may_have_changed or (
                missing_bytes <= self.usage.surplus_bytes and await self._free_for(missing_bytes)
            ):
                return
            else:
                self._refuse(growth)

    async def _free_for(self, missing_bytes: int) -> bool:
        """Make room for a waiting write. Return False if nothing was deleted."""
        spare_bytes = self.usage.surplus_bytes // _SPARE_SHARE
        has_freed = await self._free(missing_bytes + spare_bytes)
        if has_freed:
            _logger.info("deleted old records, because the memory for stored data is short: bytes=%d", missing_bytes)
        return has_freed

    async def _free(self, missing_bytes: int) -> bool:
        has_freed = False
        with suppress(NacosCoreError):  # no majority
            for command in await self._plan(missing_bytes):
                self._freeing = command
                await self._host.proposer.apply(command)
                has_freed = True
        return has_freed

    async def _plan(self, missing_bytes: int) -> Iterable[Command]:
        growing = (each.write.command for each in self._waiting if each.growth.bytes_count)
        rollbacks = [part for each in growing for part in walk(each, self._state) if isinstance(part, RollbackConfig)]
        missing_bytes += sum(each.growth(self._state).bytes_count for each in rollbacks)  # their events must stay
        needs = Needs(self._state, self._find_start())
        needs.event_ids.update(each.event_id for each in rollbacks)
        await self._host.context.background.run_steps(needs.add_releases(self._state.hub.configs.gray_keys()))
        survey = Survey(self._state, self._find_start())
        return await self._compute(partial(survey.plan, missing_bytes, needs.event_ids, needs.change_numbers))

    def _refuse(self, growth: Growth) -> None:
        error = self.limits.room.refuse(self.usage, growth)
        self.refusals_count += 1
        if trio.current_time() >= self._logs_at:
            self._logs_at = trio.current_time() + _LOG_SECONDS
            _logger.warning("%s", error)
        self._answer(error)

    def _answer(self, refusal: NacosCoreError | None) -> None:
        growth, write = self._waiting.popleft()
        self._waiting_bytes -= growth.bytes_count
        self._host.context.writes.resume(write, refusal)


def _overloaded() -> Overloaded:
    return Overloaded("too much is waiting to be written, try again later")
