"""Refuses writes before the log if the stored data would exceed its share of the memory.

The state is measured now and then. Between two measurements, each admitted write reserves its estimate. A write that
does not fit by that sum waits for a new measurement, so an estimate alone refuses nothing. The leader decides for all
members, so concurrent writes cannot share the same room.
"""

import logging
from collections import deque
from contextlib import suppress
from typing import TYPE_CHECKING, Final, NamedTuple

import trio

from nacos_core.errors import DECODING_ERRORS, NacosCoreError, Overloaded
from nacos_core.replication.commands import ITEM_BYTES, Command, Growth
from nacos_core.system.memory import MIB

if TYPE_CHECKING:
    from nacos_core.features.memory.tasks.limits import MemberLimits
    from nacos_core.server.feature import Host
    from nacos_core.server.writes import PlainWrites, Write
    from nacos_core.system.troubles import Trouble

_STEP_SECONDS: Final = 1.0
_RESTS_COUNT: Final = 50
"""Without need, the pause between measurements is this many times as long as one takes."""
_LOG_WAIT_SECONDS: Final = 3.0
"""How long waiting writes wait for those before them to be applied."""
_INLINE_BYTES: Final = MIB
"""A smaller state is measured without a thread."""
_LOG_SECONDS: Final = 60.0
_NO_GROWTH: Final = Growth()

_logger = logging.getLogger(__name__)


class _Waiting(NamedTuple):
    growth: Growth
    write: "Write"


