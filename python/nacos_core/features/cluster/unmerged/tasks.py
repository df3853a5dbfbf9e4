"""Saves the unmerged changes of this member, and answers the others about them."""

import logging
from collections.abc import Callable
from functools import partial
from typing import Final

import msgspec
import trio

from nacos_core import limits
from nacos_core._core import LogError
from nacos_core.common.names import Key
from nacos_core.common.wording import action
from nacos_core.consensus.membership.topics import json_topic
from nacos_core.consensus.raft.eras import Divergence, Takeover, era_of, find_divergence
from nacos_core.errors import NacosCoreError
from nacos_core.features.cluster.unmerged.comparison import infer_revocations
from nacos_core.features.cluster.unmerged.files import Report, UnmergedFiles
from nacos_core.features.cluster.unmerged.lists import KeptChange, KeptConfig, KeptValue, UnmergedList
from nacos_core.features.cluster.unmerged.search import Search
from nacos_core.server.feature import Host
from nacos_core.system.damage import DAMAGED_FOLDER
from nacos_core.system.data_keys import StoredKeys
from nacos_core.system.troubles import Trouble

_logger = logging.getLogger(__name__)

_LOGGED_COUNT: Final = 100
"""Changes that a removed member names in its log, because it refuses logins."""
_TROUBLE: Final = Trouble.of(
    "unmerged_changes",
    (
        t"changes from before a forced promotion are missing in the cluster, and this member has kept them: list them "
        t"with {action('cluster unmerged')}, apply those that are still needed, and end this trouble with "
        t"{action('cluster unmerged', dismiss=True)}"
    ),
)
_TROUBLE_OF_REMOVED: Final = Trouble(
    "unmerged_changes",
    "changes from before a forced promotion are missing in the cluster, and this removed member has kept them: do not "
    "delete its data folder. Its log names them, and so does `nacos-core cluster unmerged` at this member. To bring "
    "them back, stop it, run `nacos-core cluster set-aside` on its folder, and let it join again",
)


class Question(msgspec.Struct, frozen=True):
    """Asks a member for its list; or for the kept version of one ``Item.key``; or to forget both."""

    key: Key | None = None
    dismisses: bool = False
    settles: list[Report] = []
    era: int = 0
    """That of the member that asks. A member with older data does not answer."""


class Part(msgspec.Struct, frozen=True):
    """The answer of one member."""

    changes: list[KeptChange] = []
    version: KeptConfig | None = None
    is_complete: bool = True
    backup: str = ""
    value: KeptValue | None = None
    gaps: tuple[str, ...] | None = None
    """None: the question was for one version."""
    damaged: str = ""
    settled: list[Report] = []


TOPIC: Final = json_topic("unmerged", Question, Part)


