"""Refuses the writes that have waited through a long pause of this member.

Their senders have given up, and may have written newer values at other members. A request does not show when it was
sent. So all requests count as old until the member has run for long enough to read its sockets.
"""

import logging
from collections.abc import Callable, Sequence
from math import inf
from typing import Final

from nacos_core.consensus.raft.pending_writes import WRITE_WAIT_SECONDS
from nacos_core.errors import MemberWasPaused
from nacos_core.server.steps import Batch, Request, Step, Write

PAUSE_SECONDS_MIN: Final = WRITE_WAIT_SECONDS
"""A member whose timer is late by this much was paused."""
TICK_SECONDS: Final = 0.5
WAKING_SECONDS: Final = 1.0
"""After a pause, a member refuses writes until its timer has been on time for this long."""
OLD_REQUESTS_SECONDS: Final = 60.0
"""For this further time it refuses the writes of old requests that were slow, for example in a validation."""

_REFUSAL: Final = "this member was paused, so the write may be outdated: nothing was written; try again"

_logger = logging.getLogger(__name__)


class Pauses:
    """The long pauses of one member. It notices none before the first ``tick``.

    Args:
        now: returns seconds of a monotonic clock.
    """

    def __init__(self, now: Callable[[], float]) -> None:
        self._now = now
        self._due_at = inf
        self._waking_seconds = 0.0
        """How much longer the timer must be on time."""
        self._forgets_at = inf
        self._last_old_calls: dict[int, int] | None = None
        """By connection; its later calls have higher numbers. None: there was no pause lately."""

    def tick(self) -> None:
        """Note that the member runs. Call this every ``TICK_SECONDS``."""
        now = self._now()
        late_seconds, self._due_at = now - self._due_at, now + TICK_SECONDS
        if late_seconds >= PAUSE_SECONDS_MIN:
            _logger.warning("refusing the writes that have waited through a pause of %.0f s", late_seconds)
            self._waking_seconds, self._last_old_calls = WAKING_SECONDS, {}
        elif self._waking_seconds > 0:
            is_on_time = late_seconds < TICK_SECONDS
            self._waking_seconds = self._waking_seconds - TICK_SECONDS if is_on_time else WAKING_SECONDS
            self._forgets_at = now + OLD_REQUESTS_SECONDS
        elif now >= self._forgets_at:
            self._last_old_calls, self._forgets_at = None, inf

    def watch(self, handle: Callable[[Request], None]) -> Callable[[Request], None]:
        """Return a handler of requests that first notes whether they are old."""

        def note_and_handle(request: Request) -> None:
            if self._last_old_calls is not None:
                self._note(request, self._last_old_calls)
            handle(request)

        return note_and_handle

    def steps(self) -> list[Step]:
        """Return the steps on the way to the log."""
        return [Step(stage, self._is_too_old, _refuse) for stage in ("admission", "entry")]

    def _is_waking(self) -> bool:
        # After a pause, the task that reads the sockets may run before the timer.
        return self._waking_seconds > 0 or self._now() - self._due_at >= PAUSE_SECONDS_MIN

    def _note(self, request: Request, last_old_calls: dict[int, int]) -> None:
        if self._is_waking():
            last_old_calls[request.connection] = max(request.call, last_old_calls.get(request.connection, 0))
        else:
            last_old_calls.setdefault(request.connection, request.call - 1)

    def _is_old(self, request: Request | None) -> bool:
        if request is None or self._last_old_calls is None:
            return False
        return request.call <= self._last_old_calls.get(request.connection, request.call)

    def _is_too_old(self, pending: Write | Batch) -> bool:
        if isinstance(pending, Batch):
            return self._is_waking()
        # The program that embeds the node was paused together with it.
        is_sent = pending.origin in ("request", "client", "forwarded") and not pending.is_dry_run
        return is_sent and (self._is_waking() or self._is_old(pending.request))


def _refuse(writes: Sequence[Write]) -> None:
    raise MemberWasPaused(_REFUSAL)
