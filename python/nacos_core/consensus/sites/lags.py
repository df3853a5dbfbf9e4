"""How far the members of the standby site are behind. Only the leader knows that."""

from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core._core import Log, LogCorrupt
from nacos_core.consensus.raft.progress import Progress

if TYPE_CHECKING:
    from nacos_core.consensus.raft.replica import Replica

_SCANNED_COUNT: Final = 64
"""Entries that are searched for a write. Those of elections and members have no time."""
_SCANNED_BYTES: Final = 64 * 1024


class Lag(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The lag of a member. None: it is unknown."""

    entries_count: int | None = None
    """Committed entries that it has not stored."""
    seconds: float | None = None
    """The age of the oldest write among them."""


def measure_lags(replica: Replica) -> dict[str, Lag]:
    """Return the lags of the members in the other site, by their ids; none unless this node leads."""
    leading, far = replica.machine.leading, sorted(replica.machine.far)
    if leading is None or not far:
        return {}
    now_ms = replica.wall_clock()
    return {each: measure_lag(leading.progress[each], replica.log, replica.commit_index, now_ms) for each in far}


def measure_lag(progress: Progress, log: Log, commit_index: int, now_ms: int) -> Lag:
    """Return the lag of a follower. ``now_ms`` is the stamp that a write would get now."""
    if not progress.match_index:
        return Lag()
    first_index = progress.match_index + 1
    if first_index > commit_index:
        return Lag(0, 0.0)
    # The stamp is kept, because a long outage outlasts the entries in the log.
    if progress.missing[0] != first_index and (stamp_ms := _find_stamp(log, first_index, commit_index)):
        progress.missing = first_index, stamp_ms
    age_ms = now_ms - progress.missing[1] if progress.missing[0] == first_index else 0
    return Lag(commit_index - progress.match_index, max(0, age_ms) / 1000)


def _find_stamp(log: Log, first_index: int, last_index: int) -> int:
    """Return the stamp of the first write in a range that the log still has; 0 if there is none."""
    index = max(first_index, log.first_index)
    last_index = min(last_index, index + _SCANNED_COUNT)
    try:
        runs = log.runs(index, last_index, _SCANNED_BYTES) if index <= last_index else []
    except LogCorrupt:  # replication reports it
        return 0
    return next((run.stamps[0] for run in runs if run.origin is not None), 0)
