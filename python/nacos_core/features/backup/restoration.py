"""Restoration of a backup into the data folder of a new node, which is the only member of a new cluster."""

import shutil
from pathlib import Path
from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core._core import LogError
from nacos_core.consensus.raft import snapshots
from nacos_core.consensus.raft.configuration import Configuration, Member
from nacos_core.consensus.raft.machine import BOOTSTRAP_TERM
from nacos_core.consensus.raft.snapshots import Snapshot
from nacos_core.errors import NacosCoreError
from nacos_core.system.clock import WallClock, system_wall_clock
from nacos_core.system.data_keys import Keyring
from nacos_core.system.identity import IDENTITY_FILE, NODE_ID_BYTES, Identity
from nacos_core.system.storage import Folder

if TYPE_CHECKING:
    from nacos_core.system.services import RandomBytes

ENTRIES_PER_MS_MAX: Final = 1000
"""More log entries than any cluster writes. Indexes that follow from it stay below 2**53, which JavaScript can read."""
SKIPPED_ENTRIES_COUNT: Final = 2**40
"""More log entries than the old cluster can have written since the backup."""

_REPLACED_COUNT_MAX: Final = 8
_PLACEHOLDER: Final = Member("", "127.0.0.1:8848", 0)
"""A member replaces this address with its own when it starts."""
_OF_FILE_SYSTEM: Final = "lost+found"
"""Folder that file systems create in an empty volume."""


class RestorationFailed(NacosCoreError):
    """A backup could not be restored. The message says why. The data folder is as it was before."""


def check_folder(folder: Path) -> None:
    """Check that a data folder is empty or does not exist.

    Raises:
        RestorationFailed: it contains files, or it cannot be read.
    """
    try:
        found = sorted(each.name for each in folder.iterdir() if each.name != _OF_FILE_SYSTEM)
    except FileNotFoundError:
        return
    except OSError as error:
        raise RestorationFailed(f"cannot use {folder} as a data folder: {error.strerror}") from None
    if found:
        text = f"{folder} is not empty, it contains {found[0]}: nothing was restored. Give a new folder, or --replace"
        raise RestorationFailed(text)


def restore(
    snapshot: Snapshot,
    folder: Path,
    random_bytes: RandomBytes,
    wall_clock: WallClock = system_wall_clock,
    keyring: Keyring | None = None,
    *,
    is_copy: bool = False,
    shift_ms: int = 0,
    site: str = "",
    is_successor: bool = False,
) -> str:
    """Write the state into an empty data folder, and return the id of the new cluster.

    Node and cluster get new ids, so members of the old cluster refuse the node, and it refuses them. With a keyring,
    the folder is encrypted. With ``is_copy``, the old cluster may still run, so the new one is paused (``copies``).
    ``shift_ms`` is that of the state's ``LogTime``. With ``is_successor``, members of the old cluster yield when they
    meet the new one.

    Raises:
        RestorationFailed: the folder is not empty, or it cannot be written.
    """
    check_folder(folder)
    existed = folder.exists()
    node_id, cluster_id = random_bytes(NODE_ID_BYTES).hex(), random_bytes(8).hex()
    old = snapshot.configuration or Configuration("", ())
    member = msgspec.structs.replace(_PLACEHOLDER, node_id=node_id, site=site)
    configuration = Configuration(
        cluster_id,
        (member,),
        old.founding_version,
        is_paused_copy=is_copy or old.is_paused_copy,
        primary_site=site,
        replaced_ids=(*old.replaced_ids, old.cluster_id)[-_REPLACED_COUNT_MAX:] if is_successor else (),
    )
    try:
        _write(snapshot, _first_index(snapshot, wall_clock(), shift_ms), folder, configuration, keyring)
    except BaseException as error:
        _clear(folder, existed)
        if isinstance(error, OSError | LogError | NacosCoreError):
            raise RestorationFailed(f"cannot restore into {folder}, which is empty again: {error}") from None
        raise
    return cluster_id


def _first_index(snapshot: Snapshot, now_ms: int, shift_ms: int) -> int:
    """Return the log index at which the new cluster starts.

    Fencing tokens are log indexes. They must exceed those of the old cluster, and those of every cluster that was
    restored before, from any backup. Only the clock knows of these: no log grows as fast as its count of microseconds.
    """
    by_clock = now_ms * ENTRIES_PER_MS_MAX
    if by_clock > snapshot.index:
        return by_clock
    # This clock is behind, or that of an earlier restoration was ahead.
    elapsed = max(0, now_ms - snapshot.last_stamp_ms - shift_ms) * ENTRIES_PER_MS_MAX
    return max(by_clock, snapshot.index + SKIPPED_ENTRIES_COUNT + elapsed)


def _write(snapshot: Snapshot, index: int, folder: Path, configuration: Configuration, keyring: Keyring | None) -> None:
    restored = msgspec.structs.replace(
        snapshot,
        index=index,
        configuration_index=index,
        configuration=configuration,
        sessions={},
    )
    # With two sites, the options of the other members need not name this node, so its first run seeks them.
    old = snapshot.configuration
    peers = old.list_others("") if old is not None and old.standby_site else ()
    storage = Folder(folder, keyring=keyring)
    # If this process is killed, a node refuses the folder: it has the id of a cluster, but no log.
    identity = Identity(configuration.node_ids[0], 0, configuration.cluster_id, has_joined=True, peers=peers)
    storage.replace(IDENTITY_FILE, msgspec.json.encode(identity))
    log, _ = storage.open_log()
    try:
        log.save_snapshot(index, BOOTSTRAP_TERM, snapshots.encode(restored))
        log.set_hard_state(BOOTSTRAP_TERM, "")
        log.sync()
    finally:
        log.close()


def _clear(folder: Path, existed: bool) -> None:
    """Remove everything that ``restore`` has written."""
    if not existed:
        shutil.rmtree(folder, ignore_errors=True)
        return
    for each in folder.iterdir():
        if each.name == _OF_FILE_SYSTEM:
            continue
        if each.is_dir():
            shutil.rmtree(each, ignore_errors=True)
        else:
            each.unlink(missing_ok=True)
