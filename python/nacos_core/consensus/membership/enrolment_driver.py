"""The membership of this node: it forms or joins a cluster, gets its vote, and keeps finding the other members."""

import logging
from collections.abc import Awaitable, Callable
from functools import partial
from typing import TYPE_CHECKING, Final

import msgspec
import trio

from nacos_core.consensus.membership import member_list, rivals
from nacos_core.consensus.membership.data_summary import DataSummary
from nacos_core.consensus.membership.formation import (
    Adopt,
    AskToJoin,
    Decision,
    Follow,
    Wait,
    decide,
    find_former_cluster,
    is_invited,
)
from nacos_core.consensus.membership.lookout_driver import Lookout
from nacos_core.consensus.membership.requests import (
    Introduction,
    Join,
    Members,
)
from nacos_core.consensus.peers.addresses import Member as ListedMember
from nacos_core.consensus.raft.configuration import (
    Configuration,
    EnrolMember,
    Member,
    MemberChange,
    MembershipChangeError,
    MoveMember,
    PlaceMember,
    RemoveMember,
)
from nacos_core.consensus.raft.state import State
from nacos_core.errors import NacosCoreError
from nacos_core.replication.versions import VERSION
from nacos_core.system.troubles import Trouble

if TYPE_CHECKING:
    from nacos_core.consensus.peers.transport import Peers
    from nacos_core.consensus.raft.driver import RaftDriver
    from nacos_core.system.supervision import Supervisor

_logger = logging.getLogger(__name__)

FORMATION_INTERVAL_SECONDS: Final = 0.1
"""Interval at which a node without a cluster queries the others."""
JOINING_PATIENCE_SECONDS: Final = 1.0
"""A node that may not be a member yet asks to join again if it hears no leader for this time."""
ADDRESS_INTERVAL_SECONDS: Final = 0.5
"""Interval at which a node checks that the cluster has its current address."""
_WATCH_SECONDS: Final = 0.5
"""Interval at which a member compares its list with the members."""
_ASK_SECONDS: Final = 5.0
"""Interval at which it asks the other nodes while something is amiss. Without a leader, or without the other
site, it asks at each comparison."""
_CLAIM_SECONDS: Final = 3 * _ASK_SECONDS
"""How long the question of a member of another cluster counts as a sign that it still runs."""
_FOUNDING_SECONDS: Final = 3.0
"""How long a node with a site waits before it begins a cluster. It may replace a member whom the other site seeks."""
_VOTE_POLL_SECONDS: Final = 0.02
_REPLACE_SECONDS: Final = 10.0
"""How long a new member tries to remove the one that it replaces."""
_NO_VOTE: Final = "this node has joined its cluster, and gets a vote once it has caught up"


