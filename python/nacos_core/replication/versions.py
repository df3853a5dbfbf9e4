"""Versions of the replicated commands, and the part of the state that records them (docs/upgrading.md).

Two numbers protect a cluster of mixed versions:

- The **cluster version** is the lowest version of all members, stopped ones included. A command that needs more is
  refused before it reaches the log. It falls again if a member goes back to an older program.
- The **used version** is the highest that a command in the log has needed. It never falls. Older programs can neither
  connect to the members nor open their snapshots, because they would skip that command.
"""

from collections.abc import Callable, Mapping
from typing import Final

import msgspec

from nacos_core.errors import DECODING_ERRORS, ApplyFailed, CommandRefused

RELEASES: Final = ("the preview", "0.1.0", "0.2.0", "0.3.0")
"""The first release of each version. Add a release if it has a new command, or applies an old one differently."""

VERSION: Final = len(RELEASES) - 1
"""The version of this program."""

FIRST_TRACKED_VERSION: Final = 2
"""Programs before this version know nothing of versions, so the use of their commands cannot be marked in the log."""

_encode: Final = msgspec.msgpack.Encoder().encode

_RECORD_PREFIX: Final = b"\x94" + b"".join(map(_encode, ("lock.expire", 0, "cluster.versions")))
"""Start of a record. Older programs read it as "delete no expired locks" and ignore the rest, so going back works."""

_USE_PREFIX: Final = b"\x93" + _encode("cluster.use")
"""Start of a command that is wrapped together with the version that it needs."""

_decode_record: Final = msgspec.msgpack.Decoder(tuple[str, int, str, dict[str, int]]).decode
_decode_use: Final = msgspec.msgpack.Decoder(tuple[str, int, msgspec.Raw]).decode


class MembersTooOld(CommandRefused):
    """A command needs a version that some members may lack. Nothing was written. The message names them."""


def encode_record(versions: Mapping[str, int]) -> bytes:
    """Return the log entry that records the version of each member, by node id."""
    return _RECORD_PREFIX + _encode(dict(sorted(versions.items())))


def admit(command: bytes, needed: int, used: int, members: Mapping[str, int | None]) -> bytes:
    """Return the log entry for an encoded command that needs the version ``needed``.

    Args:
        used: the used version.
        members: the version of each member by its address; None if it is unknown.

    Raises:
        MembersTooOld: not all members are known to have that version.
    """
    if needed <= used:
        return command
    if older := sorted(address for address, version in members.items() if (version or 0) < needed):
        raise MembersTooOld(
            f"this change needs version {RELEASES[needed]} or later on all members, also on stopped ones: "
            f"upgrade and start {', '.join(older)}, or remove them from the cluster"
        )
    return command if needed < FIRST_TRACKED_VERSION else _USE_PREFIX + _encode(needed) + command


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


class VersionState:
    """The versions as the log defines them.

    Attributes:
        recorded: the last known version of each member, by node id. Snapshots of 0.1.0 lack it, so members may differ
            in it for a moment, and no outcome of a command may depend on it.
        used: the used version; 0 until a command of ``FIRST_TRACKED_VERSION`` or later was used.
    """

    saved_type = SavedVersions

    def __init__(self) -> None:
        self.recorded: Mapping[str, int] = {}
        self.used = 0
        self.on_change: Callable[[], None] = lambda: None

    def save(self) -> SavedVersions:
        """See ``snapshot.Stored``."""
        return SavedVersions(dict(self.recorded), self.used)

    def restore(self, saved: SavedVersions) -> None:
        """See ``snapshot.Stored``."""
        self.recorded, self.used = saved.member_versions, saved.used_version
        self.on_change()

    def apply(self, entry: bytes | msgspec.Raw) -> bytes | msgspec.Raw | None:
        """Apply what an entry says about versions. Return the command in it, or None if it contains none.

        Raises:
            ApplyFailed: the command needs a newer program.
        """
        start = bytes(memoryview(entry)[: len(_RECORD_PREFIX)])
        try:
            if start == _RECORD_PREFIX:
                self.recorded = _decode_record(entry)[-1]
                self.on_change()
                return None
            if not start.startswith(_USE_PREFIX):
                return entry
            _, needed, command = _decode_use(entry)
        except DECODING_ERRORS:
            return entry  # no program has written this: the caller reports it as an unknown command
        if needed > VERSION:
            raise ApplyFailed(explain_too_old(needed))
        self.used = max(self.used, needed)
        self.on_change()
        return command
