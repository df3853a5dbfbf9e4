"""Import and export of configurations as zip archives, in both layouts of Nacos (protocol/semantics.md section 4.4).

The entries of an archive are named ``group/dataId``. One more entry describes the configurations:

- ``.meta.yml`` (v1) lists application names, one per line.
- ``.metadata.yml`` (v2) also has type, description and tags. This package adds the JSON Schema, the encrypted data key,
  purpose and effect, which Nacos ignores.

Users unpack archives, edit the files and pack them again, so the import accepts changes that operating systems and
editors make. It never unpacks files to a disk.

A file that cannot be imported is reported by name, and the others are imported. Older versions accepted names such as
``..``. An export escapes them (``%2E%2E``), so that unpacking the archive cannot write outside its folder.
"""

import io
import re
import struct
import zipfile
import zlib
from codecs import BOM_UTF8
from collections.abc import Callable, Iterable, Iterator
from itertools import chain
from typing import IO, TYPE_CHECKING, Final, NamedTuple, cast
from unicodedata import normalize

import msgspec

from nacos_core import limits
from nacos_core.common.text_files import NotText, decode
from nacos_core.common.wording import Message, Parameter
from nacos_core.domain.config import archive_names, metadata_yaml, rules
from nacos_core.domain.config.attributes import Attributes, by_api_name, by_field
from nacos_core.domain.config.metadata_yaml import MetadataIllegal
from nacos_core.system import clock

if TYPE_CHECKING:
    from nacos_core._core import ConfigView

ARCHIVE_PART_BYTES: Final = 128 * 1024
"""Approximate size of the parts in which an archive is packed and sent."""
ARCHIVE_PART_COUNT: Final = 256
"""Files that are packed before other tasks run."""
ARCHIVE_METADATA_BYTES_MAX: Final = 16 * 1024 * 1024
_FILE_BYTES: Final = 512
"""Memory that a file takes beside its content. A node with little memory accepts fewer files."""
_FILES_COUNT_MIN: Final = 1000
_PIECE_BYTES: Final = 256 * 1024
ARCHIVE_ABSENT_COUNT_MAX: Final = 1000
"""Configurations that the metadata of an archive may list without a matching file."""


type Found = tuple[str, str, str, ConfigView]
"""Namespace, group, data id and configuration."""

METADATA_V1 = ".meta.yml"
METADATA_V2 = ".metadata.yml"
_ENCRYPTED_FLAG = 1
_FILE_SIGNATURE = b"PK\x01\x02"
"""Starts the directory record of each file. Counting the signatures is cheaper than parsing the records."""
_UNREADABLE = (zipfile.BadZipFile, zlib.error, struct.error, EOFError, OSError, ValueError, RuntimeError, OverflowError)
"""Errors that ``zipfile`` raises for damaged archives."""
_FIRST_YEAR_OF_ZIP = 1980
_UNKNOWN_ENCODING = "the encoding of its name is unknown: pack it with UTF-8 names, or name their encoding"
_ABSENT = f"{METADATA_V2} lists it, but the archive has no such file: add the file, or remove its item"
_UTF8_BYTES_MAX = 4
"""Maximum length of one character. The rules for contents limit the number of characters."""


class ArchiveRefused(ValueError):
    """The data is not an archive of configurations, or it is too large. The message says why."""


class _Unreadable(Exception):
    """A file of an archive cannot be imported. The message says why."""


class Refused(NamedTuple):
    """A file of an archive that cannot be imported."""

    group: str
    data_id: str
    why: str


class ArchivedConfig(Attributes, frozen=True):
    """A configuration in an archive."""

    group: str
    data_id: str
    content: str
    type: str | None = None
    encrypted_data_key: str | None = None


class Archive(msgspec.Struct):
    """Content of an archive."""

    configs: list[ArchivedConfig] = msgspec.field(default_factory=list)
    unrecognized: list[str] = msgspec.field(default_factory=list)
    """Entries that are not configurations. Most are just names; others include the reason."""
    refused: list[Refused] = msgspec.field(default_factory=list)
    converted: dict[tuple[str, str], str] = msgspec.field(default_factory=dict)
    """Notes about files with a byte-order mark, by group and data id."""
    absent: list[Refused] = msgspec.field(default_factory=list)
    """Listed configurations without a usable file. As in Nacos, they are also unrecognized, and stop no import."""

    @property
    def remedy(self) -> Message:
        """How the caller of an import or a migration gets the files whose names cannot be read; empty without any."""
        if all(each.why is not _UNKNOWN_ENCODING for each in self.refused):
            return ""
        example = Parameter("names_encoding", "gbk")
        return t"the archive does not state the encoding of its names: give it, as in {example}"


