"""Cluster membership: members, their addresses and their voting rights. A configuration is replicated as a log entry.

One voter changes at a time (the thesis, section 4.1), so that every majority before the change shares a server with
every majority after it. Learners and addresses do not affect majorities and may change in the same step.

The entry also stores the sites. The rules for them are in ``consensus/sites/placement.py``.
"""

from collections.abc import Collection
from typing import Final, Literal, TypeAlias

import msgspec
from msgspec.structs import replace

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.consensus.raft.eras import Takeover

CONFIGURATION_BYTE: Final = 0xC1
"""First byte of a configuration entry. msgpack never uses this byte, so no command begins with it."""

TAKEOVERS_COUNT_MAX: Final = 8
"""Forced promotions that a configuration remembers."""

Part: TypeAlias = Literal["voter", "learner", "joining"]
"""A learner only receives entries. A joining member becomes a voter once it has caught up."""


class Member(msgspec.Struct, frozen=True, array_like=True):
    """A member of the cluster. ``node_id`` never changes; ``address`` is the current ``host:port`` for HTTP."""

    node_id: str
    address: str
    peer_port: int
    part: Part = "voter"
    site: str = ""
    """Empty in a cluster without sites, and until a member of such a cluster has named its site."""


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
    """End the pause of a restored cluster."""


class PlaceMember(msgspec.Struct, frozen=True, array_like=True, tag="place"):
    """Name the site of a member that has none."""

    node_id: str
    site: str


class PromoteSite(msgspec.Struct, frozen=True, array_like=True, tag="promote-site"):
    """Make a site the primary. The leader then moves the votes there."""

    site: str


class DemoteMember(msgspec.Struct, frozen=True, array_like=True, tag="demote"):
    """Make a voter a learner."""

    node_id: str


type MemberChange = (
    AddMember
    | EnrolMember
    | PromoteMember
    | RemoveMember
    | MoveMember
    | ResumeCopy
    | PlaceMember
    | PromoteSite
    | DemoteMember
)


class MembershipChangeError(Exception):
    """An invalid membership change; the message gives the reason."""


