"""Storage in memory: a node leaves nothing behind, even if its process is killed."""

from pathlib import Path
from typing import Final

import msgspec

from nacos_core._core import Log
from nacos_core.consensus.raft.configuration import Configuration
from nacos_core.consensus.raft.machine import bootstrap
from nacos_core.system.identity import IDENTITY_FILE, Identity
from nacos_core.system.storage import DescriptorSync, LogSync, MemoryFiles

_PACKED_BYTES: Final = 64 * 1024 * 1024


class MemoryStorage(MemoryFiles):
    """Storage of a test node. It survives the node if the node ends with ``save_log``."""

    def __init__(self) -> None:
        super().__init__()
        self.place = Path("memory")
        """See ``Storage.place``."""
        self._log: Log | None = None

    def open_log(self, *, needs_witness: bool = False) -> tuple[Log, LogSync]:
        """See ``Storage.open_log``."""
        log = self._log = self._log or Log.in_memory()
        return log, DescriptorSync(log)

    def found_cluster(self, node_id: str, configuration: Configuration) -> None:
        """Prepare the first start of a member, so that the members need not find each other."""
        identity = Identity(node_id, 0, configuration.cluster_id, has_joined=True)
        self.replace(IDENTITY_FILE, msgspec.json.encode(identity))
        self._log = Log.in_memory()
        bootstrap(self._log, configuration)

    def save_log(self) -> None:
        """Copy the log, because its node closes it. The next start continues with the copy."""
        if self._log is None:
            return
        old, new = self._log, Log.in_memory()
        if (snapshot := old.load_snapshot()) is not None:
            new.save_snapshot(*snapshot)
        last = max(new.last_index, old.first_index - 1)
        while last < old.last_index:
            packed_to, entries = old.pack(last + 1, old.last_index, _PACKED_BYTES)
            new.try_append_packed(last, old.term_at(last) or 0, entries)
            last = packed_to
        new.set_hard_state(old.term, old.vote)
        new.commit(old.committed_index)
        self._log = new
