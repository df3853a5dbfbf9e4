"""Cluster membership: members, their addresses and their voting rights. A configuration is replicated as a log entry.

One voter changes at a time (the thesis, section 4.1), so that every majority before the change shares a server with
every majority after it. Learners and addresses do not affect majorities and may change in the same step.
"""

from collections.abc import Collection
from typing import Final, Literal, TypeAlias

import msgspec

from nacos_core.errors import DECODING_ERRORS

CONFIGURATION_BYTE: Final = 0xC1
"""First byte of a configuration entry. msgpack never uses this byte, so no command begins with it."""

Part: TypeAlias = Literal["voter", "learner", "joining"]
"""A learner only receives entries. A joining member becomes a voter once it has caught up."""


class Member(msgspec.Struct, frozen=True, array_like=True):
    """A member of the cluster. ``node_id`` never changes; ``address`` is the current ``host:port`` for HTTP."""

    node_id: str
    address: str
    peer_port: int
    part: Part = "voter"


class AddMember(msgspec.Struct, frozen=True, array_like=True, tag="add"):
    """Add a member without a vote. It replaces a dead member at the same address."""

    member: Member


class PromoteMember(msgspec.Struct, frozen=True, array_like=True, tag="promote"):
    """Make a member a voter."""

    node_id: str


class EnrolMember(msgspec.Struct, frozen=True, array_like=True, tag="enrol"):
    """Make a learner a voter as soon as it has caught up."""

    node_id: str


class RemoveMember(msgspec.Struct, frozen=True, array_like=True, tag="remove"):
    """Remove a member permanently."""

    node_id: str


class MoveMember(msgspec.Struct, frozen=True, array_like=True, tag="move"):
    """Change the address of a member."""

    node_id: str
    address: str
    peer_port: int
    swaps: bool = False
    """Whether a member that has left this address gets the old one, until it reports its own. Without that, members
    that have exchanged their addresses would wait for each other."""


class ResumeCopy(msgspec.Struct, frozen=True, array_like=True, tag="resume"):
    """End the pause of a restored cluster. Members before 0.3.0 must not get this request."""


MemberChange: TypeAlias = AddMember | EnrolMember | PromoteMember | RemoveMember | MoveMember | ResumeCopy


class MetadataChangeError(Exception):
    """An invalid membership change; the message gives the reason."""


