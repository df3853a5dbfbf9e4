"""Applied requests and their results: a part of the replicated state (the thesis, section 6.3).

The log alone determines which results are kept, so all servers keep the same.
"""

from bisect import bisect_left
from collections.abc import Sequence
from enum import Enum
from typing import Any, Final, TypeAlias

import msgspec

from nacos_core.consensus.raft.entries import Request

REMOVED_MEMBERS_SESSIONS_COUNT_MAX: Final = 16
"""Number of removed members for which the log remembers the applied writes."""


Outcome: TypeAlias = Any
"""The result of a command from the state machine."""


class Disposition(Enum):
    """How to handle a request in the log."""

    APPLY = "apply"
    DUPLICATE = "duplicate"
    """It was applied before, or its origin has given it up: skip it."""


class _Session(msgspec.Struct, array_like=True):
    incarnation: int
    oldest_open: int
    results: dict[int, Outcome]


class Sessions:
    """One session per node that writes."""

    def __init__(self) -> None:
        self._by_origin: dict[str, _Session] = {}
        self._of_removed: dict[str, _Session] = {}
        """Sessions of removed members, in the order of their removal."""

    def begin(self, request: Request) -> Disposition:
        """Decide whether to apply the next request in the log."""
        session = self._by_origin.get(request.origin_id)
        if session is None or request.incarnation > session.incarnation:
            # A restarted origin no longer waits for requests of its earlier incarnation.
            session = self._by_origin[request.origin_id] = _Session(request.incarnation, request.oldest_open, {})
        elif request.incarnation < session.incarnation:
            return Disposition.DUPLICATE
        if request.oldest_open > session.oldest_open:
            session.oldest_open = request.oldest_open
            for sequence in [known for known in session.results if known < request.oldest_open]:
                del session.results[sequence]
        is_known = request.sequence < session.oldest_open or request.sequence in session.results
        return Disposition.DUPLICATE if is_known else Disposition.APPLY

    def begin_all(self, origin_id: str, incarnation: int, sequences: Sequence[int], oldest_open: int) -> bool:
        """Begin several requests of one origin. Return False if some may not be new; then begin them one by one.

        Args:
            sequences: in ascending order.
            oldest_open: the highest of all requests. Each request was still open when its origin sent it.
        """
        last = Request(origin_id, incarnation, sequences[-1], oldest_open)
        if len(sequences) == 1:
            return self.begin(last) is Disposition.APPLY
        first = Request(origin_id, incarnation, sequences[0], 0)
        return (
            self.begin(first) is Disposition.APPLY
            and self.results(origin_id, incarnation).keys().isdisjoint(sequences)
            and self.begin(last) is Disposition.APPLY
        )

    def remember(self, request: Request, outcome: Outcome) -> None:
        """Store the result of a request, unless a later request has already ended its session."""
        self.remember_all(request.origin_id, request.incarnation, [request.sequence], [outcome])

    def remember_all(
        self, origin_id: str, incarnation: int, sequences: Sequence[int], outcomes: Sequence[Outcome]
    ) -> None:
        """Store the results of several requests of one origin. ``sequences`` are in ascending order."""
        session = self._by_origin[origin_id]
        if incarnation == session.incarnation:
            first = bisect_left(sequences, session.oldest_open)
            session.results.update(zip(sequences[first:], outcomes[first:], strict=True))

    def results(self, origin_id: str, incarnation: int) -> dict[int, Outcome]:
        """Return the results of one incarnation of an origin, by sequence number."""
        session = self._by_origin.get(origin_id)
        return session.results if session is not None and session.incarnation == incarnation else {}

    def find_incarnation(self, origin_id: str) -> int:
        """Return the highest incarnation in which an origin has written; 0 if it has not."""
        session = self._by_origin.get(origin_id)
        return 0 if session is None else session.incarnation

    def members_are(self, member_ids: tuple[str, ...]) -> None:
        """Set the current members. Only their requests are applied.

        Sessions of the members removed last are kept, up to a limit in ``limits``: a member that is added again may
        still retry a write from before its removal.
        """
        for origin in [origin for origin in self._by_origin if origin not in member_ids]:
            self._of_removed[origin] = self._by_origin.pop(origin)
        for origin in [origin for origin in self._of_removed if origin in member_ids]:
            self._by_origin[origin] = self._of_removed.pop(origin)
        while len(self._of_removed) > REMOVED_MEMBERS_SESSIONS_COUNT_MAX:
            del self._of_removed[next(iter(self._of_removed))]

    def to_data(self) -> dict[str, tuple[int, int, dict[int, Outcome]]]:
        """Return the sessions for a snapshot, unaffected by later changes.

        Those of removed members come last, in their order.
        """
        return {
            origin: (session.incarnation, session.oldest_open, dict(session.results))
            for origin, session in (*self._by_origin.items(), *self._of_removed.items())
        }

    @staticmethod
    def from_data(data: dict[str, tuple[int, int, dict[int, Outcome]]]) -> Sessions:
        """Restore the sessions from ``to_data``. The caller must then set the members with ``members_are``."""
        sessions = Sessions()
        for origin, (incarnation, oldest_open, results) in data.items():
            sessions._by_origin[origin] = _Session(incarnation, oldest_open, dict(results))
        return sessions
