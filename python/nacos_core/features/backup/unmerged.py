"""Unmerged changes: those that a member had, and that a site which was promoted by force lacked.

A member saves them before the data of that site replaces its own: as a list with the contents of the configurations,
and as a backup of its whole state.
"""

import logging
import shutil
from collections.abc import Callable
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Final

import msgspec
import trio

from nacos_core import limits
from nacos_core._core import DataKeys, LogError, __version__
from nacos_core.common.names import Key
from nacos_core.consensus.raft.eras import Divergence
from nacos_core.errors import DECODING_ERRORS, NacosCoreError
from nacos_core.features.backup import folder
from nacos_core.features.backup.file_format import Description, pack
from nacos_core.features.backup.unmerged_list import UnmergedChange, UnmergedList, Version, list_unmerged
from nacos_core.system.storage import Folder
from nacos_core.system.troubles import Trouble

if TYPE_CHECKING:
    from nacos_core.consensus.membership.observations import Row
    from nacos_core.server.feature import Host
    from nacos_core.system.data_keys import StoredKeys

_logger = logging.getLogger(__name__)

UNMERGED_FILE: Final = "unmerged.bin"
UNMERGED_FOLDER: Final = "unmerged"
TOPIC: Final = "unmerged"
_BACKUPS_COUNT_MAX: Final = 8
_PLAIN, _SEALED = b"p", b"s"
_TROUBLE: Final = Trouble(
    "unmerged_changes",
    "changes from before a forced promotion are missing in the cluster, and this member has kept them: list them with "
    "`nacos-core cluster unmerged`, apply those that are still needed, and end this trouble with --dismiss",
)


class Question(msgspec.Struct, frozen=True):
    """Asks a member for its list; or for the kept version of one configuration; or to forget both."""

    key: Key | None = None
    dismisses: bool = False


class Part(msgspec.Struct, frozen=True):
    """The answer of one member."""

    changes: list[UnmergedChange] = []
    version: Version | None = None
    is_complete: bool = True
    backup: str = ""


class Unmerged:
    """The unmerged changes of this member. It is a ``Holder`` of encrypted files."""

    def __init__(self, host: "Host") -> None:
        self._host, self._storage = host, host.storage
        self._folder = host.storage.place / UNMERGED_FOLDER
        self._turn = trio.Lock()
        self._key_id: str | None = None
        """The key of the file."""
        self._kept = self._load()
        host.raft.before_yielding(self._keep)
        host.context.cluster_query.answer(TOPIC, self._answer)
        host.context.standing.sources.append(lambda: [] if self._kept is None else [_TROUBLE])
        if host.storage.keyring is not None:
            host.storage.keyring.holders.append(self)

    async def stored_keys(self) -> "StoredKeys":
        """See ``Holder.stored_keys``."""
        async with self._turn:
            if self._kept is None:
                return []
            backups = await self._host.run_in_thread(folder.stored_keys, self._folder, self._cluster_id)
            return [(UNMERGED_FILE, self._key_id), *backups]

    async def encrypt_again(self) -> None:
        """See ``Holder.encrypt_again``."""
        async with self._turn:
            if self._kept is not None and (keys := self._keys) is not None:
                await self._host.run_in_thread(self._save, self._kept)
                await self._host.run_in_thread(folder.encrypt_again, self._folder, self._cluster_id, keys)

    @property
    def _keys(self) -> DataKeys | None:
        return None if self._storage.keyring is None else self._storage.keyring.keys

    @property
    def _cluster_id(self) -> str:
        return self._host.context.cluster.cluster_id

    async def _keep(self, divergence: Divergence) -> None:
        """See ``KeepChanges``. Without room for the list, the member waits instead of losing the changes."""
        found = await list_unmerged(self._host.raft.log, self._host.state, divergence, trio.lowlevel.checkpoint)
        if found.is_complete and not found.changes:
            return
        async with self._turn:
            kept = found if self._kept is None else self._kept.merged(found)
            while not await self._try("the list", lambda: self._save(kept)):  # noqa: ASYNC110 - no event tells of room
                await trio.sleep(limits.DISK_FULL_RETRY_SECONDS)
            self._kept = kept
            if isinstance(self._storage, Folder):
                await self._try("the backup", self._prepare_backup())
        _logger.warning("%s: count=%d", _TROUBLE.text, len(found.changes))

    async def _try(self, subject: str, save: Callable[[], object]) -> bool:
        try:
            await self._host.run_in_thread(save)
        except (OSError, LogError, NacosCoreError) as error:
            _logger.error("unmerged changes: cannot save %s: %s", subject, error)
            return False
        return True

    def _prepare_backup(self) -> Callable[[], object]:
        frozen, cluster_id, keys = self._host.raft.replica.freeze(), self._cluster_id, self._keys
        created = datetime.fromtimestamp(self._host.wall_clock() // 1000, UTC)

        def save() -> None:
            state = frozen.encode()
            description = Description(
                version=__version__,
                created=created,
                cluster_id=cluster_id,
                index=frozen.index,
                term=frozen.term,
                is_current=False,
                state_bytes=len(state),
            )
            folder.save(self._folder, cluster_id, created, pack(description, state, keys), _BACKUPS_COUNT_MAX)

        return save

    def _save(self, kept: UnmergedList) -> None:
        data, keys = msgspec.msgpack.encode(kept), self._keys
        sealed = _PLAIN + data if keys is None else _SEALED + keys.seal(UNMERGED_FILE.encode(), data)
        self._storage.replace(UNMERGED_FILE, sealed)
        self._key_id = None if keys is None else keys.ids[0]

    def _load(self) -> UnmergedList | None:
        try:
            content, keys = self._storage.read(UNMERGED_FILE), self._keys
            data = content[1:]
            if content[:1] == _SEALED:
                self._key_id = DataKeys.id_of(data)
                if keys is None or self._key_id not in keys.ids:
                    raise ValueError(f"it needs the data key {self._key_id}")
                data = keys.open(UNMERGED_FILE.encode(), data)
            return msgspec.msgpack.decode(data, type=UnmergedList)
        except FileNotFoundError:
            return None
        except (OSError, ValueError, *DECODING_ERRORS) as error:
            _logger.error("cannot read %s, so only the backup has its changes: %s", UNMERGED_FILE, error)
            return UnmergedList(is_complete=False)

    async def _answer(self, text: str) -> "list[Row]":
        if self._host.context.cluster.is_outdated:
            return []  # it may be about to keep changes
        question = msgspec.json.decode(text, type=Question)
        async with self._turn:
            kept = self._kept or UnmergedList()
            if question.key is not None:
                part = Part(version=kept.versions.get(question.key))
            else:
                has_backup = isinstance(self._storage, Folder) and any(self._folder.glob("*.backup"))
                part = Part(kept.changes, None, kept.is_complete, str(self._folder) if has_backup else "")
            if question.dismisses and self._kept is not None:
                await self._host.run_in_thread(self._remove)
                self._kept = None
        return [(msgspec.json.encode(part).decode(),)]

    def _remove(self) -> None:
        if isinstance(self._storage, Folder) and self._folder.exists():
            shutil.rmtree(self._folder)
        self._storage.remove(UNMERGED_FILE)
