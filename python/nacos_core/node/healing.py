"""A start with a damaged folder.

A single node goes on if nothing is lost, and exits otherwise. A member that may have forgotten entries or votes takes
no part in Raft under its id again. It waits until a majority runs without it, sets its files aside, and joins like any
empty node. Until then its folder stays as it is, because it may be the best one that is left.
"""

import logging
from contextlib import suppress
from pathlib import Path
from typing import Final

import msgspec

from nacos_core._core import Log, LogCorrupt, LogLost
from nacos_core.consensus.membership.settings import ClusterSettings, cluster_settings
from nacos_core.consensus.raft import snapshots
from nacos_core.consensus.raft.configuration import CONFIGURATION_BYTE, Configuration
from nacos_core.errors import FolderDamaged, StartError
from nacos_core.node.runtime import Runtime
from nacos_core.node.salvage import keep_unmerged
from nacos_core.replication.stream import Stream
from nacos_core.settings import Settings
from nacos_core.system.damage import DAMAGED_FOLDER, note_damage, set_aside
from nacos_core.system.identity import NODE_ID_BYTES, Identity, load_identity, read_identity, remember
from nacos_core.system.storage import DescriptorSync, LogSync, MemoryFiles, Storage, lock_log
from nacos_core.system.troubles import Trouble

_logger = logging.getLogger(__name__)

FOLDER_DAMAGED: Final = Trouble(
    "folder_damaged",
    "the data folder of this member is damaged. It heals itself once a majority of its cluster runs without it: start "
    'the other members, or follow "No majority" on the page "Failures" of the manual',
    stops_serving=True,
)
_INCARNATION_LEAD_MS: Final = 60_000
"""Quick restarts may have moved the lost incarnation ahead of the clock."""


class Damage(msgspec.Struct, frozen=True):
    """The identity and the peers of a damaged member. The ids are empty if they cannot be read."""

    node_id: str
    cluster_id: str
    peers: tuple[str, ...]


class _StandIn(MemoryFiles):
    """The storage of a node that only answers health checks and asks the others."""

    def __init__(self, place: Path) -> None:
        super().__init__()
        self.place = place

    def open_log(self, *, needs_witness: bool = False) -> tuple[Log, LogSync]:
        log = Log.in_memory()
        return log, DescriptorSync(log)


def open_log(storage: Storage) -> tuple[Log, LogSync]:
    """Open the log of a node, and report what recovery has found. Raise LogCorrupt if data is lost, or may be."""
    known = _read_intact_identity(storage)
    if known is None or known.checksum is None or not known.cluster_id:
        log, sync = storage.open_log()
    else:
        try:
            log, sync = storage.open_log(needs_witness=True)
        except LogCorrupt as error:
            if known.peers:
                raise
            log, sync = storage.open_log()  # succeeds if only the witness is damaged
            if log.last_index:
                _logger.warning("%s. The node goes on, but later writes may be lost; check the disk", error)
    if log.recovery_report:
        _logger.warning("recovery of the log: %s", log.recovery_report)
    return log, sync


def open_identity(storage: Storage, log: Log, cluster: ClusterSettings | None, runtime: Runtime) -> Identity:
    """Load the identity for this start. That of the only voter is in its log too. Raise FolderDamaged for others."""
    now_ms, is_log_empty = runtime.wall_clock(), not log.last_index
    try:
        return load_identity(storage, runtime.random_bytes, is_log_empty=is_log_empty, wall_ms=now_ms)
    except FolderDamaged as error:
        if (configuration := _find_last_configuration(log)) is None:
            raise
        first, *others = configuration.members
        if cluster is not None and configuration.primary_site and list(configuration.voters) == [log.vote]:
            first, others = configuration.find(log.vote) or first, []  # no majority can run without the only voter
        if others or (cluster is not None and first.peer_port and first.address != cluster.own.name):
            error.peers = configuration.list_others("" if cluster is None else cluster.own.name)
            raise
        _logger.warning("%s. The log has its content, so nothing is lost; check the disk", error)
    note_damage(storage, now_ms)
    remember(storage, Identity(first.node_id, 0, configuration.cluster_id, has_joined=True))
    return load_identity(storage, runtime.random_bytes, is_log_empty=False, wall_ms=now_ms + _INCARNATION_LEAD_MS)


