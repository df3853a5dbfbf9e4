"""Durable storage of a node: its log and some small files."""

import errno
import logging
import shutil
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from io import FileIO
from pathlib import Path
from typing import Final, Protocol

import trio

from nacos_core._core import Log, LogError
from nacos_core.errors import NacosCoreError, StartError
from nacos_core.system.atomic_file import retry_while_in_use
from nacos_core.system.data_keys import Keyring, check_keys, make_durable
from nacos_core.system.forks import open_temporary_folder, withhold_lock
from nacos_core.system.platforms import PLATFORM

RESERVE_BYTES: Final = 1024 * 1024
"""Disk space that a data folder reserves, so that the node can start when the disk is full."""
RESERVE_NEEDED_BYTES: Final = 64 * 1024 * 1024
"""With less free disk space than this, a start uses the reserve."""
RESERVE_RENEWAL_SECONDS: Final = 1.0
"""Interval at which a node that has used its reserve tries to get it back."""


_logger = logging.getLogger(__name__)

LOG_FOLDER: Final = "log"
LOCK_FILE: Final = "lock"
RESERVE_FILE: Final = "reserve"
PROTECTION_FILE: Final = "had-authentication"
"""Marks a folder that has run with authentication. It stays when the other files of the node are replaced."""


class LogSync(Protocol):
    """Notification that more of the log may be durable."""

    async def wait(self) -> None:
        """Return when ``Log.poll`` should be called."""


class DescriptorSync:
    """Notification through the descriptor that the log's writer thread makes readable."""

    def __init__(self, log: Log) -> None:
        self._log = log

    async def wait(self) -> None:
        """See ``LogSync.wait``."""
        await trio.lowlevel.wait_readable(self._log.fileno())


class Storage(Protocol):
    """The storage of one node."""

    keyring: Keyring | None
    """The keys of the log and of other files with contents. None: nothing is encrypted."""

    @property
    def place(self) -> Path:
        """The location, for messages."""

    def open_log(self, *, needs_witness: bool = False) -> tuple[Log, LogSync]:
        """Open or create the log. Raise LogError if it is damaged or in use by another process; see ``Log.open``."""

    def read(self, name: str) -> bytes:
        """Return a small file. Raise FileNotFoundError if it is missing, or OSError if it cannot be read."""

    def replace(self, name: str, content: bytes) -> None:
        """Write a small file that only its owner can read. It is durable when this returns.

        After a crash the file has either the old or the new content.
        """

    def append(self, name: str, content: bytes) -> None:
        """Append to a file, and create it if necessary. A power failure may undo this. Raise OSError on failure."""

    def rename(self, name: str, new_name: str) -> None:
        """Rename a file, replacing an existing one. Its content is durable first. Raise OSError on failure."""

    def remove(self, name: str) -> None:
        """Remove a file if it exists. Raise OSError on failure."""


