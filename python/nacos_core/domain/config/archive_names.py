"""Recovers the names of the files in an archive that another program has packed again.

A zip entry only says whether its name is UTF-8, and many programs do not even say that. Windows uses the code page of
its machine, and macOS splits letters from their accents. A name counts if the archive states its encoding, if its
metadata lists the name, or if the user gives the encoding. No name is guessed.
"""

import re
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from typing import Final, NamedTuple
from unicodedata import normalize
from zipfile import ZipInfo

_UTF8_FLAG: Final = 0x800
_WINDOWS_SYSTEMS: Final = (0, 10, 11, 14)
_CODE_PAGES: Final = (
    *("utf-8", "gb18030", "cp950", "cp932", "cp949", "cp874", "cp1258", "cp437", "cp850", "cp852", "cp866"),
    *("cp720", "cp737", "cp775", "cp855", "cp857", "cp862", "cp1250", "cp1251", "cp1252"),
)
"""A reading in one of these counts only if the metadata lists it."""
_SYSTEM_FILES: Final = frozenset({".DS_Store", "Thumbs.db", "desktop.ini"})
_DEFAULT_GROUP: Final = re.compile(r"(.*/|)DEFAULT_GROUP/[^/]+\Z")
_UNSAFE: Final = re.compile(r"\A/|\A[a-zA-Z]:|(\A|/)\.\./")
_ESCAPE: Final = re.compile(r"#U([0-9a-cef][0-9a-f]{3}|d[0-7][0-9a-f]{2})")
"""``unzip`` writes this for a character that its locale lacks. No configuration has a ``#`` in its name."""


class Reading(NamedTuple):
    """A name with slashes."""

    name: str
    is_unknown: bool = False
    """Its encoding is unknown, so the name is garbled."""


def is_system_file(name: str) -> bool:
    """Return whether macOS or Windows has added this file. macOS adds one with ``._`` for each original."""
    last = name.rpartition("/")[2]
    return last in _SYSTEM_FILES or last.startswith("._")


def list_readings(entry: ZipInfo) -> Iterator[Reading]:
    """Yield the possible names of an entry, first the one that counts without metadata."""
    name = entry.orig_filename
    if entry.filename != ZipInfo(name).filename:  # zipfile has found it in the Unicode field of Info-ZIP
        yield Reading(_tidy(entry.filename))
        return
    if entry.flag_bits & _UTF8_FLAG or name.isascii():
        yield Reading(_tidy(name))
        return
    raw = name.encode("cp437")  # reverses the decoding of zipfile
    utf8 = "" if entry.create_system in _WINDOWS_SYSTEMS else _decode(raw, "utf-8")  # macOS and Linux set no flag
    yield Reading(_tidy(utf8 or name), is_unknown=not utf8)
    for code_page in _CODE_PAGES:
        if text := _decode(raw, code_page):
            yield Reading(_tidy(text), is_unknown=True)


def _tidy(name: str) -> str:
    """Call this after decoding: in GBK, Big5 and Shift JIS, the byte of a backslash is also a part of characters."""
    return _ESCAPE.sub(lambda found: chr(int(found[1], 16)), name).replace("\\", "/").removeprefix("./")


def _decode(raw: bytes, code_page: str) -> str:
    with suppress(UnicodeDecodeError):
        return raw.decode(code_page)
    return ""


def find_folders(entries: Sequence[ZipInfo], metadata_names: Sequence[str]) -> list[str]:
    """Return the readings of the folder around the groups, each with its slash.

    An archive gets such a folder if a user packs the unpacked folder instead of its files.
    """
    names = {each: name for each in entries if not is_system_file(name := next(list_readings(each)).name)}
    places = [
        (name.count("/"), metadata_names.index(last), number)
        for number, name in enumerate(names.values())
        if (last := name.rpartition("/")[2]) in metadata_names
    ]
    if places:
        folders = [each.name[: each.name.rfind("/") + 1] for each in list_readings([*names][min(places)[2]])]
    else:  # the first layout may have no metadata. Any other tree of files must not become configurations
        found = next(filter(None, map(_DEFAULT_GROUP.match, names.values())), None)
        folders = (
            [found[1]]
            if found and all(name.startswith(found[1]) or name.endswith("/") for name in names.values())
            else []
        )
    return [each for each in folders if not _UNSAFE.search(each)]


def list_inner_readings(entry: ZipInfo, folders: Collection[str]) -> Iterator[Reading]:
    """Do as ``list_readings``, without the folder of ``find_folders``."""
    for each in list_readings(entry):
        name = each.name.removeprefix(next((folder for folder in folders if each.name.startswith(folder)), ""))
        yield Reading(name) if name.isascii() else each._replace(name=name)


def choose(readings: Iterable[Reading], find_listed: Callable[[str], str | None]) -> Reading:
    """Return the reading that the metadata confirms, or else the first one.

    Args:
        find_listed: returns the spelling of a name in the metadata.
    """
    first = None
    for each in readings:
        if listed := find_listed(each.name):
            return Reading(listed)
        first = first or each
    assert first, "each entry has a reading"
    composed = normalize("NFC", first.name)  # it also replaces rare Chinese characters, which must stay
    return first._replace(name=composed) if len(composed) < len(first.name) else first
