"""Unmerged changes that 0.4.0 has kept, and members of both versions that ask each other for them."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from compatibility.process.test_rolling_upgrade import RELEASED_0_4, SLOW_MARKS
from features.sites.process.test_two_sites import at, wait_trouble
from features.sites.process.test_unmerged import force, summarize, wait_list
from nacos_core.tools import cli
from support.cluster_process import free_ports, read, wait_published

if TYPE_CHECKING:
    from pathlib import Path

    from features.sites.process.test_two_sites import MakeCluster
    from support.node_process import NodeProcess

pytestmark = SLOW_MARKS


@pytest.mark.parametrize("released_sites", ["ab", "a", "b"])
def test_unmerged_changes_outlast_the_upgrade(cluster_of: MakeCluster, tmp_path: Path, released_sites: str) -> None:
    """The given sites run 0.4.0 during the forced promotion."""
    key_file = str(tmp_path / "data.key")
    assert cli.main(["key", "new", key_file]) == 0
    cluster = cluster_of("--data-key-file", key_file, count=1)
    (old,) = cluster.nodes
    old.arguments += ["--site", "a"]
    new = cluster.make_node(free_ports(1)[0], "--site", "b", "--standby", "--join", old.address)
    cluster.nodes.append(new)
    for node in (old, new):
        node.use(RELEASED_0_4)
        node.start()

    def upgrade(node: NodeProcess) -> NodeProcess:
        node.end()
        upgraded = cluster.nodes[cluster.nodes.index(node)] = cluster.make_node(node.port)
        upgraded.arguments = node.arguments
        upgraded.start()
        return upgraded

    old = old if "a" in released_sites else upgrade(old)
    new = new if "b" in released_sites else upgrade(new)
    for name in ("lost", "fixed", "typed", "common"):
        wait_published(new, name, "1")
    new.end()
    for name in ("lost", "fixed"):
        wait_published(old, name, "old")
    at(old).ok("config", "set", "typed", "1", "--type", "json")
    at(old).ok("value", "set", "host", "db2")
    force(old, new)
    wait_published(new, "fixed", "new")
    old.start()
    wait_trouble(old, "cluster unmerged")

    for site, node in (("a", old), ("b", new)):
        listed = dict(summarize(wait_list(node)))
        assert (listed["lost"], "host" in listed) == ("differs", "a" not in released_sites)
        assert site in released_sites or listed["fixed"] == "conflict"
        assert "may be incomplete" in at(node).run("cluster", "unmerged", "--folder", tmp_path / f"at-{site}").err
        assert (tmp_path / f"at-{site}/configs/lost").read_text() == "old"

    old, new = upgrade(old), upgrade(new)
    found = wait_list(new)
    assert summarize(found)[:3] == [("lost", "differs"), ("fixed", "conflict"), ("typed", "differs")]
    assert not found["isComplete"]
    assert any("has a list of version 0.4.0" in each for each in found["gaps"]) == ("a" in released_sites)
    (backup,) = (old.data / "unmerged").iterdir()
    assert cli.main(["restore", str(backup), "--data", str(tmp_path / "copy"), "--data-key-file", key_file]) == 0
    at(new).ok("cluster", "unmerged", "--folder", tmp_path / "missed")
    at(old).ok("config", "apply", tmp_path / "missed")
    assert [read(old, name) for name in ("lost", "fixed", "common")] == ["old", "new", "1"]
    at(new).ok("cluster", "unmerged", "--dismiss")
    assert at(new).ok("cluster", "unmerged") == "there are no unmerged changes\n"
