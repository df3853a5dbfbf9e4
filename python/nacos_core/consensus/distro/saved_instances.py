"""Stores the ephemeral instances in a file, for a restart of a single node or of all members of a cluster.

The file contains batches of records, in the same format that members of a cluster exchange. A newer record replaces the
older one of the same publication. New batches are therefore only appended, and the file is rewritten when it has grown.
Clients never wait for the disk. After a power failure or with a damaged file, some instances are missing until their
clients register again. With data keys, each batch is encrypted and wrapped in another one.

A member adds the time of each write, so that the members can tell which of their files is the newest.
"""

import logging
import struct
import threading
import zlib
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Final

import trio

from nacos_core._core import DataKeys

if TYPE_CHECKING:
    from nacos_core._core import Hub
    from nacos_core.system.clock import WallClock
    from nacos_core.system.data_keys import StoredKeys
    from nacos_core.system.services import ThreadRunner
    from nacos_core.system.storage import Storage

SAVED_INSTANCES_PAGE_BYTES: Final = 64 * 1024
SAVED_INSTANCES_BYTES_MIN: Final = 4 * 1024 * 1024
"""Smaller files are not rewritten, however often their records have changed."""
SAVED_INSTANCES_RETRY_SECONDS: Final = 10.0
SAVED_INSTANCES_GATHER_SECONDS: Final = 0.1
"""Changes within this time are written together."""


INSTANCES_FILE: Final = "instances.log"
REWRITTEN_FILE: Final = "instances.log.new"

_logger = logging.getLogger(__name__)
_header = struct.Struct("<II")
"""Length and checksum of a batch."""
_SEALED: Final = b"encrypted instances\n"
"""The start of an encrypted batch."""
_TIME: Final = b"saved at "
"""The start of a batch that has a time in milliseconds instead of records."""


