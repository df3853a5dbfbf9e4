"""Log entries that have stopped this node, because a panic damaged the stores while it applied them.

The entry is still in the log after a restart, so it could stop every member again and again. A node therefore tries it
once more, apart from its neighbours. If that stops the node too, the next start treats it as a failed command.
"""

import logging
from collections.abc import Callable
from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core._core import __version__
from nacos_core.common.decoding import DECODING_ERRORS

if TYPE_CHECKING:
    from nacos_core.system.storage import Storage

_logger = logging.getLogger(__name__)

FATAL_ENTRIES_FILE: Final = "fatal-entries.json"


class FatalRecord(msgspec.Struct, frozen=True):
    """A node's record of such entries."""

    program: str = ""
    """The release that they have stopped. Another one tries them again."""
    suspects: tuple[int, int] = (0, 0)
    """First and last index of the entries that the node was applying when it stopped."""
    skipped: tuple[int, ...] = ()


class FatalEntries:
    """The record of one node. ``save`` makes a changed record durable."""

    def __init__(self, record: FatalRecord, save: Callable[[FatalRecord], None]) -> None:
        self.record = record
        self._save = save

    def has_any_from(self, index: int) -> bool:
        """Return whether this or a later entry has stopped the node, so that entries must be applied one by one."""
        return index <= max((self.record.suspects[1], *self.record.skipped))

    def note(self, first: int, last: int) -> None:
        """Record that the node stops at one of these entries."""
        record = self.record
        if first == last and record.suspects[0] <= first <= record.suspects[1]:
            self._save(msgspec.structs.replace(record, skipped=(*record.skipped, first)))
        else:
            self._save(msgspec.structs.replace(record, suspects=(first, last)))


def load_fatal_entries(storage: Storage) -> FatalEntries:
    """Return the record in the storage of a node."""
    try:
        record = msgspec.json.decode(storage.read(FATAL_ENTRIES_FILE), type=FatalRecord)
    except FileNotFoundError:
        record = FatalRecord()
    except (OSError, *DECODING_ERRORS) as error:
        _logger.warning("ignoring %s, so all entries are tried again: %s", storage.place / FATAL_ENTRIES_FILE, error)
        record = FatalRecord()
    return FatalEntries(
        record if record.program == __version__ else FatalRecord(__version__),
        lambda changed: storage.replace(FATAL_ENTRIES_FILE, msgspec.json.encode(changed)),
    )