class Configuration(msgspec.Struct, frozen=True, array_like=True):
    """The members, sorted by id. Created by ``make`` and ``changed``."""

    cluster_id: str
    members: tuple[Member, ...]
    founding_version: int = 0
    """The cluster version that all founders had; 0 before 0.3.0. Its commands need no step that finishes an upgrade."""
    is_paused_copy: bool = False
    """The cluster was restored from a backup, and nobody has allowed it to act in place of the original yet."""

    @staticmethod
    def make(cluster_id: str, members: "list[Member]", founding_version: int = 0) -> "Configuration":
        """Return a configuration with sorted members, so that equal configurations compare equal."""
        return Configuration(cluster_id, tuple(sorted(members, key=lambda member: member.node_id)), founding_version)

    @property
    def voters(self) -> tuple[str, ...]:
        """Ids of the members that count for majorities."""
        return tuple(member.node_id for member in self.members if member.part == "voter")

    @property
    def node_ids(self) -> tuple[str, ...]:
        """Ids of all members."""
        return tuple(member.node_id for member in self.members)

    def find(self, node_id: str) -> Member | None:
        """Return the member with this id."""
        return next((member for member in self.members if member.node_id == node_id), None)

    def list_others(self, own_address: str) -> tuple[str, ...]:
        """Return the members at other addresses, in the format of ``--cluster``."""
        others = (each for each in self.members if each.address != own_address and each.peer_port)
        return tuple(f"{each.address}@{each.peer_port}" for each in others)

    def has_at(self, node_id: str, address: str, peer_port: int) -> bool:
        """Return whether this node is a member and its peers know this address and port."""
        member = self.find(node_id)
        return member is not None and (member.address, member.peer_port) == (address, peer_port)

    def at(self, address: str) -> Member | None:
        """Return the member with this address."""
        return next((member for member in self.members if member.address == address), None)

    def changed(self, change: MemberChange, live: Collection[str] | None = None) -> "Configuration":
        """Return the configuration after ``change``, which adds or removes at most one vote.

        Args:
            live: ids of the members that can confirm entries now. None: they are not checked.

        Raises:
            MetadataChangeError: the change is invalid, or the new voters have no live majority.
        """
        former = self.at(change.member.address) if isinstance(change, AddMember) else None
        after = self._after(change)
        if live is not None and former is not None and former.node_id in live:
            raise MetadataChangeError(
                f"{former.address} is the address of a running member: give the new node its own with --advertise"
            )
        if live is not None and after.voters != self.voters:
            after._check_majority(live)
        return after

    def _check_majority(self, live: Collection[str]) -> None:
        voters = [member for member in self.members if member.part == "voter"]
        silent = [member.address for member in voters if member.node_id not in live]
        if 2 * len(silent) >= len(voters):
            raise MetadataChangeError(
                f"this change would stop all writes: only {len(voters) - len(silent)} of {len(voters)} voters would "
                f"be available, which is no majority. First start or repair {', '.join(silent)}, or run "
                f"`nacos-core cluster remove {silent[0]}` if that member is gone for good"
            )

    def _after(self, change: MemberChange) -> "Configuration":
        match change:
            case AddMember(member):
                return self._added(member)
            case EnrolMember(node_id):
                if self._existing(node_id).part == "voter":
                    raise MetadataChangeError(f"node {node_id} is a voter already")
                return self._replaced(msgspec.structs.replace(self._existing(node_id), part="joining"))
            case PromoteMember(node_id):
                return self._replaced(msgspec.structs.replace(self._existing(node_id), part="voter"))
            case RemoveMember(node_id):
                self._existing(node_id)
                return self._without_voter(node_id)
            case MoveMember():
                return self._moved(change)
            case ResumeCopy():
                return msgspec.structs.replace(self, is_paused_copy=False)

    def encode(self) -> bytes:
        """Return the configuration as a log entry."""
        return bytes((CONFIGURATION_BYTE,)) + msgspec.msgpack.encode(self)

    @staticmethod
    def decode(payload: bytes) -> "Configuration":
        """Decode a log entry. Raise ValueError if it is invalid or contains no voters."""
        try:
            configuration = _DECODER.decode(memoryview(payload)[1:])
        except DECODING_ERRORS as error:
            raise ValueError(f"invalid configuration: {error}") from None
        if not configuration.voters:
            raise ValueError("a configuration has no voters")
        return configuration

    def _added(self, member: Member) -> "Configuration":
        if member.part == "voter":
            raise MetadataChangeError("a new member must not be a voter; it is promoted once it has caught up")
        if self.find(member.node_id) is not None:
            raise MetadataChangeError(f"node {member.node_id} is a member already")
        stale = self.at(member.address)
        rest = self if stale is None else self._without_voter(stale.node_id)
        return self._with([*rest.members, member])

    def _without_voter(self, node_id: str) -> "Configuration":
        if self.voters == (node_id,):
            raise MetadataChangeError(f"node {node_id} is the only voter")
        kept = [member for member in self.members if member.node_id != node_id]
        return self._with(kept)

    def _replaced(self, member: Member) -> "Configuration":
        kept = [other for other in self.members if other.node_id != member.node_id]
        return self._with([*kept, member])

    def _with(self, members: list[Member]) -> "Configuration":
        return msgspec.structs.replace(self, members=Configuration.make(self.cluster_id, members).members)

    def _existing(self, node_id: str) -> Member:
        member = self.find(node_id)
        if member is None:
            raise MetadataChangeError(f"there is no node {node_id} (members: {', '.join(self.node_ids)})")
        return member

    def _moved(self, move: MoveMember) -> "Configuration":
        member, other = self._existing(move.node_id), self.at(move.address)
        moved = self._replaced(msgspec.structs.replace(member, address=move.address, peer_port=move.peer_port))
        if other is None or other is member:
            return moved
        if not move.swaps:
            raise MetadataChangeError(f"{move.address} is the address of node {other.node_id}")
        return moved._replaced(msgspec.structs.replace(other, address=member.address, peer_port=member.peer_port))


_DECODER: Final = msgspec.msgpack.Decoder(Configuration)