class _Sink:
    """Write-only file for ``zipfile``. The caller takes the written bytes part by part."""

    def __init__(self) -> None:
        self._parts: list[bytes] = []
        self._bytes_count = 0

    def write(self, data: bytes) -> int:
        self._parts.append(bytes(data))
        self._bytes_count += len(data)
        return len(data)

    def flush(self) -> None:
        """Do nothing: there is no buffer below."""

    def is_full(self) -> bool:
        return self._bytes_count >= ARCHIVE_PART_BYTES

    def take(self) -> bytes:
        part = b"".join(self._parts)
        self._parts, self._bytes_count = [], 0
        return part


def check_size(content_bytes: int) -> None:
    """Raise ``ArchiveRefused`` if the contents are too large for one archive."""
    if content_bytes > limits.ARCHIVE_BYTES_MAX:
        limit = limits.ARCHIVE_BYTES_MAX
        raise ArchiveRefused(f"the contents take {content_bytes} bytes, over {limit}: export them in parts")


def pack(found: Callable[[], Iterable[Found]], *, with_v2: bool) -> Iterator[bytes]:
    """Build an archive in parts, each after a bounded number of files. Parts may be empty.

    Args:
        found: returns the configurations. It is called twice, for contents and metadata, and must return the same ones.
    """
    sink, kind = _Sink(), zipfile.ZIP_DEFLATED
    with zipfile.ZipFile(cast("IO[bytes]", sink), "w", kind) as archive:
        for number, (_, group, data_id, config) in enumerate(found(), 1):
            entry = zipfile.ZipInfo("/".join(_escaped(group, data_id)), _date(config.last_modified_ms))
            archive.writestr(entry, config.content, kind)
            if sink.is_full() or number % ARCHIVE_PART_COUNT == 0:
                yield sink.take()
        name = METADATA_V2 if with_v2 else METADATA_V1
        lines = metadata_yaml.write(_metadata_v2_item(*each) for each in found()) if with_v2 else _metadata_v1(found())
        first = next(lines, None)
        if first is not None:
            entry = zipfile.ZipInfo(name, _date(0))
            entry.compress_type = kind
            with archive.open(entry, "w") as file:
                for number, line in enumerate(chain([first], lines), 1):
                    file.write(line.encode())
                    if number % ARCHIVE_PART_COUNT == 0:
                        yield sink.take()
    rest = sink.take()  # the directory of all files, which may be megabytes long
    for at in range(0, len(rest), ARCHIVE_PART_BYTES):
        yield rest[at : at + ARCHIVE_PART_BYTES]


def _date(wall_ms: int) -> tuple[int, int, int, int, int, int]:
    year, month, day, hour, minute, second, *_ = map(int, re.findall(r"\d+", clock.timestamp(wall_ms)))
    return (
        (year, month, day, hour, minute, second) if year >= _FIRST_YEAR_OF_ZIP else (_FIRST_YEAR_OF_ZIP, 1, 1, 0, 0, 0)
    )


def _escaped(group: str, data_id: str) -> tuple[str, str]:
    if not rules.is_path(group, data_id):
        return group, data_id
    return group.replace(".", "%2E").replace(":", "%3A"), data_id.replace(".", "%2E").replace(":", "%3A")


_is_escaped = re.compile("(?:.*/)?(?:%2E|%2E%2E|[a-zA-Z]%3A)(?:/.*)?").fullmatch


def _metadata_v2_item(_namespace: str, group: str, data_id: str, config: ConfigView) -> dict[str, str | None]:
    group, data_id = _escaped(group, data_id)
    named = {
        "dataId": data_id,
        "group": group,
        "type": config.type,
        "encryptedDataKey": config.encrypted_data_key or None,
    }
    return dict(sorted((named | by_api_name(config.attributes())).items()))


def _metadata_v1(found: Iterable[Found]) -> Iterator[str]:
    for _, group, data_id, config in found:
        if config.application:
            yield f"{_name_v1(*_escaped(group, data_id))}={' '.join(config.application.split())}\r\n"


