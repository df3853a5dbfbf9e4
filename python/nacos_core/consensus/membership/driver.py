"""Cluster membership on trio: connects the replica and the features with the peers, and changes the members."""

import logging
import random
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from typing import TYPE_CHECKING, Any, Final, Protocol

import msgspec
import trio

from nacos_core._core import LogError, LogFailed
from nacos_core.consensus.distro.messages import Changes, DirectMessage, DistroMessage, Load, Message, Page
from nacos_core.consensus.membership.address_driver import AddressKeeper, ReachedAddresses
from nacos_core.consensus.membership.data_summary import DataSummary
from nacos_core.consensus.membership.enrolment_driver import Enrolment
from nacos_core.consensus.membership.requests import (
    ChangeMembers,
    Done,
    Introduce,
    Introduction,
    Join,
    Members,
    TransferLeadership,
)
from nacos_core.consensus.peers.address_book import AddressBook, plain_ip
from nacos_core.consensus.peers.addresses import Member as ListedMember
from nacos_core.consensus.peers.addresses import PeerAddress, parse_member
from nacos_core.consensus.peers.declarations import Notice, NoticeEnvelope, Question, QuestionEnvelope, name_of, pack
from nacos_core.consensus.peers.envelopes import Envelopes
from nacos_core.consensus.peers.handshake import Identity as PeerIdentity
from nacos_core.consensus.peers.mismatches import Mismatches
from nacos_core.consensus.peers.network import Listener as PeerListener
from nacos_core.consensus.peers.network import Network, TcpNetwork
from nacos_core.consensus.peers.secrets import Secrets
from nacos_core.consensus.peers.transport import Peers
from nacos_core.consensus.peers.wire import RequestHandler
from nacos_core.consensus.raft.configuration import (
    AddMember,
    Configuration,
    EnrolMember,
    MemberChange,
    MembershipChangeError,
    MoveMember,
    RemoveMember,
)
from nacos_core.consensus.raft.effects import RoleChanged
from nacos_core.consensus.raft.interfaces import Listener
from nacos_core.consensus.raft.messages import ReplicaMessage
from nacos_core.consensus.raft.state import Role, State
from nacos_core.consensus.sites.guard import EraGuard, EraRefused, WithLineage
from nacos_core.consensus.sites.lineage import Lineage
from nacos_core.consensus.troubles import describe_mismatch
from nacos_core.errors import MembershipRefused, NotReady, OutcomeUnknown, StartError
from nacos_core.replication.versions import VERSION
from nacos_core.system.clock import WallClock
from nacos_core.system.supervision import Supervisor
from nacos_core.system.troubles import Trouble

if TYPE_CHECKING:
    from nacos_core.consensus.membership.settings import ClusterSettings
    from nacos_core.consensus.raft.driver import RaftDriver
    from nacos_core.settings import Settings
    from nacos_core.system.identity import Identity as NodeIdentity
    from nacos_core.system.services import RandomBytes, ThreadRunner
    from nacos_core.system.storage import Storage

_logger = logging.getLogger(__name__)

LEAVE_SECONDS: Final = 0.2
"""How long a stopping node waits until its last message is sent."""


class DistroPeer(Protocol):
    """The replication of ephemeral instances, as the connections of the cluster see it."""

    def set_members(self, configuration: Configuration) -> None:
        """Replace the members."""

    def on_peer_connected(self, node_id: str) -> None:
        """Handle a new connection."""

    def on_peer_disconnected(self, node_id: str) -> None:
        """Handle the end of a connection."""

    def on_receiving(self, node_id: str) -> None:
        """Handle a part of a long message, behind which the other messages of its sender wait."""

    def receive(self, sender_id: str, message: DistroMessage) -> None:
        """Handle a message."""

    def notify_subscribers(self) -> None:
        """Push the lists that messages have changed."""

    def handle_load_request(self, peer: PeerIdentity, request: Load) -> Page:
        """Return a page of records for a starting member."""


