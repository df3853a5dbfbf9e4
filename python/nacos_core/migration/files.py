"""Recognizes the files and folders that users have of a Nacos. Opens dumps, and names the right way for the others."""

import bz2
import gzip
import lzma
import zipfile
import zlib
from collections.abc import Callable, Iterator
from compression import zstd
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import IO, Any, Final

from nacos_core.common.text_files import NotText, decode_chunks
from nacos_core.errors import SettingsError

_HEAD_BYTES: Final = 512
_ZIP: Final = (b"PK\x03\x04", b"PK\x05\x06")
_PACKERS: Final[dict[bytes, Callable[[IO[bytes]], Any]]] = {
    b"\x1f\x8b": gzip.open,
    b"BZh": bz2.open,
    b"\xfd7zXZ\0": lzma.open,
    b"\x28\xb5\x2f\xfd": zstd.open,
}
_RUNNING: Final = "and name its address, as in `nacos-core migrate http://127.0.0.1:8848`"
_DERBY: Final = (
    f"belongs to the Derby database of a standalone Nacos: start that Nacos on a copy of its data, {_RUNNING}"
)
_OWN_DATA: Final = "is a backup of nacos-core: `nacos-core restore` reads it"
_UNPACK: Final = "unpack it, and name the dump in it"
_OTHER_FILES: Final = {
    b"PGDMP": "has the custom format of pg_dump: convert it with `pg_restore --file dump.sql {path}`",
    b"nacos-core backup": _OWN_DATA,
    b"\x04\x22\x4d\x18": "is compressed with lz4: unpack it with `lz4 -d {path}`",
    b"7z\xbc\xaf": f"is a 7-Zip archive: {_UNPACK}",
    b"Rar!": f"is a RAR archive: {_UNPACK}",
    b"SQLite format 3": f"is an SQLite database. If r-nacos wrote it, start that r-nacos, {_RUNNING}",
    b"\xfebin": "is a binary log of MySQL: write a dump with mysqldump",
    **dict.fromkeys(_ZIP, "is a zip archive within another file: unpack the outer one"),
}
_MYSQL_DATA: Final = "belongs to the data of a MySQL: start it, and name it as in mysql://nacos@host/nacos"
_OTHER_FOLDERS: Final = {
    "derby-data": _DERBY,
    "seg0": _DERBY,
    "tenant-config-data": f"has only the file cache of a Nacos: name its database, or start that Nacos, {_RUNNING}",
    "config-data": f"has only the file cache of a Nacos: name its database, or start that Nacos, {_RUNNING}",
    "nacos_db": f"belongs to an r-nacos: start it, {_RUNNING}",
    "toc.dat": "has the directory format of pg_dump: convert it with `pg_restore --file dump.sql {path}`",
    "PG_VERSION": "belongs to the data of a PostgreSQL: start it, and name it as in postgresql://nacos@host/nacos",
    "ibdata1": _MYSQL_DATA,
    "config_info.ibd": _MYSQL_DATA,
    ".metadata.yml": "is an unpacked export: name the zip archive, or pack the folder with zip",
    "DEFAULT_GROUP": "is an unpacked export: name the zip archive, or pack the folder with zip",
}
"""Advice by a name in a folder."""


def check_file(source: str) -> Path:
    """Return the path of a regular file.

    Raises:
        SettingsError: it is something else. The message says what to do with that.
    """
    path = Path(source)
    if path.is_file():
        return path
    if path.is_dir():
        places = (path, path / "data", path / "nacos" / "data")
        found = (advice for name, advice in _OTHER_FOLDERS.items() if any((each / name).exists() for each in places))
        other = "is a folder: name a dump or an export archive. Join several scripts first: cat *.sql > ../all.sql"
        raise SettingsError(f"{path} {next(found, other).format(path=path)}")
    if path.exists():
        raise SettingsError(f"{path} is a pipe or a device: save the dump in a file")
    text = f"there is no file {source}: name a dump or an export archive"
    could_be_address = not source.startswith(("/", ".")) and path.suffix not in (".sql", ".gz", ".zip")
    raise SettingsError(f"{text}, or a server as in http://{source.removesuffix('/')}" if could_be_address else text)


def is_export(path: Path) -> bool:
    """Return whether a file is a zip archive with configurations, and not one with a dump.

    Raises:
        SettingsError: it is a zip archive with something else, or it is not readable.
    """
    with _explain_errors(path), path.open("rb") as file:
        if not file.read(_HEAD_BYTES).startswith(_ZIP):
            return False
        with zipfile.ZipFile(file) as packed:
            return _find_dump(path, packed) is None


def _find_dump(path: Path, packed: zipfile.ZipFile) -> str | None:
    names = [name for name in packed.namelist() if not name.endswith("/") and not name.startswith("__MACOSX/")]
    if any("/seg0/" in f"/{name}" for name in names):
        raise SettingsError(f"{path} {_DERBY}")
    has_metadata = any(name.endswith((".metadata.yml", ".meta.yml")) for name in names)
    dumps = [name for name in names if name.lower().endswith(".sql")]
    if has_metadata or not dumps or (len(dumps) < len(names) and all("/" in name for name in dumps)):
        return None  # a configuration can have such a name, too
    if dumps[1:]:
        raise SettingsError(f"{path} has {len(dumps)} scripts: {_UNPACK}")
    return dumps[0]


@contextmanager
def open_dump(path: Path, chunk_bytes: int) -> Iterator[Iterator[str]]:
    """Open the text of a dump, which may be compressed, in chunks. Line ends stay, because contents contain them.

    Raises:
        SettingsError: the file is something else, or reading it fails. The message says what to do.
    """
    with _explain_errors(path), ExitStack() as stack:
        file: IO[bytes] = stack.enter_context(path.open("rb"))
        head = _peek(file)
        if head.startswith(_ZIP):
            packed = stack.enter_context(zipfile.ZipFile(file))
            if (name := _find_dump(path, packed)) is None:
                raise SettingsError(f"{path} has no dump")
            file = stack.enter_context(packed.open(name))
        elif unpack := _by_start(_PACKERS, head):
            file = stack.enter_context(unpack(file))
        head = _peek(file)
        if advice := _by_start(_OTHER_FILES, head):
            raise SettingsError(f"{path} {advice.format(path=path)}")
        if head[257:262] == b"ustar":
            raise SettingsError(f"{path} is a tar archive: unpack it, and name the dump or the folder in it")
        yield decode_chunks(iter(lambda: file.read(chunk_bytes), b""))


def _peek(file: IO[bytes]) -> bytes:
    head = file.read(_HEAD_BYTES)
    file.seek(0)
    return head


def _by_start(choices: dict[bytes, Any], head: bytes) -> Any:
    return next((value for mark, value in choices.items() if head.startswith(mark)), None)


@contextmanager
def _explain_errors(path: Path) -> Iterator[None]:
    try:
        yield
    except NotText as error:
        raise SettingsError(f"{path} is {error}") from None
    except EOFError:
        raise SettingsError(f"{path} ends within its compressed data: the dump is not complete") from None
    # zipfile raises RuntimeError for encrypted files and for unknown compressions.
    except (OSError, zlib.error, lzma.LZMAError, zstd.ZstdError, zipfile.BadZipFile, RuntimeError) as error:
        raise SettingsError(f"cannot read {path}: {getattr(error, 'strerror', None) or error}") from None
