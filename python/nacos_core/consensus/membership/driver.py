"""Cluster membership on trio: connects the replica with its peers, and forms or joins a cluster."""

import logging
import random
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any, Final, Protocol

import trio

from nacos_core._core import LogError, LogFailed
from nacos_core.consensus.distro.messages import Load, Message
from nacos_core.consensus.membership import member_list, rivals
from nacos_core.consensus.membership.formation import Adopt, AskToJoin, Decision, Follow, Wait, decide
from nacos_core.consensus.membership.lookout_driver import Lookout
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
from nacos_core.consensus.peers.declarations import Notice, NoticeEnvelope, Question, QuestionEnvelope
from nacos_core.consensus.peers.envelopes import Envelopes
from nacos_core.consensus.peers.handshake import Identity as PeerIdentity
from nacos_core.consensus.peers.network import TcpNetwork
from nacos_core.consensus.peers.transport import Peers
from nacos_core.consensus.raft.configuration import (
    AddMember,
    Change,
    Configuration,
    EnrolMember,
    Member,
    MetadataChangeError,
    MoveMember,
    RemoveMember,
)
from nacos_core.consensus.raft.effects import RoleChanged
from nacos_core.consensus.raft.replica import Listener
from nacos_core.consensus.raft.state import Role, State
from nacos_core.errors import MembershipRefused, NacosCoreError, NotReady, StartError
from nacos_core.replication.versions import VERSION
from nacos_core.system.troubles import Trouble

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

_logger = logging.getLogger(__name__)