def _name_v1(group: str, data_id: str) -> str:
    stem, dot, extension = data_id.rpartition(".")
    return f"{group}.{stem}{'~' if dot else ''}{extension}.app"


def unpack(data: bytes, bytes_max: int | None = None) -> Archive:
    """Read an archive of either layout, of up to ``bytes_max`` unpacked bytes (default: ``ARCHIVE_BYTES_MAX``).

    Raises:
        ArchiveRefused: the data is not a readable archive, or it is too large.
        MetadataIllegal: the metadata cannot be parsed.
    """
    refusal: ArchiveRefused | MetadataIllegal
    try:
        return _unpack(data, bytes_max or limits.ARCHIVE_BYTES_MAX)
    except (ArchiveRefused, MetadataIllegal) as error:
        # The traceback of this error and of its cause would keep all unpacked data in memory: raise a new error.
        refusal = type(error)(str(error))
    try:
        raise refusal
    finally:
        del refusal, data, bytes_max


def convert_names(data: bytes, encoding: str) -> bytes:
    """Return an archive with UTF-8 names, which any server reads. ``encoding`` is that of names that state none.

    Raises:
        ArchiveRefused: the names have another encoding, or the archive is damaged or too large.
    """
    converted, budget = io.BytesIO(), _Budget(limits.ARCHIVE_BYTES_MAX)
    try:
        with (
            zipfile.ZipFile(io.BytesIO(data), metadata_encoding=encoding) as source,
            zipfile.ZipFile(converted, "w") as target,
        ):
            for entry in source.infolist():
                with source.open(entry) as file:
                    content = budget.read(file, budget.bytes_max + 1)
                target.writestr(zipfile.ZipInfo(entry.filename), content, zipfile.ZIP_DEFLATED)
    except LookupError:
        raise ArchiveRefused(f"there is no encoding {encoding!r}: give one such as gbk, cp932 or cp850") from None
    except UnicodeError:
        raise ArchiveRefused(f"its names are not in {encoding}: give the encoding of the packing machine") from None
    except ArchiveRefused:
        raise
    except _UNREADABLE as error:
        raise ArchiveRefused(f"it is no readable zip archive: {error}") from None
    return converted.getvalue()


def read_unpacked(
    contents: dict[tuple[str, str], str], metadata: dict[str, str], items: list[dict[str, str]] | None = None
) -> Archive:
    """Join the files of an archive that a user has unpacked.

    Args:
        contents: by group and data id.
        metadata: the text of ``METADATA_V1`` or ``METADATA_V2``, by its name.
        items: those of ``METADATA_V2``, if the caller has read them.

    Raises:
        MetadataIllegal: the metadata cannot be parsed.
    """
    return _join(_Texts(contents, metadata, listing=_Listing(metadata, len(contents), items)))


