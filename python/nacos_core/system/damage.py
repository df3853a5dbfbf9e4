"""Records of damage in a data folder: the times at which it was found, and one copy of the damaged files."""

import logging
import shutil
from contextlib import suppress
from pathlib import Path
from typing import Final

import msgspec

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.system.data_keys import make_durable
from nacos_core.system.identity import IDENTITY_FILE
from nacos_core.system.storage import LOCK_FILE, LOG_FOLDER, RESERVE_NEEDED_BYTES, Storage

_logger = logging.getLogger(__name__)

DAMAGE_FILE: Final = "damage.json"
DAMAGED_FOLDER: Final = "damaged"
REMEMBERED_MS: Final = 7 * 24 * 3600 * 1000
"""How long damage counts against the disk, and how long the copy stays."""
_TIMES_COUNT_MAX: Final = 8
_FILES_OF_LOG: Final = ("instances.log", "fatal-entries.json", "clock.json")
"""They belong to one node id or one log. The audit log and the addresses of the members stay."""


def load_damage_times(storage: Storage) -> list[int]:
    """Return when damage was found in this folder, oldest first; milliseconds since 1970."""
    try:
        return msgspec.json.decode(storage.read(DAMAGE_FILE), type=list[int])
    except (OSError, *DECODING_ERRORS):
        return []


def note_damage(storage: Storage, now_ms: int) -> list[int]:
    """Add a time to those of ``load_damage_times``, and return them."""
    times = [*load_damage_times(storage), now_ms][-_TIMES_COUNT_MAX:]
    with suppress(OSError):  # the repair matters more
        storage.replace(DAMAGE_FILE, msgspec.json.encode(times))
    return times


def set_aside(storage: Storage, lasting: Path | None = None) -> None:
    """Move the log into ``DAMAGED_FOLDER``, in place of an earlier copy. Raise OSError on failure.

    With ``lasting``, move it there instead, where neither its age nor a full disk removes it.
    The identity stays until the caller replaces it, so a start after a crash in between finds the damage again.
    """
    log, copy = storage.place / LOG_FOLDER, lasting or storage.place / DAMAGED_FOLDER
    if any(each.name != LOCK_FILE for each in log.glob("*")):
        shutil.rmtree(copy, ignore_errors=True)
        for folder in (copy.parent, copy):
            if not folder.exists():
                folder.mkdir(mode=0o700)
                make_durable(folder)
        with suppress(OSError):
            shutil.copy(storage.place / IDENTITY_FILE, copy)
        make_durable(log.rename(copy / LOG_FOLDER))
    for name in _FILES_OF_LOG:
        storage.remove(name)
    drop_copy(storage.place, is_expired=False)


def drop_copy(folder: Path, *, is_expired: bool) -> None:
    """Remove the files that were set aside if they are expired, or if the disk has no room for as much again."""
    copy = folder / DAMAGED_FOLDER
    if not copy.exists():
        return
    size_bytes = sum(each.lstat().st_size for each in copy.rglob("*"))
    if is_expired or shutil.disk_usage(folder).free < size_bytes + RESERVE_NEEDED_BYTES:
        shutil.rmtree(copy)
        _logger.info("removed %s, because %s", copy, "it is a week old" if is_expired else "disk space is short")
