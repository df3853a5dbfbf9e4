"""The versions of the members: refuses commands that a member may not know, and records the versions in the log."""

import logging
from contextlib import suppress
from typing import TYPE_CHECKING, Final

import trio

from nacos_core.consensus.membership.loads import CountClients
from nacos_core.domain.releases import FIRST_TRACKED_VERSION, RELEASES, SITES_VERSION
from nacos_core.errors import NacosCoreError, NotReady
from nacos_core.features.replicas.commands import FinishUpgrade
from nacos_core.replication import commands, versions
from nacos_core.replication.versions import VersionState
from nacos_core.server.writes import Encoded, PlainWrites, Write

if TYPE_CHECKING:
    from nacos_core.consensus.membership.driver import ClusterDriver
    from nacos_core.consensus.raft.configuration import Member
    from nacos_core.consensus.raft.driver import RaftDriver
    from nacos_core.replication.proposals import Proposer
    from nacos_core.replication.state_machine import StateMachine

_logger = logging.getLogger(__name__)

RETRY_SECONDS: Final = 1.0
FOLLOWER_DELAY_SECONDS: Final = 3.0
"""A follower records a version only if the leader has not done so in this time. An older leader never does."""


class Versions:
    """What this node knows about the versions of all members.

    Args:
        cluster: None for a single node.
    """

    def __init__(
        self, raft: "RaftDriver", proposer: "Proposer", cluster: "ClusterDriver | None", machine: "StateMachine"
    ) -> None:
        self._raft, self._replica = raft, raft.replica
        self._proposer = proposer
        self._cluster = cluster
        self._state = state = machine[VersionState]
        self._machine = machine
        self._seen: dict[str, int] = {}
        """Versions from handshakes, by node id. That of a stopped member stays until the log has it."""
        self._unannounced: set[str] = set()
        """Connected members that announce no version, until they have shown whether they run the preview."""
        self._saved_needed = state.needed
        """The version that the snapshot on disk needs."""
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

    def admit(self, write: Write) -> bool:
        """Give a write its log entry. This is the step of the stage ``version``."""
        command = write.command if write.label is None else write.label(write.command)
        if write.guard is not None:  # outermost, so that older members lack only the guard
            command = write.guard(command)
        write.entry = bytes(command.entry) if isinstance(command, Encoded) else self.encode(command)
        return True

    def passes_batch(self, batch: PlainWrites) -> bool:
        """See ``Step.passes_batch``. All versions know plain publications, but the oldest get another encoding."""
        return not self._has_older_member

    def encode(self, command: commands.Command) -> bytes:
        """Return the log entry for a command.

        Raises:
            MembersTooOld: not all members are known to have the version that it needs, or the upgrade is unfinished.
        """
        state = self._state
        encoded = command.encode_for_older_members() if self._has_older_member else commands.encode(command)
        needed = 0 if state.used == versions.VERSION else commands.find_needed_version(command, self._machine)
        founding_version = self._replica.machine.state.founding_version
        if needed and state.used < founding_version <= self.cluster_version:
            best = max(each.best_version for each in commands.walk(command, self._machine))
            needed = max(needed, min(best, founding_version))
        if needed <= state.used:
            return encoded
        try:
            if not state.allows(needed, founding_version) and not isinstance(command, FinishUpgrade):
                # The step finishes the upgrade to this program, also if an earlier version would do for the command.
                older_members = versions.find_older(self.by_address(), versions.VERSION)
                reason = versions.explain_unfinished(versions.VERSION, older_members)
                raise versions.UpgradeUnfinished(f"this change needs a newer cluster version, and {reason}")
            return versions.admit(encoded, needed, state.used, self.by_address())
        except versions.MembersTooOld:
            if (older := command.for_older_members()) is None:
                raise
            return self.encode(older)

    async def run(self) -> None:
        """Keep log and snapshot up to date with the versions, until cancelled."""
        record_at = float("inf")
        while True:
            self._changed = trio.Event()
            if (needed := max(self._state.needed, self._find_version_for_sites())) > self._state.used:
                self._propose(versions.encode_mark(needed))
            await self._save_needed()
            for node_id in sorted(self._unannounced):
                await self._probe(node_id)
            if (record := self._find_record()) is None:
                record_at = float("inf")
            else:
                record_at = min(record_at, trio.current_time() + FOLLOWER_DELAY_SECONDS)
                if self._replica.is_leader or trio.current_time() >= record_at:
                    self._propose(versions.encode_record(record))
            is_settled = self._cluster is None and self._saved_needed == self._state.needed == self._state.used
            with trio.move_on_after(float("inf") if is_settled else RETRY_SECONDS):
                await self._changed.wait()

    def _find_version_for_sites(self) -> int:
        """Return the version that the sites need; 0 without sites.

        A new cluster has no upgrade to finish. Its sites must refuse older nodes all the same.
        """
        if not any(member.site for member in self._members()):
            return 0
        return max(SITES_VERSION, min(self._replica.machine.state.founding_version, self.cluster_version))

    def _members(self) -> tuple["Member", ...]:
        configuration = self._replica.machine.state.configuration
        return () if configuration is None else configuration.members

    def _version_of(self, node_id: str) -> int | None:
        if node_id == self._replica.node_id:
            return versions.VERSION
        return self._seen.get(node_id, self._state.recorded.get(node_id))

    def _handle_change(self) -> None:
        self._has_older_member = any(each < FIRST_TRACKED_VERSION for each in self._state.recorded.values())
        if self._cluster is not None and self._state.needed:
            self._cluster.require_version(self._state.needed)
        self._changed.set()

    def _handle_connected(self, node_id: str) -> None:
        assert self._cluster is not None, "only a cluster has connections"
        if announced := self._cluster.version_of(node_id):
            self._seen[node_id] = announced
            self._unannounced.discard(node_id)
        else:
            if (self._version_of(node_id) or 0) >= FIRST_TRACKED_VERSION:  # it has gone back
                self._seen[node_id] = FIRST_TRACKED_VERSION - 1
            self._unannounced.add(node_id)
        self._changed.set()

    async def _probe(self, node_id: str) -> None:
        """Find out whether a member runs 0.1.0 or the preview: only 0.1.0 adds a report to its number of clients."""
        assert self._cluster is not None, "only a cluster has other members"
        if self._cluster.version_of(node_id) is None:
            self._unannounced.discard(node_id)
            return
        with suppress(NacosCoreError):  # it answers once it is ready
            count = await self._cluster.ask(node_id, CountClients(), RETRY_SECONDS)
            if node_id in self._unannounced:
                self._unannounced.remove(node_id)
                self._seen[node_id] = 0 if count.report is None else 1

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

    async def _save_needed(self) -> None:
        """Take a snapshot once a newer command was used: 0.1.0 would skip it in the log, but refuses the snapshot."""
        needed = self._state.needed
        if needed > self._saved_needed:
            with suppress(NotReady):  # ``run`` tries again
                await self._raft.snapshot()
                self._saved_needed = needed
                _logger.info("going back to a version before %s is no longer possible", RELEASES[needed])
