"""The time of the log (docs/reference/failures.md).

The stamps of entries count elapsed time: they never fall, and no setting of a wall clock moves them. Commands see a
stamp plus a replicated shift, which corrects the date. A change of the shift moves all deadlines with it.
"""

from collections.abc import Callable, Iterable
from typing import Final, Protocol, runtime_checkable

import msgspec

from nacos_core.system.clock import WallClock
from nacos_core.system.uptime import Uptime

DRIFT_MS_MAX: Final = 1000
"""Times that differ by no more than this count as equal."""
SCHEDULE_DOUBT_MS: Final = 10 * 60_000
"""Scheduled changes ignore a jump ahead for this long."""
DELETION_DOUBT_MS: Final = 24 * 3_600_000
"""Deletions by age ignore a jump ahead, and the time in which the cluster did not run, for this long."""
LEAPS_COUNT_MAX: Final = 100


class Leap(msgspec.Struct, frozen=True, array_like=True):
    """A change of the log's time that no running node has counted."""

    stamp_ms: int
    """When it happened."""
    by_ms: int
    is_downtime: bool = False
    """No member ran before it, so it may also be time that has really passed."""


@runtime_checkable
class Timed(Protocol):
    """A part of the replicated state that holds deadlines."""

    def shift_time(self, by_ms: int, now_ms: int) -> None:
        """Handle a correction of the log's time, which is ``now_ms`` afterwards."""


class SavedTime(msgspec.Struct):
    """The pieces of a snapshot."""

    time_shift_ms: int = 0
    time_leaps: list[Leap] = []


class LogTime:
    """The replicated corrections of the time."""

    saved_type = SavedTime

    def __init__(self) -> None:
        self.shift_ms = 0
        self.leaps: list[Leap] = []
        self._observers: list[Callable[[], object]] = []

    def when_shifted(self, observer: Callable[[], object]) -> None:
        """Call ``observer`` after each correction that this member applies."""
        self._observers.append(observer)

    def date(self, stamp_ms: int) -> int:
        """Return the time of a command with this stamp. An invalid stamp stays invalid."""
        return stamp_ms if stamp_ms < 0 else max(0, stamp_ms + self.shift_ms)

    def shift(self, shift_ms: int, now_ms: int, parts: Iterable[object]) -> None:
        """Replace the shift, and move the deadlines of all parts. ``now_ms`` is the time before."""
        if by_ms := shift_ms - self.shift_ms:
            self.leaps = add_leap(self.leaps, Leap(now_ms - self.shift_ms, by_ms))
            self.shift_ms = shift_ms
            for part in parts:
                if isinstance(part, Timed):
                    part.shift_time(by_ms, now_ms + by_ms)
            for observer in self._observers:
                observer()

    def save(self) -> SavedTime:
        """See ``snapshot.Stored``."""
        return SavedTime(self.shift_ms, self.leaps)

    def restore(self, saved: SavedTime) -> None:
        """See ``snapshot.Stored``."""
        self.shift_ms, self.leaps = saved.time_shift_ms, saved.time_leaps


