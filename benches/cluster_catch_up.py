"""Measures how long a follower needs to catch up after a long downtime: by entries and by a snapshot.

The logs of the two other nodes are written in advance, exactly as a leader would write them. So the measurement starts
when the third node starts. The limits for log compaction are changed inside the process, because there is no option for
them.
"""

import time
from collections.abc import Callable
from pathlib import Path

import msgspec

from cluster_nodes import Cluster, Node, raft_state, this_cluster, wait_for
from cluster_report import Row
from nacos_core._core import Log
from nacos_core.consensus.raft import entries
from nacos_core.consensus.raft.entries import Entry
from nacos_core.features.config.commands import PublishConfig
from nacos_core.replication import commands

KEYS = 10_000
CONTENT_BYTES = 256
BATCH = 10_000
WITHOUT_COMPACTION = "from nacos_core.consensus.raft import snapshots; snapshots.SNAPSHOT_LOG_BYTES = 1 << 50; "
MAIN = "import sys; from nacos_core.cli import main; sys.exit(main(sys.argv[1:]))"
WITHIN_SECONDS = 240.0


def catch_up_rows(folder: Path, count: int, progress: Callable[[str], None]) -> list[Row]:
    rows = []
    for way, preamble, bound in (("entries", WITHOUT_COMPACTION, 30), ("a snapshot", "", 10)):
        cluster = this_cluster(folder / f"catch-up-{way}", ("-c", preamble + MAIN))
        with cluster:
            seconds, note = _catch_up_seconds(cluster, count, progress)
        note = (
            f"{count:,} publishes of {CONTENT_BYTES} B to {KEYS:,} keys; measured from the start of its process; {note}"
        )
        rows.append(Row("catch-up", f"follower far behind until caught up, by {way}", seconds, "s", bound, note=note))
    return rows


def _catch_up_seconds(cluster: Cluster, count: int, progress: Callable[[str], None]) -> tuple[float, str]:
    cluster.start()
    behind = next(node for node in cluster.nodes if node is not cluster.leader())
    others = [node for node in cluster.nodes if node is not behind]
    origin = raft_state(others[0])["nodeId"]
    for node in cluster.nodes:
        assert node.process is not None, "the node was started"
        node.process.terminate()
        node.process.wait(10)
    started_at = time.monotonic()
    _extend_logs(others, origin, count)
    progress(f"the logs are written: {time.monotonic() - started_at:.1f} s")
    started_at = time.monotonic()
    for node in others:
        node.launch()
    wait_for(
        lambda: _applied(others[0]) > count and _applied(others[1]) > count,
        WITHIN_SECONDS,
        "the nodes do not finish applying",
    )
    progress(f"the other two nodes have applied all entries: {time.monotonic() - started_at:.1f} s")
    leader = next(node for node in others if raft_state(node)["role"] == "leader")
    state = raft_state(leader)
    time.sleep(3)
    wanted = state["commitIndex"]
    started_at = time.monotonic()
    behind.launch()
    wait_for(
        lambda: _applied(behind) >= wanted, WITHIN_SECONDS, f"the follower does not catch up: {raft_state(behind)}"
    )
    took = time.monotonic() - started_at
    progress(f"caught up after {took:.1f} s: {raft_state(behind)}")
    return took, f"the leader's log starts at {raft_state(leader)['firstLogIndex']:,}"


def _applied(node: Node) -> int:
    return int(raft_state(node).get("lastApplied", 0))


def _extend_logs(nodes: list[Node], origin: str, count: int) -> None:
    """Append the same entries to both logs, after first extending the shorter log with entries from the longer one."""
    logs = [Log.open(str(node.folder / "data" / "log")) for node in nodes]
    try:
        longest = max(logs, key=lambda log: (log.last_term, log.last_index))
        for log in logs:
            for index in range(log.last_index + 1, longest.last_index + 1):
                ((_, term, payload),) = longest.slice(index, index, 1 << 20)
                log.append(term, [payload])
        term = max(log.term for log in logs) + 1
        for log in logs:
            log.set_hard_state(term, "")
        incarnation = 1_000
        for start in range(1, count + 1, BATCH):
            payloads = [_payload(origin, incarnation, number) for number in range(start, min(start + BATCH, count + 1))]
            for log in logs:
                log.append(term, payloads)
        for log in logs:
            log.sync()
    finally:
        for log in logs:
            log.close()


def _payload(origin: str, incarnation: int, number: int) -> bytes:
    content = f"{number:08}".encode().ljust(CONTENT_BYTES, b".")
    command = PublishConfig("public", "DEFAULT_GROUP", f"catch-up-{number % KEYS}", content, "text")
    stamped_ms = 1_700_000_000_000 + number
    return entries.encode(Entry(origin, incarnation, number, number, stamped_ms, msgspec.Raw(commands.encode(command))))
