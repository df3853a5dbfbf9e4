"""The files in which a member keeps unmerged changes. The methods block."""

import logging
import shutil
from collections.abc import Iterable
from datetime import UTC, datetime
from typing import Final

import msgspec

from nacos_core._core import DataKeys, __version__
from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.consensus.raft.eras import Takeover
from nacos_core.consensus.raft.snapshots import FrozenReplica
from nacos_core.domain.backups import Description
from nacos_core.features.backup import folder
from nacos_core.features.backup.file_format import pack
from nacos_core.features.cluster.unmerged.lists import UNREADABLE, UnmergedList
from nacos_core.old_data.unmerged_lists import add_marks
from nacos_core.system.data_keys import StoredKeys
from nacos_core.system.storage import Folder, Storage

_logger = logging.getLogger(__name__)

UNMERGED_FILE: Final = "unmerged.bin"
UNMERGED_FOLDER: Final = "unmerged"
SETTLED_FILE: Final = "settled.json"
_PLAIN, _SEALED = b"p", b"s"


class Report(msgspec.Struct, frozen=True, array_like=True, order=True):
    """The report that a member owes after a forced promotion. It is settled if it was empty, or was dismissed."""

    last_term: int
    last_index: int
    """With the term, it identifies the ``Takeover``."""
    node_id: str
    """Empty for a promotion by 0.4.0, which has not recorded the members."""

    @classmethod
    def of(cls, takeover: Takeover, node_id: str) -> Report:
        """Return the report of one member on one promotion."""
        return cls(takeover.last_term, takeover.last_index, node_id)


def list_due_reports(takeovers: Iterable[Takeover]) -> set[Report]:
    """Return the reports that the members of the former primary sites owe."""
    return {Report.of(each, node_id) for each in takeovers for node_id in each.former_ids or ("",)}


class UnmergedFiles:
    """The list, the folder with backups and damaged logs, and the settled reports that this member knows of."""

    def __init__(self, storage: Storage) -> None:
        self._storage = storage
        self.folder = storage.place / UNMERGED_FOLDER
        self._key_id: str | None = None
        """The key of the list."""
        self.kept = self._load()
        try:
            self.settled = msgspec.json.decode(storage.read(SETTLED_FILE), type=set[Report])
        except (OSError, *DECODING_ERRORS):
            self.settled = set()

    @property
    def has_changes(self) -> bool:
        """Whether the list has changes, or may lack some."""
        return self.kept is not None and bool(self.kept.changes or self.kept.gaps)

    @property
    def _keys(self) -> DataKeys | None:
        return None if self._storage.keyring is None else self._storage.keyring.keys

    def find(self, pattern: str) -> list[str]:
        """Return the matching names in the folder."""
        return sorted(each.name for each in self.folder.glob(pattern)) if isinstance(self._storage, Folder) else []

    def add(self, found: UnmergedList) -> None:
        """Add changes to the list. Raise OSError on failure."""
        self._save((self.kept or UnmergedList(gaps=())).merged(found))

    def add_backup(self, frozen: FrozenReplica, cluster_id: str, now_ms: int) -> None:
        """Save a state beside all earlier ones, if the storage is a folder. Raise OSError on failure."""
        if not isinstance(self._storage, Folder):
            return
        state, created = frozen.encode(), datetime.fromtimestamp(now_ms // 1000, UTC)
        description = Description(
            version=__version__,
            created=created,
            cluster_id=cluster_id,
            index=frozen.index,
            term=frozen.term,
            is_current=False,
            state_bytes=len(state),
        )
        folder.save(self.folder, cluster_id, created, pack(description, state, self._keys), len(self.find("*")) + 1)

    def settle(self, reports: set[Report]) -> None:
        """Remember further settled reports. Raise OSError on failure."""
        self._storage.replace(SETTLED_FILE, msgspec.json.encode(sorted(self.settled | reports)))
        self.settled = self.settled | reports

    def dismiss(self) -> None:
        """Delete the list and the folder. Raise OSError on failure."""
        if isinstance(self._storage, Folder) and self.folder.exists():
            shutil.rmtree(self.folder)
        self._storage.remove(UNMERGED_FILE)
        self.kept = None

    def stored_keys(self) -> StoredKeys:
        """See ``Holder.stored_keys``."""
        backups = [each for id in self._find_cluster_ids() for each in folder.stored_keys(self.folder, id)]
        return [(UNMERGED_FILE, self._key_id), *backups]

    def encrypt_again(self) -> None:
        """See ``Holder.encrypt_again``."""
        if self.kept is not None and (keys := self._keys) is not None:
            self._save(self.kept)
            for cluster_id in self._find_cluster_ids():
                folder.encrypt_again(self.folder, cluster_id, keys)

    def _find_cluster_ids(self) -> list[str]:
        """The files outlast ``cluster set-aside``, after which the member may join a recovered cluster."""
        return sorted({name.split("-")[2] for name in self.find("nacos-core-*-*.backup")})

    def _save(self, kept: UnmergedList) -> None:
        data, keys = msgspec.msgpack.encode(kept), self._keys
        sealed = _PLAIN + data if keys is None else _SEALED + keys.seal(UNMERGED_FILE.encode(), data)
        self._storage.replace(UNMERGED_FILE, sealed)
        self.kept, self._key_id = kept, None if keys is None else keys.ids[0]

    def _load(self) -> UnmergedList | None:
        try:
            content, keys = self._storage.read(UNMERGED_FILE), self._keys
            data = content[1:]
            if content[:1] == _SEALED:
                self._key_id = DataKeys.id_of(data)
                if keys is None or self._key_id not in keys.ids:
                    raise ValueError(f"it needs the data key {self._key_id}")
                data = keys.open(UNMERGED_FILE.encode(), data)
            return add_marks(msgspec.msgpack.decode(data, type=UnmergedList))
        except FileNotFoundError:
            if not self.find("*"):
                return None
        except (OSError, *DECODING_ERRORS) as error:
            _logger.error("cannot read %s, so only the backup has its changes: %s", UNMERGED_FILE, error)
        return UnmergedList(is_complete=False, gaps=(UNREADABLE,))