class ClusterDriver(Listener):
    """Driver of a node that has peers. See ``Enrolment`` for the arguments."""

    def __init__(
        self,
        *,
        node_id: str,
        own: ListedMember,
        listed: tuple[ListedMember, ...],
        join: ListedMember | None,
        peers: Peers,
        guest: Peers,
        has_joined: bool,
        joined: Callable[[], None],
        new_cluster_id: Callable[[], str],
        supervisor: Supervisor,
        addresses: AddressKeeper | None = None,
        former: tuple[ListedMember, ...] = (),
        predecessors: tuple[ListedMember, ...] = (),
        site: str = "",
        is_standby: bool = False,
    ) -> None:
        self._addresses = addresses
        self._supervisor = supervisor
        self._node_id = node_id
        self._own = own
        self._peers = peers
        self._contacts = {each.peer_address: each.name for each in (*listed, join, *former) if each is not None}
        self._envelopes = Envelopes(peers)
        self._enrolment = Enrolment(
            node_id=node_id,
            own=own,
            listed=listed,
            join=join,
            peers=peers,
            guest=guest,
            has_joined=has_joined,
            joined=joined,
            new_cluster_id=new_cluster_id,
            change_members=self.change_members,
            former=former,
            predecessors=predecessors,
            site=site,
            is_standby=is_standby,
        )
        self._raft: RaftDriver | None = None
        self._distro: DistroPeer | None = None
        self._cluster_id = ""
        self._has_raft_messages = self._has_copies = self._has_other_messages = False
        """The kinds of messages since the last ``_process_messages``. The first two are frequent, and need less."""
        self._connect_callbacks: list[Callable[[str], None]] = []
        self._removal_callbacks: list[Callable[[], None]] = []
        callbacks = peers.callbacks
        callbacks.on_message = supervisor.guard("messages of members", self._handle_message)
        callbacks.on_connected = self._handle_connect
        callbacks.requests = {
            QuestionEnvelope: self._envelopes.handle_question,
            Introduce: lambda peer, request: self._enrolment.answer(request.sender),
            Join: self._handle_join,
            ChangeMembers: self._handle_change_members,
            TransferLeadership: self._handle_transfer,
        }
        if addresses is not None:
            self.when_connected(lambda node_id: addresses.share(self.send))
            self.listen(ReachedAddresses, addresses.take)

    def set_distro(self, distro: DistroPeer) -> None:
        """Set the handler of registration messages. Call this before ``attach``."""
        self._distro = distro
        self._connect_callbacks.append(self._supervisor.guard("distro", distro.on_peer_connected))
        self.answer(Load, distro.handle_load_request)

    def attach(
        self,
        raft: RaftDriver,
        process_events: Callable[[], None],
        summarize_data: Callable[[], DataSummary] | None = None,
    ) -> None:
        """Set the driver of the replica whose listener this is, and parts of its node."""
        self._raft = raft
        self.era_guard = EraGuard(raft.replica, self._name_peer, trio.current_time)
        self.listen(EraRefused, self.era_guard.handle_refusal)
        self.listen(WithLineage, lambda sender_id, it: self._handle_raft_message(sender_id, it.message, it.lineage))
        callbacks = self._peers.callbacks
        callbacks.process_events = partial(self._supervisor.attempt, "messages of members", process_events)
        callbacks.process_messages = partial(self._supervisor.attempt, "messages of members", self._process_messages)
        callbacks.on_lost = self._supervisor.guard("members", self._handle_disconnect)
        callbacks.on_receiving = self._supervisor.guard("messages of members", self._handle_receiving)
        self._enrolment.attach(raft, summarize_data)
        if (configuration := self._state.configuration) is not None:
            self._set_configuration(configuration)

    @property
    def raft(self) -> RaftDriver:
        """The driver of this node's replica."""
        assert self._raft is not None, "attach must be called first"
        return self._raft

    @property
    def secrets(self) -> Secrets:
        """The cluster secrets that this node accepts."""
        return self._peers.secrets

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
        return self._enrolment.waiting_for

    @property
    def found_standby_site(self) -> str:
        """See ``Enrolment.found_standby_site``."""
        return self._enrolment.found_standby_site

    def troubles(self) -> list[Trouble]:
        """Return the current troubles of the member list."""
        return self._list_mismatches() + self._enrolment.troubles() + self.era_guard.troubles()

    def _list_mismatches(self) -> list[Trouble]:
        if not (found := self._peers.mismatches.find(trio.current_time())):
            return []
        names, configuration = dict(self._contacts), self._state.configuration
        for each in self._peers.states():
            if configuration is not None and (member := configuration.find(each.node_id)) is not None:
                names[each.address] = member.address
        return [describe_mismatch(name) for name in sorted({names[each] for each in found if each in names})]

    def listen(self, kind: type[Notice], handler: Callable[[str, Any], None]) -> None:
        """Register a handler for a type of notice. Its arguments are the id of the sender and the notice."""
        self._envelopes.listen(kind, handler)

    def answer(self, request: type, handler: RequestHandler) -> None:
        """Register a handler for a type of question or request."""
        if issubclass(request, Question):
            self._envelopes.answer(request, handler)
        else:
            self._peers.callbacks.requests[request] = handler

    def when_connected(self, callback: Callable[[str], None]) -> None:
        """Call ``callback`` with the id of a member after each new connection to it."""
        self._connect_callbacks.append(self._supervisor.guard("members", callback))

    def when_removed(self, callback: Callable[[], None]) -> None:
        """Call ``callback`` when this node learns that it was removed from its cluster."""
        self._removal_callbacks.append(callback)

    def when_replaced(self, callback: Callable[[str], None], known: str) -> None:
        """See ``Enrolment.when_replaced``."""
        self._enrolment.when_replaced(callback, known)

    async def ask(self, node_id: str, request: msgspec.Struct, seconds: float) -> Any:
        """Send a request to a member and return its response. See ``Envelopes.ask`` for the exceptions."""
        if isinstance(request, Question):
            return await self._envelopes.ask(node_id, request, seconds)
        return await self._peers.ask(node_id, request, seconds=seconds)

    def send(self, to: str, message: DistroMessage | Notice) -> int:
        """Queue a message, which may be lost, and return its size in bytes; 0 if it was dropped."""
        if self._enrolment.is_waiting:
            return 0
        return self._envelopes.send(to, message) if isinstance(message, Notice) else self._peers.send(to, message)

    def send_now(self, messages: list[tuple[str, ReplicaMessage]]) -> None:
        """Send messages, which may be lost, to their receivers; see ``Peers.send_now``."""
        if self._enrolment.is_waiting:
            return
        if (lineage := self.era_guard.find_lineage()) is None:
            self._peers.send_now(messages)
        else:
            self._peers.send_now((to, pack(WithLineage(lineage, message))) for to, message in messages)

    def is_connected(self, node_id: str) -> bool:
        """Return whether there is a connection to a member."""
        return self._peers.is_connected(node_id)

    def suggest_address(self, host: str, ip: str) -> None:
        """Try this IP address too if the host name of a member does not lead to it."""
        self._peers.book.note(host, ip)

    def is_refused(self, node_id: str) -> bool:
        """Return whether the machine of a member refused the last connection, so that its process is gone."""
        return self._peers.is_refused(node_id)

    def has_recent_mismatch(self) -> bool:
        """Return whether a member seems to run with another secret."""
        return self._peers.has_recent_mismatch()

    def replaced_ids(self) -> set[str]:
        """Return the members at whose addresses an empty node has answered, so that their processes are gone."""
        return self._enrolment.replaced_ids()

    def version_of(self, node_id: str) -> int | None:
        """Return the cluster version that a member announced; None if there is no connection."""
        if node_id == self._node_id:
            return VERSION
        peer = self._peers.identity_of(node_id)
        return None if peer is None else peer.version

    def require_version(self, minimum: int) -> None:
        """Refuse nodes with a lower cluster version from now on."""
        self._peers.require_version(minimum)

    async def wait_admitted(self) -> None:
        """Wait until this node may take part in Raft."""
        await self._enrolment.wait_admitted()

    async def wait_for_vote(self) -> None:
        """Wait until a node that is joining has its vote."""
        await self._enrolment.wait_for_vote()

    async def wait_for_majority(self, node_id: str, cluster_id: str) -> tuple[Configuration, tuple[str, ...]]:
        """Wait until a majority of the cluster of a damaged member runs without it. Return cluster and peers."""
        configuration = await self._enrolment.wait_for_majority(node_id, cluster_id)
        return configuration, configuration.list_others(self._own.name)

    async def drain(self) -> None:
        """Wait up to ``LEAVE_SECONDS`` until all messages queued for members were passed to the network."""
        with trio.move_on_after(LEAVE_SECONDS):
            await self._peers.drain()

    async def run(self, listener: PeerListener) -> None:
        """Run until cancelled.

        Raises:
            StartError: this node must stop, because a rival goes on.
        """
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._peers.run, listener)
            if self._addresses is not None:
                nursery.start_soon(self._supervisor.keep_running, "members", self._addresses.run)
            reason = await self._enrolment.run(self._supervisor)
            nursery.cancel_scope.cancel()
        raise StartError(reason)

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
            "this node was removed from its cluster and sends its clients away. To join again, move its data folder "
            "aside and start it: node=%s address=%s cluster=%s",
            self._node_id,
            self._own.name,
            self._cluster_id,
        )
        for callback in self._removal_callbacks:
            callback()

    # --- members -----------------------------------------------------------------------------------------------------

    async def change_members(self, change: MemberChange) -> Configuration:
        """Change the membership at the current leader. If this is cancelled, the outcome is unknown.

        Raises:
            MembershipRefused, CallRefused: the change was refused.
            NotReady, PeerUnreachable, OutcomeUnknown: there is no leader, or it did not respond.
        """
        if self.raft.replica.is_leader:
            return await self.raft.change(change)
        leader_id = self._leader_id()
        try:
            response: Members = await self._peers.ask(leader_id, ChangeMembers(change))
        except OutcomeUnknown:
            # The entry that removes the leader closes the connection to it, and may arrive before its response.
            configuration = self._state.configuration
            if change != RemoveMember(leader_id) or configuration is None or configuration.find(leader_id) is not None:
                raise
            return configuration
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
            if known.part == "learner" and not configuration.is_standby(known):
                return await self.change_members(EnrolMember(known.node_id))
            if self._enrolment.is_reached(known.node_id):
                return configuration
            remedy = "start it. If it has lost its data, it joins again when it is started with --cluster or --join"
            raise MembershipRefused(f"{address} is a member, but does not answer: {remedy}")
        found: Introduction = await self._peers.call(listed.peer_address, Introduce())
        if found.configuration is not None:
            theirs = found.configuration.cluster_id
            if theirs == self._cluster_id:
                raise MembershipRefused(
                    f"{address} was taken out: to join again, move its data folder aside and start it"
                )
            raise MembershipRefused(f"{address} belongs to cluster {theirs} already, and this is {self._cluster_id}")
        try:
            member = found.as_member(configuration)
        except MembershipChangeError as error:
            raise MembershipRefused(f"{address} cannot join: {error}") from None
        return await self.change_members(AddMember(member))

    async def hand_over(self, node_id: str) -> None:
        """Transfer the leadership to another voter. See ``change_members`` for the exceptions."""
        if self.raft.replica.is_leader:
            await self.raft.hand_over(node_id)
        else:
            await self._peers.ask(self._leader_id(), TransferLeadership(node_id))

    def introduce(self) -> Introduction:
        """Return the identity and cluster of this node."""
        return self._enrolment.introduce()

    @property
    def _state(self) -> State:
        return self.raft.replica.machine.state

    def _log_fields(self, node_id: str) -> str:
        """Return id and address of a connected peer as fields of a log line."""
        peer = self._peers.identity_of(node_id)  # the stored address may be a former one while this node catches up
        return f"node={node_id}" if peer is None else f"node={node_id} address={peer.address}"

    def _name_peer(self, node_id: str) -> str:
        peer = self._peers.identity_of(node_id)
        return f"node {node_id}" if peer is None else peer.address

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
        self._enrolment.connect()

    # --- requests of peers -------------------------------------------------------------------------------------------

    def _handle_connect(self, node_id: str) -> None:
        for callback in self._connect_callbacks:
            callback(node_id)

    def _handle_disconnect(self, node_id: str) -> None:
        self.raft.peer_lost(node_id)
        if self._distro is not None:
            self._distro.on_peer_disconnected(node_id)

    def _handle_receiving(self, sender_id: str) -> None:
        if not self._enrolment.is_waiting:
            self.raft.receiving(sender_id)
            if self._distro is not None:
                self._distro.on_receiving(sender_id)

    def _process_messages(self) -> None:
        has_raft_messages, has_copies, has_others = self._has_raft_messages, self._has_copies, self._has_other_messages
        self._has_raft_messages = self._has_copies = self._has_other_messages = False
        if has_others or (has_copies and has_raft_messages):
            self._peers.callbacks.process_events()
        elif has_copies and self._distro is not None:
            self._distro.notify_subscribers()
        else:
            self.raft.process_messages()

    def _handle_message(self, sender_id: str, message: ReplicaMessage | DirectMessage | NoticeEnvelope) -> None:
        if self._enrolment.is_waiting:
            return
        if isinstance(message, NoticeEnvelope):
            self._has_other_messages |= message.name != name_of(WithLineage)
            self._envelopes.handle_notice(sender_id, message)
            return
        if isinstance(message, Message):
            if isinstance(message, Changes):
                self._has_copies = True
            else:
                self._has_other_messages = True
            if self._distro is not None:
                self._distro.receive(sender_id, message)
            return
        self._handle_raft_message(sender_id, message, None)

    def _handle_raft_message(self, sender_id: str, message: ReplicaMessage, lineage: Lineage | None) -> None:
        if not self.era_guard.admits(sender_id, message, lineage):
            self.send(sender_id, EraRefused())
            return
        self._has_raft_messages = True
        try:
            self.raft.receive(sender_id, message)
        except LogFailed:
            raise
        except (ValueError, LogError) as error:
            _logger.error("invalid %s message: %s: %s", type(message).__name__, error, self._log_fields(sender_id))

    async def _handle_join(self, peer: PeerIdentity, request: Join) -> Members:
        configuration, member = self._state.configuration, request.member
        change: MemberChange = AddMember(member)
        if configuration is not None and configuration.find(member.node_id) is not None:
            if configuration.has_at(member.node_id, member.address, member.peer_port):
                return Members(configuration)
            change = MoveMember(member.node_id, member.address, member.peer_port)
        return Members(await self.change_members(change))

    async def _handle_change_members(self, peer: PeerIdentity, request: ChangeMembers) -> Members:
        if not self.raft.replica.is_leader:
            raise NotReady("this node does not lead any more, try again")
        return Members(await self.raft.change(request.change))

    async def _handle_transfer(self, peer: PeerIdentity, request: TransferLeadership) -> Done:
        if not self.raft.replica.is_leader:
            raise NotReady("this node does not lead any more, try again")
        await self.raft.hand_over(request.node_id)
        return Done()


