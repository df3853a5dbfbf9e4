"""Reads and writes the zip archives of skills and agent specs. Uploaded ones are untrusted.

Nothing is written to a disk here, but clients unpack the same paths on theirs. ``check_files`` therefore refuses every
path that leaves its folder, or meets another one, on any usual system. Call ``unpack`` and ``pack`` in a worker thread.
"""

import io
import re
import stat
import struct
import unicodedata
import zlib
from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Final

from nacos_core.domain.ai.private_files import is_of_repository
from nacos_core.errors import InvalidParameter

if TYPE_CHECKING:
    import zipfile

PACKED_BYTES_MAX: Final = 10 * 1024 * 1024
UNPACKED_BYTES_MAX: Final = 10 * 1024 * 1024
FILES_COUNT_MAX: Final = 1000
DEPTH_COUNT_MAX: Final = 16
"""Parts of a path."""
PATH_BYTES_MAX: Final = 255
_RECORDS_COUNT_MAX: Final = 10 * FILES_COUNT_MAX
"""Directory records. Folders, files of macOS and archives inside the archive have some, too."""

_RECORD_SIGNATURE: Final = b"PK\x01\x02"
_ENCRYPTED_FLAG: Final = 0x1
_UTF8_FLAG: Final = 0x800
_UNIX: Final = 3
"""The system whose archives have the modes of their files."""
_SYSTEM_NAMES: Final = frozenset({"__MACOSX", ".DS_Store", "Thumbs.db", "desktop.ini"})
_is_unsafe_part = re.compile(r"[. ]*|[A-Za-z]:.*|.*(\\|\.\.|:\$).*").fullmatch
"""Windows drops dots and spaces at the end of a name, starts again at a drive or a backslash, and takes ``a::$DATA``
for ``a``. The Java client refuses a whole archive for two dots anywhere in a path."""


def unpack(data: bytes) -> dict[str, bytes]:
    """Return only the files of ``unpack_with_modes``."""
    return unpack_with_modes(data)[0]


def unpack_with_modes(data: bytes) -> tuple[dict[str, bytes], dict[str, bool]]:
    """Return the files of an archive, and whether they are executable if it tells.

    Files of operating systems and of version control are left out.

    Raises:
        InvalidParameter: the archive is damaged, unsafe or too large. The message says why.
    """
    import zipfile  # a node without uploads does not need it

    if len(data) > PACKED_BYTES_MAX:
        raise InvalidParameter(f"the archive has {len(data)} bytes, over the limit of {PACKED_BYTES_MAX}")
    if data.count(_RECORD_SIGNATURE) > _RECORDS_COUNT_MAX:  # much cheaper than parsing the records
        raise InvalidParameter(f"the archive has more than {FILES_COUNT_MAX} files")
    try:
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            entries = [(path, each) for each in archive.infolist() if (path := _path_of(each))]
            check_sizes([(path, each.file_size) for path, each in entries])
            if sum(each.compress_size for _, each in entries) > len(data):  # each would unpack the same bytes again
                raise InvalidParameter("the files of the archive overlap: pack it again")
            modes = ((path, each.external_attr >> 16) for path, each in entries if each.create_system == _UNIX)
            files = {path: _read(archive, each) for path, each in entries}
            return files, {path: bool(mode & stat.S_IXUSR) for path, mode in modes if mode}
    except InvalidParameter:
        raise
    except (
        zipfile.BadZipFile,
        zlib.error,
        struct.error,
        EOFError,
        OSError,
        ValueError,
        RuntimeError,
        OverflowError,
    ) as error:
        raise InvalidParameter(f"the file is not a readable zip archive: {error}") from None


def _path_of(entry: zipfile.ZipInfo) -> str:
    """Return the path of a wanted file; an empty text for folders and for files of operating systems."""
    name = entry.orig_filename
    if not entry.flag_bits & _UTF8_FLAG:  # macOS and Info-ZIP write UTF-8 without saying so
        try:
            name = name.encode("cp437").decode()
        except UnicodeDecodeError:
            raise InvalidParameter(
                f"the path {name[:80]!r} is not UTF-8: pack with UTF-8 names, or rename it"
            ) from None
    path = name.replace("\\", "/").removeprefix("./")  # older Windows programs write backslashes
    kind = stat.S_IFMT(entry.external_attr >> 16)
    if kind not in (0, stat.S_IFREG, stat.S_IFDIR):
        raise InvalidParameter(f"{path[:80]!r} is a link or a special file: pack the content instead")
    if not path or path.endswith("/") or is_system_file(path) or is_of_repository(path):
        return ""
    if entry.flag_bits & _ENCRYPTED_FLAG:
        raise InvalidParameter(f"{path[:80]!r} is encrypted: pack it without a password")
    if entry.compress_type not in (0, zlib.DEFLATED):  # only these are unpacked in bounded steps
        raise InvalidParameter(f"the compression of {path[:80]!r} is not supported: use deflate")
    return path


