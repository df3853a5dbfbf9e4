"""Folder of scheduled backups: names, writing, and removal of old files. The functions block."""

import os
import re
import shutil
from collections.abc import Iterable
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import Final

from nacos_core._core import DataKeys
from nacos_core.domain.backups import BackupRefused, describe
from nacos_core.features.backup import file_format
from nacos_core.system.atomic_file import replace_atomically, temporary_prefix
from nacos_core.system.data_keys import StoredKeys

BACKUP_FREE_BYTES_MIN: Final = 64 * 1024 * 1024
"""Disk space that a scheduled backup leaves for the log."""


_TIME: Final = "%Y%m%dT%H%M%SZ"
_NAME: Final = re.compile(r"nacos-core-(?P<cluster>[0-9a-f]+)-(?P<time>\d{8}T\d{6}Z)\.backup")


def name_of(cluster_id: str, created: datetime) -> str:
    """Return the file name of a backup. Names of one cluster sort by time."""
    return f"nacos-core-{cluster_id}-{created.astimezone(UTC).strftime(_TIME)}.backup"


def has_others(folder: Path, cluster_id: str) -> bool:
    """Return whether a folder has backups of another cluster. Raise OSError if it cannot be read."""
    return any(found["cluster"] != cluster_id for found in _find_all(folder))


def find_newest(folder: Path, cluster_id: str, now: datetime | None = None) -> datetime | None:
    """Return the time of the newest backup of a cluster, or None if there is none. Times after ``now`` do not count.

    Raises:
        OSError: the folder cannot be read.
    """
    names = [name for name in _names(folder, cluster_id) if now is None or name <= name_of(cluster_id, now)]
    if not names:
        return None
    found = _NAME.fullmatch(names[-1])
    assert found is not None, "only such names are returned"
    return datetime.strptime(found["time"], _TIME).replace(tzinfo=UTC)


def save(folder: Path, cluster_id: str, created: datetime, parts: Iterable[bytes], keep_count: int) -> Path:
    """Write a backup durably, then remove the oldest ones of the same cluster until ``keep_count`` are left.

    Raises:
        OSError: the backup was not written; all older ones remain.
    """
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    for unfinished in _unfinished(folder, cluster_id):
        unfinished.unlink(missing_ok=True)  # of a process that was killed
    path = folder / name_of(cluster_id, created)
    with replace_atomically(path) as file:
        for part in parts:
            _check_space(folder, file.tell() + len(part), file.tell())
            file.write(part)
    # After the clock was set back, older backups have later names. They go first, or they would displace all others.
    others = sorted(set(_names(folder, cluster_id)) - {path.name}, key=lambda name: (name < path.name, name))
    for name in others[: max(0, len(others) + 1 - keep_count)]:
        (folder / name).unlink(missing_ok=True)
    return path


def stored_keys(folder: Path, cluster_id: str) -> StoredKeys:
    """Return the backups of a cluster with their keys, also unfinished ones. Unreadable content counts as plain text.

    Raises:
        OSError: the folder or a file cannot be read.
    """
    found: StoredKeys = []
    for name in [*_names(folder, cluster_id), *(each.name for each in _unfinished(folder, cluster_id))]:
        with suppress(FileNotFoundError), (folder / name).open("rb") as file:
            try:
                found.append((name, describe(file).key_id or None))
            except BackupRefused:
                if file.tell():  # another member may have just created it
                    found.append((name, None))
    return found


def encrypt_again(folder: Path, cluster_id: str, keys: DataKeys) -> None:
    """Replace each backup of a cluster that has an old key or none. A crash leaves the old file or the new one.

    Raises:
        OSError, BackupRefused: a backup was not replaced.
    """
    refusal = None
    for name, key_id in stored_keys(folder, cluster_id):
        path = folder / name
        if key_id is not None and key_id not in keys.ids[1:]:
            continue
        if not _NAME.fullmatch(name):
            path.unlink(missing_ok=True)
            continue
        try:
            with suppress(FileNotFoundError):  # another member may share the folder
                _check_space(folder, path.stat().st_size)
                with replace_atomically(path) as new, path.open("rb") as old:  # Windows replaces only a closed file
                    new.writelines(file_format.encrypt(old, keys))
        except BackupRefused as error:
            refusal = BackupRefused(f"remove {path} or move it away, because {error}")
    if refusal is not None:
        raise refusal


def _unfinished(folder: Path, cluster_id: str) -> list[Path]:
    return list(folder.glob(f"{temporary_prefix(f'nacos-core-{cluster_id}-*')}*"))


def _names(folder: Path, cluster_id: str) -> list[str]:
    return sorted(found[0] for found in _find_all(folder) if found["cluster"] == cluster_id)


def _find_all(folder: Path) -> list[re.Match[str]]:
    try:
        names = os.listdir(folder)
    except FileNotFoundError:
        return []
    return [found for name in names if (found := _NAME.fullmatch(name))]


def _check_space(folder: Path, needed_bytes: int, written_bytes: int = 0) -> None:
    """Leave free space, because the log of the node may be on the same disk."""
    free_bytes = shutil.disk_usage(folder).free + written_bytes
    if free_bytes < needed_bytes + BACKUP_FREE_BYTES_MIN:
        needed, free, left = (size / 1e6 for size in (needed_bytes, free_bytes, BACKUP_FREE_BYTES_MIN))
        raise OSError(
            f"the backup needs {needed:.1f} MB or more, {free:.1f} MB are free, and {left:.0f} MB must stay free"
        )
