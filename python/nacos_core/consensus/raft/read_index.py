"""Linearizable reads by ReadIndex (the thesis, section 6.4): no log entry, and one heartbeat round for many reads."""

from collections import deque
from collections.abc import Sequence
from typing import Protocol

from nacos_core.consensus.raft.effects import ReadIndexResult
from nacos_core.consensus.raft.messages import ReadIndexResponse
from nacos_core.consensus.raft.server import RaftServer


class HeartbeatRounds(Protocol):
    """The leader's heartbeat rounds, which confirm that it still leads."""

    term_start_index: int
    offered_index: int

    def begin_round(self) -> int:
        """Start a round and return its number."""

    def confirms(self, round_number: int) -> bool:
        """Return whether a majority has answered the round."""


class ReadIndex:
    """The reads that wait at the leader. ``origin_id`` is the requesting node; "" is this server."""

    def __init__(self, server: RaftServer, leader: HeartbeatRounds) -> None:
        self._server = server
        self._leader = leader
        self._deferred: list[tuple[str, tuple[int, ...]]] = []
        """Reads received before the first commit of this term. Until then the leader does not know the commit index."""
        self._waiting: deque[tuple[int, int, str, tuple[int, ...]]] = deque()
        """Heartbeat round that must be confirmed, read index, origin, ids of the reads."""

    def request(self, origin_id: str, read_ids: Sequence[int]) -> None:
        """Add reads. They are confirmed by a heartbeat round that begins after this call."""
        self._deferred.append((origin_id, tuple(read_ids)))
        self.committed()

    def committed(self) -> None:
        """Start one heartbeat round for all deferred reads, once an entry of this term is committed."""
        if self._deferred and self._may_begin():
            deferred, self._deferred = self._deferred, []
            # A follower may have committed an offered entry, and shown it to an earlier read.
            index = max(self._server.state.commit_index, self._leader.offered_index)
            round_number = self._leader.begin_round()
            self._waiting += [(round_number, index, origin_id, read_ids) for origin_id, read_ids in deferred]
            self.complete_confirmed()

    def complete_confirmed(self) -> None:
        """Complete the reads whose round a majority has confirmed."""
        waiting = self._waiting
        while waiting and self._leader.confirms(waiting[0][0]):
            _, index, origin_id, read_ids = waiting.popleft()
            self._respond(origin_id, read_ids, index)

    def fail_all(self) -> None:
        """Fail all reads because this server no longer leads."""
        for origin_id, read_ids in [*self._deferred, *((origin, reads) for _, _, origin, reads in self._waiting)]:
            self._respond(origin_id, read_ids, None)
        self._deferred, self._waiting = [], deque()

    def _may_begin(self) -> bool:
        return self._server.state.commit_index >= self._leader.term_start_index

    def _respond(self, origin_id: str, read_ids: tuple[int, ...], index: int | None) -> None:
        server = self._server
        if origin_id:
            server.send(origin_id, ReadIndexResponse(read_ids, index))
        else:
            server.effects += [ReadIndexResult(read_id, index) for read_id in read_ids]
