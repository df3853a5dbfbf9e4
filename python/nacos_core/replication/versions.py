"""Versions of the replicated commands, and the part of the state that records them (docs/reference/upgrading.md).

Two numbers protect a cluster of mixed versions:

- The **cluster version** is the lowest version of all members, stopped ones included. A command that needs more is
  refused before it reaches the log. It falls again if a member goes back to an older program.
- The **used version** is the highest that an entry of the log has declared. It never falls. Older programs can neither
  connect to the members nor open their snapshots, because they would skip commands.

From ``FIRST_EXPLICIT_VERSION`` on, the operator raises the used version by finishing the upgrade, and commands wait for
that. A cluster that such a version has founded needs no such step. The commands of 0.2.0 need none either: they enter
the log as they are, and a mark follows the first one that has changed something.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Final

import msgspec

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.domain.releases import FIRST_EXPLICIT_VERSION, FIRST_TRACKED_VERSION, RELEASES
from nacos_core.errors import ApplyFailed, CommandRefused

VERSION: Final = len(RELEASES) - 1
"""The version of this program."""


SNAPSHOT_VERSION: Final = 2
"""The format of the state that 0.1.0 reads. A state that needs a later version has that version plus one."""

FINISH_COMMAND: Final = "nacos-core cluster finish-upgrade"

_encode: Final = msgspec.msgpack.Encoder().encode

_RECORD_PREFIX: Final = b"\x94" + b"".join(map(_encode, ("lock.expire", 0, "cluster.versions")))
"""Start of a record. Older programs read it as "delete no expired locks" and ignore the rest, so going back works."""

_USE_PREFIX: Final = b"\x93" + _encode("cluster.use")
"""Start of a command that is wrapped together with the version that it needs."""

_NOTHING: Final = _encode(("lock.expire", 0))
"""The command in a mark. 0.2.0 expects one there."""

_decode_record: Final = msgspec.msgpack.Decoder(tuple[str, int, str, dict[str, int]]).decode
_decode_use: Final = msgspec.msgpack.Decoder(tuple[str, int, msgspec.Raw]).decode


class MembersTooOld(CommandRefused):
    """A command needs a version that some members may lack. Nothing was written. The message names them."""


class UpgradeUnfinished(MembersTooOld):
    """A command waits for the step that finishes the upgrade, so members may still go back. Nothing was written."""


def encode_record(versions: Mapping[str, int]) -> bytes:
    """Return the log entry that records the version of each member, by node id."""
    return _RECORD_PREFIX + _encode(dict(sorted(versions.items())))


def encode_mark(needed: int) -> bytes:
    """Return the log entry that only raises the used version."""
    return _USE_PREFIX + _encode(needed) + _NOTHING


def unwrap_entry(entry: msgspec.Raw) -> msgspec.Raw:
    """Return the command in a log entry of ``admit``. This raises the ``DECODING_ERRORS``."""
    return _decode_use(entry)[2] if memoryview(entry)[: len(_USE_PREFIX)] == _USE_PREFIX else entry


def find_older(members: Mapping[str, int | None], needed: int) -> list[str]:
    """Return the addresses of the members that are not known to have a version."""
    return sorted(address for address, version in members.items() if (version or 0) < needed)


def admit(command: bytes, needed: int, used: int, members: Mapping[str, int | None]) -> bytes:
    """Return the log entry for an encoded command that needs the version ``needed``, which the cluster allows.

    Args:
        used: the used version.
        members: the version of each member by its address; None if it is unknown.

    Raises:
        MembersTooOld: not all members are known to have that version.
    """
    if needed <= used:
        return command
    if older := find_older(members, needed):
        raise MembersTooOld(
            f"this change needs version {RELEASES[needed]} or later on all members, also on stopped ones: "
            f"upgrade and start {', '.join(older)}, or remove them from the cluster"
        )
    return command if needed < FIRST_EXPLICIT_VERSION else _USE_PREFIX + _encode(needed) + command


def explain_unfinished(needed: int, older: Sequence[str] = ()) -> str:
    """Return why the commands of a version wait, with the remedy. ``older``: the members that lack it."""
    first = f"upgrade and start {', '.join(older)}, then" if older else "when all members have it,"
    return (
        f"the upgrade to {RELEASES[needed]} is not finished: {first} run `{FINISH_COMMAND}`. "
        "That ends the way back to earlier versions"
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
        recorded: the last known version of each member, by node id. Snapshots of 0.1.0 lack it, so members may differ
            in it for a moment, and no outcome of a command may depend on it.
        used: the used version; 0 until a command of ``FIRST_TRACKED_VERSION`` or later was used.
        needed: the version that the data needs. It exceeds ``used`` from the first change of 0.2.0 until its mark.
            Members of 0.2.0 lack it, so no outcome may depend on it either.
    """

    saved_type = SavedVersions

    def __init__(self) -> None:
        self.recorded: Mapping[str, int] = {}
        self.used = self.needed = 0
        self._observers: list[Callable[[], None]] = []

    def when_changed(self, observer: Callable[[], None]) -> None:
        """Call ``observer`` after each change."""
        self._observers.append(observer)

    def allows(self, version: int, founding_version: int) -> bool:
        """Return whether the commands of a version need no further step of the operator."""
        return version < FIRST_EXPLICIT_VERSION or version <= max(self.used, founding_version)

    def is_common(self, version: int, founding_version: int, member_versions: Iterable[int]) -> bool:
        """Return whether all members have a version, and none may go back.

        That holds once the log has used it. A cluster that this version has founded needs only its members to have it.
        """
        if self.used >= version:
            return True
        return founding_version >= version and all(each >= version for each in member_versions)

    def note_change(self, version: int) -> None:
        """Record that a command of this version has changed the data."""
        if version >= FIRST_TRACKED_VERSION and version > self.needed:
            self.needed = version
            self._notify()

    def save(self) -> SavedVersions:
        """See ``snapshot.Stored``."""
        return SavedVersions(dict(self.recorded), self.used, max(SNAPSHOT_VERSION, self.needed + 1))

    def restore(self, saved: SavedVersions) -> None:
        """See ``snapshot.Stored``."""
        self.recorded, self.used = saved.member_versions, saved.used_version
        self.needed = saved.version - 1 if saved.version > SNAPSHOT_VERSION else 0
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
        self.used, self.needed = max(self.used, needed), max(self.needed, needed)
        self._notify()
        return None if bytes(command) == _NOTHING else command

    def _notify(self) -> None:
        for observer in self._observers:
            observer()
