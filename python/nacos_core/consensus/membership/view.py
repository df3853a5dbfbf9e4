"""State of the cluster as a node sees it, and the operations of administrators on its members."""

from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Final

import msgspec
import trio

from nacos_core._core import Log
from nacos_core.common.addresses import host_of, join_address
from nacos_core.consensus.distro.driver import DistroDriver
from nacos_core.consensus.raft.configuration import Configuration, Member, RemoveMember, ResumeCopy
from nacos_core.consensus.raft.driver import RaftDriver
from nacos_core.errors import MembershipRefused, NacosCoreError, OutcomeUnknown
from nacos_core.results.cluster import FollowerState, RaftState
from nacos_core.system.supervision import Starter

if TYPE_CHECKING:
    from nacos_core.consensus.membership.driver import ClusterDriver

_RESUME_SECONDS: Final = 5.0


class ClusterView:
    """The cluster as this node sees it.

    Args:
        address: current address for clients; empty without sockets.
        cluster: None if the node stands alone.
        process_events: called after each operation, so that its response is sent.
    """

    def __init__(
        self,
        *,
        raft: RaftDriver,
        address: str,
        incarnation: int,
        log: Log,
        cluster: ClusterDriver | None,
        distro: DistroDriver,
        nursery: Starter,
        process_events: Callable[[], None],
    ) -> None:
        self._raft = raft
        self._address = address
        self._incarnation = incarnation
        self._log = log
        self._cluster = cluster
        self._distro = distro
        self._nursery = nursery
        self._process_events = process_events

    def members(self) -> tuple[Member, ...]:
        """Return the members by their ids."""
        configuration = self._raft.replica.machine.state.configuration
        members = () if configuration is None else configuration.members
        if self._cluster is None:  # only members with peers store new addresses
            return tuple(msgspec.structs.replace(each, address=self._address) for each in members)
        return members

    @property
    def configuration(self) -> Configuration:
        """The configuration in force; an empty one until this node is a member."""
        return self._raft.replica.machine.state.configuration or Configuration("", ())

    @property
    def is_outdated(self) -> bool:
        """Whether this node knows of a forced promotion, but does not have the data of the promoted site yet."""
        return self._raft.replica.machine.is_outdated

    @property
    def founding_version(self) -> int:
        """See ``Configuration``."""
        return self._raft.replica.machine.state.founding_version

    @property
    def cluster_id(self) -> str:
        """Id of the cluster; empty until this node is a member."""
        configuration = self._raft.replica.machine.state.configuration
        return "" if configuration is None else configuration.cluster_id

    @property
    def is_paused_copy(self) -> bool:
        """See ``Configuration``. Only a committed entry ends the pause."""
        replica = self._raft.replica
        known = (
            replica.applied_configuration[1] if replica.applied_configuration else replica.machine.state.configuration
        )
        return known is not None and known.is_paused_copy

    @property
    def stands_alone(self) -> bool:
        """Whether the node was started without a cluster."""
        return self._cluster is None

    @property
    def node_id(self) -> str:
        """Id of this node."""
        return self._raft.replica.node_id

    @property
    def leader_id(self) -> str:
        """Id of the leader; empty if none is known."""
        return self._raft.replica.leader_id

    @property
    def incarnation(self) -> int:
        """Number of starts of this node."""
        return self._incarnation

    @property
    def disk_full(self) -> str:
        """Reason why this node cannot write to its disk; empty while it can."""
        return self._raft.replica.disk_full

    def state_of(self, node_id: str) -> str:
        """Return the state of a member as this node sees it: UP, SUSPICIOUS or DOWN."""
        liveness = self._distro.liveness(node_id)
        if liveness is not None:
            return liveness.value
        return "UP" if node_id == self.node_id else "DOWN"

    def is_vacated(self, node_id: str) -> bool:
        """Return whether a member has been down for longer than its clients need to move to the others."""
        return self._distro.is_vacated(node_id)

    def raft_state(self) -> RaftState:
        """Return the current Raft state of this node."""
        replica, log = self._raft.replica, self._log
        state = replica.machine.state
        configuration = state.configuration
        return RaftState(
            cluster_id="" if configuration is None else configuration.cluster_id,
            node_id=replica.node_id,
            role=state.role.value,
            term=replica.machine.current_term,
            leader_id=state.leader_id,
            last_log_index=log.last_index,
            synced_index=log.synced_index,
            commit_index=state.commit_index,
            last_applied=replica.last_applied,
            first_log_index=log.first_index,
            snapshot_index=log.snapshot_index,
            configuration_index=state.configuration_index,
            voters=() if configuration is None else configuration.voters,
            is_removed=state.is_removed,
            followers=self._followers(),
        )

    def _followers(self) -> list[FollowerState]:
        leading = self._raft.replica.machine.leading
        if leading is None:
            return []
        now = trio.current_time()
        addresses = {member.node_id: member.address for member in self.members()}
        return [
            FollowerState(
                node_id=node_id,
                address=addresses.get(node_id, ""),
                match_index=progress.match_index,
                lag=max(0, self._log.last_index - progress.match_index),
                pace=progress.pace.value,
                heard_ms_ago=None if progress.heard_at == float("-inf") else round((now - progress.heard_at) * 1000),
            )
            for node_id, progress in leading.progress.items()
        ]

    # --- operations of administrators

    def add(self, address: str, done: Callable[[NacosCoreError | None], None]) -> None:
        """Add the node that waits at ``host:port``, or make the learner there a voter once it has caught up."""
        self._do(done, lambda cluster: cluster.add(address))

    def remove(self, name: str, done: Callable[[NacosCoreError | None], None]) -> None:
        """Remove the member with this id or address."""
        self._do(done, lambda cluster: cluster.change_members(RemoveMember(self._id_of(name))))

    def transfer(self, name: str, done: Callable[[NacosCoreError | None], None]) -> None:
        """Make the voter with this id or address the leader; by default the one with the most complete log."""
        self._do(done, lambda cluster: cluster.hand_over(self._id_of(name) if name else ""))

    async def resume(self) -> bool:
        """End the pause of a restored copy. Return False if there is none.

        Raises:
            MembershipRefused, NotReady, PeerUnreachable, OutcomeUnknown: see ``ClusterDriver.change_members``.
        """
        if not self.is_paused_copy:
            return False
        if self._cluster is None:
            await self._raft.change(ResumeCopy())
        else:
            await self._cluster.change_members(ResumeCopy())
        with trio.move_on_after(_RESUME_SECONDS):
            await self.wait_resumed()
            return True
        raise OutcomeUnknown("no majority has confirmed the end of the pause: try again")

    async def wait_resumed(self) -> None:
        """Wait until this cluster is no paused copy."""
        await self._raft.wait_applied(lambda: not self.is_paused_copy)

    def snapshot(self, name: str, done: Callable[[NacosCoreError | None], None]) -> None:
        """Take a snapshot of this node. ``name`` may be empty, or must be its own id or address."""

        async def take() -> None:
            if name and self._id_of(name) != self.node_id:
                raise MembershipRefused(f"this node cannot take a snapshot of {name}: send the request to that node")
            await self._raft.snapshot()

        self._run(done, take)

    def _id_of(self, name: str) -> str:
        for member in self.members():
            if name in (member.node_id, member.address, join_address(host_of(member.address), member.peer_port)):
                return member.node_id
        listed = ", ".join(f"{member.address} ({member.node_id})" for member in self.members())
        raise MembershipRefused(f"there is no member {name}: {listed}")

    def _do(
        self,
        done: Callable[[NacosCoreError | None], None],
        action: Callable[[ClusterDriver], Awaitable[object]],
    ) -> None:
        cluster = self._cluster
        if cluster is None:
            done(MembershipRefused("this node stands alone: it was started without --cluster, --join or --peer-port"))
        else:
            self._run(done, lambda: action(cluster))

    def _run(self, done: Callable[[NacosCoreError | None], None], action: Callable[[], Awaitable[object]]) -> None:
        async def run() -> None:
            try:
                await action()
            except NacosCoreError as error:
                done(error)
            else:
                done(None)
            self._process_events()

        self._nursery.start_soon(run)
