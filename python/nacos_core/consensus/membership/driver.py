"""Cluster membership on trio: connects the replica with its peers, and forms or joins a cluster."""

import logging
import random
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Final, Protocol

import trio

from nacos_core import limits
from nacos_core._core import LogError, LogFailed
from nacos_core.consensus.distro.messages import Load, Message
from nacos_core.consensus.membership.formation import Adopt, AskToJoin, Decision, Follow, Wait, decide
from nacos_core.consensus.membership.requests import (
    ChangeMembers,
    Done,
    Introduce,
    Introduction,
    Join,
    Members,
    TransferLeadership,
)
from nacos_core.consensus.peers.addresses import Member as ListedMember
from nacos_core.consensus.peers.addresses import PeerAddress, parse_member
from nacos_core.consensus.peers.handshake import Identity as PeerIdentity
from nacos_core.consensus.peers.network import TcpNetwork
from nacos_core.consensus.peers.transport import Peers
from nacos_core.consensus.raft.configuration import AddMember, Change, Configuration, Member, MoveMember, Part
from nacos_core.consensus.raft.effects import RoleChanged
from nacos_core.consensus.raft.replica import Listener
from nacos_core.consensus.raft.state import Role
from nacos_core.errors import HandshakeRefused, MembershipRefused, NacosCoreError, NotReady

if TYPE_CHECKING:
    from contextlib import ExitStack

    import msgspec

    from nacos_core.consensus.distro.messages import DistroMessage, Page
    from nacos_core.consensus.membership.settings import ClusterSettings
    from nacos_core.consensus.peers.network import Listener as PeerListener
    from nacos_core.consensus.peers.network import Network
    from nacos_core.consensus.peers.wire import RequestHandler
    from nacos_core.consensus.raft.driver import RaftDriver
    from nacos_core.consensus.raft.messages import ReplicaMessage
    from nacos_core.settings import Settings
    from nacos_core.system.identity import Identity as NodeIdentity
    from nacos_core.system.services import RandomBytes
    from nacos_core.system.supervision import Supervisor

FORMATION_INTERVAL_SECONDS: Final = 0.1
"""Interval at which a node without a cluster queries the others."""
JOINING_PATIENCE_SECONDS: Final = 1.0
"""A node that may not be a member yet asks to join again if it hears no leader for this time."""
ADDRESS_INTERVAL_SECONDS: Final = 0.5
"""Interval at which a node checks that the cluster has its current address."""
LEAVE_SECONDS: Final = 0.2
"""How long a stopping node waits until its last message is sent."""


_logger = logging.getLogger(__name__)


def peer_address(member: Member) -> PeerAddress:
    """Return the address on which a member accepts peer connections."""
    return PeerAddress(parse_member(member.address).host, member.peer_port)


class DistroPeer(Protocol):
    """The replication of ephemeral instances, as the connections of the cluster see it."""

    def set_members(self, configuration: "Configuration") -> None:
        """Replace the members."""

    def on_peer_connected(self, node_id: str) -> None:
        """Handle a new connection."""

    def on_peer_disconnected(self, node_id: str) -> None:
        """Handle the end of a connection."""

    def receive(self, sender_id: str, message: "DistroMessage") -> None:
        """Handle a message."""

    def handle_load_request(self, peer: "PeerIdentity", request: Load) -> "Page":
        """Return a page of records for a starting member."""