def make_driver(
    identity: NodeIdentity,
    settings: Settings,
    cluster_settings: ClusterSettings,
    *,
    network: Network | None,
    joined: Callable[[], None],
    random_bytes: RandomBytes,
    supervisor: Supervisor,
    resources: ExitStack,
    storage: Storage,
    wall_clock: WallClock,
    run_in_thread: ThreadRunner,
    rekey: Callable[[bytes], None],
) -> tuple[ClusterDriver, PeerListener]:
    """Open the port for peers, and create the driver of a node that has some or may get some."""
    own = cluster_settings.own
    secrets = Secrets(
        settings.cluster_secret,
        settings.old_cluster_secret,
        overlap_ms=round(settings.cluster_secret_overlap.total_seconds() * 1000),
        storage=storage,
        wall_clock=wall_clock,
        rekey=rekey,
    )
    network = network or _tcp_network(settings, secrets)
    listener = network.listen(PeerAddress(settings.host, own.peer_port))
    resources.callback(listener.close)
    make_peers = partial(
        Peers,
        network=network,
        secrets=secrets,
        mismatches=Mismatches(),
        random_bytes=random_bytes,
        rng=random.Random(random_bytes(8)),
        supervisor=supervisor,
        book=AddressBook(),
    )
    ip = plain_ip(settings.hosts[0])
    peers = make_peers(identity=lambda: PeerIdentity(identity.node_id, own.name, driver.cluster_id, VERSION, ip))
    stored = tuple(map(parse_member, identity.peers))
    # Only a restore stores the node's own address too. A copy that runs elsewhere must leave the original alone.
    is_restored_in_place = bool(cluster_settings.site) and own in stored
    driver: ClusterDriver = ClusterDriver(
        node_id=identity.node_id,
        own=own,
        listed=cluster_settings.listed,
        join=cluster_settings.join,
        site=cluster_settings.site,
        is_standby=cluster_settings.is_standby,
        peers=peers,
        guest=make_peers(identity=lambda: PeerIdentity(f"guest-{identity.node_id}", own.name, "", VERSION, ip)),
        addresses=AddressKeeper(peers, storage, wall_clock, run_in_thread),
        former=() if identity.has_joined else stored,
        predecessors=stored if is_restored_in_place else (),
        has_joined=identity.has_joined,
        joined=joined,
        supervisor=supervisor,
        new_cluster_id=lambda: random_bytes(8).hex(),
    )
    return driver, listener


def _tcp_network(settings: Settings, secrets: Secrets) -> Network:
    if settings.cluster_secret is None:
        return TcpNetwork()
    from nacos_core.consensus.peers.encryption import EncryptedNetwork

    return EncryptedNetwork(TcpNetwork(), secrets, is_required=settings.cluster_tls == "required")