def is_system_file(path: str) -> bool:
    """Return whether an operating system has added this file to a folder or an archive."""
    parts = path.split("/")
    return parts[-1].startswith("._") or not _SYSTEM_NAMES.isdisjoint(parts)


def _read(archive: zipfile.ZipFile, entry: zipfile.ZipInfo) -> bytes:
    with archive.open(entry) as file:
        return file.read(entry.file_size + 1)  # a false size stops the read early, and then the checksum is wrong


def check_files(files: Mapping[str, bytes]) -> None:
    """Raise ``InvalidParameter`` if the files are too many or too large, or if a path is unsafe."""
    check_sizes([(path, len(content)) for path, content in files.items()])


def check_sizes(sizes: list[tuple[str, int]]) -> None:
    """Do the same for files that were not read yet, by their paths and sizes."""
    if len(sizes) > FILES_COUNT_MAX:
        raise InvalidParameter(f"there are {len(sizes)} files, over the limit of {FILES_COUNT_MAX}")
    if (whole := sum(size for _, size in sizes)) > UNPACKED_BYTES_MAX:
        raise InvalidParameter(f"the files have {whole} bytes, over the limit of {UNPACKED_BYTES_MAX}")
    check_paths(path for path, _ in sizes)


def check_paths(paths: Iterable[str]) -> None:
    """Raise ``InvalidParameter`` unless each path names a file of its own below one folder."""
    files: set[str] = set()
    folders: set[str] = set()
    for path in paths:
        if len(path.encode(errors="replace")) > PATH_BYTES_MAX:
            raise InvalidParameter(f"the path {path[:80]!r}... is longer than {PATH_BYTES_MAX} bytes")
        parts = path.split("/")
        if any(unicodedata.category(each) in ("Cc", "Cf", "Cs") for each in path if not each.isprintable()):
            raise InvalidParameter(f"the path {path!r} has a control character")
        if any(map(_is_unsafe_part, parts)):
            raise InvalidParameter(f"the path {path!r} could leave its folder: use a relative path without '..'")
        if len(parts) > DEPTH_COUNT_MAX:
            raise InvalidParameter(f"the path {path!r} is more than {DEPTH_COUNT_MAX} levels deep")
        same = [_fold(part) for part in parts]
        *parents, whole = ("/".join(same[: count + 1]) for count in range(len(same)))
        if whole in files or whole in folders or not files.isdisjoint(parents):
            raise InvalidParameter(f"the path {path!r} occurs twice, perhaps in another case or as a folder")
        files.add(whole)
        folders.update(parents)


def _fold(name: str) -> str:
    """Return the same text for all names that macOS or Windows take for one."""
    return unicodedata.normalize("NFD", unicodedata.normalize("NFD", name).upper().casefold()).rstrip(". ")


def split(files: Mapping[str, bytes], main: str) -> dict[str, dict[str, bytes]]:
    """Return the files of each outermost folder that has the file ``main``, by that folder with its slash."""
    found = [path.removesuffix(main) for path in files if path.rpartition("/")[2] == main]
    packages: dict[str, dict[str, bytes]] = {}
    last: str | None = None
    for folder in sorted(found):
        if last is None or not folder.startswith(last):
            packages[last := folder] = {path[len(folder) :]: files[path] for path in files if path.startswith(folder)}
    return packages


def is_executable(modes: Mapping[str, bool], path: str, content: bytes) -> bool:
    """Return whether a file is a program. Without a mode, as from Windows or from JSON, its first line decides."""
    return modes.get(path, content.startswith(b"#!"))


def pack(files: Mapping[str, bytes], folder: str = "", modes: Mapping[str, bool] | None = None) -> bytes:
    """Return an archive with the files below ``folder``, which ends with a slash. Equal files give equal archives."""
    import zipfile

    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w") as archive:
        for path, content in sorted(files.items()):
            entry = zipfile.ZipInfo(folder + path)
            entry.create_system = _UNIX  # the default on Windows has no modes
            entry.external_attr = (stat.S_IFREG | (0o755 if is_executable(modes or {}, path, content) else 0o644)) << 16
            archive.writestr(entry, content, zipfile.ZIP_DEFLATED)
    return packed.getvalue()
