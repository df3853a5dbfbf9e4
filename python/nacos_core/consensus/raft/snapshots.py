"""Snapshots: their format, when they are taken, and their transfer in pieces."""

from collections.abc import Callable
from typing import Final, Protocol

import msgspec

from nacos_core._core import Log, LogError
from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.consensus.raft.configuration import Configuration
from nacos_core.consensus.raft.effects import SendSnapshot
from nacos_core.consensus.raft.messages import InstallSnapshot
from nacos_core.consensus.raft.sessions import Outcome
from nacos_core.replication import chunked_msgpack
from nacos_core.replication.stream import Sliceable, Stream

SNAPSHOT_LOG_BYTES: Final = 64 * 1024 * 1024
"""Applied bytes after which a new snapshot is taken, or twice the size of the last snapshot if that is more."""
SNAPSHOT_RETRY_SECONDS: Final = 30.0
"""Delay before the next snapshot after one could not be stored."""
TRAILING_ENTRIES_COUNT: Final = 10_000
"""Entries that stay in the log after a snapshot, for followers that are slightly behind."""
SNAPSHOT_PIECE_BYTES: Final = 1024 * 1024


SNAPSHOT_VERSION = 1


class Snapshot(msgspec.Struct, frozen=True, array_like=True):
    """The complete state that results from the entries up to ``index``."""

    version: int
    index: int
    configuration_index: int
    configuration: Configuration | None
    last_stamp_ms: int
    sessions: dict[str, tuple[int, int, dict[int, Outcome]]]
    state: memoryview
    """A part of the decoded bytes: a copy of hundreds of megabytes would delay the start."""


class Frozen(Protocol):
    """The state at the moment of ``StateMachine.freeze``; ``stream`` may run in another thread."""

    def stream(self) -> Stream:
        """Return the state for ``StateMachine.restore``."""


class FrozenReplica(msgspec.Struct, frozen=True):
    """The complete state after one log entry."""

    index: int
    term: int
    encode: Callable[[], Stream]
    """Returns a snapshot (``read``). The call and the reads from its result are slow, and may run in another thread."""


_DECODER = msgspec.msgpack.Decoder(Snapshot)
_HEAD_COUNT: Final = Snapshot.__struct_fields__.index("state")


def encode(snapshot: Snapshot, state: Frozen | None = None) -> Stream:
    """Encode a snapshot for the log's snapshot file; with ``state`` instead of its own, if that is given."""
    long = Stream.of(snapshot.state) if state is None else state.stream()
    head = msgspec.structs.astuple(snapshot)[:_HEAD_COUNT]
    return chunked_msgpack.encode_array(
        [each.to_data() if type(each) is Configuration else each for each in head], long
    )


def read(data: Stream) -> tuple[Snapshot, Stream]:
    """Return a snapshot without its state, and the state. Raise ValueError like ``decode``."""
    head, state_bytes = read_head(data)
    return head, data.take(state_bytes)


def read_head(data: Stream) -> tuple[Snapshot, int]:
    """Return a snapshot without its state, and the length of the state. Raise ValueError like ``decode``."""
    try:
        count = min(chunked_msgpack.read_length(data, "array"), _HEAD_COUNT)
        fields = [chunked_msgpack.read_value(data) for _ in range(count)]
    except DECODING_ERRORS as error:
        raise ValueError(f"invalid snapshot: {error}") from None
    return decode(msgspec.msgpack.encode([*fields, b""])), chunked_msgpack.read_length(data, "bytes")


def decode(data: bytes) -> Snapshot:
    """Decode a snapshot. Raise ValueError if it is invalid or its version is not supported."""
    try:
        snapshot = _DECODER.decode(data)
    except DECODING_ERRORS as error:
        raise ValueError(f"invalid snapshot: {error}") from None
    if snapshot.version != SNAPSHOT_VERSION:
        raise ValueError(f"the snapshot has version {snapshot.version}, this program reads {SNAPSHOT_VERSION}")
    return snapshot


