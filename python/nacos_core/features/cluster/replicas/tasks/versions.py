"""The used version: raises it at the start, refuses commands of a later one, and records the members' versions."""

import logging
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Final

import trio

from nacos_core.consensus.raft.configuration import Member
from nacos_core.consensus.raft.driver import RaftDriver
from nacos_core.domain.releases import OLDEST_VERSION, RELEASES, explain_too_old_to_share
from nacos_core.errors import NacosCoreError, NotReady
from nacos_core.features.changes.store.reach import Reach
from nacos_core.features.cluster.replicas.commands import GAPS_VERSION, FinishUpgrade
from nacos_core.replication import commands, versions
from nacos_core.replication.proposals import Proposer
from nacos_core.replication.state_machine import StateMachine
from nacos_core.replication.versions import VersionState
from nacos_core.server.steps import Batch, Pause, Write
from nacos_core.server.writes import Encoded

if TYPE_CHECKING:
    from nacos_core.consensus.membership.driver import ClusterDriver

_logger = logging.getLogger(__name__)

RETRY_SECONDS: Final = 1.0
_BEGIN_RETRY_SECONDS: Final = 0.2
FOLLOWER_DELAY_SECONDS: Final = 3.0
"""A follower records a version only if the leader has not done so in this time."""
_NO_LEADER: Final = "no leader is known at the moment, try again later"


