"""A forced promotion holds work and skips ids in a way that a member of 0.4.0 follows, also as the leader."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING

from compatibility.process.test_rolling_upgrade import RELEASED_0_4, SLOW_MARKS, WITHIN_S
from features.sites.process.test_two_sites import add, at, troubles, wait_trouble
from nacos_core.node.backup_content import BackupContent
from support.cluster_process import is_ready, read, wait_published, wait_ready, wait_until, wait_without_leader

if TYPE_CHECKING:
    from features.sites.process.test_two_sites import MakeCluster
    from support.node_process import NodeProcess

pytestmark = SLOW_MARKS


def read_digests(node: NodeProcess) -> dict[str, bytes]:
    at(node).ok("backup", str(file := node.folder / "nacos.backup"))
    with file.open("rb") as opened:
        return BackupContent(opened, None)._state.freeze().digests()


def test_held_work_is_named_and_released_beside_a_member_of_0_4(cluster_of: MakeCluster) -> None:
    cluster = cluster_of(count=1)
    (old,) = cluster.nodes
    old.use(RELEASED_0_4)
    old.arguments += ["--site", "a"]
    cluster.start()
    wait_ready(new := add(cluster, "--site", "b", "--standby"))
    tomorrow = (datetime.now(UTC) + timedelta(days=1)).isoformat(timespec="minutes")
    at(new).run("config", "set", "sale", "on", "--at", tomorrow, "-m", "the sale")
    old.kill()
    wait_without_leader(new)
    for option in ("--dry-run", "--yes"):
        done = at(new).run("cluster", "promote", "b", "--force", option)
        assert done.code == 0, done.err
        assert done.err.count("change-1: scheduled change of public/DEFAULT_GROUP/sale") == 1
        assert "revoke them again" in done.err
    wait_trouble(new, "scheduled change-1")
    wait_published(new, "app", "new era")

    old.start()
    wait_until(lambda: is_ready(old) and read(old, "app") == "new era", WITHIN_S, lambda: troubles(old))
    at(new).ok("cluster", "promote", "a")
    assert "change-1000000001" in at(old).ok("changes")
    assert "held since a forced promotion" in at(old).ok("changes", "show", "change-1")
    at(new).ok("cluster", "resume")
    assert "state: scheduled" in at(new).ok("changes", "show", "change-1")
    at(new).ok("value", "set", "host", "db")
    at(new).ok("config", "set", "app", "in steps", "--steps", "50,100")
    at(new).ok("changes", "undo", "rollout-1")
    wait_until(lambda: read_digests(old) == read_digests(new), WITHIN_S, lambda: "the members differ")
