"""Replace the content of a data folder, for volumes that have no room beside them. Old files move into a subfolder."""

import shutil
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime
from pathlib import Path
from typing import Final

from nacos_core.errors import NacosCoreError
from nacos_core.system.damage import DAMAGE_FILE, DAMAGED_FOLDER
from nacos_core.system.data_keys import make_durable
from nacos_core.system.identity import IDENTITY_FILE
from nacos_core.system.storage import LOG_FOLDER, lock_log

_UNMERGED: Final = "unmerged*"
FILES_OF_NODE: Final = (
    *(LOG_FOLDER, "instances.log*", "fatal-entries.json", "digest.key", "clock.json", "audit*.jsonl", "reserve"),
    *(
        "reach-of-audit.json",
        "instance-history.log*",
        "addresses.json",
        "secret-change.json",
        _UNMERGED,
        "settled.json",
        "memory-limits.json",
        DAMAGE_FILE,
        DAMAGED_FOLDER,
        IDENTITY_FILE,
        "left-cluster",
    ),
)
"""Other files, such as backups, stay in place. The identity moves late, because a node refuses it without its log.
The mark of a pod that has left moves last, so that its next start finishes an interrupted move."""


class Replacement:
    """A change of a data folder that no node uses. See ``write_folder``."""

    def __init__(self, new: Path) -> None:
        self.new = new
        """An empty folder for the new files."""
        self.old: Path | None = None
        """After the change, the folder with the old files, if there were any."""


@contextmanager
def write_folder(folder: Path, *, is_replacing: bool) -> Iterator[Replacement]:
    """Provide a place for the new files of a data folder.

    With ``is_replacing``, the old files move aside at the end of the block, and the new ones take their place. If the
    block raises, the old files stay.

    Raises:
        NacosCoreError: a node runs with the folder, or the folder cannot be written.
    """
    if not is_replacing or not folder.exists():
        yield Replacement(folder)
        return
    try:
        with lock_log(folder):
            replacement = Replacement(Path(tempfile.mkdtemp(prefix=".new-", dir=folder)))
            try:
                yield replacement
                new = sorted(replacement.new.iterdir(), key=lambda each: each.name != IDENTITY_FILE)
                replacement.old = _move_aside(folder, [each.name for each in new])
                for each in new:
                    _move(each, folder)
            finally:
                shutil.rmtree(replacement.new, ignore_errors=True)
    except OSError as error:
        raise NacosCoreError(f"cannot replace the data in {folder}: {error.strerror}. No file was deleted") from None


def describe_old(folder: Path, old: Path | None) -> str:
    """Return a line that tells where the old files of a data folder are."""
    return f"{folder}: had no files of a node" if old is None else f"{folder}: moved the old files to {old}"


def _move_aside(folder: Path, new_names: list[str]) -> Path | None:
    # Without new files, the node joins its cluster again, and must still report its unmerged changes.
    patterns = [each for each in (*FILES_OF_NODE, *new_names) if new_names or each != _UNMERGED]
    found = dict.fromkeys(each for pattern in patterns for each in folder.glob(pattern))
    if not found:
        return None
    old = folder / Path(tempfile.mkdtemp(prefix=f"old-{datetime.now(UTC):%Y%m%d-%H%M%S}-", dir=folder)).name
    for each in found:
        _move(each, old)
    return old


def _move(path: Path, folder: Path) -> None:
    make_durable(path.rename(folder / path.name))
