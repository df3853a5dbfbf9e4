"""Input events of a Raft server."""

from collections.abc import Sequence
from typing import TypeAlias

import msgspec

from nacos_core.consensus.raft.configuration import Configuration, MemberChange
from nacos_core.consensus.raft.messages import Message


class Started(msgspec.Struct, frozen=True):
    """The log has been read; the server may take part in the cluster."""


class Bootstrapped(msgspec.Struct, frozen=True):
    """Create the cluster with this first configuration. Each of its members appends it on its own."""

    configuration: Configuration


class Tick(msgspec.Struct, frozen=True):
    """``Machine.deadline`` has been reached."""


class Received(msgspec.Struct, frozen=True):
    """A message from another server."""

    sender_id: str
    message: Message


class Receiving(msgspec.Struct, frozen=True):
    """Bytes of a long message are arriving from another server. Its other messages wait behind it."""

    sender_id: str


class RepairRequested(msgspec.Struct, frozen=True):
    """The applied state is wrong: replace it by a snapshot that ends at ``index`` or later. 0 cancels the repair."""

    index: int


class LogSynced(msgspec.Struct, frozen=True):
    """The log's entries up to ``index`` and its operations up to ``ticket`` are durable on this server."""

    index: int
    ticket: int


class Proposed(msgspec.Struct, frozen=True):
    """Clients propose these entries, in this order."""

    payloads: Sequence[bytes]


class ReadRequested(msgspec.Struct, frozen=True):
    """A client needs a linearizable read: of everything that is committed now."""

    read_ids: Sequence[int]


class ChangeRequested(msgspec.Struct, frozen=True):
    """An operator requests a membership change. ``ChangeResult`` reports the result with the same ``change_id``."""

    change_id: int
    change: MemberChange


class TransferRequested(msgspec.Struct, frozen=True):
    """Transfer the leadership to another voter; "" lets the machine choose one."""

    target_id: str


class TakeoverRequested(msgspec.Struct, frozen=True):
    """An operator orders this server to campaign for ``term``, which begins an era, among these members."""

    term: int
    electorate: tuple[str, ...]


class Withdrawn(msgspec.Struct, frozen=True):
    """Take no part in the cluster any more; see ``State.has_other_history``."""


class SnapshotInstalled(msgspec.Struct, frozen=True):
    """The snapshot of ``InstallKeptSnapshot`` or ``TookOver`` is durable, and the state machine has its state."""

    index: int
    term: int
    configuration_payload: bytes


class PeerLost(msgspec.Struct, frozen=True):
    """The connection to a server was lost, possibly with messages that were already sent."""

    node_id: str


Event: TypeAlias = (
    Started
    | Bootstrapped
    | Tick
    | Received
    | Receiving
    | RepairRequested
    | LogSynced
    | Proposed
    | ReadRequested
    | ChangeRequested
    | TransferRequested
    | TakeoverRequested
    | Withdrawn
    | SnapshotInstalled
    | PeerLost
)