class Enrolment:
    """Makes the cluster follow the settings of this node, as far as that is safe, and reports the differences.

    Args:
        own: address and ports of this node.
        listed: the members of ``--cluster`` in canonical order; empty without this option.
        join: the address given by ``--join``.
        former: the members of the cluster that this node belonged to before its data was damaged.
        guest, predecessors: see ``Lookout``.
        has_joined: whether this node is known to be or to have been a member. It then does not ask to join, unless it
            has lost its log.
        joined: called once this node has become a member.
        new_cluster_id: returns a new id at each call.
        change_members: changes the membership at the current leader.
        site, is_standby: as in the settings.
    """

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
        change_members: Callable[[MemberChange], Awaitable[Configuration]],
        former: tuple[ListedMember, ...] = (),
        predecessors: tuple[ListedMember, ...] = (),
        site: str = "",
        is_standby: bool = False,
    ) -> None:
        self._node_id = node_id
        self._site, self._is_standby = site, is_standby
        self._site_refusal = ""
        """Why the cluster has not stored the site of this member."""
        self._replaced_by = ""
        self._on_replaced: Callable[[str], None] = lambda address: None
        self._own = own
        self._listed = listed
        contacts = tuple(dict.fromkeys((*listed, *([] if join is None else [join]), *former)))
        self._contacts = tuple(member.name for member in contacts)
        self._listed_names = tuple(member.name for member in listed)
        self._peers = peers
        self._lookout = Lookout(
            contacts=contacts,
            listed=self._listed_names,
            guest=guest,
            introduce=self.introduce,
            predecessors=predecessors,
        )
        self._has_joined = has_joined
        self._joined = joined
        self._new_cluster_id = new_cluster_id
        self.is_waiting = False
        """Whether this node takes no part in the cluster, because it may have a rival."""
        self._admitted = trio.Event()
        self._rival: rivals.Stop | None = None
        self._is_joining = False
        """From the first request to join until this node has its vote."""
        self._has_new_address = False
        """Whether this node has joined at an address that no member had."""
        self._last_status = ""
        self._change_members = change_members
        self._raft: RaftDriver | None = None
        self._summarize_data: Callable[[], DataSummary] | None = None
        self._claims: dict[str, tuple[float, Trouble]] = {}
        """By cluster id: until when it counts as having a member at the address of this node."""

    def attach(self, raft: RaftDriver, summarize_data: Callable[[], DataSummary] | None = None) -> None:
        """Set the driver of this node's replica, and the function that counts the data in its applied state."""
        self._raft, self._summarize_data = raft, summarize_data
        self.is_waiting = rivals.may_have_rival(self.introduce(), self._contacts)
        while self.is_waiting and raft.replica.has_to_apply:  # its data decides, and Raft does not run yet
            raft.replica.apply_some(trio.current_time())
        if self._state.configuration is None:
            self._has_joined = False  # a power failure occurred before its log was durable

    def when_replaced(self, callback: Callable[[str], None], known: str) -> None:
        """Call ``callback`` with the address of a node whose cluster was recovered from this one, unless ``known``."""
        self._on_replaced, self._replaced_by = callback, known

    @property
    def waiting_for(self) -> str:
        """Why this starting node is no full member yet; "" if it is one."""
        if self._raft is None:
            return ""
        if self._lacks_vote() and self._hears_leader():
            return _NO_VOTE
        is_starting = self.is_waiting or self._is_joining or self._state.configuration is None
        return self._last_status if is_starting else ""

    def troubles(self) -> list[Trouble]:
        """Return the current troubles of the member list."""
        if self._replaced_by:
            return []  # their remedies would keep this cluster
        found = self._lookout.troubles
        if self._site_refusal:
            found.append(Trouble("site_refused", f"this member is not in a site yet: {self._site_refusal}"))
        found += [trouble for until, trouble in self._claims.values() if trio.current_time() < until]
        if self._raft is not None and self._shares_address():
            name = self._own.name
            text = f"{name} is the address of two members: give each its own with the setting `advertise`"
            found.append(Trouble("address_taken", text, (name,)))
        return found

    def replaced_ids(self) -> set[str]:
        """Return the members at whose addresses an empty node has answered."""
        configuration = self._state.configuration
        replaced = [] if configuration is None else member_list.replaced_members(configuration, self._lookout.found)
        return {member.node_id for member in replaced}

    def introduce(self) -> Introduction:
        """Return the identity and cluster of this node."""
        state = self._state
        node_ids = () if state.configuration is None else state.configuration.node_ids
        return Introduction(
            node_id=self._node_id,
            address=self._own.name,
            peer_port=self._own.peer_port,
            listed=",".join(str(member) for member in self._listed),
            configuration_index=state.configuration_index,
            configuration=state.configuration,
            is_waiting=self.is_waiting,
            committed_configuration_index=state.configurations[0][0] if state.configurations else 0,
            reached_ids=tuple(filter(self._peers.is_connected, node_ids)),
            version=VERSION,
            holdings=self._find_summary(),
            site=self._site,
            is_standby=self._is_standby,
            replaced_by=self._replaced_by,
            sought=self._lookout.sought,
        )

    def answer(self, sender: Introduction | None) -> Introduction:
        """Return the introduction of this node to another one, and note if that one expects another node here."""
        if sender is not None:
            self._look_for_successor(sender)
        own, now = self.introduce(), trio.current_time()
        if own.replaced_by or sender is None:
            return own
        if self._site and sender.site and own.configuration is None and sender.seeks(own.address):
            self._lookout.note_inviter(sender)  # its options may name only nodes that are empty too, or lost
        if sender.configuration and (trouble := member_list.claim(own, sender)) is not None:
            self._claims = {name: each for name, each in self._claims.items() if now < each[0]}
            # Keep the first text, because each new one would be reported as a new trouble.
            _, first = self._claims.get(sender.configuration.cluster_id, (now, trouble))
            if first is trouble:
                _logger.warning("%s", trouble.text)
            self._claims[sender.configuration.cluster_id] = (now + _CLAIM_SECONDS, first)
        return own

    def _look_for_successor(self, other: Introduction) -> None:
        if not self._replaced_by and (address := rivals.find_successor(self.introduce(), other)):
            self._replaced_by = address
            self._on_replaced(address)

    def _find_summary(self) -> DataSummary | None:
        if self._summarize_data is None:
            return None
        replica = self._driver.replica
        unapplied_count = max(replica.last_log_index, replica.leader_commit_index) - replica.last_applied
        return msgspec.structs.replace(self._summarize_data(), unapplied_count=unapplied_count)

    def is_reached(self, node_id: str) -> bool:
        """Return whether a member is this node, or connected."""
        return node_id == self._node_id or self._peers.is_connected(node_id)

    def connect(self) -> None:
        """Keep connections to the current members, at the addresses where they run."""
        configuration = self._state.configuration
        if configuration is not None and not self.is_waiting:
            others = (member for member in configuration.members if member.node_id != self._node_id)
            self._peers.set_members({member.node_id: self._lookout.address_of(member) for member in others})

    async def wait_admitted(self) -> None:
        """Wait until this node may take part in Raft. A node that may have a rival asks the others first."""
        if self.is_waiting:
            await self._admitted.wait()

    async def wait_for_vote(self) -> None:
        """Wait until a node that is joining has its vote.

        A rolling restart goes on when a node is ready. Without that vote, the next restart could end the majority.
        """
        await self.wait_admitted()
        while self._is_joining or (self._lacks_vote() and self._hears_leader()):  # noqa: ASYNC110 - also by silence
            await trio.sleep(_VOTE_POLL_SECONDS)

    @property
    def found_standby_site(self) -> str:
        """The standby site according to the nodes that have answered; empty if they know none."""
        known = (each for each in self._lookout.found.values() if each.seeks(self._own.name))
        newest = max(known, key=lambda each: each.configuration_index, default=None)
        return newest.configuration.standby_site if newest and newest.configuration else ""

    async def wait_for_majority(self, node_id: str, cluster_id: str) -> Configuration:
        """Wait until a majority of the cluster of a damaged member runs without it; see ``find_former_cluster``."""
        while True:
            found = await self._lookout.ask_all()
            if (configuration := find_former_cluster(self._own.name, node_id, cluster_id, found)) is not None:
                if rivals.has_majority(configuration, found):
                    return configuration
                self._lookout.remember(configuration)
            await trio.sleep(_WATCH_SECONDS)

    async def run(self, supervisor: Supervisor) -> str:
        """Run until cancelled, or until this node must stop because a rival goes on. Return the reason then."""
        keep_running = partial(supervisor.keep_running, "members")
        await keep_running(self._admit)
        if self._rival is None:
            async with trio.open_nursery() as nursery:
                nursery.start_soon(keep_running, self._form)
                nursery.start_soon(keep_running, self._keep_own_entry)
                await keep_running(self._watch)
                nursery.cancel_scope.cancel()
        assert self._rival is not None, "only a rival ends these tasks"
        self.is_waiting = True  # its last messages would count as those of the rival
        return self._rival.reason

    @property
    def _driver(self) -> RaftDriver:
        assert self._raft is not None, "attach must be called first"
        return self._raft

    @property
    def _state(self) -> State:
        return self._driver.replica.machine.state

    # --- becoming a member -------------------------------------------------------------------------------------------

    async def _admit(self) -> None:
        """Run until this node may take part in the cluster, or has found a rival that goes on."""
        while self.is_waiting:
            found = await self._lookout.ask_all(self._look_for_successor)
            match rivals.admit(self.introduce(), self._contacts, found):
                case Wait(reason):
                    self._log_once(reason)
                    await trio.sleep(FORMATION_INTERVAL_SECONDS)
                case rivals.Stop() as stop:
                    self._rival = stop
                    return
                case None:
                    self.is_waiting = False
                    self.connect()
                    self._admitted.set()

    async def _form(self) -> None:
        """Run until this node is a member with a vote."""
        if not self._has_joined:
            delay_seconds = _FOUNDING_SECONDS if self._site else 0
            founds_at = trio.current_time() + delay_seconds
            names = self._contacts or (self._own.name,)
            while not self._is_membership_certain():
                if not self._hears_leader():
                    found = await self._lookout.ask_all()
                    others = {name: each for name, each in found.items() if each.address != self._own.name}
                    decision = decide(self.introduce(), names, others, self._new_cluster_id)
                    is_founding = isinstance(decision, Adopt) and not any(it.configuration for it in others.values())
                    if not is_founding or trio.current_time() >= founds_at:
                        await self._follow(decision)
                        founds_at = trio.current_time() + delay_seconds  # the sought node may start last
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
            assert configuration is not None, "a member has a configuration"
            member = member_list.replaced_member(configuration, self._listed_names, found)
            if member is None:
                return
            try:
                await self._change_members(RemoveMember(member.node_id))
            except NacosCoreError as error:
                self._log_once(f"cannot remove {member.address} yet, which this node replaces: {error}")
                await trio.sleep(FORMATION_INTERVAL_SECONDS)
            else:
                _logger.warning("this node replaces %s, which is not in its list and does not answer", member.address)
                return

    def _lacks_vote(self) -> bool:
        """Return whether this node is a member of the primary site, but no voter in the committed configuration."""
        state, known = self._state, self._state.configuration
        if state.is_removed or known is None or self._node_id not in known.ids_in(known.primary_site):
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
        replica = self._driver.replica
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
                self._driver.bootstrap(configuration)
                _logger.info("cluster created: cluster=%s members=%s", configuration.cluster_id, _names(configuration))
            case Follow(configuration):
                self._log_once(f"this node is a member, waiting for the leader: cluster={configuration.cluster_id}")
            case AskToJoin(names, configuration):
                own = self.introduce()
                self._lookout.remember(configuration)
                is_new_site = own.site not in ("", *configuration.sites) and not own.is_standby
                if is_new_site and is_invited(own, configuration, await self._lookout.ask_all()):
                    own = msgspec.structs.replace(own, is_standby=True)
                try:
                    member = own.as_member(configuration)
                except MembershipChangeError as error:
                    self._rival = rivals.Stop(f"this node cannot join: {error}")
                    return
                self._is_joining = True
                self._has_new_address = configuration.at(self._own.name) is None
                refusals = await self._join(names, member)
                lost = member_list.lost_majority(configuration, self._lookout.found)
                if refusals:
                    self._log_once("; ".join(refusals) if lost is None else lost.text)

    async def _join(self, names: tuple[str, ...], member: Member) -> list[str]:
        """Ask these nodes in turn, until one of them adds this node. Return their refusals if none does."""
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
        """Ask the cluster to store a new address or the site of this node, and to give it a vote if it is due."""
        while True:
            if not isinstance(change := self._next_own_change(), PlaceMember):
                self._site_refusal = ""
            if change is not None:
                try:
                    await self._change_members(change)
                except NacosCoreError as error:
                    if isinstance(change, PlaceMember) and self._hears_leader():
                        self._site_refusal = str(error)
                    self._log_once(f"cannot update this node in the cluster yet: {error}: address={self._own.name}")
            await trio.sleep(ADDRESS_INTERVAL_SECONDS)

    def _next_own_change(self) -> MemberChange | None:
        known, own = self._state.configuration, self._own
        member = None if known is None else known.find(self._node_id)
        if known is None or member is None or self._state.is_removed:
            return None
        if self._site and not (member.site or member.peer_port or self._site_refusal):
            return PlaceMember(self._node_id, self._site)  # first, because nodes join once it has an address
        if (member.address, member.peer_port) != (own.name, own.peer_port):
            return MoveMember(self._node_id, own.name, own.peer_port, swaps=not self._shares_address())
        if member.part == "learner" and not known.is_standby(member):
            return EnrolMember(self._node_id)
        return PlaceMember(self._node_id, self._site) if self._site and not member.site else None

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
                elif self._is_urgent() or trio.current_time() - asked_at >= _ASK_SECONDS:
                    found = await self._lookout.ask_all(self._look_for_successor)
                    asked_at = trio.current_time()
                    self._rival = self._rival or rivals.check(self.introduce(), self._contacts, found)
                if (configuration := self._state.configuration) is not None and not self._replaced_by:
                    self._lookout.follow_moves(configuration, self.is_reached)
                    self._lookout.compare(configuration, has_leader=self._hears_leader())
                    self.connect()
            if self._rival is None:
                await trio.sleep(_WATCH_SECONDS)

    def _is_urgent(self) -> bool:
        configuration = self._state.configuration
        if configuration is None or not self._hears_leader():
            return True
        if far := configuration.find_far(self._node_id):
            return not any(map(self.is_reached, far))
        return bool(self._site) and not all(map(configuration.at, self._lookout.sought))

    def _is_in_order(self) -> bool:
        """Return whether there is a leader, all members are connected, and all listed nodes are members."""
        configuration = self._state.configuration
        return (
            configuration is not None
            and configuration.has_at(self._node_id, self._own.name, self._own.peer_port)
            and self._hears_leader()
            and all(map(self.is_reached, configuration.node_ids))
            and all(map(configuration.at, self._lookout.sought))
        )

    def _log_once(self, text: str) -> None:
        """Log a status, unless it is the same as before."""
        if text != self._last_status:
            self._last_status = text
            _logger.info(text)


def _names(configuration: Configuration) -> str:
    return ", ".join(member.address for member in configuration.members)
