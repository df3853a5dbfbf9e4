"""Requests and responses between nodes, besides the messages of Raft."""

from typing import Annotated

import msgspec

from nacos_core.consensus.membership.data_summary import DataSummary, Worth
from nacos_core.consensus.raft.configuration import Configuration, Member, MemberChange
from nacos_core.consensus.sites.placement import place

_Text = Annotated[str, msgspec.Meta(max_length=4096)]


class _Request(msgspec.Struct, frozen=True, array_like=True, tag_field="question", gc=False):
    """Base of all requests."""


class _Response(msgspec.Struct, frozen=True, array_like=True, tag_field="answer", gc=False):
    """Base of all responses."""


class Introduce(_Request, frozen=True, tag="introduce"):
    """A request for the node's identity and cluster."""

    sender: Introduction | None = None


class Introduction(_Response, frozen=True, tag="introduction"):
    """The identity of a node.

    ``configuration`` is None while the node is empty; ``listed`` is its configured member list.
    """

    node_id: str
    address: str
    peer_port: int
    listed: _Text
    configuration_index: int
    configuration: Configuration | None
    is_waiting: bool = False
    """Whether the node takes no part in Raft yet, because it may have a rival."""
    committed_configuration_index: int = 0
    """Index of the newest configuration that it knows to be committed."""
    reached_ids: tuple[str, ...] = ()
    """The members to which it has a connection."""
    version: int = 0
    """Its cluster version."""
    holdings: DataSummary | None = None
    """None while it stands in for a damaged member."""
    site: str = ""
    """Its ``--site``."""
    is_standby: bool = False
    """Its ``--standby``."""
    replaced_by: str = ""
    """The address of a member of the cluster that was recovered from this node's, if it knows of one."""
    sought: tuple[str, ...] = ()
    """The nodes that it expects in its cluster: those of its options, and after a restore the former members."""

    @property
    def listed_names(self) -> list[str]:
        """The addresses in its member list."""
        return [each.partition("@")[0] for each in self.listed.split(",") if each]

    @property
    def worth(self) -> Worth:
        """The worth of its data."""
        return Worth.NOTHING if self.holdings is None else self.holdings.worth

    def seeks(self, address: str) -> bool:
        """Return whether it has a cluster, and expects the node at an address to be a member."""
        if self.configuration is None:
            return False
        return address in (*self.sought, *self.listed_names) or self.configuration.at(address) is not None

    def as_member(self, configuration: Configuration | None) -> Member:
        """Return this node as a new member of a cluster. Raise MembershipChangeError if its site does not fit."""
        if configuration is None or not (configuration.primary_site or self.is_standby):
            return Member(self.node_id, self.address, self.peer_port, "joining")  # it names its site as a member
        member = Member(
            self.node_id, self.address, self.peer_port, "learner" if self.is_standby else "joining", self.site
        )
        place(configuration, member)
        return member

    def replaces(self, other: Introduction) -> bool:
        """Return whether the cluster of this node was recovered from that of another one."""
        own, theirs = self.configuration, other.configuration
        return own is not None and theirs is not None and theirs.cluster_id in own.replaced_ids


class Join(_Request, frozen=True, tag="join"):
    """A request to add the sender as a member, or to update its address. The receiver forwards it to the leader."""

    member: Member


class ChangeMembers(_Request, frozen=True, tag="change"):
    """A request to change the membership. The receiver forwards it to the leader."""

    change: MemberChange


class TransferLeadership(_Request, frozen=True, tag="hand-over"):
    """A request to transfer the leadership to another voter; "" selects the best one."""

    node_id: str


class Members(_Response, frozen=True, tag="members"):
    """The new configuration."""

    configuration: Configuration


class Done(_Response, frozen=True, tag="done"):
    """A confirmation that the requested action has started."""


REQUESTS = (Introduce, Join, ChangeMembers, TransferLeadership)
RESPONSES = (Introduction, Members, Done)