class Folder:
    """Storage in a folder, which is created if necessary.

    If ``is_lasting`` is false, data may be lost in a power failure.

    Raises:
        StartError: the folder cannot be created, or its log needs a key that is missing. Nothing was changed then.
    """

    def __init__(self, place: Path, *, is_lasting: bool = True, keyring: Keyring | None = None) -> None:
        with suppress(LogError):  # ``open_log`` reports it
            check_keys(place, Log.stored_keys(place / LOG_FOLDER), keyring)
        self.keyring = keyring
        """See ``Storage.keyring``."""
        self.place = place
        """See ``Storage.place``."""
        self.is_lasting = is_lasting
        missing = [folder for folder in (place, *place.parents) if not folder.exists()]
        try:
            place.mkdir(mode=0o700, parents=True, exist_ok=True)
            for folder in missing:  # otherwise a power failure could remove the folder with its synced log
                self._sync_path(folder.parent)
        except OSError as error:
            raise StartError(f"cannot make the data folder {place}: {error.strerror}") from None
        if is_lasting:
            self._set_reserve()

    def open_log(self, *, needs_witness: bool = False) -> tuple[Log, LogSync]:
        """See ``Storage.open_log``."""
        keys = None
        if self.keyring is not None:
            keys = self.keyring.keys
            make_durable(self.keyring.file)
        folder = self.place / LOG_FOLDER
        withhold_lock(self, folder / LOCK_FILE)
        log = Log.open(folder, unsafe_no_sync=not self.is_lasting, keys=keys, needs_witness=needs_witness)
        if keys is not None:
            log.change_keys(keys)  # ends the last segment now, even if nothing is written
        return log, DescriptorSync(log)

    def read(self, name: str) -> bytes:
        """See ``Storage.read``."""
        return (self.place / name).read_bytes()

    def replace(self, name: str, content: bytes) -> None:
        """See ``Storage.replace``."""
        path = self.place / name
        beside = path.with_suffix(".new")
        beside.unlink(missing_ok=True)
        try:
            with open(beside, "xb", opener=PLATFORM.open_private, buffering=0) as file:
                _write_all(file, content)
                if self.is_lasting:
                    PLATFORM.sync_file(file.fileno())
            retry_while_in_use(lambda: beside.replace(path))
        except BaseException:
            beside.unlink(missing_ok=True)
            raise
        self._sync_path(self.place)

    def _set_reserve(self) -> None:
        """Reserve disk space for the next start, or free the reserve if it is needed now.

        A node with a full disk must still be able to store its identity and its vote before it can serve clients.
        """
        with suppress(OSError):
            if self._free_bytes() < RESERVE_NEEDED_BYTES:
                self.remove(RESERVE_FILE)
            else:
                self._grow_reserve()

    async def renew_reserve(self) -> None:
        """Get back the reserve that the start has used, as space becomes free. Return when it is complete."""
        while self.is_lasting and self._grow_reserve():  # noqa: ASYNC110 - free space has no event
            await trio.sleep(RESERVE_RENEWAL_SECONDS)

    def _grow_reserve(self) -> bool:
        """Reserve up to half of the room that is left. Return whether a later attempt may get more."""
        try:
            with open(self.place / RESERVE_FILE, "ab", opener=PLATFORM.open_private) as file:
                held_bytes = file.tell()
                wanted_bytes = min(RESERVE_BYTES, (held_bytes + self._free_bytes()) // 2)
                if wanted_bytes > held_bytes:
                    PLATFORM.allocate(file.fileno(), wanted_bytes)
        except OSError as error:  # not supported by all file systems
            _logger.debug("cannot reserve disk space for the next start: %s", error)
            return error.errno in (errno.ENOSPC, errno.EDQUOT)
        return max(held_bytes, wanted_bytes) < RESERVE_BYTES

    def _free_bytes(self) -> int:
        return shutil.disk_usage(self.place).free

    def _sync_path(self, path: Path) -> None:
        if self.is_lasting:
            PLATFORM.sync_path(path)

    def append(self, name: str, content: bytes) -> None:
        """See ``Storage.append``."""
        with open(self.place / name, "ab", opener=PLATFORM.open_private, buffering=0) as file:
            _write_all(file, content)

    def rename(self, name: str, new_name: str) -> None:
        """See ``Storage.rename``."""
        self._sync_path(self.place / name)
        retry_while_in_use(lambda: (self.place / name).replace(self.place / new_name))

    def remove(self, name: str) -> None:
        """See ``Storage.remove``."""
        retry_while_in_use(lambda: (self.place / name).unlink(missing_ok=True))


class MemoryFiles:
    """The small files of a ``Storage``, in memory. A file is durable as soon as ``replace`` returns."""

    def __init__(self) -> None:
        self.keyring: Keyring | None = None
        """See ``Storage.keyring``."""
        self._files: dict[str, bytes] = {}

    def read(self, name: str) -> bytes:
        """See ``Storage.read``."""
        try:
            return self._files[name]
        except KeyError:
            raise FileNotFoundError(2, "No such file", name) from None

    def replace(self, name: str, content: bytes) -> None:
        """See ``Storage.replace``."""
        self._files[name] = content

    def append(self, name: str, content: bytes) -> None:
        """See ``Storage.append``."""
        self._files[name] = self._files.get(name, b"") + content

    def rename(self, name: str, new_name: str) -> None:
        """See ``Storage.rename``."""
        self._files[new_name] = self._files.pop(name)

    def remove(self, name: str) -> None:
        """See ``Storage.remove``."""
        self._files.pop(name, None)


def _write_all(file: FileIO, content: bytes) -> None:
    rest = memoryview(content)
    while rest:
        rest = rest[file.write(rest) :]  # an almost full disk may accept only a part


@contextmanager
def lock_log(folder: Path) -> Iterator[None]:
    """Hold the lock of the log, as a node does. Raise NacosCoreError if a node has it."""
    with ExitStack() as resources:
        if (folder / LOG_FOLDER / LOCK_FILE).exists():
            try:
                resources.enter_context(PLATFORM.lock_like_core(folder / LOG_FOLDER / LOCK_FILE))
            except BlockingIOError:
                raise NacosCoreError(
                    f"a node is running with {folder}: stop it first. In Kubernetes, set maintenance=true "
                    "(docs/guides/kubernetes.md)"
                ) from None
        yield


def open_folder(place: Path | None, resources: ExitStack, keyring: Keyring | None = None) -> Folder:
    """Open the folder, or a temporary one that is removed with ``resources`` if ``place`` is None.

    Raises:
        StartError: the folder cannot be created, or a key is missing.
    """
    if place is not None:
        return Folder(place, keyring=keyring)
    # A temporary folder need not survive a power failure.
    place = resources.enter_context(open_temporary_folder("nacos-core-"))
    return Folder(place, is_lasting=False, keyring=keyring)