def _unpack(data: bytes, bytes_max: int) -> Archive:
    files_count = data.count(_FILE_SIGNATURE)
    count_max = min(limits.ARCHIVE_ENTRIES_COUNT_MAX, max(bytes_max // _FILE_BYTES, _FILES_COUNT_MIN))
    if files_count > count_max:
        raise ArchiveRefused(f"it holds {files_count} files, over {count_max}")
    try:
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            if sum(each.compress_size for each in archive.infolist()) > len(data):  # each would read the same bytes
                raise ArchiveRefused("its files overlap: pack it again")
            texts = _read(archive, _Budget(bytes_max))
    except ArchiveRefused, MetadataIllegal:
        raise
    except _UNREADABLE as error:
        raise ArchiveRefused(f"it is no zip archive: {error}") from None
    return _join(texts)


class _Texts(msgspec.Struct):
    """Decoded files of an archive."""

    contents: dict[tuple[str, str], str] = msgspec.field(default_factory=dict)
    """By group and data id."""
    metadata: dict[str, str] = msgspec.field(default_factory=dict)
    unrecognized: list[str] = msgspec.field(default_factory=list)
    """Names of entries that are not configurations. Their contents were not read."""
    refused: dict[tuple[str, str], str] = msgspec.field(default_factory=dict)
    """Why files cannot be imported, by group and data id. The group is empty if the name has none."""
    converted: dict[tuple[str, str], str] = msgspec.field(default_factory=dict)
    """See ``Archive.converted``."""
    listing: _Listing | None = None
    """The parsed metadata, if the names have needed it."""


class _Budget(msgspec.Struct):
    """The bytes that an archive may unpack to. Files that are refused afterwards count as well."""

    bytes_max: int
    used_bytes: int = 0

    def read(self, file: IO[bytes], count_max: int) -> bytes:
        """Return up to ``count_max`` bytes of a file. Raise ``ArchiveRefused`` if the budget is used up."""
        content = bytearray()
        while piece := file.read(min(_PIECE_BYTES, count_max - len(content))):
            self.used_bytes += len(piece)
            if self.used_bytes > self.bytes_max:
                raise ArchiveRefused(f"it holds more than {self.bytes_max} bytes")
            content += piece
        return bytes(content)


def _read(archive: zipfile.ZipFile, budget: _Budget) -> _Texts:
    texts, entries = _Texts(), archive.infolist()
    folders = archive_names.find_folders(entries, (METADATA_V2, METADATA_V1))
    others = []
    for entry in entries:
        names = (each.name for each in archive_names.list_inner_readings(entry, folders))
        if (name := next((each for each in names if each in (METADATA_V1, METADATA_V2)), None)) is None:
            others.append(entry)
            continue
        if name in texts.metadata:
            raise ArchiveRefused(f"{name} occurs twice")
        try:
            texts.metadata[name] = decode(_read_entry(archive, entry, budget, is_metadata=True))[0]
        except (_Unreadable, NotText) as error:
            raise ArchiveRefused(f"{name}: {error}") from None
    texts.listing = _Listing(texts.metadata, len(others))
    seen = set()
    for entry in others:
        reading = archive_names.choose(archive_names.list_inner_readings(entry, folders), texts.listing.find)
        if key := _sort_out(reading, texts, has_content=entry.file_size > 0):
            if key in seen:
                raise ArchiveRefused(f"{reading.name} occurs twice")
            seen.add(key)
            try:
                _add_content(texts, key, _read_entry(archive, entry, budget, is_metadata=False))
            except (_Unreadable, NotText) as error:
                texts.refused[key] = f"it is {error}" if isinstance(error, NotText) else str(error)
    return texts


def _sort_out(reading: archive_names.Reading, texts: _Texts, *, has_content: bool) -> tuple[str, str] | None:
    """Return the group and data id of an entry. Note it instead if it is no configuration."""
    name, key = reading.name, _config_key(reading.name)
    # A byte of a character may look like a backslash, so a garbled name does not show its depth.
    could_be_config = key or (has_content and "/" in name and not archive_names.is_system_file(name))
    if reading.is_unknown and could_be_config and METADATA_V2 not in texts.metadata:
        texts.refused["", ascii(name)] = _UNKNOWN_ENCODING
    elif not name or (reading.is_unknown and name.endswith("/")):
        pass  # a folder
    elif not reading.is_unknown and not _is_name(name):
        texts.refused["", name if name.isprintable() else repr(name)] = "the name is not valid for a configuration"
    elif key is None or reading.is_unknown:
        texts.unrecognized += [] if name.endswith("/") else [name]
    elif _is_escaped(name):
        texts.unrecognized.append(f"No configuration can have this name any more: {name}")
    else:
        return key
    return None


def _add_content(texts: _Texts, key: tuple[str, str], content: bytes) -> None:
    text, note = decode(content)
    if content.startswith(BOM_UTF8):  # keep the mark: an export must restore the published content exactly
        text, note = f"\ufeff{text}", "it begins with a byte-order mark, which was kept"
    texts.contents[key] = text
    if note:
        texts.converted[key] = note


def _read_entry(archive: zipfile.ZipFile, entry: zipfile.ZipInfo, budget: _Budget, *, is_metadata: bool) -> bytes:
    """Unpack a file.

    Raises:
        ArchiveRefused: the archive is too large.
        _Unreadable: this file cannot be read.
    """
    if entry.flag_bits & _ENCRYPTED_FLAG:
        raise _Unreadable("it is encrypted")
    if entry.compress_type not in (zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED):
        raise _Unreadable("its compression is not supported: use deflate")
    bytes_max = ARCHIVE_METADATA_BYTES_MAX if is_metadata else limits.CONTENT_CHARACTERS_MAX * _UTF8_BYTES_MAX
    # The size that an entry declares may be wrong, so limit the bytes that are read.
    with archive.open(entry) as file:
        content = budget.read(file, bytes_max + 1)
    if len(content) > bytes_max:
        raise _Unreadable(f"it is larger than {bytes_max} bytes")
    return content


def _is_name(name: str) -> bool:
    parts = name.split("/")
    return (
        name.isprintable() and parts[0] != "" and not any(rules.is_path(parts[0], part) for part in parts[1:] or [""])
    )


def _config_key(name: str) -> tuple[str, str] | None:
    group, _, data_id = name.partition("/")
    is_config = group and data_id and "/" not in data_id and not archive_names.is_system_file(name)
    return (group, data_id) if is_config else None


class _Listing:
    """The metadata of an archive with ``files_count`` other files."""

    def __init__(self, metadata: dict[str, str], files_count: int, items: list[dict[str, str]] | None = None) -> None:
        self.items: dict[tuple[str, str], dict[str, str]] = {}
        """Those of the second layout, by group and data id."""
        self.applications: dict[str, str] = {}
        """The lines of the first layout."""
        if METADATA_V2 in metadata:
            count_max = files_count + ARCHIVE_ABSENT_COUNT_MAX
            if not items or len(items) > count_max:  # a new reading gives the error for too many
                items = metadata_yaml.read(metadata[METADATA_V2], count_max)
            self.items = _index_v2(items)
        else:
            self.applications = _parse_v1(metadata.get(METADATA_V1, ""))
        self._spellings = {normalize("NFC", name): name for name in map("/".join, self.items) if not name.isascii()}

    def find(self, name: str) -> str | None:
        """Return ``group/dataId`` as it is listed; None if it is not."""
        group, _, data_id = name.partition("/")
        if (group, data_id) in self.items or _name_v1(group, data_id) in self.applications:
            return name
        return self._spellings.get(normalize("NFC", name))


def _parse_v1(metadata: str) -> dict[str, str]:
    applications = {}
    if sum(map(metadata.count, "\n\r")) > 2 * limits.ARCHIVE_ENTRIES_COUNT_MAX:
        raise MetadataIllegal(f"{METADATA_V1} has more than {limits.ARCHIVE_ENTRIES_COUNT_MAX} lines")
    for number, line in enumerate(metadata.splitlines(), 1):
        name, separator, application = line.partition("=")
        if line.strip() and not separator:
            raise MetadataIllegal(f"{METADATA_V1} line {number}: 'name=application' expected")
        applications[name.strip()] = application.strip()
    return applications


def _index_v2(listed: list[dict[str, str]]) -> dict[tuple[str, str], dict[str, str]]:
    items = {}
    for item in listed:
        for name in ("dataId", "group"):
            if not item.get(name, "").strip():
                raise MetadataIllegal(f"{METADATA_V2}: an item has no {name}")
        items[item["group"], item["dataId"]] = item
    if not items:
        raise MetadataIllegal(f"{METADATA_V2} lists no configuration")
    return items


def _join(texts: _Texts) -> Archive:
    listing = texts.listing or _Listing(texts.metadata, len(texts.contents))
    return _read_v2(texts, listing.items) if listing.items else _read_v1(texts, listing.applications)


def _new_archive(texts: _Texts) -> Archive:
    refused = [Refused(*key, why) for key, why in texts.refused.items()]
    return Archive(unrecognized=texts.unrecognized, refused=refused, converted=texts.converted)


def _read_v1(texts: _Texts, applications: dict[str, str]) -> Archive:
    archive = _new_archive(texts)
    for key, content in texts.contents.items():
        application_name = applications.get(_name_v1(*key), "")
        archive.configs.append(ArchivedConfig(*key, content, application=application_name))
    return archive


def _read_v2(texts: _Texts, items: dict[tuple[str, str], dict[str, str]]) -> Archive:
    archive = _new_archive(texts)
    unknown = [key for key in texts.contents if key not in items]
    archive.unrecognized += [f"Item not found in metadata: {group}/{data_id}" for group, data_id in unknown]
    for key, item in items.items():
        if key not in texts.contents:
            if _is_escaped("/".join(key)):
                archive.absent.append(Refused(*key, "no configuration can have this name any more"))
            elif key not in texts.refused:
                archive.unrecognized.append(f"Item not found in file: {key[0]}/{key[1]}")
                archive.absent.append(Refused(*key, _ABSENT))
            continue
        type = item.get("type") or None  # Nacos omits the type of configurations that were published without one
        data_key = item.get("encryptedDataKey") or None
        config = ArchivedConfig(
            *key, content=texts.contents[key], type=type, encrypted_data_key=data_key, **by_field(item)
        )
        archive.configs.append(config)
    return archive
