"""The audit log of a node: JSON lines in files of limited size and number.

Requests do not wait for the disk. A thread encodes and writes the entries of a short time together. When all files
are full, the two oldest are merged into one.
"""

import logging
import threading
from collections import deque
from collections.abc import Iterator
from contextlib import suppress
from typing import Final

import msgspec
import trio

from nacos_core import limits
from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.common.printable import escape_json
from nacos_core.features.audit.entries import AuditEntry, AuditQuery, time_of
from nacos_core.features.audit.thinning import AuditReach, thin
from nacos_core.replication.retention import find_start
from nacos_core.system.clock import WallClock
from nacos_core.system.services import ThreadRunner
from nacos_core.system.storage import Storage
from nacos_core.system.troubles import Trouble

AUDIT_FILE_BYTES: Final = 8 * 1024 * 1024
"""Maximum size of one file of the audit log, except for the lines of one batch."""
AUDIT_FILES_COUNT: Final = 8
AUDIT_DELAY_SECONDS: Final = 0.2
"""Entries of this time are written together."""
AUDIT_RETRY_SECONDS: Final = 5.0
AUDIT_WAITING_COUNT_MAX: Final = 50_000
"""Entries that wait for the disk. Further ones are dropped and counted."""


AUDIT_FILE: Final = "audit.jsonl"

_logger = logging.getLogger(__name__)
_encode: Final = msgspec.json.Encoder().encode_lines
_decode: Final = msgspec.json.Decoder(AuditEntry).decode