class Configuration(msgspec.Struct, frozen=True, array_like=True):
    """The members, sorted by id. Created by ``make`` and ``changed``."""

    cluster_id: str
    members: tuple[Member, ...]
    founding_version: int = 0
    """The cluster version that all founders had; 0 in old data. The cluster starts at this used version."""
    is_paused_copy: bool = False
    """The cluster was restored from a backup, and nobody has allowed it to act in place of the original yet."""
    primary_site: str = ""
    """The site that has the votes, or is getting them. Empty: the cluster has no sites."""
    takeovers: tuple[Takeover, ...] = ()
    """The latest forced promotions that have led to this log, the oldest first."""
    replaced_ids: tuple[str, ...] = ()
    """The clusters from which this one was recovered. Their members yield when they return."""

    @staticmethod
    def make(cluster_id: str, members: list[Member], founding_version: int = 0) -> Configuration:
        """Return a first configuration. Its members are sorted, so that equal configurations compare equal."""
        primary_site = members[0].site if members else ""
        return Configuration(cluster_id, (), founding_version, primary_site=primary_site)._with(members)

    @property
    def voters(self) -> tuple[str, ...]:
        """Ids of the members that count for majorities."""
        return tuple(member.node_id for member in self.members if member.part == "voter")

    @property
    def node_ids(self) -> tuple[str, ...]:
        """Ids of all members."""
        return tuple(member.node_id for member in self.members)

    @property
    def sites(self) -> tuple[str, ...]:
        """The names of the sites, sorted."""
        return tuple(sorted({member.site for member in self.members if member.site}))

    @property
    def standby_site(self) -> str:
        """The site that is not the primary; empty if there is none."""
        return next((site for site in self.sites if site != self.primary_site), "")

    @property
    def has_eras(self) -> bool:
        """Whether a high term means a forced promotion. Without sites there is none."""
        return bool(self.primary_site)

    @property
    def is_moving_votes(self) -> bool:
        """Whether a planned promotion has not ended yet."""
        return any(member.part == "voter" and self.is_standby(member) for member in self.members)

    def is_standby(self, member: Member) -> bool:
        """Return whether a member belongs to the standby site."""
        return member.site not in ("", self.primary_site)

    def site_of(self, node_id: str) -> str:
        """Return the site of a node. It is the primary site for a node that has named none, or is no member."""
        member = self.find(node_id)
        return (member.site if member is not None else "") or self.primary_site

    def ids_in(self, site: str) -> tuple[str, ...]:
        """Return the ids of the members of a site. All members of a cluster without sites are in the site ""."""
        return tuple(member.node_id for member in self.members if (member.site or self.primary_site) == site)

    def find_far(self, node_id: str) -> frozenset[str]:
        """Return the ids of the members in another site than this node."""
        return frozenset(self.node_ids).difference(self.ids_in(self.site_of(node_id)))

    def find_local_quorum(self, node_id: str) -> tuple[str, ...]:
        """Return the members of which a node must reach a majority to count as connected to its site."""
        return self.ids_in(self.site_of(node_id)) if self.standby_site else self.voters

    def find(self, node_id: str) -> Member | None:
        """Return the member with this id."""
        return next((member for member in self.members if member.node_id == node_id), None)

    def require(self, node_id: str) -> Member:
        """Return the member with this id. Raise MembershipChangeError if there is none."""
        member = self.find(node_id)
        if member is None:
            raise MembershipChangeError(f"there is no node {node_id} (members: {', '.join(self.node_ids)})")
        return member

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

    def changed(self, change: MemberChange, live: Collection[str] | None = None) -> Configuration:
        """Return the configuration after ``change``, which adds or removes at most one vote.

        Args:
            live: ids of the members that can confirm entries now. None: they are not checked.

        Raises:
            MembershipChangeError: the change is invalid, or the new voters have no live majority.
        """
        former = self.at(change.member.address) if isinstance(change, AddMember) else None
        after = self._after(change)
        if live is not None and former is not None and former.node_id in live:
            raise MembershipChangeError(
                f"{former.address} is the address of a running member: "
                "give the new node its own with the setting `advertise`"
            )
        if live is not None and after.voters != self.voters:
            after._check_majority(live)
        return after

    def taken_over(self, takeover: Takeover) -> Configuration:
        """Return the configuration after a forced promotion: exactly the members of that site vote."""
        site = takeover.site
        members = [replace(each, part="voter" if each.site == site else "learner") for each in self.members]
        takeovers = (*self.takeovers, takeover)[-TAKEOVERS_COUNT_MAX:]
        return replace(self._with(members), primary_site=site, takeovers=takeovers)

    def _check_majority(self, live: Collection[str]) -> None:
        voters = [member for member in self.members if member.part == "voter"]
        silent = [member.address for member in voters if member.node_id not in live]
        if 2 * len(silent) >= len(voters):
            raise MembershipChangeError(
                f"this change would stop all writes: only {len(voters) - len(silent)} of {len(voters)} voters would "
                f"be available, which is no majority. First start or repair {', '.join(silent)}, or run "
                f"`nacos-core cluster remove {silent[0]}` if that member is gone for good"
            )

    def _after(self, change: MemberChange) -> Configuration:
        match change:
            case AddMember(member):
                return self._added(member)
            case EnrolMember(node_id):
                if self.require(node_id).part == "voter":
                    raise MembershipChangeError(f"node {node_id} is a voter already")
                return self._replaced(replace(self.require(node_id), part="joining"))
            case PromoteMember(node_id):
                return self._replaced(replace(self.require(node_id), part="voter"))
            case RemoveMember(node_id):
                self.require(node_id)
                return self._without_voter(node_id)
            case MoveMember():
                return self._moved(change)
            case ResumeCopy():
                return replace(self, is_paused_copy=False)
            case PlaceMember(node_id, site):
                placed = self._replaced(replace(self.require(node_id), site=site))
                return replace(placed, primary_site=self.primary_site or site)
            case PromoteSite(site):
                return self._promoted(site)
            case DemoteMember(node_id):
                if self.voters == (node_id,):
                    raise MembershipChangeError(f"node {node_id} must keep its vote")
                return self._replaced(replace(self.require(node_id), part="learner"))

    def encode(self) -> bytes:
        """Return the configuration as a log entry."""
        return bytes((CONFIGURATION_BYTE,)) + msgspec.msgpack.encode(self.to_data())

    def to_data(self) -> object:
        """Return the stored form. Without sites it is that of 0.3.0, whose founders append the same first entry."""
        if self.primary_site or self.replaced_ids:
            return self
        members = [(each.node_id, each.address, each.peer_port, each.part) for each in self.members]
        return self.cluster_id, members, self.founding_version, self.is_paused_copy

    @staticmethod
    def decode(payload: bytes) -> Configuration:
        """Decode a log entry. Raise ValueError if it is invalid or contains no voters."""
        try:
            configuration = _DECODER.decode(memoryview(payload)[1:])
        except DECODING_ERRORS as error:
            raise ValueError(f"invalid configuration: {error}") from None
        if not configuration.voters:
            raise ValueError("a configuration has no voters")
        return configuration

    def _added(self, member: Member) -> Configuration:
        if member.part == "voter":
            raise MembershipChangeError("a new member must not be a voter; it is promoted once it has caught up")
        if self.find(member.node_id) is not None:
            raise MembershipChangeError(f"node {member.node_id} is a member already")
        stale = self.at(member.address)
        rest = self if stale is None else self._without_voter(stale.node_id)
        return self._with([*rest.members, member])

    def _promoted(self, site: str) -> Configuration:
        members = [
            each if each.part == "voter" else replace(each, part="joining" if each.site == site else "learner")
            for each in self.members
        ]
        return replace(self._with(members), primary_site=site)

    def _without_voter(self, node_id: str) -> Configuration:
        if self.voters == (node_id,):
            raise MembershipChangeError(f"node {node_id} is the only voter")
        kept = [member for member in self.members if member.node_id != node_id]
        return self._with(kept)

    def _replaced(self, member: Member) -> Configuration:
        kept = [other for other in self.members if other.node_id != member.node_id]
        return self._with([*kept, member])

    def _with(self, members: list[Member]) -> Configuration:
        return replace(self, members=tuple(sorted(members, key=lambda member: member.node_id)))

    def _moved(self, move: MoveMember) -> Configuration:
        member, other = self.require(move.node_id), self.at(move.address)
        moved = self._replaced(replace(member, address=move.address, peer_port=move.peer_port))
        if other is None or other is member:
            return moved
        if not move.swaps:
            raise MembershipChangeError(f"{move.address} is the address of node {other.node_id}")
        return moved._replaced(replace(other, address=member.address, peer_port=member.peer_port))


_DECODER: Final = msgspec.msgpack.Decoder(Configuration)