class SavedInstances:
    """Instances file of one node.

    Args:
        run_in_thread: runs calls that may wait for the disk.
        member_clock: the wall clock of a member of a cluster; None for a single node.
    """

    def __init__(
        self, *, storage: "Storage", hub: "Hub", run_in_thread: "ThreadRunner", member_clock: "WallClock | None" = None
    ) -> None:
        self._member_clock = member_clock
        self._storage = storage
        self._hub = hub
        self._run_in_thread = run_in_thread
        self._pending: list[bytes] = []
        self._has_work = trio.Event()
        self._must_rewrite = True
        """Initially True, because the file contains the records of the previous run under their old names."""
        self._writing = threading.Lock()
        """Held while a thread appends to a file. After ``close`` a late thread must not write."""
        self._is_closed = False
        self._in_flight: list[bytes] = []
        """Batches that a thread is about to append to the instances file."""
        self._size_bytes = 0
        self._rewrite_bytes = 0
        """Size at which the file is rewritten."""
        self._key_ids: dict[str, frozenset[str | None]] = {}
        """The keys that each file needs; None stands for plain text."""
        if storage.keyring is not None:
            storage.keyring.holders.append(self)

    async def stored_keys(self) -> "StoredKeys":
        """See ``Holder.stored_keys``."""
        return [(name, key_id) for name, key_ids in self._key_ids.copy().items() for key_id in key_ids]

    async def encrypt_again(self) -> None:
        """See ``Holder.encrypt_again``."""
        self.rewrite()

    def load(self, now_ms: int) -> int:
        """Load the saved records into the hub and return their number. Log and ignore unreadable data."""
        counts: list[int] = []
        self._read(lambda batch: counts.append(self._hub.distro.apply(batch, now_ms).applied))
        return sum(counts)

    def find_saved_ms(self) -> int:
        """Return the time of the last write by a member; 0 if there was none."""
        return self._read(lambda batch: None)

    def _read(self, handle_records: Callable[[bytes], None]) -> int:
        """Pass each batch of records to a function, and return the last time in the file."""
        path = self._storage.place / INSTANCES_FILE
        saved_ms = 0
        try:
            for batch in map(self._open, _batches(self._storage.read(INSTANCES_FILE))):
                if batch.startswith(_TIME):
                    saved_ms = int(batch.removeprefix(_TIME))
                else:
                    handle_records(batch)
        except FileNotFoundError:
            return 0
        except OSError as error:
            _logger.warning("cannot read the saved instances in %s: %s", path, error.strerror)
        except ValueError as error:
            _logger.warning("ignoring the rest of the saved instances in %s: %s", path, error)
        else:
            return saved_ms
        self._note_key(INSTANCES_FILE, None)  # the rest may be plain text
        return saved_ms

    def _dated(self, batches: list[bytes]) -> list[bytes]:
        """Return these batches, followed by the time if this node is a member."""
        if not batches or self._member_clock is None:
            return batches
        return [*batches, _framed(b"%b%d" % (_TIME, self._member_clock()))]

    def _open(self, batch: bytes) -> bytes:
        """Return a batch of the file in plain text. Raise ValueError if it cannot be decrypted."""
        if not batch.startswith(_SEALED):
            self._note_key(INSTANCES_FILE, None)
            return batch
        if self._storage.keyring is None:
            raise ValueError("they are encrypted")
        sealed = batch[len(_SEALED) :]
        opened = self._storage.keyring.keys.open(_SEALED, sealed)
        self._note_key(INSTANCES_FILE, DataKeys.id_of(sealed))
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
        """Request a rewrite of the file, because records in it are obsolete."""
        self._must_rewrite = True
        self._has_work.set()

    async def run(self) -> None:
        """Write until cancelled."""
        while True:
            try:
                if self._must_rewrite or self._size_bytes > self._rewrite_bytes:
                    await self._rewrite()
                await self._append()
            except OSError as error:
                _logger.warning(
                    "cannot save instances in %s: %s; after a restart those are missing that have not come back yet",
                    self._storage.place / INSTANCES_FILE,
                    error.strerror,
                )
                self._pending.clear()
                self._must_rewrite = True  # the last batch may be incomplete, and later ones could not be read
                await trio.sleep(SAVED_INSTANCES_RETRY_SECONDS)
                continue
            if self._member_clock is not None:  # a single node gets its changes at this interval already
                await trio.sleep(SAVED_INSTANCES_GATHER_SECONDS)
            self._has_work = trio.Event()
            if not self._pending and not self._must_rewrite:
                await self._has_work.wait()

    def close(self) -> None:
        """Write the last changes at a clean stop. The caller then cancels ``run``. Nothing is written afterwards."""
        with self._writing:
            self._is_closed = True
            try:
                batches = (self._seal(INSTANCES_FILE, each) for each in self._in_flight + self._dated(self._pending))
                self._storage.append(INSTANCES_FILE, b"".join(batches))
            except OSError as error:
                _logger.warning("cannot save instances: %s", error.strerror)
        self._pending.clear()

    def abandon(self) -> None:
        """Write nothing from now on, as if the process had been killed."""
        with self._writing:
            self._is_closed = True

    async def _append(self) -> None:
        pending, self._pending = self._dated(self._pending), []
        if pending:
            self._in_flight = pending
            self._size_bytes += sum(map(len, pending))
            await self._append_to(INSTANCES_FILE, pending)

    async def _append_to(self, name: str, batches: list[bytes]) -> None:
        # Allow cancellation: in a fork of this process the thread does not exist, and nothing may wait for it.
        await self._run_in_thread(self._write, name, batches, abandon_on_cancel=True)

    def _write(self, name: str, batches: list[bytes]) -> None:
        """Append to a file, in a thread. After ``close`` the folder may belong to another node, so do nothing."""
        with self._writing:
            if not self._is_closed:
                self._in_flight = []
                for batch in batches:
                    self._storage.append(name, self._seal(name, batch))

    def _replace(self, name: str) -> None:
        """Put the rewritten file in place, in a thread: a busy disk would otherwise delay a member's heartbeats."""
        with self._writing:
            if not self._is_closed:  # otherwise ``close`` has written the last changes to the current file
                self._storage.rename(name, INSTANCES_FILE)

    async def _rewrite(self) -> None:
        """Write all current records to a new file. Changes in the meantime are queued and appended afterwards."""
        self._must_rewrite = False
        self._storage.remove(REWRITTEN_FILE)
        self._key_ids.pop(REWRITTEN_FILE, None)
        self._size_bytes = 0
        cursor, is_done = b"", False
        while not is_done:
            batch, cursor = self._hub.distro.load(cursor, SAVED_INSTANCES_PAGE_BYTES)
            is_done = not cursor
            framed = self._dated([_framed(batch)])
            self._size_bytes += sum(map(len, framed))
            await self._append_to(REWRITTEN_FILE, framed)
        await self._run_in_thread(self._replace, REWRITTEN_FILE, abandon_on_cancel=True)
        if self._is_closed:
            return
        self._key_ids = {INSTANCES_FILE: self._key_ids.get(REWRITTEN_FILE, frozenset())}
        self._rewrite_bytes = max(SAVED_INSTANCES_BYTES_MIN, 2 * self._size_bytes)


def _framed(batch: bytes) -> bytes:
    return _header.pack(len(batch), zlib.crc32(batch)) + batch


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
