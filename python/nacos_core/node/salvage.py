"""Keeps the changes of a damaged member that heals into a later era, in which no other member may have them."""

import logging
from contextlib import closing
from pathlib import Path

from nacos_core._core import Hub, Log, LogError
from nacos_core.consensus.raft.configuration import Configuration
from nacos_core.consensus.raft.replica import Replica
from nacos_core.errors import NacosCoreError
from nacos_core.features.cluster.unmerged.files import Report, UnmergedFiles
from nacos_core.features.cluster.unmerged.lists import DAMAGED, UnmergedList
from nacos_core.features.cluster.unmerged.search import Search
from nacos_core.node.features import make_state_machine
from nacos_core.node.runtime import Runtime
from nacos_core.replication.state_machine import StateMachine
from nacos_core.system.damage import DAMAGED_FOLDER
from nacos_core.system.memory import LoadWatch
from nacos_core.system.storage import LOG_FOLDER, Folder, Storage

_logger = logging.getLogger(__name__)


def keep_unmerged(storage: Storage, runtime: Runtime, node_id: str, cluster: Configuration) -> Path | None:
    """Add the readable changes that the cluster lacks to the unmerged ones. Raise OSError if they cannot be saved.

    Return the place in which the damaged log must stay until a person dismisses it. None: the cluster has all its
    acknowledged writes, or the storage is no folder.
    """
    files = UnmergedFiles(storage)
    if not cluster.takeovers or Report.of(cluster.takeovers[-1], node_id) in files.settled:
        return None
    may_have_changes = _was_displaced(node_id, cluster)
    if isinstance(storage, Folder):
        keys = storage.keyring.keys if storage.keyring else None
        try:
            with closing(Log.salvage(storage.place / LOG_FOLDER, keys=keys)) as log:
                replica, state = _replay(log, runtime, node_id)
                own = replica.machine.state.configuration
                if own is not None and own.takeovers == cluster.takeovers:
                    return None
                if (divergence := replica.find_divergence(cluster)) is not None:
                    may_have_changes = True
                    search = Search(log, state, divergence)
                    for _ in search.run():
                        pass
                    if search.found is not None:
                        files.add_backup(replica.freeze(), cluster.cluster_id, runtime.wall_clock())
                        files.add(search.found)
        except (LogError, NacosCoreError, ValueError) as error:
            _logger.error("cannot read the changes in the damaged log: %s", error)
    if not may_have_changes:
        return None
    files.add(UnmergedList(gaps=(DAMAGED,)))
    _logger.warning("a forced promotion may have lost changes of this member: run `nacos-core cluster unmerged`")
    return files.folder / f"{DAMAGED_FOLDER}-{runtime.wall_clock()}" if isinstance(storage, Folder) else None


def _was_displaced(node_id: str, cluster: Configuration) -> bool:
    """Return whether a member may have been in a site that a forced promotion has replaced."""
    if cluster.find(node_id) is None:
        return True
    site = cluster.site_of(node_id)
    return any(node_id in each.former_ids if each.former_ids else site != each.site for each in cluster.takeovers)


def _replay(log: Log, runtime: Runtime, node_id: str) -> tuple[Replica, StateMachine]:
    hub = Hub(digest_key=bytes(16), abilities={}, require_tokens=False)
    state = make_state_machine(hub, runtime.wall_clock, runtime.features)
    replica = Replica(
        node_id=node_id,
        incarnation=0,
        log=log,
        state_machine=state,
        wall_clock=runtime.wall_clock,
        rng=lambda: 0.5,
        watch_loading=lambda: LoadWatch().check,
    )
    replica.apply_rest(0)
    return replica, state
