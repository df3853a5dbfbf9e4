"""Compares the clocks of the members. Followers take the time of the leader, which corrects it by the majority."""

import logging
import os
from contextlib import suppress
from typing import Final, NamedTuple

import msgspec
import trio

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.consensus.peers.declarations import Question
from nacos_core.errors import NacosCoreError
from nacos_core.features.cluster.clocks import rules
from nacos_core.features.cluster.clocks.commands import ShiftTime
from nacos_core.features.cluster.clocks.list_time import ListTime
from nacos_core.replication.log_time import DRIFT_MS_MAX, Leap
from nacos_core.server.feature import Host
from nacos_core.system.troubles import Trouble

CLOCK_FILE: Final = "clock.json"
COMPARE_SECONDS: Final = 2.0
"""Interval between comparisons, and the timeout of their requests."""
_READING_AGE_MS_MAX: Final = 5000
_LEAD_MS_MIN: Final = 200
"""A client needs longer to move to another member."""

_logger = logging.getLogger(__name__)


class Clocks(msgspec.Struct, frozen=True, array_like=True):
    """The clocks of a member."""

    wall_ms: int
    is_settled: bool
    stamp_ms: int | None
    """None: it does not know the time of the log yet."""
    leaps: list[Leap]
    list_ms: int | None = None
    """The time of its lists; 0 if unknown. None: before 0.7.0, lists had the time of the wall clock."""


class AskClocks(Question[Clocks], frozen=True, tag="clocks.read"):
    """A request for the clocks of a member."""


class _Reading(NamedTuple):
    uptime_ms: int
    offset_ms: int
    """The wall clock of the member minus the uptime of this node."""
    is_settled: bool


class _Saved(msgspec.Struct, frozen=True):
    """The facts by which the next start recognizes a clock that is ahead."""

    boot_id: str = ""
    offset_ms: int = 0
    leaps: list[Leap] = []
    lists_by_uptime: ListTime = ListTime()
    lists_by_log: ListTime = ListTime()
    """The time of lists beside that of the log, for a start after a boot."""


