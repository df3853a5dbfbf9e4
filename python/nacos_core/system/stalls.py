"""Pauses of this process, slow syncs and other delays, to explain unexpected elections and slow requests."""

import logging
from collections import deque
from collections.abc import Callable
from math import inf
from typing import Final

import msgspec

from nacos_core import limits

STALL_SECONDS: Final = 0.15
"""A timer or sync that is late by this much is logged."""
DELAYS_COUNT: Final = 100
"""Number of remembered delays."""
STALL_CPU_SECONDS: Final = 0.02
"""Minimum interval between reads of the processor time. They show whether the process ran when a timer was late."""
SYNC_CHECK_SECONDS: Final = 1.0
HANGING_CHECKS_COUNT: Final = 6
"""A sync hangs if this many checks in a row find it open. Counting checks leaves out pauses of the process."""


_logger = logging.getLogger(__name__)

NO_LEADER: Final = "no leader was known"
PAUSED: Final = "the process was paused or busy"
LOCK_HELD: Final = "the program held the interpreter lock, or the process was paused"
PASSWORD_CHECKS: Final = "passwords waited for their check"
_SLOW_SYNC: Final = "a sync of the log was slow"
_FOR_OWN_PROCESS: Final = "If this happens often, give the node more processor time or a longer --election-timeout-ms"
_FOR_GUEST: Final = (
    "The node waits while its program holds the interpreter lock or the event loop. If this happens often, move "
    "computing work or the node to another process"
)


class _Delay(msgspec.Struct):
    cause: str
    started: float
    ended: float
    is_specific: bool
    """A vague delay, such as waiting for a majority, has a deeper cause that may be known, too."""


