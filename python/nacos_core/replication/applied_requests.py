"""The requests of clients that were applied lately, so that a retry is applied only once (docs/reference/writes.md).

This carries the idea of Raft's sessions (``consensus/raft/sessions.py``) one hop further. Those end with their member,
and know only its own retries. A client that has lost an answer may send its request to another member, so the request
id is a part of the command, and this table is a part of the replicated state.
"""

from collections import OrderedDict
from collections.abc import Callable
from typing import Final

import msgspec

from nacos_core.replication.commands import Problem, RawOutcome

REQUESTS_KEPT_MS: Final = 600_000
"""A client repeats a request within its timeout, and the longest of these is half as long."""
REQUESTS_COUNT_MAX: Final = 10_000


class RequestId(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The request to which an entry of the log belongs."""

    key: str
    """The same for all attempts."""
    attempt: str
    """The same for all entries of one attempt."""
    is_whole: bool
    """The request has no other entry."""
    state: str
    """The state for its receipt if the entry belongs to no change."""
    names_change: bool
    """Its sender may learn whether it has changed anything."""


class AppliedRequest(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The result of the first attempt that was applied."""

    attempt: str
    time_ms: int
    is_whole: bool
    outcome: str | int | bool | None
    change_id: str
    state: str


class SavedRequests(msgspec.Struct):
    """The piece of a snapshot."""

    applied_requests: list[tuple[str, AppliedRequest]] = []


class AppliedRequests:
    """A part of the replicated state, and an ``EntryObserver``.

    Args:
        find_change: returns id and state of the change to which the entry that has just ended belongs.
    """

    saved_type = SavedRequests

    def __init__(self, find_change: Callable[[], tuple[str, str] | None]) -> None:
        self._find_change = find_change
        self._by_key = OrderedDict[str, AppliedRequest]()
        self._applied: tuple[RequestId, RawOutcome] | None = None

    def get(self, key: str) -> AppliedRequest | None:
        """Return the result of a request, if any attempt was applied."""
        return self._by_key.get(key)

    def is_repeated(self, request: RequestId) -> bool:
        """Return whether another attempt of a request was applied."""
        first = self._by_key.get(request.key)
        return first is not None and first.attempt != request.attempt

    def note(self, request: RequestId, outcome: RawOutcome) -> None:
        """Remember the present entry. A refused one has changed nothing, so its request may be tried again."""
        self._applied = request, outcome

    def begin_entry(self) -> None:
        """Prepare for the command of an entry."""
        self._applied = None

    def end_entry(self, now_ms: int) -> None:
        """Store the result of an entry, now that its change has an id, and forget the oldest ones."""
        if self._applied is None:
            return
        (request, outcome), known = self._applied, self._by_key
        change = (request.names_change and self._find_change()) or ("", request.state)
        is_whole = request.is_whole and request.key not in known
        if isinstance(outcome, Problem):  # one of its parts has failed
            is_whole, outcome = False, None
        known[request.key] = AppliedRequest(request.attempt, now_ms, is_whole, outcome, *change)
        while len(known) > REQUESTS_COUNT_MAX or known[next(iter(known))].time_ms < now_ms - REQUESTS_KEPT_MS:
            known.popitem(last=False)

    def save(self) -> SavedRequests:
        """Return the state for a snapshot."""
        return SavedRequests(list(self._by_key.items()))

    def restore(self, saved: SavedRequests) -> None:
        """Replace the state by that of a snapshot."""
        self._by_key = OrderedDict(saved.applied_requests)
