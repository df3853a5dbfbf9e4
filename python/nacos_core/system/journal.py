"""A file of the data folder that keeps a store of this node over a restart, without ever making a client wait.

Batches of changes are appended and not synced, and the file is rewritten when half of it is obsolete. A store must
therefore accept a batch twice, and a power failure may lose the last ones. With data keys, each batch is encrypted and
wrapped in another one.
"""

import logging
import struct
import threading
import zlib
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Iterator
from typing import TYPE_CHECKING, ClassVar, Final

import trio

from nacos_core._core import DataKeys

if TYPE_CHECKING:
    from nacos_core.system.data_keys import StoredKeys
    from nacos_core.system.services import ThreadRunner
    from nacos_core.system.storage import Storage

JOURNAL_BYTES_MIN: Final = 4 * 1024 * 1024
"""Smaller files are not rewritten, however often their content has changed."""
JOURNAL_RETRY_SECONDS: Final = 10.0
_JOINED_BYTES_MAX: Final = 256 * 1024

_logger = logging.getLogger(__name__)
_header = struct.Struct("<II")
"""Length and checksum of a batch."""
_SEALED: Final = b"encrypted instances\n"
"""The start of an encrypted batch."""


class Journal(ABC):
    """The file of one store.

    Args:
        run_in_thread: runs calls that may wait for the disk.
        gather_seconds: the pause after a write, in which further batches gather.
    """

    file_name: ClassVar[str]
    subject: ClassVar[str]
    """The name of its content in messages."""
    loss: ClassVar[str]
    """The consequence of a failed write, for the log."""

    def __init__(self, *, storage: Storage, run_in_thread: ThreadRunner, gather_seconds: float = 0.0) -> None:
        self._storage = storage
        self._run_in_thread = run_in_thread
        self._gather_seconds = gather_seconds
        self._pending: list[bytes] = []
        self._has_work = trio.Event()
        self._must_rewrite = True
        """Initially True, because the file may have obsolete content of the previous run, or a damaged end."""
        self._writing = threading.Lock()
        """Held while a thread appends to a file. After ``close`` a late thread must not write."""
        self._is_closed = False
        self._in_flight: list[bytes] = []
        """Batches that a thread is about to append to the file."""
        self._size_bytes = 0
        self._rewrite_bytes = 0
        """Size up to which the file is not rewritten."""
        self._key_ids: dict[str, frozenset[str | None]] = {}
        """The keys that each file needs; None stands for plain text."""
        if storage.keyring is not None:
            storage.keyring.holders.append(self)

    @abstractmethod
    def list_content(self) -> Iterator[bytes]:
        """Yield the whole store as batches. It may change between two of them."""

    def estimate_content_bytes(self) -> int:
        """Return about the size of ``list_content``, if it is known. A file that grows with its store then stays."""
        return 0

    def list_endings(self) -> list[bytes]:
        """Return the batches that end each write."""
        return []

    async def stored_keys(self) -> StoredKeys:
        """See ``Holder.stored_keys``."""
        return [(name, key_id) for name, key_ids in self._key_ids.copy().items() for key_id in key_ids]

    async def encrypt_again(self) -> None:
        """See ``Holder.encrypt_again``."""
        self.rewrite()

    def read(self, handle: Callable[[bytes], None]) -> bool:
        """Pass each batch to a function, which may raise ValueError. Return whether the file exists and is whole."""
        path = self._storage.place / self.file_name
        try:
            for batch in _batches(self._storage.read(self.file_name)):
                handle(self._open(batch))
        except FileNotFoundError:
            return False
        except OSError as error:
            _logger.warning("cannot read the saved %s in %s: %s", self.subject, path, error.strerror)
        except ValueError as error:
            _logger.warning("ignoring the rest of the saved %s in %s: %s", self.subject, path, error)
        else:
            return True
        self._note_key(self.file_name, None)  # the rest may be plain text
        return False

    def _ended(self, batches: list[bytes]) -> list[bytes]:
        return [*batches, *map(_framed, self.list_endings())] if batches else batches

    def _open(self, batch: bytes) -> bytes:
        """Return a batch of the file in plain text. Raise ValueError if it cannot be decrypted."""
        if not batch.startswith(_SEALED):
            self._note_key(self.file_name, None)
            return batch
        if self._storage.keyring is None:
            raise ValueError("they are encrypted")
        sealed = batch[len(_SEALED) :]
        opened = self._storage.keyring.keys.open(_SEALED, sealed)
        self._note_key(self.file_name, DataKeys.id_of(sealed))
        return opened[_header.size :]

    def _seal(self, name: str, framed: bytes) -> bytes:
        """Return a batch as it is appended to a file."""
        if self._storage.keyring is None:
            return framed
        keys = self._storage.keyring.keys
        self._note_key(name, keys.ids[0])
        return _framed(_SEALED + keys.seal(_SEALED, framed))

    def _note_key(self, name: str, key_id: str | None) -> None:
        self._key_ids[name] = self._key_ids.get(name, frozenset()) | {key_id}

    def save(self, batch: bytes) -> None:
        """Queue a batch for writing."""
        self._pending.append(_framed(batch))
        self._has_work.set()

    def rewrite(self) -> None:
        """Request a rewrite of the file, because content in it is obsolete."""
        self._must_rewrite = True
        self._has_work.set()

    async def run(self) -> None:
        """Write until cancelled."""
        while True:
            try:
                if self._must_rewrite or self._is_mostly_obsolete():
                    await self._rewrite()
                await self._append()
            except OSError as error:
                path = self._storage.place / self.file_name
                _logger.warning("cannot save %s in %s: %s; %s", self.subject, path, error.strerror, self.loss)
                self._pending.clear()
                self._must_rewrite = True  # the last batch may be incomplete, and later ones could not be read
                await trio.sleep(JOURNAL_RETRY_SECONDS)
                continue
            if self._gather_seconds:
                await trio.sleep(self._gather_seconds)
            self._has_work = trio.Event()
            if not self._pending and not self._must_rewrite:
                await self._has_work.wait()

    def _is_mostly_obsolete(self) -> bool:
        return self._size_bytes > self._rewrite_bytes and self._size_bytes > 2 * self.estimate_content_bytes()

    def close(self) -> None:
        """Write the last changes at a clean stop. The caller then cancels ``run``. Nothing is written afterwards."""
        with self._writing:
            self._is_closed = True
            try:
                batches = (self._seal(self.file_name, each) for each in self._in_flight + self._ended(self._pending))
                self._storage.append(self.file_name, b"".join(batches))
            except OSError as error:
                _logger.warning("cannot save %s: %s", self.subject, error.strerror)
        self._pending.clear()

    def abandon(self) -> None:
        """Write nothing from now on, as if the process had been killed."""
        with self._writing:
            self._is_closed = True

    async def _append(self) -> None:
        pending, self._pending = self._ended(self._pending), []
        if pending:
            self._in_flight = pending
            self._size_bytes += sum(map(len, pending))
            await self._append_to(self.file_name, pending)

    async def _append_to(self, name: str, batches: list[bytes]) -> None:
        # Allow cancellation: in a fork of this process the thread does not exist, and nothing may wait for it.
        await self._run_in_thread(self._write, name, batches, abandon_on_cancel=True)

    def _write(self, name: str, batches: list[bytes]) -> None:
        """Append to a file, in a thread. After ``close`` the folder may belong to another node, so do nothing."""
        with self._writing:
            if not self._is_closed:
                self._in_flight = []
                for piece in _joined(self._seal(name, batch) for batch in batches):
                    self._storage.append(name, piece)

    def _replace(self, name: str) -> None:
        """Put the rewritten file in place, in a thread: a busy disk would otherwise delay a member's heartbeats."""
        with self._writing:
            if not self._is_closed:  # otherwise ``close`` has written the last changes to the current file
                self._storage.rename(name, self.file_name)

    async def _rewrite(self) -> None:
        """Write the whole store to a new file. Changes in the meantime are queued and appended afterwards."""
        self._must_rewrite = False
        new_name = f"{self.file_name}.new"
        self._storage.remove(new_name)
        self._key_ids.pop(new_name, None)
        self._size_bytes = 0
        for batch in self.list_content():
            framed = self._ended([_framed(batch)])
            self._size_bytes += sum(map(len, framed))
            await self._append_to(new_name, framed)
        await self._run_in_thread(self._replace, new_name, abandon_on_cancel=True)
        if self._is_closed:
            return
        self._key_ids = {self.file_name: self._key_ids.get(new_name, frozenset())}
        self._rewrite_bytes = max(JOURNAL_BYTES_MIN, 2 * self._size_bytes)


def _framed(batch: bytes) -> bytes:
    return _header.pack(len(batch), zlib.crc32(batch)) + batch


def _joined(batches: Iterable[bytes]) -> Iterator[bytes]:
    """Join small batches, which would each cost three system calls. Large ones are not copied."""
    piece: list[bytes] = []
    size_bytes = 0
    for batch in batches:
        if piece and size_bytes + len(batch) > _JOINED_BYTES_MAX:
            yield b"".join(piece)
            piece, size_bytes = [], 0
        piece.append(batch)
        size_bytes += len(batch)
    yield b"".join(piece)


def _batches(content: bytes) -> Iterator[bytes]:
    """Yield the batches. Raise ValueError at the first damaged one."""
    at = 0
    while at < len(content):
        begin = at + _header.size
        length, checksum = _header.unpack_from(content, at) if begin <= len(content) else (len(content), 0)
        batch = content[begin : begin + length]
        if len(batch) != length or zlib.crc32(batch) != checksum:
            raise ValueError(f"damaged at byte {at} of {len(content)}")
        yield batch
        at = begin + length