class AuditLog:
    """Audit log of one node."""

    def __init__(
        self,
        *,
        storage: Storage,
        wall_clock: WallClock,
        run_in_thread: ThreadRunner,
        days: int = limits.HISTORY_DAYS,
        name: str = "audit",
    ) -> None:
        self._name, self._reach_file = name, f"reach-of-{name}.json"
        self._days = days
        self._storage = storage
        self._wall_clock = wall_clock
        self._run_in_thread = run_in_thread
        self._pending: deque[AuditEntry] = deque()
        """Appended by the event loop, and emptied by a thread."""
        self._has_work = trio.Event()
        self._writing = threading.Lock()
        self._size_bytes: int | None = None
        """Size of the current file; None: not known yet."""
        self._is_closed = False
        self._last_id = 0
        self.lost_count = 0
        """Number of entries that were dropped because the disk did not take them."""
        self.reach = self._read_reach()

    def troubles(self) -> list[Trouble]:
        """Return the warning, if the entries of the retention time nearly fill the files."""
        if self.reach.crowded_ms <= find_start(self._wall_clock(), self._days):
            return []
        text = (
            "the audit log is nearly full, and then the heaviest writers lose entries before the retention time ends: "
            f"send {AUDIT_FILE} to a log collector, or lower --config-history-days"
        )
        return [Trouble("audit_short", text)]

    def next_id(self) -> int:
        """Return a number for an entry that is made now. It is higher than all earlier ones of this node."""
        self._last_id = max(self._last_id + 1, self._wall_clock() * 1000)
        return self._last_id

    def add(self, entry: AuditEntry) -> None:
        """Write an entry soon. Drop it if too many are waiting."""
        if len(self._pending) >= AUDIT_WAITING_COUNT_MAX:
            self.lost_count += 1
            return
        self._pending.append(entry)
        if not self._has_work.is_set():
            self._has_work.set()

    async def run(self) -> None:
        """Write until cancelled."""
        while True:
            await self._has_work.wait()
            await trio.sleep(AUDIT_DELAY_SECONDS)
            self._has_work = trio.Event()
            try:
                await self._run_in_thread(self._write, abandon_on_cancel=True)
            except OSError as error:
                text = "cannot write the audit log in %s: %s; %s entries are waiting, %s are lost"
                _logger.warning(text, self._storage.place, error.strerror, len(self._pending), self.lost_count)
                await trio.sleep(AUDIT_RETRY_SECONDS)
                self._has_work.set()

    def close(self) -> None:
        """Write the last entries at a clean stop. Nothing is written afterwards."""
        try:
            self._write()
        except OSError as error:
            _logger.warning("cannot write the last %s audit entries: %s", len(self._pending), error.strerror)
        with self._writing:
            self._is_closed = True

    def abandon(self) -> None:
        """Write nothing from now on, as if the process had been killed."""
        with self._writing:
            self._is_closed = True

    async def find(self, query: AuditQuery) -> list[AuditEntry]:
        """Return the entries of this node that a search finds, the newest first."""
        return await self._run_in_thread(self._find, query)

    def _write(self) -> None:
        with self._writing:
            if self._is_closed:
                return
            entries = []
            with suppress(IndexError):
                while True:
                    entries.append(self._pending.popleft())
            if not entries:
                return
            try:
                self._append(
                    _to_lines([msgspec.structs.replace(each, time=each.time or time_of(each.id)) for each in entries])
                )
            except OSError:
                self._pending.extendleft(reversed(entries))
                self._size_bytes = None  # a part of the lines may be in the file
                raise

    def _append(self, lines: bytes) -> None:
        if self._size_bytes is None:
            content = self._read(0)
            self._size_bytes = len(content)
            if content and not content.endswith(b"\n"):
                lines = b"\n" + lines  # after a crash or a full disk, the last line may be incomplete
        if self._size_bytes and self._size_bytes + len(lines) > AUDIT_FILE_BYTES:
            self._rotate()
        self._storage.append(self._name_file(0), lines)
        self._size_bytes += len(lines)

    def _rotate(self) -> None:
        """Rename each file to the next number. The oldest one takes in its neighbour."""
        last = AUDIT_FILES_COUNT - 1
        if oldest := self._read(last):
            since_ms = find_start(self._wall_clock(), self._days)
            kept, self.reach = thin((oldest, self._read(last - 1)), AUDIT_FILE_BYTES, since_ms, self.reach)
            self._storage.replace(self._reach_file, msgspec.json.encode(self.reach))
            self._storage.replace(self._name_file(last), kept)
        for number in reversed(range(last - 1 if oldest else last)):
            with suppress(FileNotFoundError):
                self._storage.rename(self._name_file(number), self._name_file(number + 1))
        self._size_bytes = 0

    def _read_reach(self) -> AuditReach:
        with suppress(OSError, *DECODING_ERRORS):
            return msgspec.json.decode(self._storage.read(self._reach_file), type=AuditReach)
        with suppress(OSError, *DECODING_ERRORS):  # earlier versions have deleted whole files
            return AuditReach(_decode(self._read(AUDIT_FILES_COUNT - 1).partition(b"\n")[0]).id // 1000)
        return AuditReach()

    def _find(self, query: AuditQuery) -> list[AuditEntry]:
        with suppress(OSError):  # those that wait are missing then
            self._write()
        found: list[AuditEntry] = []
        for entry in self._read_all(query.find_needle()):
            if query.matches(entry):
                found.append(entry)
                if len(found) >= query.count:
                    break
        return found

    def _read_all(self, needle: bytes) -> Iterator[AuditEntry]:
        """Yield the entries whose lines contain these bytes, the newest first."""
        for number in range(AUDIT_FILES_COUNT):
            with self._writing:  # so that no file is renamed before it is read
                content = self._read(number)
            end = len(content)
            while (found := content.rfind(needle, 0, end)) >= 0:
                end = content.rfind(b"\n", 0, found) + 1
                line = content[end : content.find(b"\n", found) + 1 or None]
                with suppress(*DECODING_ERRORS):  # an incomplete line
                    yield _decode(line)

    def _name_file(self, number: int) -> str:
        return f"{self._name}.{number}.jsonl" if number else f"{self._name}.jsonl"

    def _read(self, number: int) -> bytes:
        try:
            return self._storage.read(self._name_file(number))
        except FileNotFoundError:
            return b""


def _to_lines(entries: list[AuditEntry]) -> bytes:
    """Return one line for each entry, also for programs that take U+2028 or U+0085 for the end of a line."""
    lines = _encode(entries)
    return lines if lines.isascii() else escape_json(lines.decode()).encode()


class AttemptLog(AuditLog):
    """The files for logins and refusals."""