class Versions:
    """What this node knows about the versions of all members.

    Args:
        cluster: None for a single node.
    """

    def __init__(
        self, raft: RaftDriver, proposer: Proposer, cluster: ClusterDriver | None, machine: StateMachine
    ) -> None:
        self._raft, self._replica = raft, raft.replica
        self._proposer = proposer
        self._cluster = cluster
        self._state = state = machine[VersionState]
        self._machine = machine
        self._seen: dict[str, int] = {}
        """Versions from handshakes, by node id. That of a stopped member stays until the log has it."""
        self._saved_version = state.used
        """The used version of the snapshot on disk."""
        self._obstacle = _NO_LEADER
        """Why the used version is still too low for writes."""
        self._is_recording = False
        self._changed = trio.Event()
        state.when_changed(self._handle_change)
        self._handle_change()
        if cluster is not None:
            cluster.when_connected(self._handle_connected)

    @property
    def cluster_version(self) -> int:
        """The version that all members are known to have, stopped ones included."""
        return min((version or 0 for version in self.by_address().values()), default=versions.VERSION)

    def by_address(self) -> dict[str, int | None]:
        """Return the version of each member; None if it was never seen."""
        return {member.address: self._version_of(member.node_id) for member in self._members()}

    def concerns(self, pending: Write | Batch) -> bool:
        """Return whether a write still needs its entry. All versions know plain publications."""
        return not self._has_begun if isinstance(pending, Batch) else pending.origin != "forwarded"

    def admit(self, writes: Sequence[Write]) -> Iterator[Pause]:
        """Give a write its log entry. This is a step of the stage ``entry``."""
        (write,) = writes
        if isinstance(write.command, Encoded):
            write.entry = bytes(write.command.entry)
            return
        if not self._has_begun and self._replica.leader_id:  # the first leader has come since the last attempt
            yield self.begin
        command = write.command if write.label is None else write.label(write.command)
        for guard in write.guards:
            command = guard(command)
        write.entry = self.encode(command if write.envelope is None else write.envelope(write, command))

    def encode(self, command: commands.Command) -> bytes:
        """Return the log entry for a command.

        Raises:
            NotReady: ``begin`` has not succeeded yet.
            MembersTooOld: it needs a version to which the upgrade is not finished.
        """
        used = self._state.used
        if used == versions.VERSION:
            return commands.encode(command)
        if not self._has_begun:
            raise NotReady(self._obstacle)
        if (needed := commands.find_needed_version(command, self._machine)) <= used:
            return commands.encode(command)
        if isinstance(command, FinishUpgrade):
            versions.check_members(self.by_address(), needed)
            return versions.encode_mark(needed, commands.encode(command))
        if (older := command.for_older_members()) is not None:
            return self.encode(older)
        reason = versions.explain_unfinished(versions.find_older(self.by_address(), versions.VERSION))
        raise versions.UpgradeUnfinished(t"this change needs a newer cluster version, and {reason}")

    async def begin(self) -> bool:
        """Raise the used version to the lowest one under which this node writes. Return whether it has that one."""
        if not self._has_begun and self._replica.leader_id:
            try:
                await self._proposer.confirm()  # another member may have done it
                if not self._has_begun:
                    await self._proposer.apply(Encoded(self._encode_beginning()))
            except NacosCoreError as error:
                if str(error) != self._obstacle:
                    _logger.warning("this node takes no writes yet: %s", error)
                self._obstacle = str(error)
        return self._has_begun

    async def keep_beginning(self) -> None:
        """Repeat ``begin`` until it succeeds."""
        while not await self.begin():  # noqa: ASYNC110 - no event announces a leader, or room on a disk
            await trio.sleep(_BEGIN_RETRY_SECONDS)

    async def run(self) -> None:
        """Keep log and snapshot up to date with the versions, until cancelled."""
        record_at = float("inf")
        while True:
            self._changed = trio.Event()
            is_saved = await self._save_version()
            if (record := self._find_record()) is None:
                record_at = float("inf")
            else:
                record_at = min(record_at, trio.current_time() + FOLLOWER_DELAY_SECONDS)
                if self._replica.is_leader or trio.current_time() >= record_at:
                    self._propose(versions.encode_record(record))
            with trio.move_on_after(float("inf") if self._cluster is None and is_saved else RETRY_SECONDS):
                await self._changed.wait()

    @property
    def _first_version(self) -> int:
        return max(OLDEST_VERSION, self._replica.machine.state.founding_version)

    @property
    def _has_begun(self) -> bool:
        return self._state.used >= self._first_version

    def _encode_beginning(self) -> bytes:
        # The followers of a leader with this program have passed its handshake. Another leader may still need old ones.
        if self._version_of(self._replica.leader_id) != versions.VERSION:
            known = {address: version for address, version in self.by_address().items() if version is not None}
            if older := versions.find_older(known, OLDEST_VERSION):
                raise versions.MembersTooOld(explain_too_old_to_share(", ".join(older)))
        if self._machine[Reach].is_lasting:  # the command would blame the upgrade for expired records
            return versions.encode_mark(self._first_version)
        return versions.encode_mark(self._first_version, commands.encode(FinishUpgrade(GAPS_VERSION)))

    def _members(self) -> tuple[Member, ...]:
        configuration = self._replica.machine.state.configuration
        return () if configuration is None else configuration.members

    def _version_of(self, node_id: str) -> int | None:
        if node_id == self._replica.node_id:
            return versions.VERSION
        return self._seen.get(node_id, self._state.recorded.get(node_id))

    def _handle_change(self) -> None:
        if self._cluster is not None:
            self._cluster.require_version(self._state.used)
        self._changed.set()

    def _handle_connected(self, node_id: str) -> None:
        assert self._cluster is not None, "only a cluster has connections"
        if announced := self._cluster.version_of(node_id):
            self._seen[node_id] = announced
        self._changed.set()

    def _find_record(self) -> dict[str, int] | None:
        """Return the versions of all members, if this node knows of one that the log lacks."""
        cluster, recorded = self._cluster, self._state.recorded
        node_ids = [member.node_id for member in self._members()]
        if cluster is None or len(node_ids) == 1 or self._replica.node_id not in node_ids:
            return None
        self._seen = {
            node_id: version
            for node_id, version in self._seen.items()
            if node_id in node_ids and (cluster.version_of(node_id) is not None or recorded.get(node_id) != version)
        }
        record = {node_id: version for node_id in node_ids if (version := self._version_of(node_id)) is not None}
        return None if record.items() <= recorded.items() else record

    def _propose(self, entry: bytes) -> None:
        def complete(result: object) -> None:
            self._is_recording = False  # after an error, ``run`` tries again
            if not isinstance(result, NacosCoreError):
                self._changed.set()  # another record may have become due meanwhile

        if self._replica.leader_id and not self._replica.has_to_apply and not self._is_recording:
            self._is_recording = True
            self._proposer.propose(Encoded(entry), complete)
            self._raft.flush()

    async def _save_version(self) -> bool:
        """Take a snapshot after an upgrade, so that older programs refuse the folder. Return whether that is done."""
        used = self._state.used
        if used > max(self._saved_version, self._replica.machine.state.founding_version):
            try:
                await self._raft.snapshot()
            except NotReady:
                return False
            self._saved_version = used
            _logger.info("going back to a version before %s is no longer possible", RELEASES[used])
        return True