FORMATION_INTERVAL_SECONDS: Final = 0.1
"""Interval at which a node without a cluster queries the others."""
JOINING_PATIENCE_SECONDS: Final = 1.0
"""A node that may not be a member yet asks to join again if it hears no leader for this time."""
ADDRESS_INTERVAL_SECONDS: Final = 0.5
"""Interval at which a node checks that the cluster has its current address."""
LEAVE_SECONDS: Final = 0.2
"""How long a stopping node waits until its last message is sent."""
_WATCH_SECONDS: Final = 0.5
"""Interval at which a member compares its list with the members."""
_ASK_SECONDS: Final = 5.0
"""Interval at which it asks the other nodes while something is amiss. Without a leader it asks at each comparison."""
_VOTE_POLL_SECONDS: Final = 0.02
_REPLACE_SECONDS: Final = 10.0
"""How long a new member tries to remove the one that it replaces."""
_NO_VOTE: Final = "this node has joined its cluster, and gets a vote once it has caught up"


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
        guest: see ``Lookout``.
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
        guest: "Peers",
        has_joined: bool,
        joined: Callable[[], None],
        new_cluster_id: Callable[[], str],
        supervisor: "Supervisor",
    ) -> None:
        self._supervisor = supervisor
        self._node_id = node_id
        self._own = own
        self._listed = listed
        contacts = listed or ((join,) if join is not None else ())
        self._contacts = tuple(member.name for member in contacts)
        self._listed_names = tuple(member.name for member in listed)
        self._peers = peers
        self._envelopes = Envelopes(peers)
        self._lookout = Lookout(contacts=contacts, listed=self._listed_names, guest=guest, introduce=self.introduce)
        self._has_joined = has_joined
        self._joined = joined
        self._new_cluster_id = new_cluster_id
        self._raft: RaftDriver | None = None
        self._distro: DistroPeer | None = None
        self._cluster_id = ""
        self._is_waiting = False
        """Whether this node takes no part in the cluster, because it may have a rival."""
        self._admitted = trio.Event()
        self._rival: rivals.Stop | None = None
        self._is_joining = False
        """From the first request to join until this node has its vote."""
        self._has_new_address = False
        """Whether this node has joined at an address that no member had."""
        self._last_status = ""
        self._connect_callbacks: list[Callable[[str], None]] = []
        callbacks = peers.callbacks
        callbacks.on_message = supervisor.guard("messages of members", self._handle_message)
        callbacks.on_connected = self._handle_connect
        callbacks.requests = {
            QuestionEnvelope: self._envelopes.handle_question,
            Introduce: lambda peer, request: self.introduce(),
            Join: self._handle_join,
            ChangeMembers: self._handle_change_members,
            TransferLeadership: self._handle_transfer,
        }

    def set_distro(self, distro: DistroPeer) -> None:
        """Set the handler of registration messages. Call this before ``attach``."""
        self._distro = distro
        self._connect_callbacks.append(self._supervisor.guard("distro", distro.on_peer_connected))
        self.answer(Load, distro.handle_load_request)

    def attach(self, raft: "RaftDriver") -> None:
        """Set the driver of the replica whose listener this is."""
        self._raft = raft
        callbacks = self._peers.callbacks
        callbacks.process_events = self._supervisor.guard("messages of members", raft.process_messages)
        callbacks.on_lost = self._supervisor.guard("members", self._handle_disconnect)
        self._is_waiting = rivals.may_have_rival(self.introduce(), self._contacts)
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

    @property
    def is_removed(self) -> bool:
        """Whether this node knows that it was removed from its cluster."""
        return self._raft is not None and self._state.is_removed

    @property
    def waiting_for(self) -> str:
        """Why this starting node is no full member yet; "" if it is one."""
        if self._raft is None:
            return ""
        if self._lacks_vote() and self._hears_leader():
            return _NO_VOTE
        is_starting = self._is_waiting or self._is_joining or self._state.configuration is None
        return self._last_status if is_starting else ""

    def troubles(self) -> list[Trouble]:
        """Return the current troubles of the member list."""
        found = self._lookout.troubles
        if self._raft is not None and self._shares_address():
            name = self._own.name
            text = f"{name} is the address of two members: give each its own with --advertise"
            found.append(Trouble("address_taken", text, (name,)))
        return found

    def listen(self, kind: type[Notice], handler: Callable[[str, Any], None]) -> None:
        """Register a handler for a type of notice. Its arguments are the id of the sender and the notice."""
        self._envelopes.listen(kind, handler)

    def answer(self, request: type, handler: "RequestHandler") -> None:
        """Register a handler for a type of question or request."""
        if issubclass(request, Question):
            self._envelopes.answer(request, handler)
        else:
            self._peers.callbacks.requests[request] = handler

    def when_connected(self, callback: Callable[[str], None]) -> None:
        """Call ``callback`` with the id of a member after each new connection to it."""
        self._connect_callbacks.append(self._supervisor.guard("members", callback))

    async def ask(self, node_id: str, request: "msgspec.Struct", seconds: float) -> Any:
        """Send a request to a member and return its response. See ``Envelopes.ask`` for the exceptions."""
        if isinstance(request, Question):
            return await self._envelopes.ask(node_id, request, seconds)
        return await self._peers.ask(node_id, request, seconds=seconds)

    def send(self, to: str, message: "ReplicaMessage | DistroMessage | Notice") -> int:
        """Queue a message, which may be lost, and return its size in bytes; 0 if it was dropped."""
        if self._is_waiting:
            return 0
        return self._envelopes.send(to, message) if isinstance(message, Notice) else self._peers.send(to, message)

    def is_connected(self, node_id: str) -> bool:
        """Return whether there is a connection to a member."""
        return self._peers.is_connected(node_id)

    def is_refused(self, node_id: str) -> bool:
        """Return whether the machine of a member refused the last connection, so that its process is gone."""
        return self._peers.is_refused(node_id)

    def version_of(self, node_id: str) -> int | None:
        """Return the cluster version that a member announced: 0 before 0.2.0, None if there is no connection."""
        if node_id == self._node_id:
            return VERSION
        peer = self._peers.identity_of(node_id)
        return None if peer is None else peer.version

    def require_version(self, minimum: int) -> None:
        """Refuse nodes with a lower cluster version from now on."""
        self._peers.require_version(minimum)

    async def wait_admitted(self) -> None:
        """Wait until this node may take part in Raft. A node that may have a rival asks the others first."""
        if self._is_waiting:
            await self._admitted.wait()

    async def wait_for_vote(self) -> None:
        """Wait until a node that is joining has its vote.

        A rolling restart goes on when a node is ready. Without that vote, the next restart could end the majority.
        """
        while self._is_joining or (self._lacks_vote() and self._hears_leader()):  # noqa: ASYNC110 - also by silence
            await trio.sleep(_VOTE_POLL_SECONDS)

    async def drain(self) -> None:
        """Wait up to ``LEAVE_SECONDS`` until all messages queued for members were passed to the network."""
        with trio.move_on_after(LEAVE_SECONDS):
            await self._peers.drain()

    async def run(self, listener: "PeerListener") -> None:
        """Run until cancelled.

        Raises:
            StartError: this node must stop, because a rival goes on.
        """
        keep_running = partial(self._supervisor.keep_running, "members")
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._peers.run, listener)
            await keep_running(self._admit)
            if self._rival is None:
                nursery.start_soon(keep_running, self._form)
                nursery.start_soon(keep_running, self._keep_own_entry)
                await keep_running(self._watch)
            self._is_waiting = True  # its last messages would count as those of the rival
            nursery.cancel_scope.cancel()
        assert self._rival is not None, "only a rival ends these tasks"
        raise StartError(self._rival.reason)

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
        _logger.error(
            "this node was removed from its cluster and sends its clients away. To join again, start it with an empty "
            "data folder: node=%s address=%s cluster=%s",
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
        leader_id, configuration = self._leader_id(), self._state.configuration
        if isinstance(change, RemoveMember) and configuration is not None and self.version_of(leader_id) == 0:
            # A leader of 0.1.0 would remove a member that its majority needs.
            try:
                configuration.changed(change, [*filter(self._is_reached, configuration.node_ids)])
            except MetadataChangeError as error:
                raise MembershipRefused(str(error)) from None
        response: Members = await self._peers.ask(leader_id, ChangeMembers(change))
        return response.configuration

    async def add(self, address: str) -> Configuration:
        """Add the empty node that waits at ``host:port``. It becomes a voter once it has caught up.

        A member that runs there is no error: nodes also join by themselves.

        Raises:
            See ``change_members``. MembershipRefused is also raised if the node belongs to another cluster, was
            removed, or is a member that does not answer.
        """
        listed, configuration = parse_member(address), self._state.configuration
        if configuration is not None and (known := configuration.at(listed.name)) is not None:
            if known.part == "learner":
                return await self.change_members(EnrolMember(known.node_id))
            if self._is_reached(known.node_id):
                return configuration
            remedy = "start it. If it has lost its data, it joins again when it is started with --cluster or --join"
            raise MembershipRefused(f"{address} is a member, but does not answer: {remedy}")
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
        state = self._state
        return Introduction(
            node_id=self._node_id,
            address=self._own.name,
            peer_port=self._own.peer_port,
            listed=",".join(str(member) for member in self._listed),
            configuration_index=state.configuration_index,
            configuration=state.configuration,
            is_waiting=self._is_waiting,
        )

    @property
    def _state(self) -> State:
        return self.raft.replica.machine.state

    def _is_reached(self, node_id: str) -> bool:
        return node_id == self._node_id or self._peers.is_connected(node_id)

    def _log_fields(self, node_id: str) -> str:
        """Return id and address of a member as fields of a log line."""
        configuration = self._state.configuration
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
        self._connect()

    def _connect(self) -> None:
        configuration = self._state.configuration
        if configuration is not None and not self._is_waiting:
            others = (member for member in configuration.members if member.node_id != self._node_id)
            self._peers.set_members({member.node_id: self._lookout.address_of(member) for member in others})

    # --- requests of peers -------------------------------------------------------------------------------------------

    def _handle_connect(self, node_id: str) -> None:
        for callback in self._connect_callbacks:
            callback(node_id)

    def _handle_disconnect(self, node_id: str) -> None:
        self.raft.peer_lost(node_id)
        if self._distro is not None:
            self._distro.on_peer_disconnected(node_id)

    def _handle_message(self, sender_id: str, message: "ReplicaMessage | DistroMessage | NoticeEnvelope") -> None:
        if self._is_waiting:
            return
        if isinstance(message, NoticeEnvelope):
            self._envelopes.handle_notice(sender_id, message)
            return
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
        configuration, member = self._state.configuration, request.member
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

    async def _admit(self) -> None:
        """Run until this node may take part in the cluster, or has found a rival that goes on."""
        while self._is_waiting:
            found = await self._lookout.ask_all()
            match rivals.admit(self.introduce(), self._contacts, found):
                case Wait(reason):
                    self._log_once(reason)
                    await trio.sleep(FORMATION_INTERVAL_SECONDS)
                case rivals.Stop() as stop:
                    self._rival = stop
                    return
                case None:
                    self._is_waiting = False
                    self._connect()
                    self._admitted.set()

    async def _form(self) -> None:
        """Run until this node is a member with a vote."""
        if not self._has_joined:
            while not self._is_membership_certain():
                if not self._hears_leader():
                    found = await self._lookout.ask_all()
                    others = {name: each for name, each in found.items() if each.address != self._own.name}
                    await self._follow(decide(self.introduce(), self._contacts, others, self._new_cluster_id))
                await trio.sleep(FORMATION_INTERVAL_SECONDS)
            self._joined()
            self._has_joined = True
        while self._is_joining and self._lacks_vote():
            self._last_status = _NO_VOTE
            await trio.sleep(_VOTE_POLL_SECONDS)
        if self._has_new_address and self._listed:
            with trio.move_on_after(_REPLACE_SECONDS):
                await self._remove_replaced()
        self._is_joining = False

    async def _remove_replaced(self) -> None:
        """Remove the member that this new one replaces in the list. Dead voters would add up to a majority."""
        while not self._state.is_removed:
            found, configuration = await self._lookout.ask_all(), self._state.configuration
            member = configuration and member_list.replaced_member(configuration, self._listed_names, found)
            if member is None:
                return
            try:
                await self.change_members(RemoveMember(member.node_id))
            except NacosCoreError as error:
                self._log_once(f"cannot remove {member.address} yet, which this node replaces: {error}")
                await trio.sleep(FORMATION_INTERVAL_SECONDS)
            else:
                _logger.warning("this node replaces %s, which is not in its list and does not answer", member.address)
                return

    def _lacks_vote(self) -> bool:
        """Return whether this node is a member, but no voter in the last committed configuration."""
        state = self._state
        if state.is_removed or state.configuration is None or state.configuration.find(self._node_id) is None:
            return False
        return self._node_id not in state.configurations[0][1].voters

    def _is_membership_certain(self) -> bool:
        """Return whether a committed configuration contains this node or has removed it.

        A removed node does not join again.

        A voter need not know the commit index: all initial members start with the same configuration, and a later
        member becomes a voter only after the entry that added it is committed.
        """
        state = self._state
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
                self._is_joining = True
                self._has_new_address = configuration.at(self._own.name) is None
                self._lookout.remember(configuration)
                refusals = await self._join(names)
                lost = member_list.lost_majority(configuration, self._lookout.found)
                if refusals:
                    self._log_once("; ".join(refusals) if lost is None else lost.text)

    async def _join(self, names: tuple[str, ...]) -> list[str]:
        """Ask these nodes in turn, until one of them adds this node. Return their refusals if none does."""
        member = Member(self._node_id, self._own.name, self._own.peer_port, "joining")
        known = self._lookout.addresses()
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
                return []
        return refusals

    # --- staying a member --------------------------------------------------------------------------------------------

    async def _keep_own_entry(self) -> None:
        """Ask the cluster to store a new address of this node, and to give it a vote if it is a learner."""
        while True:
            if (change := self._next_own_change()) is not None:
                try:
                    await self.change_members(change)
                except NacosCoreError as error:
                    self._log_once(f"cannot update this node in the cluster yet: {error}: address={self._own.name}")
            await trio.sleep(ADDRESS_INTERVAL_SECONDS)

    def _next_own_change(self) -> Change | None:
        known, own = self._state.configuration, self._own
        member = None if known is None else known.find(self._node_id)
        if member is None or self._state.is_removed:
            return None
        if (member.address, member.peer_port) != (own.name, own.peer_port):
            return MoveMember(self._node_id, own.name, own.peer_port, swaps=not self._shares_address())
        return EnrolMember(self._node_id) if member.part == "learner" else None

    def _shares_address(self) -> bool:
        """Return whether another running member claims the address of this node."""
        configuration = self._state.configuration
        other = None if configuration is None else configuration.at(self._own.name)
        peer = None if other is None else self._peers.identity_of(other.node_id)
        return peer is not None and peer.address == self._own.name

    async def _watch(self) -> None:
        """Find members at new addresses and report on the list, until this node meets a rival that goes on."""
        asked_at = float("-inf")
        while self._rival is None:
            if self._has_joined and not self._is_joining:
                if self._is_in_order():
                    self._lookout.found = {}
                elif not self._hears_leader() or trio.current_time() - asked_at >= _ASK_SECONDS:
                    found = await self._lookout.ask_all()
                    asked_at = trio.current_time()
                    self._rival = rivals.check(self.introduce(), self._contacts, found)
                if (configuration := self._state.configuration) is not None:
                    self._lookout.follow_moves(configuration, self._is_reached)
                    self._lookout.compare(configuration, has_leader=self._hears_leader())
                    self._connect()
            if self._rival is None:
                await trio.sleep(_WATCH_SECONDS)

    def _is_in_order(self) -> bool:
        """Return whether there is a leader, all members are connected, and all listed nodes are members."""
        configuration = self._state.configuration
        return (
            configuration is not None
            and self._hears_leader()
            and all(map(self._is_reached, configuration.node_ids))
            and all(map(configuration.at, self._contacts))
        )

    def _log_once(self, text: str) -> None:
        """Log a status, unless it is the same as before."""
        if text != self._last_status:
            self._last_status = text
            _logger.info(text)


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
    make_peers = partial(
        Peers,
        network=network,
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
        peers=make_peers(identity=lambda: PeerIdentity(identity.node_id, own.name, driver.cluster_id, VERSION)),
        guest=make_peers(identity=lambda: PeerIdentity(f"guest-{identity.node_id}", "", "", VERSION)),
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