class LogClock:
    """The time of the log as this node knows it. Calling it returns the time that a command would get now.

    A starting node guesses it from the wall clocks. From the moment at which it stamps an entry, or learns the time
    from another member, the clock runs: it only counts elapsed time.
    """

    def __init__(self, time: LogTime, wall_clock: WallClock, uptime: Uptime, last_stamp_ms: Callable[[], int]) -> None:
        self.time = time
        self.uptime = uptime
        self.is_running = False
        self.last_stamp_ms: Final = last_stamp_ms
        """Returns the stamp of the last applied entry."""
        self.other_offsets_ms: list[int] = []
        """The wall clocks of the other members, minus the uptime of this one."""
        self.earlier_offset_ms: int | None = None
        """The time of the log minus the uptime before this start, if the machine has not booted since."""
        self.leaps: list[Leap] = []
        """Leaps of the stamps themselves. They are not in the log, so members tell each other."""
        self._wall_clock = wall_clock
        self._offset_ms = -uptime.now_ms()
        """A stamp minus the uptime."""

    def __call__(self) -> int:
        """Return milliseconds since 1970."""
        return self.read_stamp() + self.time.shift_ms

    def read_stamp(self) -> int:
        """Return the stamp that an entry would get now."""
        counted_ms = self._count()
        if self.is_running:
            return counted_ms
        guess_ms = self.agreed_ms()
        if self.earlier_offset_ms is not None:
            continued_ms = self.uptime.now_ms() + self.earlier_offset_ms
            guess_ms = continued_ms if guess_ms > continued_ms + DRIFT_MS_MAX else guess_ms
        return max(counted_ms, guess_ms - self.time.shift_ms)

    def stamp(self) -> int:
        """Return the stamp for a new entry. The clock runs from now on."""
        if not self.is_running:
            self._start(self.read_stamp())
        return self._count()

    def follow(self, stamp_ms: int, age_ms_max: int) -> None:
        """Take the time of another member, which has read this stamp at most ``age_ms_max`` ago."""
        if not self.is_running:
            self._start(stamp_ms)
        counted_ms = self._count()
        self._offset_ms += min(max(counted_ms, stamp_ms), stamp_ms + age_ms_max) - counted_ms

    def learn_leaps(self, leaps: list[Leap]) -> None:
        """Add the leaps that another member has seen. Downtime that both have seen counts twice, which is safe."""
        known, self.leaps = sorted({*self.leaps, *leaps}, key=msgspec.structs.astuple), []
        for leap in known:
            self.leaps = add_leap(self.leaps, leap)

    def agreed_ms(self) -> int:
        """Return the median of the members' wall clocks. The log decides between two middle ones."""
        uptime_ms = self.uptime.now_ms()
        times = [self._wall_clock(), *(uptime_ms + each for each in self.other_offsets_ms)]
        return find_median(times, self._count() + self.time.shift_ms)

    def schedule_ms(self) -> int:
        """Return the time up to which scheduled changes are certainly due."""
        return self._find_earliest([each for each in self.leaps if not each.is_downtime], SCHEDULE_DOUBT_MS)

    def deletion_ms(self) -> int:
        """Return the time by which data is deleted for its age."""
        return self._find_earliest(self.leaps, DELETION_DOUBT_MS)

    def _find_earliest(self, own_leaps: list[Leap], doubt_ms: int) -> int:
        """Return the earliest time that the wall clocks show, or that the log would show without its recent leaps."""
        stamp_ms = self.read_stamp()
        earliest_ms = time_ms = stamp_ms + self.time.shift_ms
        for leap in sorted((*own_leaps, *self.time.leaps), key=lambda each: each.stamp_ms)[::-1]:
            if leap.stamp_ms > stamp_ms - doubt_ms:
                time_ms -= leap.by_ms
                earliest_ms = min(earliest_ms, time_ms)
        return min(earliest_ms, self.agreed_ms())

    def _count(self) -> int:
        uptime_ms = self.uptime.now_ms()
        self._offset_ms = max(self._offset_ms, self.last_stamp_ms() - uptime_ms)
        return uptime_ms + self._offset_ms

    def _start(self, stamp_ms: int) -> None:
        gap_ms = max(0, stamp_ms - self._count())
        self._offset_ms += gap_ms
        self.is_running = True
        if self.last_stamp_ms() and gap_ms > SCHEDULE_DOUBT_MS:
            self.leaps = add_leap(self.leaps, Leap(stamp_ms, gap_ms, is_downtime=True))


def find_median(values: list[int], preferred: int) -> int:
    """Return the middle value. Between two middle values, return the number that is closest to ``preferred``."""
    return sorted(values if len(values) % 2 else [*values, preferred])[len(values) // 2]


def add_leap(leaps: list[Leap], leap: Leap) -> list[Leap]:
    """Return the leaps that are still in doubt after a new one."""
    return [*(each for each in leaps if each.stamp_ms > leap.stamp_ms - DELETION_DOUBT_MS), leap][-LEAPS_COUNT_MAX:]