class MemoryAdmission:
    """The step of the stage ``memory``."""

    def __init__(self, host: "Host", limits: "MemberLimits") -> None:
        self._host, self._raft, self._replica = host, host.raft, host.raft.replica
        self._state = host.context.state
        self.limits = limits
        self.refusals_count = 0
        self._measured_bytes = self._surplus_bytes = 0
        self._measured_index = self._measured_applied_bytes = 0
        """``last_applied`` and ``applied_bytes`` of the replica at the last measurement."""
        self._reserved_bytes = 0
        """The estimates of the admitted writes that the last measurement lacks."""
        self._waiting: deque[_Waiting] = deque()
        self._waiting_bytes = 0
        self._wake = trio.Event()
        self._is_stopped = False
        self._rests_until = self._logs_at = float("-inf")
        self._freeing: Command | None = None
        """The command that makes room for the waiting writes, and so must pass them."""

    @property
    def stored_bytes(self) -> int:
        """The memory of the stored data at the last measurement, without old records that give way to new data."""
        return max(0, self._measured_bytes - self._surplus_bytes)

    def troubles(self) -> list["Trouble"]:
        """Return the warning, if there is one."""
        return self.limits.room.find_troubles(self.stored_bytes)

    def admit(self, write: "Write") -> bool:
        """Pass on a write that certainly fits. Others wait for a measurement, and later writes wait behind them."""
        if write.command is self._freeing or self._is_stopped:
            return True
        try:
            growth = _NO_GROWTH if self.limits.does_leader_check() else write.command.growth(self._state)
        except (*DECODING_ERRORS, NacosCoreError):
            growth = _NO_GROWTH  # it cannot be applied either
        if not self._waiting and (not growth.bytes_count or self._certainly_fits(growth)):
            self._reserved_bytes += growth.bytes_count
            return True
        if growth.bytes_count and self._waiting_bytes > self.limits.room.limit_bytes:
            raise _overloaded()
        self._waiting_bytes += growth.bytes_count
        self._waiting.append(_Waiting(growth, write))
        self._wake.set()
        return False

    def passes_batch(self, batch: "PlainWrites") -> bool:
        """See ``Step.passes_batch``."""
        if self._waiting:
            return False
        if self.limits.does_leader_check():
            return True
        growth = Growth(sum(map(len, batch.entries)) + 2 * ITEM_BYTES * len(batch.entries))  # version and history
        if not self._certainly_fits(growth):
            return False
        self._reserved_bytes += growth.bytes_count
        return True

    def stop(self) -> None:
        """Pass on all writes from now on: the stopped log refuses them."""
        self._is_stopped = True
        while self._waiting:
            self._answer(None)

    async def run(self) -> None:
        """Measure the state and decide about the waiting writes, until cancelled."""
        while True:
            self._wake = trio.Event()
            while self._waiting:
                await self._decide()
                self._host.process_events()
            is_starting = self._replica.has_to_apply and not self._host.context.is_serving()
            if self._is_outdated() and trio.current_time() >= self._rests_until and not is_starting:
                await self._settle_and_measure()
                excess_bytes = min(self._measured_bytes - self.limits.room.limit_bytes, self._surplus_bytes)
                if excess_bytes > 0 and self._replica.is_leader:
                    await self._free(excess_bytes)
            await self.limits.exchange()
            with trio.move_on_after(_STEP_SECONDS):
                await self._wake.wait()

    async def _measure(self) -> None:
        """Measure the applied state."""
        replica, context = self._replica, self._host.context
        had_troubles, began = bool(self.troubles()), trio.current_time()
        index, applied_bytes, frozen = replica.last_applied, replica.applied_bytes, self._state.freeze()
        surplus_bytes = sum(each.count_surplus(context) for each in self._host.features if each.count_surplus)
        is_small = self._estimate() < _INLINE_BYTES
        footprint = frozen.measure() if is_small else await self._host.run_in_thread(frozen.measure)
        self._measured_bytes, self._surplus_bytes = footprint.bytes_count, footprint.surplus_bytes + surplus_bytes
        self._measured_index, self._measured_applied_bytes = index, applied_bytes
        self._rests_until = trio.current_time() + _RESTS_COUNT * (trio.current_time() - began)
        if not had_troubles:
            for each in self.troubles():
                _logger.warning("%s: bytes=%d limit=%d", each.text, self.stored_bytes, self.limits.room.limit_bytes)

    def _estimate(self) -> int:
        """Return the measured bytes plus an upper bound of later writes, including those of earlier leaders."""
        replica = self._replica
        entries_count = replica.last_log_index - self._measured_index
        log_bytes = 2 * (replica.applied_bytes - self._measured_applied_bytes) + ITEM_BYTES * entries_count
        return self._measured_bytes + self._reserved_bytes + log_bytes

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
            missing_bytes = room.find_missing(self._measured_bytes + self._reserved_bytes, growth)
            if not missing_bytes:
                self._reserved_bytes += growth.bytes_count
                self._answer(None)
                may_have_changed = True
            elif not is_settled:
                self._answer(_overloaded())
            elif may_have_changed or (missing_bytes <= self._surplus_bytes and await self._free(missing_bytes)):
                return
            else:
                self._refuse(growth)

    async def _free(self, missing_bytes: int) -> bool:
        """Delete old records of the first feature that has some. Return False if nothing was deleted."""
        has_freed = False
        for free in filter(None, (each.free_surplus for each in self._host.features)):
            with suppress(NacosCoreError):  # no majority, or the upgrade is not finished
                for command in free(self._host.context, missing_bytes):
                    self._freeing = command
                    await self._host.proposer.apply(command)
                    has_freed = True
            if has_freed:
                _logger.info(
                    "deleted old records, because the memory for stored data is short: bytes=%d", missing_bytes
                )
                break
        return has_freed

    def _refuse(self, growth: Growth) -> None:
        error = self.limits.room.refuse(self.stored_bytes, growth)
        self.refusals_count += 1
        if trio.current_time() >= self._logs_at:
            self._logs_at = trio.current_time() + _LOG_SECONDS
            _logger.warning("%s", error)
        self._answer(error)

    def _answer(self, refusal: NacosCoreError | None) -> None:
        growth, write = self._waiting.popleft()
        self._waiting_bytes -= growth.bytes_count
        write.resume(refusal)


def _overloaded() -> Overloaded:
    return Overloaded("too much is waiting to be written, try again later")