class Timekeeper:
    """Keeps the ``LogClock`` of this node and the time of its lists right."""

    def __init__(self, host: Host) -> None:
        self._host, self._replica, self._cluster = host, host.raft.replica, host.cluster
        self._clock = clock = host.context.log_clock
        self._readings: dict[str, _Reading] = {}
        self._list_time = ListTime()
        self._serving_process_id: int | None = None
        """None: the node has not caught up with the log, or was abandoned."""
        self._saved = self._load()
        clock.leaps = self._saved.leaps
        offset_ms = host.context.wall_clock() - clock.uptime.now_ms()
        if clock.uptime.boot_id and clock.uptime.boot_id == self._saved.boot_id:
            clock.earlier_offset_ms = self._saved.offset_ms
            offset_ms = min(offset_ms, self._saved.offset_ms)
            uptime_ms = clock.uptime.now_ms()
            self._list_time = self._saved.lists_by_uptime.raise_to(uptime_ms + self._saved.offset_ms, uptime_ms)
        clock.time.when_shifted(self._date_lists)
        self._steadiness = rules.Steadiness(offset_ms)
        if self._cluster is not None:
            requests = host.tasks("clocks")
            self._cluster.answer(AskClocks, lambda peer, question: self._read_own())
            # A member that starts must know the time before it can win an election.
            self._cluster.when_connected(lambda node_id: requests.start_soon(self._ask, node_id))

    @property
    def lead_ms(self) -> int:
        """How far the wall clock of this node is ahead of the log."""
        return self._host.context.wall_clock() - self._clock()

    def troubles(self) -> list[Trouble]:
        """Return the troubles of this node's clock. The other members repeat them."""
        return rules.find_troubles(self.lead_ms)

    def start_lists(self) -> None:
        """Let lists follow the time of the log. Until the node has caught up, that may be its own wrong clock."""
        self._serving_process_id = os.getpid()
        has_booted = self._clock.earlier_offset_ms is None
        self._date_lists(self._saved.lists_by_log.read(self._clock()) if has_booted else 0)

    def abandon(self) -> None:
        """Save nothing at the end, as in a crash."""
        self._serving_process_id = None

    def close(self) -> None:
        """Save the time of lists, because the next start may have an earlier clock. A fork saves nothing."""
        if self._serving_process_id == os.getpid():
            self._save(is_last=True)

    async def run(self) -> None:
        """Compare and correct until cancelled."""
        while True:
            async with trio.open_nursery() as nursery:
                for member in self._host.context.cluster.members():
                    if self._cluster is not None and self._cluster.is_connected(member.node_id):
                        nursery.start_soon(self._ask, member.node_id)
                await trio.sleep(COMPARE_SECONDS)
            await self.correct()

    async def correct(self) -> None:
        """Let the time of the log follow the wall clocks of the majority, if this node leads."""
        self._forget_old_readings()
        is_settled = self._read_own().is_settled
        if self._replica.is_leader and self._host.raft.applied_term is not None:
            self._clock.stamp()
            if by_ms := self._find_correction(is_settled):
                await self._move(by_ms)
        self._save()

    def _find_correction(self, is_settled: bool) -> int:
        voters = [each.node_id for each in self._host.context.cluster.members() if each.part == "voter"]
        offset_ms = self._clock() - self._clock.uptime.now_ms()
        leads_ms = {id: each.offset_ms - offset_ms for id, each in self._readings.items() if each.is_settled}
        if is_settled:
            leads_ms[self._replica.node_id] = self.lead_ms
        return rules.find_correction([leads_ms[id] for id in voters if id in leads_ms], len(voters))

    async def _move(self, by_ms: int) -> None:
        try:
            await self._host.proposer.apply(ShiftTime(self._clock.time.shift_ms + by_ms))
        except NacosCoreError as error:
            _logger.debug("cannot correct the time now: %s", error)
            return
        _logger.warning("the time of the cluster has followed the clocks of its members: seconds=%+.1f", by_ms / 1000)

    def _read_own(self) -> Clocks:
        clock = self._clock
        wall_ms, uptime_ms = self._host.context.wall_clock(), clock.uptime.now_ms()
        is_settled = self._steadiness.is_settled(wall_ms - uptime_ms, uptime_ms)
        stamp_ms = clock.read_stamp() if clock.is_running else None
        return Clocks(wall_ms, is_settled, stamp_ms, clock.leaps, self._date_lists())

    def _read_list_time(self, least_ms: int = 0) -> int:
        if self._serving_process_id is not None:
            least_ms = max(least_ms, self._clock())
        uptime_ms = self._clock.uptime.now_ms()
        self._list_time = self._list_time.raise_to(least_ms, uptime_ms)
        return self._list_time.read(uptime_ms)

    def _date_lists(self, least_ms: int = 0) -> int:
        """Raise the time of lists to at least ``least_ms``, pass it to the core, and return it."""
        if list_ms := self._read_list_time(least_ms):
            self._host.hub.naming.set_list_offset(list_ms - self._host.context.wall_clock())
        return list_ms

    async def _ask(self, node_id: str) -> None:
        assert self._cluster is not None, "only a cluster has other members"
        clock = self._clock
        asked_ms = clock.uptime.now_ms()
        try:
            found: Clocks = await self._cluster.ask(node_id, AskClocks(), COMPARE_SECONDS)
        except NacosCoreError:
            return  # its last reading expires
        uptime_ms = clock.uptime.now_ms()
        age_ms_max = uptime_ms - asked_ms
        if age_ms_max > COMPARE_SECONDS * 1000:
            return  # this process was paused
        clock.learn_leaps(found.leaps)
        known_ms = self._list_time.read(uptime_ms)
        if found.stamp_ms is not None and (node_id == self._replica.leader_id or not clock.is_running):
            clock.follow(found.stamp_ms, age_ms_max)
        list_ms = self._date_lists(found.wall_ms if found.list_ms is None else found.list_ms)
        if list_ms > known_ms + _LEAD_MS_MIN and self._serving_process_id is not None:
            self._host.hub.naming.repeat_lists()  # clients that came from that member may have discarded ours
            self._host.process_events()
        if age_ms_max <= DRIFT_MS_MAX:
            self._readings[node_id] = _Reading(uptime_ms, found.wall_ms + age_ms_max // 2 - uptime_ms, found.is_settled)
            self._forget_old_readings()

    def _forget_old_readings(self) -> None:
        oldest_ms = self._clock.uptime.now_ms() - _READING_AGE_MS_MAX
        self._readings = {id: each for id, each in self._readings.items() if each.uptime_ms >= oldest_ms}
        self._clock.other_offsets_ms = [each.offset_ms for each in self._readings.values()]

    def _load(self) -> _Saved:
        try:
            return msgspec.json.decode(self._host.storage.read(CLOCK_FILE), type=_Saved)
        except (OSError, *DECODING_ERRORS):
            return _Saved()  # this start trusts the wall clock

    def _save(self, *, is_last: bool = False) -> None:
        clock, saved = self._clock, self._saved
        boot_id = clock.uptime.boot_id
        list_ms, log_ms, uptime_ms = self._read_list_time(), clock(), clock.uptime.now_ms()
        by_log = saved.lists_by_log if self._serving_process_id is None else ListTime(list_ms, log_ms)
        now = _Saved(boot_id, log_ms - uptime_ms if boot_id else 0, clock.leaps, ListTime(list_ms, uptime_ms), by_log)
        has_new_lead = list_ms > max(log_ms, saved.lists_by_uptime.read(uptime_ms)) + DRIFT_MS_MAX
        is_same = (now.boot_id, now.leaps) == (saved.boot_id, saved.leaps) and not (has_new_lead or is_last)
        if clock.is_running and not (is_same and abs(now.offset_ms - saved.offset_ms) <= DRIFT_MS_MAX):
            with suppress(OSError):  # the next comparison tries again
                self._host.storage.replace(CLOCK_FILE, msgspec.json.encode(now))
                self._saved = now
