"""Slow tasks of a replica. The driver runs them in the background, and the replica continues meanwhile."""

from collections.abc import Callable

import msgspec

from nacos_core.consensus.raft.configuration import Configuration
from nacos_core.replication.stream import Stream


class LoadSnapshot(msgspec.Struct, frozen=True):
    """Open the log's snapshot, then call ``Replica.snapshot_loaded`` or ``Replica.snapshot_unreadable``."""


class SaveSnapshot(msgspec.Struct, frozen=True):
    """Save the log's snapshot, compact the log up to ``compact_index``, then call ``Replica.snapshot_saved``."""

    index: int
    term: int
    compact_index: int
    encode: Callable[[], Stream]
    """Slow; may run in another thread."""
    damage: str = ""
    """The damage in the log that this snapshot replaces, if any."""


class RestoreSnapshot(msgspec.Struct, frozen=True):
    """Save the snapshot received from a leader as the log's snapshot, then call ``Replica.snapshot_installed``."""

    index: int
    term: int
    data: bytearray
    """``snapshot_installed`` frees it, and reads the saved file."""


class BeginEra(msgspec.Struct, frozen=True):
    """Save the snapshot that begins an era as the log's snapshot, then call ``Replica.era_begun``."""

    index: int
    term: int
    configuration: Configuration
    encode: Callable[[], Stream]
    """Slow; may run in another thread."""


type Job = LoadSnapshot | SaveSnapshot | RestoreSnapshot | BeginEra
