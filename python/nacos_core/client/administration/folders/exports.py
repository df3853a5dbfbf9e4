"""The file in which a folder notes how far its exports reach, so that no apply takes their versions for drift.

The server cannot note that: an export into another folder would let the next apply of this one undo a change.
"""

import hashlib
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

import msgspec

from nacos_core.common.names import Key
from nacos_core.config_folders.folder import EXPORTS_FILE, SeedFolder
from nacos_core.domain.config.applies import VALUE_GROUP
from nacos_core.system.atomic_file import replace_atomically


class Notes(msgspec.Struct):
    """The digests are by ``NAMESPACE/GROUP/NAME``, with an empty group for a value."""

    positions: dict[str, str] = {}
    """Of the server, for each namespace whose files an export has made equal to it."""
    written: dict[str, str] = {}
    """The texts that exports have written. The next export may replace them although Git lacks them."""
    replaced: dict[str, str] = {}
    """The texts that they have replaced. A file that has this one again lacks the changes of the server."""

    def is_written(self, key: Key, text: str) -> bool:
        """Return whether an export has given an item this text."""
        return self.written.get("/".join(key)) == _digest(text)

    def add(self, old: Mapping[Key, str], new: Mapping[Key, str]) -> None:
        """Note the texts of a folder before an export, and those of the server."""
        self.written |= {"/".join(key): _digest(text) for key, text in new.items()}
        self.replaced |= {"/".join(key): _digest(old[key]) for key in list_differing(old, new)}


def read(root: Path) -> Notes:
    """Return the notes of a folder. Without a usable file, all changes count."""
    with suppress(OSError, msgspec.DecodeError):
        return msgspec.json.decode((root / EXPORTS_FILE).read_bytes(), type=Notes)
    return Notes()


def write(root: Path, notes: Notes) -> None:
    """Replace the file, unless it has these notes."""
    if notes != read(root):
        with replace_atomically(root / EXPORTS_FILE) as file:
            file.write(msgspec.json.format(msgspec.json.encode(notes, order="sorted")) + b"\n")


def list_texts(folder: SeedFolder) -> dict[Key, str]:
    """Return the contents and the values of a folder. A secret has an empty text."""
    values = {(key[0], VALUE_GROUP, key[1]): each.text or "" for key, each in folder.seeds.values.items()}
    return {key: each.content for key, each in folder.seeds.configs.items()} | values


def list_differing(old: Mapping[Key, str], new: Mapping[Key, str]) -> list[Key]:
    """Return the items of ``old`` that ``new`` lacks, or has with another text."""
    return [key for key, text in old.items() if key not in new or _digest(new[key]) != _digest(text)]


class Reach:
    """Tells up to which change of the server each item of a folder was exported."""

    def __init__(self, folder: SeedFolder) -> None:
        self._notes, self._texts = read(folder.path), list_texts(folder)

    def __call__(self, key: Key) -> str:
        """Return the position; an empty text if there is none."""
        replaced = self._notes.replaced.get("/".join(key))
        is_back = replaced is not None and key in self._texts and replaced == _digest(self._texts[key])
        is_current = is_back and self._notes.is_written(key, self._texts[key])
        return "" if is_back and not is_current else self._notes.positions.get(key[0], "")


def _digest(text: str) -> str:
    """Git may change the ends of lines."""
    return hashlib.sha256(text.replace("\r\n", "\n").encode()).hexdigest()[:16]