class Stalls:
    """Remembers delays, and warns of each stall of at least ``STALL_SECONDS``.

    All times are seconds of one clock.

    Args:
        cpu_seconds: returns the CPU time used by this process so far.
        warns: log stalls, which can cause an election.
        is_guest: the node runs inside another program.
    """

    def __init__(self, cpu_seconds: Callable[[], float], *, warns: bool = True, is_guest: bool = False) -> None:
        self.count = 0
        """Number of reported stalls."""
        self._warns = warns
        self._pause, self._remedy = (LOCK_HELD, _FOR_GUEST) if is_guest else (PAUSED, _FOR_OWN_PROCESS)
        self._writing_seconds = 0.0
        """The total time of the disk at the last sync."""
        self._delays: deque[_Delay] = deque(maxlen=DELAYS_COUNT)
        self._lasting: dict[str, float] = {}
        """Start of each delay that has not ended."""
        self._cpu_seconds = cpu_seconds
        self._cpu_before = cpu_seconds()
        self._cpu_read_at = float("-inf")
        self._written = (0, 0.0)
        """The oldest log ticket that is not synced yet, and the time when it was written."""
        self.checks_sync_at = inf
        """When ``check_sync`` is due."""
        self._open_checks_count = 0

    @property
    def is_sync_hanging(self) -> bool:
        """Whether a sync of the log has been open for at least 5 s."""
        return self._open_checks_count >= HANGING_CHECKS_COUNT

    def record_sleep(self, now: float) -> None:
        """Record that the timer task goes to sleep."""
        if now - self._cpu_read_at >= STALL_CPU_SECONDS:  # reading it is a system call
            self._cpu_read_at = now
            self._cpu_before = self._cpu_seconds()

    def record_wakeup(self, due: float, now: float) -> None:
        """Record that the timer task has woken up, which was due at ``due``."""
        late = now - due
        self.record_delay(self._pause, due, now, is_specific=False)
        if late >= STALL_SECONDS and self._warns:
            # Some of this CPU time may have been used before ``due``, so the reported pause is a lower bound.
            self.count += 1
            ran = min(late, self._cpu_seconds() - self._cpu_before)
            _logger.warning(
                "stall: the timer woke %.0f ms late; the process did not run for %.0f ms of that. %s",
                late * 1000,
                (late - ran) * 1000,
                self._remedy,
            )

    def record_write(self, ticket: int, now: float) -> None:
        """Record a write to the log up to ``ticket``. Only the oldest unsynced write counts."""
        if not self._written[0]:
            self._written = (ticket, now)
            self.checks_sync_at = min(self.checks_sync_at, now + SYNC_CHECK_SECONDS)

    def check_sync(self, now: float, *, is_disk_full: bool) -> None:
        """Note whether the oldest write is still not synced. A full disk is another fault."""
        ticket, since = self._written
        self.checks_sync_at = now + SYNC_CHECK_SECONDS if ticket else inf
        self._open_checks_count = self._open_checks_count + 1 if ticket and not is_disk_full else 0
        if self._open_checks_count > 1:
            self.record_delay(_SLOW_SYNC, since, now)
        if self._open_checks_count == HANGING_CHECKS_COUNT:
            _logger.error("the disk hangs: a sync of the log has been open for %.0f s", now - since)

    def record_sync(self, ticket: int, newest_ticket: int, now: float, writing_seconds: float | None = None) -> None:
        """Record that the log is durable up to ``ticket``; ``newest_ticket`` is its last write.

        ``writing_seconds`` is that of the log. It tells a slow disk from a node that has noticed the sync late.
        """
        waited_for, since = self._written
        if not waited_for or ticket < waited_for:
            return
        if self.is_sync_hanging:
            _logger.warning("the disk works again after %.0f s", now - since)
        self._open_checks_count = 0
        self._written = (newest_ticket, now) if newest_ticket > ticket else (0, 0.0)
        disk_seconds = now - since
        if writing_seconds is not None:
            disk_seconds, self._writing_seconds = writing_seconds - self._writing_seconds, writing_seconds
        if now - since >= limits.DELAY_SECONDS:
            self._record_slow_sync(since, now, is_disk_slow=disk_seconds >= (now - since) / 2)

    def _record_slow_sync(self, since: float, now: float, *, is_disk_slow: bool) -> None:
        self.record_delay(_SLOW_SYNC if is_disk_slow else self._pause, since, now, is_specific=is_disk_slow)
        if now - since < STALL_SECONDS or not self._warns:
            return
        self.count += 1
        took_ms = (now - since) * 1000
        if is_disk_slow:
            _logger.warning(
                "stall: a sync of the log took %.0f ms. If this happens often, use a faster disk for --data", took_ms
            )
        else:
            _logger.warning("stall: the node noticed a finished write only after %.0f ms. %s", took_ms, self._remedy)

    def record_delay(self, cause: str, started: float, ended: float, *, is_specific: bool = True) -> None:
        """Remember a delay that may explain slow requests. Ignore short ones."""
        if ended - started < limits.DELAY_SECONDS:
            return
        last = self._delays[-1] if self._delays else None
        if last is not None and last.cause == cause and started <= last.ended:
            last.started, last.ended = min(last.started, started), max(last.ended, ended)
        else:
            self._delays.append(_Delay(cause, started, ended, is_specific))

    def begin_delay(self, cause: str, now: float) -> None:
        """Record that a delay of unknown length has begun."""
        self._lasting.setdefault(cause, now)

    def end_delay(self, cause: str, now: float) -> None:
        """Record the end of a delay; do nothing if it has not begun."""
        if cause in self._lasting:
            self.record_delay(cause, self._lasting.pop(cause), now)

    def find_cause(self, started: float, ended: float, among: tuple[str, ...] = ()) -> str | None:
        """Return the most probable cause why something took long, or None if no delay is known.

        Args:
            among: the only possible causes. Empty: all.
        """
        lasting = (_Delay(cause, since, ended, is_specific=True) for cause, since in self._lasting.items())
        rated: list[tuple[bool, float, str]] = []
        for delay in (*self._delays, *lasting):
            overlap = min(ended, delay.ended) - max(started, delay.started)
            if overlap > 0 and (not among or delay.cause in among):
                rated.append((delay.is_specific and overlap >= (ended - started) / 2, overlap, delay.cause))
        # The lock causes many short delays, and these also make the other members seem slow.
        if held_seconds := sum(overlap for _, overlap, cause in rated if cause == LOCK_HELD):
            rated.append((held_seconds >= (ended - started) / 2, held_seconds, LOCK_HELD))
        return max(rated)[2] if rated else None