class ClusterDriver(Listener):
    """Driver of a node that has peers.

    Args:
        own: address and ports of this node.
        listed: the members of ``--cluster`` in canonical order; empty without this option.
        join: the address given by ``--join``.
        has_joined: whether this node is known to be or to have been a member. It then does not ask to join, unless it
            has lost its log.
        joined: called once this node has become a member.
        new_cluster_id: returns a new id at each call.
    """

    def __init__(
        self,
        *,
        node_id: str,
        own: ListedMember,
        listed: tuple[ListedMember, ...],
        join: ListedMember | None,
        peers: "Peers",
        has_joined: bool,
        joined: Callable[[], None],
        new_cluster_id: Callable[[], str],
        supervisor: "Supervisor",
    ) -> None:
        self._supervisor = supervisor
        self._node_id = node_id
        self._own = own
        self._listed = listed
        self._contacts = listed or ((join,) if join is not None else ())
        self._joining_part: Part = "joining" if join is not None else "learner"
        self._peers = peers
        self._has_joined = has_joined
        self._joined = joined
        self._new_cluster_id = new_cluster_id
        self._raft: RaftDriver | None = None
        self._distro: DistroPeer | None = None
        self._cluster_id = ""
        self._cluster_configuration: Configuration | None = None
        """The configuration of the cluster that this node is about to join."""
        self._last_status = ""
        self._last_refusals: dict[str, str] = {}
        self.is_removed = False
        callbacks = peers.callbacks
        callbacks.on_message = supervisor.guard("messages of members", self._handle_message)
        callbacks.requests = {
            Introduce: lambda peer, request: self.introduce(),
            Join: self._handle_join,
            ChangeMembers: self._handle_change_members,
            TransferLeadership: self._handle_transfer,
        }

    def set_distro(self, distro: DistroPeer) -> None:
        """Set the handler of registration messages. Call this before ``attach``."""
        self._distro = distro
        self._peers.callbacks.on_connected = self._supervisor.guard("distro", distro.on_peer_connected)
        self.answer(Load, distro.handle_load_request)

    def attach(self, raft: "RaftDriver") -> None:
        """Set the driver of the replica whose listener this is."""
        self._raft = raft
        callbacks = self._peers.callbacks
        callbacks.process_events = self._supervisor.guard("messages of members", raft.process_messages)
        callbacks.on_lost = self._supervisor.guard("members", self._handle_disconnect)
        configuration = raft.replica.machine.state.configuration
        if configuration is not None:
            self._set_configuration(configuration)
        else:
            self._has_joined = False  # a power failure occurred before its log was durable

    @property
    def raft(self) -> "RaftDriver":
        """The driver of this node's replica."""
        assert self._raft is not None, "attach must be called first"
        return self._raft

    @property
    def cluster_id(self) -> str:
        """The id of this node's cluster; "" if it is not a member yet."""
        return self._cluster_id

    def answer(self, request: type, handler: "RequestHandler") -> None:
        """Register a handler for a type of request."""
        self._peers.callbacks.requests[request] = handler

    async def ask(self, node_id: str, request: "msgspec.Struct", seconds: float) -> Any:
        """Send a request to a member and return its response. See ``Peers.ask`` for the exceptions."""
        return await self._peers.ask(node_id, request, seconds=seconds)

    def send(self, to: str, message: "ReplicaMessage | DistroMessage") -> int:
        """Queue a message, which may be lost, and return its size in bytes; 0 if it was dropped."""
        return self._peers.send(to, message)

    def is_connected(self, node_id: str) -> bool:
        """Return whether there is a connection to a member."""
        return self._peers.is_connected(node_id)

    async def drain(self) -> None:
        """Wait up to ``LEAVE_SECONDS`` until all messages queued for members were passed to the network."""
        with trio.move_on_after(LEAVE_SECONDS):
            await self._peers.drain()

    async def run(self, listener: "PeerListener") -> None:
        """Run until cancelled."""
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._peers.run, listener)
            nursery.start_soon(self._supervisor.keep_running, "members", self._form)
            nursery.start_soon(self._supervisor.keep_running, "members", self._keep_address)

    # --- events of the replica ---------------------------------------------------------------------------------------

    def role_changed(self, effect: RoleChanged) -> None:
        """See ``Listener``."""
        match effect.role:
            case Role.LEADER:
                _logger.info("this node leads in term %d", effect.term)
            case Role.FOLLOWER if effect.leader_id:
                _logger.info("new leader: %s term=%d", self._log_fields(effect.leader_id), effect.term)
            case _:
                _logger.debug("new role: role=%s term=%d", effect.role.value, effect.term)

    def configuration_changed(self, index: int, configuration: Configuration) -> None:
        """See ``Listener``."""
        self._set_configuration(configuration)

    def removed(self) -> None:
        """See ``Listener``."""
        self.is_removed = True
        _logger.error(
            "this node was removed from its cluster. It still serves its existing data, but refuses writes. To join "
            "again, start it with an empty data folder: node=%s address=%s cluster=%s",
            self._node_id,
            self._own.name,
            self._cluster_id,
        )

    # --- members -----------------------------------------------------------------------------------------------------

    async def change_members(self, change: Change) -> Configuration:
        """Change the membership at the current leader. If this is cancelled, the outcome is unknown.

        Raises:
            MembershipRefused, CallRefused: the change was refused.
            NotReady, PeerUnreachable, OutcomeUnknown: there is no leader, or it did not respond.
        """
        replica = self.raft.replica
        if replica.is_leader:
            return await self.raft.change(change)
        response: Members = await self._peers.ask(self._leader_id(), ChangeMembers(change))
        return response.configuration

    async def add(self, address: str) -> Configuration:
        """Add the empty node that waits at ``host:port``, or promote a learner.

        It becomes a voter once it has caught up.

        Raises:
            See ``change_members``. MembershipRefused is also raised if the node belongs to a cluster or waits for
            another one.
        """
        from nacos_core.consensus.raft.configuration import EnrolMember

        listed = parse_member(address)
        configuration = self.raft.replica.machine.state.configuration
        members = configuration.members if configuration is not None else ()
        for member in members:
            if member.address == listed.name:
                return await self.change_members(EnrolMember(member.node_id))
        found: Introduction = await self._peers.call(listed.peer_address, Introduce())
        if found.configuration is not None:
            theirs = found.configuration.cluster_id
            if theirs == self._cluster_id:
                raise MembershipRefused(f"{address} was taken out: to join again, start it with an empty data folder")
            raise MembershipRefused(f"{address} belongs to cluster {theirs} already, and this is {self._cluster_id}")
        member = Member(found.node_id, found.address, found.peer_port, "joining")
        return await self.change_members(AddMember(member))

    async def hand_over(self, node_id: str) -> None:
        """Transfer the leadership to another voter. Raise NotReady or an exception of ``Peers.ask``."""
        if self.raft.replica.is_leader:
            self.raft.transfer(node_id)
        else:
            await self._peers.ask(self._leader_id(), TransferLeadership(node_id))

    def introduce(self) -> Introduction:
        """Return the identity and cluster of this node."""
        state = self.raft.replica.machine.state
        return Introduction(
            node_id=self._node_id,
            address=self._own.name,
            peer_port=self._own.peer_port,
            listed=",".join(str(member) for member in self._listed),
            configuration_index=state.configuration_index,
            configuration=state.configuration,
        )

    def _log_fields(self, node_id: str) -> str:
        """Return id and address of a member as fields of a log line."""
        configuration = self.raft.replica.machine.state.configuration
        member = configuration.find(node_id) if configuration is not None else None
        return f"node={node_id}" if member is None else f"node={node_id} address={member.address}"

    def _leader_id(self) -> str:
        leader_id = self.raft.replica.leader_id
        if not leader_id:
            raise NotReady("no leader is known at the moment, try again later")
        return leader_id

    def _set_configuration(self, configuration: Configuration) -> None:
        if configuration.cluster_id != self._cluster_id:
            self._cluster_id = configuration.cluster_id
            self._peers.renew()
        if self._distro is not None:
            self._distro.set_members(configuration)
        self._peers.set_members({member.node_id: peer_address(member) for member in configuration.members})

    # --- requests of peers -------------------------------------------------------------------------------------------

    def _handle_disconnect(self, node_id: str) -> None:
        self.raft.peer_lost(node_id)
        if self._distro is not None:
            self._distro.on_peer_disconnected(node_id)

    def _handle_message(self, sender_id: str, message: "ReplicaMessage | DistroMessage") -> None:
        if isinstance(message, Message):
            if self._distro is not None:
                self._distro.receive(sender_id, message)
            return
        try:
            self.raft.receive(sender_id, message)
        except LogFailed:
            raise
        except (ValueError, LogError) as error:
            _logger.error("invalid %s message: %s: %s", type(message).__name__, error, self._log_fields(sender_id))

    async def _handle_join(self, peer: "PeerIdentity", request: Join) -> Members:
        configuration, member = self.raft.replica.machine.state.configuration, request.member
        change: Change = AddMember(member)
        if configuration is not None and configuration.find(member.node_id) is not None:
            if configuration.has_at(member.node_id, member.address, member.peer_port):
                return Members(configuration)
            change = MoveMember(member.node_id, member.address, member.peer_port)
        return Members(await self.change_members(change))

    async def _handle_change_members(self, peer: "PeerIdentity", request: ChangeMembers) -> Members:
        if not self.raft.replica.is_leader:
            raise NotReady("this node does not lead any more, try again")
        return Members(await self.raft.change(request.change))

    async def _handle_transfer(self, peer: "PeerIdentity", request: TransferLeadership) -> Done:
        if not self.raft.replica.is_leader:
            raise NotReady("this node does not lead any more, try again")
        self.raft.transfer(request.node_id)
        return Done()

    # --- becoming a member -------------------------------------------------------------------------------------------

    async def _form(self) -> None:
        """Run until this node is a member.

        A former member asks its contacts once, to detect nodes of other clusters.
        """
        state = self.raft.replica.machine.state
        names = tuple(member.name for member in self._contacts)
        if state.configuration is not None:
            await self._ask_contacts()
        if self._has_joined:
            return
        while not self._is_membership_certain():
            if not self._hears_leader():
                introductions = await self._ask_contacts()
                await self._follow(decide(self.introduce(), names, introductions, self._new_cluster_id))
            await trio.sleep(FORMATION_INTERVAL_SECONDS)
        self._joined()

    def _is_membership_certain(self) -> bool:
        """Return whether a committed configuration contains this node or has removed it.

        A removed node does not join again.

        A voter need not know the commit index: all initial members start with the same configuration, and a later
        member becomes a voter only after the entry that added it is committed.
        """
        state = self.raft.replica.machine.state
        index, configuration = state.configurations[0] if state.configurations else (0, None)
        member = configuration.find(self._node_id) if configuration is not None else None
        is_certain = member is not None and (member.part == "voter" or index <= state.commit_index)
        return state.is_removed or is_certain

    def _hears_leader(self) -> bool:
        """Return whether a leader already sends messages to this node, so that it need not ask to join."""
        replica = self.raft.replica
        state = replica.machine.state
        if state.configuration is None:
            return False
        silent_seconds = trio.current_time() - state.leader_heard_at
        return replica.is_leader or silent_seconds < JOINING_PATIENCE_SECONDS

    async def _follow(self, decision: Decision) -> None:
        match decision:
            case Wait(reason):
                self._log_once(reason)
            case Adopt(configuration):
                self.raft.bootstrap(configuration)
                _logger.info("cluster created: cluster=%s members=%s", configuration.cluster_id, _names(configuration))
            case Follow(configuration):
                self._log_once(f"this node is a member, waiting for the leader: cluster={configuration.cluster_id}")
            case AskToJoin(names, configuration):
                self._cluster_configuration = configuration
                await self._join(names)

    async def _join(self, names: tuple[str, ...]) -> None:
        """Ask these nodes in turn, until one of them adds this node."""
        member = Member(self._node_id, self._own.name, self._own.peer_port, self._joining_part)
        known = self._known_addresses()
        refusals: list[str] = []
        for name in names:
            if name not in known:
                continue
            try:
                response: Members = await self._peers.call(known[name], Join(member))
            except NacosCoreError as error:
                refusals.append(f"{name} refuses to add this node: {error}")
            else:
                _logger.info("joining cluster: node=%s cluster=%s", self._node_id, response.configuration.cluster_id)
                return
        self._log_once("; ".join(refusals))

    def _known_addresses(self) -> dict[str, PeerAddress]:
        """Return the nodes that can be asked, by name: contacts from the settings, and known members."""
        known = {contact.name: contact.peer_address for contact in self._contacts}
        for configuration in (self.raft.replica.machine.state.configuration, self._cluster_configuration):
            if configuration is not None and not self._has_joined:
                for member in configuration.members:
                    known.setdefault(member.address, peer_address(member))
        known.pop(self._own.name, None)
        return known

    async def _ask_contacts(self) -> dict[str, Introduction]:
        introductions: dict[str, Introduction] = {}

        async def ask(name: str, address: PeerAddress) -> None:
            try:
                response = await self._peers.call(address, Introduce(), seconds=limits.PEER_DIAL_SECONDS)
            except HandshakeRefused as error:
                self._warn_once(name, str(error))
            except NacosCoreError as error:
                _logger.debug("%s: %s", name, error)
            else:
                introductions[name] = response

        async with trio.open_nursery() as nursery:
            for name, address in self._known_addresses().items():
                nursery.start_soon(ask, name, address)
        return introductions

    async def _keep_address(self) -> None:
        """Update this node's address in the configuration whenever it has changed."""
        state = self.raft.replica.machine.state
        while True:
            known, own = state.configuration, self._own
            is_in = known is not None and known.find(self._node_id) is not None
            if known is not None and is_in and not known.has_at(self._node_id, own.name, own.peer_port):
                try:
                    await self.change_members(MoveMember(self._node_id, own.name, own.peer_port))
                except NacosCoreError as error:
                    self._log_once(
                        f"cannot update the address of this node in the cluster yet: {error}: address={own.name}"
                    )
            await trio.sleep(ADDRESS_INTERVAL_SECONDS)

    def _log_once(self, text: str) -> None:
        """Log a status, unless it is the same as before."""
        if text != self._last_status:
            self._last_status = text
            _logger.info(text)

    def _warn_once(self, name: str, text: str) -> None:
        """Log why a contact refuses this node, unless the reason is the same as before."""
        if self._last_refusals.get(name) != text:
            self._last_refusals[name] = text
            _logger.warning("a listed node does not belong to the same cluster: %s: address=%s", text, name)


