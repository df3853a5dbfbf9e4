"""Who runs at the listed addresses: members that have moved, copies of a data folder, nodes of other clusters."""

import logging
from collections.abc import Callable
from typing import TYPE_CHECKING

import trio

from nacos_core import limits
from nacos_core.common.addresses import host_of
from nacos_core.consensus.membership import member_list
from nacos_core.consensus.membership.requests import Introduce, Introduction
from nacos_core.consensus.peers.address_book import plain_ip
from nacos_core.consensus.peers.addresses import Member as ListedMember
from nacos_core.consensus.peers.addresses import PeerAddress, parse_member
from nacos_core.consensus.raft.configuration import Configuration, Member
from nacos_core.errors import HandshakeRefused, NacosCoreError
from nacos_core.system.troubles import Trouble

if TYPE_CHECKING:
    from nacos_core.consensus.peers.transport import Peers

_logger = logging.getLogger(__name__)


def peer_address(member: Member | Introduction) -> PeerAddress:
    """Return the address on which a node accepts peer connections."""
    return PeerAddress(parse_member(member.address).host, member.peer_port)


class Lookout:
    """Asks other nodes for their introductions, and keeps the results of the last round.

    Args:
        contacts: the nodes of ``--cluster``, or the node of ``--join``.
        listed: the names of ``--cluster``.
        predecessors: the members of the cluster from which this node was restored. It asks them until they join.
        guest: connects under another id and without a cluster, because rivals refuse this node.
        introduce: returns the introduction of this node.
    """

    def __init__(
        self,
        *,
        contacts: tuple[ListedMember, ...],
        listed: tuple[str, ...],
        guest: Peers,
        introduce: Callable[[], Introduction],
        predecessors: tuple[ListedMember, ...] = (),
    ) -> None:
        self._predecessors = predecessors
        self.found: dict[str, Introduction] = {}
        """Introductions by the name under which the nodes were asked, including that of this node."""
        self._contacts = contacts
        self._listed = listed
        self._guest = guest
        self._introduce = introduce
        self._reported: tuple[Member, ...] = ()
        """Members according to the newest configuration that another node has reported."""
        self._inviters: dict[str, PeerAddress] = {}
        """The nodes that have sought this one while it was empty."""
        self._moves: dict[str, tuple[PeerAddress, PeerAddress]] = {}
        """Stored and real address of members that have moved, by their ids."""
        self._first_addresses: frozenset[str] | None = None
        self._changed_addresses: set[str] = set()
        self._troubles: dict[Trouble, None] = {}
        self._last_refusals: dict[str, str] = {}

    @property
    def troubles(self) -> list[Trouble]:
        """The troubles that the last call of ``compare`` found."""
        return list(self._troubles)

    @property
    def sought(self) -> tuple[str, ...]:
        """See ``Introduction``."""
        return tuple(dict.fromkeys(each.name for each in (*self._contacts, *self._predecessors)))

    def address_of(self, member: Member) -> PeerAddress:
        """Return where to connect to a member: where it was found, until the cluster stores a new address."""
        stored = peer_address(member)
        before, real = self._moves.get(member.node_id, (stored, stored))
        return real if before == stored else stored

    def remember(self, configuration: Configuration) -> None:
        """Ask these members too from now on."""
        self._reported = configuration.members

    def note_inviter(self, other: Introduction) -> None:
        """Ask this node too while this one is empty. A restored node may not have stored its address yet."""
        self._inviters[other.address] = peer_address(other)

    async def ask_all(self, on_answer: Callable[[Introduction], None] = lambda other: None) -> dict[str, Introduction]:
        """Ask the contacts and all known members, and return ``found``. ``on_answer`` gets each answer at once."""
        own = self._introduce()
        found = {own.address: own}
        async with trio.open_nursery() as nursery:
            for name, address in self.addresses().items():
                nursery.start_soon(self._ask, name, address, found, on_answer)
        self.found = dict(sorted(found.items()))
        if own.configuration is not None:
            self._remember_newest(own.configuration.cluster_id, own.configuration_index)
        return self.found

    def addresses(self) -> dict[str, PeerAddress]:
        """Return the other nodes that can be asked, by name: contacts from the settings, and known members."""
        own = self._introduce()
        known = {contact.name: contact.peer_address for contact in (*self._predecessors, *self._contacts)}
        stored = () if own.configuration is None else own.configuration.members
        for member in (*stored, *self._reported):
            if member.peer_port:  # a single node without peers has none
                known.setdefault(member.address, peer_address(member))
        if own.configuration is None:
            known = self._inviters | known
        known.pop(own.address, None)
        return known

    def follow_moves(self, configuration: Configuration, is_connected: Callable[[str], bool]) -> None:
        """Update the results of ``address_of`` for the members to which this node has no connection."""
        moved = member_list.moved_members(configuration, self.found)
        answering = {each.node_id for each in self.found.values()}
        moves = {}
        for member in configuration.members:
            node_id, stored, address = member.node_id, peer_address(member), self.address_of(member)
            if node_id in answering and not is_connected(node_id):
                address = peer_address(moved[node_id]) if node_id in moved else stored
            if address != stored:
                moves[node_id] = (stored, address)
                if self._moves.get(node_id) != moves[node_id]:
                    _logger.info("found a member at a new address: node=%s address=%s", node_id, address)
        self._moves = moves

    def compare(self, configuration: Configuration, *, has_leader: bool) -> None:
        """Update ``troubles``, and log the new ones."""
        addresses = frozenset(member.address for member in configuration.members)
        if self._first_addresses is None:
            self._first_addresses = addresses
        self._changed_addresses |= addresses ^ self._first_addresses
        self._predecessors = tuple(each for each in self._predecessors if each.name not in addresses)
        unlisted = [name for name in self.sought if name not in self._listed]
        lost = None if has_leader else member_list.lost_majority(configuration, self.found)
        troubles = [
            *([] if lost is None else [lost]),
            *member_list.find_foreign(configuration, unlisted, self.found),
            *member_list.copies(configuration, self.found),
            *member_list.differences(configuration, self._listed, self.found, self._changed_addresses),
        ]
        for trouble in troubles:
            if trouble not in self._troubles:
                _logger.warning("%s", trouble.text)
        self._troubles = dict.fromkeys(troubles)

    def _remember_newest(self, cluster_id: str, index: int) -> None:
        self._reported = ()
        for each in self.found.values():
            theirs = each.configuration
            if theirs is not None and theirs.cluster_id == cluster_id and each.configuration_index > index:
                index, self._reported = each.configuration_index, theirs.members

    async def _ask(
        self, name: str, address: PeerAddress, found: dict[str, Introduction], on_answer: Callable[[Introduction], None]
    ) -> None:
        try:
            request = Introduce(self._introduce())
            other: Introduction = await self._guest.call(address, request, seconds=limits.PEER_DIAL_SECONDS)
        except HandshakeRefused as error:
            self._warn_once(name, str(error))
        except NacosCoreError as error:
            _logger.debug("%s: %s", name, error)
        else:
            if self._is_stranger(name, other):
                self._warn_once(name, f"{name} leads to {other.address}, which lists none of these members")
                return
            found[name] = other
            on_answer(other)
            ours, theirs = self._introduce().configuration, other.configuration
            if ours is not None and theirs is not None and ours.cluster_id != theirs.cluster_id:
                text = f"{name} belongs to cluster {theirs.cluster_id}, and this node to cluster {ours.cluster_id}"
                self._warn_once(name, text)

    def _is_stranger(self, name: str, other: Introduction) -> bool:
        """Return whether a stale DNS answer has led to a node of another cluster that has the same secret."""
        ours, theirs = self._introduce().configuration, other.configuration
        if name not in self._listed or other.address == name or plain_ip(host_of(name)) or not other.listed:
            return False
        if ours is not None and theirs is not None and ours.cluster_id == theirs.cluster_id:
            return False
        return not any(each in self._listed for each in other.listed_names)

    def _warn_once(self, name: str, text: str) -> None:
        if self._last_refusals.get(name) != text:
            self._last_refusals[name] = text
            _logger.warning("a listed node does not belong to the same cluster: %s: address=%s", text, name)
