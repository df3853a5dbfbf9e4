"""Output actions of a Raft server.

The caller executes them in order; ``Send`` names the log ticket that it must wait for.

The machine writes to its log directly, which only changes memory. ``LogSynced`` reports later what is durable.
"""

from typing import TypeAlias

import msgspec

from nacos_core.consensus.raft.configuration import Configuration
from nacos_core.consensus.raft.messages import Message
from nacos_core.consensus.raft.state import Role


class Send(msgspec.Struct, frozen=True):
    """Send a message once the log's operations up to ``after_ticket`` are durable. The message may be lost."""

    to: str
    message: Message
    after_ticket: int = 0


class Committed(msgspec.Struct, frozen=True):
    """Entries up to ``index`` are committed: apply those not applied yet."""

    index: int


class RoleChanged(msgspec.Struct, frozen=True):
    """This server changed its role, or follows another leader."""

    role: Role
    term: int
    leader_id: str


class ProposalRefused(msgspec.Struct, frozen=True):
    """The last proposal was not appended: this server does not lead, or transfers its leadership."""


class ReadIndexResult(msgspec.Struct, frozen=True):
    """The read may be served once ``index`` is applied; None: it could not be confirmed, retry it."""

    read_id: int
    index: int | None


class ChangeResult(msgspec.Struct, frozen=True):
    """A membership change was appended at ``index``, or refused with the reason ``refusal``."""

    change_id: int
    index: int
    refusal: str = ""


class ConfigurationChanged(msgspec.Struct, frozen=True):
    """This configuration is in force from now on, committed or not."""

    index: int
    configuration: Configuration


class SendSnapshot(msgspec.Struct, frozen=True):
    """Send the piece at ``offset`` of the log's snapshot. Offset 0 starts with the newest snapshot."""

    to: str
    term: int
    offset: int


class SnapshotWanted(msgspec.Struct, frozen=True):
    """Take a snapshot once ``index`` is applied: a follower needs it. This is repeated until there is one."""

    index: int


class EntriesUnreadable(msgspec.Struct, frozen=True):
    """Committed entries from ``index`` on are damaged on the disk: replace them by a snapshot."""

    index: int
    cause: str


class Transferring(msgspec.Struct, frozen=True):
    """A long message is under way, so writes take longer without being lost."""


class KeepSnapshotPiece(msgspec.Struct, frozen=True):
    """Store a piece of the snapshot that a leader sends; ``offset`` 0 discards the earlier pieces."""

    offset: int
    data: bytes


class InstallKeptSnapshot(msgspec.Struct, frozen=True):
    """The snapshot is complete: make it durable, restore it, then report ``SnapshotInstalled``."""

    index: int
    term: int


class TookOver(msgspec.Struct, frozen=True):
    """Save the whole log as the snapshot that begins the era of ``term``, then report ``SnapshotInstalled``."""

    term: int
    supporter_ids: tuple[str, ...]


class Removed(msgspec.Struct, frozen=True):
    """This server was removed from the cluster."""


Effect: TypeAlias = (
    Send
    | Committed
    | RoleChanged
    | ProposalRefused
    | ReadIndexResult
    | ChangeResult
    | ConfigurationChanged
    | SendSnapshot
    | SnapshotWanted
    | EntriesUnreadable
    | Transferring
    | KeepSnapshotPiece
    | InstallKeptSnapshot
    | TookOver
    | Removed
)
