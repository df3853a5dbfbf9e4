"""Completes applied writes: at once on a single node, and in a cluster when all members have applied them."""

import logging
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from typing import TYPE_CHECKING

from nacos_core import limits
from nacos_core.consensus.raft.pending_writes import WRITE_WAIT_SECONDS, PendingWrite
from nacos_core.consensus.raft.replica import Replica
from nacos_core.errors import NacosCoreError
from nacos_core.replication.commands import Outcome, StoredOutcome, read_outcome

if TYPE_CHECKING:
    from nacos_core.system.stalls import Stalls
    from nacos_core.system.supervision import Supervisor

_logger = logging.getLogger("nacos_core.consensus.raft.driver")

type _Results = Iterator[tuple[PendingWrite, StoredOutcome | NacosCoreError]]


class Outcomes:
    """The writes of this node between their application and their responses. ``RaftDriver`` explains the arguments."""

    def __init__(
        self,
        replica: Replica,
        now: Callable[[], float],
        stalls: Stalls | None,
        supervisor: Supervisor,
        send_responses: Callable[[], None] | None,
    ) -> None:
        self._replica = replica
        self._now = now
        self._stalls = stalls
        self._supervisor = supervisor
        self._send_responses = send_responses
        self.invisible: deque[tuple[int, _Results, float]] = deque()
        """Applied writes that are not visible at all members yet: log index, outcomes, and when they were applied."""
        self.applying_since = 0.0
        """When the driver began to apply the present entries."""
        self.completed_write_applied_at = 0.0
        """When the write that is being completed was applied here."""
        self._delay_recorded_at: float | None = None

    def take(self, writes: Sequence[PendingWrite], results: Sequence[Outcome | NacosCoreError]) -> None:
        """Complete writes, or keep them until the other members have applied them too. See ``Deliver``."""
        since, proposed = self.applying_since, writes[0].expires_at - WRITE_WAIT_SECONDS
        if since - proposed >= limits.DELAY_SECONDS and since != self._delay_recorded_at:
            self._delay_recorded_at = since  # the first command of a batch has waited longest
            self._record_delay("a majority of the members had not confirmed the change", proposed, vague=True)
        pairs = zip(writes, results, strict=True)
        if isinstance(results[0], NacosCoreError):
            _complete_all(pairs)
        elif self._send_responses is None:
            self.invisible.append((self._replica.last_applied, pairs, since))
        else:
            self.completed_write_applied_at = since
            _complete_all(pairs)
            self._supervisor.attempt("clients", self._send_responses)

    def complete(self, visible_index: int) -> None:
        """Complete the kept writes up to an index of the log."""
        waiting = self.invisible
        has_waited = bool(self._replica.machine.peers) and bool(waiting) and waiting[0][0] <= visible_index
        if has_waited and self._now() - waiting[0][2] >= limits.DELAY_SECONDS:
            self._record_delay("not all members had applied the change", waiting[0][2])
        while waiting and waiting[0][0] <= visible_index:
            _, pairs, self.completed_write_applied_at = first = waiting[0]
            _complete_all(pairs)
            if waiting and waiting[0] is first:  # a callback that proposes a write has continued with these pairs
                waiting.popleft()

    def _record_delay(self, cause: str, started: float, *, vague: bool = False) -> None:
        if self._stalls is not None:
            self._stalls.record_delay(cause, started, self._now(), is_specific=not vague)


def _complete_all(results: _Results) -> None:
    for write, result in results:
        try:
            write.complete(result if type(result) is not list else read_outcome(result))
        except Exception:
            _logger.exception("the callback of a write failed")
