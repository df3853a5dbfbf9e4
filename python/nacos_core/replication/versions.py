"""Versions of the replicated commands, and the part of the state that records them (docs/reference/upgrading.md).

The **used version** selects the rules of the log. It is the highest version that an entry has declared, and never
falls. Older programs can neither connect to the members nor open their data, because they would skip commands.

A new cluster starts at the version of its founders, and older data at ``OLDEST_VERSION``. From there the operator
raises the used version by finishing the upgrade. That needs the version on all members, so the log records theirs.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import Final

import msgspec

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.common.wording import Message, action
from nacos_core.domain.releases import RELEASES
from nacos_core.errors import ApplyFailed, CommandRefused

VERSION: Final = len(RELEASES) - 1
"""The version of this program."""


SNAPSHOT_VERSION: Final = 2
"""The format of the state that 0.1.0 reads. A state that needs a later version has that version plus one."""


_encode: Final = msgspec.msgpack.Encoder().encode

_RECORD_PREFIX: Final = b"\x94" + b"".join(map(_encode, ("lock.expire", 0, "cluster.versions")))
"""Start of a record. It has the form of the command "delete no expired locks"."""

_USE_PREFIX: Final = b"\x93" + _encode("cluster.use")
"""Start of a command that is wrapped together with the version that it needs."""

_NOTHING: Final = _encode(("lock.expire", 0))
"""The command in a mark that only raises the used version."""

_decode_record: Final = msgspec.msgpack.Decoder(tuple[str, int, str, dict[str, int]]).decode
_decode_use: Final = msgspec.msgpack.Decoder(tuple[str, int, msgspec.Raw]).decode


class MembersTooOld(CommandRefused):
    """A command needs a version that some members may lack. Nothing was written. The message names them."""


class UpgradeUnfinished(MembersTooOld):
    """A command waits for the step that finishes the upgrade, so members may still go back. Nothing was written."""


def encode_record(versions: Mapping[str, int]) -> bytes:
    """Return the log entry that records the version of each member, by node id."""
    return _RECORD_PREFIX + _encode(dict(sorted(versions.items())))


def encode_mark(needed: int, command: bytes = _NOTHING) -> bytes:
    """Return the log entry that raises the used version, and then applies an encoded command."""
    return _USE_PREFIX + _encode(needed) + command


def unwrap_entry(entry: msgspec.Raw) -> msgspec.Raw:
    """Return the command in a log entry of ``encode_mark``. This raises the ``DECODING_ERRORS``."""
    return _decode_use(entry)[2] if memoryview(entry)[: len(_USE_PREFIX)] == _USE_PREFIX else entry


def find_older(members: Mapping[str, int | None], needed: int) -> list[str]:
    """Return the addresses of the members that are not known to have a version."""
    return sorted(address for address, version in members.items() if (version or 0) < needed)


def check_members(members: Mapping[str, int | None], needed: int) -> None:
    """Raise MembersTooOld unless all members, by their addresses, are known to have a version."""
    if older := find_older(members, needed):
        raise MembersTooOld(
            f"this change needs version {RELEASES[needed]} or later on all members, also on stopped ones: "
            f"upgrade and start {', '.join(older)}, or remove them from the cluster"
        )


def explain_unfinished(older: Sequence[str] = ()) -> Message:
    """Return why the commands of this version wait, with the remedy. ``older``: the members that lack it."""
    first = f"upgrade and start {', '.join(older)}, then" if older else "when all members have it,"
    return (
        t"the upgrade to {RELEASES[VERSION]} is not finished: {first} run {action('cluster finish-upgrade')}. "
        t"That ends the way back to earlier versions"
    )


def explain_too_old(used: int) -> str:
    """Return why this program cannot work with data of a newer version."""
    return (
        f"the cluster has used a command of cluster version {used}, and this program ({RELEASES[VERSION]}) has only "
        f"version {VERSION}: upgrade it, or restore a backup from before the upgrade"
    )


class SavedVersions(msgspec.Struct, frozen=True):
    """The versions in a snapshot."""

    member_versions: dict[str, int] = {}
    used_version: int = 0
    version: int = SNAPSHOT_VERSION
    """Every program reads this first, and refuses a state that is too new for it."""


class VersionState:
    """The versions as the log defines them.

    Attributes:
        recorded: the last known version of each member, by node id. Members may differ in it for a moment, so no
            outcome of a command may depend on it.
        used: the used version.
    """

    saved_type = SavedVersions

    def __init__(self) -> None:
        self.recorded: Mapping[str, int] = {}
        self.used = 0
        self._observers: list[Callable[[], None]] = []

    def when_changed(self, observer: Callable[[], None]) -> None:
        """Call ``observer`` after each change."""
        self._observers.append(observer)

    def save(self) -> SavedVersions:
        """See ``snapshot.Stored``."""
        return SavedVersions(dict(self.recorded), self.used, max(SNAPSHOT_VERSION, self.used + 1))

    def restore(self, saved: SavedVersions) -> None:
        """See ``snapshot.Stored``."""
        self.recorded, self.used = saved.member_versions, saved.used_version
        self._notify()

    def apply(self, entry: bytes | msgspec.Raw) -> bytes | msgspec.Raw | None:
        """Apply the version information of an entry. Return the command in it, or None if it contains none.

        Raises:
            ApplyFailed: the command needs a newer program.
        """
        start = bytes(memoryview(entry)[: len(_RECORD_PREFIX)])
        try:
            if start == _RECORD_PREFIX:
                self.recorded = _decode_record(entry)[-1]
                self._notify()
                return None
            if not start.startswith(_USE_PREFIX):
                return entry
            _, needed, command = _decode_use(entry)
        except DECODING_ERRORS:
            return entry  # no program has written this: the caller reports it as an unknown command
        if needed > VERSION:
            raise ApplyFailed(explain_too_old(needed))
        self.used = max(self.used, needed)
        self._notify()
        return None if bytes(command) == _NOTHING else command

    def _notify(self) -> None:
        for observer in self._observers:
            observer()