def _names(configuration: Configuration) -> str:
    return ", ".join(member.address for member in configuration.members)


def make_driver(
    identity: "NodeIdentity",
    settings: "Settings",
    cluster_settings: "ClusterSettings",
    *,
    network: "Network | None",
    joined: Callable[[], None],
    random_bytes: "RandomBytes",
    supervisor: "Supervisor",
    resources: "ExitStack",
) -> "tuple[ClusterDriver, PeerListener]":
    """Open the port for peers, and create the driver of a node that has some or may get some."""
    own = cluster_settings.own
    network = network or _tcp_network(settings)
    listener = network.listen(PeerAddress(settings.host, own.peer_port))
    resources.callback(listener.close)
    peers = Peers(
        network=network,
        identity=lambda: PeerIdentity(identity.node_id, own.name, driver.cluster_id),
        secret=settings.cluster_secret,
        random_bytes=random_bytes,
        rng=random.Random(random_bytes(8)),
        supervisor=supervisor,
    )
    driver = ClusterDriver(
        node_id=identity.node_id,
        own=own,
        listed=cluster_settings.listed,
        join=cluster_settings.join,
        peers=peers,
        has_joined=identity.has_joined,
        joined=joined,
        supervisor=supervisor,
        new_cluster_id=lambda: random_bytes(8).hex(),
    )
    return driver, listener


def _tcp_network(settings: "Settings") -> "Network":
    if settings.cluster_secret is None:
        return TcpNetwork()
    from nacos_core.consensus.peers.encryption import EncryptedNetwork

    return EncryptedNetwork(TcpNetwork(), settings.cluster_secret, is_required=settings.cluster_tls == "required")