class Schedule:
    """When a snapshot is taken, and how much of the log stays.

    A snapshot is due after ``log_bytes_min``, or after twice the size of the last snapshot if that is more. Before it,
    the log keeps at most ``trailing_entries_count`` entries and a quarter of ``log_bytes_min``, so that followers that
    are only slightly behind need no snapshot.
    """

    def __init__(self, log_bytes_min: int | None, trailing_entries_count: int | None) -> None:
        self._log_bytes_min = SNAPSHOT_LOG_BYTES if log_bytes_min is None else log_bytes_min
        self._trailing_entries_count = (
            TRAILING_ENTRIES_COUNT if trailing_entries_count is None else trailing_entries_count
        )
        self.log_bytes = 0
        """Bytes that were applied since the last snapshot."""
        self.is_saving = False
        self.is_damaged = False
        """The stored snapshot cannot be read."""
        self._unsaved_log_bytes = 0
        """Log bytes that the snapshot being saved covers."""
        self._snapshot_bytes = 0
        self.retry_at = float("-inf")
        """After a failure, no snapshot is taken before this time; seconds."""

    @property
    def is_due(self) -> bool:
        """Whether the log has grown enough for a new snapshot."""
        return self.log_bytes > max(self._log_bytes_min, 2 * self._snapshot_bytes)

    def compact_index(self, log: Log, index: int, dropped_index: int = 0) -> int:
        """Return the last entry to remove after a snapshot that ends at ``index``: ``dropped_index`` or a later one."""
        by_size = log.index_leaving(index, self._log_bytes_min // 4)
        return max(index - self._trailing_entries_count, by_size, min(dropped_index, index))

    def begin(self) -> None:
        """Record that a snapshot is being saved."""
        self.is_saving = True
        self._unsaved_log_bytes, self.log_bytes = self.log_bytes, 0

    def saved(self, size_bytes: int) -> None:
        """Record that a snapshot is durable."""
        self.is_saving = self.is_damaged = False
        self._snapshot_bytes = size_bytes

    def not_saved(self, now: float) -> None:
        """Record that a snapshot could not be stored."""
        self.is_saving = False
        self.log_bytes += self._unsaved_log_bytes
        self.retry_at = now + SNAPSHOT_RETRY_SECONDS

    def restored(self, size_bytes: int) -> None:
        """Record that the state was replaced by a stored snapshot."""
        self.saved(size_bytes)
        self.log_bytes = 0


class Incoming:
    """The received pieces of a leader's snapshot."""

    def __init__(self) -> None:
        self._data = bytearray()

    def keep(self, offset: int, data: bytes) -> None:
        """Add a piece. Offset 0 discards the earlier pieces."""
        if offset == 0:
            self._data = bytearray()
        self._data += data

    def take(self) -> bytearray:
        """Return and clear the complete snapshot."""
        data, self._data = self._data, bytearray()
        return data


class Outgoing:
    """The snapshot being sent to followers. It is opened for the first piece and closed when no follower needs it."""

    def __init__(self) -> None:
        self._loaded: tuple[int, int, Sliceable] | None = None
        self._is_loading = False
        self._waiting: dict[str, SendSnapshot] = {}
        """The latest request of each follower. A retry while the snapshot is loading does not send a piece twice."""

    def request_piece(self, effect: SendSnapshot, newest_index: int) -> bool:
        """Register a requested piece. Return whether the snapshot must be loaded first.

        A follower that starts from offset 0 always gets the newest snapshot: after an older one its next entries could
        already be compacted, and it would start again and again.
        """
        self._waiting[effect.to] = effect
        if effect.offset == 0 and self._loaded is not None and self._loaded[0] != newest_index:
            self._loaded = None
        if self._loaded is not None or self._is_loading:
            return False
        self._is_loading = True
        return True

    def loaded(self, snapshot: tuple[int, int, Sliceable] | None) -> None:
        """Set the loaded snapshot: index, term and data."""
        self._loaded = snapshot
        self._is_loading = False
        if snapshot is None:
            self._waiting = {}

    def take_pieces(self) -> list[tuple[str, InstallSnapshot]]:
        """Return and clear the requested pieces, with their receivers."""
        if self._loaded is None:
            return []
        index, term, data = self._loaded
        waiting, self._waiting = self._waiting, {}
        pieces: list[tuple[str, InstallSnapshot]] = []
        for effect in waiting.values():
            end = min(effect.offset + SNAPSHOT_PIECE_BYTES, len(data))
            try:
                piece = bytes(data[effect.offset : end])
            except LogError:  # the leader asks again, and the next ``LoadSnapshot`` checks the file
                self.drop()
                break
            message = InstallSnapshot(effect.term, index, term, effect.offset, end == len(data), piece)
            pieces.append((effect.to, message))
        return pieces

    def drop(self) -> None:
        """Close the snapshot."""
        self._loaded = None
        self._waiting = {}