def judge_damage(error: LogCorrupt | FolderDamaged, storage: Storage, settings: Settings) -> Damage:
    """Return the damage of a member that may heal itself. Otherwise raise the error again, with its remedy."""
    known, cluster, folder = _read_intact_identity(storage), cluster_settings(settings), storage.place
    peers = known.peers if known is not None else error.peers if isinstance(error, FolderDamaged) else ()
    if cluster is not None and not peers:
        peers = tuple(str(each) for each in (*cluster.listed, cluster.join) if each not in (None, cluster.own))
    if known is not None and known.has_other_history:
        remedy = 'This folder holds writes that the others lack: keep it, and follow "Two histories" in the manual'
    elif peers and cluster is not None and settings.self_heal:
        _logger.error("%s. This member waits for a majority of the others, and then fetches their data", error)
        return Damage("", "", peers) if known is None else Damage(known.node_id, known.cluster_id, peers)
    elif peers:
        remedy = (
            f"If a majority of the members is intact, run `nacos-core cluster set-aside {folder}` and start this "
            "member again: it then fetches their data. Never start it with an older copy"
        )
        if settings.site:
            remedy += (
                ". If the primary site has lost its majority, promote the standby with "
                "`nacos-core cluster promote SITE --force`"
            )
    elif isinstance(error, FolderDamaged):
        remedy = "Move the folder aside: a member then joins with a new id, and a single node needs a backup"
    elif isinstance(error, LogLost):  # nothing is left for `cluster recover`
        remedy = "If a snapshot or another file was deleted or not copied, put it back. Otherwise restore a backup"
    else:
        remedy = (
            f"Acknowledged writes may be lost. `nacos-core cluster recover {folder} --inspect` shows the time of the "
            f"last intact change. To go on from there, give it `--data {folder} --replace --accept-loss` instead; or "
            "restore a newer backup"
        )
    raise type(error)(f"{error}. {remedy}") from None


def stand_in(runtime: Runtime, place: Path, damage: Damage) -> Runtime:
    """Return the runtime of an empty node that runs in place of a damaged member, and stores nothing."""
    storage = _StandIn(place)
    _begin_anew(storage, runtime, damage.peers)
    return msgspec.structs.replace(runtime, storage=storage, shown=lambda state_machine: state_machine)


def heal(storage: Storage, runtime: Runtime, damage: Damage, cluster: Configuration, peers: tuple[str, ...]) -> None:
    """Turn the folder into that of an empty node which joins this cluster. Raise StartError on failure."""
    try:
        lasting = keep_unmerged(storage, runtime, damage.node_id, cluster)  # it locks the log itself
        with lock_log(storage.place):
            if lasting is None:
                runtime.set_aside(storage)
            else:
                set_aside(storage, lasting)
            note_damage(storage, runtime.wall_clock())
            _begin_anew(storage, runtime, peers)
    except OSError as error:
        raise StartError(f"cannot set the damaged files in {storage.place} aside: {error}. Check the disk") from None
    place = lasting or storage.place / DAMAGED_FOLDER
    _logger.warning("moved the damaged files to %s; this member joins with a new id", place)


def _begin_anew(storage: Storage, runtime: Runtime, peers: tuple[str, ...]) -> None:
    remember(storage, Identity(runtime.random_bytes(NODE_ID_BYTES).hex(), 0, peers=peers))


def _read_intact_identity(storage: Storage) -> Identity | None:
    with suppress(FolderDamaged):
        return read_identity(storage)
    return None


def _find_last_configuration(log: Log) -> Configuration | None:
    if indexes := log.indexes_starting_with(CONFIGURATION_BYTE, log.snapshot_index + 1, log.last_index):
        ((_, _, payload),) = log.slice(indexes[-1], indexes[-1], 1)
        return Configuration.decode(payload)
    saved = log.open_snapshot()
    return None if saved is None else snapshots.read_head(Stream.of(saved[2]))[0].configuration