class Unmerged:
    """The unmerged changes of this member. It is a ``Holder`` of encrypted files."""

    def __init__(self, host: Host) -> None:
        assert host.cluster is not None, "only a member has unmerged changes"
        self._host, self._replica = host, host.raft.replica
        self._files = UnmergedFiles(host.storage)
        self._turn = trio.Lock()
        self._is_searching = False
        host.raft.before_yielding(self._keep)
        host.cluster.when_removed(self._handle_removal)
        host.context.cluster_query.answer(TOPIC, self._answer)
        host.context.standing.sources.append(self._list_troubles)
        if host.storage.keyring is not None:
            host.storage.keyring.holders.append(self)

    @property
    def takeovers(self) -> tuple[Takeover, ...]:
        """The forced promotions that have led to the data of this member."""
        configuration = self._replica.machine.state.configuration
        return () if configuration is None else configuration.takeovers

    @property
    def era(self) -> int:
        """The era of this member's data."""
        return era_of(self._host.raft.log.last_term)

    @property
    def is_removed(self) -> bool:
        """Whether this member was removed, so that its data is not that of the cluster."""
        return self._replica.machine.state.is_removed

    async def stored_keys(self) -> StoredKeys:
        """See ``Holder.stored_keys``."""
        async with self._turn:
            return [] if self._files.kept is None else await self._host.run_in_thread(self._files.stored_keys)

    async def encrypt_again(self) -> None:
        """See ``Holder.encrypt_again``."""
        async with self._turn:
            if self._files.kept is not None:
                await self._host.run_in_thread(self._files.encrypt_again)

    async def settle(self, reports: set[Report]) -> None:
        """Remember settled reports, and those of this member if it has kept no changes."""
        if not self._files.has_changes:
            reports = reports | {Report.of(each, self._replica.node_id) for each in self.takeovers}
        if not reports <= self._files.settled:
            async with self._turn:
                await self._try("the settled reports", partial(self._files.settle, reports))

    def _list_troubles(self) -> list[Trouble]:
        if not self._files.has_changes:
            return []
        return [_TROUBLE_OF_REMOVED if self.is_removed else _TROUBLE]

    def _handle_removal(self) -> None:
        later = self._replica.machine.state.later_takeovers
        if later and later != self.takeovers:
            self._is_searching = True
            self._host.tasks("unmerged changes").start_soon(partial(self._keep_after_removal, later))

    async def _keep_after_removal(self, later: tuple[Takeover, ...]) -> None:
        if (divergence := find_divergence(self._host.raft.log, self.takeovers, later)) is not None:
            self._replica.apply_rest(trio.current_time())
            await self._keep(divergence)
        self._is_searching = False
        changes = self._files.kept.changes if self._files.kept else []
        for each in sorted(changes, key=lambda each: not each.is_revocation)[:_LOGGED_COUNT]:
            _logger.warning("unmerged change: %s %r", each.action, each.object)

    async def _keep(self, divergence: Divergence) -> None:
        """See ``KeepChanges``. Without room for the files, the member waits instead of losing the changes."""
        host, files = self._host, self._files
        search = Search(host.raft.log, host.state, divergence)
        for _ in search.run():
            await trio.lowlevel.checkpoint()
        if (found := search.found) is None:
            return
        async with self._turn:
            if files.kept is None or files.kept.log_end != found.log_end:  # a removed member comes here at each start
                frozen, cluster_id = self._replica.freeze(), host.context.cluster.cluster_id
                await self._insist("the backup", partial(files.add_backup, frozen, cluster_id, host.wall_clock()))
                await self._insist("the list", partial(files.add, found))
        for trouble in self._list_troubles():
            _logger.warning("%s: count=%d", trouble.text, len(found.changes))

    async def _insist(self, subject: str, save: Callable[[], None]) -> None:
        while not await self._try(subject, save):  # noqa: ASYNC110 - no event tells of room
            await trio.sleep(limits.DISK_FULL_RETRY_SECONDS)

    async def _try(self, subject: str, save: Callable[[], None]) -> bool:
        try:
            await self._host.run_in_thread(save)
        except (OSError, LogError, NacosCoreError) as error:
            _logger.error("unmerged changes: cannot save %s: %s", subject, error)
            return False
        return True

    async def _answer(self, question: Question) -> Part | None:
        is_behind = self._host.context.cluster.is_outdated or self.era < question.era
        if self._is_searching or (is_behind and not self.is_removed):
            return None  # it may be about to keep changes
        async with self._turn:
            kept = self._files.kept or UnmergedList(gaps=())
            if question.key is not None:
                part = Part(version=kept.versions.get(question.key), value=kept.values.get(question.key))
            else:
                part = self._describe(kept)
            if question.dismisses and self._files.kept is not None:
                await self._host.run_in_thread(self._files.dismiss)
        await self.settle(set(question.settles))
        return msgspec.structs.replace(part, settled=sorted(self._files.settled))

    def _describe(self, kept: UnmergedList) -> Part:
        files, changes = self._files, list(kept.changes)
        for grants in kept.grants:
            changes += infer_revocations(self._host.state, grants, kept.changes)
        return Part(
            changes=changes,
            is_complete=not kept.gaps,
            backup=str(files.folder) if files.find("*.backup") else "",
            gaps=kept.gaps,
            damaged=str(files.folder) if files.find(f"{DAMAGED_FOLDER}-*") else "",
        )
